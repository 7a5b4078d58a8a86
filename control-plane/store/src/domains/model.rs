//! A site's claim to a host name, and its certificate.

use serde::{Deserialize, Serialize};

use crate::base32;

/// A site's claim to a host name.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Domain {
    pub host: String,
    /// The ID of the site's vault.
    pub vault: String,
    pub site: String,
    pub owner: String,
    /// The value of the TXT record that proves this claim.
    pub token: String,
    pub created_at_ms: u64,
    pub next_check_at_ms: u64,
    pub is_verified: bool,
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
    /// Start of the current series of checks that found a problem. 0 if the last check found none.
    pub dns_problem_since_ms: u64,
    /// Why the last order failed, or a warning that the certificate expires. Empty if there is no problem.
    pub certificate_problem: String,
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

impl Domain {
    /// Returns why a verified domain's DNS records no longer work.
    pub fn dns_failure(&self) -> Option<&str> {
        let DomainStatus { ownership, routing, was_routed, .. } = &self.status;
        let checks = [Some(ownership), was_routed.then_some(routing)];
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

/// Generates the TXT value for a new claim.
pub fn new_token() -> String {
    format!("wcdn-verify={}", base32::encode(&rand::random::<[u8; 20]>()))
}
