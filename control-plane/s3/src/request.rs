//! An authenticated request, and its query string.

use std::sync::Arc;

use http::{HeaderMap, request::Parts};
use percent_encoding::percent_decode_str;
use wcdn_core::{
    auth::Caller,
    s3::{
        buckets,
        error::{S3Code, S3Result},
        objects,
        payload::Payload,
    },
    services::Services,
};
use wcdn_store::{s3::model::Object, vaults::model::Vault};

use crate::xml::KeyEncoding;

/// A request whose signature is valid, and whose caller has the scopes for the operation.
pub(crate) struct S3Request {
    pub(crate) services: Arc<Services>,
    /// The headers include the `x-amz-*` parameters of a presigned URL.
    pub(crate) parts: Parts,
    pub(crate) query: Query,
    /// Empty for ListBuckets.
    pub(crate) bucket: String,
    /// Percent-decoded; empty for operations on a bucket.
    pub(crate) key: String,
    pub(crate) caller: Caller,
    pub(crate) payload: Payload,
}

impl S3Request {
    /// Returns the vault that the request addresses, if the caller may access it.
    pub(crate) async fn vault(&self) -> S3Result<Vault> {
        let vault = buckets::find(&self.services.s3, &self.caller, &self.bucket).await?;
        check_owner(&self.parts.headers, "x-amz-expected-bucket-owner", &vault)?;
        Ok(vault)
    }

    /// Returns the existing object that the request addresses, with its vault.
    pub(crate) async fn object(&self) -> S3Result<(Vault, Object)> {
        let vault = self.vault().await?;
        check_version(self.query.get("versionId"))?;
        let object = objects::head(&self.services.s3, &vault, &self.key).await?;
        Ok((vault, object))
    }
}

/// Returns `AccessDenied` if the header `name` is present and is not the vault's owner.
pub(crate) fn check_owner(headers: &HeaderMap, name: &str, vault: &Vault) -> S3Result<()> {
    match headers.get(name) {
        Some(expected) if *expected != vault.settings.owner => {
            Err(S3Code::AccessDenied.error(format!("{name} is not the owner of the bucket")))
        }
        _ => Ok(()),
    }
}

/// The decoded parameters of a query string.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Query(Vec<(String, String)>);

impl Query {
    /// Parses a query string without its "?". A "+" is a space, and a bare name has an empty value.
    pub(crate) fn parse(query: &str) -> S3Result<Self> {
        let decode = |text: &str| percent_decode(&text.replace('+', " "));
        let parameters = query.split('&').filter(|pair| !pair.is_empty()).map(|pair| {
            let (name, value) = pair.split_once('=').unwrap_or((pair, ""));
            Ok((decode(name)?, decode(value)?))
        });
        parameters.collect::<S3Result<_>>().map(Self)
    }

    /// Returns all names and values in order.
    pub(crate) fn iter(&self) -> impl Iterator<Item = (&str, &str)> {
        self.0.iter().map(|(name, value)| (name.as_str(), value.as_str()))
    }

    /// Returns the first value of a parameter.
    pub(crate) fn get(&self, name: &str) -> Option<&str> {
        self.iter().find(|(other, _)| *other == name).map(|(_, value)| value)
    }

    pub(crate) fn has(&self, name: &str) -> bool {
        self.get(name).is_some()
    }

    /// Returns a parameter such as `max-keys`, or `InvalidArgument` unless it is a non-negative 32-bit integer.
    pub(crate) fn number(&self, name: &str) -> S3Result<Option<u32>> {
        let parse = |text: &str| {
            let number = text.parse::<i32>().ok().and_then(|number| u32::try_from(number).ok());
            number.ok_or_else(|| {
                let message = format!("{name} is {text:?}; use an integer from 0 to {}", i32::MAX);
                S3Code::InvalidArgument.error(message)
            })
        };
        self.get(name).map(parse).transpose()
    }

    /// Returns the encoding that `encoding-type` requests.
    pub(crate) fn key_encoding(&self) -> S3Result<KeyEncoding> {
        match self.get("encoding-type") {
            None | Some("") => Ok(KeyEncoding::Plain),
            Some(name) if name.eq_ignore_ascii_case("url") => Ok(KeyEncoding::Url),
            Some(name) => Err(S3Code::InvalidArgument
                .error(format!("encoding-type is {name:?}; the only valid value is \"url\""))),
        }
    }
}

/// Decodes part of a URL, or returns `InvalidURI` if the result is not UTF-8.
pub(crate) fn percent_decode(text: &str) -> S3Result<String> {
    let invalid = |_| S3Code::InvalidURI.error("the URL is not valid percent-encoded UTF-8");
    percent_decode_str(text).decode_utf8().map(String::from).map_err(invalid)
}

/// Accepts only the version ID that objects have in a bucket without versioning.
pub(crate) fn check_version(version: Option<&str>) -> S3Result<()> {
    match version {
        None | Some("null") => Ok(()),
        Some(version) => Err(S3Code::InvalidArgument.error(format!(
            "invalid version ID {version:?}: \
             versioning is not enabled, so the only version is \"null\""
        ))),
    }
}
