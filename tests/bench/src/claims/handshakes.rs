//! CPU time per TLS handshake, full and resumed, compared with the peers that terminate TLS.

use std::time::Duration;

use anyhow::{Context as _, ensure};
use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _, copy, sink},
    runtime::Builder,
    time::{Instant, timeout},
};

use crate::{
    best_peer::{Ratio, Series},
    cpu::{self, Stopwatch},
    figures::{Figures, KeyResult, Rounds, Unit},
    hits::Plan,
    origin::{self, Origin},
    target::{Running, Surroundings, Target, certificate::Certificate},
    tls_client::{Handshake, TlsClient},
};

const SERVERS: [Target; 4] = [Target::Edge, Target::Nginx, Target::Haproxy, Target::TrafficServer];

const CONCURRENCY: usize = 16;
const TIMEOUT: Duration = Duration::from_secs(20);

/// Handshakes of each kind in a round, per millisecond of `--seconds`.
const HANDSHAKES_PER_MILLI: u128 = 2;
const WARM_UP_HANDSHAKES: u128 = 100;

/// The HTTP/2 connection preface, with an empty SETTINGS frame.
const PREFACE: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0";
const SETTINGS_FRAME: u8 = 4;

struct Server {
    running: Running,
    client: TlsClient,
    samples: Vec<Sample>,
}

/// One kind of handshake in one round.
struct Sample {
    handshake: Handshake,
    cpu_micros: f64,
    /// Share of the server's core that other processes used.
    foreign: f64,
}

pub(crate) fn measure(plan: &Plan) -> anyhow::Result<Vec<Figures>> {
    let certificate = Certificate::new()?;
    let origin = Origin::start(|_, _, stream| origin::send(stream, None))?;
    let around = Surroundings { origin: origin.port, sizes: &[], certificate: &certificate };
    let mut servers = Vec::new();
    for target in SERVERS.into_iter().filter(|target| plan.targets.contains(target)) {
        let running = target.start(&around)?;
        let client = TlsClient::new(running.tls_port(), &certificate)?;
        servers.push(Server { running, client, samples: Vec::new() });
    }
    cpu::pinned_to(1, || run_rounds(plan, &mut servers))?;

    let mut details = Figures::new("handshakes: CPU time per TLS handshake");
    let mut ratios =
        Figures::new("handshakes: CPU time per TLS handshake, relative to the best peer");
    for (handshake, what, key_result) in [
        (Handshake::Full, "full", Some(KeyResult::FullHandshake)),
        (Handshake::Resumed, "resumed", None),
    ] {
        let all: Vec<Series> = servers.iter().map(|server| server.series(handshake)).collect();
        for series in &all {
            details.note(format!("{what}, {}", series.label), series.micros.median(), Unit::Micros);
            details.spread(&series.micros);
        }
        Ratio { what, limit: 0.8, key_result }.add_to(&mut ratios, &all);
    }
    Ok(vec![details, ratios])
}

fn run_rounds(plan: &Plan, servers: &mut [Server]) -> anyhow::Result<()> {
    let runtime = Builder::new_current_thread().enable_all().build()?;
    for server in &mut *servers {
        runtime.block_on(server.run_round(WARM_UP_HANDSHAKES))?;
        server.samples.clear();
    }
    let count = plan.time.as_millis().max(1) * HANDSHAKES_PER_MILLI;
    for round in 1..=plan.rounds {
        eprintln!("handshakes: round {round} of {}", plan.rounds);
        for server in &mut *servers {
            runtime.block_on(server.run_round(count))?;
        }
        servers.reverse();
    }
    Ok(())
}

impl Server {
    /// Measures `count` full handshakes, and then resumes each of their sessions.
    async fn run_round(&mut self, count: u128) -> anyhow::Result<()> {
        for handshake in [Handshake::Full, Handshake::Resumed] {
            let stopwatch = Stopwatch::start(self.running.pid());
            let busy = cpu::busy(0)?;
            let started = Instant::now();
            let client = &self.client;
            stream::iter(0..count)
                .map(anyhow::Ok)
                .try_for_each_concurrent(CONCURRENCY, |_| async move {
                    timeout(TIMEOUT, Box::pin(open_and_close(client, handshake))).await?
                })
                .await
                .context(self.running.target().name())?;
            let used = stopwatch.seconds()?;
            let foreign = (cpu::busy(0)? - busy - used) / started.elapsed().as_secs_f64();
            self.samples.push(Sample { handshake, cpu_micros: used * 1e6 / count as f64, foreign });
        }
        Ok(())
    }

    fn series(&self, handshake: Handshake) -> Series {
        let samples = || self.samples.iter().filter(move |sample| sample.handshake == handshake);
        let foreign = Rounds(samples().map(|sample| sample.foreign).collect());
        let warning = if cpu::is_disturbed_by(foreign.median()) { " (noisy)" } else { "" };
        let target = self.running.target();
        let micros = Rounds(samples().map(|sample| sample.cpu_micros).collect());
        Series { target, label: format!("{}{warning}", target.name()), micros }
    }
}

async fn open_and_close(client: &TlsClient, handshake: Handshake) -> anyhow::Result<()> {
    let mut stream = client.connect(handshake).await?;
    stream.write_all(PREFACE).await?;
    stream.flush().await?;
    // The first frame shows that the server has finished the handshake and sent its tickets.
    let mut header = [0_u8; 9];
    stream.read_exact(&mut header).await?;
    ensure!(header[3] == SETTINGS_FRAME, "the first HTTP/2 frame is not SETTINGS: {header:?}");
    // Some servers reset the connection, or close it without a TLS alert.
    let _is_clean = stream.shutdown().await.is_ok() && copy(&mut stream, &mut sink()).await.is_ok();
    Ok(())
}
