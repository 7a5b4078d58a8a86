//! Handlers for buckets.

use axum::response::Response;
use http::{
    HeaderMap, StatusCode,
    header::{AUTHORIZATION, LOCATION},
};
use wcdn_core::{
    auth::Caller,
    s3::{
        buckets,
        error::{S3Code, S3Result},
    },
};

use crate::{
    acl::{self, Acl},
    headers,
    listing::{decode_token, encode_token},
    request::S3Request,
    response,
    xml::{self, MAX_DOCUMENT, XmlWriter},
};

/// The region that an empty `LocationConstraint` stands for. Requests may be signed for any region.
const DEFAULT_REGION: &str = "us-east-1";

const MAX_BUCKETS: u32 = 10_000;

/// Handles ListBuckets. Buckets are available in every region, so `bucket-region` filters nothing.
pub(crate) async fn list(request: S3Request) -> S3Result<Response> {
    let S3Request { services, query, caller, .. } = request;
    let limit = match query.number("max-buckets")? {
        None => usize::MAX,
        Some(limit @ 1..=MAX_BUCKETS) => limit as usize,
        Some(limit) => {
            let expected = format!("an integer from 1 to {MAX_BUCKETS}");
            return Err(headers::invalid("max-buckets", &limit.to_string(), &expected));
        }
    };
    let after = decode_token(query.get("continuation-token").unwrap_or_default())?;
    let prefix = query.get("prefix");
    let mut page = buckets::list(&services.s3, &caller).await?;
    page.retain(|bucket| {
        bucket.name > after && bucket.name.starts_with(prefix.unwrap_or_default())
    });
    let is_truncated = page.len() > limit;
    page.truncate(limit);
    let mut document = XmlWriter::new("ListAllMyBucketsResult");
    document.owner("Owner", owner_of(&caller));
    document.open("Buckets");
    for bucket in &page {
        document.open("Bucket").element("Name", &bucket.name);
        document.time("CreationDate", bucket.created_at_ms).close();
    }
    let next = page.last().filter(|_| is_truncated).map(|bucket| encode_token(&bucket.name));
    document.close().optional("ContinuationToken", next).optional("Prefix", prefix);
    Ok(response::xml(document))
}

/// Handles CreateBucket. Any `LocationConstraint` is accepted and ignored.
pub(crate) async fn create(request: S3Request) -> S3Result<Response> {
    let S3Request { services, parts, bucket, caller, payload, .. } = request;
    let requested = Acl::from_headers(&parts.headers, owner_of(&caller))?;
    let is_public = requested.unwrap_or(Acl::Private).is_public()?;
    check_configuration(&xml::read_bytes(payload, MAX_DOCUMENT).await?)?;
    match buckets::create(&services.s3, &caller, &bucket, is_public).await {
        // On AWS, creation is idempotent in the default region only, and programs written for it rely on that.
        Err(error)
            if error.code == S3Code::BucketAlreadyOwnedByYou
                && is_default_region(&parts.headers) =>
        {
            // Clients repeat this request before uploads, so it must not publish an existing bucket.
            if is_public && !acl::is_public(&buckets::find(&services.s3, &caller, &bucket).await?) {
                return Err(error);
            }
        }
        result => result?,
    }
    let mut response = response::empty(StatusCode::OK);
    response::set_header(&mut response, LOCATION, &format!("/{bucket}"));
    Ok(response)
}

/// Handles HeadBucket.
pub(crate) async fn head(request: S3Request) -> S3Result<Response> {
    request.vault().await?;
    let mut response = response::empty(StatusCode::OK);
    response::set_header(&mut response, "x-amz-bucket-region", DEFAULT_REGION);
    Ok(response)
}

/// Handles DeleteBucket.
pub(crate) async fn delete(request: S3Request) -> S3Result<Response> {
    let vault = request.vault().await?;
    buckets::delete(&request.services.s3, &request.caller, &vault).await?;
    Ok(response::empty(StatusCode::NO_CONTENT))
}

/// Handles GetBucketLocation.
pub(crate) async fn get_location(request: S3Request) -> S3Result<Response> {
    request.vault().await?;
    Ok(response::xml(XmlWriter::new("LocationConstraint")))
}

/// Handles GetBucketVersioning. The empty document means that versioning was never enabled.
pub(crate) async fn get_versioning(request: S3Request) -> S3Result<Response> {
    request.vault().await?;
    Ok(response::xml(XmlWriter::new("VersioningConfiguration")))
}

/// Returns the owner of the buckets that the caller creates.
fn owner_of(caller: &Caller) -> &str {
    caller.key.settings.owners.first().unwrap_or(&caller.key.name)
}

/// Rejects a `CreateBucketConfiguration` that requests tags or another type of bucket.
fn check_configuration(body: &[u8]) -> S3Result<()> {
    if body.trim_ascii().is_empty() {
        return Ok(());
    }
    let configuration = xml::parse(body, "CreateBucketConfiguration")?;
    match configuration.children.iter().find(|setting| !setting.children.is_empty()) {
        Some(setting) => Err(S3Code::NotImplemented
            .error(format!("{:.100} is not supported in CreateBucketConfiguration", setting.name))),
        None => Ok(()),
    }
}

/// Returns whether the credential scope, `key/date/region/s3/aws4_request`, names the default region.
fn is_default_region(headers: &HeaderMap) -> bool {
    headers::text(headers, AUTHORIZATION)
        .is_some_and(|value| value.split('/').nth(2) == Some(DEFAULT_REGION))
}
