//! Traffic analytics over time: reports from nodes, each counted once, and the activity of the control planes.
//!
//! One row holds the counters of one subject for one time bucket. New data is added to its minute, hour and day
//! together, so there is no later rollup and late data lands in the right bucket. Rows are updated by
//! read-modify-write, so every writer locks the `traffic_head` row first.
//!
//! Estimated size for 100 nodes in 10 regions, 1,000 vaults and 1,000,000 distinct contents a day, with default
//! retention:
//!
//! | rows | count | kB each | total |
//! |---|---|---|---|
//! | minutes of regions and nodes, 2 days | 317,000 | 0.4 | 130 MB |
//! | their hours, 90 days | 238,000 | 0.9 | 210 MB |
//! | their days, 2 years | 80,000 | 1.1 | 90 MB |
//! | days of vaults, 2 years | 730,000 | 0.15 | 110 MB |
//! | top content of regions, by day for 2 years | 7,300 | 46 | 340 MB |
//! | top content of vaults, by day for 90 days | 90,000 | up to 2 | 100 MB |
//! | referrers and failing paths of vaults, by hour for 2 days and by day for 90 | 138,000 | 2, at most 35 | 280 MB |
//! | content of recent hours | at most 500,000 before compaction | 0.2 | 100 MB |
//!
//! That is about 1.4 GB, or 1.9 GB if all requests use named URLs, because names take as much space as contents. Each
//! node reports every ten seconds. Up to 16 reports share one transaction: a few hundred counter rows, and at most
//! 2,000 rows per region each for contents and names. Rows are written a thousand at a time: roughly 100,000 a second
//! on SQLite, and 30,000 on PostgreSQL.

mod activity;
mod buckets;
mod contents;
mod days;
mod ingest;
mod owners;
mod rows;
mod samples;
mod tally;
mod top_lists;
pub(crate) mod usage;
mod vaults;
pub mod viewers;

pub(crate) use self::activity::{record_api_calls, record_cost, record_purchase, record_uploads};
pub use self::{
    buckets::{BucketSize, TrafficDimension},
    days::retention_ms,
    ingest::{IntervalTraffic, NodeTrafficReport},
    owners::ContentAttribution,
    rows::{TrafficFilter, TrafficRow, sum_by_time},
    samples::SampledCount,
    tally::BucketCounters,
    top_lists::{ContentTraffic, sum_by_content},
    vaults::PendingAlias,
    viewers::is_sketch,
};
use crate::{StoreError, Tx, number};

/// The in-process lock for traffic writes, and the node reports queued behind it. Writers wait here instead of holding
/// a connection.
#[derive(Debug, Default)]
pub(crate) struct TrafficWriteQueue {
    write_lock: tokio::sync::Mutex<()>,
    pending: parking_lot::Mutex<Vec<ingest::QueuedReport>>,
    /// Traffic that this control plane has served itself and not saved yet.
    served: parking_lot::Mutex<usage::UsageByVault>,
}

/// Progress of compaction and daily reporting.
#[derive(Debug, Clone, Copy)]
struct TrafficWatermarks {
    /// Content batches before this time are closed to new data.
    open_ms: u64,
    /// Batches before this time are compacted.
    compacted_ms: u64,
    /// The last day that has a daily report.
    day_ms: u64,
}

impl TrafficWatermarks {
    /// Reads the watermarks, and locks out the traffic writes of all other control planes until the transaction ends. The caller
    /// must hold the in-process lock.
    async fn lock(tx: &mut Tx) -> Result<Self, StoreError> {
        let (open, compacted, day): (i64, i64, i64) = sqlx::query_as(
            "INSERT INTO traffic_head (one, open_ms, packed_ms, day_ms) VALUES (1, 0, 0, 0) \
             ON CONFLICT (one) DO UPDATE SET one = excluded.one \
             RETURNING open_ms, packed_ms, day_ms",
        )
        .fetch_one(&mut **tx)
        .await?;
        let (open_ms, compacted_ms, day_ms) = (number(open), number(compacted), number(day));
        Ok(Self { open_ms, compacted_ms, day_ms })
    }
}

#[cfg(test)]
pub mod tests;
