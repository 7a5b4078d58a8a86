//! JSON types for tenants.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use wcdn_proto::pb::admin::v1 as admin;

use crate::{some, time};

/// A customer or team that owns vaults and sites. The totals cover the vaults that the caller can access.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct Tenant {
    /// Unique name. Other endpoints call it `owner`.
    #[schema(example = "acme")]
    pub name: String,
    /// `active`; `api_key` if this is not a tenant, but the owner of an unrestricted API key's own vaults; or `ambiguous` if
    /// an earlier version gave such vaults to this tenant. Later versions may add states.
    #[schema(example = "active")]
    pub state: String,
    pub sites: u64,
    /// Number of vaults, including those of sites.
    pub vaults: u64,
    /// Number of files, including those in the trash.
    pub files: u64,
    /// Total size of all versions, in bytes.
    pub bytes: u64,
    /// Time when the tenant was created, or first found in use.
    #[schema(format = DateTime)]
    pub created_at: Option<String>,
    /// Name of the API key that created the tenant. Null if unknown, or if the caller's key is restricted.
    pub created_by: Option<String>,
}

/// A tenant, and who has access to it. The lists are empty unless the caller may list API keys.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct TenantDetails {
    #[serde(flatten)]
    pub tenant: Tenant,
    /// Names of the tenant's API keys that are not revoked.
    pub keys: Vec<String>,
    /// People who have signed in with a role for the tenant, each as "NAME (ROLE)".
    pub people: Vec<String>,
    /// Names of the trust rules that cover the whole tenant.
    pub trust_rules: Vec<String>,
}

/// Settings for a new tenant.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewTenant {
    /// Name: 1 to 100 visible characters.
    #[schema(example = "acme")]
    name: String,
    /// Take over everything that has this name: the vaults of an unrestricted API key, or the usage history and reserved
    /// names of a deleted tenant. Requires the `keys:admin` scope.
    #[serde(default)]
    adopt: bool,
}

impl From<admin::Tenant> for Tenant {
    fn from(tenant: admin::Tenant) -> Self {
        Self {
            name: tenant.name,
            state: tenant.state,
            sites: tenant.sites,
            vaults: tenant.vaults,
            files: tenant.files,
            bytes: tenant.bytes,
            created_at: time(tenant.created_at_ms),
            created_by: some(tenant.created_by),
        }
    }
}

impl From<admin::GetTenantResponse> for TenantDetails {
    fn from(response: admin::GetTenantResponse) -> Self {
        let admin::GetTenantResponse { tenant, keys, people, trust_rules } = response;
        Self { tenant: tenant.unwrap_or_default().into(), keys, people, trust_rules }
    }
}

impl From<NewTenant> for admin::CreateTenantRequest {
    fn from(NewTenant { name, adopt }: NewTenant) -> Self {
        Self { name, adopt }
    }
}
