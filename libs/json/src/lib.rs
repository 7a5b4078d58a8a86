//! JSON types of the REST API and the CLI, with conversions from and to the messages of `wcdn.admin.v1`.
//!
//! Doc comments in this crate become descriptions in the OpenAPI document.

#![allow(
    missing_docs,
    missing_debug_implementations,
    reason = "`pub` here means visible within this workspace"
)]

pub mod alerts;
pub mod analytics;
pub mod audit;
pub mod catalogs;
mod disk_cache;
pub mod doctor;
pub mod domains;
pub mod estimates;
pub mod explain;
pub mod file_keys;
pub mod files;
pub mod fleet;
pub mod follows;
pub mod imports;
pub mod keep_warm;
pub mod keys;
pub mod members;
pub mod origins;
pub mod purge;
mod renewals;
pub mod review;
pub mod sign_in;
pub mod signed_urls;
pub mod sites;
pub mod team;
pub mod tenants;
pub mod upload_urls;
pub mod vaults;
pub mod walrus_sites;
pub mod webhooks;

use data_encoding::HEXLOWER;
use serde::Serialize;
use utoipa::ToSchema;
use wcdn_proto::{Position, pb::event::v1 as event};

/// One page of a paginated list.
#[derive(Debug, Serialize, ToSchema)]
pub struct Page<T> {
    pub items: Vec<T>,
    /// Value to send as `cursor` to get the next page. Null on the last page.
    pub next: Option<String>,
}

impl<T> Page<T> {
    /// A page, by the token of the next one.
    pub fn new<W>(items: Vec<W>, next: String) -> Self
    where
        T: From<W>,
    {
        let items = items.into_iter().map(T::from).collect();
        Self { items, next: Some(next).filter(|next| !next.is_empty()) }
    }
}

/// A time as RFC 3339 has it; none for 0.
pub fn time(unix_ms: u64) -> Option<String> {
    let time = jiff::Timestamp::from_millisecond(i64::try_from(unix_ms).ok()?).ok()?;
    (unix_ms > 0).then(|| format!("{time:.3}"))
}

/// A place in the log, as `epoch:seq`; none before any.
pub fn position(wire: Option<event::Position>) -> Option<String> {
    let Position { epoch, seq } = wire.map(Position::from)?;
    Some(format!("{epoch}:{seq}"))
}

/// Bytes as hexadecimal digits.
pub fn hex(bytes: &[u8]) -> String {
    HEXLOWER.encode(bytes)
}

/// A text; none if it is empty.
pub fn some(text: String) -> Option<String> {
    Some(text).filter(|text| !text.is_empty())
}

/// The word of an enumeration: `NODE_STATE_APPLIED` is "applied".
pub fn word(name: &str, prefix: &str) -> String {
    name.strip_prefix(prefix).unwrap_or(name).to_ascii_lowercase()
}

/// A request field whose value cannot be converted.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct InvalidField {
    /// The field's name, as the client wrote it.
    pub field: String,
    /// The rest of a sentence that starts with the field's name.
    pub problem: String,
}

impl InvalidField {
    fn new(field: impl Into<String>, problem: impl Into<String>) -> Self {
        Self { field: field.into(), problem: problem.into() }
    }
}

/// Returns the current Unix time in milliseconds.
fn now_ms() -> u64 {
    u64::try_from(jiff::Timestamp::now().as_millisecond()).unwrap_or(0)
}
