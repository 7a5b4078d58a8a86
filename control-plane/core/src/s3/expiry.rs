//! Lifecycle rules, and the job that deletes the objects that they expire.

use std::time::Duration;

use futures_util::FutureExt as _;
use wcdn_store::{
    StoreError,
    jobs::FencingToken,
    now_ms,
    s3::lifecycle::LifecycleRule,
    vaults::model::{Vault, VaultId},
};

use super::{
    api::S3Api,
    buckets,
    error::{S3Code, S3Result},
    objects::release_spool_entries,
};
use crate::{
    auth::{Caller, Operation},
    jobs::{Job, Jobs, Next, record_item, report_backlog},
};

/// Interval between checks for due scans.
const POLL_INTERVAL: Duration = Duration::from_secs(10);

/// Delay before a failed scan resumes.
const RETRY_DELAY_MS: u64 = 5 * 60_000;

/// Objects per transaction. Writes to the bucket wait for it.
const PAGE_OBJECTS: u32 = 250;

/// Returns a bucket's rules.
#[wcdn_boxed::boxed]
pub async fn rules(s3: &S3Api, vault: &Vault) -> S3Result<Vec<LifecycleRule>> {
    Ok(s3.records.store.in_time(s3.records.store.bucket_lifecycle(&vault.id)).await?)
}

/// Replaces a bucket's rules, if the caller may also delete its objects. An empty list deletes the configuration.
#[wcdn_boxed::boxed]
pub async fn set_rules(
    s3: &S3Api,
    caller: &Caller,
    vault: &Vault,
    rules: &[LifecycleRule],
) -> S3Result<()> {
    let (store, author) = (&s3.records.store, caller.author());
    if !rules.is_empty() {
        buckets::find(s3, &caller.for_operation(Operation::TrashFiles)?, vault.id.as_str()).await?;
        if vault.settings.is_site || store.in_time(store.holds_deploys(&vault.id)).await? {
            return Err(S3Code::NotImplemented
                .error("this bucket holds a website, so it cannot have lifecycle rules"));
        }
    }
    let exists = store.set_bucket_lifecycle(&vault.id, rules, &author).await?;
    if exists { Ok(()) } else { Err(buckets::not_found(&vault.name)) }
}

/// Adds the job, which runs on one control plane at a time.
pub fn add_jobs(s3: &S3Api, jobs: &Jobs) {
    let s3 = s3.clone();
    jobs.add_singleton("s3_lifecycle", move |fence, leased| {
        let job = Job::new("expire-s3-objects", s3.clone(), move |s3| scan(s3, fence).boxed());
        leased.add(job.every(POLL_INTERVAL));
    });
}

/// Scans one page for each owner.
async fn scan(s3: &S3Api, fence: FencingToken) -> Result<Next, StoreError> {
    let store = &s3.records.store;
    let due = store.in_time(store.buckets_to_expire(now_ms())).await?;
    report_backlog(due.len() as u64);
    let mut has_advanced = false;
    for vault in due {
        if record_item(&vault, expire_page(s3, &vault, fence).await).is_some() {
            has_advanced = true;
        } else {
            // If this fails too, the scan stays due and is retried in the next pass.
            let due_ms = now_ms() + RETRY_DELAY_MS;
            has_advanced |= store.postpone_expiry_scan(&vault, due_ms, fence).await.is_ok();
        }
    }
    Ok(Next::more_if(has_advanced))
}

async fn expire_page(s3: &S3Api, vault: &VaultId, fence: FencingToken) -> Result<(), StoreError> {
    let (store, log) = (&s3.records.store, &s3.records.log);
    let page = store.in_time(store.find_expired_objects(vault, now_ms(), PAGE_OBJECTS)).await?;
    if let Some(page) = page {
        let released = log.paced(store.delete_expired_objects(&page, fence)).await?;
        release_spool_entries(s3, &released).await;
    }
    Ok(())
}
