//! The storage term that a blob's uploaders requested, and its encoding in `blobs.epochs`.
//!
//! The column's magnitude is the longest explicit term. A value below 1 means that an uploader also uses the configured default.

use crate::db::statement::Statement;

/// The storage term in epochs that all uploaders of a blob requested.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RequestedEpochs {
    /// The longest term that an uploader specified; 0 if none did.
    pub(crate) explicit: u32,
    /// Whether an uploader uses the configured default, which may change before the blob is stored.
    pub(crate) includes_default: bool,
}

impl RequestedEpochs {
    /// Creates an explicitly requested term. A count of 0 requests the configured default.
    pub fn exactly(count: u32) -> Self {
        Self { explicit: count, includes_default: count == 0 }
    }

    /// Returns the longest requested term, using `configured` for uploaders that did not specify one.
    pub fn longest_with_default(self, configured: u32) -> u32 {
        if self.includes_default { self.explicit.max(configured) } else { self.explicit }
    }

    /// Returns whether an uploader uses the configured default, and that is at least `epochs`.
    pub(super) fn default_covers(self, epochs: u32, configured: u32) -> bool {
        self.includes_default && configured >= epochs
    }

    /// Decodes the `epochs` column.
    pub(crate) fn from_db_value(value: i64) -> Self {
        let explicit = u32::try_from(value.unsigned_abs()).unwrap_or(u32::MAX);
        Self { explicit, includes_default: value <= 0 }
    }

    /// Encodes the `epochs` column.
    pub(super) fn to_db_value(self) -> i64 {
        let explicit = i64::from(self.explicit);
        if self.includes_default { -explicit } else { explicit }
    }

    /// Appends the value of the `epochs` column that satisfies both this request and the row's earlier ones.
    pub(super) fn push_merged(self, statement: &mut Statement) {
        let explicit = i64::from(self.explicit);
        statement.push("CASE WHEN ABS(epochs) < ").bind(explicit);
        statement.push(" THEN ").bind(explicit).push(" ELSE ABS(epochs) END");
        statement.push(if self.includes_default {
            " * -1"
        } else {
            " * CASE WHEN epochs > 0 THEN 1 ELSE -1 END"
        });
    }
}

/// The term that a publisher bought.
#[derive(Debug, Clone, Copy)]
pub(super) struct PurchasedTerm {
    pub(super) epochs: u32,
    /// The configured default at the time of the purchase.
    pub(super) default_epochs: u32,
}

impl PurchasedTerm {
    /// Appends the condition that a row requests a longer term than this one.
    pub(super) fn push_is_too_short(self, statement: &mut Statement) {
        statement.push("(ABS(epochs) > ").bind(i64::from(self.epochs));
        if self.default_epochs > self.epochs {
            statement.push(" OR epochs <= 0");
        }
        statement.push(")");
    }
}
