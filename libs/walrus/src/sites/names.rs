//! SuiNS name records.

use wcdn_types::ObjectId;

use super::{SuiError, printable, required, unix_ms};
use crate::sui::LookupNameResponse;

/// The key in a record's data whose value is the site's object ID.
const SITE_ID_KEY: &str = "walrus_site_id";

/// The state of a SuiNS name.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum NameLookup {
    /// The name is not registered.
    NotFound,
    /// The name, or the parent of a subname, has expired.
    Expired,
    /// The name is registered.
    Found(SuiNsRecord),
}

/// The record of a registered SuiNS name.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SuiNsRecord {
    /// The object that stores the record. Its version increases when the record changes.
    pub id: Option<ObjectId>,
    /// The site that the name points to. `None` if the owner set no valid ID.
    pub site: Option<ObjectId>,
    /// Expiry in Unix milliseconds. `None` for a subname that expires with its parent.
    pub expires_at_ms: Option<u64>,
}

impl NameLookup {
    pub(super) fn parse(name: &str, response: LookupNameResponse) -> Result<Self, SuiError> {
        let record = required(response.record, "record")?;
        if let Some(other) = record.name.as_deref().filter(|other| *other != name) {
            let reason = format!("the record is for \"{}\" instead of {name}", printable(other));
            return Err(SuiError::Malformed(reason));
        }
        Ok(Self::Found(SuiNsRecord {
            id: record.id().parse().ok(),
            site: record.data.get(SITE_ID_KEY).and_then(|id| id.parse().ok()),
            expires_at_ms: record.expiration_timestamp.as_ref().and_then(unix_ms),
        }))
    }
}
