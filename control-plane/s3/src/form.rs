//! PostObject: uploads from HTML forms that carry a signed policy.

mod policy;
mod reader;
#[cfg(test)]
mod tests;

use std::{net::IpAddr, sync::Arc};

use axum::{body::Body, response::Response};
use http::{HeaderMap, StatusCode, Uri, header::LOCATION, request::Parts};
use percent_encoding::utf8_percent_encode;
use tokio::time::timeout;
use wcdn_core::{
    auth::Operation,
    s3::{
        buckets,
        error::{S3Code, S3Error, S3Result},
        objects,
        payload::Payload,
    },
    services::Services,
};
use wcdn_store::{
    now_ms,
    s3::model::{ObjectDetails, WriteConditions},
};

use self::{
    policy::Policy,
    reader::{Fields, Form, SIGNATURE_FIELDS},
};
use crate::{
    acl,
    auth::{
        self, AMZ_PREFIX, body,
        sigv4::{self, ALGORITHM, Claim, PATH_ESCAPES, QUERY_ESCAPES, Signer},
    },
    headers::{self, STORED_HEADERS},
    lifecycle::ActiveRules,
    request::check_owner,
    response,
    tag_set::TagSet,
    xml::XmlWriter,
};

/// Stores the file of a form. The request's headers are not signed, so only the form's fields describe the object.
pub(crate) async fn post_object(
    services: Arc<Services>,
    parts: Parts,
    body: Body,
    address: Option<IpAddr>,
    bucket: String,
) -> S3Result<Response> {
    let stall_timeout = services.intake.stall_timeout();
    // The client is not authenticated yet, so one deadline covers all fields.
    let form = Form::read(&parts.headers, body::with_stall_timeout(body, stall_timeout));
    let too_slow = |_| S3Code::RequestTimeout.error("the form's fields did not arrive in time");
    let Form { mut fields, file } = timeout(stall_timeout, form).await.map_err(too_slow)??;
    fields.insert("bucket".to_owned(), bucket.clone());
    let key = fields.get("key").filter(|key| !key.is_empty()).ok_or_else(|| missing("key"))?;

    // The policy is checked first, so that replaying an expired form cannot use up the key's rate limit.
    let encoded_policy = fields.get("policy");
    let policy = encoded_policy.map(|encoded| Policy::parse(encoded)).transpose()?;
    if let Some(policy) = &policy {
        if !fields.contains_key("x-amz-signature") && !fields.contains_key("signature") {
            return Err(missing("x-amz-signature"));
        }
        policy.check(&fields, now_ms())?;
    }
    let claim = claim(&fields)?;
    let verify = |signer: &Signer| {
        let signed = encoded_policy.zip(claim.as_ref());
        signed.is_some_and(|(policy, claim)| signer.verify_text(policy, &claim.signature))
    };
    let operation = Operation::UploadFile;
    let (caller, _) =
        auth::admit(&services, &parts.headers, address, operation, claim.as_ref(), verify).await?;
    let file = policy.ok_or_else(|| missing("policy"))?.limit_size(file);

    let object_headers = as_headers(&fields)?;
    headers::reject_unsupported(&object_headers)?;
    let vault = buckets::find(&services.s3, &caller, &bucket).await?;
    check_owner(&object_headers, "x-amz-expected-bucket-owner", &vault)?;
    let is_private = acl::check_upload(&services.s3, &vault, &object_headers).await?;
    let mut attributes = headers::attributes(&object_headers)?;
    attributes.is_private = is_private;
    let is_encrypted = attributes.server_side_encryption || vault.settings.server_side_encryption;
    // Ignoring the header would publish a file that the client expects to be encrypted.
    if !is_encrypted && headers::requests_encryption(&parts.headers)? {
        return Err(missing(headers::ENCRYPTION));
    }
    if let Some(document) = fields.get("tagging").filter(|document| !document.is_empty()) {
        attributes.tags = TagSet::from_document(document.as_bytes())?.to_file_tags();
    }
    let rules = ActiveRules::load(&services.s3, &vault).await?;
    let expected = body::expected_digests(&object_headers, "x-amz-checksum-algorithm")?;
    let (conditions, payload) = (WriteConditions::default(), Payload::new(file, None, expected));
    let object =
        objects::put(&services.s3, &caller, &vault, key, attributes, conditions, payload).await?;

    let public_url = services.s3.config.public_url.as_ref().map(ToString::to_string);
    let bucket_url = bucket_url(&parts, public_url.as_deref(), &bucket);
    let mut response = success(&fields, &bucket_url, &bucket, key, &object.details);
    response::set_storage(&mut response, &object);
    rules.set_header(&mut response, &object.key, object.modified_at_ms);
    Ok(response)
}

/// Returns the absolute URL of the bucket that a form was posted to.
fn bucket_url(parts: &Parts, public_url: Option<&str>, bucket: &str) -> String {
    // The request's own URL names the bucket, in its path or in its host.
    let Some(endpoint) = public_url else { return response::request_url(parts, None) };
    format!("{}/{}", endpoint.trim_end_matches('/'), utf8_percent_encode(bucket, PATH_ESCAPES))
}

/// Returns the form's signature, or `None` for an anonymous form.
fn claim(fields: &Fields) -> S3Result<Option<Claim>> {
    if fields.contains_key("awsaccesskeyid") {
        return Err(sigv4::version_2_unsupported());
    }
    if !SIGNATURE_FIELDS.iter().any(|name| fields.contains_key(*name)) {
        return Ok(None);
    }
    let [policy, algorithm, credential, date, signature] =
        SIGNATURE_FIELDS.map(|name| fields.get(name).ok_or_else(|| missing(name)));
    let (_, algorithm, date) = (policy?, algorithm?, date?);
    if algorithm != ALGORITHM {
        return Err(headers::invalid("x-amz-algorithm", algorithm, ALGORITHM));
    }
    let time = sigv4::parse_time(date)
        .ok_or_else(|| headers::invalid("x-amz-date", date, "the form 20270131T235959Z"))?;
    let claim = Claim::new(credential?, time, signature?);
    claim.map(Some).map_err(|problem| S3Code::InvalidArgument.error(problem))
}

/// Converts the fields that correspond to headers of PutObject.
fn as_headers(fields: &Fields) -> S3Result<HeaderMap> {
    let mut headers = HeaderMap::new();
    for (name, value) in fields {
        let name = match name.as_str() {
            "acl" => "x-amz-acl",
            name @ "content-md5" => name,
            name if name.starts_with(AMZ_PREFIX) || STORED_HEADERS.contains(&name) => name,
            _ => continue,
        };
        auth::insert_header(&mut headers, name, value)?;
    }
    Ok(headers)
}

/// Returns the response that `success_action_redirect` or `success_action_status` requests. Invalid values are ignored.
fn success(
    fields: &Fields,
    bucket_url: &str,
    bucket: &str,
    key: &str,
    details: &ObjectDetails,
) -> Response {
    let mut location =
        format!("{}/{}", bucket_url.trim_end_matches('/'), utf8_percent_encode(key, PATH_ESCAPES));
    let status = fields.get("success_action_status").map(String::as_str);
    let mut response = match (redirect_url(fields, bucket, key, &details.etag), status) {
        (Some(url), _) => {
            location = url;
            response::empty(StatusCode::SEE_OTHER)
        }
        (None, Some("200")) => response::empty(StatusCode::OK),
        (None, Some("201")) => {
            let mut document = XmlWriter::without_namespace("PostResponse");
            document.element("Location", &location).element("Bucket", bucket).element("Key", key);
            document.etag(&details.etag);
            let mut response = response::xml(document);
            *response.status_mut() = StatusCode::CREATED;
            response
        }
        (None, _) => response::empty(StatusCode::NO_CONTENT),
    };
    response::set_header(&mut response, LOCATION, &location);
    response::set_etag(&mut response, &details.etag);
    response::set_checksum(&mut response, details.checksum.as_ref());
    response
}

fn redirect_url(fields: &Fields, bucket: &str, key: &str, etag: &str) -> Option<String> {
    let target = fields.get("success_action_redirect").or_else(|| fields.get("redirect"))?;
    let (url, fragment) = target.split_at(target.find('#').unwrap_or(target.len()));
    let parsed: Uri = url.parse().ok()?;
    let separator = if parsed.query().is_some() { '&' } else { '?' };
    let [bucket, key] = [bucket, key].map(|text| utf8_percent_encode(text, QUERY_ESCAPES));
    matches!(parsed.scheme_str(), Some("http" | "https"))
        .then(|| format!("{url}{separator}bucket={bucket}&key={key}&etag=%22{etag}%22{fragment}"))
}

fn missing(field: &str) -> S3Error {
    S3Code::InvalidArgument.error(format!("the form needs the field {field}, before the file"))
}
