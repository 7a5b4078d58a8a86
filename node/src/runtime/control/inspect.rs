//! What this node holds of an id, for whoever asks the control plane to explain it.

use std::{
    sync::Arc,
    time::{Duration, UNIX_EPOCH},
};

use tokio::{sync::Semaphore, time::timeout};
use wcdn_types::{
    ContentId,
    pb::edge::v1::{Answer, Ask, DiskCacheStatus, Holding, SelfTestResult},
};

use crate::{
    cache::{Cache, Lookup, disk::Object, fill::Fills},
    content::etag::etag,
    edge::{Edge, dry_run, fetch_rule_file},
    entry::{Key, Part, Record, item::ItemKey},
    keep_warm::reports::WarmReports,
    quilt,
    replication::PullFailures,
    self_test::SelfTest,
    storage_health::StorageHealth,
};

/// Timeout for reading a record's metadata. It is shorter than the time that the control plane waits for a response.
const DISK_TIMEOUT: Duration = Duration::from_secs(1);

/// Maximum concurrent dry runs. Tenants can request them, and a session stops reading while too many queries are open.
const MAX_DRY_RUNS: usize = 4;

/// Timeout of a dry run. By then, the control plane has stopped waiting.
const DRY_RUN_TIMEOUT: Duration = Duration::from_secs(10);

/// Looks in every tier.
#[derive(Debug, Clone)]
pub struct Inspector {
    cache: Arc<Cache>,
    fills: Fills,
    self_test: Option<Arc<SelfTest>>,
    edge: Option<Arc<Edge>>,
    dry_runs: Arc<Semaphore>,
    warm: WarmReports,
    storage: StorageHealth,
    pulls: PullFailures,
}

impl Inspector {
    /// What there is to look into.
    pub fn new(cache: Arc<Cache>, fills: Fills) -> Self {
        let dry_runs = Arc::new(Semaphore::new(MAX_DRY_RUNS));
        Self {
            cache,
            fills,
            self_test: None,
            edge: None,
            dry_runs,
            warm: WarmReports::default(),
            storage: StorageHealth::default(),
            pulls: PullFailures::default(),
        }
    }

    /// Enables responses to self-test requests.
    pub(crate) fn with_self_test(self, self_test: SelfTest) -> Self {
        Self { self_test: Some(Arc::new(self_test)), ..self }
    }

    /// Enables responses to requests that concern sites.
    pub(crate) fn with_edge(self, edge: Arc<Edge>) -> Self {
        Self { edge: Some(edge), ..self }
    }

    /// Sets the source of reports on warm vaults.
    pub(crate) fn with_warm_reports(self, warm: WarmReports) -> Self {
        Self { warm, ..self }
    }

    /// Sets the sources of failed writes and failed pulls.
    pub(crate) fn with_failures(self, storage: StorageHealth, pulls: PullFailures) -> Self {
        Self { storage, pulls, ..self }
    }

    /// Returns the reasons that the edge lacks state that it would need during an outage.
    fn replication_problem(&self) -> String {
        let sites = self.edge.as_ref().and_then(|edge| edge.hosting.readiness_problem(&edge.names));
        let mut problems = Vec::from_iter(sites.map(str::to_owned));
        problems.extend(self.pulls.problems());
        problems.join("; ")
    }

    /// The answer to a question.
    pub async fn answer(&self, ask: Ask) -> Answer {
        let Ask {
            id,
            content,
            self_test,
            read_rules,
            load_manifests,
            dry_run: to_route,
            warm_vault,
            trace_contents,
        } = ask;
        if !trace_contents.is_empty() {
            let ids = trace_contents.iter().filter_map(|id| ContentId::try_from(&id[..]).ok());
            let trace = self.fills.traces().slowest(&ids.collect::<Vec<_>>());
            return Answer { id, trace, ..Answer::default() };
        }
        if !warm_vault.is_empty() {
            let report = self.warm.report(&warm_vault, &self.storage);
            return Answer { id, warm: Some(report), ..Answer::default() };
        }
        if let Some((edge, request)) = self.edge.as_ref().zip(to_route) {
            let Ok(_permit) = self.dry_runs.try_acquire() else {
                return Answer { id, ..Answer::default() };
            };
            let result = timeout(DRY_RUN_TIMEOUT, Box::pin(dry_run(edge, request))).await;
            return Answer { id, dry_run: result.ok(), ..Answer::default() };
        }
        if let Some(edge) = self.edge.as_ref().filter(|_| !load_manifests.is_empty()) {
            Box::pin(edge.hosting.prepare_deploy(&load_manifests)).await;
            return Answer { id, ..Answer::default() };
        }
        if let Some(edge) = self.edge.as_ref().filter(|_| read_rules)
            && let Ok(content) = ContentId::try_from(&content[..])
        {
            let rules = Box::pin(fetch_rule_file(edge, content)).await.map(Into::into);
            return Answer { id, rules, ..Answer::default() };
        }
        if let Some((runner, request)) = self.self_test.as_ref().zip(self_test) {
            let result = Box::pin(runner.run(request)).await;
            let result = SelfTestResult {
                sites_problem: self.replication_problem(),
                storage_problems: self.storage.problems(),
                disk_cache: disk_cache_status(&self.cache),
                ..result
            };
            return Answer { id, self_test: Some(result), ..Answer::default() };
        }
        let holding = match ContentId::try_from(&content[..]) {
            Ok(content) => self.holding(&content).await,
            Err(_) => Holding::default(),
        };
        Answer { id, holding: Some(holding), ..Answer::default() }
    }

    async fn holding(&self, content: &ContentId) -> Holding {
        let log = self.cache.log();
        let blob = content.blob();
        let holding = Holding {
            blocked: log.is_blocked(content),
            removed: log.removed.latest_of(&blob).map(Into::into),
            applied: Some(log.positions.applied().into()),
            ..Holding::default()
        };
        let key = match content {
            ContentId::Blob(id) => Key { id: *id, part: Part::Whole },
            ContentId::Patch(file) => quilt::key(*file),
        };
        if let Lookup::Hit(entry) = self.cache.lookup(&key) {
            let holding = Holding { pinned: self.cache.pinned().get(&key).is_some(), ..holding };
            return of_record(holding, "memory", entry.record());
        }
        if let Some(entry) = self.cache.get_item(&ItemKey::pending(blob, Some(0))) {
            let Record { length, total, .. } = *entry.record();
            return Holding {
                length: total,
                partial: length < total,
                ..of_record(holding, "memory", entry.record())
            };
        }
        if let Some(holding) = self.on_disk(content, &holding).await {
            return holding;
        }
        if self.fills.is_filling(&blob) {
            return Holding { tier: "filling".to_owned(), ..holding };
        }
        let redis = self.fills.redis().filter(|_| matches!(content, ContentId::Blob(_)));
        let record = match redis {
            Some(redis) => redis.record(&blob).await,
            None => None,
        };
        record.map_or(holding.clone(), |record| of_record(holding, "redis", &record))
    }

    /// Completes `holding` if the disk cache has any part of the content.
    async fn on_disk(&self, content: &ContentId, holding: &Holding) -> Option<Holding> {
        let (disk, blob) = (self.cache.disk()?, content.blob());
        let file = match content {
            ContentId::Blob(_) => None,
            ContentId::Patch(file) => Some(Object::quilt_file(blob, file.start())),
        };
        let object = file.filter(|file| disk.contains_any(*file)).unwrap_or(Object::blob(blob));
        let stored = timeout(DISK_TIMEOUT, disk.describe(object)).await.ok()??;
        // The object does not depend on the file's end column, but the `ETag` does.
        if file == Some(object) && stored.etag != etag(content) {
            return None;
        }
        let mut holding = Holding {
            length: stored.record.total,
            partial: !disk.contains(object, 0..stored.record.total),
            pinned: self.cache.pinned().wants(&blob) && self.cache.log().pins.is_retained(&blob),
            ..of_record(holding.clone(), "disk", &stored.record)
        };
        if stored.range.start > 0 {
            // The media type is detected from the first bytes.
            holding.content_type.clear();
        }
        if file.is_some_and(|file| file != object) {
            // The file is cut from its quilt on request, which needs the whole quilt. Its size and type are unknown until then.
            let holding = Holding { length: 0, content_type: String::new(), ..holding };
            return (!holding.partial).then_some(holding);
        }
        Some(holding)
    }
}

/// Returns the status of the disk cache, if there is an open one.
pub(super) fn disk_cache_status(cache: &Cache) -> Option<DiskCacheStatus> {
    let disk = cache.disk()?;
    let stats = disk.stats();
    // The session outlives the disk in a shutdown. Checking after the read covers a concurrent close.
    if disk.is_closing() {
        return None;
    }
    Some(DiskCacheStatus {
        state: stats.state.as_str().to_owned(),
        error: stats.error.unwrap_or_default(),
        capacity_bytes: stats.capacity_bytes,
        used_bytes: stats.used_bytes,
    })
}

fn of_record(holding: Holding, tier: &str, record: &Record) -> Holding {
    let inserted = record.inserted.duration_since(UNIX_EPOCH).unwrap_or_default();
    Holding {
        tier: tier.to_owned(),
        length: record.length,
        verified: record.level.as_str().to_owned(),
        content_type: record.media.as_str().to_owned(),
        token: Some(record.token.into()),
        inserted_at_ms: u64::try_from(inserted.as_millis()).unwrap_or(u64::MAX),
        ..holding
    }
}

#[cfg(test)]
mod tests {
    use wcdn_types::{ByteSize, Span};

    use super::*;
    use crate::{cache::disk::DiskTier, config, event_log::Log};

    #[tokio::test]
    async fn a_closed_disk_is_not_reported_as_failing() {
        let directory = tempfile::tempdir().unwrap();
        let mut config = config::Cache::default();
        config.disk.path = directory.path().to_owned();
        config.disk.size = ByteSize::mib(64);
        config.disk.timeout = Span::secs(30);
        let log = Log::none();
        let tier = DiskTier::open(&config, &log).unwrap();
        let cache = Cache::new(&config, true, log).with_disk(tier);
        let disk = cache.disk().unwrap();
        disk.loaded().await;
        assert_eq!(disk_cache_status(&cache).unwrap().state, "ready");
        disk.close().await;
        assert_eq!(disk_cache_status(&cache), None);
    }
}
