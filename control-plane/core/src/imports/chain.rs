//! Reads Walrus blob objects and their transactions from Sui, within the rate limit of the full nodes.

use std::{collections::BTreeMap, sync::Once};

use bytes::Bytes;
use futures_util::future::try_join_all;
use tokio::sync::OnceCell;
use wcdn_config::{Config, SuiFullNode};
use wcdn_daemon::config::Problems;
use wcdn_proto::ObjectId;
use wcdn_walrus::sites::{
    BlobChanges, BlobObject, BlobsPage, HistoryPosition, MAX_BATCH_OBJECTS, MAX_BATCH_TRANSACTIONS,
    SuiClient,
};

use crate::{
    jobs::{Jobs, record_item},
    walrus_sites::full_nodes::{FullNodePool, PoolError, Priority},
};

/// The blob objects of this deployment's Walrus network.
#[derive(Debug)]
pub struct ChainReader {
    pool: FullNodePool,
    /// Starts the health checks of a pool that Walrus Sites do not share. Most deployments never need them.
    health_checks: Option<(Once, Jobs)>,
    archive: Option<FullNodePool>,
    staking: ObjectId,
    /// The original ID of the Walrus package.
    package: OnceCell<ObjectId>,
}

/// The rate that a public archive accepts.
const ARCHIVE_CALLS_PER_SECOND: u32 = 2;

impl ChainReader {
    /// Returns `None` if no full node is configured. `shared` is the pool of Walrus Sites, if they are enabled.
    ///
    /// # Errors
    /// [`Problems`] names each headers file that cannot be used.
    pub fn new(
        config: &Config,
        shared: Option<&FullNodePool>,
        jobs: &Jobs,
    ) -> Result<Option<Self>, Problems> {
        let Some((_, staking)) = config.walrus.chain() else { return Ok(None) };
        let pool = match shared {
            Some(pool) => pool.clone(),
            None => FullNodePool::new(config)?,
        };
        let health_checks = shared.is_none().then(|| (Once::new(), jobs.clone()));
        let archive = config.walrus.archive_url().map(|url| {
            let requests_per_second = ARCHIVE_CALLS_PER_SECOND;
            let node = SuiFullNode { url, headers_file: None, requests_per_second };
            FullNodePool::from_nodes(vec![node], None)
        });
        let archive = archive.transpose()?;
        Ok(Some(Self { pool, health_checks, archive, staking, package: OnceCell::new() }))
    }

    /// Returns the rate limit of the preferred full node.
    pub(crate) fn calls_per_second(&self) -> u32 {
        self.pool.calls_per_second()
    }

    /// Returns a checkpoint that includes every transaction that has finished by now.
    pub(crate) async fn latest_checkpoint(
        &self,
        priority: Priority,
    ) -> Result<Option<u64>, PoolError> {
        self.pool().catch_up(priority).await?;
        Ok(self.pool.known_checkpoint())
    }

    /// Reads objects at checkpoint `since` or later. The result has `None` for an ID that is not a blob object, or was deleted.
    pub(crate) async fn objects(
        &self,
        priority: Priority,
        ids: &[ObjectId],
        since: Option<u64>,
    ) -> Result<Vec<Option<BlobObject>>, PoolError> {
        let mut objects = Vec::with_capacity(ids.len());
        for ids in ids.chunks(MAX_BATCH_OBJECTS) {
            let package = self.package(priority).await?;
            let read = move |node: SuiClient| async move { node.blob_objects(&package, ids).await };
            objects.extend(Box::pin(self.pool().call_since(priority, since, read)).await?.value);
        }
        Ok(objects)
    }

    /// Reads one page of the objects that `owner` has at checkpoint `since` or later.
    pub(crate) async fn owned_objects(
        &self,
        owner: ObjectId,
        token: Option<Bytes>,
        since: Option<u64>,
    ) -> Result<BlobsPage, PoolError> {
        let package = self.package(Priority::Update).await?;
        let read = move |node: SuiClient| {
            let token = token.clone();
            async move { node.owned_blobs(&package, &owner, token).await }
        };
        Ok(Box::pin(self.pool().call_since(Priority::Update, since, read)).await?.value)
    }

    /// Reads one page of changes to the objects of `owner`. Returns `None` if the full node cannot list them from `start`.
    pub(crate) async fn changes(
        &self,
        owner: ObjectId,
        start: HistoryPosition,
    ) -> Result<Option<BlobChanges>, PoolError> {
        let package = self.package(Priority::Update).await?;
        let read = move |node: SuiClient| {
            let start = start.clone();
            async move { node.blob_changes(&package, &owner, start).await }
        };
        Ok(Box::pin(self.pool().call(Priority::Update, read)).await?.value)
    }

    /// Returns the `content-type` attribute of each object; empty if it has none.
    pub(crate) async fn media_types(
        &self,
        ids: &[ObjectId],
        since: Option<u64>,
    ) -> Result<Vec<String>, PoolError> {
        let mut types = Vec::with_capacity(ids.len());
        for ids in ids.chunks(MAX_BATCH_OBJECTS) {
            let read = move |node: SuiClient| async move { node.blob_attributes(ids).await };
            // The other priority's share of the rate limits how fast a large address is read.
            let call = self.pool().call_since(Priority::Background, since, read);
            for attributes in Box::pin(call).await?.value {
                let is_type =
                    |(key, _): &(String, String)| key.eq_ignore_ascii_case("content-type");
                let found = attributes.into_iter().find(is_type);
                types.push(found.map(|(_, value)| value).unwrap_or_default());
            }
        }
        Ok(types)
    }

    /// Returns the senders of those transactions that the full node or the archive has. A failure of the archive fails only the job.
    pub(crate) async fn senders(
        &self,
        mut digests: Vec<String>,
        since: Option<u64>,
    ) -> Result<BTreeMap<String, ObjectId>, PoolError> {
        let mut senders = read_senders(self.pool(), &digests, since).await?;
        digests.retain(|digest| !senders.contains_key(digest));
        if let Some(archive) = self.archive.as_ref().filter(|_| !digests.is_empty()) {
            let archived = read_senders(archive, &digests, None).await;
            senders.extend(record_item("walrus.archive", archived).unwrap_or_default());
        }
        Ok(senders)
    }

    async fn package(&self, priority: Priority) -> Result<ObjectId, PoolError> {
        let staking = self.staking;
        let load = || async move {
            let read = move |node: SuiClient| async move { node.object_package(&staking).await };
            let package = Box::pin(self.pool().call(priority, read)).await?.value;
            let missing = format!("the staking object {staking} does not exist");
            package.ok_or(PoolError::Unavailable(missing))
        };
        self.package.get_or_try_init(load).await.copied()
    }

    fn pool(&self) -> &FullNodePool {
        if let Some((start, jobs)) = &self.health_checks {
            start.call_once(|| self.pool.add_jobs(jobs));
        }
        &self.pool
    }
}

async fn read_senders(
    pool: &FullNodePool,
    digests: &[String],
    since: Option<u64>,
) -> Result<BTreeMap<String, ObjectId>, PoolError> {
    let mut calls = Vec::new();
    for digests in digests.chunks(MAX_BATCH_TRANSACTIONS) {
        let read = move |node: SuiClient| async move { node.senders(digests).await };
        calls.push(Box::pin(pool.call_since(Priority::Update, since, read)));
    }
    let senders = try_join_all(calls).await?.into_iter().flat_map(|response| response.value);
    let pairs = digests.iter().zip(senders);
    Ok(pairs.filter_map(|(digest, sender)| Some((digest.clone(), sender?))).collect())
}
