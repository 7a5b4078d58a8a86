//! Sites on their own host names: selects the file for a path from the manifests of the site's route.

use std::sync::Arc;

use http::{HeaderName, HeaderValue, StatusCode, header::STRICT_TRANSPORT_SECURITY};
use wcdn_site::{RequestUrl, Rules, deploy};
use wcdn_types::pb::edge::v1::SiteRoute;

use super::{
    precompressed,
    state::{ResolutionStep, find_manifest},
    vault::{AuthorizedRequest, SelectedFile},
    viewer_url,
};
use crate::{
    edge::{
        admission,
        authorize::password::{self, SiteAccess},
        error::ServeError,
        named_headers::HeaderOverrides,
        named_path::is_file_name,
        resolve::resolver::Resolution,
        resource::overrides::header_overrides,
    },
    hosting::{Manifest, is_cors_header},
    names::FileVersion,
};

const X_ROBOTS_TAG: HeaderName = HeaderName::from_static("x-robots-tag");

/// Headers with which a browser stores or clears state for the whole host. Only the live deploy may send them.
const HOST_STATE_HEADERS: [&str; 6] =
    ["set-cookie", "clear-site-data", "strict-transport-security", "alt-svc", "nel", "report-to"];

type Selection = deploy::Selection<Arc<FileVersion>>;

/// A hashed file that another deploy supplies.
struct KeptFile<'a> {
    file: &'a Arc<FileVersion>,
    /// The fallback manifest, which also has the file's compressed copies.
    manifest: &'a Manifest,
    /// The rules that set the file's headers.
    rules: &'a Rules,
}

/// Routes a request to a site's host name.
pub(super) fn route_hosted_request(
    authorized: AuthorizedRequest<'_>,
) -> Result<ResolutionStep, ServeError> {
    let request = authorized.named_request;
    let path = request.path.name();
    let query = request.query_string();
    let route = authorized.vault.route().filter(|route| !route.manifest.is_empty());
    let route = route.ok_or_else(ServeError::site_not_found)?;
    let url = viewer_url::parse(request);
    let is_preflight = request.request.is_preflight;
    let SiteRoute { manifest, fallback_manifest, noindex, .. } = route;
    let owner = authorized.vault.owner();
    let noindex = *noindex;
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
        return Ok(ResolutionStep::Done(Resolution::generated(response)));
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
        return authorized.redirect(
            &location,
            StatusCode::MOVED_PERMANENTLY,
            authorized.access.audience(),
        );
    }
    let own_file = select_own_file(&manifest, url, query);
    let mut fallback = None;
    if own_file.is_none() && !fallback_manifest.is_empty() && may_be_kept(&manifest, url, query) {
        let Some(loaded) = find(fallback_manifest) else {
            return Ok(ResolutionStep::LoadManifest(fallback_manifest.clone(), owner));
        };
        // The file may exist, and a 404 would break the client's application.
        fallback = Some(loaded.map_err(|_| ServeError::manifest_unavailable())?);
    }
    let kept = fallback.as_deref().and_then(|fallback| find_kept_file(&manifest, fallback, path));
    let selection = own_file
        .or_else(|| kept.as_ref().map(|kept| Selection::own_file(Arc::clone(kept.file))))
        .unwrap_or_else(|| select_by_rules(&manifest, url, query));
    let outcome = password::authenticate(
        request,
        &authorized.vault,
        authorized.access,
        manifest.rules(),
        url,
        &selection,
    )?;
    let access = match outcome {
        SiteAccess::Granted(access) => access,
        SiteAccess::Checking(check) => return Ok(ResolutionStep::CheckPassword(check)),
        SiteAccess::NeedsHttps => {
            let location = viewer_url::canonical(request, "", true, url)
                .ok_or_else(ServeError::password_requires_https)?;
            return authorized.redirect(
                &location,
                StatusCode::MOVED_PERMANENTLY,
                password::PROTECTED,
            );
        }
    };
    match selection {
        Selection::File { file, name, status, is_substitute } => {
            let (source, rules) = match &kept {
                Some(kept) => (kept.manifest, kept.rules),
                None => (&*manifest, manifest.rules()),
            };
            let name = name.as_deref().unwrap_or(path);
            let mut overrides =
                header_overrides(rules, &authorized.vault, url, name, is_substitute);
            if kept.is_some() {
                preserve_host_state(&mut overrides, manifest.rules(), url);
            }
            let file = precompressed::select(request, source, name, file, &mut overrides);
            if noindex {
                let headers = &mut overrides.get_or_insert_default().headers;
                headers.insert(X_ROBOTS_TAG, HeaderValue::from_static("noindex"));
            }
            authorized.into_resource(SelectedFile {
                file,
                access,
                status,
                overrides,
                is_fallback: is_substitute,
                has_date: true,
            })
        }
        Selection::Redirect { to, status } => authorized.redirect(&to, status, access.audience()),
        Selection::NotFound => Err(match manifest.rules().unsupported_rule(url, query) {
            Some(cause) => ServeError::unsupported_rule(cause),
            None => ServeError::site_file_not_found(),
        }),
    }
}

/// Selects the path's own file or folder index without allocating, where [`select_by_rules`] would select the same.
fn select_own_file(
    manifest: &Manifest,
    url: RequestUrl<'_>,
    query: Option<&str>,
) -> Option<Selection> {
    let file = manifest.file(url.path)?;
    let rules = manifest.rules();
    // An encoding can be set for the name of the index file, which only the full search builds.
    let needs_name = rules.has_encodings() && !is_file_name(url.path);
    (!needs_name && !rules.is_forced(url, query)).then(|| Selection::own_file(Arc::clone(file)))
}

fn may_be_kept(manifest: &Manifest, url: RequestUrl<'_>, query: Option<&str>) -> bool {
    deploy::may_be_kept(manifest.rules(), url, query, |name| manifest.file(name))
}

fn find_kept_file<'a>(
    live: &'a Manifest,
    fallback: &'a Manifest,
    path: &str,
) -> Option<KeptFile<'a>> {
    let file = fallback.file(path)?;
    // A manifest from an older control plane, which may be on disk, has no rules and also lists unhashed files.
    let live_rules = || live.hashed_names().contains(path).then(|| live.rules());
    let rules = fallback.kept_rules(path).or_else(live_rules)?;
    Some(KeptFile { file, manifest: fallback, rules })
}

/// Adjusts the headers of a kept file, so that they change nothing that the `live` rules store in a browser.
fn preserve_host_state(
    overrides: &mut Option<Box<HeaderOverrides>>,
    live: &Rules,
    url: RequestUrl<'_>,
) {
    if let Some(overrides) = overrides {
        for header in HOST_STATE_HEADERS {
            overrides.headers.remove(header);
        }
    }
    // The edge would otherwise send its default policy, which replaces the site's.
    if let Some(policy) = live.headers(url).remove(STRICT_TRANSPORT_SECURITY) {
        overrides.get_or_insert_default().headers.insert(STRICT_TRANSPORT_SECURITY, policy);
    }
}

fn select_by_rules(manifest: &Manifest, url: RequestUrl<'_>, query: Option<&str>) -> Selection {
    let find = |name: &str| manifest.file(name).cloned();
    deploy::select_on_site(manifest.rules(), manifest.hashed_names(), url, query, find)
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
    fn a_request_path_cannot_redirect_to_another_host() {
        let manifest = Manifest::for_test(&["index.html"], "/go/* /:splat 302");
        for path in ["go//other.test", "go/\\other.test", "/other.test"] {
            if let Selection::Redirect { to, .. } = select_by_rules(&manifest, path.into(), None) {
                assert!(!to.starts_with("//") && !to.contains('\\'), "{path}: {to}");
            }
        }
    }
}
