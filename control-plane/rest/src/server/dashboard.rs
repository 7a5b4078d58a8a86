//! Serves the dashboard, which is built from `dashboard/` and embedded in the binary.
//!
//! A browser navigation to any path that is not a file or an API route gets the index page, which routes on the client.
//! A binary built without the dashboard serves instructions for getting it.

mod file;

use std::{collections::BTreeSet, sync::Arc};

use axum::{
    Router,
    response::{IntoResponse, Response},
    routing::get,
};
use http::{
    HeaderMap, HeaderValue, Method, StatusCode, Uri,
    header::{ACCEPT, CONTENT_TYPE},
    request::Parts,
};
use tokio::time::Instant;
use wcdn_core::{fleet::Nodes, services::Services};

use self::file::StaticFile;
use super::{
    assets::EmbeddedFile,
    docs::{HTML, guard},
    error::Problem,
    request::ApiCall,
};

/// The entry point of the single-page app.
const INDEX_PAGE: &str = "index.html";

const MISSING_DASHBOARD_HTML: &str = include_str!("dashboard/missing.html");

/// Maximum number of edges in the Content Security Policy. Proxies would reject a larger header.
const MAX_CSP_EDGES: usize = 50;

/// Returns routes for the static files, with the index page as the fallback.
pub(crate) fn static_routes(files: &[EmbeddedFile]) -> Router<Arc<Services>> {
    let mut router = Router::new();
    let mut index = None;
    for embedded in files {
        let file = Arc::new(StaticFile::from_embedded(embedded));
        if file.name == INDEX_PAGE {
            index = Some(file);
            continue;
        }
        let path = format!("/{}", file.name);
        // Static files are not rate limited: one page loads a dozen of them, and browsers cache them.
        let handler = move |headers: HeaderMap| async move { file.respond(&headers) };
        router = router.route(&path, get(handler));
    }
    let fallback_index = index.clone();
    router
        .route(
            "/",
            get(move |call: ApiCall| async move { serve_index(call, index.as_deref()).await }),
        )
        .fallback(move |call: ApiCall| async move {
            if !is_browser_navigation(&call.head) {
                return Err(Problem::NoPath);
            }
            let page = serve_index(call, fallback_index.as_deref()).await;
            match fallback_index {
                Some(_) => page,
                // Return 404 with a page that explains why the dashboard is missing.
                None => page.map(|page| (StatusCode::NOT_FOUND, page).into_response()),
            }
        })
}

/// Serves the index page, with a policy that allows requests only to this control plane and its edges.
async fn serve_index(call: ApiCall, index: Option<&StaticFile>) -> Result<Response, Problem> {
    call.anybody().await?;
    let mut response = match index {
        Some(index) => index.respond(&call.head.headers),
        None => ([(CONTENT_TYPE, HTML)], MISSING_DASHBOARD_HTML).into_response(),
    };
    guard(&mut response, content_security_policy(&edge_origins(&call.services.nodes)));
    Ok(response)
}

/// Whether the request is a browser navigation: it accepts HTML, and its path is not a file or an API route.
fn is_browser_navigation(Parts { method, uri, headers, .. }: &Parts) -> bool {
    let path = uri.path();
    let last = path.rsplit('/').next().unwrap_or_default();
    let wants_page = |accept: &HeaderValue| accept.as_bytes().starts_with(b"text/html");
    (*method == Method::GET || *method == Method::HEAD)
        && headers.get(ACCEPT).is_some_and(wants_page)
        && !path.starts_with("/api/")
        && !path.starts_with("/docs/")
        && !last.contains('.')
}

/// Returns the public URL origins of the edges, for the Content Security Policy.
fn edge_origins(nodes: &Nodes) -> BTreeSet<String> {
    let node_list = nodes.tracker.lock().nodes(Instant::now());
    node_list.iter().filter_map(|node| url_origin(&node.who.edge_url)).take(MAX_CSP_EDGES).collect()
}

/// Returns the scheme, host and port of a URL. Nodes report their own URLs, so this validates them for use in a header.
fn url_origin(url: &str) -> Option<String> {
    let url: Uri = url.parse().ok()?;
    let (scheme, authority) = (url.scheme_str()?, url.authority()?.as_str());
    let is_safe_byte = |byte: u8| byte.is_ascii_alphanumeric() || b"-.:[]".contains(&byte);
    let is_http = scheme == "http" || scheme == "https";
    (is_http && authority.bytes().all(is_safe_byte)).then(|| format!("{scheme}://{authority}"))
}

/// Builds a Content Security Policy that allows only same-origin scripts and styles, and nothing inline.
fn content_security_policy(edges: &BTreeSet<String>) -> HeaderValue {
    let edges: String = edges.iter().map(|edge| format!(" {edge}")).collect();
    let policy = format!(
        "default-src 'none'; script-src 'self'; style-src 'self'; font-src 'self'; \
         img-src 'self' data: blob:{edges}; media-src 'self'{edges}; connect-src 'self'{edges}; \
         base-uri 'none'; form-action 'none'; frame-ancestors 'none'"
    );
    HeaderValue::try_from(policy).expect("it is visible ASCII")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn opened(method: Method, path: &str, accept: &str) -> bool {
        let request = http::Request::builder().method(method).uri(path).header(ACCEPT, accept);
        is_browser_navigation(&request.body(()).unwrap().into_parts().0)
    }

    #[test]
    fn a_browser_opens_pages_and_programs_get_problems() {
        let browser = "text/html,application/xhtml+xml,*/*;q=0.8";
        assert!(opened(Method::GET, "/nodes?region=eu-west", browser));
        assert!(!opened(Method::GET, "/nodes", "*/*"));
        assert!(!opened(Method::POST, "/nodes", browser));
        assert!(!opened(Method::GET, "/api/v1/nothing", browser));
        assert!(!opened(Method::GET, "/assets/old.js", browser));
    }

    #[test]
    fn node_url_cannot_inject_into_the_content_security_policy() {
        assert_eq!(
            url_origin("https://eu.example.com/x").as_deref(),
            Some("https://eu.example.com")
        );
        assert_eq!(url_origin("http://[::1]:4510").as_deref(), Some("http://[::1]:4510"));
        for url in ["", "eu-west", "https://a;script-src *", "https://*", "ftp://a", "https://u@a"]
        {
            assert_eq!(url_origin(url), None, "{url}");
        }
    }

    #[test]
    fn content_security_policy_has_no_unsafe_sources() {
        let policy =
            content_security_policy(&BTreeSet::from(["https://eu.example.com".to_owned()]));
        let text = policy.to_str().unwrap();
        assert!(text.contains("connect-src 'self' https://eu.example.com;"), "{text}");
        assert!(text.contains("media-src 'self' https://eu.example.com;"), "{text}");
        assert!(!text.contains("unsafe"), "{text}");
    }
}
