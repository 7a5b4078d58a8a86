//! Checks that backups are recent, and would be usable after the loss of this server.

use std::{os::unix::fs::MetadataExt as _, path::Path, time::Duration};

use tokio::{fs, time::timeout};
use wcdn_proto::pb::admin::v1::Check;
use wcdn_store::Store;

use super::check::CheckBuilder;
use crate::backups::{BackupMonitor, CHOOSE_BACKUPS, RecoveryFileProblem};

/// Timeout for inspecting the destination, which may be a network mount that hangs.
const STAT_TIMEOUT: Duration = Duration::from_secs(5);

pub(super) async fn check(monitor: &BackupMonitor, store: &Store, sqlite_path: &Path) -> Check {
    let check = CheckBuilder::new("backups", "");
    let health = match monitor.read(store).await {
        Ok(health) => health,
        Err(error) => return check.database_error(&error),
    };
    let Some(destination) = &health.destination else {
        if health.is_declined {
            return check.pass(format!(
                "automatic backups are {}; back up the database and the master key by your own means",
                health.summary()
            ));
        }
        return check.warn(
            "automatic backups are off; losing the database loses the names of all files and the keys of encrypted ones",
            CHOOSE_BACKUPS,
        );
    };
    let summary = health.summary();
    if let Some(problem) = &health.recovery_file {
        let arguments = match problem {
            RecoveryFileProblem::Missing => "FILE",
            RecoveryFileProblem::Outdated(_) => "NEW_FILE --from OLD_FILE",
        };
        check.fail(
            summary,
            format!(
                "Run `wcdn-control-plane recovery-file {arguments}` on the control plane, \
                 and keep the new file off this server. \
                 If this database replaces a lost one, run `wcdn-control-plane recover` instead."
            ),
        )
    } else if health.is_failing() {
        check.fail(
            summary,
            format!(
                "Check that the control plane can write to {destination}, \
                 and that its own disk has free space. It retries automatically."
            ),
        )
    } else if health.is_overdue() {
        check.fail(
            summary,
            format!(
                "The backup job is slow, hung or not running. \
                 Check that {destination} responds, then restart the control plane."
            ),
        )
    } else if !store.is_shared() && shares_file_system(Path::new(destination), sqlite_path).await {
        check.warn(
            format!("{destination} is on the same file system as the database; {summary}"),
            "Mount another host's storage there, or set backup.destination to an S3 bucket.",
        )
    } else if health.is_pending() {
        check.warn(summary, "Wait for the first backup, and run `wcdn doctor` again.")
    } else if store.is_shared() {
        check.pass(format!("{summary}; recovery also needs your own backup of PostgreSQL"))
    } else {
        check.pass(summary)
    }
}

/// Returns false for an S3 URL, and if either path cannot be inspected.
async fn shares_file_system(destination: &Path, database: &Path) -> bool {
    if !destination.is_absolute() {
        return false;
    }
    let inspect = async { tokio::try_join!(fs::metadata(destination), fs::metadata(database)) };
    matches!(timeout(STAT_TIMEOUT, inspect).await, Ok(Ok((a, b))) if a.dev() == b.dev())
}

#[cfg(test)]
mod tests {
    use wcdn_config::Backup;
    use wcdn_proto::pb::admin::v1::CheckStatus::{self, Fail, Pass, Warn};
    use wcdn_store::{backups::KeyFingerprint, now_ms};

    use super::*;
    use crate::testing::Backend;

    #[tokio::test]
    async fn each_problem_has_its_cause_and_next_step() {
        let (fresh, store) = Box::pin(Backend::Sqlite.store()).await;
        let expect = async |destination: &str, status: CheckStatus, text: &str| {
            let config = Backup { destination: destination.parse().ok(), ..Backup::default() };
            let result = Box::pin(check(&BackupMonitor::new(&config), &store, &fresh.path())).await;
            assert_eq!(result.status(), status, "{result:?}");
            assert!(result.message.contains(text) || result.next_step.contains(text), "{result:?}");
        };
        expect("", Warn, "Set backup.destination").await;
        expect("none", Pass, "by your own means").await;
        expect("s3://b", Fail, "`wcdn-control-plane recovery-file FILE`").await;
        store.record_recovery_file("age1", &[]).await.unwrap();
        expect("s3://b", Warn, "no snapshot yet").await;

        let lease = Duration::from_secs(3_600);
        let fence = store.take_job("backup", "test", lease).await.unwrap().unwrap();
        store.record_snapshot(fence, now_ms(), 1).await.unwrap();
        store.record_catalog_result(fence, Ok(1)).await.unwrap();
        expect("s3://b", Fail, "hung").await;
        store.record_catalog_result(fence, Err("access denied")).await.unwrap();
        expect("s3://b", Fail, "last error: access denied").await;
        store.record_catalog_result(fence, Ok(now_ms())).await.unwrap();
        expect(fresh.folder.path().to_str().unwrap(), Warn, "same file system").await;

        let keys = [KeyFingerprint { name: "master.key".to_owned(), id: "ab".to_owned() }];
        store.record_needed_keys(&keys, now_ms() + 3_600_000).await.unwrap();
        expect("s3://b", Fail, "lacks master.key (ID ab)").await;
        store.record_recovery_file("age1", &keys).await.unwrap();
        expect("s3://b", Pass, "snapshot").await;
    }
}
