//! JSON types for the custom domains of sites and vaults.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use wcdn_proto::pb::admin::v1 as admin;

use crate::{InvalidField, some, time, word};

/// A custom domain of a site or a vault.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct Domain {
    /// Host name, in lowercase ASCII (Punycode).
    #[schema(example = "www.example.com")]
    pub host: String,
    /// Name of the site, or object ID of the Walrus Site. Empty for a vault's domain.
    pub site: String,
    /// Name of the vault whose files the domain serves. Omitted for a site's domain.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub vault: Option<String>,
    /// Whether a vault's domain has its DNS records and its certificate. The URLs that the API returns for the vault use the
    /// oldest such domain. Omitted for a site's domain.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub reachable: Option<bool>,
    /// State of the domain:
    ///
    /// - `pending`: ownership is not verified yet, and nothing is served at this host name.
    /// - `verified`: ownership is verified and edges serve the host name, but there is no certificate yet.
    /// - `active`: edges serve the host name with a valid certificate.
    /// - `failing`: edges still serve the host name, but a DNS check or a certificate order failed.
    #[schema(example = "active")]
    pub state: String,
    /// The DNS records that the domain needs, with the values found at the last check.
    pub records: Vec<DnsRecord>,
    /// The certificate that edges present. Null if there is none.
    pub certificate: Option<DomainCertificate>,
    /// Reason why the domain is not active, or why its certificate cannot be renewed.
    pub problem: Option<String>,
    #[schema(format = DateTime)]
    pub created_at: Option<String>,
    /// Time of the last DNS check. Null if there was none.
    #[schema(format = DateTime)]
    pub checked_at: Option<String>,
    /// Time of the next automatic DNS check or certificate order.
    #[schema(format = DateTime)]
    pub next_check_at: Option<String>,
}

/// A DNS record that a custom domain needs.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct DnsRecord {
    /// Record type: `TXT` or `CNAME`.
    #[serde(rename = "type")]
    #[schema(rename = "type", example = "TXT")]
    pub kind: String,
    /// Fully qualified record name.
    pub name: String,
    /// Value that the record must have.
    pub expected: String,
    /// Values found at the last check.
    pub found: Vec<String>,
    /// Whether the last check accepted the record. An ALIAS record that resolves to the same addresses as the expected
    /// CNAME target, or as any region, is accepted.
    pub ok: bool,
    /// Why the last lookup failed, such as a timeout. If present, `found` and `ok` are from an earlier check. `ok`
    /// becomes false after five minutes of failures.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub lookup_error: Option<String>,
    /// Present and true for an apex domain, which needs an ALIAS or ANAME record instead of the CNAME record.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub apex: bool,
}

/// The public details of a custom domain's TLS certificate.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct DomainCertificate {
    /// Name of the certificate authority.
    pub issuer: String,
    #[schema(format = DateTime)]
    pub expires_at: Option<String>,
    /// Whether the certificate was uploaded. An uploaded certificate is not renewed automatically.
    pub uploaded: bool,
}

/// A custom domain to add to a site or a vault.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewDomain {
    /// Host name, without a scheme or a port.
    #[schema(example = "www.example.com")]
    pub host: String,
}

/// A TLS certificate and its private key.
// No `Debug`, which would print the key.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct NewCertificate {
    /// Certificate chain in PEM format, starting with the certificate for the host name.
    #[schema(example = "contents of fullchain.pem")]
    certificate_pem: String,
    /// Unencrypted private key in PEM format. The API never returns it.
    #[schema(example = "contents of privkey.pem")]
    key_pem: String,
}

impl From<admin::Domain> for Domain {
    fn from(domain: admin::Domain) -> Self {
        Self {
            state: word(domain.state().as_str_name(), "DOMAIN_STATE_"),
            host: domain.host,
            site: domain.site,
            reachable: (!domain.vault.is_empty()).then_some(domain.reachable),
            vault: some(domain.vault),
            records: domain.records.into_iter().map(DnsRecord::from).collect(),
            certificate: domain.certificate.map(DomainCertificate::from),
            problem: some(domain.problem),
            created_at: time(domain.created_at_ms),
            checked_at: time(domain.checked_at_ms),
            next_check_at: time(domain.next_check_at_ms),
        }
    }
}

impl From<admin::DnsRecord> for DnsRecord {
    fn from(record: admin::DnsRecord) -> Self {
        let admin::DnsRecord { r#type: kind, name, expected, found, ok, lookup_error, apex } =
            record;
        Self { kind, name, expected, found, ok, lookup_error: some(lookup_error), apex }
    }
}

impl From<admin::DomainCertificate> for DomainCertificate {
    fn from(certificate: admin::DomainCertificate) -> Self {
        Self {
            issuer: certificate.issuer,
            expires_at: time(certificate.expires_at_ms),
            uploaded: certificate.uploaded,
        }
    }
}

impl NewCertificate {
    /// Converts to the gRPC request.
    ///
    /// # Errors
    /// If the certificate is empty, which gRPC would treat as a request to delete the current one.
    pub fn into_request(
        self,
        site: String,
        host: String,
    ) -> Result<admin::SetDomainCertificateRequest, InvalidField> {
        let Self { certificate_pem, key_pem } = self;
        if certificate_pem.trim().is_empty() {
            let problem = "is empty; send the certificate chain in PEM format";
            return Err(InvalidField::new("certificatePem", problem));
        }
        Ok(admin::SetDomainCertificateRequest {
            site,
            vault: String::new(),
            host,
            certificate_pem,
            key_pem,
        })
    }
}
