//! The bucket and key that a URL addresses, in path style or virtual-host style.

use http::{header::HOST, request::Parts, uri::Authority};
use wcdn_core::s3::error::{S3Code, S3Result};

use crate::request::percent_decode;

/// A decoded bucket name and key. Each is empty if the URL has none.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Target {
    pub(crate) bucket: String,
    pub(crate) key: String,
}

impl Target {
    /// Parses the host and path of a request. Subdomains of `public_host` and of `localhost` are bucket names.
    pub(crate) fn parse(parts: &Parts, public_host: Option<&str>) -> S3Result<Self> {
        let invalid = || S3Code::InvalidURI.error("the path must be /, /bucket or /bucket/key");
        let path = parts.uri.path().strip_prefix('/').ok_or_else(invalid)?;
        let (bucket, key) = match host_bucket(parts, public_host) {
            Some(bucket) => (bucket, path),
            None => {
                let (bucket, key) = path.split_once('/').unwrap_or((path, ""));
                (percent_decode(bucket)?, key)
            }
        };
        if bucket.is_empty() && !key.is_empty() {
            return Err(invalid());
        }
        Ok(Self { bucket, key: percent_decode(key)? })
    }
}

fn host_bucket(parts: &Parts, public_host: Option<&str>) -> Option<String> {
    let authority = match parts.headers.get(HOST) {
        Some(host) => Authority::try_from(host.as_bytes()).ok()?,
        None => parts.uri.authority()?.clone(),
    };
    let host = authority.host().trim_end_matches('.').to_ascii_lowercase();
    if Some(host.as_str()) == public_host {
        return None;
    }
    let mut domains = public_host.into_iter().chain(["localhost"]);
    domains.find_map(|domain| host.strip_suffix(domain)?.strip_suffix('.')).map(str::to_owned)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(host: &str, path: &str) -> S3Result<Target> {
        let request = http::Request::get(path).header(HOST, host).body(()).unwrap();
        Target::parse(&request.into_parts().0, Some("s3.localhost"))
    }

    #[test]
    fn the_bucket_is_in_the_host_or_the_path() {
        for (host, path, bucket, key) in [
            ("127.0.0.1:4550", "/", "", ""),
            ("localhost", "/b/", "b", ""),
            ("s3.localhost:80", "/b/a+b%20c/../%2F", "b", "a+b c/..//"),
            ("[::1]:80", "/b//k", "b", "/k"),
            ("My.Bucket.S3.localhost:80", "/dir/k", "my.bucket", "dir/k"),
            ("b.localhost", "/", "b", ""),
            ("notlocalhost", "/b/k", "b", "k"),
        ] {
            assert_eq!(parse(host, path), Ok(Target { bucket: bucket.into(), key: key.into() }));
        }
        for path in ["//k", "/b/%ff"] {
            assert_eq!(parse("localhost", path).unwrap_err().code, S3Code::InvalidURI);
        }
    }
}
