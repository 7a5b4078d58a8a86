//! The `sui.rpc.v2` messages for reading the chain, with only the fields that WCDN uses.
//!
//! Every scalar in that package is `optional`. An absent field was not requested or is unknown.

mod names;
mod protobuf;
mod state;
mod transactions;
#[cfg(test)]
mod wire_tests;

pub use self::{
    names::{LookupNameRequest, LookupNameResponse, NameRecord},
    protobuf::{Struct, Timestamp, Value},
    state::{
        Balance, DynamicField, GetBalanceRequest, GetBalanceResponse, ListDynamicFieldsRequest,
        ListDynamicFieldsResponse, ListOwnedObjectsRequest, ListOwnedObjectsResponse,
    },
    transactions::{
        AffectedAddressFilter, BatchGetTransactionsRequest, BatchGetTransactionsResponse,
        ChangedObject, ExecutedTransaction, GetTransactionResult, ListTransactionsRequest,
        ListTransactionsResponse, QueryEnd, QueryOptions, Transaction, TransactionEffects,
        TransactionFilter, TransactionLiteral, TransactionTerm, Watermark,
    },
};

/// Request of `LedgerService/GetObject`.
#[derive(Clone, PartialEq, prost::Message)]
pub struct GetObjectRequest {
    /// Object ID: `0x` and 64 hexadecimal digits.
    #[prost(string, optional, tag = "1")]
    pub object_id: Option<String>,
    /// Object version. Defaults to the latest.
    #[prost(uint64, optional, tag = "2")]
    pub version: Option<u64>,
    /// Fields to return.
    #[prost(message, optional, tag = "3")]
    pub read_mask: Option<FieldMask>,
}

/// `google.protobuf.FieldMask`.
#[derive(Clone, PartialEq, prost::Message)]
pub struct FieldMask {
    /// Names of fields.
    #[prost(string, repeated, tag = "1")]
    pub paths: Vec<String>,
}

/// Response of `GetObject`.
#[derive(Clone, PartialEq, prost::Message)]
pub struct GetObjectResponse {
    /// The object.
    #[prost(message, optional, tag = "1")]
    pub object: Option<Object>,
}

/// Request of `LedgerService/BatchGetObjects`.
#[derive(Clone, PartialEq, prost::Message)]
pub struct BatchGetObjectsRequest {
    /// The objects to fetch. Their individual read masks are ignored.
    #[prost(message, repeated, tag = "1")]
    pub requests: Vec<GetObjectRequest>,
    /// Fields to return for each object.
    #[prost(message, optional, tag = "2")]
    pub read_mask: Option<FieldMask>,
}

/// Response of `BatchGetObjects`.
#[derive(Clone, PartialEq, prost::Message)]
pub struct BatchGetObjectsResponse {
    /// Results in request order.
    #[prost(message, repeated, tag = "1")]
    pub objects: Vec<GetObjectResult>,
}

/// The result for one object in a batch.
#[derive(Clone, PartialEq, prost::Message)]
pub struct GetObjectResult {
    /// The object or an error.
    #[prost(oneof = "Found", tags = "1, 2")]
    pub result: Option<Found>,
}

/// An object, or the error from fetching it.
#[derive(Clone, PartialEq, prost::Oneof)]
#[allow(clippy::large_enum_variant, reason = "nearly every result is an object")]
pub enum Found {
    /// The requested object.
    #[prost(message, tag = "1")]
    Object(Object),
    /// The error.
    #[prost(message, tag = "2")]
    Error(Status),
}

/// `google.rpc.Status`.
#[derive(Clone, PartialEq, prost::Message)]
pub struct Status {
    /// gRPC status code.
    #[prost(int32, tag = "1")]
    pub code: i32,
    /// Human-readable message.
    #[prost(string, tag = "2")]
    pub message: String,
}

/// An object on the chain.
#[derive(Clone, PartialEq, prost::Message)]
pub struct Object {
    /// Object ID: `0x` and 64 hexadecimal digits.
    #[prost(string, optional, tag = "2")]
    pub object_id: Option<String>,
    /// Object version, which increases with each change.
    #[prost(uint64, optional, tag = "3")]
    pub version: Option<u64>,
    /// The object's owner.
    #[prost(message, optional, tag = "5")]
    pub owner: Option<Owner>,
    /// Move type, such as `0x…::site::Site`, or `package`.
    #[prost(string, optional, tag = "6")]
    pub object_type: Option<String>,
    /// The object's contents.
    #[prost(message, optional, tag = "8")]
    pub contents: Option<Bcs>,
    /// Digest of the transaction that last changed the object.
    #[prost(string, optional, tag = "10")]
    pub previous_transaction: Option<String>,
    /// The rendered Display template of the object's type.
    #[prost(message, optional, tag = "102")]
    pub display: Option<Display>,
}

/// The owner of an object.
#[derive(Clone, PartialEq, prost::Message)]
pub struct Owner {
    /// Kind of ownership: 1 address, 2 object, 3 shared, 4 immutable, 5 address with consensus.
    #[prost(int32, optional, tag = "1")]
    pub kind: Option<i32>,
    /// The owning address or object.
    #[prost(string, optional, tag = "2")]
    pub address: Option<String>,
}

/// A rendered Display template.
#[derive(Clone, PartialEq, prost::Message)]
pub struct Display {
    /// A JSON object with one entry for each key of the template.
    #[prost(message, optional, tag = "1")]
    pub output: Option<Value>,
}

/// Request of `LedgerService/GetServiceInfo`.
#[derive(Clone, PartialEq, prost::Message)]
pub struct GetServiceInfoRequest {}

/// Response of `GetServiceInfo`.
#[derive(Clone, PartialEq, prost::Message)]
pub struct GetServiceInfoResponse {
    /// Name of the network, such as `mainnet`.
    #[prost(string, optional, tag = "2")]
    pub chain: Option<String>,
    /// Latest checkpoint that the node has executed.
    #[prost(uint64, optional, tag = "4")]
    pub checkpoint_height: Option<u64>,
    /// Time of that checkpoint.
    #[prost(message, optional, tag = "5")]
    pub timestamp: Option<Timestamp>,
}

/// A BCS-encoded value.
#[derive(Clone, PartialEq, prost::Message)]
pub struct Bcs {
    /// Type name.
    #[prost(string, optional, tag = "1")]
    pub name: Option<String>,
    /// Encoded bytes.
    #[prost(bytes = "bytes", optional, tag = "2")]
    pub value: Option<bytes::Bytes>,
}

#[cfg(test)]
mod tests {
    use prost::Message as _;

    use super::*;

    #[test]
    fn fields_have_the_numbers_of_sui() {
        let read_mask = Some(FieldMask { paths: vec!["contents".into()] });
        let one = GetObjectRequest { object_id: Some("0x5".into()), version: Some(0), read_mask };
        let asked = b"\x0a\x030x5\x10\x00\x1a\x0a\x0a\x08contents";
        assert_eq!(one.encode_to_vec(), asked);
        let batch =
            BatchGetObjectsRequest { requests: vec![one.clone()], read_mask: one.read_mask };
        let mask = b"\x12\x0a\x0a\x08contents";
        let expected = [&[0x0a, u8::try_from(asked.len()).unwrap()], &asked[..], mask].concat();
        assert_eq!(batch.encode_to_vec(), expected);
        // The digest (4) is ignored.
        let object =
            b"\x12\x030x5\x18\x07\x22\x01d\x2a\x02\x08\x03\x42\x07\x0a\x01T\x12\x02\x01\x02";
        let length = u8::try_from(object.len()).unwrap();
        let result = [&[0x0a, length], &object[..]].concat();
        let error = b"\x12\x08\x08\x05\x12\x04gone";
        let answer = [&[0x0a, length + 2], &result[..], &[0x0a, 10], error].concat();
        let answer = BatchGetObjectsResponse::decode(&answer[..]).unwrap();
        let found: Vec<_> = answer.objects.into_iter().map(|it| it.result.unwrap()).collect();
        let contents =
            Bcs { name: Some("T".into()), value: Some(bytes::Bytes::from_static(&[1, 2])) };
        let object = Object {
            object_id: Some("0x5".into()),
            version: Some(7),
            owner: Some(Owner { kind: Some(3), address: None }),
            contents: Some(contents),
            ..Object::default()
        };
        let error = Status { code: 5, message: "gone".into() };
        assert_eq!(found, [Found::Object(object.clone()), Found::Error(error)]);
        assert_eq!(GetObjectResponse::decode(&result[..]).unwrap().object, Some(object));
    }
}
