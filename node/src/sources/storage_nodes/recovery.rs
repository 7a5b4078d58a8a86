//! Fetches rows that no origin can serve directly from storage nodes.
//!
//! The node that stores a row returns it immediately. If that node is down, the row is decoded from the other nodes'
//! symbols, of which two thirds suffice.

use std::{
    collections::{BTreeMap, BTreeSet, HashMap},
    pin::pin,
    sync::Arc,
};

use bytes::Bytes;
use futures_util::{
    FutureExt as _, StreamExt as _, future::FusedFuture as _, stream::FuturesUnordered,
};
use http::StatusCode;
use rand::seq::SliceRandom as _;
use tokio::{
    task::spawn_blocking,
    time::{sleep, timeout},
};
use wcdn_types::BlobId;
use wcdn_walrus::{
    SliverHashes, StorageNodeError, shard_of,
    symbols::{self, Symbol},
};

use super::{MAX_NODES_TRIED_PER_BLOB, Node, StorageNodes};

/// Maximum concurrent symbol requests.
const MAX_CONCURRENT_REQUESTS: usize = 128;

/// Maximum symbols per request. A proxy in front of a node may reject request lines over 8 kB.
const MAX_SYMBOLS_PER_REQUEST: usize = 500;

/// Columns that a node may return beyond twice the expected number. The committee can be outdated.
const MAX_EXTRA_COLUMNS_PER_NODE: usize = 8;

/// Symbols received so far, by row and column.
type SymbolsByRow = BTreeMap<u16, BTreeMap<u16, Bytes>>;

/// The storage node route that symbols are requested from.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum SymbolEndpoint {
    /// `decodingSymbols`: cheap for the node, but one wrong symbol spoils the decoded row.
    Unverified,
    /// `recoverySymbols`: each symbol has a proof, which the node must compute.
    Verified,
}

impl StorageNodes {
    /// Returns the verified rows that storage nodes serve directly or that can be decoded from symbols.
    ///
    /// Rows that are overdue, or whose node is known to be silent, are also decoded from symbols, while their requests continue.
    ///
    /// # Cancel safety
    /// Cancel safe.
    pub async fn rows(
        &self,
        id: &BlobId,
        hashes: &Arc<SliverHashes>,
        rows: &[u16],
    ) -> BTreeMap<u16, Bytes> {
        let mut direct: FuturesUnordered<_> =
            rows.iter().map(|row| self.row_from_owner(id, hashes, *row)).collect();
        let mut awaited: BTreeSet<u16> =
            rows.iter().copied().filter(|row| !self.is_row_owner_silent(id, *row)).collect();
        let mut found = BTreeMap::new();
        let overdue = self.nodes.average_latency().overdue_after(rows.len() * hashes.row_len());
        let receiving = async {
            while !awaited.is_empty()
                && let Some((row, bytes)) = direct.next().await
            {
                awaited.remove(&row);
                found.extend(bytes.map(|bytes| (row, bytes)));
            }
        };
        let _overdue = timeout(overdue, receiving).await;
        let missing: Vec<_> = rows.iter().copied().filter(|row| !found.contains_key(row)).collect();
        let mut recovery = pin!(self.recover_rows(id, hashes, &missing).fuse());
        while missing.iter().any(|row| !found.contains_key(row)) {
            tokio::select! {
                Some((row, bytes)) = direct.next() => if let Some(bytes) = bytes {
                    awaited.remove(&row);
                    found.insert(row, bytes);
                },
                rows = &mut recovery, if !recovery.is_terminated() => found.extend(rows.unwrap_or_default()),
                else => break,
            }
        }
        // Only decoded rows count: the other nodes responded, so the edge's own network is not the cause.
        awaited.retain(|row| found.contains_key(row));
        for node in awaited.into_iter().filter_map(|row| self.row_owner(id, row)) {
            node.record_silence();
        }
        found
    }

    /// Returns whether the row's storage node is silent, so that a range with this row probably times out at aggregators.
    pub(crate) fn is_row_owner_silent(&self, id: &BlobId, row: u16) -> bool {
        self.row_owner(id, row).is_some_and(|node| node.is_silent())
    }

    /// Returns whether the row's storage node failed recently, so that aggregators probably cannot read the row either.
    pub fn is_row_owner_down(&self, id: &BlobId, row: u16) -> bool {
        self.row_owner(id, row).is_some_and(|node| node.is_in_backoff())
    }

    #[doc(hidden)]
    #[deprecated(note = "renamed to `is_row_owner_down`")]
    pub fn is_missed(&self, id: &BlobId, row: u16) -> bool {
        self.is_row_owner_down(id, row)
    }

    fn row_owner(&self, id: &BlobId, row: u16) -> Option<Arc<Node>> {
        self.nodes.of_shard(shard_of(id, row, self.encoding.n_shards()))
    }

    /// Requests a row from the owners of its shard, unless they are unknown or have all just failed.
    async fn row_from_owner(
        &self,
        id: &BlobId,
        hashes: &SliverHashes,
        row: u16,
    ) -> (u16, Option<Bytes>) {
        if self.row_owner(id, row).is_none_or(|node| node.is_in_backoff()) {
            return (row, None);
        }
        (row, self.row(id, hashes, row).await)
    }

    /// Decodes rows from unverified symbols, or from verified ones if that does not yield the right rows.
    async fn recover_rows(
        &self,
        id: &BlobId,
        hashes: &Arc<SliverHashes>,
        rows: &[u16],
    ) -> Option<BTreeMap<u16, Bytes>> {
        let mut unreachable = Vec::new();
        for route in [SymbolEndpoint::Unverified, SymbolEndpoint::Verified] {
            if let Some(found) =
                self.collect_symbols(route, id, hashes, rows, &mut unreachable).await
                && let Some(rows) = decode_and_verify_rows(found, Arc::clone(hashes)).await
            {
                return Some(rows);
            }
        }
        None
    }

    /// Collects enough symbols to decode every row. Skips the `unreachable` nodes, and adds those that do not respond.
    async fn collect_symbols(
        &self,
        route: SymbolEndpoint,
        id: &BlobId,
        hashes: &SliverHashes,
        rows: &[u16],
        unreachable: &mut Vec<Arc<Node>>,
    ) -> Option<SymbolsByRow> {
        let needed = usize::from(self.encoding.columns());
        let mut found: SymbolsByRow = rows.iter().map(|row| (*row, BTreeMap::new())).collect();
        let per_request = match route {
            SymbolEndpoint::Unverified => usize::MAX,
            SymbolEndpoint::Verified => MAX_SYMBOLS_PER_REQUEST / rows.len(),
        };
        let mut batches = self.column_batches(id, per_request);
        batches.retain(|(node, _)| !unreachable.iter().any(|other| Arc::ptr_eq(node, other)));
        let mut batches = batches.into_iter();
        let overdue = self.nodes.average_latency().overdue_after(0);
        let (mut in_flight, mut pending_symbols) = (FuturesUnordered::new(), 0);
        while let Some(min_symbols) = found.values().map(BTreeMap::len).min()
            && min_symbols < needed
        {
            // Request extra symbols, so that a few silent nodes among these cause no second round.
            while min_symbols + pending_symbols < needed + needed / 8
                && in_flight.len() < MAX_CONCURRENT_REQUESTS
                && let Some((node, columns)) = batches.next()
            {
                pending_symbols += columns.len();
                in_flight.push(async move {
                    let bytes = rows.len() * columns.len() * hashes.symbol_len();
                    let request = request_symbols(route, &node, id, hashes, rows, &columns);
                    let symbols = self.run_tracked_request(&node, id, bytes, request).await;
                    (node, columns.len(), symbols)
                });
            }
            tokio::select! {
                completed = in_flight.next() => {
                    let (node, count, symbols) = completed?;
                    pending_symbols = pending_symbols.saturating_sub(count);
                    unreachable.extend(symbols.is_none().then_some(node));
                    for symbol in symbols.unwrap_or_default() {
                        let row = found.entry(symbol.row).or_default();
                        row.insert(symbol.column, symbol.bytes);
                    }
                }
                // Stop counting on overdue requests, although they may still complete.
                () = sleep(overdue), if batches.len() > 0 => pending_symbols = 0,
            }
        }
        Some(found)
    }

    /// Groups all columns into batches of `batch_size`, each with its node. Healthy nodes come first.
    fn column_batches(&self, id: &BlobId, batch_size: usize) -> Vec<(Arc<Node>, Vec<u16>)> {
        let n = self.encoding.n_shards();
        // Fallback for columns whose owner is unknown.
        let fallback_nodes = self.nodes.pick_healthiest(MAX_NODES_TRIED_PER_BLOB);
        let mut columns: HashMap<*const Node, (Arc<Node>, Vec<u16>)> = HashMap::new();
        for column in 0..n {
            let owners = self.nodes.shard_owners(shard_of(id, n - 1 - column, n));
            for node in if owners.is_empty() { &fallback_nodes } else { &owners } {
                let entry = columns.entry(Arc::as_ptr(node));
                entry.or_insert_with(|| (Arc::clone(node), Vec::new())).1.push(column);
            }
        }
        let split = |(node, columns): &(Arc<Node>, Vec<u16>)| {
            let parts =
                columns.chunks(batch_size.max(1)).map(|part| (Arc::clone(node), part.into()));
            parts.collect::<Vec<_>>()
        };
        let mut order: Vec<_> = columns.values().flat_map(split).collect();
        order.shuffle(&mut rand::rng());
        order.sort_by_cached_key(|(node, _)| node.is_in_backoff() || node.is_silent());
        order
    }
}

/// Requests symbols from one node. Errors that say nothing about the node's other routes become an empty list.
async fn request_symbols(
    route: SymbolEndpoint,
    node: &Node,
    id: &BlobId,
    hashes: &SliverHashes,
    rows: &[u16],
    columns: &[u16],
) -> Result<Vec<Symbol>, StorageNodeError> {
    let result = match route {
        SymbolEndpoint::Unverified => {
            let max_columns = 2 * columns.len() + MAX_EXTRA_COLUMNS_PER_NODE;
            node.client.unverified_symbols(id, hashes, rows, max_columns).await
        }
        SymbolEndpoint::Verified => node.client.symbols(id, hashes, rows, columns).await,
    };
    match result {
        Err(StorageNodeError::Connect { .. }) => result,
        // An older node, or a proxy in front of it, may not support this route.
        Err(_) if route == SymbolEndpoint::Unverified => Ok(Vec::new()),
        // The node's symbol workers are busy. It still serves metadata and slivers.
        Err(StorageNodeError::Refused { status: StatusCode::SERVICE_UNAVAILABLE }) => {
            Ok(Vec::new())
        }
        result => result,
    }
}

/// Decodes and verifies rows. Returns `None` if any is wrong: a symbol was, or the blob is wrongly encoded.
async fn decode_and_verify_rows(
    found: SymbolsByRow,
    hashes: Arc<SliverHashes>,
) -> Option<BTreeMap<u16, Bytes>> {
    let row = move |(row, symbols): (u16, BTreeMap<u16, Bytes>)| {
        let symbols: Vec<_> = symbols.into_iter().collect();
        let bytes = symbols::decode_source_row(hashes.encoding(), &symbols).ok()?;
        hashes.is_row(row, &bytes).then_some((row, bytes))
    };
    spawn_blocking(move || found.into_iter().map(row).collect()).await.ok()?
}
