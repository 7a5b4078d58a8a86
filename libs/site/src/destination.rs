//! Redirect targets: a path on this site, or an external URL.

use percent_encoding::{
    AsciiSet, CONTROLS, NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode,
};
use wcdn_types::normalize_nfc;

use crate::origin::to_ascii_host;

/// A target URL with placeholders, such as `/blog/:splat` or `https://example.com/:year`. It is either a local path
/// with one leading slash, or has a scheme and host that no request path can change.
#[derive(Debug)]
pub(super) struct RedirectTarget(Box<str>);

/// Maximum length of a target URL in bytes.
const MAX_URL_BYTES: usize = 8 << 10;

/// Characters to percent-encode in a target. `%` is excluded, because users write both encoded and unencoded URLs.
const TARGET_ENCODE_SET: &AsciiSet = &CONTROLS
    .add(b' ')
    .add(b'"')
    .add(b'<')
    .add(b'>')
    .add(b'\\')
    .add(b'^')
    .add(b'`')
    .add(b'{')
    .add(b'|')
    .add(b'}');

/// Characters to percent-encode in a query.
const QUERY_ENCODE_SET: &AsciiSet = &TARGET_ENCODE_SET.add(b'#');

/// Characters to percent-encode when a decoded path is inserted into a URL.
const PATH_ENCODE_SET: &AsciiSet = &NON_ALPHANUMERIC
    .remove(b'-')
    .remove(b'.')
    .remove(b'_')
    .remove(b'~')
    .remove(b'/')
    .remove(b':')
    .remove(b'@')
    .remove(b',');

impl RedirectTarget {
    /// Parses a rule's target. Returns `None` unless it is a local path or an HTTP(S) URL.
    pub(super) fn parse(text: &str) -> Option<Self> {
        let url = match text.split_once("://") {
            Some((scheme @ ("http" | "https"), rest)) => {
                let (host, rest) =
                    rest.split_at(rest.find([':', '/', '?', '#']).unwrap_or(rest.len()));
                let rest = utf8_percent_encode(rest, TARGET_ENCODE_SET);
                format!("{scheme}://{}{rest}", to_ascii_host(host)?)
            }
            _ => utf8_percent_encode(text, TARGET_ENCODE_SET).to_string(),
        };
        let is_local = url.starts_with('/') && !url.starts_with("//");
        (is_local || is_external_url(&url)).then(|| Self(url.into()))
    }

    /// Returns whether the target is a path on this site.
    pub(super) fn is_local(&self) -> bool {
        self.0.starts_with('/')
    }

    /// Returns the target with its placeholders.
    pub(super) fn as_str(&self) -> &str {
        &self.0
    }

    /// Substitutes encoded `values` for the placeholders. Returns `None` if the URL becomes too long.
    pub(super) fn expand(&self, values: &[(&str, String)]) -> Option<String> {
        // A port is never a placeholder.
        let mut delimiters = self.0.match_indices(['/', '?', '#']);
        let path_start =
            delimiters.nth(if self.is_local() { 0 } else { 2 }).map_or(self.0.len(), |(at, _)| at);
        let (origin, mut rest) = self.0.split_at(path_start);
        let mut url = origin.to_owned();
        while let Some((before, after)) = rest.split_once(':') {
            let named = values
                .iter()
                .filter_map(|(name, value)| Some((value.as_str(), after.strip_prefix(name)?)));
            let (value, after) = named.min_by_key(|(_, after)| after.len()).unwrap_or((":", after));
            url.extend([before, value]);
            if url.len() > MAX_URL_BYTES {
                return None;
            }
            rest = after;
        }
        url.push_str(rest);
        // A path with two leading slashes would be read as a host name.
        match url.strip_prefix("//") {
            Some(path) => Some(format!("/{}", path.trim_start_matches('/'))),
            None => Some(url),
        }
    }
}

/// Encodes a capture for a target. `raw` is the same text as the client encoded it.
pub(super) fn encode_capture(decoded: &str, raw: Option<&str>) -> String {
    let (text, set) = raw.map_or((decoded, PATH_ENCODE_SET), |raw| (raw, QUERY_ENCODE_SET));
    utf8_percent_encode(text, set).to_string()
}

/// Encodes a site path as a URL path.
pub(super) fn encode_path(path: &str) -> String {
    format!("/{}", utf8_percent_encode(path.trim_start_matches('/'), PATH_ENCODE_SET))
}

/// Decodes the site path from a local URL.
pub(super) fn decode_path(url: &str) -> Option<String> {
    let path = url.strip_prefix('/')?.split(['?', '#']).next()?;
    let path = percent_decode_str(path).decode_utf8().ok()?;
    Some(normalize_nfc(&path).into_owned())
}

/// Appends the request's query to a URL, unless the URL has its own.
pub(super) fn with_query(url: String, query: Option<&str>) -> String {
    let query = query.filter(|query| !query.is_empty() && !url.contains('?'));
    let Some(query) = query else { return url };
    let query = utf8_percent_encode(query, QUERY_ENCODE_SET);
    match url.split_once('#') {
        Some((url, fragment)) => format!("{url}?{query}#{fragment}"),
        None => format!("{url}?{query}"),
    }
}

/// Returns whether a URL has an HTTP(S) scheme and a complete host, without credentials.
fn is_external_url(url: &str) -> bool {
    let after = ["https://", "http://"].into_iter().find_map(|it| url.strip_prefix(it));
    let Some(authority) = after.and_then(|rest| rest.split(['/', '?', '#']).next()) else {
        return false;
    };
    let (host, port) = authority.split_once(':').unwrap_or((authority, ""));
    host.starts_with(|c: char| c.is_ascii_alphanumeric())
        && host.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-._".contains(&byte))
        && port.bytes().all(|byte| byte.is_ascii_digit())
}

#[cfg(test)]
mod tests {
    use super::*;

    const VALUES: [(&str, &str); 3] =
        [("splat", "a b/\u{fc}&c"), ("year", "2026"), ("evil", "//x")];

    #[test]
    fn placeholders_are_expanded_and_percent_encoded() {
        for (text, expected) in [
            ("/", "/"),
            ("/blog/:splat", "/blog/a%20b/%C3%BC%26c"),
            ("/blog-:year-:month.html", "/blog-2026-:month.html"),
            ("/find?in=:year&for=:splat#top", "/find?in=2026&for=a%20b/%C3%BC%26c#top"),
            ("/gr\u{fc}n/%20\\", "/gr%C3%BCn/%20%5C"),
            ("/:evil", "/x"),
            ("https://example.com:8080/:year", "https://example.com:8080/2026"),
            ("http://example.com", "http://example.com"),
        ] {
            let address = RedirectTarget::parse(text)
                .unwrap()
                .expand(&VALUES.map(|(name, value)| (name, encode_capture(value, None))));
            assert_eq!(address.as_deref(), Some(expected), "{text}");
        }
    }

    #[test]
    fn target_must_be_a_local_path_or_an_http_url() {
        for text in [
            "",
            "blog",
            "id=:id",
            "//example.com/",
            "javascript:alert(1)",
            "data:text/html,x",
            "https://",
            "https:///example.com",
            "https://:splat/",
            "https://example.com:splat",
            "https://user@example.com/",
            "https://example.com\u{ff0f}.example.org/",
            "https://example.com\\@example.org/",
        ] {
            assert!(RedirectTarget::parse(text).is_none(), "{text}");
        }
    }

    #[test]
    fn an_address_does_not_grow_without_end() {
        let many = RedirectTarget::parse(&format!("/{}", ":splat".repeat(100))).unwrap();
        let long = "x".repeat(100);
        assert!(many.expand(&[("splat", "x".into())]).is_some());
        assert!(many.expand(&[("splat", long)]).is_none());
    }

    #[test]
    fn request_query_is_appended_unless_the_target_has_one() {
        for (address, expected) in
            [("/a", "/a?x=%22%23"), ("/a#b", "/a?x=%22%23#b"), ("/a?c", "/a?c"), ("/?", "/?")]
        {
            assert_eq!(with_query(address.into(), Some("x=\"#")), expected);
            assert_eq!(with_query(address.into(), None), address);
        }
    }
}
