//! Lifecycle rules, and the job that deletes the objects that they expire.

use std::{error::Error, time::Duration};

use tokio::time::sleep;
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
    jobs::Jobs,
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

/// Starts the singleton job.
pub fn start(s3: S3Api, jobs: &Jobs) {
    jobs.run_as_singleton("s3_lifecycle", move |fence| run(s3.clone(), fence));
}

/// Scans one page for each owner in turn.
async fn run(s3: S3Api, fence: FencingToken) {
    let store = &s3.records.store;
    loop {
        let due = store
            .retry_forever("list buckets to expire", || store.buckets_to_expire(now_ms()))
            .await;
        let mut has_advanced = false;
        for vault in due {
            match expire_page(&s3, &vault, fence).await {
                Ok(()) => has_advanced = true,
                Err(StoreError::Superseded { .. }) => return,
                Err(error) => {
                    tracing::warn!(
                        %vault,
                        error = &error as &dyn Error,
                        "cannot delete expired objects; will retry"
                    );
                    // If this fails too, the scan stays due and is retried in the next pass.
                    let due_ms = now_ms() + RETRY_DELAY_MS;
                    has_advanced |= store.postpone_expiry_scan(&vault, due_ms, fence).await.is_ok();
                }
            }
        }
        if !has_advanced {
            sleep(POLL_INTERVAL).await;
        }
    }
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
