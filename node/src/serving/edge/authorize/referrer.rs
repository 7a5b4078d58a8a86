//! Hotlink protection: which pages may embed the files of a vault or site.

use http::{
    HeaderMap, HeaderName,
    header::{ACCEPT, HOST, REFERER},
    uri::Authority,
};
use wcdn_types::site::{is_within, lookup_name};

use crate::{
    edge::{context::Edge, request::Request},
    hosting::TenantHost,
    names::{NameCacheView, NameResolution, VaultSettings},
};

const SEC_FETCH_DEST: HeaderName = HeaderName::from_static("sec-fetch-dest");

/// Returns whether a request passes the referrer list of a vault that has one.
pub(super) fn is_allowed(
    edge: &Edge,
    request: &Request,
    view: &NameCacheView<'_>,
    vault: &VaultSettings,
) -> bool {
    // Applications, privacy settings and sandboxed pages send no referrer.
    let Some(referrer) = request.headers.get(REFERER).filter(|value| !value.is_empty()) else {
        return true;
    };
    if is_navigation(&request.headers) {
        return true;
    }
    let Some(host) = referrer.to_str().ok().and_then(host_of_url) else { return false };
    vault.allowed_referrers().iter().any(|pattern| matches_pattern(pattern, &host))
        || requested_host(request).is_some_and(|own| own.eq_ignore_ascii_case(&host))
        || is_own_host(edge, view, vault, &host)
}

/// Returns whether the viewer followed a link, for example from a search engine.
fn is_navigation(headers: &HeaderMap) -> bool {
    match headers.get(SEC_FETCH_DEST).and_then(|value| value.to_str().ok()) {
        Some("document") => true,
        // Browsers send no destination over plain HTTP, and a service worker that forwards a navigation drops it.
        None | Some("empty") => {
            headers.get(ACCEPT).is_some_and(|value| value.as_bytes().starts_with(b"text/html"))
        }
        Some(_) => false,
    }
}

fn matches_pattern(pattern: &str, host: &str) -> bool {
    match pattern.strip_prefix("*.") {
        Some(domain) => host != domain && is_within(host, domain),
        None => host == pattern,
    }
}

/// Returns whether `host` serves the vault or its site.
fn is_own_host(edge: &Edge, view: &NameCacheView<'_>, vault: &VaultSettings, host: &str) -> bool {
    let site = match edge.hosting.find_host(|| Some(host.as_bytes())) {
        Some(TenantHost::Vault(domain)) => return domain.vault_id() == vault.id(),
        Some(TenantHost::Site(site)) if !site.is_unused() && !site.is_walrus_site() => site,
        _ => return false,
    };
    // Every edge has the route of `SITE`, but that of `DEPLOY--SITE` would need a lookup.
    let name = match site.name().split_once("--") {
        Some((_deploy, name)) if !site.is_custom_domain() => name,
        _ => site.name(),
    };
    let found = view.find_vault(&lookup_name(name));
    matches!(found, NameResolution::Found(other) if other.id() == vault.id())
}

fn requested_host(request: &Request) -> Option<&str> {
    let authority = request.authority.as_ref().map(Authority::as_str);
    authority.or_else(|| request.headers.get(HOST)?.to_str().ok()).map(host_of_authority)
}

/// Returns a URL's host in lowercase.
fn host_of_url(url: &str) -> Option<String> {
    let (_scheme, rest) = url.split_once("://")?;
    let authority = rest.split(['/', '?', '#']).next()?.rsplit('@').next()?;
    Some(host_of_authority(authority).to_ascii_lowercase())
}

fn host_of_authority(authority: &str) -> &str {
    // The last colon can also be inside an IPv6 address.
    let split = authority.rsplit_once(':').filter(|(_, port)| !port.ends_with(']'));
    split.map_or(authority, |(host, _)| host).trim_end_matches('.')
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn allows(pattern: &str, url: &str) -> bool {
        host_of_url(url).is_some_and(|host| matches_pattern(pattern, &host))
    }

    #[test]
    fn patterns_match_whole_labels() {
        for (pattern, url, expected) in [
            ("a.test", "https://A.test.:8443/page", true),
            ("a.test", "https://www.a.test/", false),
            ("a.test", "https://a.test.b.test/", false),
            ("a.test", "https://a.test:1@b.test/", false),
            ("a.test", "a.test", false),
            ("*.a.test", "http://x.y.a.test", true),
            ("*.a.test", "https://a.test/", false),
            ("*.a.test", "https://banana.test/", false),
        ] {
            assert_eq!(allows(pattern, url), expected, "{pattern} {url}");
        }
        assert_eq!(["[::1]", "[::1]:80"].map(host_of_authority), ["[::1]"; 2]);
    }

    proptest! {
        #[test]
        fn the_path_and_query_never_change_the_host(rest in "[/?#].*") {
            let host = host_of_url(&format!("https://a.test{rest}"));
            prop_assert_eq!(host.as_deref(), Some("a.test"));
        }
    }
}
