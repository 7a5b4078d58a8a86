//! Rewrites Tusky's cookies for the proxy's address.
//!
//! These cookies route the chunks of an upload to the server that holds it. Browsers send them together with WCDN's
//! cookies, so a name prefix distinguishes them: `tusky.`. Tusky cookies without that prefix are renamed in responses
//! and restored in requests.

const TUSKY_COOKIE_PREFIX: &str = "tusky.";
const RENAMED_PREFIX: &str = "tusky.via.";

/// Selects Tusky's cookies and restores their original names.
pub(super) fn upstream_cookies<'a>(headers: impl Iterator<Item = &'a str>) -> String {
    let pairs = headers.flat_map(|cookies| cookies.split(';')).map(str::trim);
    let pairs = pairs.filter(|pair| pair.starts_with(TUSKY_COOKIE_PREFIX));
    let pairs: Vec<&str> =
        pairs.map(|pair| pair.strip_prefix(RENAMED_PREFIX).unwrap_or(pair)).collect();
    pairs.join("; ")
}

/// Rewrites a `Set-Cookie` value to apply only under the path `proxy_prefix`. Returns `None` if it is malformed.
pub(super) fn rewrite_set_cookie(header: &str, proxy_prefix: &str) -> Option<String> {
    let (pair, attributes) = header.split_once(';').unwrap_or((header, ""));
    let (name, value) = pair.trim().split_once('=')?;
    let prefix = if name.starts_with(TUSKY_COOKIE_PREFIX) { "" } else { RENAMED_PREFIX };
    let is_kept = |attribute: &&str| {
        let name = attribute.split('=').next().unwrap_or_default().trim();
        !["", "path", "domain"].iter().any(|other| name.eq_ignore_ascii_case(other))
    };
    let attributes = attributes.split(';').filter(is_kept).map(|it| format!("; {}", it.trim()));
    let attributes: String = attributes.collect();
    Some(format!("{prefix}{name}={value}; Path={proxy_prefix}{attributes}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn upstream_cookies_round_trip_and_other_cookies_are_not_forwarded() {
        let set =
            "AWSALB=x=1; Expires=Tue, 01 Dec 2026 10:00:00 GMT; Path=/; domain=.tusky.io; Secure";
        let told = rewrite_set_cookie(set, "/tusky/main").unwrap();
        let expected =
            "tusky.via.AWSALB=x=1; Path=/tusky/main; Expires=Tue, 01 Dec 2026 10:00:00 GMT; Secure";
        assert_eq!(told, expected);
        let own = rewrite_set_cookie("tusky.upload.session.id=7", "/tusky/main").unwrap();
        assert_eq!(own, "tusky.upload.session.id=7; Path=/tusky/main");
        let sent = ["session=ours; tusky.via.AWSALB=x=1", "tusky.upload.session.id=7"];
        assert_eq!(upstream_cookies(sent.into_iter()), "AWSALB=x=1; tusky.upload.session.id=7");
        assert_eq!(rewrite_set_cookie("nonsense", "/tusky/main"), None);
    }
}
