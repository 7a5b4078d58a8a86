//! Checks that the master key can unwrap the key of every encrypted version.

use wcdn_proto::{
    NodeId,
    pb::admin::v1::{Check, CheckStatus},
};
use wcdn_store::{Store, StoreError};

use super::check::{CheckBuilder, format_count};
use crate::{
    master_key::{MasterKey, MasterKeyStatus},
    uploads::spool::Spool,
};

const CHECK_NAME: &str = "master-key";

/// The control plane cannot know where a copy is kept, so this is a reminder and not a warning.
const BACKUP_REMINDER: &str =
    "backups omit the master key, so keep the recovery file or a copy of the key off this server";

const RESTORE_KEY: &str = "Restore the master key from the recovery file or another copy, set encryption.master_key_file, \
    and restart the control plane.";

/// The data that depends on a master key.
struct Usage {
    status: MasterKeyStatus,
    /// Unfinished uploads and parts that need the previous key.
    earlier_uploads: u64,
}

/// Checks this control plane, whose name is `node`, and adds a failure for every other one that reports a problem.
pub(super) async fn check_replicas(
    node: &NodeId,
    master_key: &MasterKey,
    store: &Store,
) -> Vec<Check> {
    let (mut own, problems) = tokio::join!(
        Box::pin(check(master_key, store)),
        store.in_time(store.master_key_problems())
    );
    let mut problems = match problems {
        Ok(problems) => problems,
        Err(error) => {
            let unknown =
                CheckBuilder::new(CHECK_NAME, "other control planes").database_error(&error);
            return vec![own, unknown];
        }
    };
    if own.status() == CheckStatus::Fail {
        own.subject = node.to_string();
        problems.remove(node.as_str());
    }
    let fail = |(node, problem): (String, String)| {
        CheckBuilder::new(CHECK_NAME, node).fail(problem, RESTORE_KEY)
    };
    problems.into_iter().map(fail).chain([own]).collect()
}

async fn check(master_key: &MasterKey, store: &Store) -> Check {
    let Usage { status, earlier_uploads } = match store.in_time(read_usage(master_key, store)).await
    {
        Ok(usage) => usage,
        Err(error) => {
            return CheckBuilder::new(CHECK_NAME, "").warn(
                format!("cannot count the encrypted versions: {error}"),
                "Check the database, and run `wcdn doctor` again.",
            );
        }
    };
    let problem = master_key.verify(store).await.err().map(|refusal| refusal.message());
    let mut check = evaluate(problem, &status, earlier_uploads);
    let ids = ["current", "previous"].iter().zip(master_key.ids());
    check.message.extend(ids.map(|(role, id)| format!("; {role} key ID: {id}")));
    check
}

async fn read_usage(master_key: &MasterKey, store: &Store) -> Result<Usage, StoreError> {
    let status = master_key.status(store).await?;
    let is_rotating = master_key.ids().len() > 1;
    let earlier_uploads =
        if is_rotating { Spool::count_sealed_with_other_keys(store, master_key).await? } else { 0 };
    Ok(Usage { status, earlier_uploads })
}

fn evaluate(problem: Option<String>, status: &MasterKeyStatus, earlier_uploads: u64) -> Check {
    let check = CheckBuilder::new(CHECK_NAME, "");
    let versions = |count: u64| {
        format_count(usize::try_from(count).unwrap_or(usize::MAX), "encrypted version")
    };
    if let Some(problem) = problem.filter(|_| status.current + status.previous == 0) {
        check.fail(problem, RESTORE_KEY)
    } else if status.unreadable > 0 {
        check.fail(
            format!("no configured master key can decrypt {}", versions(status.unreadable)),
            "Set encryption.previous_master_key_file to the missing key, \
             and restart the control plane.",
        )
    } else if status.previous > 0 {
        let remaining = versions(status.previous);
        check.warn(
            format!(
                "master key rotation is in progress, with {remaining} remaining; {BACKUP_REMINDER}"
            ),
            "Keep encryption.previous_master_key_file until this check passes.",
        )
    } else if earlier_uploads > 0 {
        let count = usize::try_from(earlier_uploads).unwrap_or(usize::MAX);
        let uploads = format_count(count, "unfinished upload");
        check.warn(
            format!("the previous master key still protects {uploads}"),
            "Keep encryption.previous_master_key_file until these uploads finish or expire.",
        )
    } else if status.current > 0 {
        let all = versions(status.current);
        check.pass(format!("the current master key protects {all}; {BACKUP_REMINDER}"))
    } else {
        check.pass("the master key is loaded, and no file is encrypted yet")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unreadable_keys_fail_and_a_rotation_warns() {
        for (previous, unreadable, expected, text) in [
            (0, 0, CheckStatus::Pass, "keep the recovery file"),
            (2, 0, CheckStatus::Warn, "2 encrypted versions remaining"),
            (2, 1, CheckStatus::Fail, "1 encrypted version"),
        ] {
            let check = evaluate(None, &MasterKeyStatus { current: 5, previous, unreadable }, 0);
            assert_eq!(check.status(), expected);
            assert!(check.message.contains(text), "{check:?}");
        }
    }
}
