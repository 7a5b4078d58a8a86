//! Membership over a caller's transport, for simulations with more members than a host has sockets for.

use std::sync::Arc;

use chitchat::{FailureDetectorConfig, transport::Transport};
use tokio::sync::watch;
use tokio_util::{sync::CancellationToken, task::TaskTracker};
use wcdn_types::Position;

use super::{Members, Membership, MembershipSettings};
use crate::{member::Role, positions::Positions, transport::pieces};

/// Heartbeat intervals kept for each peer. The default of 1,000 would need 8 GB for 1,000 members in
/// one process.
const SAMPLING_WINDOW: usize = 64;

/// A handle to a running membership task.
#[derive(Debug)]
pub struct SimulatedMember {
    /// The known members, including this one.
    pub members: watch::Receiver<Members>,
    /// The highest head that any member advertises.
    pub head_hint: watch::Receiver<Position>,
    positions: Arc<Positions>,
}

impl SimulatedMember {
    /// Runs membership on `tasks` until `shutdown`.
    pub fn start(
        settings: MembershipSettings,
        role: Role,
        transport: impl Transport,
        shutdown: CancellationToken,
        tasks: &TaskTracker,
    ) -> Self {
        let membership = Membership {
            settings,
            role,
            transport,
            positions: Arc::new(Positions::new(Position::ORIGIN)),
            members: watch::Sender::new(Members::from([])),
            head_hint: watch::Sender::new(Position::ORIGIN),
            introductions: watch::Sender::new(Vec::new()).subscribe(),
            metrics: Arc::default(),
        };
        let member = Self {
            members: membership.members.subscribe(),
            head_hint: membership.head_hint.subscribe(),
            positions: membership.positions.clone(),
        };
        let detector =
            FailureDetectorConfig { sampling_window_size: SAMPLING_WINDOW, ..Default::default() };
        tasks.spawn(membership.run_with_detector(detector, shutdown));
        member
    }

    /// Updates this member's positions, as a driver does after each input.
    pub fn advance(&self, applied: Position, known: Position) {
        self.positions.advance(applied, known);
    }
}

/// Returns the payload length of each datagram that carries a membership message of `length` bytes.
pub fn datagram_lengths(length: usize) -> Vec<usize> {
    pieces::cut(0, &vec![0; length]).map(|piece| piece.len()).collect()
}
