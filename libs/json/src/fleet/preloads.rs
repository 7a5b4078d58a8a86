//! JSON types for preloads.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use wcdn_proto::pb::admin::v1 as admin;

use crate::time;

/// Blobs to load into the cache before viewers request them.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct NewPreload {
    /// Walrus IDs of the content to preload, up to 10,000.
    #[schema(example = json!(["AGWKSVxMdoyCHdYpfXRyCPHoE2zdwqTE5-_h4FxKKlc"]))]
    pub ids: Vec<String>,
    /// Regions to preload the blobs in. Default: all regions.
    #[serde(default)]
    #[schema(example = json!(["eu-west"]))]
    pub regions: Vec<String>,
}

/// The progress of a preload.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct Preload {
    #[schema(example = "pre_01jd8m5x2q9v7k3w4r6t8y0z1a")]
    pub id: String,
    #[schema(format = DateTime)]
    pub begun_at: Option<String>,
    pub regions: Vec<PreloadedRegion>,
    /// Whether the preload has finished in every region, even if some blobs failed to load.
    pub settled: bool,
    /// Up to 100 of the blobs that failed to load.
    pub failures: Vec<PreloadFailure>,
}

/// The progress of a preload in one region.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct PreloadedRegion {
    region: String,
    wanted: u32,
    done: u32,
    failed: u32,
    bytes: u64,
}

/// A blob that could not be preloaded.
#[derive(Debug, Serialize, ToSchema)]
pub struct PreloadFailure {
    id: String,
    region: String,
    reason: String,
}

impl From<admin::PreloadJob> for Preload {
    fn from(job: admin::PreloadJob) -> Self {
        let region = |it: admin::PreloadedRegion| PreloadedRegion {
            region: it.region,
            wanted: it.wanted,
            done: it.done,
            failed: it.failed,
            bytes: it.bytes,
        };
        let failure = |it: admin::PreloadFailure| PreloadFailure {
            id: it.id,
            region: it.region,
            reason: it.reason,
        };
        Self {
            id: job.id,
            begun_at: time(job.begun_at_ms),
            regions: job.regions.into_iter().map(region).collect(),
            settled: job.settled,
            failures: job.failures.into_iter().map(failure).collect(),
        }
    }
}
