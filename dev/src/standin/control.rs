//! Controls for epochs, prices and the publisher: as HTTP routes of the publisher, and as methods for tests.

use std::sync::Arc;

use axum::{
    Json, Router,
    extract::{Query, State},
    routing::{get, post, put},
};
use serde::{Deserialize, Serialize};
use wcdn_walrus::BlobId;

use super::{Daemon, Standin, chain::Prices, faults::Faults};

/// Response of `GET /_chain` and `PUT /_prices`.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct ChainStatus {
    pub(crate) epoch: u32,
    pub(crate) prices: Prices,
    /// Number of permanent blobs that expire when the next epoch starts. WCDN stores only permanent blobs.
    pub(crate) expiring: usize,
    /// Whether the publisher is handling a request.
    pub(crate) is_publishing: bool,
}

/// Response of `POST /_epochs`.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Skipped {
    /// The new epoch.
    pub(crate) epoch: u32,
    /// Number of blobs that expired.
    pub(crate) expired: usize,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct SkipQuery {
    skip: u16,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct PricesQuery {
    storage: Option<u64>,
    write: Option<u64>,
}

impl Standin {
    /// Returns the epoch at whose start a blob expires, or `None` if it was never stored, is deleted or has expired.
    pub fn end_epoch(&self, id: &BlobId) -> Option<u32> {
        self.store.lifetimes.get(id).end_epoch()
    }

    /// Keeps a stored, deletable blob from ever expiring.
    pub fn exempt_from_expiry(&self, id: BlobId) {
        self.store.lifetimes.set_deletable_end(id, u32::MAX);
    }

    /// Changes some of the publisher's faults, which include its balances. Unlike `PUT /_faults`, it keeps the others.
    pub fn change_publisher_faults(&self, change: impl FnOnce(&mut Faults)) {
        let mut faults = self.publisher.faults_after_refills();
        change(&mut faults);
    }
}

pub(super) fn routes() -> Router<Arc<Daemon>> {
    Router::new()
        .route("/_chain", get(show_chain))
        .route("/_epochs", post(skip_epochs))
        .route("/_prices", put(set_prices))
}

async fn show_chain(State(daemon): State<Arc<Daemon>>) -> Json<ChainStatus> {
    Json(chain_status(&daemon))
}

async fn skip_epochs(
    State(daemon): State<Arc<Daemon>>,
    Query(SkipQuery { skip }): Query<SkipQuery>,
) -> Json<Skipped> {
    let stored = daemon.store.lifetimes.stored_in(daemon.chain.epoch());
    daemon.chain.change(|state| state.epoch = state.epoch.saturating_add(u32::from(skip)));
    let epoch = daemon.chain.epoch();
    let expired = stored.iter().filter(|lifetime| lifetime.end_epoch() <= Some(epoch)).count();
    Json(Skipped { epoch, expired })
}

async fn set_prices(
    State(daemon): State<Arc<Daemon>>,
    Query(query): Query<PricesQuery>,
) -> Json<ChainStatus> {
    daemon.chain.change(|state| {
        state.prices.storage = query.storage.unwrap_or(state.prices.storage);
        state.prices.write = query.write.unwrap_or(state.prices.write);
    });
    Json(chain_status(&daemon))
}

fn chain_status(daemon: &Daemon) -> ChainStatus {
    let epoch = daemon.chain.epoch();
    let prices = daemon.chain.prices();
    let next = Some(epoch.saturating_add(1));
    let stored = daemon.store.lifetimes.stored_in(epoch);
    let expiring = stored.iter().filter(|lifetime| lifetime.permanent_until == next).count();
    let is_publishing = daemon.stats.lock().in_flight > 0;
    ChainStatus { epoch, prices, expiring, is_publishing }
}
