//! Choosing the one region that reads a blob from an aggregator when several want it in the background.
//!
//! An edge declares its intent, and then queries the other regions. It proceeds if none has an intent or a fill. If two
//! edges do this at once, at least one sees the other. The region that ranks lower for the blob withdraws its intent, and
//! waits. Regions that are down or do not want the blob have no intent, so nothing waits for them.

use std::{collections::HashMap, sync::Arc, time::Duration};

use futures_util::future::join_all;
use parking_lot::Mutex;
use tokio::time::{Instant, sleep};

use super::{Regions, link::Gateway};
use crate::{
    entry::Key,
    peer::{cached::Cached, wire::Ask},
    rendezvous::affinity,
};

/// The number of background fetches on this edge that want each key.
pub(super) type Intents = Arc<Mutex<HashMap<Key, usize>>>;

/// An intent to fetch. Other regions' background fetches wait until it is dropped.
#[derive(Debug)]
pub(crate) struct Turn {
    intents: Intents,
    key: Key,
}

/// The state of another region. When several respond, the greatest value decides.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Rival {
    Idle,
    FetchingWithLowerRank,
    FetchingWithHigherRank,
    Throttled,
    Holding,
}

const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// Longest wait for another region's fetch.
const MAX_WAIT: Duration = Duration::from_secs(60);

const THROTTLED_POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Longest wait for a region that is at its egress limit.
const MAX_THROTTLED_WAIT: Duration = Duration::from_secs(600);

impl Regions {
    /// Waits until another region can send the content, or none has it or is fetching it.
    ///
    /// # Cancel safety
    /// Cancel safe.
    pub(crate) async fn wait_for_turn(&self, ask: &Ask) -> Option<Turn> {
        let started = Instant::now();
        let mut turn = Some(Turn::new(&self.intents, ask.key));
        loop {
            let queries = self.nearest().into_iter().map(|gateway| self.query_rival(gateway, ask));
            match join_all(queries).await.into_iter().max().unwrap_or(Rival::Idle) {
                Rival::Holding => {
                    self.misses.lock().remove(&ask.key.id);
                    return None;
                }
                Rival::Throttled if started.elapsed() < MAX_THROTTLED_WAIT => {
                    turn = None;
                    sleep(THROTTLED_POLL_INTERVAL).await;
                    continue;
                }
                Rival::Throttled => break,
                _ if started.elapsed() >= MAX_WAIT => break,
                Rival::Idle if turn.is_some() => break,
                // The other fetch failed. A third region may have noticed that too, so query again.
                Rival::Idle => turn = Some(Turn::new(&self.intents, ask.key)),
                Rival::FetchingWithHigherRank => turn = None,
                Rival::FetchingWithLowerRank => {}
            }
            sleep(POLL_INTERVAL).await;
        }
        turn
    }

    /// Returns whether this edge has a [`Turn`] for `key`.
    pub(crate) fn intends_to_fetch(&self, key: &Key) -> bool {
        self.intents.lock().contains_key(key)
    }

    async fn query_rival(&self, gateway: Gateway, ask: &Ask) -> Rival {
        let own_rank = affinity(&ask.key.id, self.home.as_str());
        let rank = affinity(&ask.key.id, gateway.region.as_str());
        // Behind a load balancer, only this connection reaches the edge whose egress limit applies to a large body.
        match gateway.bodies.open_cached(ask, 0).await {
            Cached::Body(_) | Cached::Held { .. } => Rival::Holding,
            Cached::Fetching if rank > own_rank => Rival::FetchingWithHigherRank,
            Cached::Fetching => Rival::FetchingWithLowerRank,
            Cached::Throttled => Rival::Throttled,
            Cached::Missing => Rival::Idle,
        }
    }
}

impl Turn {
    fn new(intents: &Intents, key: Key) -> Self {
        *intents.lock().entry(key).or_default() += 1;
        Self { intents: Arc::clone(intents), key }
    }
}

impl Drop for Turn {
    fn drop(&mut self) {
        let mut intents = self.intents.lock();
        if let Some(count) = intents.remove(&self.key).filter(|count| *count > 1) {
            intents.insert(self.key, count - 1);
        }
    }
}
