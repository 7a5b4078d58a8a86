//! CopyObject, and the source of a copy.

use std::sync::Arc;

use axum::response::Response;
use http::HeaderMap;
use wcdn_core::{
    auth::{Caller, Operation},
    s3::{
        api::S3Api,
        buckets,
        error::{S3Code, S3Result},
        objects,
    },
};
use wcdn_store::{
    now_ms,
    s3::model::{Object, ObjectChecksum},
    vaults::model::Vault,
};

use crate::{
    acl, conditions, headers,
    lifecycle::ActiveRules,
    request::{Query, S3Request, check_owner, check_version, percent_decode},
    response,
    tag_set::TagSet,
    xml::XmlWriter,
};

/// The header that turns a PUT into a copy.
pub(crate) const COPY_SOURCE: &str = "x-amz-copy-source";

const DIRECTIVE: &str = "x-amz-metadata-directive";

/// Handles CopyObject.
pub(crate) async fn copy_object(request: S3Request) -> S3Result<Response> {
    let vault = request.vault().await?;
    let S3Request { services, parts, key, caller, .. } = request;
    let is_private = acl::check_upload(&services.s3, &vault, &parts.headers).await?;
    let replaces_metadata = is_replace(&parts.headers, DIRECTIVE)?;
    let algorithm = headers::checksum_algorithm(&parts.headers)?;
    let (source_vault, source) = find_source(&services.s3, &caller, &parts.headers).await?;
    let requests_encryption = headers::requests_encryption(&parts.headers)?;
    if !replaces_metadata
        && !requests_encryption
        && source_vault.id == vault.id
        && source.key == key
    {
        let message = format!(
            "a copy of an object onto itself needs {DIRECTIVE}: REPLACE, or {}",
            headers::ENCRYPTION
        );
        return Err(S3Code::InvalidRequest.error(message));
    }
    let mut attributes = match replaces_metadata {
        true => headers::attributes(&parts.headers)?,
        false => source.details.attributes.clone(),
    };
    let tags = match is_replace(&parts.headers, "x-amz-tagging-directive")? {
        true => headers::tags(&parts.headers)?,
        false => TagSet::from_file_tags(&source.details.attributes.tags),
    };
    attributes.tags = tags.to_file_tags();
    // As in Amazon S3, a copy does not get the ACL of its source.
    attributes.is_private = is_private;
    let is_encrypted = requests_encryption
        || vault.settings.server_side_encryption
        || source.details.attributes.server_side_encryption;
    attributes.server_side_encryption = is_encrypted;
    let (rules, written_key) = (ActiveRules::load(&services.s3, &vault).await?, key.clone());
    let conditions = conditions::for_write(&parts.headers);
    let (shared, request_id) = (Arc::clone(&services), caller.request_id.clone());
    let copy = async move {
        let source = (&source_vault, &source);
        let object = objects::copy(
            &shared.s3, &caller, source, &vault, &key, attributes, algorithm, conditions,
        )
        .await?;
        let checksum = object.details.checksum.as_ref();
        let mut document = XmlWriter::new("CopyObjectResult");
        document
            .time("LastModified", object.modified_at_ms)
            .etag(&object.details.etag)
            .checksum(checksum)
            .optional("ChecksumType", checksum.map(ObjectChecksum::checksum_type));
        Ok(document)
    };
    let mut response = response::keep_alive(&services.lifecycle, request_id, copy).await?;
    response::set_encryption(&mut response, is_encrypted);
    rules.set_header(&mut response, &written_key, now_ms());
    Ok(response)
}

/// Returns the object that `x-amz-copy-source` names, if the caller may read it and it meets the `x-amz-copy-source-if-*` conditions.
pub(crate) async fn find_source(
    s3: &S3Api,
    caller: &Caller,
    headers: &HeaderMap,
) -> S3Result<(Vault, Object)> {
    let (bucket, key) = parse_source(&headers::text(headers, COPY_SOURCE).unwrap_or_default())?;
    let vault = buckets::find(s3, &caller.for_operation(Operation::GetFile)?, &bucket).await?;
    check_owner(headers, "x-amz-source-expected-bucket-owner", &vault)?;
    let object = objects::find_for_read(s3, &vault, &key).await?;
    if !conditions::is_modified(headers, "x-amz-copy-source-", &object)? {
        return Err(conditions::failed("x-amz-copy-source-if-none-match or -if-modified-since"));
    }
    Ok((vault, object))
}

/// Parses a directive header.
fn is_replace(headers: &HeaderMap, name: &str) -> S3Result<bool> {
    match headers::text(headers, name).as_deref() {
        None | Some("" | "COPY") => Ok(false),
        Some("REPLACE") => Ok(true),
        Some(other) => Err(headers::invalid(name, other, "COPY or REPLACE")),
    }
}

/// Returns the bucket and the key in `[/]bucket/key[?versionId=null]`.
fn parse_source(source: &str) -> S3Result<(String, String)> {
    let invalid = || headers::invalid(COPY_SOURCE, source, "the URL-encoded form of bucket/key");
    // Any other "?" is part of a key that the client did not encode.
    let (path, query) = source.split_at(source.rfind("?versionId=").unwrap_or(source.len()));
    check_version(Query::parse(query.trim_start_matches('?'))?.get("versionId"))?;
    let path = percent_decode(path).map_err(|_| invalid())?;
    match path.strip_prefix('/').unwrap_or(&path).split_once('/') {
        Some((bucket, key)) if !bucket.is_empty() && !key.is_empty() => {
            Ok((bucket.to_owned(), key.to_owned()))
        }
        _ => Err(invalid()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_copy_source_is_decoded_once() {
        for (source, key) in [
            ("b/k", "k"),
            ("/b/dir/a%20b+c%2525", "dir/a b+c%25"),
            ("b%2Fk?versionId=null", "k"),
            ("b/k%3FversionId%3D1", "k?versionId=1"),
            ("b/why?", "why?"),
        ] {
            assert_eq!(parse_source(source), Ok(("b".to_owned(), key.to_owned())));
        }
        for source in ["", "b", "b/", "//k", "b/%ff", "b/k?versionId=1"] {
            assert_eq!(parse_source(source).unwrap_err().code, S3Code::InvalidArgument, "{source}");
        }
    }
}
