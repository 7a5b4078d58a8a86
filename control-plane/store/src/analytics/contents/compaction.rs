//! Compaction of the content and name rows of past hours. The top entries of each region and vault are kept.

use std::collections::BTreeMap;

use crate::{
    Commit, Store, StoreError, Tx,
    analytics::{
        TrafficWatermarks,
        buckets::{BucketKey, BucketSize, RecentTrafficTable, TrafficDimension},
        rows,
        top_lists::{ContentTraffic, TopList},
    },
    db::{row::from_row, statement, statement::Statement},
    jobs::FencingToken,
    number, sql,
};

/// Grace period for node reports about an hour that has ended.
const REPORT_GRACE_MS: u64 = 10 * 60_000;

/// Number of uncompacted rows that triggers an early compaction.
const MAX_UNCOMPACTED_ROWS: i64 = 500_000;

/// Batch sizes for reading and deleting rows.
const READ_BATCH_SIZE: i64 = 10_000;
const DELETE_BATCH_SIZE: i64 = 5_000;

/// Number of entries kept: this many by requests, plus this many by bytes. The current day keeps more, because later
/// traffic can change the ranking.
const TOP_ENTRIES_PER_REGION: usize = 500;
const TOP_ENTRIES_FOR_CURRENT_DAY: usize = 2_500;
const TOP_ENTRIES_PER_VAULT: usize = 20;

/// Maximum number of entries buffered for one row before the list is trimmed.
const MAX_BUFFERED_ENTRIES: usize = 20_000;

from_row! {
    struct Row {
        batch: i64,
        hour: i64,
        region: String,
        content: Vec<u8>,
        vault: String,
        requests: i64,
        bytes: i64,
    }
}

/// A row's sort key: batch, hour, region and content.
type SortKey = (i64, i64, String, Vec<u8>);

/// The entries of closed batches, grouped by destination row.
#[derive(Debug, Default)]
struct ClosedBatchTopLists(BTreeMap<BucketKey, TopList>);

impl Store {
    /// Compacts the top entries of past hours, and deletes the rest.
    pub async fn compact_contents(
        &self,
        now_ms: u64,
        fence: FencingToken,
    ) -> Result<(), StoreError> {
        let TrafficWatermarks { open_ms, compacted_ms, .. } =
            self.close_finished_traffic_batches(now_ms, fence).await?;
        if compacted_ms < open_ms {
            let closed = self.read_closed_batches(compacted_ms, open_ms).await?;
            let _guard = self.traffic.write_lock.lock().await;
            self.write_compacted(closed, open_ms, fence).await?;
        }
        for table in RecentTrafficTable::ALL {
            while self.delete_compacted(table, fence).await? {}
        }
        Ok(())
    }

    /// Closes the batches whose hour has ended.
    async fn close_finished_traffic_batches(
        &self,
        now_ms: u64,
        fence: FencingToken,
    ) -> Result<TrafficWatermarks, StoreError> {
        let count: i64 = sqlx::query_scalar(
            "SELECT COUNT(*) FROM (SELECT hour FROM traffic_contents \
             WHERE batch >= (SELECT open_ms FROM traffic_head) UNION ALL \
             SELECT hour FROM traffic_vault_contents \
             WHERE batch >= (SELECT open_ms FROM traffic_head) UNION ALL \
             SELECT hour FROM traffic_names \
             WHERE batch >= (SELECT open_ms FROM traffic_head) LIMIT $1) young",
        )
        .bind(MAX_UNCOMPACTED_ROWS)
        .fetch_one(&self.readers)
        .await?;
        let cutoff_ms = match count < MAX_UNCOMPACTED_ROWS {
            true => BucketSize::Hour.bucket_start(now_ms.saturating_sub(REPORT_GRACE_MS)),
            false => now_ms,
        };
        let _guard = self.traffic.write_lock.lock().await;
        self.transaction(None, |mut tx| async {
            let head = TrafficWatermarks::lock(&mut tx).await?;
            fence.hold(&mut tx).await?;
            let open_ms = cutoff_ms.max(head.open_ms);
            sqlx::query("UPDATE traffic_head SET open_ms = $1")
                .bind(sql(open_ms))
                .execute(&mut *tx)
                .await?;
            Ok(Commit(tx, TrafficWatermarks { open_ms, ..head }))
        })
        .await
    }

    /// Reads the closed batches, which are immutable.
    async fn read_closed_batches(
        &self,
        compacted_ms: u64,
        open_ms: u64,
    ) -> Result<ClosedBatchTopLists, StoreError> {
        let mut closed = ClosedBatchTopLists::default();
        for table in RecentTrafficTable::ALL {
            let mut last = ((sql(compacted_ms), -1_i64, String::new(), Vec::new()), String::new());
            loop {
                let mut readers = self.readers.acquire().await?;
                let mut select = Statement::new(
                    &readers,
                    "SELECT batch, hour, region, content, vault, requests, bytes FROM ",
                );
                select.push(table.name()).push(" WHERE (batch, hour, region, content, vault) > ");
                select.rows([last], |row, (sort_key, vault)| {
                    bind_sort_key(row, sort_key);
                    row.bind(vault);
                });
                select.push(" AND batch < ").bind(sql(open_ms));
                select
                    .push(" ORDER BY batch, hour, region, content, vault LIMIT ")
                    .bind(READ_BATCH_SIZE);
                let rows: Vec<Row> = select.build_as().fetch_all(&mut *readers).await?;
                let Some(row) = rows.last() else { break };
                last = (
                    (row.batch, row.hour, row.region.clone(), row.content.clone()),
                    row.vault.clone(),
                );
                rows.into_iter().for_each(|row| closed.add_row(table, row));
            }
        }
        closed.roll_up_hours_into_days();
        Ok(closed)
    }

    async fn write_compacted(
        &self,
        ClosedBatchTopLists(additions): ClosedBatchTopLists,
        open_ms: u64,
        fence: FencingToken,
    ) -> Result<(), StoreError> {
        let (keys, additions): (Vec<BucketKey>, Vec<TopList>) = additions.into_iter().unzip();
        self.transaction(None, |mut tx| async {
            TrafficWatermarks::lock(&mut tx).await?;
            fence.hold(&mut tx).await?;
            let mut all: Vec<TopList> = rows::read_rows(&mut tx, &keys).await?;
            for ((key, top_list), additions) in keys.iter().zip(&mut all).zip(&additions) {
                top_list.add(additions.contents.iter().cloned());
                top_list.keep_top(match (key.subject, key.step) {
                    (TrafficDimension::VaultContents | TrafficDimension::VaultNames, _) => {
                        TOP_ENTRIES_PER_VAULT
                    }
                    (_, BucketSize::Day) => TOP_ENTRIES_FOR_CURRENT_DAY,
                    _ => TOP_ENTRIES_PER_REGION,
                });
            }
            rows::upsert_rows(&mut tx, &keys, &all).await?;
            sqlx::query("UPDATE traffic_head SET packed_ms = $1")
                .bind(sql(open_ms))
                .execute(&mut *tx)
                .await?;
            Ok(Commit(tx, ()))
        })
        .await
    }

    /// Deletes one batch of compacted rows. Returns whether more may remain.
    async fn delete_compacted(
        &self,
        table: RecentTrafficTable,
        fence: FencingToken,
    ) -> Result<bool, StoreError> {
        self.transaction(fence, |mut tx| async {
            let mut select = Statement::new(&tx, "SELECT batch, hour, region, content FROM ");
            select.push(table.name()).push(" WHERE batch < (SELECT packed_ms FROM traffic_head)");
            select
                .push(" ORDER BY batch, hour, region, content LIMIT 1 OFFSET ")
                .bind(DELETE_BATCH_SIZE);
            let next: Option<SortKey> = select.build_as().fetch_optional(&mut *tx).await?;
            let has_more = next.is_some();
            let mut delete = Statement::new(&tx, "DELETE FROM ");
            delete.push(table.name());
            match next {
                Some(next) => delete
                    .push(" WHERE (batch, hour, region, content) <= ")
                    .rows([next], bind_sort_key),
                None => delete.push(" WHERE batch < (SELECT packed_ms FROM traffic_head)"),
            };
            delete.build().execute(&mut *tx).await?;
            Ok(Commit(tx, has_more))
        })
        .await
    }
}

/// Trims a finished day to its top contents and names.
pub(in crate::analytics) async fn trim_finished_day(
    tx: &mut Tx,
    day_ms: u64,
) -> Result<(), StoreError> {
    let (mut keys, mut all) = (Vec::new(), Vec::new());
    for subject in TrafficDimension::REGION_TOP_LISTS {
        let day = rows::TrafficFilter::all(subject, BucketSize::Day, day_ms, day_ms + 1);
        for mut row in rows::query_time_range::<TopList>(tx, &day).await? {
            row.counters.keep_top(TOP_ENTRIES_PER_REGION);
            keys.push(row_key(BucketSize::Day, subject, day_ms, row.name));
            all.push(row.counters);
        }
    }
    rows::upsert_rows(tx, &keys, &all).await
}

fn bind_sort_key(row: &mut statement::Row<'_>, (batch, hour, region, content): SortKey) {
    row.bind(batch).bind(hour).bind(region).bind(content);
}

impl ClosedBatchTopLists {
    fn add_row(&mut self, table: RecentTrafficTable, row: Row) {
        let subject = table.compacted_dimension();
        let Row { hour, region, content, vault, requests, bytes, .. } = row;
        let (hour, requests, bytes) = (number(hour), number(requests), number(bytes));
        let url_vault =
            if table == RecentTrafficTable::VaultContents { vault.clone() } else { String::new() };
        let traffic = ContentTraffic { content, requests, bytes, vault: url_vault };
        if !vault.is_empty() {
            self.push_entry(
                row_key(BucketSize::Day, subject.to_vault_top_list(), hour, vault),
                traffic.clone(),
            );
        }
        self.push_entry(row_key(BucketSize::Hour, subject, hour, region), traffic);
    }

    fn push_entry(&mut self, key: BucketKey, traffic: ContentTraffic) {
        let top_list = self.0.entry(key).or_default();
        top_list.contents.push(traffic);
        if top_list.contents.len() > MAX_BUFFERED_ENTRIES {
            top_list.add([]);
            top_list.keep_top(TOP_ENTRIES_FOR_CURRENT_DAY);
        }
    }

    /// Adds each region's hourly entries to their day.
    fn roll_up_hours_into_days(&mut self) {
        let mut days = BTreeMap::<BucketKey, TopList>::new();
        for (hour, top_list) in &self.0 {
            if hour.step == BucketSize::Hour {
                let day = row_key(BucketSize::Day, hour.subject, hour.at_ms, hour.name.clone());
                days.entry(day).or_default().add(top_list.contents.iter().cloned());
            }
        }
        self.0.extend(days);
    }
}

fn row_key(step: BucketSize, subject: TrafficDimension, at_ms: u64, name: String) -> BucketKey {
    BucketKey { step, subject, at_ms: step.bucket_start(at_ms), name, owner: String::new() }
}
