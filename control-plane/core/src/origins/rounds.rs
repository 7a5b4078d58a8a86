//! Rounds: everybody is asked, again and again.

use std::{collections::HashMap, sync::Arc, time::Duration};

use futures_util::{StreamExt as _, stream::FuturesUnordered};
use tokio::time::Instant;
use wcdn_store::{
    jobs::FencingToken,
    now_ms,
    origins::model::{
        probe::Probe,
        target::{Key, Target},
    },
};

use super::{Monitor, evidence::Finding, metrics::Shown};
use crate::jobs::{Next, record_item};

/// A round comes so much earlier or later, at random: control planes that started together do not ask all
/// at the same time.
const JITTER: f64 = 0.1;

/// The item under which a failure to read the stored health appears. The round still probes all origins.
const STORED_HEALTH: &str = "stored origin health";

/// The state of the probing job during one lease.
pub(super) struct Rounds {
    monitor: Monitor,
    fence: FencingToken,
    is_first: bool,
    _metrics: Shown,
}

impl Rounds {
    pub(super) fn new(monitor: Monitor, fence: FencingToken) -> Self {
        let metrics = Arc::clone(&monitor.metrics).show();
        Self { monitor, fence, is_first: true, _metrics: metrics }
    }

    /// Probes every origin, unless the previous leader has just done so.
    pub(super) async fn run(&mut self) -> Next {
        if std::mem::take(&mut self.is_first) {
            let delay = self.monitor.due().await;
            if !delay.is_zero() {
                return Next::After(delay);
            }
        }
        self.monitor.round(self.fence).await;
        let jitter = rand::random_range(1.0 - JITTER..1.0 + JITTER);
        Next::After(self.monitor.interval.mul_f64(jitter))
    }
}

impl Monitor {
    /// How long until a round is due: at once, unless everybody was asked not long ago.
    async fn due(&self) -> Duration {
        let known = record_item(STORED_HEALTH, self.store.origins().await).unwrap_or_default();
        let last = known.values().flat_map(|origin| origin.probes.first()).map(|last| last.at_ms);
        let ago = last.min().map(|last| Duration::from_millis(now_ms().saturating_sub(last)));
        ago.map_or(Duration::ZERO, |ago| self.interval.saturating_sub(ago))
    }

    async fn round(&self, turn: FencingToken) {
        let targets = Target::all(&self.pools.now());
        let mut asking: FuturesUnordered<_> = targets
            .iter()
            .map(|target| async { (target.key.clone(), self.prober.probe(target).await) })
            .collect();
        let mut probes: HashMap<Key, Vec<Probe>> = HashMap::new();
        while let Some((key, answered)) = asking.next().await {
            probes.insert(key, answered);
        }
        for (key, proof) in self.proofs().await {
            probes.entry(key).or_default().push(proof);
        }
        self.send(probes, Some(turn)).await;
    }

    /// Who lied is asked for the same blob again, or, if that is gone, for the one that all should have.
    /// Where that takes too long, those that are left have their turn in another round.
    async fn proofs(&self) -> Vec<(Key, Probe)> {
        let known = record_item(STORED_HEALTH, self.store.origins().await).unwrap_or_default();
        let (mut proofs, began) = (Vec::new(), Instant::now());
        let liars = known.into_iter().filter_map(|(key, it)| Some((key, it.record.lied_about?)));
        for (key, blob) in liars {
            if began.elapsed() >= self.interval {
                break;
            }
            let again = self.verify(&key, &blob).await;
            let is_settled =
                again.as_ref().is_some_and(|(finding, _)| *finding != Finding::Unknown);
            let proof = match self.prober.known_blob() {
                Some(other) if !is_settled => self.verify(&key, &other).await,
                _ => again,
            };
            proofs.extend(proof.map(|(_, probe)| (key, probe)));
        }
        proofs
    }
}
