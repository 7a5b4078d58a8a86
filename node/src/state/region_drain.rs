//! Whether an operator has drained this edge's region. The state is saved, so that a restart without a control plane does not put
//! the region back into DNS.

use std::{
    io,
    path::{Path, PathBuf},
    time::Duration,
};

use prost::Message as _;
use tokio::{sync::watch, task::spawn_blocking, time::sleep};
use tokio_util::sync::CancellationToken;
use wcdn_types::pb::edge::v1 as wire;

use crate::{config::Config, state_file, storage_health::StorageHealth};

/// The file in the state directory: a `wcdn.edge.v1.RegionDrain` message and its checksum.
const FILE: &str = "region.drain";

const SAVE_RETRY_DELAY: Duration = Duration::from_secs(5);

/// The drain state of this edge's region, shared between clones.
#[derive(Debug, Clone)]
pub(crate) struct RegionDrain {
    state: watch::Sender<wire::RegionDrain>,
}

impl RegionDrain {
    /// Creates the state of a region that has never been drained.
    pub(crate) fn new(config: &Config) -> Self {
        let region = config.node.region.to_string();
        let state = wire::RegionDrain { region, ..wire::RegionDrain::default() };
        Self { state: watch::Sender::new(state) }
    }

    pub(crate) fn is_drained(&self) -> bool {
        self.state.borrow().drained
    }

    pub(crate) fn to_wire(&self) -> wire::RegionDrain {
        self.state.borrow().clone()
    }

    /// Applies a state from a control plane or a peer, unless it is outdated or belongs to another region.
    pub(crate) fn apply(&self, update: wire::RegionDrain) {
        self.state.send_if_modified(|state| {
            let is_newer = (update.epoch, update.revision) > (state.epoch, state.revision);
            if update.region != state.region || !is_newer {
                return false;
            }
            if update.drained != state.drained {
                tracing::info!(drained = update.drained, "the region's drain state changed");
            }
            // A region that has never been drained needs no file.
            let needs_save = update.revision > 0 || state.revision > 0;
            *state = update;
            needs_save
        });
    }

    /// Loads the state that is saved in `dir`. Returns the task that saves later changes until `shutdown`.
    pub(crate) fn persist(
        &self,
        dir: PathBuf,
        health: StorageHealth,
        shutdown: CancellationToken,
    ) -> impl Future<Output = ()> + use<> {
        match load(&dir) {
            Ok(saved) => self.apply(saved),
            Err(error) if error.kind() == io::ErrorKind::NotFound => {}
            Err(error) => tracing::warn!(%error, "cannot read the region's saved drain state"),
        }
        let drain = self.clone();
        let mut changes = self.state.subscribe();
        async move {
            loop {
                tokio::select! {
                    // A change just before the shutdown is still saved.
                    biased;
                    Ok(()) = changes.changed() => {}
                    () = shutdown.cancelled() => return,
                }
                loop {
                    let saved = save(dir.clone(), drain.to_wire()).await;
                    health.record("region drain", &dir, &saved);
                    if saved.is_ok() {
                        break;
                    }
                    if shutdown.run_until_cancelled(sleep(SAVE_RETRY_DELAY)).await.is_none() {
                        return;
                    }
                }
            }
        }
    }
}

fn load(dir: &Path) -> io::Result<wire::RegionDrain> {
    let bytes = state_file::read_checked(&dir.join(FILE))?;
    wire::RegionDrain::decode(bytes.as_slice()).map_err(io::Error::other)
}

async fn save(dir: PathBuf, state: wire::RegionDrain) -> io::Result<()> {
    let bytes = state_file::with_checksum(state.encode_to_vec());
    spawn_blocking(move || state_file::replace(&dir, FILE, &bytes)).await?
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_newer_state_of_the_same_region_applies() {
        let drain = RegionDrain::new(&Config::default());
        let apply = |drained, epoch, revision| {
            drain.apply(wire::RegionDrain { drained, epoch, revision, ..drain.to_wire() });
            drain.is_drained()
        };
        assert!(apply(true, 1, 5));
        assert!(apply(false, 1, 4), "a lagging replica cannot resume the region");
        assert!(!apply(false, 2, 0), "a restored database replaces the state");
        assert!(!apply(true, 1, 6), "the earlier log no longer applies");
        let region = "elsewhere".to_owned();
        drain.apply(wire::RegionDrain { region, drained: true, epoch: 3, revision: 1 });
        assert!(!drain.is_drained());
    }
}
