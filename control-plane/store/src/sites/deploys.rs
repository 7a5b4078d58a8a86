//! Creating, finding and deleting deploys.

use serde_json::json;
use sqlx::AnyConnection;
use wcdn_proto::pb::admin::v1::DeployedFile;
use wcdn_site::fingerprint::HashedNames;

use super::{
    DELETED, SiteResult,
    branches::branch_label,
    invalidate, lock,
    model::{DEPLOY_ID_LENGTH, Deploy, NewDeploy, NewDeployFile, Overtaker, Site, SiteRefused},
    protection, record, retention,
};
use crate::{
    Commit, ROWS, Rollback, Store, StoreError, Tx,
    audit::{author::Author, model::AuditAction},
    base32,
    db::{row::from_row, statement::Statement},
    files::{names, quota},
    now_ms, number, sql,
    vaults::model::Vault,
};

/// How long a deploy that is never published is kept.
const UNPUBLISHED_LIFETIME_MS: u64 = 24 * 3_600_000;

from_row! {
    struct Row {
        id: String,
        number: i64,
        base: String,
        preview: i64,
        message: String,
        branch: String,
        branch_label: String,
        files: i64,
        bytes: i64,
        cost_frost: i64,
        created_at_ms: i64,
        created_by: String,
        published_at_ms: i64,
        summary: String,
        cost_pending: i64,
        encrypted: i64,
        protected: i64,
        follows: String,
        overtaken_by: String,
        overtaken_by_rollback: i64,
        live: String,
    }
}

/// Selects the deploys of the vault `$1` that are not deleted.
macro_rules! select {
    ($rest:literal) => {
        concat!(
            "SELECT id, number, base, preview, message, files, bytes, cost_frost, created_at_ms, \
             created_by, published_at_ms, summary, cost_pending, encrypted, protected, branch, \
             branch_label, follows, overtaken_by, overtaken_by_rollback, \
             COALESCE((SELECT s.live FROM sites s WHERE s.vault = $1), '') AS live \
             FROM deploys WHERE vault = $1 AND remove_at_ms <> 1 ",
            $rest
        )
    };
}

impl Row {
    fn overtaker(&self) -> Option<Overtaker> {
        if self.published_at_ms > 0 || self.preview != 0 {
            return None;
        }
        let expected_live = if self.follows.is_empty() { &self.base } else { &self.follows };
        match self.overtaken_by.as_str() {
            // A switch without a record may have been a rollback, so it takes precedence too.
            "" => (self.live != *expected_live).then_some(Overtaker::Unknown),
            id if self.overtaken_by_rollback != 0 => Some(Overtaker::Rollback(id.to_owned())),
            id => Some(Overtaker::NewerDeploy(id.to_owned())),
        }
    }
}

impl From<Row> for Deploy {
    fn from(row: Row) -> Self {
        Self {
            overtaken_by: row.overtaker(),
            id: row.id,
            number: number(row.number),
            base: row.base,
            is_preview: row.preview != 0,
            is_published: row.published_at_ms > 0,
            is_encrypted: row.encrypted != 0,
            is_protected: row.protected != 0,
            message: row.message,
            branch: row.branch,
            branch_label: row.branch_label,
            files: u32::try_from(row.files).unwrap_or(u32::MAX),
            bytes: number(row.bytes),
            cost_frost: number(row.cost_frost),
            created_at_ms: number(row.created_at_ms),
            created_by: row.created_by,
            summary: row.summary,
            is_cost_pending: row.cost_pending != 0,
        }
    }
}

impl Store {
    /// Finds a deploy of a site.
    pub async fn deploy(&self, site: &Site, id: &str) -> Result<Option<Deploy>, StoreError> {
        load(&mut *self.readers.acquire().await?, site, id).await
    }

    /// Lists a site's deploys with a number below `before`, newest first.
    pub async fn list_deploys(
        &self,
        site: &Site,
        before: u64,
        limit: u32,
    ) -> Result<Vec<Deploy>, StoreError> {
        let rows: Vec<Row> =
            sqlx::query_as(select!("AND number < $2 ORDER BY number DESC LIMIT $3"))
                .bind(site.vault.id.as_str())
                .bind(sql(before))
                .bind(i64::from(limit))
                .fetch_all(&self.readers)
                .await?;
        Ok(rows.into_iter().map(Deploy::from).collect())
    }

    /// Lists the manifest entries whose paths sort after `after`.
    pub async fn list_deploy_files(
        &self,
        deploy: &Deploy,
        after: &[u8],
        limit: u32,
    ) -> Result<Vec<DeployedFile>, StoreError> {
        let select = sqlx::query_as(
            "SELECT path, digest, name FROM deploy_files WHERE deploy = $1 AND path > $2 ORDER BY path LIMIT $3",
        );
        let rows: Vec<(Vec<u8>, Vec<u8>, Vec<u8>)> = select
            .bind(&deploy.id)
            .bind(after)
            .bind(i64::from(limit))
            .fetch_all(&self.readers)
            .await?;
        let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
        Ok(rows
            .into_iter()
            .map(|(path, digest, name)| DeployedFile {
                path: text(&path),
                digest: digest.into(),
                file_name: text(&name),
            })
            .collect())
    }

    /// Returns whether a deploy uses the file with this name.
    pub async fn is_deploy_file(&self, vault: &Vault, name: &str) -> Result<bool, StoreError> {
        let select = sqlx::query(
            "SELECT p.id FROM deploy_files d CROSS JOIN deploys p WHERE d.name = $1 AND p.id = d.deploy \
             AND p.vault = $2 LIMIT 1",
        );
        Ok(select
            .bind(name.as_bytes())
            .bind(vault.id.as_str())
            .fetch_optional(&self.readers)
            .await?
            .is_some())
    }

    /// Returns the content of a deploy's `_redirects` and `_headers`.
    pub async fn deploy_rules(&self, deploy: &Deploy) -> Result<(Vec<u8>, Vec<u8>), StoreError> {
        let select = sqlx::query_as("SELECT redirects, headers FROM deploys WHERE id = $1");
        Ok(select.bind(&deploy.id).fetch_optional(&self.readers).await?.unwrap_or_default())
    }

    /// Stores the manifest of a new deploy. If it has passwords, the site's vault becomes encrypted and private.
    pub async fn add_deploy(
        &self,
        site: &Site,
        new: &NewDeploy,
        author: &Author,
    ) -> SiteResult<Deploy> {
        let deploy = match self.insert_deploy(site, new, author).await? {
            Ok(deploy) => deploy,
            refused => return Ok(refused),
        };
        let choose = Box::pin(self.choose_file_names(site, &new.files, deploy.is_encrypted));
        let names = self.in_turn(site.vault.owner_key(), choose).await?;
        let hashed = HashedNames::new(new.files.iter().map(|file| file.path.as_str()));
        // Short transactions let purges pass. If the process dies between them, the rest counts as missing.
        let entries: Vec<_> = new.files.iter().zip(&names).collect();
        for entries in entries.chunks(ROWS) {
            if let Err(refused) = self.insert_entries(site, &deploy.id, entries, &hashed).await? {
                return Ok(Err(refused));
            }
        }
        Ok(Ok(deploy))
    }

    async fn insert_entries(
        &self,
        site: &Site,
        id: &str,
        entries: &[(&NewDeployFile, &String)],
        hashed: &HashedNames,
    ) -> SiteResult<()> {
        self.transaction(None, |mut tx| async {
            if let Err(refused) = lock_with_deploy(&mut tx, site, id).await? {
                return Ok(Rollback(Err(refused)));
            }
            // `is_asset` selects the files that stay warm after the deploy is replaced.
            let insert = "INSERT INTO deploy_files (deploy, path, name, digest, is_asset) VALUES ";
            let mut insert = Statement::new(&tx, insert);
            insert.rows(entries, |row, (file, name)| {
                row.bind(id.to_owned())
                    .bind(file.path.as_str().as_bytes().to_vec())
                    .bind(name.as_bytes().to_vec())
                    .bind(file.digest.to_vec())
                    .bind(i64::from(hashed.contains(file.path.as_str())));
            });
            insert.build().execute(&mut *tx).await?;
            Ok(Commit(tx, Ok(())))
        })
        .await
    }

    async fn insert_deploy(
        &self,
        site: &Site,
        new: &NewDeploy,
        author: &Author,
    ) -> SiteResult<Deploy> {
        let mut id = base32::encode(&rand::random::<[u8; 10]>());
        id.truncate(DEPLOY_ID_LENGTH);
        self.transaction(None, |mut tx| async {
            let Some(mut site) = lock(&mut tx, site).await? else {
                return Ok(Rollback(Err(SiteRefused::NoSite(site.name.clone()))));
            };
            let charged = new.manifest_bytes();
            if let Err(refused) = quota::charge(&mut tx, &site.vault, &author.name, charged).await?
            {
                return Ok(Rollback(Err(SiteRefused::Quota(refused))));
            }
            let count = "UPDATE sites SET deploys = deploys + 1 WHERE name = $1 RETURNING deploys";
            let count: i64 = sqlx::query_scalar(count).bind(&site.name).fetch_one(&mut *tx).await?;
            let (now, bytes) =
                (now_ms(), new.files.iter().map(|it| it.size).fold(0, u64::saturating_add));
            sqlx::query(
                "INSERT INTO deploys (id, vault, number, base, preview, message, redirects, \
                 headers, files, bytes, cost_frost, created_at_ms, created_by, published_at_ms, \
                 fallback_until_ms, remove_at_ms, charged_bytes, encrypted, has_passwords, \
                 protected, branch, branch_label, review) VALUES ($1, $2, $3, $4, $5, $6, $7, $8, \
                 $9, $10, 0, $11, $12, 0, 0, $13, $14, $15, $16, $17, $18, $19, $20)",
            )
            .bind(&id)
            .bind(site.vault.id.as_str())
            .bind(count)
            .bind(&site.live)
            .bind(i64::from(new.is_preview))
            .bind(&new.message)
            .bind(&new.redirects[..])
            .bind(&new.headers[..])
            .bind(sql(new.files.len() as u64))
            .bind(sql(bytes))
            .bind(sql(now))
            .bind(&author.name)
            .bind(sql(now + UNPUBLISHED_LIFETIME_MS))
            .bind(sql(charged))
            .bind(i64::from(new.has_passwords || site.vault.settings.server_side_encryption))
            .bind(i64::from(new.has_passwords))
            .bind(i64::from(site.protects(new.is_preview)))
            .bind(&new.branch)
            .bind(branch_label(&site.name, &new.branch))
            .bind(json!(new.review).to_string())
            .execute(&mut *tx)
            .await?;
            retention::limit_unpublished(&mut tx, &site, new.is_preview).await?;
            if new.has_passwords {
                protection::secure_vault(&mut tx, &mut site, author).await?;
            }
            let deploy =
                load(&mut tx, &site, &id).await?.ok_or(StoreError::Damaged { what: "deploy" })?;
            Ok(Commit(tx, Ok(deploy)))
        })
        .await
    }

    /// Deletes a deploy that is not live.
    pub async fn remove_deploy(&self, site: &Site, id: &str, author: &Author) -> SiteResult<()> {
        self.transaction(None, |mut tx| async {
            let (site, deploy) = match lock_with_deploy(&mut tx, site, id).await? {
                Ok(locked) => locked,
                Err(refused) => return Ok(Rollback(Err(refused))),
            };
            if site.live == deploy.id {
                return Ok(Rollback(Err(SiteRefused::Live(deploy.id))));
            }
            sqlx::query(
                "UPDATE deploys SET remove_at_ms = $1, fallback_until_ms = 0 WHERE id = $2",
            )
            .bind(DELETED)
            .bind(id)
            .execute(&mut *tx)
            .await?;
            invalidate::replace_fallback_tag(&mut tx, site.vault.id.as_str()).await?;
            names::enqueue_vault(&mut tx, &[site.vault.id.as_str()]).await?;
            let detail = json!({"deploy": id});
            record(&mut tx, AuditAction::SITE_DEPLOY_DELETE, &site, detail, author).await?;
            Ok(Commit(tx, Ok(())))
        })
        .await
    }
}

/// Locks a site, and returns its current state and that of one of its deploys.
pub(super) async fn lock_with_deploy(
    tx: &mut Tx,
    site: &Site,
    id: &str,
) -> SiteResult<(Site, Deploy)> {
    let Some(site) = lock(tx, site).await? else {
        return Ok(Err(SiteRefused::NoSite(site.name.clone())));
    };
    let deploy = load(tx, &site, id).await?;
    Ok(deploy.map(|deploy| (site, deploy)).ok_or_else(|| SiteRefused::NoDeploy(id.to_owned())))
}

async fn load(
    conn: &mut AnyConnection,
    site: &Site,
    id: &str,
) -> Result<Option<Deploy>, StoreError> {
    let select = sqlx::query_as(select!("AND id = $2")).bind(site.vault.id.as_str()).bind(id);
    let row: Option<Row> = select.fetch_optional(conn).await?;
    Ok(row.map(Deploy::from))
}
