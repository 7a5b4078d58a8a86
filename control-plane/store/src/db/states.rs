//! Names for the stored values of enum columns, for use in SQL text.
//!
//! These values cannot be bound as parameters, because a partial index applies only if the statement contains its literal.

use wcdn_proto::pb::admin::v1::{
    DeliveryState, ImportOutcome, ImportState, VaultAccess, VersionState,
};

use crate::{fleet::cordons::model::CordonCause, imports::model::OUTCOME_IN_PROGRESS};

/// The value of `blobs.batches` for a file that must join a quilt, because its own blob ID is unknown.
pub(crate) const BATCHING_REQUIRED: i64 = 2;

/// Each name and its value. Statements also depend on the order of values, as in `state < {import.done}`.
const STATES: &[(&str, i64)] = &[
    ("access.public", VaultAccess::Public as i64),
    ("batches.required", BATCHING_REQUIRED),
    ("blob.received", VersionState::Received as i64),
    ("blob.storing", VersionState::Storing as i64),
    ("blob.certified", VersionState::Certified as i64),
    ("blob.failed", VersionState::Failed as i64),
    ("blob.expired", VersionState::Expired as i64),
    ("cordon.manual", CordonCause::Manual.to_db_value()),
    ("delivery.waiting", DeliveryState::Waiting as i64),
    ("delivery.delivered", DeliveryState::Delivered as i64),
    ("delivery.failed", DeliveryState::Failed as i64),
    ("import.reading", ImportState::Reading as i64),
    ("import.done", ImportState::Done as i64),
    ("import.stopped", ImportState::Stopped as i64),
    ("outcome.in_progress", OUTCOME_IN_PROGRESS),
    ("outcome.left", ImportOutcome::Left as i64),
    // `blob_provenance.provenance` has no enum. A blob is `claimed` from the first request to store it until it is certified.
    ("provenance.foreign", 0),
    ("provenance.claimed", 1),
    ("provenance.first", 2),
    // `versions.from_s3` has no enum. A version is `s3.deleted` if S3 deleted it after its quilt had been sent.
    ("s3.none", 0),
    ("s3.created", 1),
    ("s3.deleted", 2),
    ("warm.removed", 0),
    ("warm.admitted", 1),
    ("warm.rejected", 2),
    ("warm.admitted_fallback", 3),
    ("warm.rejected_fallback", 4),
];

/// Replaces each `{name}` in constant SQL text with its value, at compile time. An unknown name is a compile error.
macro_rules! with_states {
    ($text:expr $(,)?) => {{
        const TEXT: &str = $text;
        const EXPANDED: &$crate::db::states::Expanded<{ TEXT.len() }> =
            &$crate::db::states::Expanded::new(TEXT);
        const SQL: &str = EXPANDED.as_str();
        SQL
    }};
}
pub(crate) use with_states;

/// SQL text whose names have been replaced. It is never longer than the original, which has `N` bytes.
pub(crate) struct Expanded<const N: usize> {
    bytes: [u8; N],
    len: usize,
}

impl<const N: usize> Expanded<N> {
    pub(crate) const fn new(text: &str) -> Self {
        let (mut rest, mut bytes, mut len) = (text.as_bytes(), [0; N], 0);
        while let [first, tail @ ..] = rest {
            // Other braces, such as those of the JSON text `'{}'`, are kept.
            let is_name = matches!(rest, [b'{', b'a'..=b'z', ..]);
            (bytes[len], rest) = if is_name { take_state(tail) } else { (*first, tail) };
            len += 1;
        }
        Self { bytes, len }
    }

    pub(crate) const fn as_str(&self) -> &str {
        match str::from_utf8(self.bytes.split_at(self.len).0) {
            Ok(text) => text,
            Err(_) => panic!("replacing ASCII names keeps the text valid"),
        }
    }
}

/// Returns the digit for the name at the start of `text`, and the text after its closing brace.
const fn take_state(text: &[u8]) -> (u8, &[u8]) {
    let mut states = STATES;
    while let [(name, value), others @ ..] = states {
        if let Some((start, [b'}', rest @ ..])) = text.split_at_checked(name.len())
            && start.eq_ignore_ascii_case(name.as_bytes())
        {
            assert!(matches!(value, 0..=9), "a state must have one digit");
            return (b'0' + value.to_le_bytes()[0], rest);
        }
        states = others;
    }
    panic!("unknown state name in SQL; add it to STATES")
}

#[cfg(test)]
mod tests {
    #[test]
    fn names_expand_to_the_values_in_existing_databases() {
        let blobs = with_states!(
            "state IN ({blob.received}, {blob.storing}, {blob.certified}, {blob.failed}, \
             {blob.expired})"
        );
        assert_eq!(blobs, "state IN (1, 2, 3, 4, 5)");
        let deliveries = with_states!("{delivery.waiting} {delivery.delivered} {delivery.failed}");
        assert_eq!(deliveries, "1 2 3");
        assert_eq!(with_states!("{import.reading} {import.done} {import.stopped}"), "1 3 5");
        assert_eq!(with_states!("{outcome.in_progress} {outcome.left}"), "0 1");
        assert_eq!(with_states!("{s3.none} {s3.created} {s3.deleted}"), "0 1 2");
        assert_eq!(with_states!("{access.public} {cordon.manual} {batches.required}"), "1 1 2");
    }

    #[test]
    fn braces_without_a_name_are_kept() {
        assert_eq!(with_states!("SELECT '{}', {blob.failed}"), "SELECT '{}', 4");
    }
}
