//! The decision whether an upload of bytes that are already on Walrus buys storage again.

use wcdn_store::{files::stored_content::CertifiedCopy, publishing::pending::PendingBlob};

use super::{Publishing, PublishingLeader};

/// The storage that an upload needs.
#[derive(Debug, Clone, Copy)]
pub(super) struct Term {
    pub(super) epochs: u32,
    pub(super) current_epoch: Option<u32>,
    /// Whether renewal keeps a stored copy for as long as the upload needs it.
    pub(super) relies_on_renewal: bool,
}

impl Term {
    fn of(upload: &PendingBlob, default_epochs: u32, current_epoch: Option<u32>) -> Self {
        Self {
            epochs: upload.epochs.longest_with_default(default_epochs),
            current_epoch,
            relies_on_renewal: upload.can_rely_on_renewal(default_epochs),
        }
    }

    /// Returns whether a stored copy that ends at `end_epoch` makes a purchase unnecessary.
    ///
    /// A copy in its last epoch is not left to renewal. A purchase is due anyway, and the upload may hold the only readable bytes.
    /// If the current epoch is unknown, the publisher decides: it does not pay for a blob that lasts long enough.
    pub(super) fn is_covered_until(self, end_epoch: u32) -> bool {
        self.current_epoch.is_some_and(|current_epoch| {
            (self.relies_on_renewal && end_epoch.saturating_sub(current_epoch) > 1)
                || covers_requested_epochs(end_epoch, current_epoch, self.epochs)
        })
    }
}

impl Publishing {
    /// Predicts the storage that another upload of stored bytes would need. A term of 0 is none.
    pub(super) fn term_of_copy(
        &self,
        copy: CertifiedCopy,
        own_epochs: u32,
        vault_epochs: u32,
    ) -> Term {
        let default_epochs = self.0.config.epochs;
        let requested = self.effective_epochs(own_epochs, vault_epochs);
        let earlier_epochs = copy.epochs.longest_with_default(default_epochs);
        Term {
            epochs: requested.max(copy.renewal_term(vault_epochs, default_epochs)),
            current_epoch: self.0.committees.epoch(),
            relies_on_renewal: copy.is_renewed && own_epochs <= earlier_epochs,
        }
    }
}

impl PublishingLeader {
    /// Returns the storage that an upload needs now.
    pub(super) fn term_of(&self, blob: &PendingBlob) -> Term {
        Term::of(blob, self.shared.config.epochs, self.shared.committees.epoch())
    }

    /// Returns whether an upload is already on Walrus, and needs no purchase.
    pub(super) fn is_covered(&self, blob: &PendingBlob) -> bool {
        blob.end_epoch.is_some_and(|end| self.term_of(blob).is_covered_until(end))
    }
}

/// Returns whether a stored blob's remaining term covers most of the requested one. It is then not bought again;
/// otherwise a user who uploads the same bytes with every build would pay in every epoch.
fn covers_requested_epochs(end_epoch: u32, current_epoch: u32, requested_epochs: u32) -> bool {
    let remaining = u64::from(end_epoch.saturating_sub(current_epoch));
    remaining * 4 >= u64::from(requested_epochs) * 3
}

#[cfg(test)]
mod tests {
    use wcdn_store::publishing::RequestedEpochs;

    use super::*;
    use crate::publishing::plan::tests::blob;

    #[test]
    fn storage_is_bought_again_once_a_quarter_of_the_term_has_passed() {
        assert!(
            covers_requested_epochs(60, 34, 26)
                && covers_requested_epochs(54, 34, 26)
                && !covers_requested_epochs(53, 34, 26)
        );
        assert!(
            covers_requested_epochs(35, 34, 1)
                && !covers_requested_epochs(35, 34, 2)
                && !covers_requested_epochs(30, 34, 1)
        );
    }

    #[test]
    fn a_year_of_unchanged_uploads_buys_nothing_that_renewal_would_not() {
        // The epochs in which uploads buy, if the first term ends at epoch 26.
        let purchases = |upload: &PendingBlob| {
            let mut end_epoch = 26;
            let mut epochs = Vec::new();
            for epoch in 0..26 {
                if !Term::of(upload, 26, Some(epoch)).is_covered_until(end_epoch) {
                    end_epoch = epoch + 26;
                    epochs.push(epoch);
                }
            }
            epochs
        };
        let unrenewed = PendingBlob { epochs: RequestedEpochs::exactly(26), ..blob(1, 50, true) };
        assert_eq!(purchases(&unrenewed), [7, 14, 21]);
        let renewed = PendingBlob { is_renewed: true, ..unrenewed };
        assert_eq!(purchases(&renewed), [25], "the renewal is due in the last epoch");
        assert!(!Term::of(&renewed, 26, None).is_covered_until(26));
        for end_epoch in [0, 9, 10] {
            assert!(!Term::of(&renewed, 26, Some(10)).is_covered_until(end_epoch));
        }
    }
}
