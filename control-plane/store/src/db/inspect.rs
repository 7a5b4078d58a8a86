//! Examining a PostgreSQL database before a recovery, without changing it.

use std::time::Duration;

use sqlx::Connection as _;
use tokio::time::{Instant, sleep};

use super::migrations;
use crate::{Location, Store, StoreError};

/// How long job leases are watched. A control plane renews or requests them every 3 seconds.
const LEASE_WATCH: Duration = Duration::from_secs(4);
const LEASE_POLL: Duration = Duration::from_millis(200);

impl Store {
    /// Connects to PostgreSQL without migrating or writing. Returns `None` for a database without WCDN's tables, and for SQLite.
    pub async fn inspect_postgres(location: &Location) -> Result<Option<Self>, StoreError> {
        let Location::Server(server) = location else { return Ok(None) };
        sqlx::any::install_default_drivers();
        let failed = |cause| StoreError::Open { place: location.to_string(), cause };
        let mut connection = server.seek().await.map_err(failed)?;
        let is_empty: bool = sqlx::query_scalar("SELECT to_regclass('head') IS NULL")
            .fetch_one(&mut connection)
            .await?;
        connection.close().await?;
        if is_empty {
            return Ok(None);
        }
        let pools = server.pools()?;
        Self::with_pools(location, pools).await.map(Some)
    }

    /// Returns whether every migration of this version has been applied.
    pub async fn has_current_schema(&self) -> Result<bool, StoreError> {
        let select = sqlx::query_scalar("SELECT version FROM _sqlx_migrations");
        let applied: Vec<i64> = select.fetch_all(&self.readers).await?;
        Ok(migrations::all().all(|migration| applied.contains(&migration.version)))
    }

    /// Watches the job leases for a few seconds, and returns the node ID of a control plane that takes or renews one.
    ///
    /// An unexpired lease alone proves nothing, because a dump or a killed process leaves its leases behind.
    pub async fn find_running_control_plane(&self) -> Result<Option<String>, StoreError> {
        let select = || sqlx::query_as("SELECT holder, until_ms FROM jobs");
        let before: Vec<(String, i64)> = select().fetch_all(&self.readers).await?;
        let deadline = Instant::now() + LEASE_WATCH;
        while Instant::now() < deadline {
            sleep(LEASE_POLL).await;
            let leases: Vec<(String, i64)> = select().fetch_all(&self.readers).await?;
            if let Some((holder, _)) = leases.into_iter().find(|lease| !before.contains(lease)) {
                return Ok(holder.split(' ').next().map(str::to_owned));
            }
        }
        Ok(None)
    }
}
