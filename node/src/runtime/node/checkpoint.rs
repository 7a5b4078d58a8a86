//! Periodic saving of the state that a restarted edge needs, and compaction of the journal.

use std::{
    fs, io,
    net::SocketAddr,
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};

use tokio::{task::spawn_blocking, time::sleep};
use tokio_util::{sync::CancellationToken, task::TaskTracker};

use super::startup;
use crate::{
    edge::Edge,
    event_log::{Log, disk::Disk},
    names::NameCache,
    peer::view::View,
    state_file,
    storage_health::StorageHealth,
};

/// Minimum interval between saves. Large files are saved less often, to stay within [`MAX_BYTES_PER_SECOND`].
const MIN_INTERVAL: Duration = Duration::from_secs(1);
const MAX_BYTES_PER_SECOND: u64 = 512 << 10;

/// Gossip addresses of the region's other edges, one per line. They are seeds if no control plane is running.
const PEERS_FILE: &str = "peers";
const MAX_SAVED_PEERS: usize = 8;

/// Restores the names and the drain state from `dir`, and starts saving their changes.
pub(super) fn restore_and_save(
    edge: &Edge,
    disk: &Arc<Disk>,
    dir: &Path,
    health: &StorageHealth,
    tasks: &TaskTracker,
    shutdown: &CancellationToken,
) {
    let drain = &edge.viewers.region_drain;
    tasks.spawn(drain.persist(dir.to_owned(), health.clone(), shutdown.clone()));
    edge.names.restore(dir, &disk.take_history());
    let catching_up = startup::finish_catch_up(Arc::clone(&edge.log), Arc::clone(disk));
    tasks.spawn(shutdown.clone().run_until_cancelled_owned(catching_up));
    let checkpointer = Checkpointer {
        dir: dir.to_owned(),
        disk: Arc::clone(disk),
        log: Arc::clone(&edge.log),
        names: Arc::clone(&edge.names),
        view: edge.view.clone(),
        health: health.clone(),
    };
    tasks.spawn(Arc::new(checkpointer).run(shutdown.clone()));
}

/// The state to save.
#[derive(Debug)]
struct Checkpointer {
    dir: PathBuf,
    disk: Arc<Disk>,
    log: Arc<Log>,
    names: Arc<NameCache>,
    view: View,
    health: StorageHealth,
}

impl Checkpointer {
    /// Saves changes until `shutdown`, and then everything.
    async fn run(self: Arc<Self>, shutdown: CancellationToken) {
        let saving = async {
            let mut interval = MIN_INTERVAL;
            while shutdown.run_until_cancelled(sleep(interval)).await.is_some() {
                let bytes = self.run_blocking(Self::save_changes).await;
                interval = MIN_INTERVAL.max(Duration::from_secs(bytes / MAX_BYTES_PER_SECOND));
            }
        };
        tokio::join!(Arc::clone(&self.disk).keep(Arc::clone(&self.log), shutdown.clone()), saving);
        self.run_blocking(|this| this.names.save_all(&this.dir)).await;
    }

    async fn run_blocking(self: &Arc<Self>, save: fn(&Self) -> io::Result<u64>) -> u64 {
        let this = Arc::clone(self);
        let result = spawn_blocking(move || save(&this)).await.map_err(io::Error::other);
        let result = result.flatten();
        // After a failure, the files stay marked as changed, so the next pass writes them again.
        self.health.record("names, routes and vaults", &self.dir, &result);
        result.unwrap_or_default()
    }

    /// Returns the number of bytes of names written.
    fn save_changes(&self) -> io::Result<u64> {
        self.save_peers()?;
        match self.disk.is_compaction_due(&self.log) {
            true => self.names.save_and_compact(&self.dir, &self.disk),
            false => self.names.save_lookups(&self.dir),
        }
    }

    fn save_peers(&self) -> io::Result<()> {
        let rings = self.view.rings();
        let nodes = rings.region(self.view.region()).into_iter().flat_map(|ring| ring.nodes());
        let others = nodes.filter(|node| node.node != self.view.me().node).take(MAX_SAVED_PEERS);
        let peers: Vec<String> = others.map(|node| node.gossip.to_string()).collect();
        if peers.is_empty() || peers == saved_peers(&self.dir) {
            return Ok(());
        }
        state_file::replace(&self.dir, PEERS_FILE, peers.join("\n").as_bytes())
    }
}

/// Returns the gossip addresses of the peers that this edge last saw. Blocks on disk I/O.
pub(super) fn saved_peers(dir: &Path) -> Vec<String> {
    let text = fs::read_to_string(dir.join(PEERS_FILE)).unwrap_or_default();
    text.lines().filter(|line| line.parse::<SocketAddr>().is_ok()).map(str::to_owned).collect()
}
