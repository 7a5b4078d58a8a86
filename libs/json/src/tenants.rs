//! Suspensions, traffic caps, budgets and the usage summary.

pub mod directory;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use wcdn_proto::pb::admin::v1 as admin;

use crate::{
    keys::given,
    purge::Change,
    renewals::{Funding, RenewalForecast},
    some, time,
};

/// The site, vault or owner to suspend. Set exactly one of the three.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields, rename_all = "camelCase")]
pub struct Suspension {
    /// The name of a site, or one of its URLs.
    #[schema(example = "blog")]
    site: String,
    /// The name or ID of a vault, or a named, signed or S3 URL in it.
    vault: String,
    /// The name of an owner (tenant).
    owner: String,
    /// The reason, which the owner can read.
    #[schema(max_length = 500)]
    reason: String,
}

/// The site, vault or owner to resume. Set exactly one of the three.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields, rename_all = "camelCase")]
pub struct Resumption {
    /// The name of a site, or one of its URLs.
    #[schema(example = "blog")]
    site: String,
    /// The name or ID of a vault, or a named, signed or S3 URL in it.
    vault: String,
    /// The name of an owner (tenant).
    owner: String,
}

/// New limits for a site, a vault or an owner. Set exactly one of the three. An omitted limit is unchanged.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields, rename_all = "camelCase")]
pub struct NewLimits {
    /// The name of a site, or one of its URLs.
    #[schema(example = "blog")]
    site: String,
    /// The name or ID of a vault, or a named, signed or S3 URL in it.
    vault: String,
    /// The name of an owner (tenant).
    owner: String,
    /// The monthly traffic cap, or 0 to remove it. An unrestricted API key sets the operator's cap. Any other key sets the
    /// tenant's cap, which cannot exceed the operator's.
    traffic_cap_bytes: Option<u64>,
    /// An owner's storage budget for any 24 hours in FROST, or 0 to remove it. Requires an unrestricted API key.
    max_frost_per_day: Option<u64>,
    /// The bytes that an owner may keep warm in each region. With 0, nothing is warm. Null restores the deployment's
    /// default. Requires an unrestricted API key.
    #[serde(with = "given")]
    warm_allowance_bytes: Option<Option<u64>>,
}

/// The limits of one site, vault or owner, and their use.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct TenantLimits {
    /// `site`, `vault` or `owner`.
    kind: String,
    name: String,
    owner: String,
    /// Null unless this subject itself is suspended.
    #[schema(format = DateTime)]
    suspended_at: Option<String>,
    /// The reason for the suspension.
    reason: Option<String>,
    /// The monthly traffic cap that an operator set. 0 if there is none.
    operator_cap_bytes: u64,
    /// The monthly traffic cap that the tenant set. 0 if there is none. The lower cap applies.
    tenant_cap_bytes: u64,
    /// The traffic of the current month (UTC).
    traffic_bytes: u64,
    /// The owner's storage budget.
    budget: Option<Budget>,
    /// The error code that viewers get because of this subject or its owner, such as `SUSPENDED`.
    restriction: Option<String>,
    /// The number of vaults that the subject covers, including those of sites.
    vaults: u64,
    /// The bytes that the owner may keep warm in each region. Omitted if the deployment's default applies.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    warm_allowance_bytes: Option<u64>,
    /// An opaque number that changes with the caps, the budget and the warm allowance. The ETag of revision 7 is `"r7"`.
    /// A subject that has none of them is at revision 1.
    revision: u64,
}

/// A limit on storage purchases in any 24 hours, in FROST (10⁻⁹ WAL).
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
struct Budget {
    max_frost_per_day: u64,
    /// Purchases in progress count at their highest possible price.
    remaining_frost: u64,
}

/// Changed limits, and the change that applies them on the edges.
#[derive(Debug, Serialize, ToSchema)]
pub struct ChangedLimits {
    pub limits: TenantLimits,
    pub change: Change,
}

/// The spending and traffic of the current month, the limits, the next expiries, and the renewals.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct UsageSummary {
    /// The current month (UTC).
    #[schema(example = "2026-12")]
    month: String,
    /// The month's storage cost, in FROST (10⁻⁹ WAL).
    cost_frost: u64,
    /// The part of `costFrost` that is an estimate, because a publisher did not report the cost.
    estimated_cost_frost: u64,
    traffic_bytes: u64,
    stored_bytes: u64,
    /// The deployment's budget. Null if there is none, or if the API key is restricted.
    budget: Option<Budget>,
    /// Up to 10,000 subjects that are suspended, or have a cap, a budget or a warm allowance.
    limits: Vec<TenantLimits>,
    /// The 20 vaults whose files expire first, in that order.
    expiries: Vec<NextExpiry>,
    renewals: RenewalForecast,
    /// The wallets of the deployment. Null if the API key is restricted, or if uploads are disabled and no wallet is needed.
    funding: Option<Funding>,
}

/// The files of one vault that expire first.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
struct NextExpiry {
    vault: String,
    /// The Walrus epoch at whose start the files expire.
    end_epoch: u32,
    /// The estimated time of that.
    #[schema(format = DateTime)]
    expires_at: Option<String>,
    files: u64,
    /// Whether the vault renews its files automatically.
    renews: bool,
    /// The estimated cost of renewing the files at current prices, in FROST.
    estimated_renewal_frost: u64,
}

impl From<Suspension> for admin::SuspendRequest {
    fn from(body: Suspension) -> Self {
        let Suspension { site, vault, owner, reason } = body;
        Self { subject: Some(admin::LimitSubject { site, vault, owner }), reason }
    }
}

impl From<Resumption> for admin::ResumeRequest {
    fn from(body: Resumption) -> Self {
        let Resumption { site, vault, owner } = body;
        Self { subject: Some(admin::LimitSubject { site, vault, owner }) }
    }
}

impl From<NewLimits> for admin::SetLimitsRequest {
    fn from(body: NewLimits) -> Self {
        let NewLimits {
            site,
            vault,
            owner,
            traffic_cap_bytes,
            max_frost_per_day,
            warm_allowance_bytes,
        } = body;
        Self {
            subject: Some(admin::LimitSubject { site, vault, owner }),
            traffic_cap_bytes,
            max_frost_per_day,
            warm_allowance_bytes: warm_allowance_bytes.flatten(),
            default_warm_allowance: warm_allowance_bytes == Some(None),
            revisions: Vec::new(),
        }
    }
}

impl From<admin::Limits> for TenantLimits {
    fn from(it: admin::Limits) -> Self {
        Self {
            kind: it.kind,
            name: it.name,
            owner: it.owner,
            operator_cap_bytes: it.operator_cap_bytes,
            tenant_cap_bytes: it.tenant_cap_bytes,
            traffic_bytes: it.traffic_bytes,
            vaults: it.vaults,
            warm_allowance_bytes: it.warm_allowance_bytes,
            revision: it.revision,
            suspended_at: time(it.suspended_at_ms),
            reason: some(it.reason),
            budget: it.budget.map(Into::into),
            restriction: some(it.restriction),
        }
    }
}

impl From<admin::Budget> for Budget {
    fn from(it: admin::Budget) -> Self {
        Self { max_frost_per_day: it.max_frost_per_day, remaining_frost: it.remaining_frost }
    }
}

impl From<admin::NextExpiry> for NextExpiry {
    fn from(it: admin::NextExpiry) -> Self {
        Self {
            vault: it.vault,
            end_epoch: it.end_epoch,
            files: it.files,
            renews: it.renews,
            estimated_renewal_frost: it.estimated_renewal_frost,
            expires_at: time(it.expires_at_ms),
        }
    }
}

impl From<admin::GetUsageSummaryResponse> for UsageSummary {
    fn from(it: admin::GetUsageSummaryResponse) -> Self {
        Self {
            month: it.month,
            cost_frost: it.cost_frost,
            estimated_cost_frost: it.estimated_cost_frost,
            traffic_bytes: it.traffic_bytes,
            stored_bytes: it.stored_bytes,
            budget: it.budget.map(Into::into),
            limits: it.limits.into_iter().map(Into::into).collect(),
            expiries: it.expiries.into_iter().map(Into::into).collect(),
            renewals: it.renewals.unwrap_or_default().into(),
            funding: it.funding.map(Into::into),
        }
    }
}
