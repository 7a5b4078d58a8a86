//! JSON type for the status of an edge's disk cache.

use serde::Serialize;
use utoipa::ToSchema;
use wcdn_proto::pb::edge::v1 as edge;

use crate::some;

/// The status of an edge's disk cache.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub(crate) struct DiskCache {
    /// State of the disk cache. The edge serves without the disk unless it is `ready`.
    ///
    /// - `loading`: the edge is reading the index from the disk.
    /// - `ready`: the edge reads from and writes to the disk.
    /// - `locked`: another process is using the cache file.
    /// - `failing`: the disk is full, hangs or returns errors. The edge retries in the background.
    state: String,
    /// Reason why the disk cache is failing.
    error: Option<String>,
    capacity_bytes: u64,
    used_bytes: u64,
}

impl From<edge::DiskCacheStatus> for DiskCache {
    fn from(status: edge::DiskCacheStatus) -> Self {
        let edge::DiskCacheStatus { state, error, capacity_bytes, used_bytes } = status;
        Self { state, error: some(error), capacity_bytes, used_bytes }
    }
}
