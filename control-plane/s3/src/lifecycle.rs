//! Handlers for a bucket's lifecycle configuration, and the header `x-amz-expiration`.

mod parse;

use axum::response::Response;
use http::StatusCode;
use percent_encoding::utf8_percent_encode;
use wcdn_core::s3::{
    api::S3Api,
    error::{S3Code, S3Result},
    expiry,
};
use wcdn_store::{
    s3::lifecycle::{Expiration, LifecycleRule, expiry_of},
    vaults::model::Vault,
};

use crate::{
    auth::sigv4::QUERY_ESCAPES,
    conditions,
    request::S3Request,
    response,
    xml::{self, MAX_SETTINGS, XmlWriter},
};

/// The last day that an HTTP date can express, 9999-12-31.
const MAX_DATE_MS: u64 = 253_402_214_400_000;

/// The rules in effect for a bucket. A write loads them first, so that it cannot fail after its commit.
pub(crate) struct ActiveRules(Vec<LifecycleRule>);

impl ActiveRules {
    pub(crate) async fn load(s3: &S3Api, vault: &Vault) -> S3Result<Self> {
        Ok(Self(if vault.settings.is_site { Vec::new() } else { expiry::rules(s3, vault).await? }))
    }

    /// Sets `x-amz-expiration` if a rule applies to the object.
    pub(crate) fn set_header(&self, response: &mut Response, key: &str, modified_at_ms: u64) {
        let Some((at_ms, id)) = expiry_of(&self.0, key, modified_at_ms) else { return };
        let date = conditions::format_time(at_ms.min(MAX_DATE_MS));
        let id = utf8_percent_encode(id, QUERY_ESCAPES);
        let value = format!("expiry-date=\"{date}\", rule-id=\"{id}\"");
        response::set_header(response, "x-amz-expiration", &value);
    }
}

/// Handles GetBucketLifecycleConfiguration.
pub(crate) async fn get(request: S3Request) -> S3Result<Response> {
    let vault = request.vault().await?;
    let rules = expiry::rules(&request.services.s3, &vault).await?;
    if rules.is_empty() {
        return Err(S3Code::NoSuchLifecycleConfiguration.error("the bucket has no lifecycle rules"));
    }
    let mut document = XmlWriter::new("LifecycleConfiguration");
    for rule in rules {
        document.open("Rule").element("ID", rule.id);
        if rule.is_legacy {
            document.element("Prefix", rule.prefix);
        } else {
            document.open("Filter").element("Prefix", rule.prefix).close();
        }
        document.element("Status", if rule.is_enabled { "Enabled" } else { "Disabled" });
        match rule.expiration {
            Expiration::Days(days) => document.open("Expiration").element("Days", days),
            Expiration::Date(at_ms) => document.open("Expiration").time("Date", at_ms),
        };
        document.close().close();
    }
    Ok(with_transition_minimum(response::xml(document)))
}

/// Handles PutBucketLifecycleConfiguration.
pub(crate) async fn put(request: S3Request) -> S3Result<Response> {
    let vault = request.vault().await?;
    let rules = parse::rules(&xml::read_bytes(request.payload, MAX_SETTINGS).await?)?;
    expiry::set_rules(&request.services.s3, &request.caller, &vault, &rules).await?;
    Ok(with_transition_minimum(response::empty(StatusCode::OK)))
}

/// Handles DeleteBucketLifecycle.
pub(crate) async fn delete(request: S3Request) -> S3Result<Response> {
    let vault = request.vault().await?;
    expiry::set_rules(&request.services.s3, &request.caller, &vault, &[]).await?;
    Ok(response::empty(StatusCode::NO_CONTENT))
}

/// Reports S3's default minimum size for transitions. WCDN has no transitions, but Terraform polls until it sees this header.
fn with_transition_minimum(mut response: Response) -> Response {
    let name = "x-amz-transition-default-minimum-object-size";
    response::set_header(&mut response, name, "all_storage_classes_128K");
    response
}
