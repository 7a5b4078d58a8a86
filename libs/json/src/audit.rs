//! JSON types for the audit log.

use serde::Serialize;
use serde_json::Value;
use utoipa::ToSchema;
use wcdn_proto::pb::admin::v1 as admin;

use crate::{hex, some, time};

/// An audit log entry.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct AuditEntry {
    /// Sequence number of the entry. Audit log entries are numbered from 1, without gaps.
    pub seq: u64,
    #[schema(format = DateTime)]
    pub at: Option<String>,
    /// Category of the entry: "authentication" (an API key check), "operation" (a client's request) or "system" (an
    /// automatic action).
    #[schema(example = "operation")]
    pub class: String,
    /// The recorded action, such as "purge" or "key.rotate".
    #[schema(example = "purge")]
    pub action: String,
    /// Outcome of the action: "done", "refused" or "failed".
    #[schema(example = "done")]
    pub outcome: String,
    pub key_id: Option<String>,
    pub key_name: Option<String>,
    /// IP address of the client. Null if the control plane performed the action itself, without a client request.
    pub address: Option<String>,
    pub request_id: Option<String>,
    /// The resource that the action applied to.
    pub target: Option<String>,
    /// Current name of the target, or the recorded name of a deleted one. Omitted if the target has no name. This field
    /// is not stored in the log, and `hash` does not cover it.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub target_name: Option<String>,
    /// Number of times that the action occurred. Frequently repeated actions are combined into one audit log entry.
    pub count: u64,
    /// Additional details, such as old and new values or the reason for a rejection.
    #[schema(value_type = Object)]
    pub detail: Value,
    /// Hash of the previous entry.
    pub previous: String,
    /// BLAKE3 hash of all other fields of this entry, including the previous entry's hash (`previous`).
    pub hash: String,
}

impl From<admin::AuditEntry> for AuditEntry {
    fn from(entry: admin::AuditEntry) -> Self {
        Self {
            seq: entry.seq,
            at: time(entry.at_ms),
            class: entry.class,
            action: entry.action,
            outcome: entry.outcome,
            key_id: some(entry.key_id),
            key_name: some(entry.key_name),
            address: some(entry.address),
            request_id: some(entry.request_id),
            target: some(entry.target),
            target_name: some(entry.target_name),
            count: entry.count,
            // It was written as JSON.
            detail: serde_json::from_str(&entry.detail).unwrap_or_default(),
            previous: hex(&entry.previous),
            hash: hex(&entry.hash),
        }
    }
}
