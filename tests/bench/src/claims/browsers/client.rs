//! The load generator: browsers that open a connection, load a page and check every response.

use std::{iter::once, mem::take, time::Duration};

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
use tokio::time::{Instant, sleep, timeout};

use super::workload::{Fetch, Kind, Library, Visit};
use crate::tls_client::{Handshake, TlsClient};

/// Concurrent visits in a closed loop.
const CONCURRENCY: usize = 16;

/// Sessions saved in advance, so that a visit never resumes one whose ticket has not arrived.
const SPARE_SESSIONS: usize = 512;

/// After its first request, a visit sends bursts of this many requests.
const BURST: usize = 7;

const VISIT_TIMEOUT: Duration = Duration::from_secs(30);

/// Time for the last connections of a round to close.
const CLOSE_TIME: Duration = Duration::from_millis(10);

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

/// The client's view of one round.
#[derive(Debug, Default)]
pub(super) struct Load {
    pub(super) seconds: f64,
    pub(super) requests: usize,
    /// Responses with `X-Source: disk`, which only the edge sends.
    pub(super) from_disk: usize,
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

    /// Collects sessions to resume, and then sends `visits`.
    pub(super) async fn warm_up(&self, visits: &[Visit]) -> anyhow::Result<()> {
        let fetches = vec![Fetch { rank: 0, kind: Kind::Whole }];
        let first_visit = Visit { handshake: Handshake::Full, fetches };
        for _ in 0..SPARE_SESSIONS {
            self.visit(&first_visit).await?;
        }
        self.run(visits).await?;
        Ok(())
    }

    /// Sends `visits` in a closed loop, and fails at the first wrong response.
    pub(super) async fn run(&self, visits: &[Visit]) -> anyhow::Result<Load> {
        let started = Instant::now();
        let visits = stream::iter(visits).map(anyhow::Ok);
        visits.try_for_each_concurrent(CONCURRENCY, |visit| self.visit(visit)).await?;
        let seconds = started.elapsed().as_secs_f64();
        sleep(CLOSE_TIME).await;
        let load = take(&mut *self.load.lock());
        Ok(Load { seconds, ..load })
    }

    /// Sends the requests of `visits` one at a time, and returns the share during which `counter` rose.
    pub(super) async fn share_that_raises(
        &self,
        visits: &[Visit],
        counter: impl Fn() -> anyhow::Result<f64>,
    ) -> anyhow::Result<f64> {
        let mut raised = 0_u32;
        for visit in visits {
            let one_by_one = async |sender: Sender| {
                let mut before = counter()?;
                for fetch in &visit.fetches {
                    self.fetch(sender.clone(), *fetch).await?;
                    let after = counter()?;
                    raised += u32::from(after > before);
                    before = after;
                }
                Ok(())
            };
            self.with_connection(visit.handshake, one_by_one).await?;
        }
        let load = take(&mut *self.load.lock());
        Ok(f64::from(raised) / load.requests as f64)
    }

    async fn visit(&self, visit: &Visit) -> anyhow::Result<()> {
        let (first, rest) = visit.fetches.split_at(1);
        let in_bursts = async |sender: Sender| {
            for burst in once(first).chain(rest.chunks(BURST)) {
                try_join_all(burst.iter().map(|fetch| self.fetch(sender.clone(), *fetch))).await?;
            }
            Ok(())
        };
        self.with_connection(visit.handshake, in_bursts).await
    }

    /// Opens a connection, and closes it when `load_page` has finished.
    async fn with_connection(
        &self,
        handshake: Handshake,
        load_page: impl AsyncFnOnce(Sender) -> anyhow::Result<()>,
    ) -> anyhow::Result<()> {
        let loading = Box::pin(async {
            let stream = Box::new(self.tls.connect(handshake).await?);
            let mut builder = Builder::new(TokioExecutor::new());
            // The flow control windows and the header table of Chromium.
            builder.initial_stream_window_size(6_u32 << 20);
            builder.initial_connection_window_size(15_u32 << 20);
            builder.header_table_size(65_536_u32);
            let (sender, connection) =
                builder.handshake::<_, Empty<Bytes>>(TokioIo::new(stream)).await?;
            // The connection ends when `load_page` drops the sender. An earlier error fails a request.
            let (loaded, _closed) = join(load_page(sender), connection).await;
            loaded
        });
        timeout(VISIT_TIMEOUT, loading).await.context("a visit timed out")?
    }

    async fn fetch(&self, mut sender: Sender, fetch: Fetch) -> anyhow::Result<()> {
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
        load.requests += 1;
        if head.headers.get("x-source").is_some_and(|source| source == "disk") {
            load.from_disk += 1;
        }
        Ok(())
    }
}
