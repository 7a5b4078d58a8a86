//! The ACLs of buckets and objects. An object always has the access of its bucket, so an ACL that differs is rejected.

mod parse;

use axum::response::Response;
use http::{HeaderMap, StatusCode};
use wcdn_core::s3::{
    access::{self, AccessChange},
    api::S3Api,
    error::{S3Code, S3Error, S3Result},
    payload::Payload,
};
use wcdn_store::vaults::model::{Vault, VaultAccessPolicy};

use self::parse::ALL_USERS;
pub(crate) use self::parse::Acl;
use crate::{
    request::S3Request,
    response,
    xml::{self, MAX_SETTINGS, XmlWriter},
};

const USER_GRANTEE: &str =
    r#"xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" xsi:type="CanonicalUser""#;
const GROUP_GRANTEE: &str =
    r#"xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" xsi:type="Group""#;

/// Handles GetBucketAcl.
pub(crate) async fn get_bucket(request: S3Request) -> S3Result<Response> {
    let vault = request.vault().await?;
    let settings = access::get(&request.services.s3, &vault).await?;
    Ok(describe(&vault.settings.owner, settings.is_public_by_acl()))
}

/// Handles PutBucketAcl.
pub(crate) async fn put_bucket(request: S3Request) -> S3Result<Response> {
    let vault = request.vault().await?;
    let S3Request { services, parts, caller, payload, .. } = request;
    let acl = read(&parts.headers, payload, &vault.settings.owner).await?;
    let change = AccessChange::Acl { is_public: admit(&services.s3, &vault, acl).await? };
    access::update(&services.s3, &caller, vault, change).await?;
    Ok(response::empty(StatusCode::OK))
}

/// Handles GetObjectAcl.
pub(crate) async fn get_object(request: S3Request) -> S3Result<Response> {
    let (vault, _) = request.object().await?;
    Ok(describe(&vault.settings.owner, is_public(&vault)))
}

/// Handles PutObjectAcl, which never changes who can read the object now.
pub(crate) async fn put_object(request: S3Request) -> S3Result<Response> {
    let (vault, object) = request.object().await?;
    let S3Request { services, parts, caller, payload, .. } = request;
    let acl = read(&parts.headers, payload, &vault.settings.owner).await?;
    let is_private = check_object(&services.s3, &vault, acl).await?;
    if is_private != object.details.attributes.is_private {
        access::set_object_private(&services.s3, &caller, &vault, &object, is_private).await?;
    }
    Ok(response::empty(StatusCode::OK))
}

/// Rejects an upload whose ACL differs from the bucket's access, and returns whether the ACL is `private`.
pub(crate) async fn check_upload(s3: &S3Api, vault: &Vault, headers: &HeaderMap) -> S3Result<bool> {
    let acl = Acl::from_headers(headers, &vault.settings.owner)?.unwrap_or(Acl::Inherited);
    check_object(s3, vault, acl).await
}

async fn check_object(s3: &S3Api, vault: &Vault, acl: Acl) -> S3Result<bool> {
    if acl != Acl::Inherited && admit(s3, vault, acl).await? != is_public(vault) {
        return Err(differs_from_bucket(vault));
    }
    Ok(acl == Acl::Private)
}

/// Returns whether everyone can read the vault's objects.
pub(crate) fn is_public(vault: &Vault) -> bool {
    vault.settings.access == VaultAccessPolicy::Public
}

/// Applies the public access block to an ACL, and returns whether the ACL is public.
async fn admit(s3: &S3Api, vault: &Vault, acl: Acl) -> S3Result<bool> {
    if matches!(acl, Acl::PublicRead | Acl::OtherPublic) {
        access::check_public_acl(s3, vault).await?;
    }
    acl.is_public()
}

async fn read(headers: &HeaderMap, payload: Payload, owner: &str) -> S3Result<Acl> {
    let body = xml::read_bytes(payload, MAX_SETTINGS).await?;
    match (Acl::from_headers(headers, owner)?, body.trim_ascii().is_empty()) {
        (Some(acl), true) => Ok(acl),
        (None, false) => Acl::from_document(&body, owner),
        (Some(_), false) => Err(S3Code::UnexpectedContent
            .error("the request has an ACL in both its headers and its body; send one")),
        (None, true) => Err(S3Code::MissingSecurityHeader
            .error("the request has no ACL; send x-amz-acl or an AccessControlPolicy")),
    }
}

fn describe(owner: &str, is_public: bool) -> Response {
    let mut document = XmlWriter::new("AccessControlPolicy");
    document.owner("Owner", owner).open("AccessControlList");
    if is_public {
        document.open("Grant").open_with("Grantee", GROUP_GRANTEE);
        document.element("URI", ALL_USERS).close().element("Permission", "READ").close();
    }
    document.open("Grant").open_with("Grantee", USER_GRANTEE);
    document.element("ID", owner).element("DisplayName", owner).close();
    document.element("Permission", "FULL_CONTROL");
    response::xml(document)
}

fn differs_from_bucket(vault: &Vault) -> S3Error {
    S3Code::NotImplemented.error(match is_public(vault) {
        true => {
            "this bucket is public, and cannot keep an object private; use a private bucket, or \
             publish the object with no ACL or bucket-owner-full-control (in an rclone remote, set \
             acl = bucket-owner-full-control and bucket_acl = private)"
        }
        false => {
            "this bucket is private, and cannot publish single objects; create a separate bucket \
             with the ACL public-read for public objects, or send no ACL and share signed URLs"
        }
    })
}
