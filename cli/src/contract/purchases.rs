//! Every request that can cost money, and the rules that allow it.

use std::time::Duration;

use bytes::Bytes;
use tokio::time::{Instant, sleep, timeout};
use wcdn_probe::ProbeFailure;
use wcdn_proto::Backoff;
use wcdn_walrus::{
    BaseUrl, Encoding, Network, Prices, Publisher, PublisherError, Purchase, PurchaseContent,
    QuiltPart, StoreOptions, StreamingBody,
};

use super::{
    outcome::{CaseResult, Stop},
    session::Session,
    spending::{Trust, tolerated},
};
use crate::text::wal;

/// One request to store something.
#[derive(Debug)]
pub(super) struct Order {
    pub(super) content: Content,
    pub(super) epochs: u32,
    /// Whether an earlier request may have paid for this term. The control plane then sets `reuse_resources`.
    pub(super) is_retry: bool,
    pub(super) sends_token: bool,
    pub(super) required_trust: Trust,
}

#[derive(Debug)]
pub(super) enum Content {
    Blob(Bytes),
    /// The files of a quilt, and the length of the quilt that they make.
    Quilt(Vec<QuiltPart>, u64),
}

/// The publisher's response to an order.
#[derive(Debug)]
pub(super) struct Response {
    pub(super) result: Result<Purchase, PublisherError>,
    /// The expected cost in FROST, if the full node returned the prices.
    pub(super) list_price: Option<u64>,
    pub(super) is_retry: bool,
}

/// The control plane's default `storing.timeout`, and the time that it adds for each MiB.
const BASE_TIMEOUT: Duration = Duration::from_secs(60);
const TIMEOUT_PER_MIB: Duration = Duration::from_secs(5);

const MAX_RETRIES: u32 = 3;
const RETRY_DELAYS: Backoff =
    Backoff::new(Duration::from_secs(2), Duration::from_secs(30)).with_factor(4);

impl Order {
    pub(super) fn new(content: Content, epochs: u32) -> Self {
        Self {
            content,
            epochs,
            is_retry: false,
            sends_token: true,
            required_trust: Trust::Publisher,
        }
    }
}

impl Content {
    fn length(&self) -> u64 {
        match self {
            Self::Blob(bytes) => bytes.len() as u64,
            Self::Quilt(_, length) => *length,
        }
    }

    fn to_request(&self) -> PurchaseContent {
        match self {
            Self::Blob(bytes) => {
                let (sender, body) = StreamingBody::new(bytes.len() as u64);
                sender.try_send(Ok(bytes.clone())).expect("a new channel has capacity");
                PurchaseContent::Blob(body)
            }
            Self::Quilt(files, _) => PurchaseContent::Quilt(files.clone()),
        }
    }
}

impl Session {
    pub(super) fn publisher_url(&self) -> CaseResult<&BaseUrl> {
        let reason = "mainnet has no public publisher; pass --publisher URL";
        self.target.publisher.as_ref().ok_or_else(|| Stop::Skipped(reason.to_owned()))
    }

    /// Stores something, if the rules allow it.
    pub(super) async fn buy(&mut self, order: Order) -> CaseResult<Purchase> {
        Ok(self.send_order(order).await?.result?)
    }

    /// Like [`Self::buy`], but returns the publisher's error instead of failing with it.
    ///
    /// Temporary errors are retried as the control plane retries them, because public publishers are often busy.
    pub(super) async fn send_order(&mut self, mut order: Order) -> CaseResult<Response> {
        let retry_until = Instant::now() + self.target.propagation_timeout;
        let mut retries = 0;
        loop {
            let response = Box::pin(self.send_once(&order)).await;
            let is_temporary = match &response {
                Ok(it) => it.result.as_ref().is_err_and(PublisherError::may_succeed_later),
                Err(stop) => matches!(stop, Stop::Failed(_)),
            };
            if !is_temporary || retries == MAX_RETRIES || Instant::now() >= retry_until {
                return response;
            }
            sleep(RETRY_DELAYS.delay(retries)).await;
            retries += 1;
            order.is_retry = true;
        }
    }

    /// Sends one request, if the rules allow it. Fails only after a timeout.
    async fn send_once(&mut self, order: &Order) -> CaseResult<Response> {
        let mut publisher = Publisher::new(self.http.clone(), self.publisher_url()?.clone());
        if let Some(secret) = self.target.token_secret.clone().filter(|_| order.sends_token) {
            publisher = publisher.with_secret(secret);
        }
        self.check_permission(order.required_trust)?;
        let length = order.content.length();
        let prices = self.read_prices().await.ok();
        let price = prices.map(|prices| list_price(self.encoding, length, order.epochs, prices));
        self.check_limit(price)?;

        let options = StoreOptions {
            epochs: Some(order.epochs),
            permanent: true,
            reuse_resources: order.is_retry,
            ..StoreOptions::default()
        };
        let request = publisher.purchase(order.content.to_request(), options);
        let result = timeout(transfer_timeout(length), Box::pin(request)).await.ok();
        self.spending.record(result.as_ref(), price);
        self.visible_by = Instant::now() + self.target.propagation_timeout;
        let result = result.ok_or_else(|| ProbeFailure::timed_out(transfer_timeout(length)))?;
        Ok(Response { result, list_price: price, is_retry: order.is_retry })
    }

    fn check_permission(&self, required: Trust) -> CaseResult<()> {
        if self.target.network == Some(Network::Mainnet) && self.target.max_spend_frost.is_none() {
            let reason = "storing on mainnet costs money; to allow it, pass --max-spend WAL";
            return Err(Stop::Skipped(reason.to_owned()));
        }
        match self.spending.trust {
            trust if trust >= required => Ok(()),
            Trust::Nothing => Err(Stop::needs("full-node.chain")),
            _ if self.upload.is_none() => Err(Stop::needs("publisher.upload")),
            _ => Err(Stop::needs("storage-node.status")),
        }
    }

    fn check_limit(&self, price: Option<u64>) -> CaseResult<()> {
        let Some(limit) = self.target.max_spend_frost else { return Ok(()) };
        let left = limit.saturating_sub(self.spending.frost);
        let reason = match price.map(|price| *tolerated(price).end()) {
            None | Some(0) => "the price is unknown, so --max-spend cannot be kept".to_owned(),
            Some(_) if self.spending.exceeded_list_price => {
                "a purchase cost more than its list price, so --max-spend cannot be kept".to_owned()
            }
            Some(price) if price > left => {
                format!("it can cost {}, and {} of --max-spend is left", wal(price), wal(left))
            }
            Some(_) => return Ok(()),
        };
        Err(Stop::Skipped(reason))
    }
}

/// Returns the FROST that a new blob of `length` bytes should cost.
fn list_price(encoding: Encoding, length: u64, epochs: u32, prices: Prices) -> u64 {
    let units = encoding.encoded_len(length).unwrap_or(u64::MAX).div_ceil(1 << 20);
    units.saturating_mul(prices.unit_cost(epochs.into()))
}

/// Returns the time allowed for storing or reading `length` bytes.
pub(super) fn transfer_timeout(length: u64) -> Duration {
    let mib = u32::try_from(length >> 20).unwrap_or(u32::MAX);
    BASE_TIMEOUT.saturating_add(TIMEOUT_PER_MIB.saturating_mul(mib))
}
