//! Updating and querying analytics rows.

use std::collections::BTreeMap;

use prost::Message;
use sqlx::AnyConnection;
use wcdn_proto::pb::admin::v1::Figures;

use super::{
    buckets::{BucketKey, BucketSize, TrafficDimension},
    samples::{self, TOP_SAMPLES_PER_VAULT},
    tally::BucketCounters,
};
use crate::{
    ROWS, Store, StoreError, Tx,
    db::{row::from_row, statement::Statement},
    number, sql,
    vaults::{model::VaultScope, restrict_to_scope},
};

const CORRUPT_ANALYTICS_ERROR: StoreError = StoreError::Damaged { what: "analytics" };

/// Pending increments, by row.
#[derive(Debug, Default)]
pub(super) struct PendingBucketIncrements(BTreeMap<BucketKey, BucketCounters>);

/// A filter for analytics rows.
#[derive(Debug, Clone)]
pub struct TrafficFilter {
    pub subject: TrafficDimension,
    pub step: BucketSize,
    /// Selects the buckets that start in `from_ms..until_ms`.
    pub from_ms: u64,
    pub until_ms: u64,
    /// Selects only the subject with this name, if set.
    pub name: Option<String>,
    /// Selects only rows with this owner, if set.
    pub owner: Option<String>,
    /// Selects only the vaults that the caller may access.
    pub scope: VaultScope,
}

/// The counters of one subject in one time bucket.
#[derive(Debug)]
pub struct TrafficRow<T> {
    pub at_ms: u64,
    pub name: String,
    pub owner: String,
    pub counters: T,
}

from_row! {
    struct Row {
        at_ms: i64,
        name: String,
        owner: String,
        figures: Vec<u8>,
    }
}

impl PendingBucketIncrements {
    /// Adds activity at `at_ms` to every bucket size that is stored for the subject.
    pub(super) fn add_activity(
        &mut self,
        subject: TrafficDimension,
        (name, owner): (&str, &str),
        at_ms: u64,
        tally: &BucketCounters,
    ) {
        for step in subject.bucket_sizes().iter().copied() {
            let (name, owner) = (name.to_owned(), owner.to_owned());
            let key = BucketKey { step, subject, at_ms: step.bucket_start(at_ms), name, owner };
            self.0.entry(key).or_default().add(&tally.counters_to_store(step, subject));
        }
    }

    /// Adds the increments to the stored rows. The transaction must hold the traffic write lock.
    pub(super) async fn apply_to_store(self, tx: &mut Tx) -> Result<(), StoreError> {
        let (keys, increments): (Vec<BucketKey>, Vec<BucketCounters>) = self.0.into_iter().unzip();
        let mut sums: Vec<BucketCounters> = read_rows(tx, &keys).await?;
        for ((key, sum), increment) in keys.iter().zip(&mut sums).zip(&increments) {
            sum.add(increment);
            if key.subject == TrafficDimension::VaultSamples {
                samples::trim(&mut sum.samples, TOP_SAMPLES_PER_VAULT);
            }
        }
        upsert_rows(tx, &keys, &sums).await
    }
}

impl TrafficFilter {
    /// Selects all rows of one subject kind and bucket size in a time range.
    pub fn all(subject: TrafficDimension, step: BucketSize, from_ms: u64, until_ms: u64) -> Self {
        let (name, owner, scope) = (None, None, VaultScope::All);
        Self { subject, step, from_ms, until_ms, name, owner, scope }
    }
}

impl Store {
    /// Returns the matching rows in time order.
    pub async fn traffic_rows<T: Message + Default>(
        &self,
        filter: &TrafficFilter,
    ) -> Result<Vec<TrafficRow<T>>, StoreError> {
        query_time_range(&mut *self.readers.acquire().await?, filter).await
    }

    /// Returns whether a subject has any analytics. Checks the daily rows, which are kept longest and start with the
    /// first record.
    pub async fn has_traffic(
        &self,
        subject: TrafficDimension,
        name: &str,
    ) -> Result<bool, StoreError> {
        let day: Option<i64> = sqlx::query_scalar(
            "SELECT at_ms FROM traffic WHERE step = $1 AND subject = $2 AND name = $3 LIMIT 1",
        )
        .bind(BucketSize::Day.db_code())
        .bind(subject.db_code())
        .bind(name)
        .fetch_optional(&self.readers)
        .await?;
        Ok(day.is_some())
    }

    /// Returns the totals of each hour that starts in a time range, for the whole network, one region or one node.
    pub async fn hourly_totals(
        &self,
        from_ms: u64,
        until_ms: u64,
        region: Option<&str>,
        node: Option<&str>,
    ) -> Result<Vec<(u64, Figures)>, StoreError> {
        let subject =
            if node.is_some() { TrafficDimension::Node } else { TrafficDimension::Region };
        let all = TrafficFilter::all(subject, BucketSize::Hour, from_ms, until_ms);
        let name = node.or(region).map(str::to_owned);
        let owner = region.filter(|_| node.is_some()).map(str::to_owned);
        let hours = sum_by_time(self.traffic_rows(&TrafficFilter { name, owner, ..all }).await?);
        Ok(hours.into_iter().map(|(at_ms, tally)| (at_ms, tally.to_metrics())).collect())
    }
}

/// Sums the rows of all subjects per time bucket.
pub fn sum_by_time(rows: Vec<TrafficRow<BucketCounters>>) -> BTreeMap<u64, BucketCounters> {
    let mut sums: BTreeMap<u64, BucketCounters> = BTreeMap::new();
    for row in rows {
        sums.entry(row.at_ms).or_default().add(&row.counters);
    }
    sums
}

/// Reads the rows with these keys, in the same order. A missing row yields the default value.
pub(super) async fn read_rows<T: Message + Default>(
    connection: &mut AnyConnection,
    keys: &[BucketKey],
) -> Result<Vec<T>, StoreError> {
    let mut found: Vec<T> = keys.iter().map(|_| T::default()).collect();
    for (keys, found) in keys.chunks(ROWS).zip(found.chunks_mut(ROWS)) {
        let mut select = Statement::new(
            connection,
            "WITH asked (nth, step, subject, at_ms, name, owner) AS (VALUES ",
        );
        select.rows((0_i64..).zip(keys), |row, (index, key)| {
            row.bind(index);
            key.bind(row);
        });
        select.push(
            ") SELECT a.nth, t.figures FROM asked a JOIN traffic t ON t.step = a.step \
             AND t.subject = a.subject AND t.at_ms = a.at_ms AND t.name = a.name \
             AND t.owner = a.owner",
        );
        let rows: Vec<(i64, Vec<u8>)> = select.build_as().fetch_all(&mut *connection).await?;
        for (index, encoded) in rows {
            let key = usize::try_from(index).ok().and_then(|index| found.get_mut(index));
            *key.ok_or(CORRUPT_ANALYTICS_ERROR)? = decode_message(&encoded)?;
        }
    }
    Ok(found)
}

/// Inserts or replaces the rows with these keys.
pub(super) async fn upsert_rows<T: Message>(
    tx: &mut Tx,
    keys: &[BucketKey],
    counters: &[T],
) -> Result<(), StoreError> {
    for (keys, counters) in keys.chunks(ROWS).zip(counters.chunks(ROWS)) {
        let mut upsert = Statement::new(
            tx,
            "INSERT INTO traffic (step, subject, at_ms, name, owner, figures) VALUES ",
        );
        upsert.rows(keys.iter().zip(counters), |row, (key, counters)| {
            key.bind(row);
            row.bind(counters.encode_to_vec());
        });
        upsert.push(
            " ON CONFLICT (step, subject, at_ms, name, owner) DO UPDATE SET figures = excluded.figures",
        );
        upsert.build().execute(&mut **tx).await?;
    }
    Ok(())
}

/// Returns the rows that match a query, in time order.
pub(super) async fn query_time_range<T: Message + Default>(
    connection: &mut AnyConnection,
    filter: &TrafficFilter,
) -> Result<Vec<TrafficRow<T>>, StoreError> {
    let mut select =
        Statement::new(connection, "SELECT at_ms, name, owner, figures FROM traffic WHERE step = ");
    select.bind(filter.step.db_code()).push(" AND subject = ").bind(filter.subject.db_code());
    select.push(" AND at_ms >= ").bind(sql(filter.from_ms));
    select.push(" AND at_ms < ").bind(sql(filter.until_ms));
    if let Some(name) = &filter.name {
        select.push(" AND name = ").bind(name);
    }
    if let Some(owner) = &filter.owner {
        select.push(" AND owner = ").bind(owner);
    }
    match &filter.scope {
        VaultScope::All => {}
        // Top lists belong to the vault's current owner.
        scope if filter.subject.is_vault_top_list() => filter_by_scope(&mut select, "name", scope),
        VaultScope::Only { owners, vaults } => {
            select.push(" AND (1 = 0");
            if !owners.is_empty() {
                select.push(" OR owner IN ").list(owners);
            }
            if !vaults.is_empty() {
                select.push(" OR name IN ").list(vaults.iter().map(ToString::to_string));
            }
            select.push(")");
        }
    }
    select.push(" ORDER BY at_ms, name, owner");
    let rows: Vec<Row> = select.build_as().fetch_all(connection).await?;
    let to_row = |Row { at_ms, name, owner, figures }| {
        Ok(TrafficRow { at_ms: number(at_ms), name, owner, counters: decode_message(&figures)? })
    };
    rows.into_iter().map(to_row).collect()
}

/// Appends a condition that `column` is the ID of a vault within `scope`.
pub(super) fn filter_by_scope(select: &mut Statement, column: &'static str, scope: &VaultScope) {
    select.push(" AND ").push(column).push(" IN (SELECT v.id FROM vaults v WHERE 1 = 1");
    restrict_to_scope(select, scope);
    select.push(")");
}

fn decode_message<T: Message + Default>(bytes: &[u8]) -> Result<T, StoreError> {
    T::decode(bytes).map_err(|_| CORRUPT_ANALYTICS_ERROR)
}
