//! Viewers told apart by address or API key, and what each may still take.

mod table;

use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU32, AtomicU64, Ordering::Relaxed},
    },
    time::Duration,
};

use tokio::time::Instant;
use wcdn_daemon::gcra::{Rate, Spent};

pub(crate) use self::table::{Admitted, Clients};

/// Incorrect passwords that one client may send in a minute.
pub(crate) const PASSWORD_FAILURES_PER_MINUTE: u32 = 20;

/// One client: what it has open, and what it has spent.
#[derive(Debug, Default)]
struct Client {
    connections: AtomicU32,
    streams: AtomicU32,
    requests: Spent,
    misses: Spent,
    lookups: Spent,
    password_failures: Spent,
    fills: AtomicU32,
    hash_computations: AtomicU32,
    read_ahead_bytes: AtomicU64,
}

/// The rate limits that a [`Charge`] counts against.
#[derive(Debug, Clone, Copy)]
enum Budget {
    Misses,
    /// Lookups of file names. They read nothing from Walrus, and a sparse array needs thousands.
    Lookups,
}

/// Who pays for what a request makes the edge do. Clones share the account.
#[derive(Debug, Clone)]
pub struct Account {
    client: Arc<Client>,
    clients: Clients,
    /// The rate of requests that an API key gives; without one, that of all clients is in force.
    by_key: Option<Rate>,
}

/// Why a fill may not be begun.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Refusal {
    /// This client has begun too many; how long to wait.
    Client(Duration),
    /// This client has too many under way.
    Busy,
    /// All of them together have.
    Node(Duration),
}

/// What was paid for a fill, which is under way as long as this lives; given back on drop, unless
/// an origin was asked for it.
#[derive(Debug)]
pub(crate) struct Charge {
    _filling: Filling,
    account: Account,
    budget: Budget,
    client: Option<Rate>,
    node: Option<Rate>,
    is_spent: AtomicBool,
}

/// One open connection of a client.
#[derive(Debug)]
pub(crate) struct Connected(Arc<Client>);

/// One fill of a client under way.
#[derive(Debug)]
struct Filling(Arc<Client>);

/// One HTTP/2 request of a client in flight.
#[derive(Debug)]
pub(crate) struct InFlight(Arc<Client>);

/// One computation of a blob's hashes that a client has started.
#[derive(Debug)]
pub(crate) struct HashComputation(Arc<Client>);

/// Bytes that have been read ahead for a client.
#[derive(Debug)]
pub(crate) struct ReadAheadShare(Arc<Client>, u64);

impl Account {
    /// Whether it is known by an API key.
    pub(crate) fn has_key(&self) -> bool {
        self.by_key.is_some()
    }

    /// Whether it has nothing under way, and no clone of it is held.
    pub(crate) fn is_idle(&self) -> bool {
        Arc::strong_count(&self.client) == 1
    }

    /// Opens a connection, unless the client has `most` open.
    pub(crate) fn connect(&self, most: usize) -> Option<Connected> {
        let most = u32::try_from(most).unwrap_or(u32::MAX);
        take(&self.client.connections, most).then(|| Connected(Arc::clone(&self.client)))
    }

    /// Begins an HTTP/2 request, unless the client has `most` in flight.
    pub(crate) fn begin(&self, most: u32) -> Option<InFlight> {
        take(&self.client.streams, most).then(|| InFlight(Arc::clone(&self.client)))
    }

    /// Starts a computation of hashes, unless the client has `most` running.
    pub(crate) fn compute_hashes(&self, most: u32) -> Option<HashComputation> {
        let client = &self.client;
        take(&client.hash_computations, most).then(|| HashComputation(Arc::clone(client)))
    }

    /// Pays for a request, where their rate is limited.
    ///
    /// # Errors
    /// How long to wait.
    pub(crate) fn request(&self, now: Instant) -> Result<(), Duration> {
        let rate = match self.by_key {
            Some(rate) => Some(rate),
            None if !self.clients.limits_requests() => return Ok(()),
            None => self.clients.rates().requests,
        };
        match rate {
            Some(rate) => self.client.requests.take(rate, self.clients.nanos(now)),
            None => Ok(()),
        }
    }

    /// Counts a password attempt as a failure.
    ///
    /// # Errors
    /// The delay until the client may try again.
    pub(crate) fn charge_password_attempt(&self) -> Result<(), Duration> {
        self.client.password_failures.take(password_rate(), self.clients.nanos(Instant::now()))
    }

    /// Reverses the charge for an attempt that succeeded.
    pub(crate) fn refund_password_attempt(&self) {
        self.client.password_failures.refund(password_rate());
    }

    /// Returns the delay until the client may try a password, if it has reached its limit.
    pub(crate) fn password_delay(&self) -> Option<Duration> {
        let ahead = self.client.password_failures.ahead(self.clients.nanos(Instant::now()));
        Some(password_rate().wait(ahead)).filter(|wait| !wait.is_zero())
    }

    /// Whether this client may pay for a fill now.
    pub(crate) fn may_charge(&self) -> bool {
        let now = self.clients.nanos(Instant::now());
        let rates = self.clients.rates();
        self.client.fills.load(Relaxed) < rates.fills
            && rates.misses.is_none_or(|rate| self.client.misses.has_room(rate, now))
    }

    /// Whether it may, and viewers would still have half of what the whole node may.
    pub(crate) fn may_charge_behind(&self) -> bool {
        let now = self.clients.nanos(Instant::now());
        let node = self.clients.rates().node_misses.map(Rate::half);
        let leaves_half = node.is_none_or(|rate| self.clients.node_misses().has_room(rate, now));
        leaves_half && self.may_charge()
    }

    /// Returns whether both this client and the edge have half of their miss budgets left, so that a speculative fetch
    /// does not cause a request to be rejected.
    pub(crate) fn may_charge_ahead(&self) -> bool {
        let now = self.clients.nanos(Instant::now());
        let rates = self.clients.rates();
        self.client.fills.load(Relaxed) < rates.fills / 2
            && rates.misses.is_none_or(|rate| self.client.misses.has_room(rate.half(), now))
            && self.may_charge_behind()
    }

    /// Counts `bytes` of read-ahead, unless the client's total would exceed `limit`.
    pub(crate) fn read_ahead(&self, bytes: u64, limit: u64) -> Option<ReadAheadShare> {
        let add = |held: u64| Some(held + bytes).filter(|total| *total <= limit);
        self.client.read_ahead_bytes.try_update(Relaxed, Relaxed, add).ok()?;
        Some(ReadAheadShare(Arc::clone(&self.client), bytes))
    }

    /// Pays for a fill.
    ///
    /// # Errors
    /// [`Refusal`]; then nothing was spent.
    pub(crate) fn charge(&self) -> Result<Charge, Refusal> {
        self.charge_to(Budget::Misses)
    }

    /// Like [`Self::charge`], for a lookup of file names.
    pub(crate) fn charge_lookup(&self) -> Result<Charge, Refusal> {
        self.charge_to(Budget::Lookups)
    }

    /// Returns the client's and the edge's usage of a budget.
    fn usage(&self, budget: Budget) -> (&Spent, &Spent) {
        match budget {
            Budget::Misses => (&self.client.misses, self.clients.node_misses()),
            Budget::Lookups => (&self.client.lookups, self.clients.node_lookups()),
        }
    }

    fn charge_to(&self, budget: Budget) -> Result<Charge, Refusal> {
        let now = self.clients.nanos(Instant::now());
        let rates = self.clients.rates();
        if !take(&self.client.fills, rates.fills) {
            return Err(Refusal::Busy);
        }
        let _filling = Filling(Arc::clone(&self.client));
        let (client, node) = match budget {
            Budget::Misses => (rates.misses, rates.node_misses),
            Budget::Lookups => (rates.lookups, rates.node_lookups),
        };
        let (client_usage, node_usage) = self.usage(budget);
        if let Some(rate) = client {
            client_usage.take(rate, now).map_err(Refusal::Client)?;
        }
        if let Some(rate) = node
            && let Err(wait) = node_usage.take(rate, now)
        {
            client.inspect(|rate| client_usage.refund(*rate));
            return Err(Refusal::Node(wait));
        }
        let (account, is_spent) = (self.clone(), AtomicBool::new(false));
        Ok(Charge { _filling, account, budget, client, node, is_spent })
    }
}

impl Charge {
    /// An origin is asked.
    pub(crate) fn spend(&self) {
        self.is_spent.store(true, Relaxed);
    }
}

impl Drop for Charge {
    fn drop(&mut self) {
        if self.is_spent.load(Relaxed) {
            return;
        }
        let (client_usage, node_usage) = self.account.usage(self.budget);
        self.client.inspect(|rate| client_usage.refund(*rate));
        self.node.inspect(|rate| node_usage.refund(*rate));
    }
}

impl Drop for Connected {
    fn drop(&mut self) {
        self.0.connections.fetch_sub(1, Relaxed);
    }
}

impl Drop for Filling {
    fn drop(&mut self) {
        self.0.fills.fetch_sub(1, Relaxed);
    }
}

impl Drop for ReadAheadShare {
    fn drop(&mut self) {
        self.0.read_ahead_bytes.fetch_sub(self.1, Relaxed);
    }
}

impl Drop for HashComputation {
    fn drop(&mut self) {
        self.0.hash_computations.fetch_sub(1, Relaxed);
    }
}

impl Drop for InFlight {
    fn drop(&mut self) {
        self.0.streams.fetch_sub(1, Relaxed);
    }
}

fn password_rate() -> Rate {
    Rate::per_minute(PASSWORD_FAILURES_PER_MINUTE).expect("the limit is not zero")
}

/// Raises a count that stays at `most`.
fn take(count: &AtomicU32, most: u32) -> bool {
    count.try_update(Relaxed, Relaxed, |count| (count < most).then_some(count + 1)).is_ok()
}

#[cfg(test)]
mod tests;
