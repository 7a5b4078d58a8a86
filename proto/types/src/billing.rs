//! What edges and control planes must agree on to bill traffic and to enforce its limits.

use crate::{
    amount,
    pb::edge::v1::{Access, NamedVault, Restriction},
};

/// The vault ID under which edges report traffic that no tenant pays for. No vault has this ID.
pub const NO_VAULT: &str = "vlt_000000000000000000000000";

/// The request header with which a control plane marks its own reads. Its value is [`internal_read_token`].
pub const INTERNAL_READ_HEADER: &str = "x-wcdn-internal-read";

/// The assumed gas for the two transactions that store a blob, in MIST. Publishers do not report the real amount.
pub const GAS_PER_BLOB_MIST: u64 = 10_000_000;

/// Derives the token for [`INTERNAL_READ_HEADER`] from the secret that edges receive in their session.
pub fn internal_read_token(pepper: &[u8; 32]) -> blake3::Hash {
    blake3::derive_key("wcdn 2026-12-29 internal reads", pepper).into()
}

/// Parses an amount such as `2.5` or `2.5 WAL`, and returns it in FROST.
pub fn parse_wal(text: &str) -> Option<u64> {
    let (number, unit) = amount::split_number(text.trim());
    let frost = amount::scale_decimal(number, 1_000_000_000)?;
    (unit.is_empty() || unit.trim().eq_ignore_ascii_case("wal")).then_some(frost)
}

impl Restriction {
    /// Returns the error code that viewers get, which is empty without a restriction.
    pub fn code(self) -> &'static str {
        match self {
            Self::Unspecified => "",
            _ => self.as_str_name().trim_start_matches("RESTRICTION_"),
        }
    }

    /// Returns the error message that viewers get.
    pub fn message(self) -> String {
        let subject = match self {
            Self::Unspecified => return String::new(),
            Self::Suspended => return "this content is suspended by the CDN operator".to_owned(),
            Self::VaultTrafficCap => "this vault",
            Self::SiteTrafficCap => "this site",
            Self::OwnerTrafficCap => "the owner of this content",
        };
        format!(
            "{subject} has reached its monthly traffic cap; service resumes when the cap is raised, or next month"
        )
    }
}

impl NamedVault {
    /// Applies a restriction. Edges that do not know restrictions then deny access.
    #[must_use]
    pub fn restricted(mut self, restriction: Restriction) -> Self {
        if restriction != Restriction::Unspecified {
            self.set_restriction(restriction);
            self.set_access(Access::Unspecified);
            self.link_keys.clear();
        }
        self
    }
}
