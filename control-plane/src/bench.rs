//! What benches time by itself, and nobody else uses.

use std::{net::IpAddr, ops::RangeInclusive, sync::Arc};

use http::HeaderMap;
use serde_json::json;
use sqlx::AssertSqlSafe;
use wcdn_core::{analytics::ops, auth::Operation, services::Services};
use wcdn_proto::{BlobId, KeyId, pb::edge::v1::ReportTrafficRequest};
use wcdn_store::{
    StoreError,
    audit::model::{AuditAction, AuditDraft},
    db::seed::SEEDED_END_EPOCH,
    now_ms,
    publishing::expiry::{Cohort, PAGE_ROWS},
    vaults::model::VaultId,
};

use crate::control_plane::ControlPlane;

/// A control plane from within.
#[derive(Debug, Clone)]
pub struct Internals(Arc<Services>);

impl Internals {
    /// Of one that runs.
    pub fn of(plane: &ControlPlane) -> Self {
        Self(plane.services())
    }

    /// Whether a call with these headers may list nodes: all that happens before a call's own work.
    pub async fn admits(&self, headers: &HeaderMap, address: IpAddr) -> bool {
        let Services { access, records, .. } = &*self.0;
        access.admit(records, headers, Some(address), Operation::ListNodes).await.is_ok()
    }

    /// Takes a request of a key that has so many a minute; whether there was one.
    pub async fn takes(&self, id: &KeyId, per_minute: u32) -> bool {
        let taken = self.0.access.limiter.key(id, per_minute).await;
        taken.is_none_or(|decision| decision.wait.is_none())
    }

    /// Takes in what a node tells of its viewers; the number of its last record that is in the store, unless it is refused.
    pub async fn take_traffic(&self, told: ReportTrafficRequest) -> Option<u64> {
        let taken = ops::ingest_report(&self.0.records, told).await;
        taken.ok().map(|taken| taken.number)
    }

    /// Bytes of the database.
    ///
    /// # Errors
    /// When the store refuses.
    pub async fn store_size(&self) -> Result<u64, StoreError> {
        let mut tx = self.0.records.store.write().await?;
        let size = match tx.backend_name() {
            "SQLite" => {
                "SELECT page_count * page_size FROM pragma_page_count(), pragma_page_size()"
            }
            _ => "SELECT pg_database_size(current_database())",
        };
        let bytes: i64 = sqlx::query_scalar(size).fetch_one(&mut *tx).await?;
        Ok(bytes.unsigned_abs())
    }

    /// Writes entries that webhooks hear of into the audit log, in one transaction: that nodes registered, so many by turns, each entry with
    /// its number `n`. They are written once for each `from`, which grows.
    ///
    /// # Errors
    /// When the store refuses.
    pub async fn write_entries(&self, from: u64, count: u64, nodes: u64) -> Result<(), StoreError> {
        let entry = |n: u64| {
            AuditDraft::system(
                AuditAction::NODE_REGISTERED,
                format!("node-{}", n % nodes),
                json!({"n": n}),
            )
        };
        let entries: Vec<AuditDraft> = (from..from + count).map(entry).collect();
        self.0.records.store.write_audit("bench", from + 1, &entries).await
    }

    /// Fills a PostgreSQL store with `count` files, a multiple of 5,000, in the vaults `bulk`, `large` and `tenant-0` to `tenant-99`.
    ///
    /// # Errors
    /// When the store refuses.
    pub async fn seed_files(&self, count: u32) -> Result<(), StoreError> {
        let store = &self.0.records.store;
        store.build_indexes().await?;
        store.seed_files(count).await
    }

    /// Like [`Self::seed_files`], but spreads the blobs evenly over `end_epochs`. They renew for `term` epochs.
    ///
    /// # Errors
    /// Fails if the store is not an empty PostgreSQL database.
    pub async fn seed_expiring_files(
        &self,
        count: u32,
        end_epochs: RangeInclusive<u32>,
        term: u32,
    ) -> Result<(), StoreError> {
        let store = &self.0.records.store;
        store.build_indexes().await?;
        store.seed_expiring_files(count, end_epochs, term).await
    }

    /// Plans one page of renewals of seeded files. Returns their number, and the position of the next page.
    ///
    /// # Errors
    /// When the store refuses.
    pub async fn plan_renewals(
        &self,
        after: Option<&BlobId>,
    ) -> Result<(usize, Option<BlobId>), StoreError> {
        let cohort = Cohort::Certified(SEEDED_END_EPOCH);
        let page = self.0.records.store.expiry_page(cohort, after, PAGE_ROWS).await?;
        Ok((page.renewals(1).len(), page.last))
    }

    /// Puts so many files into a new vault, each with one version of the same bytes: as if they had been uploaded. A thousand
    /// are in a folder: `0012/0012345.png`.
    ///
    /// # Errors
    /// When the store refuses.
    pub async fn add_files(&self, vault: &str, count: u32) -> Result<(), StoreError> {
        /// Rows per statement. A slow host must insert them within the statement timeout.
        const PIECE: u32 = 10_000;
        const BLOB: [u8; 32] = [7; 32];
        let id = VaultId::new(now_ms());
        let mut tx = self.0.records.store.write().await?;
        sqlx::query(
            "INSERT INTO vaults (id, name, folded, owner, tags, epochs, renews, batches, \
             max_bytes, created_at_ms, created_by, revision, files, bytes, defaults_version) \
             VALUES ($1, $2, $2, 'bench', '', 0, 0, 0, 0, 1, 'bench', 1, $3, $3, 1)",
        )
        .bind(id.as_str())
        .bind(vault)
        .bind(i64::from(count))
        .execute(&mut *tx)
        .await?;
        sqlx::query(
            "INSERT INTO blobs (id, length, digest, owner, media_type, state, spool, epochs, \
             batches, received_at_ms, next_at_ms, attempts, asked, problem, content, publisher, \
             object, end_epoch, cost_frost, certified_at_ms, served) \
             VALUES ($1, 1, $1, 'bench', 'image/png', 3, '', 53, 0, 1, 0, 0, '', '', $1, \
             'bench', '', 1000000, 0, 1, '')",
        )
        .bind(&BLOB[..])
        .execute(&mut *tx)
        .await?;
        tx.commit().await?;
        for from in (0..count.div_ceil(PIECE)).map(|n| n * PIECE) {
            let mut tx = self.0.records.store.write().await?;
            // Names are bytes, which each database makes of text in its own way.
            let name = match tx.backend_name() {
                "SQLite" => "CAST(name AS BLOB)",
                _ => "convert_to(name, 'UTF8')",
            };
            let files = format!(
                "INSERT INTO files (id, vault, name, folded, tags, metadata, current, latest, created_at_ms, changed_at_ms, \
                 trashed_at_ms, revision) \
                 WITH RECURSIVE n (i) AS (SELECT CAST($2 AS BIGINT) UNION ALL SELECT i + 1 FROM n WHERE i < $3), \
                 made (id, name) AS (SELECT 'fil_00000000000000' || CAST(1000000000 + i AS TEXT), \
                 substr(CAST(10000 + i / 1000 AS TEXT), 2) || '/' || substr(CAST(10000000 + i AS TEXT), 2) || '.png' FROM n) \
                 SELECT id, $1, {name}, name, '', '{{}}', 1, 1, 1, 1, 0, 1 FROM made"
            );
            let last = (from + PIECE).min(count) - 1;
            let adding = sqlx::query(AssertSqlSafe(files)).bind(id.as_str());
            let adding = adding.bind(i64::from(from)).bind(i64::from(last));
            adding.execute(&mut *tx).await?;
            let file = |n: u32| format!("fil_{:024}", 1_000_000_000 + n);
            sqlx::query(
                "INSERT INTO versions (file, number, blob, media_type, created_at_ms, created_by) \
                 SELECT id, 1, $1, 'image/png', 1, 'bench' FROM files WHERE id BETWEEN $2 AND $3",
            )
            .bind(&BLOB[..])
            .bind(file(from))
            .bind(file(last))
            .execute(&mut *tx)
            .await?;
            tx.commit().await?;
        }
        let mut tx = self.0.records.store.write().await?;
        sqlx::query("ANALYZE").execute(&mut *tx).await?;
        Ok(tx.commit().await?)
    }
}
