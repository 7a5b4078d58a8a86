//! Handlers for a bucket's default encryption.

use axum::response::Response;
use http::StatusCode;
use wcdn_core::s3::{
    buckets,
    error::{S3Code, S3Result},
};

use crate::{
    headers::{AES256, UNSUPPORTED_ENCRYPTION},
    request::S3Request,
    response,
    xml::{self, MAX_SETTINGS, XmlWriter},
};

const ROOT: &str = "ServerSideEncryptionConfiguration";
const DEFAULT: &str = "ApplyServerSideEncryptionByDefault";

/// Handles GetBucketEncryption.
pub(crate) async fn get(request: S3Request) -> S3Result<Response> {
    let vault = request.vault().await?;
    if !vault.settings.server_side_encryption {
        return Err(S3Code::ServerSideEncryptionConfigurationNotFoundError
            .error("the bucket has no default encryption; enable it with PutBucketEncryption"));
    }
    let mut document = XmlWriter::new(ROOT);
    document.open("Rule").open(DEFAULT).element("SSEAlgorithm", AES256).close();
    document.element("BucketKeyEnabled", false).close();
    Ok(response::xml(document))
}

/// Handles PutBucketEncryption.
pub(crate) async fn put(request: S3Request) -> S3Result<Response> {
    let vault = request.vault().await?;
    check_configuration(&xml::read_bytes(request.payload, MAX_SETTINGS).await?)?;
    buckets::enable_encryption(&request.services.s3, &request.caller, &vault).await?;
    Ok(response::empty(StatusCode::OK))
}

/// Handles DeleteBucketEncryption. As on AWS, an encrypted bucket stays encrypted.
pub(crate) async fn delete(request: S3Request) -> S3Result<Response> {
    request.vault().await?;
    Ok(response::empty(StatusCode::NO_CONTENT))
}

/// Checks that the document selects `AES256`. `BucketKeyEnabled` is ignored, because it only affects KMS.
fn check_configuration(body: &[u8]) -> S3Result<()> {
    let document = xml::parse(body, ROOT)?;
    let defaults: Vec<_> = document.all("Rule").flat_map(|rule| rule.all(DEFAULT)).collect();
    let [default] = defaults.as_slice() else {
        return Err(xml::malformed(format!("it must have one Rule with {DEFAULT}")));
    };
    let algorithm = default.require("SSEAlgorithm")?.trim();
    let has_kms_key = default.get("KMSMasterKeyID").is_some_and(|id| !id.trim().is_empty());
    if has_kms_key || algorithm.starts_with("aws:") {
        return Err(S3Code::NotImplemented.error(UNSUPPORTED_ENCRYPTION));
    }
    match algorithm {
        AES256 => Ok(()),
        other => Err(xml::malformed(format!("SSEAlgorithm is {other:?}; use {AES256}"))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_aes256_without_a_kms_key_is_accepted() {
        for (algorithm, rest, expected) in [
            (AES256, "", None),
            (AES256, "<KMSMasterKeyID/>", None),
            (AES256, "<KMSMasterKeyID>k</KMSMasterKeyID>", Some(S3Code::NotImplemented)),
            ("aws:kms", "", Some(S3Code::NotImplemented)),
            ("none", "", Some(S3Code::MalformedXML)),
        ] {
            let fields = format!("<SSEAlgorithm>{algorithm}</SSEAlgorithm>{rest}");
            let body = format!("<{ROOT}><Rule><{DEFAULT}>{fields}</{DEFAULT}></Rule></{ROOT}>");
            let error = check_configuration(body.as_bytes()).err();
            assert_eq!(error.map(|error| error.code), expected, "{body}");
        }
        assert!(check_configuration(format!("<{ROOT}/>").as_bytes()).is_err());
    }
}
