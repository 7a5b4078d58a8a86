//! GetBucketCors, PutBucketCors and DeleteBucketCors.

use axum::response::Response;
use http::{HeaderName, StatusCode};
use wcdn_core::s3::{
    buckets,
    error::{S3Code, S3Result},
};
use wcdn_store::s3::model::CorsRule;

use crate::{
    request::S3Request,
    response,
    xml::{self, Element, XmlWriter, malformed},
};

/// S3's limits for a configuration.
const MAX_RULES: usize = 100;
const MAX_BYTES: usize = 64 << 10;

const METHODS: [&str; 5] = ["GET", "HEAD", "PUT", "POST", "DELETE"];

/// Handles GetBucketCors.
pub(crate) async fn get(request: S3Request) -> S3Result<Response> {
    request.vault().await?;
    let rules = buckets::cors_rules(&request.services.s3, &request.bucket).await?;
    if rules.is_empty() {
        return Err(S3Code::NoSuchCORSConfiguration.error("the bucket has no CORS configuration"));
    }
    let mut document = XmlWriter::new("CORSConfiguration");
    for rule in rules {
        document.open("CORSRule").optional("ID", rule.id);
        for (name, values) in [
            ("AllowedOrigin", rule.allowed_origins),
            ("AllowedMethod", rule.allowed_methods),
            ("AllowedHeader", rule.allowed_headers),
            ("ExposeHeader", rule.expose_headers),
        ] {
            for value in values {
                document.element(name, value);
            }
        }
        document.optional("MaxAgeSeconds", rule.max_age_s).close();
    }
    Ok(response::xml(document))
}

/// Handles PutBucketCors.
pub(crate) async fn put(request: S3Request) -> S3Result<Response> {
    let vault = request.vault().await?;
    let rules = parse(&xml::read_bytes(request.payload, MAX_BYTES).await?)?;
    buckets::set_cors_rules(&request.services.s3, &request.caller, &vault, rules).await?;
    Ok(response::empty(StatusCode::OK))
}

/// Handles DeleteBucketCors.
pub(crate) async fn delete(request: S3Request) -> S3Result<Response> {
    let vault = request.vault().await?;
    buckets::set_cors_rules(&request.services.s3, &request.caller, &vault, Vec::new()).await?;
    Ok(response::empty(StatusCode::NO_CONTENT))
}

/// Parses and validates a `CORSConfiguration`.
pub(super) fn parse(document: &[u8]) -> S3Result<Vec<CorsRule>> {
    let root = xml::parse(document, "CORSConfiguration")?;
    let rules = root.all("CORSRule").map(parse_rule).collect::<S3Result<Vec<_>>>()?;
    if !(1..=MAX_RULES).contains(&rules.len()) {
        return Err(malformed(format!("it has {} rules; use 1 to {MAX_RULES}", rules.len())));
    }
    Ok(rules)
}

fn parse_rule(element: &Element) -> S3Result<CorsRule> {
    let mut rule = CorsRule {
        id: element.get("ID").map(str::to_owned),
        max_age_s: element.value("MaxAgeSeconds")?,
        ..CorsRule::default()
    };
    for Element { name, text, .. } in &element.children {
        let value = text.trim();
        let is_pattern = !value.is_empty() && value.matches('*').count() <= 1;
        let pattern = "text with at most one *";
        let (list, is_valid, expected) = match name.as_str() {
            "ID" | "MaxAgeSeconds" => continue,
            "AllowedOrigin" => (&mut rule.allowed_origins, is_pattern, pattern),
            "AllowedHeader" => (&mut rule.allowed_headers, is_pattern, pattern),
            "AllowedMethod" => {
                let expected = "GET, HEAD, PUT, POST or DELETE";
                (&mut rule.allowed_methods, METHODS.contains(&value), expected)
            }
            "ExposeHeader" => {
                (&mut rule.expose_headers, HeaderName::try_from(value).is_ok(), "a header name")
            }
            _ => return Err(malformed(format!("CORSRule cannot contain {name}"))),
        };
        if !is_valid {
            return Err(
                S3Code::InvalidRequest.error(format!("{name} is {value:?}; use {expected}"))
            );
        }
        list.push(value.to_owned());
    }
    if rule.allowed_origins.is_empty() || rule.allowed_methods.is_empty() {
        return Err(malformed("each CORSRule needs an AllowedOrigin and an AllowedMethod"));
    }
    Ok(rule)
}
