//! Resolution of URLs on a Walrus Site's host to the content that they serve, with the rules that edges apply.

use http::StatusCode;
use url::Url;
use wcdn_proto::{ContentId, pb::edge::v1::WalrusSiteManifest};
use wcdn_site::walrus::{RequestPath, Resolution, Router};

use super::address::{self, INVALID_PATH, MAX_REDIRECTS, TOO_MANY_REDIRECTS};

/// Returns the content that a viewer gets after routes and redirects, or what is wrong with the URL. An error page does not
/// count: a takedown of a missing page must not block the site's `404.html`.
pub(super) fn find_content(
    manifest: &WalrusSiteManifest,
    router: &Router,
    mut url: Url,
) -> Result<ContentId, &'static str> {
    const NOT_FOUND: &str = "matches no file of this Walrus Site; check the path";
    let find = |path: &str| {
        let index = manifest.resources.binary_search_by(|file| file.path.as_str().cmp(path));
        manifest.resources.get(index.ok()?)
    };

    for _ in 0..=MAX_REDIRECTS {
        let path = RequestPath::parse(url.path()).map_err(|_| INVALID_PATH)?;
        let location = match router.resolve(&path, url.query(), find) {
            Resolution::File { file, status }
                if status == StatusCode::OK || file.path == path.resource_path() =>
            {
                return ContentId::try_from(&file.content[..]).map_err(|_| NOT_FOUND);
            }
            Resolution::File { .. } | Resolution::NotFound => return Err(NOT_FOUND),
            Resolution::RedirectLoop => break,
            Resolution::Redirect { location, .. } => location,
        };
        url = address::follow(&url, &String::from_utf8_lossy(location.as_bytes()))?;
    }
    Err(TOO_MANY_REDIRECTS)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use wcdn_proto::pb::edge::v1::{WalrusRedirect, WalrusResource, WalrusRoute};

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
        let content = find_content(&manifest, &Router::new(&manifest), address::parse(url)?);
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

    proptest! {
        #[test]
        fn any_url_is_handled_without_a_panic(url in "https://[a-z.:@]{0,6}(\\PC|[/%.?#]){0,20}") {
            let _ = resolve(&url);
        }
    }
}
