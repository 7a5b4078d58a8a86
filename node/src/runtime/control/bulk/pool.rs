//! A pool that grows to one connection per concurrent call.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use parking_lot::Mutex;
use tokio::time::Instant;
use tonic::transport::{Channel, Endpoint};

/// Maximum connections to one control plane. Further calls share them.
pub(super) const MAX_CONNECTIONS: usize = 16;

/// Time after its last call at which a connection closes.
pub(super) const IDLE_TIMEOUT: Duration = Duration::from_secs(60);

/// Time without new connections after the control plane has rejected one.
const GROWTH_PAUSE: Duration = Duration::from_secs(30);

/// HTTP/2 receive window of a call and of a connection. Callers read responses into memory as
/// they arrive, so the window adds no buffer of its own.
const WINDOW_BYTES: u32 = 8 << 20;

/// The bulk connections to one control plane.
#[derive(Debug)]
pub(super) struct Pool {
    endpoint: Endpoint,
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    /// By ID. The oldest is preferred, so that the others reach the idle timeout.
    connections: BTreeMap<u64, Connection>,
    next_id: u64,
    paused_at: Option<Instant>,
}

#[derive(Debug)]
struct Connection {
    channel: Channel,
    calls: usize,
    last_used: Instant,
}

/// One call's use of a connection, until it is dropped.
pub(super) struct Checkout {
    pool: Arc<Pool>,
    id: u64,
    channel: Channel,
}

impl Pool {
    pub(super) fn new(endpoint: Endpoint) -> Self {
        let endpoint = endpoint
            .initial_stream_window_size(WINDOW_BYTES)
            .initial_connection_window_size(WINDOW_BYTES);
        Self { endpoint, state: Mutex::default() }
    }

    /// Returns an idle connection, or else a new one, or else the least busy one. Returns `None`
    /// if the pool is empty and its growth is paused.
    pub(super) fn checkout(self: &Arc<Self>) -> Option<Checkout> {
        let mut state = self.state.lock();
        if state.may_grow() && state.connections.values().all(|it| it.calls > 0) {
            state.add(self.endpoint.connect_lazy());
        }
        let (&id, connection) = state.connections.iter_mut().min_by_key(|(_, it)| it.calls)?;
        connection.calls += 1;
        Some(Checkout { pool: Arc::clone(self), id, channel: connection.channel.clone() })
    }

    /// Opens no connection for [`GROWTH_PAUSE`].
    pub(super) fn pause_growth(&self) {
        let mut state = self.state.lock();
        if state.may_grow() {
            tracing::warn!(
                endpoint = %self.endpoint.uri(),
                "the control plane is at its connection limit; transfers share the open connections"
            );
        }
        state.paused_at = Some(Instant::now());
    }

    pub(super) fn close_idle(&self) {
        let mut state = self.state.lock();
        state.connections.retain(|_, it| it.calls > 0 || it.last_used.elapsed() < IDLE_TIMEOUT);
    }
}

impl State {
    fn may_grow(&self) -> bool {
        self.connections.len() < MAX_CONNECTIONS
            && self.paused_at.is_none_or(|at| at.elapsed() >= GROWTH_PAUSE)
    }

    fn add(&mut self, channel: Channel) {
        let connection = Connection { channel, calls: 0, last_used: Instant::now() };
        self.connections.insert(self.next_id, connection);
        self.next_id += 1;
    }
}

impl Checkout {
    pub(super) fn channel(&self) -> Channel {
        self.channel.clone()
    }

    /// Removes the connection from the pool. Its running calls continue.
    pub(super) fn discard(&self) {
        self.pool.state.lock().connections.remove(&self.id);
    }
}

impl Drop for Checkout {
    fn drop(&mut self) {
        let mut state = self.pool.state.lock();
        if let Some(connection) = state.connections.get_mut(&self.id) {
            connection.calls -= 1;
            connection.last_used = Instant::now();
        }
    }
}
