//! The kinds of rows in the spending ledger, and their encoding in `spent.id`.

use wcdn_proto::BlobId;

/// The SQL condition that selects every [`SpendingId::Reservation`]. All other IDs contain a space.
pub(super) const IS_RESERVATION: &str = "id NOT LIKE '% %'";

/// The SQL condition that selects every [`SpendingId::RenewalClaim`], but no hold at a publisher named `renewal`.
pub(super) const IS_RENEWAL_CLAIM: &str = "id LIKE '% renewal' AND id NOT LIKE '% at %'";

/// The ID of a row in the spending ledger.
#[derive(Debug, Clone, Copy)]
pub(super) enum SpendingId<'a> {
    /// The maximum cost of a purchase in progress.
    Reservation(&'a BlobId),
    /// The cost of a renewal that has not reached a publisher yet.
    RenewalClaim(&'a BlobId),
    /// A purchase that a publisher may have made before it returned 500.
    Hold { blob: &'a BlobId, publisher: &'a str },
    /// A settled cost. It has a nonce because two publishers can fail within one millisecond.
    Payment { blob: &'a BlobId, at_ms: u64, nonce: u32 },
}

impl SpendingId<'_> {
    pub(super) fn to_db_value(self) -> String {
        match self {
            Self::Reservation(blob) => blob.to_string(),
            Self::RenewalClaim(blob) => format!("{blob} renewal"),
            Self::Hold { blob, publisher } => format!("{blob} at {publisher}"),
            Self::Payment { blob, at_ms, nonce } => format!("{blob} {at_ms} {nonce}"),
        }
    }
}

/// Returns the prefix that the IDs of all holds of a blob share.
pub(super) fn hold_prefix(blob: &BlobId) -> String {
    SpendingId::Hold { blob, publisher: "" }.to_db_value()
}
