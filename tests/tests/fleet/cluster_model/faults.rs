//! The faults. Each begins and ends with a healthy network.

use futures_util::future::join_all;
use rand::{RngExt as _, seq::IteratorRandom as _};
use serde_json::json;
use wcdn_proto::BlobId;
use wcdn_tests::uploader::Uploader;

use super::{
    changes::purge,
    model::Model,
    network::{Condition, Edge, FAR_EDGES, HOME_EDGES},
    state::{Outcome, Target},
};
use crate::support::volume::Failure;

#[derive(Debug, Clone, Copy)]
pub(super) enum Fault {
    /// An edge misses changes, and returns.
    Crash,
    /// An edge misses changes, and returns with empty volumes.
    Replacement,
    /// An edge misses changes, and returns while the control plane is down. It must not spread its old state.
    StaleEdge,
    /// The far region loses its connections to the control plane.
    Partition,
    /// Walrus, Redis and the control plane are lost at once.
    Blackout,
    /// A file is purged while Walrus is down, so any later response comes from a copy that the purge missed.
    PurgeWithoutWalrus,
    /// Storage nodes are unreachable, all aggregators but one are corrupt, and the caches are cold.
    CorruptAggregators,
    StateVolume(Failure),
    CacheVolume(Failure),
}

pub(super) const FAULTS: [Fault; 11] = [
    Fault::Crash,
    Fault::Replacement,
    Fault::StaleEdge,
    Fault::Partition,
    Fault::Blackout,
    Fault::PurgeWithoutWalrus,
    Fault::CorruptAggregators,
    Fault::StateVolume(Failure::Full),
    Fault::StateVolume(Failure::ReadOnly),
    Fault::CacheVolume(Failure::Full),
    Fault::CacheVolume(Failure::ReadOnly),
];

impl Model {
    pub(super) async fn inject(&mut self, fault: Fault) {
        let edge = self.random.random_range(HOME_EDGES);
        self.wait_for_library().await;
        println!("fault: {fault:?}");
        match fault {
            Fault::Crash => {
                self.miss_changes(edge).await;
                self.network.restart(&[edge]).await;
            }
            Fault::Replacement => {
                self.miss_changes(edge).await;
                self.network.edges[edge].state_volume.erase();
                self.network.edges[edge].cache_volume.erase();
                self.network.restart(&[edge]).await;
            }
            Fault::StaleEdge => {
                self.miss_changes(edge).await;
                self.lose_control_plane(edge).await;
            }
            Fault::Partition => self.partition().await,
            Fault::Blackout => self.black_out(edge).await,
            Fault::PurgeWithoutWalrus => self.purge_without_walrus().await,
            Fault::CorruptAggregators => self.corrupt_aggregators().await,
            Fault::StateVolume(failure) => self.fail_state_volume(edge, failure).await,
            Fault::CacheVolume(failure) => self.fail_cache_volume(edge, failure).await,
        }
        self.recover().await;
    }

    async fn miss_changes(&mut self, edge: usize) {
        self.network.edges[edge].kill();
        self.make_changes().await;
    }

    async fn partition(&mut self) {
        self.network.far_relay.cut();
        for edge in &mut self.network.edges[FAR_EDGES] {
            edge.condition = Condition::Disconnected;
        }
        self.make_changes().await;
        self.check_all().await;
        self.network.far_relay.heal();
    }

    /// Stops the control plane, and restarts every edge without it, `first` before the others.
    async fn lose_control_plane(&mut self, first: usize) {
        println!("stop the control plane");
        self.network.fleet.stop_control_plane().await;
        self.network.edges.iter_mut().for_each(Edge::kill);
        // A running peer would send the edge the changes that it has lost.
        self.network.restart(&[first]).await;
        self.check_all().await;
        let others = Vec::from_iter((0..self.network.edges.len()).filter(|edge| *edge != first));
        self.network.restart(&others).await;
        self.check_during_outage().await;

        println!("start the control plane");
        Box::pin(self.network.fleet.start_control_plane_unsettled()).await;
        self.network.api = Uploader::of(&self.network.fleet);
    }

    async fn black_out(&mut self, edge: usize) {
        self.network.set_walrus_down(true).await;
        self.network.redis.ask::<()>(&redis::cmd("FLUSHALL")).await;
        self.lose_control_plane(edge).await;
        self.network.set_walrus_down(false).await;
    }

    async fn purge_without_walrus(&mut self) {
        let state = self.state().clone();
        let Some((&place, file)) = state.files.iter().choose(&mut self.random) else { return };
        self.check_all().await;
        self.network.set_walrus_down(true).await;
        self.commit(state.clone(), purge(&state, place).unwrap()).await;

        let mut reads = self.reads(|_| true);
        reads.retain(|(_, probe)| match probe.target {
            Target::Name(other, _) => other == place,
            Target::Id { content, .. } => content == file.current,
            Target::Library(_) => false,
        });
        let outcomes = join_all(reads.iter().map(|read| self.read(read))).await;
        for (read, outcome) in reads.iter().zip(outcomes) {
            assert_ne!(outcome, Ok(Outcome::Content(file.current)), "a copy survived: {read:?}");
        }
        self.network.set_walrus_down(false).await;
    }

    async fn corrupt_aggregators(&mut self) {
        let honest = self.random.random_range(0..3);
        let fleet = &self.network.fleet;
        fleet.fault_storage_nodes(json!({"refuse": true})).await;
        fleet.fault_all(json!({"corrupt": true})).await;
        fleet.operator().purge_all().await;
        // Without an honest aggregator, the edges need not be available.
        let reads = self.reads(|_| true);
        for (read, outcome) in
            reads.iter().zip(join_all(reads.iter().map(|it| self.read(it))).await)
        {
            if let Ok(outcome) = outcome {
                self.assert_allowed(read, outcome);
            }
        }
        fleet.fault(honest, json!({})).await;
        self.check_all().await;
        self.network.set_walrus_down(false).await;
    }

    async fn fail_state_volume(&mut self, edge: usize, failure: Failure) {
        // A volume can fill up under a running edge, but it cannot be remounted.
        if failure == Failure::ReadOnly {
            self.network.edges[edge].kill();
        }
        self.network.edges[edge].state_volume.fail(failure);
        let confirmed = self.confirmed[edge];
        if failure == Failure::Full {
            self.overflow_journal().await;
            self.network.edges[edge].condition = Condition::CannotSave;
            self.make_changes().await;
            self.check_unsaved_changes_are_enforced().await;
        }
        self.network.restart(&[edge]).await;
        self.network.edges[edge].condition = Condition::CannotSave;
        self.make_changes().await;
        self.check_unsaved_changes_are_enforced().await;
        assert_eq!(self.confirmed[edge], confirmed, "the edge confirmed an unsaved change");
        self.lose_control_plane(edge).await;
        // The edge must catch up without another restart.
        self.network.edges[edge].state_volume.repair(failure);
    }

    /// Blocks unused IDs. On a full volume, the model's small events would still fit in the journal's last page.
    async fn overflow_journal(&mut self) {
        let ids: Vec<_> = (0..1_000).map(|_| BlobId::from_bytes(self.random.random())).collect();
        self.network.fleet.operator().begin_block(&ids).await;
    }

    async fn fail_cache_volume(&mut self, edge: usize, failure: Failure) {
        self.network.edges[edge].kill();
        self.network.edges[edge].cache_volume.fail(failure);
        self.network.restart(&[edge]).await;
        self.network.fleet.operator().sees(self.network.edges.len()).await;
        self.network.edges[edge].condition = Condition::Healthy;
        self.make_changes().await;
        self.black_out(edge).await;
        self.network.edges[edge].cache_volume.repair(failure);
    }
}
