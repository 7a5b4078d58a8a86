//! Cross-origin requests: preflights, and the CORS headers of actual responses.

pub(crate) mod rules;

use axum::response::Response;
use http::{
    HeaderMap, Method, StatusCode,
    header::{
        ACCESS_CONTROL_ALLOW_CREDENTIALS, ACCESS_CONTROL_ALLOW_HEADERS,
        ACCESS_CONTROL_ALLOW_METHODS, ACCESS_CONTROL_ALLOW_ORIGIN, ACCESS_CONTROL_EXPOSE_HEADERS,
        ACCESS_CONTROL_MAX_AGE, ACCESS_CONTROL_REQUEST_HEADERS, ACCESS_CONTROL_REQUEST_METHOD,
        ORIGIN, VARY,
    },
    request::Parts,
};
use wcdn_core::s3::{
    api::S3Api,
    buckets,
    error::{S3Code, S3Result},
};
use wcdn_store::s3::model::CorsRule;

use crate::{
    headers::text,
    limiter::LookupLimiter,
    response::{self, set_header},
};

/// Maximum number of lookups of CORS rules that wait for their turn.
pub(crate) const MAX_QUEUED: usize = 256;

/// Maximum number of headers that a preflight may request. It bounds the work of matching them against the rules.
const MAX_REQUESTED_HEADERS: usize = 100;

/// The properties of a request that a CORS rule must allow.
#[derive(Debug)]
pub(crate) struct CrossOrigin {
    origin: String,
    method: String,
    /// Lowercase.
    headers: Vec<String>,
}

/// Handles a preflight, which is not signed. A missing bucket is treated like one without rules.
pub(crate) async fn preflight(
    s3: &S3Api,
    limiter: &LookupLimiter,
    bucket: &str,
    headers: &HeaderMap,
) -> S3Result<Response> {
    let (Some(origin), Some(method)) =
        (text(headers, ORIGIN), text(headers, ACCESS_CONTROL_REQUEST_METHOD))
    else {
        let message = "a preflight needs the headers Origin and Access-Control-Request-Method";
        return Err(S3Code::BadRequest.error(message));
    };
    let names = text(headers, ACCESS_CONTROL_REQUEST_HEADERS).unwrap_or_default();
    let names = names.split(',').map(str::trim).filter(|name| !name.is_empty());
    let headers: Vec<String> = names.map(str::to_ascii_lowercase).collect();
    if headers.len() > MAX_REQUESTED_HEADERS {
        let message = format!("a preflight may request at most {MAX_REQUESTED_HEADERS} headers");
        return Err(S3Code::BadRequest.error(message));
    }
    let request = CrossOrigin { origin: origin.into(), method: method.into(), headers };
    let mut response = response::empty(StatusCode::OK);
    let rules = limiter.run(buckets::cors_rules(s3, bucket)).await?;
    if !request.apply(&rules, &mut response) {
        let message = "no CORS rule of the bucket allows this origin, method and headers";
        return Err(S3Code::AccessForbidden.error(message));
    }
    let vary = "Origin, Access-Control-Request-Headers, Access-Control-Request-Method";
    set_header(&mut response, VARY, vary);
    Ok(response)
}

impl CrossOrigin {
    /// Returns `None` for a preflight, and for a request without `Origin`.
    pub(crate) fn of_actual_request(parts: &Parts) -> Option<Self> {
        let origin = text(&parts.headers, ORIGIN).filter(|_| parts.method != Method::OPTIONS)?;
        let method = parts.method.to_string();
        Some(Self { origin: origin.into(), method, headers: Vec::new() })
    }

    /// Adds CORS headers to a response if a rule of the bucket allows the request.
    pub(crate) async fn allow(
        &self,
        s3: &S3Api,
        limiter: &LookupLimiter,
        bucket: &str,
        response: &mut Response,
    ) {
        // A redirect to an edge already allows every origin.
        if response.headers().contains_key(ACCESS_CONTROL_ALLOW_ORIGIN) {
            return;
        }
        let lookup = buckets::cors_rules(s3, bucket);
        // A request that succeeded was within its key's rate limit, so a flood of anonymous requests must not affect it.
        let is_error = response.status().as_u16() >= 400;
        let rules = if is_error { limiter.run(lookup).await } else { lookup.await };
        match rules {
            Ok(rules) => _ = self.apply(&rules, response),
            Err(error) => tracing::debug!(%error, "cannot load the CORS rules of a bucket"),
        }
    }

    /// Sets the headers for the first matching rule, and returns whether there is one.
    fn apply(&self, rules: &[CorsRule], response: &mut Response) -> bool {
        let Some(rule) = rules.iter().find(|rule| self.is_allowed_by(rule)) else { return false };
        if rule.allowed_origins.iter().any(|origin| origin == "*") {
            set_header(response, ACCESS_CONTROL_ALLOW_ORIGIN, "*");
        } else {
            set_header(response, ACCESS_CONTROL_ALLOW_ORIGIN, &self.origin);
            set_header(response, ACCESS_CONTROL_ALLOW_CREDENTIALS, "true");
        }
        for (name, values) in [
            (ACCESS_CONTROL_ALLOW_METHODS, &rule.allowed_methods),
            (ACCESS_CONTROL_ALLOW_HEADERS, &self.headers),
            (ACCESS_CONTROL_EXPOSE_HEADERS, &rule.expose_headers),
        ] {
            if !values.is_empty() {
                set_header(response, name, &values.join(", "));
            }
        }
        if let Some(seconds) = rule.max_age_s {
            response.headers_mut().insert(ACCESS_CONTROL_MAX_AGE, seconds.into());
        }
        true
    }

    fn is_allowed_by(&self, rule: &CorsRule) -> bool {
        rule.allowed_methods.contains(&self.method)
            && matches_any(&rule.allowed_origins, &self.origin)
            && self.headers.iter().all(|name| matches_any(&rule.allowed_headers, name))
    }
}

/// Returns whether `text` matches a pattern with at most one "*", ignoring ASCII case.
fn matches_any(patterns: &[String], text: &str) -> bool {
    let text = text.as_bytes();
    patterns.iter().any(|pattern| match pattern.split_once('*') {
        None => text.eq_ignore_ascii_case(pattern.as_bytes()),
        Some((start, end)) => {
            text.len() >= start.len() + end.len()
                && text[..start.len()].eq_ignore_ascii_case(start.as_bytes())
                && text[text.len() - end.len()..].eq_ignore_ascii_case(end.as_bytes())
        }
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(rules: &str) -> S3Result<Vec<CorsRule>> {
        rules::parse(format!("<CORSConfiguration>{rules}</CORSConfiguration>").as_bytes())
    }

    #[test]
    fn the_first_rule_that_allows_the_origin_method_and_headers_applies() {
        let rules = parse(
            "<CORSRule><AllowedOrigin>https://*.a.test</AllowedOrigin>\
             <AllowedMethod>PUT</AllowedMethod>\
             <AllowedHeader>X-Amz-*</AllowedHeader></CORSRule>\
             <CORSRule><AllowedOrigin>*</AllowedOrigin>\
             <AllowedMethod>GET</AllowedMethod></CORSRule>",
        )
        .unwrap();
        for (origin, method, header, allowed) in [
            ("https://x.a.test", "PUT", Some("x-amz-date"), Some("https://x.a.test")),
            ("https://x.a.test", "PUT", Some("range"), None),
            ("https://x.a.test.b.test", "PUT", None, None),
            ("https://a.test", "PUT", None, None),
            ("https://x.a.test", "DELETE", None, None),
            ("null", "GET", None, Some("*")),
        ] {
            let headers = header.into_iter().map(String::from).collect();
            let request = CrossOrigin { origin: origin.into(), method: method.into(), headers };
            let mut response = response::empty(StatusCode::OK);
            assert_eq!(request.apply(&rules, &mut response), allowed.is_some(), "{request:?}");
            assert_eq!(text(response.headers(), ACCESS_CONTROL_ALLOW_ORIGIN).as_deref(), allowed);
        }
    }

    #[test]
    fn invalid_rules_are_rejected() {
        assert_eq!(parse("").unwrap_err().code, S3Code::MalformedXML);
        assert_eq!(parse("<CORSRule/>").unwrap_err().code, S3Code::MalformedXML);
        for (setting, code) in [
            ("<AllowedMethod>PATCH</AllowedMethod>", S3Code::InvalidRequest),
            ("<AllowedOrigin>*.*</AllowedOrigin>", S3Code::InvalidRequest),
            ("<ExposeHeader>a&#10;b</ExposeHeader>", S3Code::InvalidRequest),
            ("<MaxAgeSeconds>soon</MaxAgeSeconds>", S3Code::MalformedXML),
            ("<AllowedHeaders>*</AllowedHeaders>", S3Code::MalformedXML),
        ] {
            let valid = "<AllowedOrigin>*</AllowedOrigin><AllowedMethod>GET</AllowedMethod>";
            let error = parse(&format!("<CORSRule>{valid}{setting}</CORSRule>")).unwrap_err();
            assert_eq!(error.code, code, "{setting}");
        }
    }
}
