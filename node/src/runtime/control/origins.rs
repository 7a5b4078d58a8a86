//! Which origin pool is in force, of those that control planes give.
//!
//! The pool is part of what the log amounts to, so the one of the newest log is: of the highest epoch,
//! and in it of the highest revision. A control plane that was restored from a backup gives the pool of
//! that time, with a lower revision but under a higher epoch, and that is what its operator wants; one
//! that was left behind with an old log, or lags, gives an older pool, which is passed over. A pool that
//! was never set (revision 0) is none, whatever its epoch.

use std::sync::Arc;

use parking_lot::Mutex;
use wcdn_types::pb::edge::v1::OriginPool;

#[doc(hidden)]
pub use self::PoolSelection as Choice;
use crate::{
    config::OriginSpec,
    event_log::disk::{Disk, Origins},
    origin::Pool,
};

/// Takes the pools that control planes give.
#[derive(Debug, Clone)]
pub struct PoolSelection {
    pool: Pool,
    /// Where the one in force is kept.
    disk: Option<Arc<Disk>>,
    /// Its epoch and revision.
    present: Arc<Mutex<(u64, u64)>>,
}

impl PoolSelection {
    /// Begins with the pool that was kept.
    pub fn new(pool: Pool, disk: Option<Arc<Disk>>, kept: Option<Origins>) -> Self {
        let present = kept.as_ref().map_or((0, 0), |kept| (kept.epoch, kept.revision));
        if let Some(kept) = kept {
            pool.manage(kept.specs);
        }
        Self { pool, disk, present: Arc::new(Mutex::new(present)) }
    }

    /// A control plane whose log is of this epoch gives this pool.
    pub(super) fn take(&self, epoch: u64, OriginPool { revision, origins, .. }: OriginPool) {
        let mut present = self.present.lock();
        if revision == 0 || (epoch, revision) <= *present {
            return;
        }
        let specs: Vec<_> = origins.iter().filter_map(spec).collect();
        if specs.is_empty() {
            tracing::warn!(
                revision,
                "the control plane sent no usable origins; keeping the current ones"
            );
            return;
        }
        tracing::info!(
            epoch,
            revision,
            origins = specs.len(),
            "received the origin list from the control plane"
        );
        *present = (epoch, revision);
        self.apply(Origins { epoch, revision, specs });
    }

    /// Uses a peer's pool if there is none. Its revision is unsigned, so any pool from a control plane replaces it.
    pub(crate) fn import(&self, origins: Origins) {
        let present = self.present.lock();
        if *present == (0, 0) && !origins.specs.is_empty() {
            self.apply(Origins { epoch: 0, revision: 0, ..origins });
        }
    }

    fn apply(&self, origins: Origins) {
        self.pool.manage(origins.specs.clone());
        if let Some(disk) = &self.disk {
            disk.keep_origins(origins);
        }
    }
}

fn spec(origin: &wcdn_types::pb::edge::v1::Origin) -> Option<OriginSpec> {
    let spec = OriginSpec::read(origin);
    if spec.is_none() {
        tracing::warn!(
            origin = origin.name,
            url = origin.url,
            "ignoring an invalid origin from the control plane"
        );
    }
    spec
}

#[cfg(test)]
mod tests {
    use wcdn_types::pb::edge::v1::Origin;
    use wcdn_walrus::{HttpClient, HttpOptions};

    use super::*;

    fn given(revision: u64, name: &str) -> OriginPool {
        let url = "http://127.0.0.1:9".to_owned();
        let origins = vec![Origin { name: name.to_owned(), url, ..Origin::default() }];
        OriginPool { revision, origins, ..OriginPool::default() }
    }

    fn names(pool: &Pool) -> Vec<String> {
        pool.reports().iter().map(|report| report.name.to_string()).collect()
    }

    #[tokio::test]
    async fn the_pool_of_the_newest_log_is_in_force_whoever_gives_it_last() {
        let http = HttpClient::new(HttpOptions::default());
        let pool = Pool::new(Vec::new(), &http, crate::config::Fetch::default(), &Arc::default());
        let specs =
            vec![OriginSpec::new("kept".parse().unwrap(), "http://127.0.0.1:9".parse().unwrap())];
        let kept = Origins { epoch: 1, revision: 5, specs };
        let choice = PoolSelection::new(pool.clone(), None, Some(kept));
        let takes = |epoch, revision, name: &str, in_force: &str| {
            choice.take(epoch, given(revision, name));
            assert_eq!(names(&pool), [in_force], "{epoch}.{revision}");
        };
        takes(1, 5, "same", "kept");
        takes(1, 6, "newer", "newer");
        takes(1, 5, "lagging", "newer");
        takes(2, 0, "unset", "newer");
        takes(2, 3, "restored", "restored");
        takes(1, 9, "old-log", "restored");
        takes(2, 4, "next", "next");
        choice.take(3, OriginPool { revision: 9, ..OriginPool::default() });
        assert_eq!(names(&pool), ["next"], "of none the old ones stay");
        takes(3, 1, "after-none", "after-none");
    }
}
