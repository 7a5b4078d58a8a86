//! One node as the control plane sees it.

use std::time::Duration;

use tokio::time::Instant;
use wcdn_config as config;
use wcdn_proto::{Position, pb::edge::v1 as edge};
use wcdn_store::fleet::model::{NodeDepartureKind, NodeRegistration, PersistedNode};

use super::heads::Heads;

/// When a node that is not heard counts as what.
#[derive(Debug, Clone, Copy)]
pub struct Windows {
    /// Unconfirmed, or fenced if it is strict.
    pub(crate) lease: Duration,
    /// Lost, once it has no session.
    pub(crate) lost: Duration,
}

/// How a node stands.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum State {
    /// It has confirmed the head within the lease.
    Live,
    /// It has not, and goes on serving.
    Unconfirmed,
    /// It has not, and has stopped.
    Fenced,
    /// It is gone.
    Lost,
}

/// A node, for those who ask.
#[derive(Debug)]
pub struct NodeStatus {
    pub who: NodeRegistration,
    pub applied: Position,
    pub state: State,
    pub(crate) confirmed_ago: Duration,
    pub(crate) has_session: bool,
}

/// A node. The tracker alone writes it.
#[derive(Debug)]
pub(super) struct Node {
    pub(super) who: NodeRegistration,
    /// The furthest it ever told in this registration.
    pub(super) applied: Position,
    /// The furthest position of its earlier registrations. A new registration can carry a lower one,
    /// after a restart or when gossip overtakes it, and stored receipts must not go back.
    pub(super) applied_earlier: Position,
    /// The number of its session.
    pub(super) session: Option<u64>,
    /// The largest number of any session that it had.
    pub(super) latest_session: u64,
    /// The number of the last outcome that this start of it told.
    pub(super) told: u64,
    /// When it last was known to lack nothing.
    confirmed: Instant,
    /// When it was last heard, or its session ended.
    pub(super) heard: Instant,
    /// Since when it is gone, if it is.
    pub(super) lost: Option<Instant>,
    /// Set if it left on purpose, at `lost`.
    pub(super) departure: Option<NodeDepartureKind>,
    /// When its latest message arrived. Unlike `heard`, a restart or the end of a session does not move this.
    pub(super) last_message: Option<Instant>,
}

impl Windows {
    pub fn of(config: &config::Receipts) -> Self {
        Self { lease: config.lease.duration(), lost: config.lost_after.duration() }
    }
}

impl State {
    /// As one word.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Live => "live",
            Self::Unconfirmed => "unconfirmed",
            Self::Fenced => "fenced",
            Self::Lost => "lost",
        }
    }
}

impl Node {
    pub(super) fn known(known: PersistedNode, now: Instant) -> Self {
        let PersistedNode { registration: who, applied, lost_ago, departure } = known;
        let lost = lost_ago.map(|ago| now.checked_sub(ago).unwrap_or(now));
        let (session, latest_session, told) = (None, 0, 0);
        Self {
            who,
            applied,
            applied_earlier: Position::ORIGIN,
            session,
            latest_session,
            told,
            confirmed: now,
            heard: now,
            lost,
            departure,
            last_message: None,
        }
    }

    pub(super) fn registered(
        who: NodeRegistration,
        applied: Position,
        session: u64,
        heads: &Heads,
        now: Instant,
    ) -> Self {
        let confirmed = heads.lacked_since(applied).map_or(now, |lacked| lacked.min(now));
        let (latest_session, session, told) = (session, Some(session), 0);
        Self {
            who,
            applied,
            applied_earlier: Position::ORIGIN,
            session,
            latest_session,
            told,
            confirmed,
            heard: now,
            lost: None,
            departure: None,
            last_message: Some(now),
        }
    }

    /// Returns the furthest position that it has reported in any registration.
    pub(super) fn furthest_applied(&self) -> Position {
        self.applied.max(self.applied_earlier)
    }

    /// Marks it as present. Returns whether it was lost or had left.
    pub(super) fn revive(&mut self) -> bool {
        self.departure = None;
        self.lost.take().is_some()
    }

    /// The number of the last outcome that it told in this start.
    pub(super) fn told_by(&self, incarnation: u64) -> u64 {
        if self.who.incarnation == incarnation { self.told } else { 0 }
    }

    /// The outcomes of a report that were not told before: what was on its way when a session broke is
    /// told again in the next one. A node that does not number them tells none twice.
    pub(super) fn untold<'a>(&mut self, report: &'a edge::Report) -> &'a [edge::Outcome] {
        let (outcomes, first) = (&report.outcomes[..], report.first_outcome);
        let count = u64::try_from(outcomes.len()).unwrap_or(u64::MAX);
        if first == 0 || count == 0 {
            return outcomes;
        }
        let known = self.told.saturating_add(1).saturating_sub(first).min(count);
        self.told = self.told.max(first.saturating_add(count - 1));
        &outcomes[usize::try_from(known).unwrap_or(usize::MAX)..]
    }

    /// It was heard, and has applied this much: it lacked nothing until then, or until there was
    /// something to lack.
    pub(super) fn confirm(&mut self, applied: Position, heard: Instant, heads: &Heads) {
        self.heard = self.heard.max(heard);
        self.applied = self.applied.max(applied);
        let until = heads.lacked_since(applied).map_or(heard, |lacked| lacked.min(heard));
        self.confirmed = self.confirmed.max(until);
    }

    /// A session is watched by keep-alives, so a node that has one is heard now without a word.
    fn confirmed_ago(&self, heads: &Heads, now: Instant) -> Duration {
        let heard = if self.session.is_some() { now } else { self.heard };
        let until = heads.lacked_since(self.applied).map_or(heard, |lacked| lacked.min(heard));
        now.saturating_duration_since(until.max(self.confirmed))
    }

    pub(super) fn state(&self, heads: &Heads, windows: Windows, now: Instant) -> State {
        // Its own clock may run one part in a hundred slower than ours.
        let lease = windows.lease.max(self.who.lease) * 101 / 100;
        if self.lost.is_some() {
            State::Lost
        } else if self.confirmed_ago(heads, now) < lease {
            State::Live
        } else if self.who.strict {
            State::Fenced
        } else {
            State::Unconfirmed
        }
    }

    pub(super) fn standing(&self, heads: &Heads, windows: Windows, now: Instant) -> NodeStatus {
        NodeStatus {
            who: self.who.clone(),
            applied: self.applied,
            state: self.state(heads, windows, now),
            confirmed_ago: self.confirmed_ago(heads, now),
            has_session: self.session.is_some(),
        }
    }
}

#[cfg(test)]
mod tests {
    use edge::{Outcome, Report};

    use super::*;

    /// Outcomes that remove as much as their number says.
    fn report(numbers: std::ops::RangeInclusive<u64>) -> Report {
        let outcome = |memory_removed| Outcome { memory_removed, ..Outcome::default() };
        let first_outcome = *numbers.start();
        let outcomes = numbers.map(outcome).collect();
        Report { outcomes, first_outcome, ..Report::default() }
    }

    fn numbers(outcomes: &[Outcome]) -> Vec<u64> {
        outcomes.iter().map(|outcome| outcome.memory_removed).collect()
    }

    #[tokio::test]
    async fn repeated_outcomes_count_once_per_node_start() {
        let (region, name) = ("r".parse().unwrap(), "a".parse().unwrap());
        let who = NodeRegistration {
            incarnation: 7,
            ..NodeRegistration::unnamed(name, region, false, Duration::ZERO)
        };
        let known = PersistedNode {
            registration: who,
            applied: Position::ORIGIN,
            lost_ago: None,
            departure: None,
        };
        let mut node = Node::known(known, Instant::now());
        assert_eq!(numbers(node.untold(&report(1..=3))), [1, 2, 3]);
        assert_eq!(numbers(node.untold(&report(2..=5))), [4, 5]);
        assert!(node.untold(&report(1..=5)).is_empty());
        // Those between were too many for the node to keep.
        assert_eq!(numbers(node.untold(&report(9..=9))), [9]);
        assert!(node.untold(&report(6..=8)).is_empty());
        assert_eq!((node.told_by(7), node.told_by(8)), (9, 0));
        assert!(node.untold(&Report::default()).is_empty());
        assert_eq!(numbers(node.untold(&report(u64::MAX..=u64::MAX))), [u64::MAX]);
        let unnumbered = Report { first_outcome: 0, ..report(1..=2) };
        assert_eq!(numbers(node.untold(&unnumbered)), [1, 2], "an older node tells none twice");
    }
}
