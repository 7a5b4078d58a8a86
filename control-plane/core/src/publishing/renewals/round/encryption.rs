//! The steps of a round that follow an attempt to encrypt private plain text.

use super::Round;
use crate::{backups::KeysNotBackedUp, publishing::renewals::task::Task};

impl Round<'_> {
    /// Returns whether the round aims to store private plain text as ciphertext.
    pub(super) fn encrypts(&self) -> bool {
        KeysNotBackedUp::allows_encryption(self.key_risk)
    }

    /// Plans the blobs of an encryption for the other vaults with the same bytes, which its ciphertext does not help.
    pub(super) fn plan_other_vaults(&self, task: &Task) -> Vec<Task> {
        let blobs = task.remaining_blobs().into_iter();
        let due = blobs.filter_map(|due| self.if_due(due.cohort, due.blob));
        Task::for_blobs(due.collect(), self.encrypts())
    }

    /// Records the cause for the alert, if the alternatives to a failed task renew private plain text.
    pub(super) async fn report_plain_renewals(
        &self,
        task: &Task,
        alternatives: &[Task],
        cause: &str,
    ) {
        if !self.encrypts() || matches!(task, Task::Renew(_)) {
            return;
        }
        for alternative in alternatives {
            if let Task::Renew(due) = alternative
                && due.blob.holders.iter().any(|holder| holder.plain.is_some())
            {
                self.leader.report_unencrypted(&due.blob.id, cause).await;
            }
        }
    }
}
