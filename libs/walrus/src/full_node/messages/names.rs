//! Messages of `NameService`, which resolves SuiNS names.

use std::collections::BTreeMap;

use super::Timestamp;

/// Request of `NameService/LookupName`.
#[derive(Clone, PartialEq, prost::Message)]
pub struct LookupNameRequest {
    /// A name such as `docs.sui`.
    #[prost(string, optional, tag = "1")]
    pub name: Option<String>,
}

/// Response of `LookupName`.
#[derive(Clone, PartialEq, prost::Message)]
pub struct LookupNameResponse {
    /// The record of the name.
    #[prost(message, optional, tag = "1")]
    pub record: Option<NameRecord>,
}

/// The registration of a SuiNS name.
#[derive(Clone, PartialEq, prost::Message)]
pub struct NameRecord {
    /// ID of the object that stores the record.
    #[prost(string, optional, tag = "1")]
    pub id: Option<String>,
    /// The name.
    #[prost(string, optional, tag = "2")]
    pub name: Option<String>,
    /// Time at which the name expires.
    #[prost(message, optional, tag = "4")]
    pub expiration_timestamp: Option<Timestamp>,
    /// Entries that the owner set, such as `walrus_site_id`.
    #[prost(btree_map = "string, string", tag = "6")]
    pub data: BTreeMap<String, String>,
}
