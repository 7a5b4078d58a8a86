//! The files of a site's vault that a deploy uses, and their storage state.
//!
//! Content is matched only within the site's own vault, and by the digest that the control plane computed at upload. A hash alone
//! therefore neither reveals nor grants another tenant's content.

use std::collections::{HashMap, HashSet};

use data_encoding::HEXLOWER;
use wcdn_proto::{ContentId, pb::admin::v1::MissingFile};

use super::model::{Deploy, DeployProgress, NewDeployFile, Site};
use crate::{
    Store, StoreError,
    db::{row::from_row, states::with_states},
    files::{
        model::{FileName, RenewalStatus},
        served::is_served_from_spool,
    },
    now_ms, number,
    publishing::lost::has_missing_entry,
    sql,
};

/// How long after certification a deploy waits for the regions to fetch a file.
const MAX_WARMING_MS: u64 = 15_000;

/// Joins the manifest entries `d` of the deploy `$1` to their file `f` in the vault `$2`, its version `r` and the blob `b`.
///
/// An encrypted deploy uses no plain version, unless it is empty. An encrypted version is used only if the vault has server-side encryption, because
/// only then do the site's routes keep older edges from serving ciphertext.
macro_rules! from_deploy_content {
    () => {
        " FROM deploy_files d \
         LEFT JOIN files f ON f.vault = $2 AND f.name = d.name AND f.trashed_at_ms = 0 \
         LEFT JOIN versions r ON r.file = f.id AND r.number = (SELECT MAX(s.number) FROM versions s \
         CROSS JOIN blobs c WHERE s.file = f.id AND c.id = s.blob AND COALESCE(s.plain_digest, c.digest) = d.digest \
         AND CASE WHEN c.length = 0 THEN 1 WHEN s.key_id IS NULL THEN (SELECT 1 - p.encrypted FROM deploys p WHERE p.id = $1) \
         ELSE (SELECT v.server_side_encryption FROM vaults v WHERE v.id = $2) END = 1) \
         LEFT JOIN blobs b ON b.id = r.blob WHERE d.deploy = $1"
    };
}

pub(super) use from_deploy_content;

/// Selects the files of the deploy `$1` in the vault `$2` that edges can serve.
macro_rules! select_served {
    ($rest:literal) => {
        with_states!(concat!(
            "SELECT d.path AS name, CAST(0 AS BIGINT) AS encrypted, ",
            served_columns!(),
            from_deploy_content!(),
            // With COALESCE, the planner keeps the outer joins, and therefore their order.
            " AND (COALESCE(",
            is_served_by_id!(),
            ", FALSE) OR ",
            is_readable_from_spool!(),
            ")",
            $rest
        ))
    };
}
pub(super) use select_served;

from_row! {
    struct ProgressRow {
        missing: i64,
        storing: i64,
        warming: i64,
        failed: i64,
        problem: String,
        renewal_problem: String,
        recovering: i64,
        unserved: i64,
        last_unbatched_ms: i64,
        end_epoch: i64,
    }
}

impl Store {
    /// Chooses the vault file for each manifest entry: an existing one with the same content and extension, or else a new name.
    pub(super) async fn choose_file_names(
        &self,
        site: &Site,
        files: &[NewDeployFile],
        is_encrypted: bool,
    ) -> Result<Vec<String>, StoreError> {
        let mut tx = self.begin_index_scan_snapshot().await?;
        let existing: Vec<(Vec<u8>, Vec<u8>)> = sqlx::query_as(
            "SELECT f.name, COALESCE(r.plain_digest, b.digest) \
             FROM files f CROSS JOIN versions r CROSS JOIN blobs b \
             WHERE f.vault = $1 AND f.trashed_at_ms = 0 AND r.file = f.id \
             AND r.number = f.current AND b.id = r.blob",
        )
        .bind(site.vault.id.as_str())
        .fetch_all(&mut *tx)
        .await?;
        tx.rollback().await?;
        let mut names = HashMap::new();
        for (name, digest) in existing {
            let name = String::from_utf8_lossy(&name).into_owned();
            // Files that a user put into the vault are never adopted, because retention would trash them.
            if digest
                .first_chunk()
                .is_some_and(|digest| name.starts_with(&name_prefix(digest, is_encrypted)))
            {
                names.insert((digest, extension(&name)), name);
            }
        }
        let choose = |file: &NewDeployFile| {
            let key = (file.digest.to_vec(), extension(file.path.as_str()));
            names.entry(key).or_insert_with(|| new_file_name(file, is_encrypted)).clone()
        };
        Ok(files.iter().map(choose).collect())
    }

    /// Lists the content that must be uploaded for a deploy, each once.
    pub async fn missing_deploy_files(
        &self,
        site: &Site,
        deploy: &str,
    ) -> Result<Vec<MissingFile>, StoreError> {
        let mut tx = self.begin_index_scan_snapshot().await?;
        // Only a file's current version is renewed, so an older one must be uploaded again.
        let rows: Vec<(Vec<u8>, Vec<u8>)> = sqlx::query_as(with_states!(concat!(
            "SELECT d.path, d.name",
            from_deploy_content!(),
            " AND (b.id IS NULL OR b.state > {blob.certified} OR r.number <> f.current OR ",
            has_missing_entry!("b"),
            ") ORDER BY d.path"
        )))
        .bind(deploy)
        .bind(site.vault.id.as_str())
        .fetch_all(&mut *tx)
        .await?;
        tx.rollback().await?;
        let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
        let mut listed = HashSet::new();
        let unique = rows.iter().filter(|(_, name)| listed.insert(name));
        Ok(unique
            .map(|(path, name)| MissingFile { path: text(path), upload_name: text(name) })
            .collect())
    }

    /// Returns the content ID of a deploy's `index.html`, or of its first file if it has no such page. Returns `None` while
    /// that file has no ID.
    pub async fn home_page_content(
        &self,
        site: &Site,
        deploy: &str,
    ) -> Result<Option<ContentId>, StoreError> {
        let mut tx = self.begin_index_scan_snapshot().await?;
        let content: Option<Option<Vec<u8>>> = sqlx::query_scalar(concat!(
            "SELECT b.content",
            from_deploy_content!(),
            " AND d.path = COALESCE(\
             (SELECT e.path FROM deploy_files e WHERE e.deploy = $1 AND e.path = $3), \
             (SELECT e.path FROM deploy_files e WHERE e.deploy = $1 ORDER BY e.path LIMIT 1))"
        ))
        .bind(deploy)
        .bind(site.vault.id.as_str())
        .bind(&b"index.html"[..])
        .fetch_optional(&mut *tx)
        .await?;
        tx.rollback().await?;
        Ok(content.flatten().and_then(|bytes| ContentId::try_from(&bytes[..]).ok()))
    }

    /// Counts a deploy's files by storage state.
    pub async fn deploy_progress(
        &self,
        site: &Site,
        deploy: &str,
    ) -> Result<DeployProgress, StoreError> {
        let mut tx = self.begin_index_scan_snapshot().await?;
        let row: ProgressRow = sqlx::query_as(with_states!(concat!(
            "SELECT COALESCE((SELECT files FROM deploys WHERE id = $1), 0) \
             - COUNT(CASE WHEN b.state < {blob.expired} AND (r.number = f.current \
               OR (SELECT published_at_ms FROM deploys WHERE id = $1) > 0) THEN 1 END) AS missing, \
             COUNT(CASE WHEN b.state < {blob.certified} THEN 1 END) AS storing, \
             COUNT(CASE WHEN b.state = {blob.certified} AND r.served_at_ms = 0 \
             AND b.certified_at_ms > $3 THEN 1 END) AS warming, \
             COUNT(CASE WHEN b.state = {blob.failed} THEN 1 END) AS failed, \
             COALESCE(MAX(CASE WHEN b.state IN ({blob.received}, {blob.storing}, {blob.failed}) \
             THEN b.problem END), '') AS problem, \
             COALESCE(MAX(CASE WHEN b.state IN ({blob.certified}, {blob.expired}) \
             THEN b.renewal_problem END), '') AS renewal_problem, \
             COUNT(CASE WHEN b.state = {blob.expired} AND b.recoverable = 1 THEN 1 END) AS recovering, \
             COALESCE(MIN(CASE WHEN b.state = {blob.certified} AND b.end_epoch > 0 \
             THEN b.end_epoch END), 0) AS end_epoch, \
             COALESCE(MAX(CASE WHEN b.state = {blob.received} AND LENGTH(b.content) = 0 \
                 THEN b.received_at_ms END), 0) AS last_unbatched_ms, \
             COUNT(CASE WHEN b.state <> {blob.certified} AND NOT ",
            is_served_from_spool!(),
            " OR ",
            has_missing_entry!("b"),
            " THEN 1 END) AS unserved",
            from_deploy_content!()
        )))
        .bind(deploy)
        .bind(site.vault.id.as_str())
        .bind(sql(now_ms().saturating_sub(MAX_WARMING_MS)))
        .fetch_one(&mut *tx)
        .await?;
        tx.rollback().await?;
        let small = |value: i64| u32::try_from(value).unwrap_or(u32::MAX);
        // A site that does not renew can have the problem of another vault with the same content.
        let renewal = if site.vault.settings.renews {
            RenewalStatus { error: row.renewal_problem, is_recovering: row.recovering > 0 }
        } else {
            RenewalStatus::default()
        };
        Ok(DeployProgress {
            missing: small(row.missing),
            storing: small(row.storing),
            warming: small(row.warming),
            failed: small(row.failed),
            problem: row.problem,
            renewal,
            unserved: small(row.unserved),
            last_unbatched_ms: number(row.last_unbatched_ms),
            end_epoch: small(row.end_epoch),
        })
    }

    /// Records the cost of a deploy that was published before its files were stored, now that they are.
    pub async fn settle_deploy_cost(
        &self,
        site: &Site,
        deploy: &mut Deploy,
    ) -> Result<(), StoreError> {
        let (cost, _) = self.deploy_cost(site, &deploy.id, deploy.created_at_ms).await?;
        let update = "UPDATE deploys SET cost_frost = $1, cost_pending = 0 WHERE id = $2";
        self.execute(None, || sqlx::query(update).bind(sql(cost)).bind(&deploy.id)).await?;
        (deploy.cost_frost, deploy.is_cost_pending) = (cost, false);
        Ok(())
    }

    /// Returns the cost in FROST of the deploy's content that was uploaded since `since_ms`, and whether any content is still pending.
    pub(super) async fn deploy_cost(
        &self,
        site: &Site,
        deploy: &str,
        since_ms: u64,
    ) -> Result<(u64, bool), StoreError> {
        let mut tx = self.begin_index_scan_snapshot().await?;
        let (cost, pending): (i64, i64) = sqlx::query_as(concat!(
            "SELECT CAST(COALESCE(SUM(CASE WHEN received_at_ms >= $3 THEN cost_frost END), \
             0) AS BIGINT), COUNT(NULLIF(spool, '')) \
             FROM (SELECT DISTINCT b.id, b.cost_frost, b.spool, b.received_at_ms",
            from_deploy_content!(),
            ") content"
        ))
        .bind(deploy)
        .bind(site.vault.id.as_str())
        .bind(sql(since_ms))
        .fetch_one(&mut *tx)
        .await?;
        tx.rollback().await?;
        Ok((number(cost), pending > 0))
    }
}

/// Returns the extension, which decides the media type.
fn extension(path: &str) -> String {
    let name = path.rsplit('/').next().unwrap_or_default();
    name.rsplit_once('.').map_or_else(String::new, |(_, extension)| extension.to_lowercase())
}

/// Inverts the digest for encrypted content, to give it other names.
/// A new version under the plain name would stop the renewal of an older deploy's version.
fn name_prefix(digest: &[u8; 8], is_encrypted: bool) -> String {
    let bytes = digest.map(|byte| if is_encrypted { !byte } else { byte });
    format!("{}/", HEXLOWER.encode(&bytes))
}

/// Names content by its hash and its first path, so that analytics and audit entries are readable.
fn new_file_name(file: &NewDeployFile, is_encrypted: bool) -> String {
    let prefix =
        name_prefix(file.digest.first_chunk().expect("a digest has 32 bytes"), is_encrypted);
    let (path, whole) = (file.path.as_str(), format!("{prefix}{}", file.path));
    match FileName::parse(&whole) {
        Ok(_) => whole,
        Err(_) => format!("{prefix}{}", path.rsplit('/').next().unwrap_or(path)),
    }
}
