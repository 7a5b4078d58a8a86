//! Resolution of URLs on a Walrus Site's host to the content that they serve, with the rules that edges apply.

use std::collections::BTreeMap;

use http::StatusCode;
use wcdn_config::is_host_name;
use wcdn_proto::{
    ContentId, VaultUrl, pb::edge::v1::WalrusSiteManifest, written::trim_pasted_text,
};
use wcdn_site::walrus::{RequestPath, Resolution, Router};

use super::{MAX_URLS_IN_ERROR, site::MAX_REDIRECTS, split_query};
use crate::{
    auth::Caller,
    records::Records,
    refusal::{Refusal, Violation},
    walrus_sites::WalrusSites,
};

/// Maximum number of different site hosts in one request. Each loads a manifest.
const MAX_HOSTS: usize = 100;

/// Maximum size of a host name in its Unicode form, which bounds the cost of converting it.
const MAX_HOST_BYTES: usize = 1024;

const UNKNOWN_SITE: &str = "is not on a Walrus Site that this API key can access; use a key without owner or vault restrictions, and \
     check the host with `wcdn walrus-sites`";

/// Replaces every URL of a Walrus Site in `ids` with a content ID. The host decides, because a site owns all its paths,
/// including `/cdn/…` and `/v1/blobs/…`. The sites belong to no tenant, so a restricted key cannot use their URLs.
pub(crate) async fn resolve_all(
    records: &Records,
    walrus_sites: &WalrusSites,
    caller: &Caller,
    ids: &mut [String],
) -> Result<(), Refusal> {
    if !walrus_sites.config().is_enabled() {
        return Ok(());
    }
    let mut by_host = BTreeMap::<String, Vec<_>>::new();
    for (n, text) in ids.iter_mut().enumerate() {
        if let Some((host, target)) = parse_url(text) {
            by_host.entry(host).or_default().push((n, text, target));
        }
    }
    let (store, config) = (&records.store, walrus_sites.config());
    let is_restricted = caller.key.settings.is_bound();
    let (mut violations, mut site_hosts) = (Vec::new(), 0);
    for (host, urls) in by_host {
        let is_site_host = host.strip_suffix(&config.domain).is_some_and(|it| it.ends_with('.'))
            || (!is_restricted
                && is_host_name(&host)
                && store.in_time(store.walrus_site_of_host(&host)).await?.is_some());
        if !is_site_host {
            continue;
        }
        site_hosts += 1;
        if site_hosts > MAX_HOSTS {
            let problem = format!("has URLs of more than {MAX_HOSTS} sites; split the request");
            return Err(Refusal::invalid("ids", problem));
        }
        let manifest = match walrus_sites.find_host(&host).await?.filter(|_| !is_restricted) {
            Some(site) => store.in_time(store.walrus_site_manifest(&site.manifest_id)).await?,
            None => None,
        };
        let site = manifest.map(|mut manifest| {
            manifest.glob_routing = config.glob_routing;
            (Router::new(&manifest), manifest)
        });
        for (n, text, target) in urls {
            let site = site.as_ref().ok_or(UNKNOWN_SITE);
            match site.and_then(|(router, manifest)| find_content(manifest, router, &target)) {
                Ok(content) => *text = content.to_string(),
                Err(problem) if violations.len() < MAX_URLS_IN_ERROR => {
                    let url: String = VaultUrl::redact(text).chars().take(200).collect();
                    let problem = format!("is {url:?}, which {problem}");
                    violations.push(Violation { field: format!("ids[{n}]"), problem });
                }
                Err(_) => {}
            }
            tokio::task::coop::consume_budget().await;
        }
    }
    if violations.is_empty() { Ok(()) } else { Err(Refusal::Invalid { violations }) }
}

/// Splits a URL into its host name, and its path with the query. Like the parsers that read only the path, it accepts a
/// missing scheme and unencoded characters.
fn parse_url(text: &str) -> Option<(String, String)> {
    let text = trim_pasted_text(text).split('#').next()?;
    let rest = match text.split_once("//") {
        Some((scheme, rest)) if !scheme.contains(['/', '.']) => rest,
        _ => text,
    };
    let (authority, target) = rest.split_at(rest.find(['/', '?']).unwrap_or(rest.len()));
    let host = authority.rsplit('@').next()?.split(':').next()?;
    if !host.contains('.') || host.len() > MAX_HOST_BYTES {
        return None;
    }
    let host = idna::domain_to_ascii(host).ok()?.trim_end_matches('.').to_owned();
    Some((host, format!("/{}", target.strip_prefix('/').unwrap_or(target))))
}

/// Returns the content that a viewer gets after routes and redirects, or what is wrong with the URL. An error page does not
/// count: a takedown of a missing page must not block the site's `404.html`.
fn find_content(
    manifest: &WalrusSiteManifest,
    router: &Router,
    target: &str,
) -> Result<ContentId, &'static str> {
    const NOT_FOUND: &str = "matches no file of this Walrus Site; check the path";
    let find = |path: &str| {
        let index = manifest.resources.binary_search_by(|file| file.path.as_str().cmp(path));
        manifest.resources.get(index.ok()?)
    };
    let mut target = target.to_owned();
    for _ in 0..=MAX_REDIRECTS {
        let (path, query) = split_query(&target);
        let path = RequestPath::parse(path).map_err(|_| "has an invalid path")?;
        let location = match router.resolve(&path, query.as_deref(), find) {
            Resolution::File { file, status }
                if status == StatusCode::OK || file.path == path.resource_path() =>
            {
                return ContentId::try_from(&file.content[..]).map_err(|_| NOT_FOUND);
            }
            Resolution::File { .. } | Resolution::NotFound => return Err(NOT_FOUND),
            Resolution::RedirectLoop => break,
            Resolution::Redirect { location, .. } => location,
        };
        let location = location.to_str().ok().and_then(|to| to.split('#').next());
        let local = location.filter(|to| to.starts_with('/') && !to.starts_with("//"));
        local.ok_or("redirects elsewhere; use the URL of the content")?.clone_into(&mut target);
    }
    Err("redirects too many times; use the URL of the file")
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use wcdn_proto::{
        BlobId,
        pb::edge::v1::{WalrusRedirect, WalrusResource, WalrusRoute},
    };

    use super::*;

    const FILES: [&str; 4] = ["/404.html", "/a b.txt", "/docs/index.html", "/index.html"];

    /// Returns the path of the file that `url` resolves to. A file's blob ID repeats its index in [`FILES`].
    fn resolve(url: &str) -> Option<Result<&'static str, &'static str>> {
        let resource = |(index, path): (u8, &str)| WalrusResource {
            path: path.to_owned(),
            content: vec![index; 32].into(),
            ..Default::default()
        };
        let redirect = |(pattern, location): (&str, &str)| WalrusRedirect {
            pattern: pattern.to_owned(),
            location: location.to_owned(),
            status: 301,
        };
        let redirects =
            [("/old", "/docs#top"), ("/out", "//example.com/"), ("/a", "/b"), ("/b", "/a")];
        let manifest = WalrusSiteManifest {
            resources: (0..).zip(FILES).map(resource).collect(),
            routes: vec![WalrusRoute { pattern: "/app/*".into(), target: "/index.html".into() }],
            redirects: redirects.map(redirect).into(),
            ..Default::default()
        };
        let content = find_content(&manifest, &Router::new(&manifest), &parse_url(url)?.1);
        Some(content.map(|content| FILES[usize::from(content.blob().as_bytes()[0])]))
    }

    #[test]
    fn urls_resolve_to_the_file_that_a_viewer_gets() {
        for (path, file) in [
            ("", "/index.html"),
            ("/app/deep?x=1#top", "/index.html"),
            ("/a%20b.txt", "/a b.txt"),
            ("/old", "/docs/index.html"),
            ("/404.html", "/404.html"),
        ] {
            assert_eq!(resolve(&format!("https://docs.example{path}")), Some(Ok(file)), "{path}");
        }
    }

    #[test]
    fn urls_without_content_are_explained() {
        for (path, problem) in [
            ("/missing", "matches no file"),
            ("/out", "redirects elsewhere"),
            ("/a", "redirects too many times"),
            ("/%ff", "has an invalid path"),
        ] {
            let error = resolve(&format!("https://docs.example{path}")).unwrap().unwrap_err();
            assert!(error.starts_with(problem), "{path}: {error}");
        }
    }

    #[test]
    fn the_host_is_found_whatever_the_path() {
        let id = BlobId::from_bytes([7; 32]);
        for path in [&format!("/v1/blobs/{id}"), "/cdn/n/v/ü b?next=http://a.example/"] {
            for origin in ["https://docs.example", "HTTP://a.b@docs.example", "docs.example"] {
                let parts = ("docs.example".to_owned(), path.to_owned());
                assert_eq!(parse_url(&format!("{origin}{path}")), Some(parts), "{origin}");
            }
            assert_eq!(parse_url(path), None, "{path}");
        }
        assert_eq!(parse_url(&id.to_string()), None);
        let parts = ("docs.example".to_owned(), "/a?b".to_owned());
        assert_eq!(parse_url(" <http://Docs.Example.:4510/a?b#c>"), Some(parts));
    }

    proptest! {
        #[test]
        fn any_url_is_handled_without_a_panic(url in "https://[a-z.:@]{0,6}(\\PC|[/%.?#]){0,20}") {
            let _ = resolve(&url);
        }
    }
}
