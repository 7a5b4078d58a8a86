//! PutObject, GetObjectAcl and GetObjectTagging.

use axum::response::Response;
use http::StatusCode;
use wcdn_core::s3::{error::S3Result, objects};
use wcdn_store::vaults::model::{Vault, VaultAccessPolicy};

use crate::{
    conditions, headers,
    request::{S3Request, check_version},
    response,
    xml::XmlWriter,
};

const USER_GRANTEE: &str =
    r#"xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" xsi:type="CanonicalUser""#;
const GROUP_GRANTEE: &str =
    r#"xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" xsi:type="Group""#;
const ALL_USERS: &str = "http://acs.amazonaws.com/groups/global/AllUsers";

/// Handles PutObject.
pub(crate) async fn put(request: S3Request) -> S3Result<Response> {
    let vault = request.vault().await?;
    let S3Request { services, parts, key, caller, payload, .. } = request;
    headers::check_acl(&parts.headers, Some(&vault))?;
    let attributes = headers::attributes(&parts.headers)?;
    let conditions = conditions::for_write(&parts.headers);
    let object =
        objects::put(&services.s3, &caller, &vault, &key, attributes, conditions, payload).await?;
    let mut response = response::empty(StatusCode::OK);
    response::set_etag(&mut response, &object.details.etag);
    response::set_checksum(&mut response, object.details.checksum.as_ref());
    response::set_storage(&mut response, &object);
    Ok(response)
}

/// Handles GetObjectAcl. The ACL describes the vault: its owner has full control, and everyone can read a public vault.
pub(crate) async fn get_acl(request: S3Request) -> S3Result<Response> {
    let settings = vault_of_existing_object(request).await?.settings;
    let owner = &settings.owner;
    let mut document = XmlWriter::new("AccessControlPolicy");
    document.owner("Owner", owner).open("AccessControlList");
    if settings.access == VaultAccessPolicy::Public {
        document.open("Grant").open_with("Grantee", GROUP_GRANTEE);
        document.element("URI", ALL_USERS).close().element("Permission", "READ").close();
    }
    document.open("Grant").open_with("Grantee", USER_GRANTEE);
    document.element("ID", owner).element("DisplayName", owner).close();
    document.element("Permission", "FULL_CONTROL");
    Ok(response::xml(document))
}

/// Handles GetObjectTagging. Objects have no tags, but clients request them before a multipart copy.
pub(crate) async fn get_tagging(request: S3Request) -> S3Result<Response> {
    vault_of_existing_object(request).await?;
    let mut document = XmlWriter::new("Tagging");
    document.open("TagSet");
    Ok(response::xml(document))
}

async fn vault_of_existing_object(request: S3Request) -> S3Result<Vault> {
    let vault = request.vault().await?;
    check_version(request.query.get("versionId"))?;
    objects::head(&request.services.s3, &vault, &request.key).await?;
    Ok(vault)
}
