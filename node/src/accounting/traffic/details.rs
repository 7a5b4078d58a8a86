//! The details of one response that the breakdown needs. They are kept until the response ends, when its bytes are known.

use http::StatusCode;
use wcdn_types::pb::edge::v1::{BreakdownEntry, BreakdownKind};

/// A response that is counted in the breakdown.
#[derive(Debug)]
pub(crate) struct ResponseDetails {
    /// The ID of the vault in the URL; empty if there is none.
    pub(super) vault: String,
    pub(super) status: StatusCode,
    pub(super) referrer: Option<String>,
    pub(super) country: Option<String>,
    /// The path to report if the response fails.
    pub(super) path: Option<String>,
    /// Whether the status is an error, or the transfer failed.
    pub(super) has_failed: bool,
    /// Number of responses that this one represents by status, referrer and country; 0 if it is outside the sample.
    pub(super) weight: u64,
}

/// The properties of a response that decide whether it is counted in the breakdown.
#[derive(Debug, Clone, Copy)]
pub(crate) struct ResponseSummary {
    pub(crate) status: StatusCode,
    /// The length of the body in bytes.
    pub(crate) length: u64,
    pub(crate) is_sampled: bool,
    /// Whether the body is a vault's file from a source that can fail after the headers are sent.
    pub(crate) is_streamed_file: bool,
}

/// Size from which every response is counted, so that no large download is missed.
const LARGE_RESPONSE_BYTES: u64 = 1 << 20;

/// Maximum length of a reported path in bytes. Records have room for a host name, which is slightly longer.
const MAX_PATH_LEN: usize = 250;

impl ResponseSummary {
    pub(crate) fn is_failure(self) -> bool {
        self.status.as_u16() >= 400
    }

    /// Returns whether the response has failed or still can.
    pub(crate) fn needs_path(self) -> bool {
        self.is_failure() || self.is_streamed_file
    }

    /// Returns whether the response may be counted. This is all that an ordinary cache hit runs.
    pub(crate) fn may_be_counted(self) -> bool {
        self.is_sampled || self.needs_path() || self.is_large()
    }

    pub(super) fn is_large(self) -> bool {
        self.length >= LARGE_RESPONSE_BYTES
    }
}

impl ResponseDetails {
    /// Marks the transfer as failed, which lists its path as failing with the status that was sent.
    pub(crate) fn mark_failed(&mut self) {
        self.has_failed = true;
    }

    /// Returns the entries for a response that sent `bytes`.
    pub(super) fn into_entries(self, bytes: u64) -> Vec<BreakdownEntry> {
        let Self { vault, status, referrer, country, path, has_failed, weight } = self;
        let names = [
            (BreakdownKind::Status, Some(status.as_str().to_owned())),
            (BreakdownKind::Referrer, referrer),
            (BreakdownKind::Country, country),
            (BreakdownKind::Failure, path),
        ];
        let entry = |(kind, name): (BreakdownKind, Option<String>)| {
            // Failing paths are never sampled.
            let weight =
                if kind == BreakdownKind::Failure { u64::from(has_failed) } else { weight };
            Some(BreakdownEntry {
                name: name.filter(|_| weight > 0)?,
                vault: vault.clone(),
                kind: kind.into(),
                status: if kind == BreakdownKind::Failure { status.as_u16().into() } else { 0 },
                requests: weight,
                bytes: bytes.saturating_mul(weight),
            })
        };
        names.into_iter().filter_map(entry).collect()
    }
}

/// Returns the path to report for a name in a vault. A broken link can contain a signed URL or an encoded query, so the
/// path is cut before either, and at its maximum length. A cut path ends with "*".
pub(super) fn redacted_path(name: &str) -> String {
    const SIGNED_URL_PREFIX: &str = "cdn/l/";
    let token = name.find(SIGNED_URL_PREFIX).map(|start| start + SIGNED_URL_PREFIX.len());
    let limit = name.floor_char_boundary(MAX_PATH_LEN);
    let end = token.into_iter().chain(name.find('?')).fold(limit, usize::min);
    let (kept, removed) = name.split_at(end);
    format!("/{kept}{}", if removed.is_empty() { "" } else { "*" })
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn reported_paths_have_no_token_or_query() {
        for (name, path) in [
            ("", "/"),
            ("img/cat.png", "/img/cat.png"),
            ("reset?token=secret", "/reset*"),
            ("cdn/l/1~1~f~secret/photos/cat.png", "/cdn/l/*"),
            ("a/https:/b.example/cdn/l/1~1~f~secret/c?d", "/a/https:/b.example/cdn/l/*"),
        ] {
            assert_eq!(redacted_path(name), path);
        }
    }

    proptest! {
        #[test]
        fn reported_paths_are_bounded(name in "[aü語]{0,300}") {
            prop_assert!(redacted_path(&name).len() <= MAX_PATH_LEN + 2);
        }
    }
}
