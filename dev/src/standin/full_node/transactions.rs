//! The methods of `LedgerService` that read transactions. Only those of purchased `Blob` objects are recorded.

use tonic::Status;
use wcdn_proto::ObjectId;
use wcdn_walrus::sui::{
    self, BatchGetTransactionsRequest, BatchGetTransactionsResponse, ChangedObject,
    ExecutedTransaction, FieldMask, GetTransactionResult, ListTransactionsRequest,
    ListTransactionsResponse, QueryEnd, TransactionEffects, TransactionFilter, Watermark,
};

use super::{
    Call,
    objects::{ReadMask, digest, parse_digest, parse_id, validate_mask},
};
use crate::standin::{chain::blob_object::blob_type, store::objects::Transaction};

/// Maximum number of digests in one call.
const MAX_BATCH_SIZE: usize = 200;

const DEFAULT_LIMIT: u32 = 50;
const MAX_LIMIT: u32 = 500;

/// Values of `QueryEndReason`.
const ITEM_LIMIT: i32 = 1;
const LEDGER_TIP: i32 = 5;

/// The fields of `sui.rpc.v2.ExecutedTransaction`.
const TRANSACTION_FIELDS: &str = "digest transaction signatures effects events checkpoint \
    timestamp balance_changes objects transaction_index";

impl Call {
    pub(super) fn batch_get_transactions(
        &self,
        request: BatchGetTransactionsRequest,
    ) -> Result<BatchGetTransactionsResponse, Status> {
        let mask = request.read_mask.as_ref();
        validate_mask(mask, TRANSACTION_FIELDS)?;
        if request.digests.len() > MAX_BATCH_SIZE {
            let reason = format!("number of batch requests exceed limit of {MAX_BATCH_SIZE}");
            return Err(Status::invalid_argument(reason));
        }
        let objects = &self.node.publisher.store.objects;
        let results = request.digests.iter().map(|text| {
            let found = parse_digest(text)
                .and_then(|number| objects.transaction(number))
                .filter(|it| it.checkpoint >= self.faults.pruned_before);
            let error = found.is_none().then(|| sui::Status {
                code: tonic::Code::NotFound.into(),
                message: format!("Transaction {text} not found"),
            });
            GetTransactionResult { transaction: found.map(|it| to_message(&it, mask)), error }
        });
        Ok(BatchGetTransactionsResponse { transactions: results.collect() })
    }

    /// Returns the frames of the response. The current checkpoint can still grow, so no watermark covers it.
    pub(super) fn list_transactions(
        &self,
        request: ListTransactionsRequest,
    ) -> Result<Vec<ListTransactionsResponse>, Status> {
        let mask = request.read_mask.as_ref();
        validate_mask(mask, TRANSACTION_FIELDS)?;
        let terms = request.filter.as_ref().map(parse_filter).transpose()?;
        let options = request.options.unwrap_or_default();
        let after = options.after.as_deref().map(parse_cursor).transpose()?.unwrap_or(0);
        let requested = options.limit.unwrap_or(DEFAULT_LIMIT).min(MAX_LIMIT) as usize;
        let limit = requested.min(self.faults.max_page_size.unwrap_or(usize::MAX)).max(1);
        let floor = self.faults.pruned_before;
        let start = request.start_checkpoint.unwrap_or(floor);
        if start < floor {
            return Err(Status::out_of_range(format!(
                "requested data below earliest available; lowest available checkpoint is {floor}"
            )));
        }
        let tip = self.state.checkpoint;
        let is_match = |it: &Transaction| {
            let affects = |address| [it.owner_before, it.owner_after].contains(&Some(address));
            let matches_term = |term: &Vec<ObjectId>| term.iter().copied().all(affects);
            it.checkpoint <= tip
                && terms.as_ref().is_none_or(|terms| terms.iter().any(matches_term))
        };
        let objects = &self.node.publisher.store.objects;
        let found = objects.find_transactions(start, after, limit, is_match);
        let mut frames = Vec::from_iter(found.iter().map(|it| ListTransactionsResponse {
            transaction: Some(to_message(it, mask)),
            watermark: Some(watermark(it.number, it.checkpoint)),
            end: None,
        }));
        if found.len() == limit {
            frames[limit - 1].end = Some(QueryEnd { reason: Some(ITEM_LIMIT) });
        } else {
            frames.push(ListTransactionsResponse {
                transaction: None,
                watermark: Some(watermark(found.last().map_or(after, |it| it.number), tip)),
                end: Some(QueryEnd { reason: Some(LEDGER_TIP) }),
            });
        }
        Ok(frames)
    }
}

/// Returns the affected addresses of each term. The simulator knows no other kind of literal.
fn parse_filter(filter: &TransactionFilter) -> Result<Vec<Vec<ObjectId>>, Status> {
    if filter.terms.is_empty() {
        return Err(Status::invalid_argument("a filter needs at least one term"));
    }
    let parse_literal = |literal: &sui::TransactionLiteral| {
        let affected = literal.affected_address.as_ref();
        parse_id("affected_address", affected.and_then(|it| it.address.as_deref()))
    };
    filter.terms.iter().map(|term| term.literals.iter().map(parse_literal).collect()).collect()
}

fn parse_cursor(cursor: &[u8]) -> Result<usize, Status> {
    let bytes = cursor.try_into().map_err(|_| Status::invalid_argument("invalid cursor"))?;
    Ok(usize::from_be_bytes(bytes))
}

/// Returns the position after the transaction `number`, which lies inside `checkpoint`.
fn watermark(number: usize, checkpoint: u64) -> Watermark {
    let cursor = Some(number.to_be_bytes().to_vec().into());
    Watermark { cursor, checkpoint: checkpoint.checked_sub(1) }
}

fn to_message(transaction: &Transaction, mask: Option<&FieldMask>) -> ExecutedTransaction {
    let mask = ReadMask { requested: mask, default: &["digest"] };
    let owner =
        |address: ObjectId| sui::Owner { kind: Some(1), address: Some(address.to_string()) };
    let effects = || {
        let changed = ChangedObject {
            object_id: Some(transaction.object.to_string()),
            input_owner: transaction.owner_before.map(owner),
            output_owner: transaction.owner_after.map(owner),
            object_type: Some(blob_type()),
        };
        TransactionEffects { changed_objects: vec![changed] }
    };
    let data = || sui::Transaction { sender: Some(transaction.sender.to_string()) };
    ExecutedTransaction {
        digest: mask.includes("digest").then(|| digest(transaction.number)),
        transaction: mask.includes("transaction").then(data),
        effects: mask.includes("effects").then(effects),
    }
}
