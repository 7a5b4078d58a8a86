//! An ACME (RFC 8555) client for HTTP-01 orders, and the schedule for retries and renewals.
//!
//! The caller stores the account and the certificate, and serves the challenges. An edge does so for its own host
//! names, and the control plane for custom domains.

pub mod account;
pub mod error;
pub mod http;
pub mod order;
pub mod renewal_info;
pub mod schedule;

pub use instant_acme::{Account, CertificateIdentifier};
