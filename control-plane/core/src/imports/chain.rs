//! Reads Walrus blob objects from Sui, within the rate limit of the full nodes.

use std::sync::Once;

use tokio::sync::OnceCell;
use wcdn_config::Config;
use wcdn_daemon::config::Problems;
use wcdn_proto::ObjectId;
use wcdn_walrus::sites::{BlobObject, MAX_BATCH_OBJECTS, SuiClient};

use crate::{
    jobs::Jobs,
    walrus_sites::full_nodes::{FullNodePool, PoolError, Priority},
};

/// The blob objects of this deployment's Walrus network.
#[derive(Debug)]
pub struct ChainReader {
    pool: FullNodePool,
    /// Starts the health checks of a pool that Walrus Sites do not share. Most deployments never need them.
    health_checks: Option<(Once, Jobs)>,
    staking: ObjectId,
    /// The original ID of the Walrus package.
    package: OnceCell<ObjectId>,
}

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
        Ok(Some(Self { pool, health_checks, staking, package: OnceCell::new() }))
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
