//! Reports rejected and overdue uploads.

use wcdn_proto::{ByteSize, pb::admin::v1::Check};
use wcdn_store::{Store, StoreError};

use super::check::CheckBuilder;
use crate::uploads::health::UploadMonitor;

const CHECK_NAME: &str = "pending-uploads";

const FIND_CAUSE: &str = "Run `wcdn usage` to check the wallets and budgets, and `wcdn files list` to see why \
    uploads wait.";

/// Returns a warning for each kind of problem.
pub(super) async fn check(monitor: UploadMonitor, store: &Store) -> Vec<Check> {
    find_problems(monitor, store)
        .await
        .unwrap_or_else(|error| vec![CheckBuilder::new(CHECK_NAME, "").database_error(&error)])
}

async fn find_problems(monitor: UploadMonitor, store: &Store) -> Result<Vec<Check>, StoreError> {
    let health = monitor.read_now(store).await?;
    let mut checks = Vec::new();
    if let Some(mut message) = health.describe_rejection() {
        if let Some(backlog) = store.in_time(store.largest_upload_backlog()).await? {
            let size = ByteSize::mib(backlog.bytes.div_ceil(1 << 20));
            message = format!("{message}; {} has the most pending uploads, {size}", backlog.owner);
        }
        let next_step =
            format!("{FIND_CAUSE} Otherwise, raise uploads.max_spool or free disk space.");
        checks.push(CheckBuilder::new(CHECK_NAME, "rejected").warn(message, next_step));
    }
    if let Some(message) = health.describe_overdue() {
        checks.push(CheckBuilder::new(CHECK_NAME, "overdue").warn(message, FIND_CAUSE));
    }
    Ok(checks)
}
