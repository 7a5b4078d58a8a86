//! Parsing of URLs and redirects as a browser does it, so that a URL resolves to what a viewer sees.

use percent_encoding::percent_decode_str;
use url::Url;
use wcdn_proto::{VaultUrl, normalize_nfc};

/// Maximum number of redirects within a site that are followed.
pub(super) const MAX_REDIRECTS: usize = 5;

pub(super) const REDIRECTS_ELSEWHERE: &str = "redirects elsewhere, and so serves no file";
pub(super) const TOO_MANY_REDIRECTS: &str = "redirects too many times; use the URL of the file";
pub(super) const INVALID_PATH: &str = "has an invalid path";

/// Maximum size of a host name in its Unicode form, which bounds the cost of converting it.
const MAX_HOST_BYTES: usize = 1024;

/// Parses a URL or a bare host name. Returns `None` for an ID or a path.
pub(crate) fn parse(text: &str) -> Option<Url> {
    let text = text.strip_prefix("//").unwrap_or(text);
    let with_slash = || VaultUrl::with_host(&format!("{text}/"));
    let url = VaultUrl::with_host(text).or_else(|| text.contains('.').then(with_slash)?)?;
    let (url, schemes) = (url.expose(), ["http://", "https://"]);
    let rest = schemes.iter().find_map(|scheme| url.strip_prefix(scheme));
    let host = rest.unwrap_or(url).split(['/', '?']).next()?.rsplit('@').next()?;
    let scheme = if rest.is_some() { "" } else { "https://" };
    (host.len() <= MAX_HOST_BYTES).then(|| Url::parse(&format!("{scheme}{url}")).ok())?
}

/// Returns the host name in lowercase ASCII, without a final dot.
pub(crate) fn host(url: &Url) -> &str {
    url.host_str().unwrap_or_default().trim_end_matches('.')
}

/// Returns the decoded path without its leading slash.
pub(crate) fn decoded_path(url: &Url) -> Result<String, &'static str> {
    url.path().strip_prefix('/').and_then(percent_decode_utf8).ok_or(INVALID_PATH)
}

/// Returns the target of a redirect, if it stays on the host.
pub(super) fn follow(url: &Url, location: &str) -> Result<Url, &'static str> {
    let next = url.join(location).ok();
    next.filter(|next| host(next) == host(url) && next.port() == url.port())
        .ok_or(REDIRECTS_ELSEWHERE)
}

pub(super) fn split_query(url: &str) -> (&str, Option<String>) {
    url.split_once('?').map_or((url, None), |(path, query)| (path, Some(query.to_owned())))
}

pub(super) fn percent_decode_utf8(text: &str) -> Option<String> {
    Some(normalize_nfc(&percent_decode_str(text).decode_utf8().ok()?).into_owned())
}

#[cfg(test)]
mod tests {
    use wcdn_proto::BlobId;

    use super::*;

    #[test]
    fn the_host_is_found_whatever_the_path() {
        let id = BlobId::from_bytes([7; 32]);
        for path in [&format!("/v1/blobs/{id}"), "/cdn/n/v/ü b?next=http://a.example/"] {
            for origin in [
                "https://docs.example",
                "HTTP://a.b@docs.example",
                "docs.example",
                "//docs.example",
                "hxxps://docs[.]example",
                "https://do\u{200b}cs%2Eexample.:8443",
                "https://docs.example\\@cdn.example/..",
            ] {
                let url = parse(&format!("{origin}{path}")).expect(origin);
                assert_eq!(host(&url), "docs.example", "{origin}");
                assert_eq!(format!("/{}", decoded_path(&url).unwrap()), split_query(path).0);
            }
            assert_eq!(parse(path), None, "{path}");
        }
        assert_eq!(parse(&id.to_string()), None);
        assert_eq!(parse("docs.example").unwrap().as_str(), "https://docs.example/");
        assert_eq!(
            parse(" <http://Docs.Example.:4510/a?b#c>").unwrap().as_str(),
            "http://docs.example.:4510/a?b"
        );
    }
}
