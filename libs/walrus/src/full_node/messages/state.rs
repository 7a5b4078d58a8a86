//! Messages of `StateService`, which reads balances and lists dynamic fields and owned objects.

use bytes::Bytes;

use super::{Bcs, FieldMask, Object};

/// Request of `StateService/ListDynamicFields`.
#[derive(Clone, PartialEq, prost::Message)]
pub struct ListDynamicFieldsRequest {
    /// ID of the object whose fields are listed.
    #[prost(string, optional, tag = "1")]
    pub parent: Option<String>,
    /// Maximum number of results. Defaults to 50, and is capped at 1,000.
    #[prost(uint32, optional, tag = "2")]
    pub page_size: Option<u32>,
    /// The `next_page_token` of the previous page.
    #[prost(bytes = "bytes", optional, tag = "3")]
    pub page_token: Option<Bytes>,
    /// Fields to return for each result.
    #[prost(message, optional, tag = "4")]
    pub read_mask: Option<FieldMask>,
}

/// Response of `ListDynamicFields`.
#[derive(Clone, PartialEq, prost::Message)]
pub struct ListDynamicFieldsResponse {
    /// One page of fields.
    #[prost(message, repeated, tag = "1")]
    pub dynamic_fields: Vec<DynamicField>,
    /// Token of the next page. Absent on the last page.
    #[prost(bytes = "bytes", optional, tag = "2")]
    pub next_page_token: Option<Bytes>,
}

/// A key and a value attached to an object.
#[derive(Clone, PartialEq, prost::Message)]
pub struct DynamicField {
    /// ID of the object that has the field.
    #[prost(string, optional, tag = "2")]
    pub parent: Option<String>,
    /// ID of the field.
    #[prost(string, optional, tag = "3")]
    pub field_id: Option<String>,
    /// The key and its type.
    #[prost(message, optional, tag = "5")]
    pub name: Option<Bcs>,
    /// The value.
    #[prost(message, optional, tag = "6")]
    pub value: Option<Bcs>,
    /// Move type of the value.
    #[prost(string, optional, tag = "7")]
    pub value_type: Option<String>,
}

/// Request of `StateService/ListOwnedObjects`.
#[derive(Clone, PartialEq, prost::Message)]
pub struct ListOwnedObjectsRequest {
    /// Address whose objects are listed.
    #[prost(string, optional, tag = "1")]
    pub owner: Option<String>,
    /// Maximum number of results. Defaults to 50, and is capped at 1,000.
    #[prost(uint32, optional, tag = "2")]
    pub page_size: Option<u32>,
    /// The `next_page_token` of the previous page.
    #[prost(bytes = "bytes", optional, tag = "3")]
    pub page_token: Option<Bytes>,
    /// Fields to return for each result.
    #[prost(message, optional, tag = "4")]
    pub read_mask: Option<FieldMask>,
    /// Move type of the objects to list. Defaults to all types.
    #[prost(string, optional, tag = "5")]
    pub object_type: Option<String>,
}

/// Response of `ListOwnedObjects`.
#[derive(Clone, PartialEq, prost::Message)]
pub struct ListOwnedObjectsResponse {
    /// One page of objects.
    #[prost(message, repeated, tag = "1")]
    pub objects: Vec<Object>,
    /// Token of the next page. Absent on the last page.
    #[prost(bytes = "bytes", optional, tag = "2")]
    pub next_page_token: Option<Bytes>,
}

/// Request of `StateService/GetBalance`.
#[derive(Clone, PartialEq, prost::Message)]
pub struct GetBalanceRequest {
    /// Address whose balance is read.
    #[prost(string, optional, tag = "1")]
    pub owner: Option<String>,
    /// Move type of the coin, such as `0x2::sui::SUI`.
    #[prost(string, optional, tag = "2")]
    pub coin_type: Option<String>,
}

/// Response of `GetBalance`.
#[derive(Clone, PartialEq, prost::Message)]
pub struct GetBalanceResponse {
    /// The balance.
    #[prost(message, optional, tag = "1")]
    pub balance: Option<Balance>,
}

/// An address's funds in one coin type, in its smallest unit.
#[derive(Clone, PartialEq, prost::Message)]
pub struct Balance {
    /// Move type of the coin.
    #[prost(string, optional, tag = "1")]
    pub coin_type: Option<String>,
    /// Sum of the address balance and the coin objects.
    #[prost(uint64, optional, tag = "3")]
    pub balance: Option<u64>,
    /// Amount in the address balance. Absent if it is zero.
    #[prost(uint64, optional, tag = "4")]
    pub address_balance: Option<u64>,
    /// Amount in coin objects. Absent if it is zero.
    #[prost(uint64, optional, tag = "5")]
    pub coin_balance: Option<u64>,
}
