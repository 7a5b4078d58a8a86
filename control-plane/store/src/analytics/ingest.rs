//! Ingestion of traffic reports from nodes. Each record is counted exactly once.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use tokio::sync::oneshot::{self, error::TryRecvError};
use wcdn_proto::{KeyId, NodeId, Region};

use super::{
    TrafficWatermarks,
    buckets::{BucketSize, RecentTrafficTable, TrafficDimension},
    contents::{self, RecentTraffic},
    owners::ContentAttribution,
    rows::PendingBucketIncrements,
    samples::SampledCount,
    tally::BucketCounters,
    top_lists::ContentTraffic,
};
use crate::{Commit, Store, StoreError, Tx, number, sql};

/// Limits on the reports, and on their content entries, in one transaction. Other writers wait during it, and a larger
/// batch would make all its reports time out and be resent.
const MAX_BATCH_REPORTS: usize = 16;
const MAX_CONTENT_ENTRIES_PER_BATCH: usize = 50_000;

/// A validated traffic report from a node.
#[derive(Debug, Clone)]
pub struct NodeTrafficReport {
    pub node: NodeId,
    pub region: Region,
    /// Identifies this sequence of record numbers. A node that loses its state starts a new one.
    pub series: u64,
    /// The records, in ascending order of number.
    pub records: Vec<IntervalTraffic>,
}

/// A node's traffic in one interval, which lies within a single minute.
#[derive(Debug, Clone)]
pub struct IntervalTraffic {
    pub number: u64,
    /// The time that the traffic is attributed to.
    pub at_ms: u64,
    pub until_ms: u64,
    /// Whether the node reported an implausible time.
    pub is_clock_skewed: bool,
    pub tally: BucketCounters,
    /// An entry without a content stands for many contents of its vault.
    pub contents: Vec<ContentTraffic>,
    /// Whether `contents` has the vault of each request by name. Older edges do not report it.
    pub has_vaults: bool,
    /// The part of that traffic that was requested by name, per file.
    pub names: Vec<ContentTraffic>,
    /// Traffic per API key that viewers presented.
    pub keys: Vec<(KeyId, BucketCounters)>,
    /// Referrers, countries, statuses and failing paths, by vault ID.
    pub vault_samples: BTreeMap<String, Vec<SampledCount>>,
}

/// The acknowledgement of a node's report.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ReportAck {
    /// The number of the last stored record.
    pub number: u64,
    /// Whether the node's clock was correct before and is now skewed.
    pub became_skewed: bool,
}

/// A queued report, with the channel for its acknowledgement.
#[derive(Debug)]
pub(super) struct QueuedReport {
    report: NodeTrafficReport,
    reply: oneshot::Sender<ReportAck>,
}

/// The increments accumulated from one batch of reports.
#[derive(Debug, Default)]
struct BatchTotals {
    increments: PendingBucketIncrements,
    recent: RecentTraffic,
}

impl Store {
    /// Counts the new records of a report. Gaps in their numbers are accepted, because the missing records no longer
    /// exist.
    ///
    /// Nodes report at the same moments, so the caller that holds the write lock also commits the other queued reports,
    /// in one transaction.
    ///
    /// # Errors
    /// Returns a store error, also if the write failed in another caller's batch. The node must then resend the report.
    pub async fn add_traffic(
        &self,
        report: NodeTrafficReport,
        now_ms: u64,
    ) -> Result<ReportAck, StoreError> {
        let (reply, mut receiver) = oneshot::channel();
        {
            let mut queued = self.traffic.pending.lock();
            // A node whose request was cancelled resends its report.
            queued.retain(|it| !it.reply.is_closed());
            queued.push(QueuedReport { report, reply });
        }
        let _guard = self.traffic.write_lock.lock().await;
        loop {
            match receiver.try_recv() {
                Ok(ack) => return Ok(ack),
                Err(TryRecvError::Closed) => return Err(StoreError::Overdue),
                Err(TryRecvError::Empty) => {}
            }
            let batch = next_batch(&mut self.traffic.pending.lock());
            self.in_time(self.ingest_reports(batch, now_ms)).await?;
        }
    }

    async fn ingest_reports(
        &self,
        mut queued: Vec<QueuedReport>,
        now_ms: u64,
    ) -> Result<(), StoreError> {
        let legacy_files = distinct_ids(
            &queued,
            |it| &it.names,
            |record, file| (!record.has_vaults).then_some(&file.content[..]),
        );
        let current = self.current_content_by_file(&legacy_files).await?;
        let records = queued.iter_mut().flat_map(|it| &mut it.report.records);
        records
            .filter(|it| !it.has_vaults)
            .for_each(|it| attribute_requests_to_vaults(it, &current));
        let contents = distinct_ids(
            &queued,
            |it| &it.contents,
            |_, traffic| traffic.vault.is_empty().then_some(&traffic.content[..]),
        );
        let vaults = distinct_ids(
            &queued,
            |it| &it.contents,
            |_, traffic| (!traffic.vault.is_empty()).then_some(traffic.vault.as_bytes()),
        );
        let files = distinct_ids(&queued, |it| &it.names, |_, file| Some(&file.content[..]));
        // IDs of contents, files and vaults never collide.
        let mut attributions = self.content_owners(&contents).await?;
        attributions.extend(self.file_owners(&files).await?);
        attributions.extend(self.vault_owners(&vaults).await?);
        let acks = self.transaction(None, |mut tx| async {
            let head = TrafficWatermarks::lock(&mut tx).await?;
            let (mut totals, mut acks) = (BatchTotals::default(), Vec::with_capacity(queued.len()));
            for QueuedReport { report, .. } in &queued {
                let ack = ingest_report(&mut tx, report, &attributions, &mut totals, now_ms);
                acks.push(ack.await?);
            }
            totals.increments.apply_to_store(&mut tx).await?;
            contents::write_recent_traffic(&mut tx, totals.recent, head.open_ms).await?;
            Ok(Commit(tx, acks))
        });
        let acks = acks.await?;
        for (QueuedReport { reply, .. }, ack) in queued.into_iter().zip(acks) {
            // A node that has disconnected resends its report, and is acknowledged then.
            let _is_delivered = reply.send(ack).is_ok();
        }
        Ok(())
    }

    /// Returns the time up to which each node has reported.
    pub async fn traffic_watermarks_by_node(&self) -> Result<HashMap<String, u64>, StoreError> {
        let rows: Vec<(String, i64)> =
            sqlx::query_as("SELECT node, MAX(until_ms) FROM traffic_series GROUP BY node")
                .fetch_all(&self.readers)
                .await?;
        Ok(rows.into_iter().map(|(node, until)| (node, number(until))).collect())
    }
}

/// Collects the distinct IDs that `id` selects from one list of every record.
fn distinct_ids(
    queued: &[QueuedReport],
    list: fn(&IntervalTraffic) -> &Vec<ContentTraffic>,
    id: for<'a> fn(&IntervalTraffic, &'a ContentTraffic) -> Option<&'a [u8]>,
) -> Vec<Vec<u8>> {
    let records = queued.iter().flat_map(|it| &it.report.records);
    let ids = records.flat_map(|record| list(record).iter().filter_map(move |it| id(record, it)));
    ids.collect::<BTreeSet<_>>().into_iter().map(<[u8]>::to_vec).collect()
}

/// Moves an older edge's requests by name to the vaults of their files, as far as the record counts them for the files' current
/// contents. The rest counts as requested by blob ID. `current` maps a file ID to its content and vault.
fn attribute_requests_to_vaults(
    record: &mut IntervalTraffic,
    current: &HashMap<Vec<u8>, (Vec<u8>, String)>,
) {
    let mut totals: HashMap<&[u8], &mut ContentTraffic> = HashMap::new();
    let wanted: BTreeSet<&[u8]> = current.values().map(|(content, _)| &content[..]).collect();
    for traffic in &mut record.contents {
        if let Some(content) = wanted.get(&traffic.content[..]) {
            totals.insert(content, traffic);
        }
    }
    let mut named = Vec::new();
    for file in &record.names {
        let Some((content, vault)) = current.get(&file.content) else { continue };
        let Some(total) = totals.get_mut(&content[..]) else { continue };
        let (requests, bytes) = (file.requests.min(total.requests), file.bytes.min(total.bytes));
        (total.requests, total.bytes) = (total.requests - requests, total.bytes - bytes);
        named.push(ContentTraffic {
            content: content.clone(),
            requests,
            bytes,
            vault: vault.clone(),
        });
    }
    record.contents.append(&mut named);
    record.contents.retain(|traffic| traffic.requests > 0 || traffic.bytes > 0);
}

/// Removes the next batch of reports from the queue.
fn next_batch(queued: &mut Vec<QueuedReport>) -> Vec<QueuedReport> {
    let mut contents = 0;
    let fits = |it: &&QueuedReport| {
        let records = it.report.records.iter();
        let samples = |it: &IntervalTraffic| it.vault_samples.values().map(Vec::len).sum::<usize>();
        contents +=
            records.map(|it| it.contents.len() + it.names.len() + samples(it)).sum::<usize>();
        contents <= MAX_CONTENT_ENTRIES_PER_BATCH
    };
    let count = queued.iter().take(MAX_BATCH_REPORTS).take_while(fits).count().max(1);
    queued.drain(..count.min(queued.len())).collect()
}

/// Counts a report's new records, and advances the node's position in its series.
async fn ingest_report(
    tx: &mut Tx,
    report: &NodeTrafficReport,
    attributions: &HashMap<Vec<u8>, ContentAttribution>,
    BatchTotals { increments, recent }: &mut BatchTotals,
    now_ms: u64,
) -> Result<ReportAck, StoreError> {
    let (last, was_off) = load_report_position(tx, report).await?;
    let new: Vec<&IntervalTraffic> = report.records.iter().filter(|it| it.number > last).collect();
    let Some(latest) = new.last() else {
        return Ok(ReportAck { number: last, became_skewed: false });
    };
    let (region, node) = (report.region.as_str(), report.node.as_str());
    for IntervalTraffic { at_ms, tally, contents, names, keys, vault_samples, .. } in &new {
        increments.add_activity(TrafficDimension::Region, (region, ""), *at_ms, tally);
        increments.add_activity(TrafficDimension::Node, (node, region), *at_ms, tally);
        for (key, tally) in keys {
            increments.add_activity(TrafficDimension::Key, (key.as_str(), ""), *at_ms, tally);
        }
        for (ContentAttribution { vault, owner, .. }, tally) in sum_by_vault(contents, attributions)
        {
            increments.add_activity(TrafficDimension::Vault, (vault, owner), *at_ms, &tally);
        }
        for (vault, samples) in vault_samples {
            let tally = BucketCounters { samples: samples.clone(), ..BucketCounters::default() };
            increments.add_activity(
                TrafficDimension::VaultSamples,
                (vault.as_str(), ""),
                *at_ms,
                &tally,
            );
        }
        let place = (BucketSize::Hour.bucket_start(*at_ms), region);
        for traffic in contents.iter().filter(|traffic| !traffic.content.is_empty()) {
            if traffic.vault.is_empty() {
                let vault = attributions.get(&traffic.content).map_or("", |it| &it.vault);
                recent.add_counts(RecentTrafficTable::Contents, place, traffic, vault);
            } else {
                recent.add_counts(
                    RecentTrafficTable::VaultContents,
                    place,
                    traffic,
                    &traffic.vault,
                );
            }
        }
        // A file that was deleted in the meantime no longer has a name.
        for (traffic, of) in
            names.iter().filter_map(|it| Some((it, attributions.get(&it.content)?)))
        {
            recent.add_counts(RecentTrafficTable::Names, place, traffic, &of.vault);
        }
    }
    let is_off = new.iter().any(|record| record.is_clock_skewed);
    save_report_position(tx, report, latest, is_off, now_ms).await?;
    Ok(ReportAck { number: latest.number, became_skewed: is_off && !was_off })
}

/// Sums the traffic per vault.
fn sum_by_vault<'a>(
    contents: &[ContentTraffic],
    attributions: &'a HashMap<Vec<u8>, ContentAttribution>,
) -> Vec<(&'a ContentAttribution, BucketCounters)> {
    let mut sums: BTreeMap<(&str, &str), (&ContentAttribution, BucketCounters)> = BTreeMap::new();
    for ContentTraffic { content, requests, bytes, vault } in contents {
        let id = if vault.is_empty() { content } else { vault.as_bytes() };
        let Some(attribution) = attributions.get(id) else { continue };
        let label = attribution.vault_name.clone();
        let init = || (attribution, BucketCounters { label, ..BucketCounters::default() });
        let (_, sum) = sums.entry((&attribution.vault, &attribution.owner)).or_insert_with(init);
        sum.requests = sum.requests.saturating_add(*requests);
        sum.bytes = sum.bytes.saturating_add(*bytes);
    }
    sums.into_values().collect()
}

/// Returns the number of the last stored record of a series, and whether the node's clock was skewed then.
async fn load_report_position(
    tx: &mut Tx,
    report: &NodeTrafficReport,
) -> Result<(u64, bool), StoreError> {
    let row: Option<(i64, i64)> =
        sqlx::query_as("SELECT number, is_off FROM traffic_series WHERE node = $1 AND series = $2")
            .bind(report.node.as_str())
            .bind(report.series.cast_signed())
            .fetch_optional(&mut **tx)
            .await?;
    Ok(row.map_or((0, false), |(last, is_clock_skewed)| (number(last), is_clock_skewed != 0)))
}

async fn save_report_position(
    tx: &mut Tx,
    report: &NodeTrafficReport,
    latest: &IntervalTraffic,
    is_clock_skewed: bool,
    now_ms: u64,
) -> Result<(), StoreError> {
    sqlx::query(
        "INSERT INTO traffic_series (node, series, number, until_ms, told_at_ms, is_off) \
         VALUES ($1, $2, $3, $4, $5, $6) ON CONFLICT (node, series) DO UPDATE SET \
         number = excluded.number, until_ms = excluded.until_ms, told_at_ms = excluded.told_at_ms, \
         is_off = excluded.is_off",
    )
    .bind(report.node.as_str())
    .bind(report.series.cast_signed())
    .bind(sql(latest.number))
    .bind(sql(latest.until_ms))
    .bind(sql(now_ms))
    .bind(i64::from(is_clock_skewed))
    .execute(&mut **tx)
    .await?;
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::iter;

    use super::*;

    /// A node that tells of so many contents.
    fn waiting(contents: usize) -> QueuedReport {
        let taken = ContentTraffic { requests: 1, bytes: 1, ..ContentTraffic::default() };
        let record = IntervalTraffic {
            number: 1,
            at_ms: 0,
            until_ms: 0,
            is_clock_skewed: false,
            tally: BucketCounters::default(),
            contents: vec![taken; contents],
            has_vaults: true,
            names: Vec::new(),
            keys: Vec::new(),
            vault_samples: BTreeMap::new(),
        };
        let (node, region) = ("a".parse().unwrap(), "eu".parse().unwrap());
        let told = NodeTrafficReport { node, region, series: 1, records: vec![record] };
        QueuedReport { report: told, reply: oneshot::channel().0 }
    }

    #[test]
    fn large_reports_use_smaller_batches_and_no_node_starves() {
        let mut all = Vec::from(
            [MAX_CONTENT_ENTRIES_PER_BATCH + 1, 1, 1, MAX_CONTENT_ENTRIES_PER_BATCH].map(waiting),
        );
        let turns = iter::from_fn(|| Some(next_batch(&mut all).len()).filter(|count| *count > 0));
        assert_eq!(turns.collect::<Vec<_>>(), [1, 2, 1]);
    }
}
