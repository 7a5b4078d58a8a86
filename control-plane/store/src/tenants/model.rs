//! The limits of one vault or owner.

use serde_json::json;
use wcdn_proto::pb::edge::v1::Restriction;

use crate::revision::{DEFAULT_REVISION, revision_of};

/// The percentage of a cap at which its owner is warned.
pub const CAP_WARNING_PERCENT: u64 = 80;

/// The vault or the owner that limits apply to.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Subject {
    /// A vault by its ID. It may have been deleted.
    Vault(String),
    Owner(String),
}

/// A change that a caller requests.
#[derive(Debug, Clone)]
pub enum LimitChange {
    Suspend {
        reason: String,
    },
    Resume,
    /// `None` keeps a value, and 0 removes a cap or a budget.
    ByOperator {
        cap: Option<u64>,
        max_frost_per_day: Option<u64>,
        warm_allowance: Option<WarmAllowance>,
    },
    TenantCap(u64),
}

/// The bytes that an owner may keep warm.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum WarmAllowance {
    /// `keep_warm.default_allowance` applies.
    #[default]
    Default,
    Bytes(u64),
}

impl WarmAllowance {
    pub(super) fn bytes(self) -> Option<u64> {
        match self {
            Self::Default => None,
            Self::Bytes(bytes) => Some(bytes),
        }
    }
}

/// The reason why a change of limits is rejected.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LimitRefused {
    /// A tenant requested a cap above the operator's. The value is the operator's cap in bytes.
    AboveOperatorCap(u64),
    /// The revision is not one of the expected ones.
    Changed,
}

/// A row of `tenant_limits`. The migration describes the fields.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct Limits {
    pub(super) vault: String,
    pub(super) owner: String,
    pub(super) site: String,
    pub(super) suspended_at_ms: u64,
    pub(super) reason: String,
    pub(super) operator_cap: u64,
    pub(super) tenant_cap: u64,
    pub(super) cap_percent: u64,
    pub(super) inherited_month_ms: u64,
    pub(super) inherited_bytes: u64,
    pub(super) max_frost_per_day: u64,
    pub(super) warm_allowance: WarmAllowance,
}

impl Limits {
    pub(super) fn subject(&self) -> Subject {
        match self.vault.is_empty() {
            true => Subject::Owner(self.owner.clone()),
            false => Subject::Vault(self.vault.clone()),
        }
    }

    pub(super) fn kind(&self) -> &'static str {
        match (self.vault.is_empty(), self.site.is_empty()) {
            (true, _) => "owner",
            (false, true) => "vault",
            (false, false) => "site",
        }
    }

    /// Returns a hash of the caps, the budget and the warm allowance. Listings omit a subject that has none of them, so
    /// its revision is a constant that callers know.
    pub(super) fn revision(&self) -> u64 {
        let settings = (
            self.operator_cap,
            self.tenant_cap,
            self.max_frost_per_day,
            self.warm_allowance.bytes(),
        );
        if settings == (0, 0, 0, None) {
            return DEFAULT_REVISION;
        }
        revision_of(json!(settings).to_string().as_bytes())
    }

    /// Returns the cap that applies; 0 if there is none.
    pub(super) fn cap(&self) -> u64 {
        lower_cap(self.operator_cap, self.tenant_cap)
    }

    /// Returns the value of `cap_percent` for a month's traffic.
    pub(super) fn threshold(&self, bytes: u64) -> u64 {
        let percent = (u128::from(bytes) * 100).checked_div(self.cap().into()).unwrap_or(0);
        [100, CAP_WARNING_PERCENT].into_iter().find(|it| percent >= u128::from(*it)).unwrap_or(0)
    }

    pub(super) fn restriction(&self) -> Restriction {
        match (self.vault.is_empty(), self.site.is_empty()) {
            _ if self.suspended_at_ms > 0 => Restriction::Suspended,
            _ if self.cap_percent < 100 => Restriction::Unspecified,
            (true, _) => Restriction::OwnerTrafficCap,
            (false, true) => Restriction::VaultTrafficCap,
            (false, false) => Restriction::SiteTrafficCap,
        }
    }

    pub(super) fn apply(&mut self, change: &LimitChange, now_ms: u64) -> Result<(), LimitRefused> {
        match *change {
            LimitChange::Suspend { ref reason } => {
                if self.suspended_at_ms == 0 {
                    self.suspended_at_ms = now_ms;
                }
                if !reason.is_empty() {
                    self.reason.clone_from(reason);
                }
            }
            LimitChange::Resume => (self.suspended_at_ms, self.reason) = (0, String::new()),
            LimitChange::ByOperator { cap, max_frost_per_day, warm_allowance } => {
                self.warm_allowance = warm_allowance.unwrap_or(self.warm_allowance);
                self.operator_cap = cap.unwrap_or(self.operator_cap);
                self.max_frost_per_day = max_frost_per_day.unwrap_or(self.max_frost_per_day);
            }
            LimitChange::TenantCap(cap) if (1..cap).contains(&self.operator_cap) => {
                return Err(LimitRefused::AboveOperatorCap(self.operator_cap));
            }
            LimitChange::TenantCap(cap) => self.tenant_cap = cap,
        }
        Ok(())
    }
}

/// Returns the lower of two caps, where 0 means none.
pub(super) fn lower_cap(a: u64, b: u64) -> u64 {
    if a == 0 || b == 0 { a.max(b) } else { a.min(b) }
}
