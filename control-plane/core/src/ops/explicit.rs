//! Confirmations. A missing or empty field means "everything" only if the request says so.
//!
//! Signed URLs confirm with `covers` instead of a flag; see `signed_urls::ops`. A webhook's `events` use the
//! pattern `*`; see `webhooks::ops`.

use crate::refusal::Refusal;

/// A request that applies to everything because a field is missing or empty.
#[derive(Debug, Clone, Copy)]
pub(crate) enum WideTarget {
    /// An API key that is not restricted to vaults or tenants.
    UnrestrictedKey,
    /// A webhook without a vault filter.
    WebhookForEveryVault,
    /// A silence without a rule.
    SilenceEveryRule,
}

impl WideTarget {
    /// Rejects the request unless it confirms its target.
    pub(crate) fn check(self, is_confirmed: bool) -> Result<(), Refusal> {
        if is_confirmed {
            return Ok(());
        }
        let (field, effect, narrower, confirmation) = match self {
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
        };
        let problem = format!(
            "is missing or empty, so {effect}; set {narrower}, or confirm with {confirmation}: true"
        );
        Err(Refusal::invalid(field, problem))
    }
}
