//! The task that looks at what edges say about lies, one claim after another.

use std::collections::HashMap;

use rand::seq::SliceRandom as _;
use tokio::time::Instant;
use wcdn_proto::BlobId;
use wcdn_store::origins::model::{
    probe::Probe,
    target::{Key, Kind, Target},
    traffic::Claim,
};

use super::{
    Monitor,
    evidence::{Evidence, Finding, Hearing},
};

/// The task.
#[derive(Debug)]
pub(super) struct Inspector {
    monitor: Monitor,
    evidence: Evidence,
}

impl Inspector {
    pub(super) fn new(monitor: Monitor) -> Self {
        Self { monitor, evidence: Evidence::default() }
    }

    /// Waits for an edge's report of corrupt data, and checks it.
    pub(super) async fn inspect_next(&mut self) {
        let next = self.monitor.queued_claims.lock().await.recv().await;
        let Some(claim) = next else { return };
        let result = match self.evidence.hear(&claim, Instant::now()) {
            Hearing::Doubted => "doubted",
            Hearing::Known => "known",
            Hearing::Late => "late",
            Hearing::Look => self.look(&claim).await,
        };
        self.monitor.metrics.claimed(result);
    }

    async fn look(&mut self, claim: &Claim) -> &'static str {
        let key = Key { kind: Kind::Aggregator, name: claim.origin.clone() };
        let Some((finding, probe)) = self.monitor.verify(&key, &claim.blob).await else {
            return "gone";
        };
        let is_doubted = self.evidence.note(claim, finding, Instant::now());
        let (node, region) = (claim.node.as_str(), claim.region.as_str());
        if is_doubted {
            tracing::warn!(
                node,
                region,
                "for over an hour, an edge has reported corrupt data from origins that then passed verification; \
                 ignoring its reports for an hour; if other edges report the same origins, check those origins, \
                 and otherwise check this edge's memory and network"
            );
        }
        let (origin, blob) = (claim.origin.as_str(), claim.blob);
        tracing::info!(node, region, origin, %blob, ?finding, "checked an edge's report of corrupt data from an origin");
        self.monitor.take(HashMap::from([(key, vec![probe])])).await;
        match finding {
            Finding::Lied => "true",
            Finding::Honest => "false",
            Finding::Unknown => "unknown",
        }
    }
}

impl Monitor {
    /// Looks whether an aggregator lies about a blob; none if it is not in the pool.
    pub(super) async fn verify(&self, key: &Key, blob: &BlobId) -> Option<(Finding, Probe)> {
        let targets = Target::all(&self.pools.now());
        let accused = targets.iter().find(|target| target.key == *key)?;
        let mut others: Vec<&Target> = targets
            .iter()
            .filter(|target| target.key.kind == key.kind && target.key != *key)
            .filter(|target| !target.origin.ejected)
            .collect();
        others.shuffle(&mut rand::rng());
        let others: Vec<_> =
            others.into_iter().map(|other| self.prober.aggregator(other)).collect();
        let accused = self.prober.aggregator(accused);
        Some(self.verifier.verify(blob, &accused, &others).await)
    }
}
