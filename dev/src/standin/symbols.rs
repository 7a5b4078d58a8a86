//! The two symbol routes of a storage node. `wcdn_walrus` documents their BCS formats.
//!
//! `recoverySymbols` returns symbols with Merkle proofs and needs a free worker. `decodingSymbols` returns symbols
//! of source rows without proofs. Both serve only the shards that the node owns in the current epoch.

use std::sync::Arc;

use axum::{
    Router,
    extract::{Path, Query, State},
    response::{IntoResponse as _, Response},
    routing::get,
};
use http::StatusCode;
use tokio::time::sleep;
use wcdn_walrus::{BlobId, shard_of, symbols::Symbol};

use super::{
    Daemon,
    answer::{Aip, Refusal},
    path_id::IdPathParam,
    slivers::{MISSING_SLIVER_TIMEOUT, put_uleb128_length},
    storage_node::{INDEX_OUT_OF_RANGE, SHARD_NOT_ASSIGNED, SLIVER_NOT_FOUND, bcs_response},
};

pub(super) fn routes() -> Router<Arc<Daemon>> {
    Router::new()
        .route("/v1/blobs/{blob_id}/recoverySymbols", get(recovery_symbols))
        .route("/v1/blobs/{blob_id}/decodingSymbols", get(decoding_symbols))
}

const SYMBOL_NOT_AT_SHARDS_ERROR: Aip = Aip {
    reason: "SYMBOL_NOT_PRESENT_AT_SHARDS",
    message: "none of this node's shards has the requested symbols",
    ..SHARD_NOT_ASSIGNED
};

const NODE_BUSY_ERROR: Aip = Aip {
    status: StatusCode::SERVICE_UNAVAILABLE,
    word: "UNAVAILABLE",
    reason: "UNAVAILABLE",
    domain: "global",
    message: "all symbol workers are busy",
};

type QueryPairs = Vec<(String, String)>;

/// The sliver that a symbol is cut from and proved by.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum SliverAxis {
    Row,
    Column,
}

/// Returns the requested symbols that this node has. Without `proofAxis`, it prefers row proofs.
async fn recovery_symbols(
    State(daemon): State<Arc<Daemon>>,
    Path(IdPathParam(id)): Path<IdPathParam<BlobId>>,
    Query(query): Query<QueryPairs>,
) -> Result<Response, Refusal> {
    let positions: Vec<(u16, u16)> = parse_required_values(&query, "id", |text| {
        let (row, column) = text.split_once('-')?;
        Some((row.parse().ok()?, column.parse().ok()?))
    })?;
    let axes: &[SliverAxis] = match query_values(&query, "proofAxis").next() {
        None => &[SliverAxis::Row, SliverAxis::Column],
        Some("primary") => &[SliverAxis::Row],
        Some("secondary") => &[SliverAxis::Column],
        Some(_) => return Err(bad_query()),
    };
    let _worker = daemon.symbol_workers.try_acquire().map_err(|_| NODE_BUSY_ERROR)?;
    let blob =
        daemon.store.registered(&id).filter(|_| daemon.serves_blob(&id)).ok_or(SLIVER_NOT_FOUND)?;
    let n = daemon.store.encoding().n_shards();
    let (mut available, mut error) = (Vec::new(), SYMBOL_NOT_AT_SHARDS_ERROR);
    for (row, column) in positions {
        if row >= n || column >= n {
            error = INDEX_OUT_OF_RANGE;
            continue;
        }
        for axis in axes {
            let pair = if *axis == SliverAxis::Row { row } else { n - 1 - column };
            if daemon.serves_symbols(&id, pair) {
                available.push((pair, (*axis, row, column)));
                break;
            } else if daemon.owns_shard(shard_of(&id, pair, n)) {
                error = SLIVER_NOT_FOUND;
            }
        }
    }
    let available = drop_lost_sliver_pairs(&daemon, &id, available).await;
    if available.is_empty() {
        return Err(error.into());
    }
    let matrix = daemon.store.symbols(&id, &blob).await.ok_or(SLIVER_NOT_FOUND)?;
    let mut out = Vec::new();
    put_uleb128_length(&mut out, available.len());
    for (axis, row, column) in available {
        let (symbol, target) = match axis {
            SliverAxis::Row => (matrix.get_with_row_proof(row, column), column),
            SliverAxis::Column => (matrix.get(row, column), row),
        };
        let symbol = symbol.ok_or(SLIVER_NOT_FOUND)?;
        put_symbol(&mut out, axis, &symbol);
        out.extend(target.to_le_bytes());
        put_proof(&mut out, &symbol.path);
    }
    Ok(bcs_response(out))
}

/// Returns the symbols of the requested source rows in all columns that this node has. Column targets are not simulated.
async fn decoding_symbols(
    State(daemon): State<Arc<Daemon>>,
    Path(IdPathParam(id)): Path<IdPathParam<BlobId>>,
    Query(query): Query<QueryPairs>,
) -> Result<Response, Refusal> {
    let mut rows: Vec<u16> =
        parse_required_values(&query, "targetSlivers", |text| text.parse().ok())?;
    parse_required_values(&query, "targetType", |text| (text == "primary").then_some(()))?;
    let blob =
        daemon.store.registered(&id).filter(|_| daemon.serves_blob(&id)).ok_or(SLIVER_NOT_FOUND)?;
    let encoding = daemon.store.encoding();
    if rows.iter().any(|row| *row >= encoding.rows()) {
        return Err(INDEX_OUT_OF_RANGE.into());
    }
    let n = encoding.n_shards();
    let available = (0..n).filter(|pair| daemon.serves_symbols(&id, *pair));
    let available = available.map(|pair| (pair, n - 1 - pair)).collect();
    let columns = drop_lost_sliver_pairs(&daemon, &id, available).await;
    if columns.is_empty() {
        rows.clear();
    }
    // BCS sorts a map by the bytes of its keys.
    rows.sort_by_key(|row| row.to_le_bytes());
    rows.dedup();
    let matrix = daemon.store.symbols(&id, &blob).await.ok_or(SLIVER_NOT_FOUND)?;
    let mut out = Vec::new();
    put_uleb128_length(&mut out, rows.len());
    for row in rows {
        out.extend(row.to_le_bytes());
        put_uleb128_length(&mut out, columns.len());
        for column in &columns {
            put_symbol(
                &mut out,
                SliverAxis::Column,
                &matrix.get(row, *column).ok_or(SLIVER_NOT_FOUND)?,
            );
        }
    }
    Ok(bcs_response(out))
}

impl Daemon {
    /// Whether this node owns the shard of a sliver pair in the current epoch and has the slivers.
    fn serves_symbols(&self, id: &BlobId, pair: u16) -> bool {
        let shard = shard_of(id, pair, self.store.encoding().n_shards());
        self.owns_shard(shard) && self.has_slivers(id, shard) == Some(true)
    }
}

/// Drops the items whose sliver pair is lost to the `dead_rows` fault. If all are, it hangs as a dead node would.
async fn drop_lost_sliver_pairs<T>(daemon: &Daemon, id: &BlobId, items: Vec<(u16, T)>) -> Vec<T> {
    let (faults, count) = (daemon.faults.lock().clone(), items.len());
    let alive = items.into_iter().filter(|(pair, _)| !faults.is_row_lost(id, (*pair).into()));
    let alive: Vec<_> = alive.map(|(_, item)| item).collect();
    if alive.is_empty() && count > 0 {
        sleep(MISSING_SLIVER_TIMEOUT).await;
    }
    alive
}

fn query_values<'a>(query: &'a QueryPairs, name: &'a str) -> impl Iterator<Item = &'a str> {
    query.iter().filter(move |(key, _)| key == name).map(|(_, value)| value.as_str())
}

/// Parses all values of a parameter that must occur at least once.
fn parse_required_values<T>(
    query: &QueryPairs,
    name: &str,
    parse: impl Fn(&str) -> Option<T>,
) -> Result<Vec<T>, Refusal> {
    let parsed: Option<Vec<T>> = query_values(query, name).map(parse).collect();
    parsed.filter(|values| !values.is_empty()).ok_or_else(bad_query)
}

fn bad_query() -> Refusal {
    (StatusCode::BAD_REQUEST, "Failed to deserialize query string").into_response().into()
}

/// Writes a symbol with the index of the sliver that it is cut from.
fn put_symbol(out: &mut Vec<u8>, axis: SliverAxis, symbol: &Symbol) {
    let (tag, source) = match axis {
        SliverAxis::Column => (0, symbol.column),
        SliverAxis::Row => (1, symbol.row),
    };
    out.push(tag);
    out.extend(source.to_le_bytes());
    put_uleb128_length(out, symbol.bytes.len());
    out.extend_from_slice(&symbol.bytes);
}

fn put_proof(out: &mut Vec<u8>, path: &[[u8; 32]]) {
    put_uleb128_length(out, path.len());
    for hash in path {
        if *hash == [0; 32] {
            out.push(0);
        } else {
            out.push(1);
            out.extend(hash);
        }
    }
}
