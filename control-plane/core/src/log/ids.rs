//! The job that builds and prunes the ID index. Changes to single files reach the index together with their names.

use std::time::Duration;

use futures_util::FutureExt as _;
use wcdn_store::Store;

use super::{Log, LogError};
use crate::jobs::{Job, Jobs, Next};

const POLL_INTERVAL: Duration = Duration::from_secs(5);

impl Log {
    /// Adds the job that scans existing files, and forgets expired blobs.
    pub fn add_id_indexer(&self, store: &Store, jobs: &Jobs) {
        let job = Job::new("index-ids", (self.clone(), store.clone()), |(log, store)| {
            log.run_id_step(store).boxed()
        });
        jobs.add(job.every(POLL_INTERVAL));
    }

    async fn run_id_step(&self, store: &Store) -> Result<Next, LogError> {
        if store.in_time(store.has_changed_ids()).await? {
            self.publish_name_batch().await?;
        }
        if !store.in_time(store.has_id_work()).await? {
            return Ok(Next::Idle);
        }
        self.paced(store.run_id_step()).await?;
        Ok(Next::More)
    }
}
