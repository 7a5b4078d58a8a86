//! A session with one control plane, again and again.

mod ended;

use std::{
    sync::{Arc, OnceLock},
    time::Duration,
};

use futures_util::{Stream, StreamExt as _, stream, stream::FuturesUnordered};
use tokio::{
    sync::{Notify, mpsc},
    time::{Instant, sleep, sleep_until, timeout},
};
use tokio_stream::wrappers::ReceiverStream;
use tokio_util::sync::CancellationToken;
use tonic::Streaming;
use wcdn_gossip::driver::EdgePlane;
use wcdn_types::{
    Backoff, Jitter, Position,
    pb::edge::v1::{
        Register, Report, SessionRequest, SessionResponse, Welcome, session_request::Kind as Up,
        session_response::Kind as Down,
    },
};

#[doc(hidden)]
pub use self::Context as Means;
use self::ended::Ended;
use super::{
    Client, OpenSessions,
    bulk::Connections,
    committee::CommitteeUpdater,
    endpoint::{Endpoint, ExpectedLineage, Route},
    inspect::Inspector,
    join_failure::JoinFailure,
    join_status::{FailureReporter, JoinStatus},
    keys::{ToldKeys, add_revoked_keys},
    origins::PoolSelection,
    report::{Marks, Reporter, Sources},
};
use crate::{
    cache::fill::prefetch::Prefetcher,
    edge::Cordon,
    event_log::{disk::Disk, lineage::Rejection, proof::PositionProof},
    names::NameCache,
    preload::{PreloadMetrics, Preloads},
    region_drain::RegionDrain,
};

/// What every session needs.
#[derive(Debug)]
pub struct Context {
    /// Who this node is; its position and its proof are filled in.
    pub register: Register,
    /// The connections, for whoever reads the log.
    pub open_sessions: OpenSessions,
    /// The event plane, once it runs: it has proof of what the node knows.
    pub gossip: Arc<OnceLock<EdgePlane>>,
    /// What is to be reported.
    pub sources: Sources,
    /// What is asked about.
    pub inspector: Inspector,
    /// Where origins go.
    pub origins: PoolSelection,
    /// Where storage nodes go.
    pub committees: CommitteeUpdater,
    /// Who asks control planes what names lead to, and what time it is for them.
    pub names: Arc<NameCache>,
    /// How what is to be preloaded is fetched.
    pub prefetcher: Prefetcher,
    /// Where that is counted.
    pub preloads: Arc<PreloadMetrics>,
    /// Whether the node is to take viewers.
    pub(crate) cordon: Cordon,
    /// Whether an operator has drained the region.
    pub(crate) region_drain: RegionDrain,
    /// Where failures to connect are reported.
    pub(crate) join_status: JoinStatus,
    /// The public keys whose events this node accepts, in hexadecimal.
    pub(crate) issuer_keys: Vec<String>,
    /// Where the signed head is saved.
    pub(crate) disk: Option<Arc<Disk>>,
}

/// A session with one control plane.
#[derive(Debug)]
pub(super) struct Session {
    endpoint: Arc<Endpoint>,
    route: Route,
    context: Arc<Context>,
    /// The start of the control plane that answered last.
    instance: u64,
    /// How far it was told.
    marks: Marks,
    failures: FailureReporter,
    /// Present if the last attempt found an unrelated log.
    rejection: Option<Rejection>,
    /// Cancelled once the node has finished draining.
    stopped: CancellationToken,
}

/// A control plane whose events this node rejects.
#[derive(Debug, thiserror::Error)]
#[error("the control plane signs events with the key {0}, which this edge does not trust")]
struct UntrustedKey(String);

/// Both directions of a session.
struct Opened {
    connections: Connections,
    welcome: Welcome,
    down: Streaming<SessionResponse>,
    answers: mpsc::Sender<SessionRequest>,
    reports: mpsc::Sender<SessionRequest>,
}

/// How long a report waits for more to tell.
const COALESCE: Duration = Duration::from_millis(20);

/// A node that has nothing to tell tells so this often: where there is no gossip, it is by its reports
/// that a control plane knows that it is there.
const HEARTBEAT: Duration = Duration::from_secs(1);

/// Answers on their way up.
const MAX_WAITING: usize = 64;

/// Questions that are being answered at once; the next is read after.
const MAX_ASKS: usize = 16;

/// Preloaded blobs in one report.
const MAX_PRELOADED: usize = 500;

/// From calling to being welcome.
const WELCOME_TIMEOUT: Duration = Duration::from_secs(10);

/// Between two attempts: twice as long after each, and anything from half of it, so that nodes do not
/// come back all at once. The limit is low enough for a block to arrive within 5 s of a control plane's return.
const RECONNECT_BACKOFF: Backoff =
    Backoff::new(Duration::from_millis(200), Duration::from_secs(2)).with_jitter(Jitter::Half);

/// A session that lasts for so long has succeeded: the next attempt is a first one.
const STEADY: Duration = Duration::from_secs(5);

impl Context {
    /// Renews the proof of the log position, which an upgrade or a key rotation may have left missing or invalid.
    fn keep_signed_head(&self, welcome: &Welcome) {
        let head = Position::from(welcome.head);
        // The proof for another epoch comes with its snapshot.
        if head.epoch == self.sources.log.positions.applied().epoch
            && let Some(disk) = &self.disk
            && let Some(proof) = PositionProof::from_signature(head, &welcome.head_signature)
        {
            disk.keep_proof(proof);
        }
    }
}

impl Session {
    /// None yet.
    pub(super) fn new(
        endpoint: Arc<Endpoint>,
        route: Route,
        context: Arc<Context>,
        stopped: CancellationToken,
    ) -> Self {
        let failures = context.join_status.reporter(endpoint.url(), Some(route));
        Self {
            endpoint,
            route,
            context,
            instance: 0,
            marks: Marks::default(),
            failures,
            rejection: None,
            stopped,
        }
    }

    /// Keeps it until it ends after `unlisted`; rings the bell whenever it ends.
    pub(super) async fn keep(mut self, unlisted: CancellationToken, bell: Arc<Notify>) {
        let mut backoff = RECONNECT_BACKOFF;
        while !unlisted.is_cancelled() {
            let (ended, lasted) = self.converse().await;
            bell.notify_one();
            if lasted.is_some_and(|lasted| lasted >= STEADY) {
                backoff = RECONNECT_BACKOFF;
            }
            let pausing = sleep(backoff.next_delay());
            if unlisted.run_until_cancelled(pausing).await.is_none() {
                break;
            }
            if self.context.open_sessions.is_with(self.instance) {
                // It has one session with a node, and took the later one.
                self.tell_of_another();
                let alone = self.context.open_sessions.without(self.instance);
                let _unlisted = unlisted.run_until_cancelled(alone).await.is_none();
            } else {
                self.failures.report_failure(ended.kind(), &ended);
            }
        }
        if !self.stopped.is_cancelled() {
            tracing::info!(endpoint = self.endpoint.url(), way = %self.route, "this control plane is no longer listed");
        }
    }

    fn tell_of_another(&self) {
        tracing::info!(
            endpoint = self.endpoint.url(), way = %self.route,
            "already connected to this control plane at another address; waiting for that session to end"
        );
    }

    /// One session to its end, and how long it lasted, if it began.
    async fn converse(&mut self) -> (Ended, Option<Duration>) {
        let opening = timeout(WELCOME_TIMEOUT, Box::pin(self.open()));
        let opened =
            self.stopped.run_until_cancelled(opening).await.unwrap_or(Ok(Err(Ended::Stopped)));
        let is_unrelated = matches!(opened, Ok(Err(Ended::UnrelatedLog)));
        self.rejection = is_unrelated.then(|| self.context.sources.log.lineage.reject());
        let mut opened = match opened.unwrap_or(Err(Ended::Silent)) {
            Ok(opened) => opened,
            Err(ended) => return (ended, None),
        };
        let Context { open_sessions, sources, names, issuer_keys, .. } = &*self.context;
        let (began, welcome) = (Instant::now(), &opened.welcome);
        names.on_session_start(welcome.now_ms);
        if let Some(drain) = &welcome.region_drain {
            self.context.region_drain.apply(drain.clone());
        }
        let count = sources.log.metrics.sessions(self.endpoint.url());
        let _place = open_sessions.open(opened.connections.clone(), welcome.instance, count);
        let _connected = names.connectivity.track_session();
        self.instance = welcome.instance;
        // The session is kept even so: receipts then name this node as one that is behind.
        let key = &welcome.issuer_key;
        if key.is_empty() || issuer_keys.iter().any(|it| it.eq_ignore_ascii_case(key)) {
            self.failures.report_connected();
            self.context.keep_signed_head(welcome);
        } else {
            self.failures.report_failure(JoinFailure::UntrustedIssuer, &UntrustedKey(key.clone()));
        }
        let mut reporter = Reporter::new(sources.clone(), welcome, self.marks);
        tracing::info!(
            endpoint = self.endpoint.url(), way = %self.route, version = welcome.version,
            "connected to a control plane"
        );
        let ended = self.talk(&mut opened, &mut reporter).await;
        self.failures.clear();
        if matches!(ended, Ended::Stopped) {
            report_stop(opened, &mut reporter).await;
        }
        self.marks = reporter.marks();
        (ended, Some(began.elapsed()))
    }

    async fn open(&self) -> Result<Opened, Ended> {
        let Context { register, gossip, sources, names, open_sessions, .. } = &*self.context;
        let log = &sources.log;
        let expected = ExpectedLineage::default();
        let token = self.endpoint.token(Arc::clone(&expected));
        let connections = Connections::connect(self.endpoint.target(self.route)?, token).await?;
        let mut client = Client::new(connections.session());
        let applied = Some(log.positions.applied().into());
        let proof = gossip.get().and_then(EdgePlane::newest).unwrap_or_default();
        // An open session counts, or an empty edge would alternate between two running logs.
        let in_use = !open_sessions.is_empty() || names.holds_sites_or_names();
        let followed = log.lineage.describe(log.keys.pepper(), log.positions.known(), in_use);
        let followed_log = Some(followed.clone());
        let register = Register { applied, proof, followed_log, ..register.clone() };
        // One report: another is made when it has left, and tells what is true then.
        let ((answers, answered), (reports, reported)) =
            (mpsc::channel(MAX_WAITING), mpsc::channel(1));
        let mut down = client.session(requests(register, answered, reported)).await?.into_inner();
        match down.message().await?.and_then(|first| first.kind) {
            Some(Down::Welcome(welcome)) => {
                if welcome.unrelated_log || !log.lineage.follow(&followed, &welcome) {
                    return Err(Ended::UnrelatedLog);
                }
                if !welcome.lineage.is_empty()
                    && let Ok(lineage) = welcome.lineage.parse()
                {
                    expected.get_or_init(|| lineage);
                }
                Ok(Opened { connections, welcome, down, answers, reports })
            }
            _ => Err(Ended::Closed),
        }
    }

    async fn talk(&self, opened: &mut Opened, reporter: &mut Reporter) -> Ended {
        let Context {
            sources, inspector, origins, committees, prefetcher, preloads, cordon, ..
        } = &*self.context;
        let mut preloads = Preloads::new(prefetcher.clone(), Arc::clone(preloads));
        let mut keys = ToldKeys::default();
        let Opened { connections, welcome, down, answers, reports } = opened;
        let mut head = Position::from(welcome.head);
        sources.log.positions.head(head);
        let mut asks = FuturesUnordered::new();
        // At once: what was applied or done while there was no session.
        let mut report_at = Instant::now();
        loop {
            tokio::select! {
                message = down.message(), if asks.len() < MAX_ASKS => {
                    match message {
                        Ok(Some(SessionResponse { kind })) => match kind {
                            Some(Down::Origins(pool)) => origins.take(head.epoch, pool),
                            Some(Down::Committee(committee)) => committees.update(committee),
                            Some(Down::Head(at)) => {
                                head = head.max(at.into());
                                sources.log.positions.head(head);
                            }
                            Some(Down::Ask(ask)) => asks.push(inspector.answer(ask)),
                            Some(Down::Preload(piece)) => preloads.take(piece),
                            Some(Down::Keys(part)) => {
                                add_revoked_keys(&part, &sources.log);
                                keys.take(part, &sources.log.keys);
                                self.context.names.request_save();
                            }
                            Some(Down::Cordon(word)) => cordon.apply(word),
                            Some(Down::RegionDrain(drain)) => self.context.region_drain.apply(drain),
                            Some(Down::Welcome(_)) | None => {}
                        },
                        Ok(None) => return Ended::Closed,
                        Err(status) => return status.into(),
                    }
                }
                Some(answer) = asks.next() => {
                    // A control plane that does not read asks in vain.
                    let _was_sent = answers.try_send(upward(Up::Answer(answer))).is_ok();
                }
                () = self.stopped.cancelled() => return Ended::Stopped,
                () = sources.log.lineage.left(welcome) => return Ended::UnrelatedLog,
                () = reporter.news() => report_at = report_at.min(Instant::now() + COALESCE),
                () = preloads.work() => report_at = report_at.min(Instant::now() + COALESCE),
                () = sleep_until(report_at) => {
                    connections.close_idle();
                    report_at = Instant::now() + tell(reports, reporter, &mut preloads);
                }
            }
        }
    }
}

/// Sends a report, if the last one has left; says when the next one is due.
fn tell(
    reports: &mpsc::Sender<SessionRequest>,
    reporter: &mut Reporter,
    preloads: &mut Preloads,
) -> Duration {
    let Ok(place) = reports.try_reserve() else { return COALESCE };
    let (report, is_all) = reporter.report();
    let (preloaded, are_all) = preloads.report(MAX_PRELOADED);
    let report = Report { preloads: preloaded, ..report };
    place.send(upward(Up::Report(report)));
    if is_all && are_all { HEARTBEAT } else { COALESCE }
}

/// Sends the remaining reports, marks the last one as `stopped`, and waits for the control plane to end the session.
async fn report_stop(opened: Opened, reporter: &mut Reporter) {
    let Opened { mut down, answers, reports, .. } = opened;
    while let Ok(place) = reports.reserve().await {
        let (report, is_last) = reporter.report();
        place.send(upward(Up::Report(Report { stopped: is_last, ..report })));
        if is_last {
            break;
        }
    }
    // Closing the request stream also ends the session with a control plane that does not know `stopped`.
    drop((answers, reports));
    while let Ok(Some(_)) = down.message().await {}
}

fn upward(kind: Up) -> SessionRequest {
    SessionRequest { kind: Some(kind) }
}

fn requests(
    register: Register,
    answers: mpsc::Receiver<SessionRequest>,
    reports: mpsc::Receiver<SessionRequest>,
) -> impl Stream<Item = SessionRequest> {
    let first = stream::iter([upward(Up::Register(register))]);
    first.chain(stream::select(ReceiverStream::new(answers), ReceiverStream::new(reports)))
}
