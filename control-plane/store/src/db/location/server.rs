//! A PostgreSQL database, on the one of several servers that is the primary.

use std::{fmt, sync::Arc, time::Duration};

use sqlx::{
    AnyConnection, AnyPool, AssertSqlSafe, Connection as _, Executor as _,
    any::{AnyConnectOptions, AnyPoolOptions},
    pool::PoolConnectionMetadata,
    postgres::PgConnectOptions,
};
use tokio::{
    sync::watch,
    time::{Instant, timeout},
};
use wcdn_config as config;
use wcdn_daemon::secret::Secret;

use super::Pools;

/// How long a server may take to say that it is there.
const PING: Duration = Duration::from_secs(1);

/// A PostgreSQL database.
pub struct Server {
    url: config::StoreUrl,
    password: Option<Secret>,
    max_connections: u32,
    acquire_timeout: Duration,
    statement_timeout: Duration,
    /// `store.keep_epoch_on_failover`.
    pub(crate) keeps_epoch: bool,
    /// Which of the URL's hosts is the primary, and since when.
    primary: watch::Sender<(usize, Instant)>,
}

impl Server {
    /// Turns on `synchronous_commit` for a session where it is off. Other values stay.
    const DURABLE: &str = "SELECT set_config('synchronous_commit', 'on', false) \
        WHERE current_setting('synchronous_commit') = 'off'";

    pub(super) fn new(
        config: &config::Store,
        url: config::StoreUrl,
        password: Option<Secret>,
    ) -> Self {
        Self {
            url,
            password,
            max_connections: config.max_connections,
            acquire_timeout: config.acquire_timeout.duration(),
            statement_timeout: config.statement_timeout.duration(),
            keeps_epoch: config.keep_epoch_on_failover,
            primary: watch::Sender::new((0, Instant::now())),
        }
    }

    /// How long a transaction may take: waiting for a connection, and its statements.
    pub(super) fn patience(&self) -> Duration {
        self.acquire_timeout + self.statement_timeout
    }

    /// Connects to the primary, without a limit for statements.
    pub(crate) async fn seek(&self) -> Result<AnyConnection, sqlx::Error> {
        let (present, _) = *self.primary.borrow();
        let count = self.url.hosts().count();
        let (mut failed, mut standby) = (None, None);
        for host in (0..count).map(|n| (present + n) % count) {
            match timeout(self.acquire_timeout, self.try_host(host)).await {
                Ok(Ok(connection)) => {
                    if host != present {
                        tracing::warn!(host = self.host(host), "the database primary changed");
                        self.primary.send_replace((host, Instant::now()));
                    }
                    return Ok(connection);
                }
                // A standby's response must not hide why the primary is unavailable.
                Ok(Err(error @ sqlx::Error::Configuration(_))) => standby = Some(error),
                Ok(Err(error)) => failed = Some(error),
                Err(_) => failed = failed.or(Some(sqlx::Error::PoolTimedOut)),
            }
        }
        Err(failed.or(standby).unwrap_or(sqlx::Error::PoolTimedOut))
    }

    async fn try_host(&self, host: usize) -> Result<AnyConnection, sqlx::Error> {
        let options = self.options(host)?;
        let mut connection =
            AnyConnection::connect_with(&options).await.map_err(add_pooler_advice)?;
        begin(&mut connection, self.settings_with(Duration::ZERO)).await?;
        Ok(connection)
    }

    /// Looks which host is the primary by now, if there are several; connections to another one are not
    /// used any more.
    pub(crate) async fn look(&self, pools: [&AnyPool; 3]) -> Result<(), sqlx::Error> {
        if !self.has_choice() {
            return Ok(());
        }
        let (before, _) = *self.primary.borrow();
        self.seek().await?.close().await?;
        let (host, _) = *self.primary.borrow();
        if host != before {
            let options = self.options(host)?;
            for pool in pools {
                pool.set_connect_options(options.clone());
            }
        }
        Ok(())
    }

    pub(crate) fn pools(self: &Arc<Self>) -> Result<Pools, sqlx::Error> {
        let writers = (self.max_connections / 4).max(2);
        let (host, _) = *self.primary.borrow();
        let options = self.options(host)?;
        let pool = |most| self.pool(most).connect_lazy_with(options.clone());
        let for_edges = (self.max_connections - writers) / 3;
        let readers = pool(self.max_connections - writers - for_edges);
        let edge_readers = if for_edges == 0 { readers.clone() } else { pool(for_edges) };
        Ok(Pools { writer: pool(writers), readers, edge_readers })
    }

    /// Each connection is looked at before and after it is used: one that is cut off would keep those
    /// who use it, and its place, for as long as the system hopes.
    fn pool(self: &Arc<Self>, most: u32) -> AnyPoolOptions {
        let server = Arc::clone(self);
        let settings = self.session_settings();
        AnyPoolOptions::new()
            .max_connections(most)
            .acquire_timeout(self.acquire_timeout)
            .test_before_acquire(false)
            .after_connect(move |connection, _| Box::pin(begin(connection, settings.clone())))
            .before_acquire(move |connection, meta| {
                let is_left = server.is_left(&meta);
                Box::pin(async move {
                    if is_left {
                        return Err(sqlx::Error::PoolClosed);
                    }
                    if meta.idle_for < PING { Ok(true) } else { answers(connection).await }
                })
            })
            .after_release(|connection, _| Box::pin(answers(connection)))
    }

    /// Whether a connection may be one to a host that is the primary no longer.
    fn is_left(&self, meta: &PoolConnectionMetadata) -> bool {
        let (_, since) = *self.primary.borrow();
        self.has_choice() && meta.age > since.elapsed()
    }

    /// Returns the options for a connection outside the pools. It must run [`Self::session_settings`] first.
    pub(crate) fn listener(&self) -> Result<PgConnectOptions, sqlx::Error> {
        let (host, _) = *self.primary.borrow();
        self.text(host).parse()
    }

    /// Tells whenever another host is the primary.
    pub(crate) fn primaries(&self) -> watch::Receiver<(usize, Instant)> {
        self.primary.subscribe()
    }

    /// Returns the statements that set up a session. The timeouts release the log lock of a control plane that hangs or is cut off.
    ///
    /// They are not startup parameters, which PgBouncer rejects or discards. `RESET` therefore removes a timeout; do not use it.
    pub(crate) fn session_settings(&self) -> String {
        self.settings_with(self.statement_timeout)
    }

    fn settings_with(&self, statement_timeout: Duration) -> String {
        let statement_ms = statement_timeout.as_millis();
        let wait_ms = self.statement_timeout.as_millis();
        format!(
            "SET statement_timeout = {statement_ms}; SET lock_timeout = {wait_ms}; \
             SET idle_in_transaction_session_timeout = {wait_ms}; {}",
            Self::DURABLE
        )
    }

    fn options(&self, host: usize) -> Result<AnyConnectOptions, sqlx::Error> {
        self.text(host).parse()
    }

    fn text(&self, host: usize) -> String {
        let password = self.password.as_ref().map(Secret::expose);
        self.url.reveal(self.host(host), password, &[])
    }

    fn has_choice(&self) -> bool {
        self.url.hosts().count() > 1
    }

    fn host(&self, n: usize) -> &str {
        self.url.hosts().nth(n).unwrap_or_default()
    }
}

/// Makes a connection fit for use, if it is one to a primary.
async fn begin(connection: &mut AnyConnection, settings: String) -> Result<(), sqlx::Error> {
    let standby: i64 =
        sqlx::query_scalar("SELECT CAST(CAST(pg_is_in_recovery() AS INT) AS BIGINT)")
            .fetch_one(&mut *connection)
            .await?;
    if standby != 0 {
        return Err(sqlx::Error::Configuration("the server is a read-only standby".into()));
    }
    connection.execute(AssertSqlSafe(settings)).await.map(drop)
}

/// Explains PgBouncer's rejection of the one startup parameter that sqlx's `Any` driver cannot omit.
fn add_pooler_advice(error: sqlx::Error) -> sqlx::Error {
    match error.as_database_error().map(|error| error.message()) {
        Some(message) if message.contains("extra_float_digits") => sqlx::Error::Configuration(
            format!(
                "{message}; set `ignore_startup_parameters = extra_float_digits` in pgbouncer.ini"
            )
            .into(),
        ),
        Some(_) | None => error,
    }
}

async fn answers(connection: &mut AnyConnection) -> Result<bool, sqlx::Error> {
    timeout(PING, connection.ping()).await.map_err(|_| sqlx::Error::PoolTimedOut)?.map(|()| true)
}

impl fmt::Display for Server {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.url.fmt(f)
    }
}

impl fmt::Debug for Server {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Server").field("url", &self.url).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests;
