//! Storage node routes: the metadata of every blob, and the slivers of the node's own shards.

use std::sync::Arc;

use axum::{
    Router,
    extract::{Path, State},
    response::{IntoResponse, Response},
    routing::get,
};
use http::{StatusCode, header};
use serde::Deserialize;
use serde_json::{Value, json};
use tokio::time::sleep;
use wcdn_walrus::{BlobId, shard_of};

use super::{
    Daemon, Kind,
    answer::{Aip, Refusal, event, internal, json_response},
    path_id::IdPathParam,
    slivers::{self, MISSING_SLIVER_TIMEOUT},
};

pub(super) fn routes() -> Router<Arc<Daemon>> {
    Router::new()
        .route("/v1/blobs/{blob_id}/metadata", get(serve_metadata))
        .route("/v1/blobs/{blob_id}/status", get(serve_blob_status))
        .route("/v1/blobs/{blob_id}/slivers/{sliver_pair_index}/{sliver_type}", get(serve_sliver))
}

pub(super) fn health_route() -> Router<Arc<Daemon>> {
    Router::new().route("/v1/health", get(serve_health))
}

const ERROR_DOMAIN: &str = "storage.walrus.space";

pub(super) const METADATA_NOT_FOUND: Aip = Aip {
    status: StatusCode::NOT_FOUND,
    word: "NOT_FOUND",
    reason: "METADATA_NOT_FOUND",
    domain: ERROR_DOMAIN,
    message: "the requested metadata is unavailable",
};

pub(super) const FORBIDDEN: Aip = Aip {
    status: StatusCode::UNAVAILABLE_FOR_LEGAL_REASONS,
    word: "UNAVAILABLE_FOR_LEGAL_REASONS",
    reason: "FORBIDDEN_BLOB",
    domain: ERROR_DOMAIN,
    message: "the requested metadata is blocked",
};

pub(super) const SLIVER_NOT_FOUND: Aip = Aip {
    reason: "SLIVER_NOT_FOUND",
    message: "the requested sliver is unavailable",
    ..METADATA_NOT_FOUND
};

pub(super) const SHARD_NOT_ASSIGNED: Aip = Aip {
    status: StatusCode::BAD_REQUEST,
    word: "FAILED_PRECONDITION",
    reason: "SHARD_NOT_ASSIGNED",
    domain: ERROR_DOMAIN,
    message: "the shard is not assigned to this node",
};

pub(super) const INDEX_OUT_OF_RANGE: Aip = Aip {
    status: StatusCode::BAD_REQUEST,
    word: "INVALID_ARGUMENT",
    reason: "INDEX_OUT_OF_RANGE",
    domain: ERROR_DOMAIN,
    message: "the requested sliver index is out of range",
};

async fn serve_metadata(
    State(daemon): State<Arc<Daemon>>,
    Path(IdPathParam(id)): Path<IdPathParam<BlobId>>,
) -> Result<Response, Refusal> {
    if !daemon.serves_blob(&id) {
        return Err(METADATA_NOT_FOUND.into());
    }
    let faults = daemon.faults.lock().clone();
    let found = daemon.store.metadata(&faults.metadata_of.unwrap_or(id)).await;
    let found = found.map_err(|error| {
        tracing::warn!(
            error = &error as &dyn std::error::Error,
            "the Walrus simulator cannot hash a blob"
        );
        internal()
    })?;
    let mut metadata = found.ok_or(METADATA_NOT_FOUND)?.to_vec();
    // The leading blob ID is only the node's claim.
    metadata[..32].copy_from_slice(id.as_bytes());
    if let Some(byte) = faults.flip_bit_at.and_then(|at| metadata.get_mut(at)) {
        *byte ^= 1;
    }
    Ok(bcs_response(metadata))
}

async fn serve_blob_status(
    State(daemon): State<Arc<Daemon>>,
    Path(IdPathParam(id)): Path<IdPathParam<BlobId>>,
) -> Response {
    let deletable =
        |count: u8| json!({"count_deletable_total": count, "count_deletable_certified": count});
    let is_invalid = daemon.faults.lock().inconsistent;
    let lifetime = daemon.store.lifetimes.get(&id);
    let is_stored = lifetime.end_epoch().is_some();
    // A certified purchase takes precedence over one that is only registered.
    let permanent_until = lifetime.permanent_until.or(lifetime.bought_until);
    let status = if daemon.simulates_missing_blob(&id) || !(is_stored || permanent_until.is_some())
    {
        json!("nonexistent")
    } else if is_invalid {
        json!({"invalid": {"event": event()}})
    } else if let Some(end) = permanent_until {
        json!({"permanent": {
            "endEpoch": end,
            "isCertified": lifetime.permanent_until.is_some(),
            "statusEvent": event(),
            "deletableCounts": deletable(0),
            "initialCertifiedEpoch": lifetime.certified_epoch,
        }})
    } else {
        json!({"deletable": {
            "initialCertifiedEpoch": lifetime.certified_epoch,
            "deletableCounts": deletable(1),
        }})
    };
    success_response(&status)
}

/// The type of a sliver within a pair.
#[derive(Debug, Clone, Copy, Deserialize)]
#[serde(rename_all = "lowercase")]
enum SliverType {
    Primary,
    Secondary,
}

async fn serve_sliver(
    State(daemon): State<Arc<Daemon>>,
    Path((IdPathParam(id), pair, sliver)): Path<(IdPathParam<BlobId>, u16, SliverType)>,
) -> Result<Response, Refusal> {
    let encoding = daemon.store.encoding();
    let n = encoding.n_shards();
    if pair >= n {
        let message = format!("{}: requires 0 <= index ({pair}) < {n}", INDEX_OUT_OF_RANGE.message);
        return Err(INDEX_OUT_OF_RANGE.saying(&message).into());
    }
    if !daemon.serves_blob(&id) || daemon.faults.lock().without_slivers {
        return Err(SLIVER_NOT_FOUND.into());
    }
    let blob = daemon.store.registered(&id).ok_or(SLIVER_NOT_FOUND)?;
    let shard = shard_of(&id, pair, n);
    let Some(has_slivers) = daemon.has_slivers(&id, shard) else {
        let epoch = daemon.chain.epoch();
        let message = format!("shard {shard} is not assigned to this node in epoch {epoch}");
        return Err(SHARD_NOT_ASSIGNED.saying(&message).into());
    };
    if !has_slivers {
        return Err(SLIVER_NOT_FOUND.into());
    }
    if daemon.faults.lock().is_row_lost(&id, pair.into()) {
        // A dead node would not respond at all.
        sleep(MISSING_SLIVER_TIMEOUT).await;
        return Err(internal().into());
    }
    let sliver = match sliver {
        SliverType::Primary if pair >= encoding.rows() => {
            let symbols = daemon.store.symbols(&id, &blob).await.ok_or(SLIVER_NOT_FOUND)?;
            slivers::encode_recovery_row(encoding, &symbols, pair)
        }
        SliverType::Primary => slivers::encode_source_row(encoding, &blob, pair),
        SliverType::Secondary => slivers::encode_source_column(encoding, &blob, n - 1 - pair),
    };
    Ok(bcs_response(sliver.ok_or(SLIVER_NOT_FOUND)?))
}

async fn serve_health(State(daemon): State<Arc<Daemon>>) -> Response {
    if daemon.faults.lock().unhealthy {
        return StatusCode::SERVICE_UNAVAILABLE.into_response();
    }
    let all = 0..daemon.store.encoding().n_shards();
    let owned = all.filter(|shard| daemon.owns_shard(*shard)).count();
    success_response(&json!({
        "epoch": daemon.chain.epoch(),
        "nodeStatus": "Active",
        "eventProgress": {"persisted": 0, "pending": 0, "highestFinishedEventIndex": null},
        "shardSummary": {
            "owned": owned,
            "ownedShardStatus": {"unknown": 0, "ready": owned, "inTransfer": 0, "inRecovery": 0},
            "readOnly": 0,
        },
    }))
}

fn success_response(data: &Value) -> Response {
    json_response(StatusCode::OK, &json!({"success": {"code": 200, "data": data}}))
}

pub(super) fn bcs_response(bytes: Vec<u8>) -> Response {
    ([(header::CONTENT_TYPE, "application/octet-stream")], bytes).into_response()
}

impl Daemon {
    /// Whether a shard is assigned to this node in the current epoch.
    pub(super) fn owns_shard(&self, shard: u16) -> bool {
        matches!(self.kind, Kind::StorageNode(node) if self.chain.is_owner(node, shard))
    }

    /// Whether this node has a shard's slivers of a blob. `None` if it does not have the shard.
    pub(super) fn has_slivers(&self, id: &BlobId, shard: u16) -> Option<bool> {
        let Kind::StorageNode(node) = self.kind else { return None };
        self.chain.has_slivers(node, shard, self.store.stored_at(id)?)
    }

    /// Returns whether this node serves a blob. No node serves a blob marked invalid.
    pub(super) fn serves_blob(&self, id: &BlobId) -> bool {
        let is_invalid = self.faults.lock().inconsistent;
        !self.simulates_missing_blob(id) && !is_invalid
    }

    /// Returns whether to simulate that a blob has not reached this node yet.
    fn simulates_missing_blob(&self, id: &BlobId) -> bool {
        let first = self.faults.lock().missing_first;
        if first == 0 {
            return false;
        }
        let mut missed = self.missed.lock();
        let count = missed.entry(*id).or_default();
        let is_missing = *count < first;
        *count += u64::from(is_missing);
        is_missing
    }
}
