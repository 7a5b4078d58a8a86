//! The account of what a run has bought.

use std::ops::RangeInclusive;

use wcdn_walrus::{PublisherError, Purchase, Stored};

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
    pub(super) exceeded_list_price: bool,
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

/// How far a cost may differ from the list price. Prices move by the minute, and a publisher reports costs from a cache.
const PRICE_TOLERANCE_PERCENT: u64 = 5;

impl Spending {
    /// Counts the result of a request, which is `None` after a timeout.
    pub(super) fn record(
        &mut self,
        result: Option<&Result<Purchase, PublisherError>>,
        price: Option<u64>,
    ) {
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
        self.exceeded_list_price |= price.is_some_and(|price| cost > *tolerated(price).end());
    }
}

/// Returns the FROST that the publisher reports for a purchase.
pub(super) fn cost_of(purchase: &Purchase) -> u64 {
    match purchase.stored {
        Stored::NewlyCreated { cost, .. } => cost,
        Stored::AlreadyCertified { .. } => 0,
    }
}

/// Returns the amounts that count as equal to `frost`.
pub(super) fn tolerated(frost: u64) -> RangeInclusive<u64> {
    let margin = frost / 100 * PRICE_TOLERANCE_PERCENT;
    frost - margin..=frost.saturating_add(margin)
}

/// Returns the epoch at whose start a purchased blob expires.
pub(super) fn end_epoch(purchase: &Purchase) -> u32 {
    let (Stored::NewlyCreated { end_epoch, .. } | Stored::AlreadyCertified { end_epoch, .. }) =
        purchase.stored;
    end_epoch
}
