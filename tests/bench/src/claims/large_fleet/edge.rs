//! An edge without a cache or a journal: only its gossip state machine.

use std::{sync::Arc, time::Duration};

use rand::{SeedableRng as _, rngs::StdRng};
use tokio::{task::JoinSet, time::sleep};
use wcdn_gossip::{
    edge_brain::{Action, EdgeBrain, EdgeSettings, EdgeTiming, Input},
    membership::simulated::SimulatedMember,
    ring::RingSize,
    seam::CaughtUp,
};
use wcdn_proto::Position;

use super::{
    control_plane::{ControlPlane, START},
    geography::CITIES,
    member::{Member, until},
    network::{Datagram, Link},
};

/// Runs an edge until the runtime stops.
pub(super) async fn run(member: Member, control_plane: Arc<ControlPlane>) {
    let Member { settings, mut membership, link, mut inbox, started } = member;
    let settings = EdgeSettings {
        node: settings.node,
        region: settings.region,
        incarnation: 1,
        is_strict: false,
        lease: Duration::from_secs(5),
        keys: control_plane.issuer_keys(),
        start: START,
        ring: RingSize::default(),
        timing: EdgeTiming::default(),
    };
    let mut brain = EdgeBrain::new(settings, StdRng::from_rng(&mut rand::rng()), started.elapsed());
    let mut log_reads = JoinSet::new();
    loop {
        let SimulatedMember { members, head_hint, .. } = &mut membership;
        let input = tokio::select! {
            biased;
            Some(read) = log_reads.join_next() => Input::CaughtUp(read.ok()),
            Ok(()) = members.changed() => Input::Members(members.borrow_and_update().to_vec()),
            Ok(()) = head_hint.changed() => Input::Hint(*head_hint.borrow_and_update()),
            Some(Datagram { from, message }) = inbox.recv() => Input::Received { from, message },
            () = until(started, brain.deadline()) => Input::Tick,
        };
        for action in brain.handle(input, started.elapsed()) {
            match action {
                Action::Send { to, message } => link.send(to, message),
                Action::CatchUp { after } => {
                    log_reads.spawn(read_log(link.clone(), control_plane.clone(), after));
                }
                Action::Apply(_) | Action::Keep => {}
            }
        }
        membership.advance(brain.applied(), brain.known());
    }
}

/// Reads the log in one round trip, as over an open gRPC connection.
async fn read_log(link: Link, control_plane: Arc<ControlPlane>, after: Position) -> CaughtUp {
    sleep(link.delay_to(CITIES[0])).await;
    let frames = control_plane.frames_after(after);
    sleep(link.delay_to(CITIES[0])).await;
    CaughtUp::Frames(frames)
}
