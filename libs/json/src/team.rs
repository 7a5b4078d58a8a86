//! JSON types for people and trust rules.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use wcdn_proto::pb::admin::v1 as admin;

use crate::{
    InvalidField,
    keys::{Key, moment},
    time,
};

/// Someone who has signed in.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct Person {
    #[schema(example = "per_01jd8m5x2q9v7k3w4r6t8y0z")]
    pub id: String,
    /// Name at the last sign-in, usually an email address.
    pub name: String,
    /// The provider's issuer URL.
    pub issuer: String,
    /// The provider's `sub` claim.
    pub subject: String,
    /// Roles with which the person has signed in.
    pub roles: Vec<String>,
    #[schema(format = DateTime)]
    pub signed_in_at: Option<String>,
    /// Null if the person can sign in.
    #[schema(format = DateTime)]
    pub offboarded_at: Option<String>,
}

/// Options for offboarding a person.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Offboarding {
    /// Reason, recorded in the audit log.
    #[schema(max_length = 500, example = "left the team")]
    pub reason: String,
}

/// The conditions under which a CI job's token is exchanged for a session.
#[derive(Debug, Serialize, ToSchema)]
pub struct TrustRule {
    pub name: String,
    pub issuer: String,
    pub audience: String,
    /// Claims that must all have exactly these values.
    pub claims: BTreeMap<String, String>,
    /// The permissions of the rule's sessions, and their last use. This key has no secret.
    pub key: Key,
}

/// Settings for a new trust rule.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct NewTrustRule {
    /// Name: 1 to 60 letters, digits, "-" and "_".
    #[schema(example = "example")]
    name: String,
    /// The token's issuer URL.
    #[schema(example = "https://token.actions.githubusercontent.com")]
    issuer: String,
    /// The audience that jobs request for their tokens. Use the URL with which they log in.
    #[schema(example = "https://control.example.com")]
    audience: String,
    /// Up to 20 claims, by name or JSON pointer, with their exact values. They must include `repository_id` and
    /// `repository_owner_id` for GitHub, and otherwise `project_id` or `sub`. A rule for a repository or project that allows
    /// more than previews also needs `ref` (`ref_path` for GitLab), unless `anyBranch` is set.
    #[schema(example = json!({"repository_id": "0", "repository_owner_id": "0"}))]
    claims: BTreeMap<String, String>,
    /// Scopes to grant.
    #[schema(example = json!(["sites:preview"]))]
    scopes: Vec<String>,
    /// IDs or names of the vaults that sessions can access. For a site, use its `vaultId`.
    #[serde(default)]
    vaults: Vec<String>,
    /// Tenants whose vaults sessions can access.
    #[serde(default)]
    owners: Vec<String>,
    /// Whether sessions are unrestricted. Required if `vaults` and `owners` are empty.
    #[serde(default)]
    all_tenants: bool,
    /// Whether the jobs of every branch and tag are accepted. Requires the `environment` claim, and is only safe if the CI
    /// system protects that environment.
    #[serde(default)]
    any_branch: bool,
    /// IP ranges that sessions can be used from. Empty for any address.
    #[serde(default)]
    networks: Vec<String>,
    /// Time when the rule expires. Null for no expiry.
    #[serde(default)]
    #[schema(format = DateTime)]
    expires_at: Option<String>,
}

impl From<admin::Person> for Person {
    fn from(person: admin::Person) -> Self {
        Self {
            id: person.id,
            name: person.name,
            issuer: person.issuer,
            subject: person.subject,
            roles: person.roles,
            signed_in_at: time(person.signed_in_at_ms),
            offboarded_at: time(person.offboarded_at_ms),
        }
    }
}

impl From<admin::TrustRule> for TrustRule {
    fn from(rule: admin::TrustRule) -> Self {
        Self {
            name: rule.name,
            issuer: rule.issuer,
            audience: rule.audience,
            claims: rule.claims.into_iter().map(|claim| (claim.name, claim.value)).collect(),
            key: rule.key.unwrap_or_default().into(),
        }
    }
}

impl NewTrustRule {
    /// Converts to the gRPC request.
    ///
    /// # Errors
    /// If `expiresAt` is not a time.
    pub fn into_request(self) -> Result<admin::CreateTrustRuleRequest, InvalidField> {
        let settings = admin::KeySettings {
            scopes: self.scopes,
            vaults: self.vaults,
            owners: self.owners,
            networks: self.networks,
            expires_at_ms: moment("expiresAt", self.expires_at)?,
            ..admin::KeySettings::default()
        };
        let claims =
            self.claims.into_iter().map(|(name, value)| admin::TrustedClaim { name, value });
        Ok(admin::CreateTrustRuleRequest {
            name: self.name,
            issuer: self.issuer,
            audience: self.audience,
            claims: claims.collect(),
            settings: Some(settings),
            all_tenants: self.all_tenants,
            any_branch: self.any_branch,
        })
    }
}
