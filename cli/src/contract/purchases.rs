//! Every request that can cost money, and the rules that allow it.

use std::time::Duration;

use bytes::Bytes;
use tokio::time::{Instant, sleep, timeout};
use wcdn_probe::ProbeFailure;
use wcdn_walrus::{
    BaseUrl, Encoding, Network, Prices, Publisher, PublisherError, Purchase, PurchaseContent,
    QuiltPart, StoreOptions, Stored, StreamingBody,
};

use super::{
    case::{CaseResult, Stop},
    session::Session,
};
use crate::text::wal;

/// What the run has bought, and how far it may go.
#[derive(Debug, Default)]
pub(super) struct Spending {
    pub(super) trust: Trust,
    pub(super) frost: u64,
    /// Number of purchases that cost something.
    pub(super) paid_purchases: u64,
    /// Whether a request failed in a way that may have cost something.
    pub(super) is_uncertain: bool,
    /// Whether a purchase cost more than its list price, after which a limit cannot be kept.
    exceeded_list_price: bool,
}

/// How much is known about the network that a purchase would pay for.
///
/// A publisher does not state its network. One that belongs to mainnet would spend real money in a run for testnet, so
/// only one small blob is bought until the target's storage nodes report it.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Trust {
    #[default]
    Nothing,
    /// The full node is on the target's network.
    Chain,
    /// The publisher is on that network too.
    Publisher,
}

/// One request to store something.
#[derive(Debug)]
pub(super) struct Order {
    pub(super) content: Content,
    pub(super) epochs: u32,
    /// Whether the content was sent before. The control plane then sets `reuse_resources`.
    pub(super) is_repeat: bool,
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
    /// The prices just before the request, if the full node returned them.
    pub(super) prices: Option<Prices>,
}

/// The control plane's default `storing.timeout`, and the time that it adds for each MiB.
const BASE_TIMEOUT: Duration = Duration::from_secs(60);
const TIMEOUT_PER_MIB: Duration = Duration::from_secs(5);

const RATE_LIMIT_DELAY: Duration = Duration::from_secs(5);

impl Order {
    pub(super) fn new(content: Content, epochs: u32) -> Self {
        Self {
            content,
            epochs,
            is_repeat: false,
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
    pub(super) async fn send_order(&mut self, order: Order) -> CaseResult<Response> {
        let mut publisher = Publisher::new(self.http.clone(), self.publisher_url()?.clone());
        if let Some(secret) = self.target.token_secret.clone().filter(|_| order.sends_token) {
            publisher = publisher.with_secret(secret);
        }
        self.check_permission(order.required_trust)?;
        let length = order.content.length();
        let prices = self.read_prices().await.ok();
        let price = prices.map(|prices| list_price(self.encoding, length, order.epochs, prices));
        self.check_limit(price)?;

        let retry_until = Instant::now() + self.target.propagation_timeout;
        let result = Box::pin(send(&publisher, &order, retry_until)).await;
        self.spending.record(result.as_ref(), price);
        self.visible_by = Instant::now() + self.target.propagation_timeout;
        let result = result.ok_or_else(|| ProbeFailure::timed_out(transfer_timeout(length)))?;
        Ok(Response { result, prices })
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
        let reason = match price {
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

impl Spending {
    /// Counts the result of a request, which is `None` after a timeout.
    fn record(&mut self, result: Option<&Result<Purchase, PublisherError>>, price: Option<u64>) {
        use PublisherError::{BadRequest, Blocked, Token, TooLarge, TooManyRequests};
        let cost = match result {
            Some(Ok(purchase)) => cost_of(purchase),
            // The publisher returns these before it pays.
            Some(Err(BadRequest { .. } | Token { .. } | TooLarge | TooManyRequests | Blocked)) => 0,
            Some(Err(_)) | None => {
                self.is_uncertain = true;
                self.frost = self.frost.saturating_add(price.unwrap_or(0));
                return;
            }
        };
        self.frost = self.frost.saturating_add(cost);
        self.paid_purchases += u64::from(cost > 0);
        self.exceeded_list_price |= price.is_some_and(|price| cost > price);
    }
}

/// Returns the FROST that the publisher reports for a purchase.
pub(super) fn cost_of(purchase: &Purchase) -> u64 {
    match purchase.stored {
        Stored::NewlyCreated { cost, .. } => cost,
        Stored::AlreadyCertified { .. } => 0,
    }
}

/// Returns the FROST that a new blob of `length` bytes should cost.
pub(super) fn list_price(encoding: Encoding, length: u64, epochs: u32, prices: Prices) -> u64 {
    let units = encoding.encoded_len(length).unwrap_or(u64::MAX).div_ceil(1 << 20);
    units.saturating_mul(prices.unit_cost(epochs.into()))
}

/// Returns the time allowed for storing or reading `length` bytes.
pub(super) fn transfer_timeout(length: u64) -> Duration {
    let mib = u32::try_from(length >> 20).unwrap_or(u32::MAX);
    BASE_TIMEOUT.saturating_add(TIMEOUT_PER_MIB.saturating_mul(mib))
}

/// Sends an order as the control plane does. Returns `None` after a timeout.
///
/// Only a 429 is retried, because public publishers are often busy and it costs nothing.
async fn send(
    publisher: &Publisher,
    order: &Order,
    retry_until: Instant,
) -> Option<Result<Purchase, PublisherError>> {
    let options = StoreOptions {
        epochs: Some(order.epochs),
        permanent: true,
        reuse_resources: order.is_repeat,
        ..StoreOptions::default()
    };
    loop {
        let request = publisher.purchase(order.content.to_request(), options.clone());
        match timeout(transfer_timeout(order.content.length()), request).await.ok()? {
            Err(PublisherError::TooManyRequests) if Instant::now() < retry_until => {
                sleep(RATE_LIMIT_DELAY).await;
            }
            result => return Some(result),
        }
    }
}
