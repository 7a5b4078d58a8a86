//! Handlers for a bucket's policy and its public access block.

mod document;

use axum::{body::Body, response::Response};
use http::{StatusCode, header::CONTENT_TYPE};
use wcdn_core::s3::{
    access::{self, AccessChange},
    error::{S3Code, S3Result},
};
use wcdn_store::s3::access::PublicAccessBlock;

use crate::{
    acl,
    request::S3Request,
    response,
    xml::{self, MAX_SETTINGS, XmlWriter, malformed},
};

/// S3's limit for a policy.
const MAX_POLICY_BYTES: usize = 20 << 10;

const BLOCK_ROOT: &str = "PublicAccessBlockConfiguration";

/// Handles GetBucketPolicy.
pub(crate) async fn get(request: S3Request) -> S3Result<Response> {
    let vault = request.vault().await?;
    let policy = access::get(&request.services.s3, &vault).await?.policy;
    let policy =
        policy.ok_or_else(|| S3Code::NoSuchBucketPolicy.error("the bucket has no policy"))?;
    let mut response = Response::new(Body::from(policy));
    response::set_header(&mut response, CONTENT_TYPE, "application/json");
    Ok(response)
}

/// Handles PutBucketPolicy.
pub(crate) async fn put(request: S3Request) -> S3Result<Response> {
    let vault = request.vault().await?;
    let S3Request { services, bucket, caller, payload, .. } = request;
    let body = xml::read_bytes(payload, MAX_POLICY_BYTES).await?;
    document::check_public_read(&body, &bucket)?;
    let change = AccessChange::Policy(Some(String::from_utf8_lossy(&body).into_owned()));
    access::update(&services.s3, &caller, vault, change).await?;
    Ok(response::empty(StatusCode::NO_CONTENT))
}

/// Handles DeleteBucketPolicy.
pub(crate) async fn delete(request: S3Request) -> S3Result<Response> {
    let vault = request.vault().await?;
    access::update(&request.services.s3, &request.caller, vault, AccessChange::Policy(None))
        .await?;
    Ok(response::empty(StatusCode::NO_CONTENT))
}

/// Handles GetBucketPolicyStatus, which reports the vault's access however it was set.
pub(crate) async fn get_status(request: S3Request) -> S3Result<Response> {
    let vault = request.vault().await?;
    let mut document = XmlWriter::new("PolicyStatus");
    document.element("IsPublic", acl::is_public(&vault));
    Ok(response::xml(document))
}

/// Handles GetPublicAccessBlock.
pub(crate) async fn get_block(request: S3Request) -> S3Result<Response> {
    let vault = request.vault().await?;
    let mut block = access::get(&request.services.s3, &vault).await?.block.ok_or_else(|| {
        S3Code::NoSuchPublicAccessBlockConfiguration.error("the bucket has no public access block")
    })?;
    let mut document = XmlWriter::new(BLOCK_ROOT);
    for (name, is_on) in switches(&mut block) {
        document.element(name, *is_on);
    }
    Ok(response::xml(document))
}

/// Handles PutPublicAccessBlock.
pub(crate) async fn put_block(request: S3Request) -> S3Result<Response> {
    let vault = request.vault().await?;
    let S3Request { services, caller, payload, .. } = request;
    let block = parse_block(&xml::read_bytes(payload, MAX_SETTINGS).await?)?;
    access::update(&services.s3, &caller, vault, AccessChange::Block(Some(block))).await?;
    Ok(response::empty(StatusCode::OK))
}

/// Handles DeletePublicAccessBlock.
pub(crate) async fn delete_block(request: S3Request) -> S3Result<Response> {
    let vault = request.vault().await?;
    access::update(&request.services.s3, &request.caller, vault, AccessChange::Block(None)).await?;
    Ok(response::empty(StatusCode::NO_CONTENT))
}

fn parse_block(document: &[u8]) -> S3Result<PublicAccessBlock> {
    let mut block = PublicAccessBlock::default();
    for child in xml::parse(document, BLOCK_ROOT)?.children {
        let switch = switches(&mut block).into_iter().find(|(name, _)| *name == child.name);
        let value = child.text.trim().to_ascii_lowercase().parse::<bool>().ok();
        let invalid = || malformed(format!("{} cannot be {:?}", child.name, child.text));
        let ((_, is_on), value) = switch.zip(value).ok_or_else(invalid)?;
        *is_on = value;
    }
    Ok(block)
}

/// Pairs each switch with the name of its element.
fn switches(block: &mut PublicAccessBlock) -> [(&'static str, &mut bool); 4] {
    [
        ("BlockPublicAcls", &mut block.rejects_acls),
        ("IgnorePublicAcls", &mut block.ignores_acls),
        ("BlockPublicPolicy", &mut block.rejects_policy),
        ("RestrictPublicBuckets", &mut block.ignores_policy),
    ]
}
