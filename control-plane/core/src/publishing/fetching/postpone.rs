//! Retries of an upload that extends a quilt, after the download of that quilt failed.

use wcdn_proto::BlobId;
use wcdn_store::publishing::pending::PendingBlob;

use crate::{
    jobs::RetryForever as _,
    publishing::{
        PublishingLeader,
        publish::{PublishFailure, RetrySchedule},
    },
    uploads::spool::ReserveFailure,
};

impl PublishingLeader {
    /// Postpones an upload whose quilt no source returned. If the quilt has expired, queues the upload as a new one instead.
    pub(in crate::publishing) async fn postpone_without_quilt(
        &self,
        quilt: &BlobId,
        upload: &PendingBlob,
    ) {
        if let Some(epoch) = self.shared.committees.confirmed_epoch()
            && upload.end_epoch.is_some_and(|end| (1..=epoch).contains(&end))
        {
            let leave = || self.store().leave_expired_quilt(self.fence, upload, epoch);
            // Without its spool entry, the file must stay in the quilt, which edges may have cached.
            if self.recover_if_lost(upload).await
                || self.store().retry_forever("leave expired quilt", leave).await
            {
                return;
            }
        }
        let problem = "no source returned the quilt that contains the file".to_owned();
        self.retry_or_give_up(quilt, &[upload], &download_failure(problem)).await;
    }

    /// Postpones an upload whose quilt the control plane could not hold.
    pub(in crate::publishing) async fn postpone_for_local_cause(
        &self,
        quilt: &BlobId,
        upload: &PendingBlob,
        cause: &ReserveFailure,
    ) {
        self.retry_or_give_up(quilt, &[upload], &download_failure(cause.to_string())).await;
    }
}

fn download_failure(problem: String) -> PublishFailure {
    PublishFailure {
        problem,
        retry: RetrySchedule::LongBackoff,
        needs_operator: true,
        // Count this as if the attempts had been made, so that the upload is eventually given up.
        attempts_made: u32::MAX,
    }
}
