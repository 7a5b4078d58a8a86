//! What a browser shows: the description of the API, to be tried, and guides.
//!
//! All of it is made once, and shared by whoever reads it.

use std::{borrow::Cow, sync::Arc};

use axum::{
    Router,
    body::Body,
    response::{IntoResponse, Redirect, Response},
    routing::get,
};
use bytes::Bytes;
use http::{
    HeaderName, HeaderValue,
    header::{
        CACHE_CONTROL, CONTENT_SECURITY_POLICY, CONTENT_TYPE, REFERRER_POLICY, X_FRAME_OPTIONS,
    },
};
use utoipa_swagger_ui::{Config, SwaggerFile};
use wcdn_core::services::Services;

use super::{error::Problem, id::Id, paths::HOME, request::ApiCall};

/// Scripts and styles of our own, and no frames around us. Swagger UI sets styles of elements.
const POLICY: &str = "default-src 'none'; script-src 'self'; style-src 'self' 'unsafe-inline'; \
    img-src 'self' data:; connect-src 'self'; font-src 'self'; base-uri 'none'; form-action 'none'; \
    frame-ancestors 'none'";

pub(crate) const HTML: &str = "text/html; charset=utf-8";

/// What there is to be shown.
struct Pages {
    swagger: Arc<Config<'static>>,
    /// By name, as pages.
    guides: Vec<(&'static str, Bytes)>,
}

/// Pages for people.
pub(crate) fn pages(guides: Vec<(&'static str, Bytes)>) -> Router<Arc<Services>> {
    let pages = Arc::new(Pages::new(guides));
    let (index, named) = (Arc::clone(&pages), pages);
    let index = move |call| async move { index.show(call, Ok("index.html".into())).await };
    let named = move |call, name: Id| async move { named.show(call, name.read()).await };
    Router::new()
        .route("/docs", get(|| async { Redirect::permanent("/docs/") }))
        .route("/docs/", get(index))
        .route("/docs/{name}", get(named))
}

/// The description of the API, for whoever may ask.
///
/// # Errors
/// What [`ApiCall::anybody`] refuses.
pub(crate) async fn described(call: ApiCall, text: Bytes) -> Result<Response, Problem> {
    call.anybody().await?;
    Ok(([(CONTENT_TYPE, "application/json")], Body::from(text)).into_response())
}

impl Pages {
    fn new(guides: Vec<(&'static str, Bytes)>) -> Self {
        let swagger = Config::from(format!("{HOME}/openapi.json"))
            .try_it_out_enabled(true)
            .display_request_duration(true)
            .filter(true)
            .validator_url("none")
            .deep_linking(true)
            .persist_authorization(false);
        Self { swagger: Arc::new(swagger), guides }
    }

    async fn show(
        &self,
        call: ApiCall,
        name: Result<String, Problem>,
    ) -> Result<Response, Problem> {
        call.anybody().await?;
        let (kind, bytes) =
            self.find(&name.map_err(|_| Problem::NoPath)?).ok_or(Problem::NoPath)?;
        let mut response = ([(CONTENT_TYPE, kind)], Body::from(bytes)).into_response();
        guard(&mut response, HeaderValue::from_static(POLICY));
        Ok(response)
    }

    /// A guide, or a file of Swagger UI, with its kind.
    fn find(&self, name: &str) -> Option<(String, Bytes)> {
        if let Some((_, page)) = self.guides.iter().find(|(guide, _)| *guide == name) {
            return Some((HTML.to_owned(), page.clone()));
        }
        let found = utoipa_swagger_ui::serve(name, Arc::clone(&self.swagger)).ok()?;
        let SwaggerFile { bytes, content_type, .. } = found?;
        // Only the few lines that name the description are made for each.
        let bytes = match bytes {
            Cow::Borrowed(bytes) => Bytes::from_static(bytes),
            Cow::Owned(bytes) => bytes.into(),
        };
        Some((content_type, bytes))
    }
}

/// Nothing runs on a page that its policy does not name, and nobody puts us into a frame.
pub(crate) fn guard(response: &mut Response, policy: HeaderValue) {
    let headers = response.headers_mut();
    headers.insert(CONTENT_SECURITY_POLICY, policy);
    for (name, value) in [
        (X_FRAME_OPTIONS, "DENY"),
        (REFERRER_POLICY, "no-referrer"),
        (HeaderName::from_static("cross-origin-opener-policy"), "same-origin"),
        (CACHE_CONTROL, "no-cache"),
    ] {
        headers.insert(name, HeaderValue::from_static(value));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn page_responses_share_one_buffer() {
        let pages = Pages::new(vec![("errors", "<h1>Errors</h1>".to_owned().into())]);
        for name in ["swagger-ui-bundle.js", "swagger-ui.css", "index.html", "errors"] {
            let at = || pages.find(name).unwrap().1.as_ptr();
            assert_eq!(at(), at(), "{name}");
        }
    }

    #[test]
    fn swagger_ui_assets_are_not_precompressed() {
        for name in ["swagger-ui-bundle.js", "swagger-ui.css", "index.html"] {
            let file = utoipa_swagger_ui::serve(name, Arc::new(Config::from("/")));
            assert!(!file.unwrap().unwrap().gzpipped, "{name}: see features of utoipa-swagger-ui");
        }
    }
}
