//! The load generator: browsers that open a connection, load a page and check every response.

use std::{collections::BTreeMap, fmt, iter::once, mem::take, time::Duration};

use anyhow::{Context as _, ensure};
use bytes::Bytes;
use futures_util::{
    StreamExt as _, TryStreamExt as _,
    future::{join, try_join_all},
    stream,
};
use http::{HeaderMap, HeaderValue, Request, StatusCode, header};
use http_body_util::{BodyExt as _, Empty};
use hyper::client::conn::http2::{Builder, SendRequest};
use hyper_util::rt::{TokioExecutor, TokioIo};
use parking_lot::Mutex;
use tokio::{
    task::yield_now,
    time::{Instant, sleep, sleep_until, timeout},
};

use super::workload::{Fetch, Kind, Library, REQUESTS_PER_VISIT, Visit};
use crate::tls_client::{Handshake, TlsClient};

/// Concurrent visits in a closed loop.
const CONCURRENCY: usize = 16;

/// Sessions saved in advance, so that a visit never resumes one whose ticket has not arrived.
const SPARE_SESSIONS: usize = 512;

/// After its first request, a visit sends bursts of this many requests.
const BURST: usize = 7;
const BURST_INTERVAL: Duration = Duration::from_millis(20);

const VISIT_TIMEOUT: Duration = Duration::from_secs(30);

/// Time for the last connections of a round to close.
const CLOSE_TIME: Duration = Duration::from_millis(10);

/// Tokio's timers fire up to this late, so the client polls for the end of a wait.
const TIMER_SLACK: Duration = Duration::from_millis(2);

const HEADERS: [(&str, &str); 12] = [
    ("sec-ch-ua", "\"Chromium\";v=\"140\", \"Not=A?Brand\";v=\"24\""),
    ("sec-ch-ua-mobile", "?0"),
    ("sec-ch-ua-platform", "\"Linux\""),
    (
        "user-agent",
        "Mozilla/5.0 (X11; Linux x86_64) AppleWebKit/537.36 (KHTML, like Gecko) \
         Chrome/140.0.0.0 Safari/537.36",
    ),
    ("accept", "image/avif,image/webp,image/apng,image/svg+xml,image/*,*/*;q=0.8"),
    ("sec-fetch-site", "cross-site"),
    ("sec-fetch-mode", "no-cors"),
    ("sec-fetch-dest", "image"),
    ("referer", "https://www.example.com/"),
    ("accept-encoding", "gzip, deflate, br, zstd"),
    ("accept-language", "en-US,en;q=0.9"),
    ("priority", "i"),
];

type Sender = SendRequest<Empty<Bytes>>;

/// The number of responses from each cache tier.
pub(super) type Tiers = BTreeMap<String, usize>;

/// The timing of requests.
#[derive(Debug, Clone, Copy)]
pub(super) enum Pace {
    /// Each burst starts when the previous one has finished.
    Closed,
    /// Requests follow a schedule, whether or not earlier ones have finished.
    Open { per_second: f64 },
}

impl fmt::Display for Pace {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Closed => f.write_str("full load"),
            Self::Open { per_second } => write!(f, "half load of {per_second:.0}/s"),
        }
    }
}

/// The client's view of one round.
#[derive(Debug, Default)]
pub(super) struct Load {
    pub(super) seconds: f64,
    /// For each request, the time from its scheduled start to its last byte.
    pub(super) latency_micros: Vec<f64>,
    /// From `X-Source`, which only the edge sends.
    pub(super) tiers: Tiers,
}

/// The browsers of one server.
pub(super) struct Browsers<'a> {
    tls: TlsClient,
    library: &'a Library,
    headers: HeaderMap,
    load: Mutex<Load>,
}

impl<'a> Browsers<'a> {
    pub(super) fn new(tls: TlsClient, library: &'a Library) -> Self {
        let mut headers = HeaderMap::new();
        for (name, value) in HEADERS {
            headers.insert(name, HeaderValue::from_static(value));
        }
        Self { tls, library, headers, load: Mutex::default() }
    }

    /// Collects sessions to resume, and then sends `visits` to fill the server's memory cache.
    pub(super) async fn warm_up(&self, visits: &[Visit]) -> anyhow::Result<()> {
        let fetches = vec![Fetch { rank: 0, kind: Kind::Whole }];
        let first_visit = Visit { handshake: Handshake::Full, gap: 0.0, fetches };
        for _ in 0..SPARE_SESSIONS {
            self.visit(&first_visit, None).await?;
        }
        self.run(visits, Pace::Closed).await?;
        Ok(())
    }

    /// Sends `visits`, and fails at the first wrong response.
    pub(super) async fn run(&self, visits: &[Visit], pace: Pace) -> anyhow::Result<Load> {
        let started = Instant::now();
        match pace {
            Pace::Closed => {
                let visits = stream::iter(visits).map(anyhow::Ok);
                visits
                    .try_for_each_concurrent(CONCURRENCY, |visit| self.visit(visit, None))
                    .await?;
            }
            Pace::Open { per_second } => {
                let seconds = (visits.len() * REQUESTS_PER_VISIT) as f64 / per_second;
                let gaps: f64 = visits.iter().map(|visit| visit.gap).sum();
                // The lead time covers creating the futures.
                let mut due = started + BURST_INTERVAL;
                let mut scheduled = Vec::new();
                for visit in visits {
                    scheduled.push(self.visit(visit, Some(due)));
                    due += Duration::from_secs_f64(seconds * visit.gap / gaps);
                }
                try_join_all(scheduled).await?;
            }
        }
        let seconds = started.elapsed().as_secs_f64();
        sleep(CLOSE_TIME).await;
        let load = take(&mut *self.load.lock());
        Ok(Load { seconds, ..load })
    }

    async fn visit(&self, visit: &Visit, due: Option<Instant>) -> anyhow::Result<()> {
        if let Some(due) = due {
            wait_until(due).await;
        }
        let loading = Box::pin(self.connect_and_load(visit, due));
        timeout(VISIT_TIMEOUT, loading).await.context("a visit timed out")?
    }

    async fn connect_and_load(&self, visit: &Visit, due: Option<Instant>) -> anyhow::Result<()> {
        let stream = Box::new(self.tls.connect(visit.handshake).await?);
        let mut builder = Builder::new(TokioExecutor::new());
        // The flow control windows and the header table of Chromium.
        builder.initial_stream_window_size(6_u32 << 20);
        builder.initial_connection_window_size(15_u32 << 20);
        builder.header_table_size(65_536_u32);
        let (sender, connection) =
            builder.handshake::<_, Empty<Bytes>>(TokioIo::new(stream)).await?;
        // The connection ends when `load_page` drops the sender. An earlier error fails a request.
        let (loaded, _closed) = join(self.load_page(sender, visit, due), connection).await;
        loaded
    }

    async fn load_page(
        &self,
        sender: Sender,
        visit: &Visit,
        due: Option<Instant>,
    ) -> anyhow::Result<()> {
        let (first, rest) = visit.fetches.split_at(1);
        let bursts = once(first).chain(rest.chunks(BURST));
        if let Some(due) = due {
            let scheduled = bursts
                .zip(0_u32..)
                .map(|(burst, number)| self.burst(&sender, burst, due + BURST_INTERVAL * number));
            try_join_all(scheduled).await?;
        } else {
            for burst in bursts {
                self.burst(&sender, burst, Instant::now()).await?;
            }
        }
        Ok(())
    }

    async fn burst(&self, sender: &Sender, fetches: &[Fetch], due: Instant) -> anyhow::Result<()> {
        wait_until(due).await;
        try_join_all(fetches.iter().map(|fetch| self.fetch(sender.clone(), *fetch, due))).await?;
        Ok(())
    }

    async fn fetch(&self, mut sender: Sender, fetch: Fetch, due: Instant) -> anyhow::Result<()> {
        let object = &self.library.objects[fetch.rank];
        let url = format!("https://127.0.0.1:{}{}", self.tls.port, object.path());
        let mut request = Request::get(url).body(Empty::<Bytes>::new())?;
        let headers = request.headers_mut();
        headers.clone_from(&self.headers);
        let size = object.bytes.len();
        let (status, offset) = match fetch.kind {
            Kind::Whole => (StatusCode::OK, 0),
            Kind::Conditional => {
                headers.insert(header::IF_NONE_MATCH, format!("\"{}\"", object.id).parse()?);
                (StatusCode::NOT_MODIFIED, size)
            }
            Kind::Range => {
                headers.insert(header::RANGE, format!("bytes={}-{}", size / 2, size - 1).parse()?);
                (StatusCode::PARTIAL_CONTENT, size / 2)
            }
        };
        let (head, mut body) = sender.send_request(request).await?.into_parts();
        ensure!(head.status == status, "{fetch:?} returned {} instead of {status}", head.status);
        let mut expected = &object.bytes[offset..];
        while let Some(frame) = body.frame().await {
            let data = frame?.into_data().unwrap_or_default();
            let rest = expected.strip_prefix(&data[..]);
            expected = rest.with_context(|| format!("{fetch:?} returned the wrong content"))?;
        }
        ensure!(expected.is_empty(), "{fetch:?} ended {} bytes early", expected.len());
        let mut load = self.load.lock();
        load.latency_micros.push(due.elapsed().as_secs_f64() * 1e6);
        if let Some(tier) = head.headers.get("x-source") {
            *load.tiers.entry(tier.to_str()?.to_owned()).or_default() += 1;
        }
        Ok(())
    }
}

async fn wait_until(due: Instant) {
    if due > Instant::now() + TIMER_SLACK {
        sleep_until(due - TIMER_SLACK).await;
    }
    while Instant::now() < due {
        yield_now().await;
    }
}
