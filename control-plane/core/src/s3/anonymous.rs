//! Unsigned reads of public objects: their rate limit, and the edge URL that serves them.

use std::net::IpAddr;

use wcdn_config::Limits;
use wcdn_store::vaults::model::VaultAccessPolicy;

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

/// Returns an object's named URL, or `None` if its bucket is not public. The edge enforces blocks, suspensions and caps.
#[wcdn_boxed::boxed]
pub async fn edge_url(
    s3: &S3Api,
    view: &FileView,
    bucket: &str,
    key: &str,
) -> S3Result<Option<String>> {
    let vault = buckets::lookup(s3, bucket).await?.ok_or_else(|| buckets::not_found(bucket))?;
    if vault.settings.access != VaultAccessPolicy::Public {
        return Ok(None);
    }
    if objects::find_for_read(s3, &vault, key).await?.content.is_none() {
        return Err(S3Code::NoSuchKey.error("only signed requests can read a folder marker"));
    }
    let store = &s3.records.store;
    let host = store.in_time(store.url_host(&vault.id)).await?;
    if let Some(url) = view.file_url_on_domain(&host, key) {
        return Ok(Some(url));
    }
    let no_edge = || S3Code::ServiceUnavailable.error("no edge is available; retry later");
    let name = if vault.name == bucket { bucket } else { vault.id.as_str() };
    let slash = if key.ends_with('/') { "/" } else { "" };
    let path = format!("/cdn/n{}{slash}", encode_path(name, key));
    Ok(Some(view.base_urls().preferred(&path).ok_or_else(no_edge)?))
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
