//! The table of clients, with a bound.

use std::{
    collections::HashMap,
    hash::BuildHasher,
    net::IpAddr,
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicUsize, Ordering::Relaxed},
    },
    time::Duration,
};

use arc_swap::ArcSwap;
use parking_lot::Mutex;
use tokio::time::Instant;
use wcdn_daemon::{
    gcra::{Rate, Spent},
    proxy::Customer,
};
use wcdn_types::KeyId;

use super::{Account, Client};
use crate::{config::Limits, event_log::keys::KnownKey};

/// Every client that has something open, or has spent what is not earned again. Clones share it.
#[derive(Debug, Clone)]
pub(crate) struct Clients {
    shared: Arc<Shared>,
}

#[derive(Debug)]
struct Shared {
    /// What all [`Spent`] are counted from.
    beginning: Instant,
    /// The clients, each in the part that its hash says: behind a proxy every request looks its
    /// client up.
    parts: [Mutex<Part>; PARTS],
    /// Of the better kind: the fast one spreads neighbouring addresses unevenly now and then.
    hasher: foldhash::quality::RandomState,
    connections: AtomicUsize,
    node_misses: Spent,
    node_lookups: Spent,
    rates: ArcSwap<Rates>,
    /// Whether `rates` has one for requests: a plain flag, for it is read by every request.
    limits_requests: AtomicBool,
    /// Whether it has one for those with an API key, likewise.
    limits_keys: AtomicBool,
}

/// What an account is kept under.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
enum ClientKey {
    /// Where requests come from.
    Address(Customer),
    /// The API key that they show.
    Key(KeyId),
}

#[derive(Debug, Default)]
struct Part {
    clients: HashMap<ClientKey, Arc<Client>, foldhash::fast::RandomState>,
    /// One for all who found no room.
    crowd: Arc<Client>,
    swept: Option<Instant>,
}

/// The rates and counts in force.
#[derive(Debug)]
pub(super) struct Rates {
    pub(super) requests: Option<Rate>,
    /// Of an API key that has none of its own; `None` where keys count for nothing.
    keyed: Option<Rate>,
    pub(super) misses: Option<Rate>,
    pub(super) node_misses: Option<Rate>,
    pub(super) lookups: Option<Rate>,
    pub(super) node_lookups: Option<Rate>,
    /// Fills of one client at once.
    pub(super) fills: u32,
}

/// A client's limits for name lookups, as a multiple of its miss limits. An operator who raises those raises both.
const CLIENT_LOOKUP_FACTOR: u32 = 10;

/// The same for the whole edge. By default, its burst must exceed that of one client.
const NODE_LOOKUP_FACTOR: u32 = 2;

impl Rates {
    fn new(limits: &Limits) -> Self {
        let requests = limits.requests_per_second_per_client;
        let node = limits.misses_per_second;
        let node_lookups = node.saturating_mul(NODE_LOOKUP_FACTOR);
        Self {
            requests: Rate::new(requests, requests.saturating_mul(2)),
            keyed: Rate::per_minute(limits.requests_per_minute_per_key),
            misses: Rate::new(limits.misses_per_client, limits.miss_burst_per_client),
            node_misses: Rate::new(node, node.saturating_mul(4)),
            lookups: Rate::new(
                limits.misses_per_client.saturating_mul(CLIENT_LOOKUP_FACTOR),
                limits.miss_burst_per_client.saturating_mul(CLIENT_LOOKUP_FACTOR),
            ),
            node_lookups: Rate::new(node_lookups, node_lookups.saturating_mul(4)),
            fills: limits.fills_per_client,
        }
    }
}

/// A connection that was let in.
#[derive(Debug)]
pub(crate) struct Admitted(Clients);

/// Clients told apart; more share one account. A record takes about a hundred bytes.
pub(super) const MAX_CLIENTS: usize = 65_536;

/// Parts of the table, each with a lock of its own: many more than cores that could want one.
const PARTS: usize = 64;

/// Looking for idle clients goes through a whole part, so it is not done more often than this.
const SWEEP_PAUSE: Duration = Duration::from_secs(1);

impl Clients {
    /// Nobody yet.
    pub(crate) fn new(limits: &Limits) -> Self {
        let rates = Rates::new(limits);
        let shared = Shared {
            beginning: Instant::now(),
            parts: std::array::from_fn(|_| Mutex::default()),
            hasher: foldhash::quality::RandomState::default(),
            connections: AtomicUsize::new(0),
            node_misses: Spent::default(),
            node_lookups: Spent::default(),
            limits_requests: AtomicBool::new(rates.requests.is_some()),
            limits_keys: AtomicBool::new(rates.keyed.is_some()),
            rates: ArcSwap::from_pointee(rates),
        };
        Self { shared: Arc::new(shared) }
    }

    /// Other rates from now on; what was spent stays spent.
    pub(crate) fn limit(&self, limits: &Limits) {
        let rates = Rates::new(limits);
        let (limits_requests, limits_keys) = (rates.requests.is_some(), rates.keyed.is_some());
        self.shared.rates.store(Arc::new(rates));
        self.shared.limits_requests.store(limits_requests, Relaxed);
        self.shared.limits_keys.store(limits_keys, Relaxed);
    }

    /// Lets a connection in, unless there are `most`.
    pub(crate) fn enter(&self, most: usize) -> Option<Admitted> {
        let more = |count| (count < most).then_some(count + 1);
        self.shared.connections.try_update(Relaxed, Relaxed, more).ok()?;
        Some(Admitted(self.clone()))
    }

    /// The account of an address.
    pub(crate) fn account(&self, address: IpAddr) -> Account {
        let client = self.client(ClientKey::Address(address.into()), Instant::now());
        Account { client, clients: self.clone(), by_key: None }
    }

    /// The account of an API key, which pays for its requests from wherever they come.
    pub(crate) fn account_with_key(&self, key: KnownKey) -> Account {
        let by_key = Rate::per_minute(key.per_minute).or_else(|| self.rates().keyed);
        let client = self.client(ClientKey::Key(key.id), Instant::now());
        Account { client, clients: self.clone(), by_key }
    }

    /// An account of its own, of nobody in the table.
    pub(crate) fn own_account(&self) -> Account {
        Account { client: Arc::default(), clients: self.clone(), by_key: None }
    }

    fn client(&self, holder: ClientKey, now: Instant) -> Arc<Client> {
        let hash = self.shared.hasher.hash_one(&holder);
        let number = usize::try_from(hash % PARTS as u64).unwrap_or_default();
        let mut part = self.shared.parts[number].lock();
        if let Some(client) = part.clients.get(&holder) {
            return Arc::clone(client);
        }
        if part.clients.len() >= MAX_CLIENTS / PARTS {
            self.sweep(&mut part, now);
        }
        if part.clients.len() >= MAX_CLIENTS / PARTS {
            return Arc::clone(&part.crowd);
        }
        Arc::clone(part.clients.entry(holder).or_default())
    }

    /// Drops those who have nothing open and nothing to earn again.
    fn sweep(&self, part: &mut Part, now: Instant) {
        if part.swept.is_some_and(|swept| now - swept < SWEEP_PAUSE) {
            return;
        }
        part.swept = Some(now);
        let now = self.nanos(now);
        // Nobody else holds it, and nobody can get it while the part is locked.
        part.clients.retain(|_, client| {
            Arc::strong_count(client) > 1
                || !client.misses.is_whole(now)
                || !client.lookups.is_whole(now)
                || !client.requests.is_whole(now)
                || !client.password_failures.is_whole(now)
        });
    }

    pub(super) fn rates(&self) -> Arc<Rates> {
        self.shared.rates.load_full()
    }

    pub(super) fn limits_requests(&self) -> bool {
        self.shared.limits_requests.load(Relaxed)
    }

    /// Whether requests that show an API key are limited by it.
    pub(crate) fn limits_keys(&self) -> bool {
        self.shared.limits_keys.load(Relaxed)
    }

    pub(super) fn node_misses(&self) -> &Spent {
        &self.shared.node_misses
    }

    pub(super) fn node_lookups(&self) -> &Spent {
        &self.shared.node_lookups
    }

    pub(super) fn nanos(&self, now: Instant) -> u64 {
        let since = now.saturating_duration_since(self.shared.beginning);
        u64::try_from(since.as_nanos()).unwrap_or(u64::MAX)
    }

    #[cfg(test)]
    pub(super) fn len(&self) -> usize {
        self.shared.parts.iter().map(|part| part.lock().clients.len()).sum()
    }
}

impl Drop for Admitted {
    fn drop(&mut self) {
        self.0.shared.connections.fetch_sub(1, Relaxed);
    }
}
