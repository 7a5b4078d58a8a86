//! Asks origins, a few at a time.

use std::{sync::Arc, time::Duration};

use tokio::{
    sync::Semaphore,
    time::{Instant, timeout},
};
use wcdn_config::Config;
use wcdn_proto::BlobId;
use wcdn_store::{
    now_ms,
    origins::model::{
        fault::Fault,
        probe::{Probe, ProbeKind},
        target::{Kind, Target},
    },
};
use wcdn_walrus::{Aggregator, BaseUrl, HttpClient, HttpOptions, KNOWN_LIVE_BLOB, Publisher};

/// Asks origins. Clones share its connections and its bounds.
#[derive(Debug, Clone)]
pub(crate) struct Prober {
    http: HttpClient,
    /// For publishers that the configuration names, wherever they are.
    own: HttpClient,
    named: Arc<[BaseUrl]>,
    timeout: Duration,
    known_blob: Option<BlobId>,
    room: Arc<Semaphore>,
}

impl Prober {
    pub(crate) fn new(config: &Config) -> Self {
        let health = &config.health;
        let timeout = health.timeout.duration();
        let client = |public_only| {
            let options = HttpOptions { connect_timeout: timeout, ..HttpOptions::default() };
            HttpClient::new(HttpOptions { public_only, ..options })
        };
        let of_network = config.walrus.network.public().and_then(|_| KNOWN_LIVE_BLOB.parse().ok());
        Self {
            http: client(!health.allow_private),
            own: client(false),
            named: config.publishers.iter().map(|publisher| publisher.url.clone()).collect(),
            timeout,
            known_blob: health.known_blob.or(of_network),
            room: Arc::new(Semaphore::new(health.max_probes)),
        }
    }

    /// The blob that every aggregator should have.
    pub(crate) fn known_blob(&self) -> Option<BlobId> {
        self.known_blob
    }

    /// Asks an origin all that there is to ask.
    pub(crate) async fn probe(&self, target: &Target) -> Vec<Probe> {
        // It is never closed.
        let _place = self.room.acquire().await;
        match target.key.kind {
            Kind::Publisher => vec![self.alive(target).await],
            Kind::Aggregator => {
                let aggregator = self.aggregator(target);
                let mut probes = vec![self.absent(&aggregator).await];
                if let Some(known) = &self.known_blob {
                    probes.push(self.read(&aggregator, known).await);
                }
                probes
            }
        }
    }

    /// A client of an aggregator.
    pub(crate) fn aggregator(&self, target: &Target) -> Aggregator {
        Aggregator::new(self.http.clone(), target.url.clone())
    }

    /// Returns the HTTP client for a publisher. Only configured publishers may have private addresses.
    pub(crate) fn publisher_http(&self, target: &Target) -> &HttpClient {
        if self.named.contains(&target.url) { &self.own } else { &self.http }
    }

    /// A blob that nobody has.
    async fn absent(&self, aggregator: &Aggregator) -> Probe {
        let nobodys = BlobId::from_bytes(rand::random());
        let asking = async {
            let status = aggregator.presence(&nobodys).await;
            let status = status.map_err(|error| Fault::of_read(&error))?;
            Fault::of_presence(status.as_u16()).map_or(Ok(()), Err)
        };
        self.asked(ProbeKind::Absent, asking).await
    }

    async fn read(&self, aggregator: &Aggregator, known: &BlobId) -> Probe {
        let aggregator = aggregator.bypassing_cached_404();
        let asking =
            async { aggregator.first_byte(known).await.map_err(|error| Fault::of_read(&error)) };
        self.asked(ProbeKind::Read, asking).await
    }

    async fn alive(&self, target: &Target) -> Probe {
        let publisher = Publisher::new(self.publisher_http(target).clone(), target.url.clone());
        let is_tusky = !target.origin.dialect.is_empty();
        let asking = async {
            let status = publisher.presence().await;
            let status = status.map_err(|error| Fault::of_publisher(&error))?;
            // Whoever stands before a Tusky that is down says so.
            let is_down = is_tusky && status.is_server_error();
            if is_down { Err(Fault::of_tusky(status.as_u16())) } else { Ok(()) }
        };
        self.asked(ProbeKind::Alive, asking).await
    }

    async fn asked(
        &self,
        asked: ProbeKind,
        asking: impl Future<Output = Result<(), Fault>>,
    ) -> Probe {
        let (at_ms, began) = (now_ms(), Instant::now());
        let outcome = timeout(self.timeout, asking).await;
        let outcome = outcome.unwrap_or_else(|_| Err(Fault::timeout(self.timeout)));
        Probe { at_ms, asked, took: began.elapsed(), outcome, about: None }
    }
}
