//! Empty files. Edges serve the empty blob themselves, so it is never bought or renewed.

use wcdn_proto::{CertifiedBlob, ContentId};
use wcdn_store::{files::log_change::CertificationEntry, publishing::pending::PendingBlob};

use super::{PublishingLeader, request::PublishConfirmation};

impl PublishingLeader {
    pub(super) async fn certify_empty_file(&self, blob: PendingBlob) {
        let announced =
            CertifiedBlob { id: self.shared.empty_blob, length: 0, digest: blob.digest };
        let entry = CertificationEntry { id: blob.id, content: ContentId::Blob(announced.id) };
        let confirmation = PublishConfirmation {
            publisher: "none".parse().expect("it is a valid name"),
            object: String::new(),
            end_epoch: 0,
            cost_frost: 0,
            estimated_cost_frost: 0,
        };
        let epochs = blob.epochs.longest_with_default(self.shared.config.epochs);
        self.mark_certified(announced, vec![entry], &blob.vault, epochs, confirmation).await;
        self.release_spooled_uploads(&[&blob]).await;
    }
}
