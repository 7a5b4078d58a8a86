//! Well-known types of the `google.protobuf` package.

use std::collections::BTreeMap;

/// `google.protobuf.Timestamp`.
#[derive(Clone, PartialEq, prost::Message)]
pub struct Timestamp {
    /// Seconds since the Unix epoch.
    #[prost(int64, tag = "1")]
    pub seconds: i64,
    /// Fraction of the second in nanoseconds.
    #[prost(int32, tag = "2")]
    pub nanos: i32,
}

/// `google.protobuf.Value`: a JSON value. Both fields are absent for other kinds of values.
#[derive(Clone, PartialEq, prost::Message)]
pub struct Value {
    /// The value, if it is a string.
    #[prost(string, optional, tag = "3")]
    pub string_value: Option<String>,
    /// The value, if it is an object.
    #[prost(message, optional, tag = "5")]
    pub struct_value: Option<Struct>,
}

/// `google.protobuf.Struct`: a JSON object.
#[derive(Clone, PartialEq, prost::Message)]
pub struct Struct {
    /// Values by key.
    #[prost(btree_map = "string, message", tag = "1")]
    pub fields: BTreeMap<String, Value>,
}
