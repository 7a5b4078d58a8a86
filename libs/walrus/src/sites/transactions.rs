//! The senders of transactions, and the blob objects that transactions have changed.

use std::collections::BTreeSet;

use bytes::Bytes;
use tonic::{Code, Status};
use wcdn_types::ObjectId;

use super::{
    Observed, SuiClient, SuiError, blobs::is_blob_type, checkpoint, objects::owning_address,
    observe, read_mask, required,
};
use crate::sui::{
    AffectedAddressFilter, BatchGetTransactionsRequest, BatchGetTransactionsResponse,
    ChangedObject, GetTransactionResult, ListTransactionsRequest, ListTransactionsResponse,
    QueryOptions, TransactionFilter, TransactionLiteral, TransactionTerm,
};

/// Maximum number of digests in one call of [`SuiClient::senders`].
pub const MAX_BATCH_TRANSACTIONS: usize = 200;

/// A position in the history of the chain.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct HistoryPosition {
    /// The first checkpoint that has not been read completely.
    pub checkpoint: u64,
    /// The node's own position, if a page ended before the tip of the chain.
    pub cursor: Option<Bytes>,
}

/// The blob objects of an address that one page of transactions has changed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BlobChanges {
    /// The objects that arrived, changed or left. An object whose type the node omits is included.
    pub objects: BTreeSet<ObjectId>,
    /// The start of the next page. It has no cursor once the tip of the chain is reached.
    pub next: HistoryPosition,
}

/// Collects the frames of one response.
struct ChangesReader {
    package: ObjectId,
    address: ObjectId,
    changes: BlobChanges,
    end_reason: Option<i32>,
    is_malformed: bool,
}

/// Number of transactions requested per page. A full node ends a response after 5 seconds.
const TRANSACTIONS_PER_PAGE: u32 = 200;

/// The most objects that a page can change, at Sui's limit of 2,048 inputs and 2,048 new objects per transaction.
const MAX_CHANGED_OBJECTS: usize = TRANSACTIONS_PER_PAGE as usize * 4_096;

/// The reasons that end a page before the tip of the chain: the item limit and the scan limit.
const LIMIT_REASONS: [i32; 2] = [1, 2];

const BATCH_GET_TRANSACTIONS_PATH: &str = "/sui.rpc.v2.LedgerService/BatchGetTransactions";
const LIST_TRANSACTIONS_PATH: &str = "/sui.rpc.v2.LedgerService/ListTransactions";

impl SuiClient {
    /// Returns the sender of each transaction in order, or `None` if the node has pruned it or has no checkpoint with it yet.
    ///
    /// # Errors
    /// [`SuiError::InvalidRequest`] for more than [`MAX_BATCH_TRANSACTIONS`] digests.
    pub async fn senders(
        &self,
        digests: &[String],
    ) -> Result<Observed<Vec<Option<ObjectId>>>, SuiError> {
        // The effects are not requested: they need old versions of objects, which nodes prune first.
        let read_mask = Some(read_mask(&["digest", "transaction.sender"]));
        let request = BatchGetTransactionsRequest { digests: digests.to_vec(), read_mask };
        let response = self.connection().call(BATCH_GET_TRANSACTIONS_PATH, request).await?;
        observe(response, |batch| parse_senders(digests, batch))
    }

    /// Reads one page of the transactions that have changed the objects of `address`.
    ///
    /// Returns `None` if the node does not offer that list, or has pruned its history at `start`.
    pub async fn blob_changes(
        &self,
        walrus_package: &ObjectId,
        address: &ObjectId,
        start: HistoryPosition,
    ) -> Result<Observed<Option<BlobChanges>>, SuiError> {
        let affected_address = Some(AffectedAddressFilter { address: Some(address.to_string()) });
        let literals = vec![TransactionLiteral { affected_address }];
        let after = start.cursor.clone();
        let request = ListTransactionsRequest {
            read_mask: Some(read_mask(&["effects.changed_objects"])),
            start_checkpoint: Some(start.checkpoint),
            filter: Some(TransactionFilter { terms: vec![TransactionTerm { literals }] }),
            options: Some(QueryOptions { limit: Some(TRANSACTIONS_PER_PAGE), after }),
        };
        let mut reader = ChangesReader::new(*walrus_package, *address, start);
        let add_frame = |frame: ListTransactionsResponse| reader.add(frame);
        let result = self.connection().stream(LIST_TRANSACTIONS_PATH, request, add_frame).await;
        match result {
            Ok(response) => observe(response, |()| reader.finish().map(Some)),
            Err(status) if lacks_history(status.code()) => {
                Ok(Observed { value: None, checkpoint: checkpoint(status.metadata()) })
            }
            Err(status) => Err(status.into()),
        }
    }
}

impl ChangesReader {
    fn new(package: ObjectId, address: ObjectId, start: HistoryPosition) -> Self {
        let changes = BlobChanges { objects: BTreeSet::new(), next: start };
        Self { package, address, changes, end_reason: None, is_malformed: false }
    }

    fn add(&mut self, frame: ListTransactionsResponse) {
        if let Some(transaction) = frame.transaction {
            // A node that omits the effects must fail the call. Otherwise the changes would be lost.
            self.is_malformed |= transaction.effects.is_none();
            for object in transaction.effects.into_iter().flat_map(|it| it.changed_objects) {
                self.add_object(&object);
            }
        }
        if let Some(watermark) = frame.watermark {
            let next = &mut self.changes.next;
            let uncovered = watermark.checkpoint.map_or(0, |covered| covered.saturating_add(1));
            next.checkpoint = next.checkpoint.max(uncovered);
            next.cursor = watermark.cursor;
        }
        if let Some(end) = frame.end {
            self.end_reason = Some(end.reason());
        }
    }

    fn add_object(&mut self, object: &ChangedObject) {
        let mut owners = object.input_owner.iter().chain(&object.output_owner);
        let is_of_address = owners.any(|owner| owning_address(owner) == Some(self.address));
        let may_be_blob =
            object.object_type.as_deref().is_none_or(|name| is_blob_type(&self.package, name));
        if !is_of_address || !may_be_blob {
            return;
        }
        match object.object_id().parse::<ObjectId>() {
            Ok(id) if self.changes.objects.len() < MAX_CHANGED_OBJECTS => {
                self.changes.objects.insert(id);
            }
            _ => self.is_malformed = true,
        }
    }

    fn finish(mut self) -> Result<BlobChanges, SuiError> {
        if self.is_malformed {
            return Err(SuiError::Malformed("a transaction has invalid effects".to_owned()));
        }
        if LIMIT_REASONS.contains(&required(self.end_reason, "end")?) {
            required(self.changes.next.cursor.as_ref(), "cursor")?;
        } else {
            self.changes.next.cursor = None;
        }
        Ok(self.changes)
    }
}

/// Returns whether a node cannot list the transactions. It reports pruned input objects as an internal error.
fn lacks_history(code: Code) -> bool {
    matches!(code, Code::Unimplemented | Code::OutOfRange | Code::Internal)
}

fn parse_senders(
    digests: &[String],
    batch: BatchGetTransactionsResponse,
) -> Result<Vec<Option<ObjectId>>, SuiError> {
    let count = batch.transactions.len();
    if count != digests.len() {
        let reason = format!("expected {} transactions, but got {count}", digests.len());
        return Err(SuiError::Malformed(reason));
    }
    let results = digests.iter().zip(batch.transactions);
    results.map(|(digest, result)| parse_sender(digest, result)).collect()
}

fn parse_sender(digest: &str, result: GetTransactionResult) -> Result<Option<ObjectId>, SuiError> {
    if let Some(error) = result.error {
        return match Code::from(error.code) {
            Code::NotFound | Code::OutOfRange => Ok(None),
            code => Err(Status::new(code, error.message).into()),
        };
    }
    let executed = required(result.transaction.filter(|it| it.digest() == digest), "digest")?;
    let sender = executed.transaction.and_then(|it| it.sender().parse::<ObjectId>().ok());
    required(sender, "sender").map(Some)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::sui::{
        self, ExecutedTransaction, Owner, QueryEnd, Transaction, TransactionEffects, Watermark,
    };

    const PACKAGE: ObjectId = ObjectId::from_bytes([0x26; 32]);
    const ADDRESS: ObjectId = ObjectId::from_bytes([0xa1; 32]);

    fn reader() -> ChangesReader {
        ChangesReader::new(PACKAGE, ADDRESS, HistoryPosition { checkpoint: 7, cursor: None })
    }

    fn last_frame(checkpoint: Option<u64>, reason: i32) -> ListTransactionsResponse {
        ListTransactionsResponse {
            transaction: None,
            watermark: Some(Watermark { cursor: Some(Bytes::from("c")), checkpoint }),
            end: Some(QueryEnd { reason: Some(reason) }),
        }
    }

    fn frame(effects: Option<TransactionEffects>) -> ListTransactionsResponse {
        let transaction = Some(ExecutedTransaction { effects, ..ExecutedTransaction::default() });
        ListTransactionsResponse { transaction, watermark: None, end: None }
    }

    #[test]
    fn only_a_limit_leaves_a_cursor_and_the_checkpoint_never_goes_back() {
        for (covered, reason, checkpoint, has_cursor) in [
            (Some(9), 5, 10, false),
            (Some(3), 5, 7, false),
            (None, 1, 7, true),
            (Some(8), 2, 9, true),
        ] {
            let mut reader = reader();
            reader.add(last_frame(covered, reason));
            let next = reader.finish().unwrap().next;
            assert_eq!((next.checkpoint, next.cursor.is_some()), (checkpoint, has_cursor));
        }
    }

    #[test]
    fn a_stream_without_an_end_or_without_effects_is_malformed() {
        assert!(matches!(reader().finish(), Err(SuiError::Malformed(_))));
        let mut reader = reader();
        reader.add(frame(None));
        reader.add(last_frame(Some(9), 5));
        assert!(matches!(reader.finish(), Err(SuiError::Malformed(_))));
    }

    #[test]
    fn a_sender_counts_only_for_the_requested_transaction() {
        let found = |digest: &str| {
            let executed = ExecutedTransaction {
                digest: Some(digest.to_owned()),
                transaction: Some(Transaction { sender: Some(ADDRESS.to_string()) }),
                effects: None,
            };
            GetTransactionResult { transaction: Some(executed), error: None }
        };
        let failed = |code: Code| {
            let error = Some(sui::Status { code: code.into(), message: String::new() });
            GetTransactionResult { transaction: None, error }
        };
        assert_eq!(parse_sender("a", found("a")), Ok(Some(ADDRESS)));
        assert_eq!(parse_sender("a", failed(Code::NotFound)), Ok(None));
        assert!(parse_sender("a", found("b")).is_err());
        assert!(parse_sender("a", failed(Code::Internal)).is_err());
    }

    proptest! {
        #[test]
        fn changes_are_the_possible_blobs_that_the_address_owned_before_or_after(
            objects in prop::collection::vec((0..3_usize, 0..3_usize, 0..3_usize), 0..20),
        ) {
            // The first owner is the address. The second is an object with the same ID.
            let owner = |kind| Some(Owner { kind: Some(kind), address: Some(ADDRESS.to_string()) });
            let owners = [owner(1), owner(2), None];
            let types = [Some(format!("{PACKAGE}::blob::Blob")), None, Some("0x2::blob::Blob".to_owned())];
            let mut effects = TransactionEffects::default();
            let mut expected = BTreeSet::new();
            for (byte, (before, after, kind)) in (0_u8..=255).zip(objects) {
                let id = ObjectId::from_bytes([byte; 32]);
                effects.changed_objects.push(ChangedObject {
                    object_id: Some(id.to_string()),
                    input_owner: owners[before].clone(),
                    output_owner: owners[after].clone(),
                    object_type: types[kind].clone(),
                });
                if (before == 0 || after == 0) && kind < 2 {
                    expected.insert(id);
                }
            }
            let mut reader = reader();
            reader.add(frame(Some(effects)));
            reader.add(last_frame(None, 5));
            prop_assert_eq!(reader.finish().unwrap().objects, expected);
        }
    }
}
