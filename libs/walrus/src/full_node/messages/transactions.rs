//! Messages of `LedgerService` that read transactions.

use bytes::Bytes;

use super::{FieldMask, Owner, Status};

/// Request of `LedgerService/BatchGetTransactions`.
#[derive(Clone, PartialEq, prost::Message)]
pub struct BatchGetTransactionsRequest {
    /// Digests in Base58. The limit is 200.
    #[prost(string, repeated, tag = "1")]
    pub digests: Vec<String>,
    /// Fields to return for each transaction.
    #[prost(message, optional, tag = "2")]
    pub read_mask: Option<FieldMask>,
}

/// Response of `BatchGetTransactions`.
#[derive(Clone, PartialEq, prost::Message)]
pub struct BatchGetTransactionsResponse {
    /// Results in request order.
    #[prost(message, repeated, tag = "1")]
    pub transactions: Vec<GetTransactionResult>,
}

/// The result for one transaction in a batch. Exactly one field is set.
#[derive(Clone, PartialEq, prost::Message)]
pub struct GetTransactionResult {
    /// The requested transaction.
    #[prost(message, optional, tag = "1")]
    pub transaction: Option<ExecutedTransaction>,
    /// The error.
    #[prost(message, optional, tag = "2")]
    pub error: Option<Status>,
}

/// A transaction with its results.
#[derive(Clone, PartialEq, prost::Message)]
pub struct ExecutedTransaction {
    /// Digest in Base58.
    #[prost(string, optional, tag = "1")]
    pub digest: Option<String>,
    /// The signed data.
    #[prost(message, optional, tag = "2")]
    pub transaction: Option<Transaction>,
    /// The changes that it made.
    #[prost(message, optional, tag = "4")]
    pub effects: Option<TransactionEffects>,
}

/// The signed data of a transaction.
#[derive(Clone, PartialEq, prost::Message)]
pub struct Transaction {
    /// The address whose objects the transaction may use. A sponsor only pays its gas.
    #[prost(string, optional, tag = "5")]
    pub sender: Option<String>,
}

/// The changes that a transaction made.
#[derive(Clone, PartialEq, prost::Message)]
pub struct TransactionEffects {
    /// Every object that it created, changed, wrapped or deleted.
    #[prost(message, repeated, tag = "12")]
    pub changed_objects: Vec<ChangedObject>,
}

/// One object before and after a transaction.
#[derive(Clone, PartialEq, prost::Message)]
pub struct ChangedObject {
    /// Object ID.
    #[prost(string, optional, tag = "1")]
    pub object_id: Option<String>,
    /// The owner before the transaction. Absent for a new or unwrapped object.
    #[prost(message, optional, tag = "5")]
    pub input_owner: Option<Owner>,
    /// The owner after the transaction. Absent for a deleted or wrapped object.
    #[prost(message, optional, tag = "9")]
    pub output_owner: Option<Owner>,
    /// Move type, if the node can still load the object.
    #[prost(string, optional, tag = "11")]
    pub object_type: Option<String>,
}

/// Request of `LedgerService/ListTransactions`.
#[derive(Clone, PartialEq, prost::Message)]
pub struct ListTransactionsRequest {
    /// Fields to return for each transaction.
    #[prost(message, optional, tag = "1")]
    pub read_mask: Option<FieldMask>,
    /// The first checkpoint to search.
    #[prost(uint64, optional, tag = "2")]
    pub start_checkpoint: Option<u64>,
    /// The transactions to list. Defaults to all.
    #[prost(message, optional, tag = "4")]
    pub filter: Option<TransactionFilter>,
    /// The page.
    #[prost(message, optional, tag = "5")]
    pub options: Option<QueryOptions>,
}

/// A filter that matches if any of its terms does.
#[derive(Clone, PartialEq, prost::Message)]
pub struct TransactionFilter {
    /// At least one term.
    #[prost(message, repeated, tag = "1")]
    pub terms: Vec<TransactionTerm>,
}

/// A term that matches if all of its literals do.
#[derive(Clone, PartialEq, prost::Message)]
pub struct TransactionTerm {
    /// The conditions.
    #[prost(message, repeated, tag = "1")]
    pub literals: Vec<TransactionLiteral>,
}

/// One condition on a transaction.
#[derive(Clone, PartialEq, prost::Message)]
pub struct TransactionLiteral {
    /// Matches if the address owned a changed object before or after the transaction.
    #[prost(message, optional, tag = "3")]
    pub affected_address: Option<AffectedAddressFilter>,
}

/// The address of a [`TransactionLiteral`].
#[derive(Clone, PartialEq, prost::Message)]
pub struct AffectedAddressFilter {
    /// The address.
    #[prost(string, optional, tag = "1")]
    pub address: Option<String>,
}

/// The bounds of one page of a list.
#[derive(Clone, PartialEq, prost::Message)]
pub struct QueryOptions {
    /// Maximum number of transactions. Defaults to 50, and is capped at 500.
    #[prost(uint32, optional, tag = "1")]
    pub limit: Option<u32>,
    /// The last [`Watermark::cursor`] of the previous page.
    #[prost(bytes = "bytes", optional, tag = "2")]
    pub after: Option<Bytes>,
}

/// One frame of the response stream of `ListTransactions`.
#[derive(Clone, PartialEq, prost::Message)]
pub struct ListTransactionsResponse {
    /// A matching transaction. Absent in a frame that only reports progress.
    #[prost(message, optional, tag = "1")]
    pub transaction: Option<ExecutedTransaction>,
    /// The progress of the search.
    #[prost(message, optional, tag = "2")]
    pub watermark: Option<Watermark>,
    /// Present only in the last frame.
    #[prost(message, optional, tag = "3")]
    pub end: Option<QueryEnd>,
}

/// The progress of a search.
#[derive(Clone, PartialEq, prost::Message)]
pub struct Watermark {
    /// The opaque position from which the search resumes.
    #[prost(bytes = "bytes", optional, tag = "1")]
    pub cursor: Option<Bytes>,
    /// The last checkpoint that has been searched completely, if any.
    #[prost(uint64, optional, tag = "2")]
    pub checkpoint: Option<u64>,
}

/// The end of a response stream.
#[derive(Clone, PartialEq, prost::Message)]
pub struct QueryEnd {
    /// Why the stream ended: 1 item limit, 2 scan limit, 3 checkpoint bound, 4 cursor bound, 5 tip of the ledger.
    #[prost(int32, optional, tag = "1")]
    pub reason: Option<i32>,
}
