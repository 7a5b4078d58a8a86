//! The claim of a site or a vault to a host name, and its certificate.

use std::fmt;

use serde::{Deserialize, Serialize};
use wcdn_proto::ObjectId;

use crate::{base32, vaults::model::VaultId};

/// Length of an object ID with all of its digits. Site names and vault IDs are shorter.
const FULL_OBJECT_ID_LENGTH: usize = 66;

/// How long a record keeps its previous result while its lookups fail.
const LOOKUP_GRACE_MS: u64 = 5 * 60_000;

/// The site or vault that claims a host name. It prints as the value of [`Domain::vault`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum DomainSite {
    /// A deployed site, identified by its vault.
    Deployed(VaultId),
    /// A Walrus Site, or an object that points to one.
    Walrus(ObjectId),
    /// A vault whose files are served by name.
    Vault(VaultId),
}

/// A claim to a host name.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Domain {
    pub host: String,
    /// The ID of the vault or of the site's vault, or the object ID of a Walrus Site.
    pub vault: String,
    /// The name of the site, or the object ID of a Walrus Site. Empty for a vault's claim.
    pub site: String,
    /// The name of the vault. Empty for a site's claim.
    pub vault_name: String,
    /// Empty for a Walrus Site, which belongs to no tenant.
    pub owner: String,
    /// The value of the TXT record that proves this claim.
    pub token: String,
    pub created_at_ms: u64,
    pub next_check_at_ms: u64,
    pub is_verified: bool,
    /// Whether the URLs that the API returns for a vault may use this host name.
    pub is_reachable: bool,
    pub status: DomainStatus,
    /// Always `None` unless the claim is verified.
    pub certificate: Option<Certificate>,
    /// Always `None` unless the claim is verified.
    pub challenge: Option<Challenge>,
}

/// The results of a domain's DNS checks and certificate orders.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct DomainStatus {
    pub checked_at_ms: u64,
    pub verified_at_ms: u64,
    /// The TXT record that proves ownership.
    pub ownership: RecordCheck,
    /// The records that point the host name to the edges.
    pub routing: RecordCheck,
    /// Whether the host name has ever pointed to the edges. Until it has, missing records are not a failure.
    pub was_routed: bool,
    /// The unrecognized values that `routing` had when the certificate authority last reached the edges.
    pub validated_routes: Vec<String>,
    /// Start of the current series of checks that found a problem. 0 if the last check found none.
    pub dns_problem_since_ms: u64,
    /// Why the last order failed, or a warning that the certificate expires. Empty if there is no problem.
    pub certificate_problem: String,
    /// Why the last order for unrecognized addresses failed. It does not change the state.
    pub trial_problem: String,
    /// The ACME client's backoff state.
    pub order_backoff: serde_json::Value,
    /// The renewal time that the certificate authority suggests for the current certificate.
    pub suggested_renewal_at_ms: Option<u64>,
    pub next_renewal_poll_at_ms: u64,
}

/// The result of checking one DNS record.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct RecordCheck {
    pub found: Vec<String>,
    /// Why the record was not accepted. Empty if it was, or if it has not been checked.
    pub problem: String,
    /// Whether the host name has addresses, but none that is known to reach the edges. With GeoDNS, they still may.
    pub is_unrecognized: bool,
    /// Why the last lookup failed. Empty if it succeeded.
    pub lookup_error: String,
    /// Start of the current series of failed lookups. 0 if the last lookup succeeded.
    pub lookup_error_since_ms: u64,
}

/// A certificate chain and its encrypted private key.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Certificate {
    /// A hash of the chain.
    pub id: String,
    pub chain_pem: String,
    pub issuer: String,
    pub not_before_ms: u64,
    pub expires_at_ms: u64,
    pub is_uploaded: bool,
    /// Stored in its own column.
    #[serde(skip)]
    pub sealed_key: Vec<u8>,
}

/// A pending HTTP-01 challenge.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Challenge {
    pub token: String,
    pub key_authorization: String,
}

impl fmt::Display for DomainSite {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Deployed(vault) | Self::Vault(vault) => vault.fmt(f),
            Self::Walrus(id) => id.fmt(f),
        }
    }
}

impl RecordCheck {
    /// Returns whether the last lookup succeeded and found the right record.
    pub fn is_confirmed(&self) -> bool {
        self.problem.is_empty() && self.lookup_error.is_empty()
    }

    /// Stores the result of a lookup. An error keeps the previous result, if there is one, for five minutes.
    pub fn update(&mut self, result: Result<Self, String>, is_first: bool, now_ms: u64) {
        match result {
            Ok(check) => *self = check,
            Err(error) => {
                if self.lookup_error.is_empty() {
                    self.lookup_error_since_ms = now_ms;
                }
                if is_first || now_ms >= self.lookup_error_since_ms + LOOKUP_GRACE_MS {
                    self.problem.clone_from(&error);
                    self.is_unrecognized = false;
                }
                self.lookup_error = error;
            }
        }
    }
}

impl DomainStatus {
    /// Accepts validated routes, and updates the fields that summarize both record checks.
    pub fn summarize_dns(&mut self) {
        let Self { routing, validated_routes, .. } = self;
        if routing.is_unrecognized
            && !validated_routes.is_empty()
            && routing.found.iter().all(|value| validated_routes.contains(value))
        {
            routing.problem.clear();
        }
        self.was_routed |= self.routing.is_confirmed();
        self.dns_problem_since_ms = match self.dns_problem_since_ms {
            _ if self.ownership.is_confirmed() && self.routing.is_confirmed() => 0,
            0 => self.checked_at_ms,
            since => since,
        };
    }
}

impl Domain {
    /// Returns whether the claim is a vault's, and not a site's.
    pub fn serves_vault(&self) -> bool {
        !self.vault_name.is_empty()
    }

    /// Returns why the domain is in the failing state.
    pub fn failure(&self) -> Option<&str> {
        self.certificate_failure().or(self.dns_failure())
    }

    /// Returns why a verified domain's DNS records no longer work.
    pub fn dns_failure(&self) -> Option<&str> {
        let DomainStatus { ownership, routing, was_routed, validated_routes, .. } = &self.status;
        // Once an unrecognized address has worked, a different one may be just another region.
        let may_work = routing.is_unrecognized && !validated_routes.is_empty();
        let checks = [Some(ownership), (*was_routed && !may_work).then_some(routing)];
        let mut problems = checks.into_iter().flatten().map(|check| check.problem.as_str());
        problems.find(|problem| self.is_verified && !problem.is_empty())
    }

    /// Returns why the certificate cannot be issued, or needs to be replaced.
    pub fn certificate_failure(&self) -> Option<&str> {
        Some(self.status.certificate_problem.as_str()).filter(|problem| !problem.is_empty())
    }

    pub fn certificate_id(&self) -> &str {
        self.certificate.as_ref().map_or("", |certificate| &certificate.id)
    }
}

/// Parses the object ID of a Walrus Site. An abbreviated ID such as `0x2a` is a valid site name, and returns `None`.
pub fn parse_walrus_site_id(site: &str) -> Option<ObjectId> {
    site.parse().ok().filter(|_| site.len() == FULL_OBJECT_ID_LENGTH)
}

/// Generates the TXT value for a new claim.
pub fn new_token() -> String {
    format!("wcdn-verify={}", base32::encode(&rand::random::<[u8; 20]>()))
}
