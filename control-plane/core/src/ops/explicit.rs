//! The `api.require_explicit_targets` setting: a missing or empty field may mean "everything" only if the request confirms it.
//!
//! Signed URLs confirm with `covers` instead of a flag; see `signed_urls::ops`.

use crate::{records::Records, refusal::Refusal};

/// A request that applies to everything because a field is missing or empty.
#[derive(Debug, Clone, Copy)]
pub(crate) enum WideTarget {
    /// A purge by file filters without a vault or an owner.
    PurgeEveryVault,
    /// A purge of a vault or an owner without a tag, a prefix or a pattern.
    PurgeEveryFile,
    /// An API key that is not restricted to vaults or tenants.
    UnrestrictedKey,
    /// A webhook without a vault filter.
    WebhookForEveryVault,
    /// A silence without a rule.
    SilenceEveryRule,
    /// An upload URL without allowed types.
    UploadAnyType,
}

impl WideTarget {
    /// Rejects the request if the setting is on and the request does not confirm its target.
    pub(crate) fn check(self, records: &Records, is_confirmed: bool) -> Result<(), Refusal> {
        if is_confirmed || !records.requires_explicit_targets {
            return Ok(());
        }
        let (field, effect, narrower, confirmation) = match self {
            Self::PurgeEveryVault => {
                ("vault", "the purge would search every vault", "vault or owner", "allVaults")
            }
            Self::PurgeEveryFile => (
                "prefix",
                "the purge would select every file",
                "prefix, pattern or tag",
                "allFiles",
            ),
            Self::UnrestrictedKey => (
                "vaults",
                "the key would access the vaults of every tenant",
                "vaults, owners or memberOnly",
                "allTenants",
            ),
            Self::WebhookForEveryVault => {
                ("vaults", "the webhook would get the events of every vault", "vaults", "allVaults")
            }
            Self::SilenceEveryRule => {
                ("rule", "the silence would match every rule", "rule", "allRules")
            }
            Self::UploadAnyType => ("types", "the URL would accept any type", "types", "anyType"),
        };
        let problem = format!(
            "is missing or empty, so {effect}; set {narrower}, or confirm with {confirmation}: true"
        );
        Err(Refusal::invalid(field, problem))
    }
}
