//! The most requested content. In a recent hour each content has its own row; later the top entries are compacted into
//! one. Requests by file name work the same way, in a separate table.
//!
//! Each row belongs to a batch: that of its hour or, if that is closed, the open one. A closed batch is immutable, so
//! its rows are read without a lock, compacted in one short transaction, and deleted in small steps.

mod compaction;

use std::collections::BTreeMap;

pub(super) use self::compaction::trim_finished_day;
use super::{
    buckets::RecentTrafficTable,
    rows::{self, TrafficFilter, TrafficRow},
    tally::BucketCounters,
    top_lists::{ContentTraffic, TopList},
};
use crate::{ROWS, Store, StoreError, Tx, db::statement::Statement, number, sql};

/// Limit on a region's rows per write: this many by requests, plus this many by bytes.
const MAX_ROWS_PER_REGION: usize = 1_000;

/// Maximum number of uncompacted contents that a query reads.
const MAX_QUERIED_ROWS: i64 = 2_000;

/// Reported traffic per content and per name, grouped by hour and region.
#[derive(Debug, Default)]
pub(super) struct RecentTraffic(BTreeMap<(RecentTrafficTable, u64, String), HourlyContentTraffic>);

/// Requests and bytes of one hour, by content and vault.
type HourlyContentTraffic = BTreeMap<(Vec<u8>, String), (u64, u64)>;

impl RecentTraffic {
    /// Adds to a row. Except in [`RecentTrafficTable::VaultContents`], a content must have the same vault in every call.
    pub(super) fn add_counts(
        &mut self,
        table: RecentTrafficTable,
        (hour, region): (u64, &str),
        traffic: &ContentTraffic,
        vault: &str,
    ) {
        let rows = self.0.entry((table, hour, region.to_owned())).or_default();
        let sum = rows.entry((traffic.content.clone(), vault.to_owned())).or_default();
        *sum = (sum.0.saturating_add(traffic.requests), sum.1.saturating_add(traffic.bytes));
    }
}

/// Adds reported traffic to the uncompacted rows.
pub(super) async fn write_recent_traffic(
    tx: &mut Tx,
    RecentTraffic(hours): RecentTraffic,
    open_ms: u64,
) -> Result<(), StoreError> {
    for ((table, hour, region), rows) in hours {
        let traffic = |((content, vault), (requests, bytes))| ContentTraffic {
            content,
            requests,
            bytes,
            vault,
        };
        let mut top_list = TopList { contents: rows.into_iter().map(traffic).collect() };
        top_list.keep_top(MAX_ROWS_PER_REGION);
        for contents in top_list.contents.chunks(ROWS) {
            let mut upsert = Statement::new(tx, "INSERT INTO ");
            upsert.push(table.name());
            upsert.push(" AS young (batch, hour, region, content, vault, requests, bytes) VALUES ");
            upsert.rows(contents, |row, ContentTraffic { content, requests, bytes, vault }| {
                row.bind(sql(hour.max(open_ms)))
                    .bind(sql(hour))
                    .bind(&region)
                    .bind(content.clone())
                    .bind(vault)
                    .bind(sql(*requests))
                    .bind(sql(*bytes));
            });
            upsert.push(match table {
                RecentTrafficTable::VaultContents => {
                    " ON CONFLICT (batch, hour, region, content, vault)"
                }
                RecentTrafficTable::Contents | RecentTrafficTable::Names => {
                    " ON CONFLICT (batch, hour, region, content)"
                }
            });
            upsert.push(
                " DO UPDATE SET vault = excluded.vault, requests = young.requests + excluded.requests, \
                 bytes = young.bytes + excluded.bytes",
            );
            upsert.build().execute(&mut **tx).await?;
        }
    }
    Ok(())
}

impl Store {
    /// Returns the traffic of the most requested contents or file names, unordered.
    pub async fn top_contents(
        &self,
        filter: &TrafficFilter,
        by_bytes: bool,
    ) -> Result<Vec<ContentTraffic>, StoreError> {
        let mut tx = self.read_at_once().await?;
        let compacted = rows::query_time_range::<TopList>(&mut tx, filter).await?;
        let mut select = Statement::new(
            &tx,
            "SELECT content, CAST(SUM(requests) AS BIGINT), CAST(SUM(bytes) AS BIGINT), named FROM ",
        );
        push_uncompacted_rows_subquery(&mut select, filter);
        select.push(" GROUP BY content, named ORDER BY ").push(if by_bytes { "3" } else { "2" });
        select.push(" DESC LIMIT ").bind(MAX_QUERIED_ROWS);
        let recent: Vec<(Vec<u8>, i64, i64, String)> =
            select.build_as().fetch_all(&mut *tx).await?;
        tx.rollback().await?;
        let traffic = |(content, requests, bytes, vault)| ContentTraffic {
            content,
            vault,
            requests: number(requests),
            bytes: number(bytes),
        };
        let mut all = TopList::default();
        let compacted = compacted.into_iter().flat_map(|row| row.counters.contents);
        all.add(compacted.chain(recent.into_iter().map(traffic)));
        Ok(all.contents)
    }

    /// Returns one content's traffic per time bucket, for the buckets in which it was among the top entries.
    pub async fn content_time_series(
        &self,
        filter: &TrafficFilter,
        content: &[u8],
    ) -> Result<BTreeMap<u64, BucketCounters>, StoreError> {
        let mut tx = self.read_at_once().await?;
        let compacted = rows::query_time_range::<TopList>(&mut tx, filter).await?;
        let mut select = Statement::new(
            &tx,
            "SELECT hour, CAST(SUM(requests) AS BIGINT), CAST(SUM(bytes) AS BIGINT) FROM ",
        );
        push_uncompacted_rows_subquery(&mut select, filter);
        select.push(" WHERE content = ").bind(content.to_vec()).push(" GROUP BY hour");
        let recent: Vec<(i64, i64, i64)> = select.build_as().fetch_all(&mut *tx).await?;
        tx.rollback().await?;
        let from_row = |row: TrafficRow<TopList>| {
            let found =
                row.counters.contents.into_iter().find(|traffic| traffic.content == content);
            found.map(|traffic| (row.at_ms, traffic.requests, traffic.bytes))
        };
        let compacted = compacted.into_iter().filter_map(from_row);
        let recent = recent.into_iter().map(|(hour, requests, bytes)| {
            (filter.step.bucket_start(number(hour)), number(requests), number(bytes))
        });
        let mut sums: BTreeMap<u64, BucketCounters> = BTreeMap::new();
        for (at_ms, requests, bytes) in compacted.chain(recent) {
            let traffic = BucketCounters { requests, bytes, ..BucketCounters::default() };
            sums.entry(at_ms).or_default().add(&traffic);
        }
        Ok(sums)
    }
}

/// Appends a subquery for the rows that are not compacted yet. Its column `named` is the vault in the URL, if there was
/// one.
fn push_uncompacted_rows_subquery(select: &mut Statement, filter: &TrafficFilter) {
    for (n, table) in filter.subject.recent_tables().iter().enumerate() {
        select.push(if n == 0 { "(" } else { " UNION ALL " });
        select.push("SELECT hour, content, requests, bytes, ");
        select.push(if *table == RecentTrafficTable::VaultContents { "vault" } else { "''" });
        select.push(" AS named FROM ").push(table.name());
        select.push(" WHERE batch >= (SELECT packed_ms FROM traffic_head) AND hour >= ");
        select.bind(sql(filter.from_ms)).push(" AND hour < ").bind(sql(filter.until_ms));
        if let Some(region) = &filter.name {
            select.push(" AND region = ").bind(region);
        }
        if filter.subject.is_vault_top_list() {
            rows::filter_by_scope(select, "vault", &filter.scope);
        }
    }
    select.push(") young");
}
