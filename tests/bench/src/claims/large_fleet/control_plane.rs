//! A control plane without a database: the issuer's state machine and the receipt tracker.

use std::{sync::Arc, time::Duration};

use anyhow::{Context, ensure};
use bytes::Bytes;
use parking_lot::Mutex;
use tokio::{
    sync::mpsc,
    time::{Instant, interval, sleep},
};
use wcdn_core::fleet::tracker::{Tracker, Windows};
use wcdn_gossip::{
    frame::{Frame, IssuerKeys, SigningKey},
    issuer_brain::{Action, Input, IssuerBrain, IssuerSettings, IssuerTiming},
    ring::RingSize,
};
use wcdn_proto::{BlobId, Change, Position, Purge};
use wcdn_store::log::model::CommittedChange;

use super::{
    member::{Member, until},
    network::Datagram,
};

/// The head of the empty log.
pub(super) const START: Position = Position { epoch: 1, seq: 0 };

/// Interval at which acknowledgements reach the tracker, as in the real control plane.
const COALESCE: Duration = Duration::from_millis(1);

/// Interval between checks of a receipt. The latency comes from the receipt itself.
const RECEIPT_POLL: Duration = Duration::from_millis(500);

/// The event log and its receipts.
pub(super) struct ControlPlane {
    key: Arc<SigningKey>,
    /// One frame for each event.
    log: Mutex<Vec<Bytes>>,
    tracker: Mutex<Tracker>,
    commits: mpsc::Sender<Vec<Frame>>,
}

impl ControlPlane {
    pub(super) fn start(member: Member) -> Arc<Self> {
        let windows = Windows::of(&Default::default());
        let (commits, committed) = mpsc::channel(16);
        let control_plane = Arc::new(Self {
            key: Arc::new(SigningKey::from_seed(&[7; 32])),
            log: Mutex::default(),
            tracker: Mutex::new(Tracker::new(windows, START, Vec::new(), Instant::now())),
            commits,
        });
        let tasks = member.link.network.tasks.clone();
        tasks.spawn(control_plane.clone().run(member, committed));
        control_plane
    }

    pub(super) fn issuer_keys(&self) -> IssuerKeys {
        IssuerKeys::new(vec![self.key.public()])
    }

    pub(super) fn frames_after(&self, position: Position) -> Vec<Bytes> {
        let skipped = usize::try_from(position.seq).unwrap_or(usize::MAX);
        self.log.lock().iter().skip(skipped).cloned().collect()
    }

    /// Purges one blob, and returns the time from the commit until the receipt was complete.
    ///
    /// # Errors
    /// If the receipt settles without a confirmation from each of the `edges`.
    pub(super) async fn purge(&self, edges: usize) -> anyhow::Result<Duration> {
        let id = self.commit()?;
        loop {
            sleep(RECEIPT_POLL).await;
            let mut tracker = self.tracker.lock();
            tracker.sweep(Instant::now());
            let (receipt, _) = tracker.receipt(&id).context("the tracker dropped a receipt")?;
            if !receipt.settled {
                continue;
            }
            let is_confirmed = receipt.complete && receipt.nodes.len() == edges;
            ensure!(is_confirmed, "purge {id} was not confirmed by all {edges} edges");
            let slowest = receipt.nodes.iter().map(|node| node.applied_after_us).max();
            tracker.kept(&[receipt]);
            return Ok(Duration::from_micros(slowest.unwrap_or_default()));
        }
    }

    /// Appends a purge to the log, and returns the ID of its receipt.
    fn commit(&self) -> anyhow::Result<String> {
        let position = Position { seq: self.head().seq + 1, ..START };
        let purge = Change::Purge(Purge::Ids(vec![BlobId::from_bytes(rand::random())]));
        let frames = Frame::pack(&self.key, position, 0, vec![purge]);
        self.log.lock().extend(frames.iter().map(|frame| frame.encoded().clone()));
        let id = position.seq.to_string();
        let change = CommittedChange {
            id: id.clone(),
            kind: "purge".to_owned(),
            first: position,
            last: position,
            committed_at_ms: 0,
            ids: 1,
            spared: 0,
            by: String::new(),
        };
        let now = Instant::now();
        self.tracker.lock().committed([change], position, now, now);
        self.commits.try_send(frames)?;
        Ok(id)
    }

    fn head(&self) -> Position {
        Position { seq: self.log.lock().len() as u64, ..START }
    }

    async fn run(self: Arc<Self>, mut member: Member, mut commits: mpsc::Receiver<Vec<Frame>>) {
        let mut brain = IssuerBrain::new(IssuerSettings {
            node: member.settings.node.clone(),
            key: self.key.clone(),
            keys: self.issuer_keys(),
            ring: RingSize::default(),
            timing: IssuerTiming::default(),
            clock_origin_ns: 0,
        });
        let mut coalesce = interval(COALESCE);
        let mut tracked_revision = brain.revision();
        loop {
            let members = &mut member.membership.members;
            let input = tokio::select! {
                biased;
                Ok(()) = members.changed() => Input::Members(members.borrow_and_update().to_vec()),
                Some(Datagram { from, message }) = member.inbox.recv() => {
                    Input::Received { from, message }
                }
                Some(frames) = commits.recv() => Input::Publish(frames),
                () = until(member.started, brain.deadline()) => Input::Tick,
                now = coalesce.tick() => {
                    if tracked_revision != brain.revision() {
                        tracked_revision = brain.revision();
                        let nodes = brain.nodes(member.started.elapsed());
                        self.tracker.lock().acknowledged(nodes, now);
                    }
                    continue;
                }
            };
            self.handle(&mut brain, input, &member);
            member.membership.advance(brain.head(), brain.head());
        }
    }

    fn handle(&self, brain: &mut IssuerBrain, input: Input, member: &Member) {
        for action in brain.handle(input, member.started.elapsed()) {
            match action {
                Action::Send { to, message } => member.link.send(to, message),
                Action::ReadHead { to, nonce } => {
                    self.handle(brain, Input::HeadRead { to, nonce, head: self.head() }, member);
                }
            }
        }
    }
}
