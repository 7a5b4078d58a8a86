//! DeleteObject and DeleteObjects.

use axum::response::Response;
use http::StatusCode;
use wcdn_core::s3::{error::S3Result, objects};
use wcdn_store::s3::model::WriteConditions;

use crate::{
    conditions,
    request::{S3Request, check_version},
    response,
    xml::{self, Element, XmlWriter, malformed},
};

/// Maximum number of objects in a DeleteObjects request.
const MAX_OBJECTS: usize = 1000;

/// One `Object` of a DeleteObjects request.
struct Entry<'a> {
    key: &'a str,
    version: Option<&'a str>,
    conditions: WriteConditions,
}

/// Handles DeleteObject. Deleting a missing key succeeds.
pub(crate) async fn delete_object(request: S3Request) -> S3Result<Response> {
    let vault = request.vault().await?;
    let S3Request { services, parts, query, key, caller, .. } = request;
    check_version(query.get("versionId"))?;
    let deletion = [(key, conditions::for_delete(&parts.headers)?)];
    for result in objects::delete(&services.s3, &caller, &vault, &deletion).await? {
        result?;
    }
    Ok(response::empty(StatusCode::NO_CONTENT))
}

/// Handles DeleteObjects. An invalid document deletes nothing; otherwise each key has its own result.
pub(crate) async fn delete_objects(request: S3Request) -> S3Result<Response> {
    let vault = request.vault().await?;
    let S3Request { services, caller, payload, .. } = request;
    let root = xml::read(payload, "Delete").await?;
    let is_quiet = root.get("Quiet").is_some_and(|on| on.trim().eq_ignore_ascii_case("true"));
    let entries = root.all("Object").map(Entry::parse).collect::<S3Result<Vec<_>>>()?;
    if !(1..=MAX_OBJECTS).contains(&entries.len()) {
        let count = entries.len();
        return Err(malformed(format!("it lists {count} objects; list 1 to {MAX_OBJECTS}")));
    }
    let (valid, invalid): (Vec<_>, Vec<_>) =
        entries.iter().partition(|entry| check_version(entry.version).is_ok());
    let deletions: Vec<_> =
        valid.iter().map(|entry| (entry.key.to_owned(), entry.conditions.clone())).collect();
    let results = objects::delete(&services.s3, &caller, &vault, &deletions).await?;
    let rejected = invalid.into_iter().map(|entry| (entry, check_version(entry.version)));
    let mut document = XmlWriter::new("DeleteResult");
    for (entry, result) in valid.into_iter().zip(results).chain(rejected) {
        match result {
            Ok(()) if is_quiet => continue,
            Ok(()) => document.open("Deleted"),
            Err(error) => document
                .open("Error")
                .element("Code", error.code.name())
                .element("Message", error.message),
        };
        document.element("Key", entry.key).optional("VersionId", entry.version).close();
    }
    Ok(response::xml(document))
}

impl<'a> Entry<'a> {
    fn parse(object: &'a Element) -> S3Result<Self> {
        let time = object.get("LastModifiedTime").map(|time| {
            conditions::parse_time(time.trim())
                .ok_or_else(|| malformed(format!("LastModifiedTime cannot be {time:?}")))
        });
        Ok(Self {
            key: object.require("Key")?,
            version: object.get("VersionId").map(str::trim).filter(|version| !version.is_empty()),
            conditions: WriteConditions {
                if_match: object.get("ETag").map(conditions::parse_etags).unwrap_or_default(),
                if_none_match: Vec::new(),
                if_size: object.value("Size")?,
                if_modified_at_ms: time.transpose()?,
            },
        })
    }
}
