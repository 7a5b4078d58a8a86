//! `wcdn-dev skip-epochs`: moves the Walrus simulator of another process ahead in time.

use std::time::Duration;

use anyhow::{Context, ensure};
use bytes::Bytes;
use http::{Method, Request};
use http_body_util::{BodyExt as _, Full};
use serde::de::DeserializeOwned;
use tokio::time::{Instant, sleep, timeout};
use wcdn_walrus::{BaseUrl, HttpClient, HttpOptions};

use crate::standin::control::{ChainStatus, Skipped};

/// A client that advances the epochs of a running simulator.
#[derive(Debug)]
pub struct EpochSkipper {
    http: HttpClient,
    publisher: BaseUrl,
}

/// The result of advancing the simulator.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Arrival {
    /// The epoch that the simulator is now in.
    pub epoch: u32,
    /// Number of blobs that expired.
    pub expired: usize,
}

/// Time without a renewal after which the remaining blobs are assumed not to renew.
const IDLE_TIMEOUT: Duration = Duration::from_secs(10);

/// The same limit while the publisher is busy, which it is forever if it hangs.
const BUSY_TIMEOUT: Duration = Duration::from_secs(120);

const POLL_INTERVAL: Duration = Duration::from_millis(100);
const REQUEST_TIMEOUT: Duration = Duration::from_secs(30);

impl EpochSkipper {
    /// Creates a client for the simulator whose publisher is at `publisher`.
    pub fn new(publisher: BaseUrl) -> Self {
        Self { http: HttpClient::new(HttpOptions::default()), publisher }
    }

    /// Advances by `count` epochs at once.
    ///
    /// # Errors
    /// Fails if no simulator responds.
    pub async fn jump(&self, count: u16) -> anyhow::Result<Arrival> {
        let Skipped { epoch, expired } =
            self.request(Method::POST, &format!("/_epochs?skip={count}")).await?;
        Ok(Arrival { epoch, expired })
    }

    /// Enters the next epoch once the blobs that would expire are renewed, or renewals have stopped.
    ///
    /// # Errors
    /// Fails if no simulator responds.
    pub async fn step(&self) -> anyhow::Result<Arrival> {
        let mut fewest = usize::MAX;
        let mut last_renewal = Instant::now();
        loop {
            let status: ChainStatus = self.request(Method::GET, "/_chain").await?;
            if status.expiring < fewest {
                fewest = status.expiring;
                last_renewal = Instant::now();
            }
            let limit = if status.is_publishing { BUSY_TIMEOUT } else { IDLE_TIMEOUT };
            if status.expiring == 0 || last_renewal.elapsed() >= limit {
                return self.jump(1).await;
            }
            sleep(POLL_INTERVAL).await;
        }
    }

    async fn request<T: DeserializeOwned>(&self, method: Method, path: &str) -> anyhow::Result<T> {
        let mut request = Request::new(Full::<Bytes>::default());
        *request.method_mut() = method;
        *request.uri_mut() = self.publisher.join(path);
        let exchange = async {
            let response = self.http.send(request).await?;
            ensure!(response.status().is_success(), "the server returned {}", response.status());
            let body = response.into_body().collect().await?.to_bytes();
            anyhow::Ok(serde_json::from_slice::<T>(&body)?)
        };
        let result = match timeout(REQUEST_TIMEOUT, Box::pin(exchange)).await {
            Ok(result) => result,
            Err(elapsed) => Err(elapsed.into()),
        };
        result.with_context(|| {
            let url = &self.publisher;
            format!(
                "no Walrus simulator responds at {url}; \
                 start wcdn-dev (`make run`) first, or set --publisher"
            )
        })
    }
}
