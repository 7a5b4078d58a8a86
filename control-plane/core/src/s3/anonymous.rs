//! Unsigned reads of public objects: their rate limit, their lookup and their URL on an edge.

use std::net::IpAddr;

use wcdn_config::Limits;
use wcdn_proto::{image::ImageQuery, relay::version_etag};
use wcdn_store::{
    s3::model::Object,
    vaults::model::{Vault, VaultAccessPolicy},
};

use super::{
    api::S3Api,
    buckets,
    error::{S3Code, S3Result},
    objects,
};
use crate::{
    auth::check_rate_limit,
    files::ops::{FileView, encode_path},
    limits::{Credentials, Limiter},
};

/// The rate limit as a multiple of `limits.anonymous_per_minute`. One web page can load hundreds of objects.
const RATE_FACTOR: u32 = 60;

/// A rate limit per address, separate from that of other anonymous requests.
pub struct ReadLimiter(Limiter);

#[wcdn_boxed::boxed]
impl ReadLimiter {
    pub fn new(limits: &Limits) -> Self {
        let mut limits = limits.clone();
        limits.anonymous_per_minute = limits.anonymous_per_minute.saturating_mul(RATE_FACTOR);
        limits.redis_url = None;
        Self(Limiter::new(&limits, &Credentials::default()).expect("only Redis settings can fail"))
    }

    /// Counts one request, or returns `SlowDown`.
    pub async fn check(&self, address: Option<IpAddr>) -> S3Result<()> {
        Ok(check_rate_limit(self.0.anonymous(address).await.as_ref())?)
    }
}

/// An object in a public bucket.
pub struct PublicObject {
    pub object: Object,
    pub(super) vault: Vault,
    /// The `ETag` by which an edge confirms that it serves the same version.
    pub(super) version_etag: String,
}

impl PublicObject {
    /// Returns the path of the object's named URL. `vault` is the name or the ID of its vault.
    pub(super) fn path(&self, vault: &str) -> String {
        let key = &self.object.key;
        let slash = if key.ends_with('/') { "/" } else { "" };
        format!("/cdn/n{}{slash}", encode_path(vault, key))
    }
}

/// Looks up an object, or returns `None` if its bucket is not public. The edge enforces blocks, suspensions and caps.
#[wcdn_boxed::boxed]
pub async fn find_public(s3: &S3Api, bucket: &str, key: &str) -> S3Result<Option<PublicObject>> {
    let vault = buckets::lookup(s3, bucket).await?.ok_or_else(|| buckets::not_found(bucket))?;
    if vault.settings.access != VaultAccessPolicy::Public {
        return Ok(None);
    }
    let object = objects::find_for_read(s3, &vault, key).await?;
    let Some(content) = &object.content else {
        return Err(S3Code::NoSuchKey.error("only signed requests can read a folder marker"));
    };
    let version_etag = version_etag(content.file.as_str(), content.version.number);
    Ok(Some(PublicObject { object, vault, version_etag }))
}

/// Returns the URL at which viewers get an object that was requested as a key of `bucket`.
#[wcdn_boxed::boxed]
pub async fn edge_url(
    s3: &S3Api,
    view: &FileView,
    bucket: &str,
    public: &PublicObject,
) -> S3Result<String> {
    let PublicObject { object, vault, .. } = public;
    let store = &s3.records.store;
    let host = store.in_time(store.url_host(&vault.id)).await?;
    if let Some(url) = view.file_url_on_domain(&host, &object.key) {
        return Ok(url);
    }
    let no_edge = || S3Code::ServiceUnavailable.error("no edge is available; retry later");
    let name = if vault.name == bucket { bucket } else { vault.id.as_str() };
    view.base_urls().preferred(&public.path(name)).ok_or_else(no_edge)
}

/// Returns whether a query has a parameter that only edges implement, such as `width` or `download`.
pub fn has_edge_options(query: &str) -> bool {
    let mut pairs = query.split('&').filter_map(|pair| pair.split_once('='));
    pairs.any(|(name, _)| matches!(name, "download" | "filename" | "version"))
        || ImageQuery::parse(query).is_some()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn each_address_has_a_multiple_of_the_anonymous_limit() {
        let limiter = ReadLimiter::new(&Limits { anonymous_per_minute: 2, ..Limits::default() });
        let [first, second] = [1_u8, 2].map(|host| Some(IpAddr::from([192, 0, 2, host])));
        for _ in 0..2 * RATE_FACTOR {
            limiter.check(first).await.unwrap();
        }
        assert_eq!(limiter.check(first).await.unwrap_err().code, S3Code::SlowDown);
        limiter.check(second).await.unwrap();
    }
}
