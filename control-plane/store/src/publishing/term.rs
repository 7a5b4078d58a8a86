//! The storage term that a blob's uploaders requested, and its encoding in `blobs.epochs`.
//!
//! The column's magnitude is the longest explicit term. A value below 1 means that an uploader also uses the configured default.
//!
//! `blobs.own_epochs` has the same encoding, but counts only the terms that uploads set themselves. Its default is the vault's term.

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
    pub(crate) fn to_db_value(self) -> i64 {
        let explicit = i64::from(self.explicit);
        if self.includes_default { -explicit } else { explicit }
    }

    /// Appends the value of `column` that satisfies both this request and the row's earlier ones. NULL stays NULL.
    pub(super) fn push_merged(self, statement: &mut Statement, column: &'static str) {
        self.push_with_longest_explicit(statement, column);
        if !self.includes_default {
            statement.push(" * CASE WHEN ").push(column).push(" > 0 THEN 1 ELSE -1 END");
        }
    }

    /// Appends the encoding of this request, with the explicit term of `column` if that is longer.
    fn push_with_longest_explicit(self, statement: &mut Statement, column: &'static str) {
        let explicit = i64::from(self.explicit);
        statement.push("CASE WHEN ABS(").push(column).push(") < ").bind(explicit);
        statement.push(" THEN ").bind(explicit).push(" ELSE ABS(").push(column).push(") END");
        if self.includes_default {
            statement.push(" * -1");
        }
    }
}

/// Appends the value of `epochs` after another upload of a row's bytes. `own` is the upload's term, and `vault` the vault's; 0 is none.
///
/// As in [`renewal_term`], the vault's former terms no longer count. They stay only if an earlier upload is still pending, or if
/// the row is too old to show where its term came from.
pub(super) fn push_term_after_upload(statement: &mut Statement, own: u32, vault: u32) {
    let upload = RequestedEpochs::exactly(if own == 0 { vault } else { own });
    let with_vault = RequestedEpochs { explicit: own.max(vault), includes_default: vault == 0 };
    statement.push("CASE WHEN spool <> '' OR own_epochs IS NULL THEN ");
    upload.push_merged(statement, "epochs");
    statement.push(" WHEN own_epochs > 0 THEN ");
    upload.push_merged(statement, "own_epochs");
    statement.push(" ELSE ");
    with_vault.push_with_longest_explicit(statement, "own_epochs");
    statement.push(" END");
}

/// Returns the term that renewal buys for a row, from its columns `own_epochs` and `epochs`, and its vault's column `epochs`.
///
/// An older row does not show whether its term came from the upload or from the vault, so it gets the longer of the two.
pub(crate) fn renewal_term(own: Option<i64>, requested: i64, vault: i64, configured: u32) -> u32 {
    let term = |value, default| RequestedEpochs::from_db_value(value).longest_with_default(default);
    let vault_term = term(vault, configured);
    match own {
        Some(own) => term(own, vault_term),
        None => term(requested, configured).max(vault_term),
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
