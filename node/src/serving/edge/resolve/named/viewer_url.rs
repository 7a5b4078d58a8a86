//! The URL that a viewer requested on a site's host name, and the redirect to the site's canonical URL.

use http::{
    HeaderName,
    header::{FORWARDED, HOST},
};
use wcdn_site::RequestUrl;

use super::state::NamedUrlRequest;
use crate::edge::{acme_challenge, request::Request};

const X_FORWARDED_PROTO: HeaderName = HeaderName::from_static("x-forwarded-proto");

/// Returns the URL that the site's rules match.
pub(super) fn parse<'a>(named: &'a NamedUrlRequest<'_>) -> RequestUrl<'a> {
    let request = named.request;
    RequestUrl {
        path: named.path.name(),
        raw_path: request.path_and_query().path(),
        host: host_and_port(request).0.trim_end_matches('.'),
        is_https: forwarded_https(request).unwrap_or(request.connection.is_encrypted),
    }
}

/// Returns the location to which the site's settings redirect a request. A domain without a certificate is never the target over HTTPS.
pub(super) fn canonical(
    named: &NamedUrlRequest<'_>,
    primary: &str,
    force_https: bool,
    url: RequestUrl<'_>,
) -> Option<String> {
    let request = named.request;
    let is_https = url.is_https || force_https;
    if primary.is_empty() && is_https == url.is_https
        || url.raw_path.starts_with(acme_challenge::PATH_PREFIX)
    {
        return None;
    }
    // A proxy that terminates TLS has its own certificates.
    let supports_https =
        |host| forwarded_https(request).is_some() || named.edge.hosting.has_certificate(host);
    let is_custom_domain = request.is_custom_domain();
    let (is_https, host) = match primary {
        "" if is_custom_domain && !supports_https(url.host) => return None,
        "" => (true, url.host),
        primary if is_https && supports_https(primary) => (true, primary),
        _ if url.is_https => return None,
        primary => (false, primary),
    };
    let port = host_and_port(request).1.parse::<u16>().ok().filter(|_| is_https == url.is_https);
    let port = port.map(|port| format!(":{port}")).unwrap_or_default();
    let scheme = if is_https { "https" } else { "http" };
    Some(format!("{scheme}://{host}{port}{}", request.path_and_query()))
}

fn host_and_port(request: &Request) -> (&str, &str) {
    if let Some(authority) = &request.authority {
        return (authority.host(), authority.as_str().rsplit_once(':').unwrap_or_default().1);
    }
    let host = request.headers.get(HOST).and_then(|it| it.to_str().ok()).unwrap_or_default();
    host.split_once(':').unwrap_or((host, ""))
}

/// Returns whether a proxy reports HTTPS. Any client may claim HTTPS, so that a proxy that is not in `proxy.trusted` causes no redirect loop.
fn forwarded_https(request: &Request) -> Option<bool> {
    let first = |name: HeaderName| request.headers.get(name)?.to_str().ok()?.split(',').next();
    let standard =
        || first(FORWARDED)?.split(';').find_map(|pair| pair.trim().strip_prefix("proto="));
    let is_https = first(X_FORWARDED_PROTO)
        .or_else(standard)?
        .trim_matches([' ', '"'])
        .eq_ignore_ascii_case("https");
    (is_https || request.connection.is_proxy).then_some(is_https)
}
