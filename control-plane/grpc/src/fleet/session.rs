//! One edge's session: it registers, reports and answers; it hears of the origin pool and of questions.

mod report;

use std::{collections::HashMap, future::pending, sync::Arc, time::Duration};

use bytes::Bytes;
use serde_json::json;
use tokio::{
    sync::{oneshot, watch},
    time::{Instant, sleep_until, timeout},
};
use tonic::{Request, Status, Streaming};
use wcdn_core::{
    committee::CommitteeState,
    fleet::{
        healing,
        healing::CordonWatcher,
        sessions::{Question, SessionGuard},
    },
    ops::{
        parse,
        streams::{ResponseReceiver, ResponseSender},
    },
    refusal::Refusal,
    services::Services,
};
use wcdn_proto::{
    KeyState, Position,
    pb::edge::v1::{
        self as edge, OriginPool, session_request::Kind as Up, session_response::Kind as Down,
    },
};
use wcdn_store::{
    audit::model::{AuditAction, AuditDraft},
    fleet::model::NodeRegistration,
    now_ms,
};

use crate::server::admit;

/// From the begin of the call to the registration.
const REGISTER: Duration = Duration::from_secs(10);

/// Between two tellings of the head: datagrams are faster, and this is for nodes that they miss.
const BETWEEN_HEADS: Duration = Duration::from_millis(100);

/// Keys of one message: at most 1 MB, of five texts each.
const KEYS: usize = 4_096;

/// Questions to one node that are not answered yet.
const MAX_PENDING: usize = 64;

/// The task of a session.
struct Session {
    services: Arc<Services>,
    who: NodeRegistration,
    entered: SessionGuard,
    /// The last outcome that was known when it registered.
    last_outcome: u64,
    up: Streaming<edge::SessionRequest>,
    down: ResponseSender<edge::SessionResponse>,
    pools: watch::Receiver<OriginPool>,
    committees: watch::Receiver<CommitteeState>,
    heads: watch::Receiver<Position>,
    preloads: watch::Receiver<()>,
    pending: HashMap<u64, oneshot::Sender<edge::Answer>>,
    asked: u64,
    tells_keys: bool,
    /// What it is told of viewers, if it does what it is told.
    cordon: Option<CordonWatcher>,
}

pub(crate) async fn open(
    services: &Arc<Services>,
    request: Request<Streaming<edge::SessionRequest>>,
) -> Result<ResponseReceiver<edge::SessionResponse>, Refusal> {
    admit::edge(&request)?;
    let mut up = request.into_inner();
    let first = timeout(REGISTER, up.message()).await.map_err(|_| Refusal::Deadline)?;
    let Ok(Some(edge::SessionRequest { kind: Some(Up::Register(register)) })) = first else {
        return Err(Refusal::invalid("kind", "must be register in the first message"));
    };
    let (proof, preloads, tells_keys) = (register.proof.clone(), register.preloads, register.keys);
    let (heeds, pending_files) = (register.cordons, register.pending_files);
    let content_only = register.content_only();
    let followed = register.followed_log.clone().unwrap_or_default();
    let (who, applied) = parse::register(register)?;
    if !Box::pin(services.nodes.lineage.admit(&services.records, &who, &followed)).await? {
        return report_unrelated_log(services, up).await;
    }
    services.nodes.rollback.verify_position(&services.records, applied, proof).await?;
    let entered = services.nodes.sessions.enter(&who, pending_files, content_only)?;
    tracing::info!(node = %who.node, region = %who.region, epoch = applied.epoch, seq = applied.seq, "edge registered");
    let detail = json!({"region": who.region.to_string(), "version": who.version});
    let draft = AuditDraft::system(AuditAction::NODE_REGISTERED, who.node.to_string(), detail);
    services.records.audit.note_often(draft, Instant::now());
    services.nodes.record_applied(&who, applied);
    services.nodes.pins.lock().registered(&who, entered.number);
    let greeting =
        healing::startup_cordon(&services.cordons, &services.nodes, &services.live_traffic, &who);
    let last_outcome = services.nodes.tracker.lock().registered(
        who.clone(),
        applied,
        entered.number,
        Instant::now(),
    );
    services.metrics.sessions.inc();
    let (down, sent) = services.streams.channel();
    let cordon = heeds.then(|| services.cordons.subscribe_node(&who.node, greeting));
    let session = Session {
        services: Arc::clone(services),
        who,
        entered,
        last_outcome,
        up,
        down,
        pools: services.records.log.pools(),
        committees: services.committees.watch_committee(),
        heads: services.records.log.heads(),
        preloads: services.nodes.preloads.lock().updates(),
        pending: HashMap::new(),
        asked: 0,
        tells_keys,
        cordon,
    };
    if preloads {
        let Session { who, entered, .. } = &session;
        services.nodes.preloads.lock().entered(&who.node, &who.region, entered.number);
    }
    services.lifecycle.tasks.spawn(session.run());
    Ok(sent)
}

/// Sends the only message of a session with an edge that stays with another log.
async fn report_unrelated_log(
    services: &Services,
    mut up: Streaming<edge::SessionRequest>,
) -> Result<ResponseReceiver<edge::SessionResponse>, Refusal> {
    let (down, sent) = services.streams.channel();
    let welcome = edge::Welcome { unrelated_log: true, ..edge::Welcome::default() };
    down.send(edge::SessionResponse { kind: Some(Down::Welcome(welcome)) }).await?;
    // Dropping the request first would reset the stream, possibly before the edge has read the message.
    let closed = async move { drop(timeout(REGISTER, up.message()).await) };
    let shutdown = services.lifecycle.end_streams.clone();
    services.lifecycle.tasks.spawn(shutdown.run_until_cancelled_owned(closed));
    Ok(sent)
}

impl Session {
    async fn run(mut self) {
        let ended = self.converse().await;
        let Self { services, who, entered, down, .. } = self;
        let node = who.node;
        services.nodes.tracker.lock().left(&node, entered.number, Instant::now());
        services.nodes.preloads.lock().left(&node, entered.number);
        services.nodes.verification.remove_session(&node, entered.number);
        services.metrics.sessions.dec();
        drop(entered);
        match ended {
            Ok(()) => tracing::info!(%node, "edge disconnected"),
            Err(refusal) => {
                tracing::info!(%node, reason = refusal.reason(), "edge session closed");
                down.end_with_error(refusal).await;
            }
        }
    }

    async fn converse(&mut self) -> Result<(), Refusal> {
        let head = *self.heads.borrow_and_update();
        let epoch = head.epoch;
        let mut drain = self.services.region_drains.subscribe(&self.who.region, epoch);
        let head_signature = self.services.records.log.sign_position(head);
        let head = Some(head.into());
        let version = env!("CARGO_PKG_VERSION").to_owned();
        let welcome = edge::Welcome {
            head,
            version,
            last_outcome: Some(self.last_outcome),
            instance: self.services.instance,
            now_ms: now_ms(),
            wants_live: true,
            issuer_key: self.services.issuer.to_string(),
            lineage: self.services.nodes.lineage.id().to_owned(),
            unrelated_log: false,
            head_signature,
            region_drain: Some(drain.current()),
        };
        self.send(Down::Welcome(welcome)).await?;
        if let Some(told) = &mut self.cordon {
            // Before it may be ready.
            let word = told.next().await;
            self.send(Down::Cordon(word)).await?;
        }
        let pool = self.pools.borrow_and_update().clone();
        self.send(Down::Origins(pool)).await?;
        if self.tells_keys {
            self.tell_keys().await?;
        }
        self.tell_committee().await?;
        let mut next_head = Instant::now();
        loop {
            let heads = &mut self.heads;
            let moved = async {
                sleep_until(next_head).await;
                heads.changed().await
            };
            tokio::select! {
                biased;
                () = self.services.lifecycle.end_streams.cancelled() => return Err(Refusal::Draining),
                () = self.entered.superseded.cancelled() => return Err(Refusal::Superseded),
                Ok(()) = self.pools.changed() => {
                    let pool = self.pools.borrow_and_update().clone();
                    self.send(Down::Origins(pool)).await?;
                }
                Ok(()) = self.committees.changed() => self.tell_committee().await?,
                cordon = next_cordon(&mut self.cordon) => self.send(Down::Cordon(cordon)).await?,
                Some(state) = drain.changed() => self.send(Down::RegionDrain(state)).await?,
                Ok(()) = moved => {
                    let head = *self.heads.borrow_and_update();
                    if head.epoch != epoch {
                        return Err(Refusal::EpochRaised);
                    }
                    self.send(Down::Head(head.into())).await?;
                    next_head = Instant::now() + BETWEEN_HEADS;
                }
                Some(question) = self.entered.questions.recv() => self.ask(question).await?,
                message = self.up.message() => {
                    if !self.hear(message).await? {
                        return Ok(());
                    }
                }
                Ok(()) = self.preloads.changed() => self.preload().await?,
            }
        }
    }

    /// Tells of every key; events tell of the rest.
    async fn tell_keys(&self) -> Result<(), Refusal> {
        let (position, keys, revoked): (_, Vec<_>, Vec<_>) = {
            let state = self.services.records.log.state().read();
            let revoked = state.revoked_keys().iter().map(ToString::to_string).collect();
            (state.position(), state.keys().map(KeyState::to_wire).collect(), revoked)
        };
        let pepper = Bytes::copy_from_slice(self.services.access.keyring.edge_pepper().as_bytes());
        let mut parts = keys.chunks(KEYS).peekable();
        let mut revoked_parts = revoked.chunks(KEYS).peekable();
        loop {
            let keys = parts.next().unwrap_or_default().to_vec();
            let revoked = revoked_parts.next().unwrap_or_default().to_vec();
            let more = parts.peek().is_some() || revoked_parts.peek().is_some();
            let (position, pepper) = (Some(position.into()), pepper.clone());
            self.send(Down::Keys(edge::ApiKeys { position, pepper, keys, more, revoked })).await?;
            if !more {
                return Ok(());
            }
        }
    }

    /// Tells who stores blobs, if that is known.
    async fn tell_committee(&mut self) -> Result<(), Refusal> {
        let told = self.committees.borrow_and_update().committee.clone();
        if told.read_at_ms > 0 { self.send(Down::Committee(told)).await } else { Ok(()) }
    }

    async fn send(&self, kind: Down) -> Result<(), Refusal> {
        self.down.send(edge::SessionResponse { kind: Some(kind) }).await
    }

    async fn ask(&mut self, question: Question) -> Result<(), Refusal> {
        self.pending.retain(|_, answer| !answer.is_closed());
        if self.pending.len() >= MAX_PENDING {
            // Whoever asks hears that nobody answers.
            return Ok(());
        }
        self.asked += 1;
        self.pending.insert(self.asked, question.answer);
        self.send(Down::Ask(edge::Ask { id: self.asked, ..question.ask })).await
    }

    /// Gives the node what is to be preloaded, as much as it takes.
    async fn preload(&self) -> Result<(), Refusal> {
        let (node, session) = (&self.who.node, self.entered.number);
        let next = || self.services.nodes.preloads.lock().take(node, session);
        while let Some(piece) = next() {
            self.send(Down::Preload(piece)).await?;
        }
        Ok(())
    }

    /// Takes a message in; false at the end.
    async fn hear(
        &mut self,
        message: Result<Option<edge::SessionRequest>, Status>,
    ) -> Result<bool, Refusal> {
        // A connection that breaks is an end like any other.
        let Ok(Some(message)) = message else { return Ok(false) };
        match message.kind {
            Some(Up::Report(report)) if report.stopped => {
                report::record(&self.services, &self.who, self.entered.number, report).await?;
                self.stopped();
                return Ok(false);
            }
            Some(Up::Report(report)) => {
                report::record(&self.services, &self.who, self.entered.number, report).await?
            }
            Some(Up::Answer(answer)) => {
                if let Some(waiting) = self.pending.remove(&answer.id) {
                    // Whoever asked may have left.
                    drop(waiting.send(answer));
                }
            }
            Some(Up::Register(_)) => {
                return Err(Refusal::invalid(
                    "kind",
                    "must not be register after the first message",
                ));
            }
            // Of a later version.
            None => {}
        }
        Ok(true)
    }

    fn stopped(&self) {
        let (node, now) = (&self.who.node, Instant::now());
        if self.services.nodes.tracker.lock().record_stopped(node, self.entered.number, now) {
            tracing::info!(%node, "edge stopped cleanly");
            let draft = AuditDraft::system(AuditAction::NODE_STOPPED, node.to_string(), json!({}));
            self.services.records.audit.note_often(draft, now);
        }
    }
}

/// What a node is to be told next of viewers; one that does not heed it is told nothing.
async fn next_cordon(cordon: &mut Option<CordonWatcher>) -> edge::Cordon {
    match cordon {
        Some(told) => told.next().await,
        None => pending().await,
    }
}
