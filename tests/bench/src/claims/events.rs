//! Ten thousand events a second: into the outbox, and out of it to a receiver on this machine.

use std::{
    collections::{HashMap, HashSet},
    fs,
    time::Duration,
};

use anyhow::{Context as _, ensure};
use futures_util::{StreamExt as _, future::try_join_all, stream};
use http::{Method, StatusCode};
use serde_json::{Value, json};
use tokio::{
    runtime::Builder,
    time::{Instant, sleep_until},
};
use tonic::{
    Request,
    metadata::AsciiMetadataValue,
    transport::{Channel, Endpoint},
};
use wcdn_dev::{Cluster, Topology, control_plane::ControlPlane};
use wcdn_proto::pb::admin::v1::{
    SendEventRequest, webhook_service_client::WebhookServiceClient as Webhooks,
};
use wcdn_tests::{client::Client, receiver::Receiver};

use crate::{
    figures::{Figures, Unit},
    process::resident,
};

/// What was promised.
const PER_SECOND: f64 = 10_000.0;

/// What is asked for, so that an event too few is not for want of asking.
const ASKED: u64 = 10_200;

/// Entries of the audit log that one transaction writes, and things that they are about by turns.
const TOGETHER: u64 = 100;
const SUBJECTS: u64 = 1_000;

/// Calls under way at once, over so many connections.
const CALLS: usize = 512;
const CONNECTIONS: usize = 8;

/// How long nothing may arrive while something is missing.
const PATIENCE: Duration = Duration::from_secs(30);

/// A control plane, and who is told.
struct Stage<'a> {
    control_plane: &'a ControlPlane,
    receiver: Receiver,
    store: &'static str,
    seconds: u64,
}

/// What arrived.
#[derive(Default)]
struct Arrived {
    ids: HashSet<String>,
    /// The latest event about each thing.
    latest: HashMap<String, u64>,
    twice: u64,
    disordered: u64,
}

pub(crate) fn measure(is_quick: bool) -> anyhow::Result<Vec<Figures>> {
    let runtime = Builder::new_multi_thread().enable_all().build()?;
    let (seconds, mut all) = (if is_quick { 2 } else { 10 }, Vec::new());
    for (store, control_planes) in [("SQLite", 1), ("PostgreSQL", 2)] {
        all.extend(runtime.block_on(of_store(store, control_planes, seconds))?);
    }
    Ok(all)
}

async fn of_store(
    store: &'static str,
    control_planes: u16,
    seconds: u64,
) -> anyhow::Result<[Figures; 2]> {
    let topology = Topology {
        control_plane: true,
        control_planes,
        edges_per_region: 0,
        ..Topology::for_tests()
    };
    let cluster = Box::pin(Cluster::start(&topology)).await?;
    let control_plane = cluster.control_plane().context("the cluster has no control plane")?;
    let receiver = Receiver::start(|_| (StatusCode::NO_CONTENT, "")).await;
    let mut stage = Stage { control_plane, receiver, store, seconds };
    stage.has_webhook().await?;
    let figures = [stage.entries().await?, stage.calls().await?];
    drop(stage);
    cluster.stop().await;
    Ok(figures)
}

/// When something of this number is due.
fn due(began: Instant, n: u64) -> Instant {
    began + Duration::from_micros(n * 1_000_000 / ASKED)
}

impl Stage<'_> {
    async fn has_webhook(&self) -> anyhow::Result<()> {
        let events = ["custom.*", "system.node_registered"];
        let webhook = json!({
            "name": "bench", "url": self.receiver.url(), "events": events, "allVaults": true,
        });
        let url = format!("http://{}/api/v1/webhooks", self.control_plane.http);
        let client = Client::default();
        let asking =
            client.request(Method::POST, &url).header("x-api-key", &self.control_plane.key);
        let asking = asking.header("content-type", "application/json").body(webhook.to_string());
        let reply = asking.send().await;
        ensure!(reply.status.is_success(), "cannot create the webhook: {reply:?}");
        Ok(())
    }

    /// As whatever happens is written down: in the transaction that makes it happen.
    async fn entries(&mut self) -> anyhow::Result<Figures> {
        let (internals, began) = (self.control_plane.internals(), Instant::now());
        let count = ASKED * self.seconds;
        let writing = async {
            for from in (0..count).step_by(usize::try_from(TOGETHER)?) {
                sleep_until(due(began, from)).await;
                internals.write_entries(from, TOGETHER, SUBJECTS).await?;
            }
            anyhow::Ok(began.elapsed())
        };
        self.measured("audit log entries", count, began, writing).await
    }

    /// As somebody sends them: one in each call.
    async fn calls(&mut self) -> anyhow::Result<Figures> {
        let endpoint = Endpoint::from_shared(format!("http://{}", self.control_plane.grpc))?;
        let key: AsciiMetadataValue = self.control_plane.key.parse()?;
        let channels = try_join_all((0..CONNECTIONS).map(|_| endpoint.connect())).await?;
        let clients: Vec<Webhooks<Channel>> = channels.into_iter().map(Webhooks::new).collect();
        let (count, began) = (ASKED * self.seconds, Instant::now());
        let calls = (0..count).zip(clients.iter().cycle()).map(|(n, client)| {
            let (mut client, key) = (client.clone(), key.clone());
            async move {
                sleep_until(due(began, n)).await;
                let (name, data) = ("sold".to_owned(), format!("{{\"n\": {n}}}"));
                let mut call = Request::new(SendEventRequest { name, data, ..Default::default() });
                call.metadata_mut().insert("x-api-key", key);
                client.send_event(call).await
            }
        });
        let writing = async {
            let mut calls = stream::iter(calls).buffer_unordered(CALLS);
            while let Some(called) = calls.next().await {
                called.context("an event was rejected")?;
            }
            anyhow::Ok(began.elapsed())
        };
        self.measured("custom events, one per call", count, began, writing).await
    }

    /// Writes, and receives meanwhile, until all is there.
    async fn measured(
        &mut self,
        what: &str,
        count: u64,
        began: Instant,
        writing: impl Future<Output = anyhow::Result<Duration>>,
    ) -> anyhow::Result<Figures> {
        let this = std::process::id();
        fs::write("/proc/self/clear_refs", "5")?;
        let (before, mut arrived) = (resident(this, "VmRSS:")?, Arrived::default());
        let receiving = async {
            while (arrived.ids.len() as u64) < count {
                let posted = self.receiver.next(PATIENCE).await;
                let Some(posted) = posted else { break };
                let id = posted.headers["webhook-id"].to_str()?.to_owned();
                arrived.take(id, &serde_json::from_slice(&posted.body)?);
            }
            anyhow::Ok(began.elapsed())
        };
        let (written, delivered) = tokio::try_join!(writing, receiving)?;
        let lost = count - arrived.ids.len() as u64;
        ensure!(lost == 0, "{lost} of {count} {what} were not delivered");
        let disordered = arrived.disordered;
        ensure!(disordered == 0, "{disordered} of {count} {what} were delivered out of order");
        let per_second = |took: Duration| count as f64 / took.as_secs_f64();
        let mut figures = Figures::new(format!("events: {count} {what}, on {}", self.store));
        figures.at_least("written", per_second(written), PER_SECOND, Unit::PerSecond);
        figures.at_least("delivered", per_second(delivered), PER_SECOND, Unit::PerSecond);
        let behind = delivered.saturating_sub(written).as_secs_f64();
        figures.note("time from the last write to the last delivery", behind, Unit::Seconds);
        figures.note("delivered twice", arrived.twice as f64, Unit::Count);
        // With whoever writes and whoever receives: all of it is one process.
        let most = resident(this, "VmHWM:")?;
        figures.note("memory growth of the whole process", most - before, Unit::MiB);
        Ok(figures)
    }
}

impl Arrived {
    fn take(&mut self, id: String, event: &Value) {
        if !self.ids.insert(id) {
            self.twice += 1;
            return;
        }
        // What somebody sends by a call is about nothing: it has no order.
        let data = &event["data"];
        let (Some(subject), Some(n)) = (data["id"].as_str(), data["n"].as_u64()) else { return };
        let latest = self.latest.entry(subject.to_owned()).or_default();
        self.disordered += u64::from(n < *latest);
        *latest = n.max(*latest);
    }
}
