//! Sites on their own host names: selects the file for a path from the manifests of the site's route.

use std::sync::Arc;

use http::{HeaderName, HeaderValue, StatusCode};
use wcdn_site::{RequestUrl, deploy};
use wcdn_types::pb::edge::v1::SiteRoute;

use super::{
    AuthorizedRequest, ResolutionStep, basic_auth, generated::GeneratedResponse, precompressed,
    site::header_overrides, viewer_url,
};
use crate::{
    edge::{admission, context::Edge, error::ServeError, named_path::is_file_name},
    hosting::{Manifest, ManifestError, is_cors_header},
    names::FileVersion,
};

const X_ROBOTS_TAG: HeaderName = HeaderName::from_static("x-robots-tag");

/// The result of loading a manifest.
pub(super) type LoadedManifest = Result<Arc<Manifest>, ManifestError>;

type Selection = deploy::Selection<Arc<FileVersion>>;

/// Routes a request to a site's host name.
pub(super) fn route_hosted_request(
    mut authorized: AuthorizedRequest<'_>,
) -> Result<ResolutionStep, ServeError> {
    let request = authorized.named_request;
    let (path, query) = (request.path.name(), request.query_string());
    let route = authorized.vault.route().filter(|route| !route.manifest.is_empty());
    let route = route.ok_or_else(ServeError::site_not_found)?;
    let (url, is_preflight) = (viewer_url::parse(request), request.request.is_preflight);
    let SiteRoute { manifest, fallback_manifest, noindex, .. } = route;
    let (owner, noindex) = (authorized.vault.owner(), *noindex);
    let find = |id: &str| find_manifest(request.edge, &request.manifests, id);
    let Some(loaded) = find(manifest) else {
        return Ok(ResolutionStep::LoadManifest(manifest.clone(), owner));
    };
    let manifest = loaded.map_err(|_| ServeError::manifest_unavailable())?;
    if is_preflight {
        let mut response = admission::preflight(request.edge, &request.request.headers);
        let headers = manifest.rules().headers(url);
        let cors = headers.iter().filter(|(name, _)| is_cors_header(name));
        let cors: http::HeaderMap =
            cors.map(|(name, value)| (name.clone(), value.clone())).collect();
        response.headers_mut().extend(cors);
        return Ok(ResolutionStep::Generated(GeneratedResponse::Preflight(response.into()), None));
    }
    // A rule that redirects the primary domain to this host wins, because both together would loop.
    let targets_this_host =
        |to: &str| !to.starts_with('/') && to.split(['/', ':', '?']).nth(3) == Some(url.host);
    let redirects_back = !route.redirect_host.is_empty()
        && [false, true].into_iter().any(|is_https| {
            let primary_url = RequestUrl { host: &route.redirect_host, is_https, ..url };
            let selection = select_by_rules(&manifest, primary_url, query);
            matches!(selection, Selection::Redirect { to, .. } if targets_this_host(&to))
        });
    let primary = if redirects_back { "" } else { &route.redirect_host };
    if let Some(location) = viewer_url::canonical(request, primary, route.force_https, url) {
        return authorized.redirect(&location, StatusCode::MOVED_PERMANENTLY);
    }
    let mut selection = select_own_file(&manifest, url, query);
    if selection.is_none()
        && !fallback_manifest.is_empty()
        && is_missing_asset(&manifest, url, query)
    {
        selection = match find(fallback_manifest) {
            None => return Ok(ResolutionStep::LoadManifest(fallback_manifest.clone(), owner)),
            Some(Ok(fallback)) => fallback.file(path).cloned().map(Selection::own_file),
            // The asset may exist, and a page in its place would break the client's application.
            Some(Err(_)) => return Err(ServeError::manifest_unavailable()),
        };
    }
    let selection = selection.unwrap_or_else(|| select_by_rules(&manifest, url, query));
    if let Some(step) =
        basic_auth::authenticate(&mut authorized, manifest.rules(), url, &selection)?
    {
        return Ok(step);
    }
    match selection {
        Selection::File { file, name, status, is_substitute } => {
            let (rules, name) = (manifest.rules(), name.as_deref().unwrap_or(path));
            let mut overrides =
                header_overrides(rules, &authorized.vault, url, name, is_substitute);
            let file = precompressed::select(request, &manifest, name, file, &mut overrides);
            if noindex {
                let headers = &mut overrides.get_or_insert_default().headers;
                headers.insert(X_ROBOTS_TAG, HeaderValue::from_static("noindex"));
            }
            authorized.serve(file, status, overrides, is_substitute)
        }
        Selection::Redirect { to, status } => authorized.redirect(&to, status),
        Selection::NotFound => Err(ServeError::site_file_not_found()),
    }
}

/// Returns a manifest from the cache or from this request's own loads, or `None` if it must be loaded first.
pub(super) fn find_manifest(
    edge: &Edge,
    loaded: &[(String, LoadedManifest)],
    id: &str,
) -> Option<LoadedManifest> {
    let own = || loaded.iter().find(|(loaded_id, _)| loaded_id == id).map(|(_, it)| it.clone());
    edge.hosting.cached_manifest(id).map(Ok).or_else(own)
}

/// Selects the path's own file or folder index without allocating, where [`select_by_rules`] would select the same.
fn select_own_file(
    manifest: &Manifest,
    url: RequestUrl<'_>,
    query: Option<&str>,
) -> Option<Selection> {
    let (file, rules) = (manifest.file(url.path)?, manifest.rules());
    // An encoding can be set for the name of the index file, which only the full search builds.
    let needs_name = rules.has_encodings() && !is_file_name(url.path);
    (!needs_name && !rules.is_forced(url, query)).then(|| Selection::own_file(Arc::clone(file)))
}

fn is_missing_asset(manifest: &Manifest, url: RequestUrl<'_>, query: Option<&str>) -> bool {
    deploy::is_missing_asset(manifest.rules(), url, query, |name| manifest.file(name))
}

fn select_by_rules(manifest: &Manifest, url: RequestUrl<'_>, query: Option<&str>) -> Selection {
    deploy::select(manifest.rules(), url, query, |name| manifest.file(name).cloned())
}

#[cfg(test)]
mod tests {
    use super::*;

    const FILES: [&str; 7] = [
        "index.html",
        "app.js",
        "old.js",
        "v1.2.html",
        "v2.0/index.html",
        "docs/index.html",
        "myindex.html",
    ];

    const REDIRECTS: &str = "/old.js /app.js 301!\n/gone.js /app.js 302!\n/* /index.html 200";

    fn describe(selection: Selection) -> String {
        match selection {
            Selection::File { file, status, .. } => format!("{} {}", status.as_u16(), file.id),
            Selection::Redirect { to, status } => format!("{} {to}", status.as_u16()),
            Selection::NotFound => "not found".to_owned(),
        }
    }

    #[test]
    fn the_fast_path_agrees_with_the_full_search() {
        let manifest = Manifest::for_test(&FILES, REDIRECTS);
        for (path, is_fast, expected) in [
            ("", true, "200 index.html"),
            ("app.js", true, "200 app.js"),
            ("docs/", true, "200 docs/index.html"),
            ("docs", false, "307 /docs/"),
            ("old.js", false, "301 /app.js"),
            ("v1.2", false, "200 v1.2.html"),
            ("my", false, "200 index.html"),
            ("cdn/n/vault/file", false, "200 index.html"),
        ] {
            assert_eq!(describe(select_by_rules(&manifest, path.into(), None)), expected, "{path}");
            let fast = select_own_file(&manifest, path.into(), None).map(describe);
            assert_eq!(fast.as_deref(), is_fast.then_some(expected), "{path}");
        }
    }

    #[test]
    fn other_deploys_supply_only_assets_without_a_file_or_forced_rule() {
        let manifest = Manifest::for_test(&FILES, REDIRECTS);
        assert!(is_missing_asset(&manifest, "assets/chunk-1.js".into(), None));
        for path in ["app.js", "gone.js", "v1.2", "v2.0", "about", "about.html"] {
            assert!(!is_missing_asset(&manifest, path.into(), None), "{path}");
        }
    }

    #[test]
    fn a_request_path_cannot_redirect_to_another_host() {
        let manifest = Manifest::for_test(&["index.html"], "/go/* /:splat 302");
        for path in ["go//other.test", "go/\\other.test", "/other.test"] {
            if let Selection::Redirect { to, .. } = select_by_rules(&manifest, path.into(), None) {
                assert!(!to.starts_with("//") && !to.contains('\\'), "{path}: {to}");
            }
        }
    }
}
