//! Resolution of URLs on a Walrus Site's host to the content that they serve, with the rules that edges apply.

use std::collections::BTreeMap;

use http::{StatusCode, Uri};
use wcdn_proto::{
    ContentId, RemovalTarget, VaultUrl, pb::edge::v1::WalrusSiteManifest, written::trim_pasted_text,
};
use wcdn_site::walrus::{RequestPath, Resolution, Router};

use super::{MAX_URLS_IN_ERROR, site::MAX_REDIRECTS, split_query};
use crate::{
    auth::Caller,
    records::Records,
    refusal::{Refusal, Violation},
    walrus_sites::WalrusSites,
};

/// Maximum number of different hosts in one request. Each may load a manifest.
const MAX_HOSTS: usize = 100;

/// Replaces every URL of a stored Walrus Site in `ids` with a content ID. The sites belong to no tenant, so the IDs of a
/// restricted key stay as they are.
pub(crate) async fn resolve_all(
    records: &Records,
    walrus_sites: &WalrusSites,
    caller: &Caller,
    ids: &mut [String],
) -> Result<(), Refusal> {
    if caller.key.settings.is_bound() || !walrus_sites.config().is_enabled() {
        return Ok(());
    }
    let mut by_host = BTreeMap::<String, Vec<_>>::new();
    for (n, text) in ids.iter_mut().enumerate() {
        if let Some((host, target)) = parse_url(text) {
            by_host.entry(host).or_default().push((n, text, target));
        }
    }
    if by_host.len() > MAX_HOSTS {
        let problem = format!("has URLs of more than {MAX_HOSTS} sites; split the request");
        return Err(Refusal::invalid("ids", problem));
    }
    let (store, mut violations) = (&records.store, Vec::new());
    for (host, urls) in by_host {
        let Some(site) = walrus_sites.find_host(&host).await? else { continue };
        let Some(mut manifest) =
            store.in_time(store.walrus_site_manifest(&site.manifest_id)).await?
        else {
            continue;
        };
        manifest.glob_routing = walrus_sites.config().glob_routing;
        let router = Router::new(&manifest);
        for (n, text, target) in urls {
            match find_content(&manifest, &router, &target) {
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

/// Splits an HTTP URL into its host name, and its path with the query. Returns `None` for a URL that identifies content by
/// itself, whatever its host.
fn parse_url(text: &str) -> Option<(String, String)> {
    if !text.contains("://")
        || VaultUrl::parse(text).is_some()
        || RemovalTarget::named(text).is_ok()
    {
        return None;
    }
    let url: Uri = trim_pasted_text(text).parse().ok()?;
    let host = url.host().filter(|_| matches!(url.scheme_str(), Some("http" | "https")))?;
    let query = url.query().map(|query| format!("?{query}")).unwrap_or_default();
    Some((host.trim_end_matches('.').to_ascii_lowercase(), format!("{}{query}", url.path())))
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
    fn urls_that_identify_content_keep_their_meaning() {
        let by_id = format!("https://docs.example/v1/blobs/{}", BlobId::from_bytes([7; 32]));
        for text in [&by_id, "https://docs.example/cdn/n/v/a", "ftp://docs.example/", "/index.html"]
        {
            assert_eq!(parse_url(text), None, "{text}");
        }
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
