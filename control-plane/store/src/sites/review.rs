//! What the review of a deploy reads, and its stored outcome.

use std::collections::HashMap;

use serde_json::{Value, json};
use sqlx::AnyConnection;

use super::model::{Deploy, DeployReview, Site};
use crate::{
    ROWS, Store, StoreError,
    db::statement::Statement,
    sql,
    vaults::{self, model::VaultScope},
};

impl Store {
    /// Returns the outcome of a deploy's review.
    pub async fn deploy_review(&self, deploy: &Deploy) -> Result<DeployReview, StoreError> {
        load(&mut *self.readers.acquire().await?, &deploy.id).await
    }

    /// Returns the digest of each of these paths that the live deploy has.
    pub async fn live_digests(
        &self,
        site: &Site,
        paths: &[&str],
    ) -> Result<HashMap<String, Vec<u8>>, StoreError> {
        let mut connection = self.readers.acquire().await?;
        let mut found = HashMap::new();
        for paths in paths.chunks(ROWS) {
            let mut select = Statement::new(
                &connection,
                "SELECT path, digest FROM deploy_files WHERE deploy = ",
            );
            select.bind(site.live.clone()).push(" AND path IN ");
            select.list(paths.iter().map(|path| path.as_bytes().to_vec()));
            let rows = select.build_as::<(Vec<u8>, Vec<u8>)>().fetch_all(&mut *connection).await?;
            for (path, digest) in rows {
                found.insert(String::from_utf8_lossy(&path).into_owned(), digest);
            }
        }
        Ok(found)
    }

    /// Lists the names of the sites in `scope` that are at most `margin` characters longer or shorter than `name`. Each comes with
    /// whether the site has a password or a live `Basic-Auth` rule.
    pub async fn site_names_of_similar_length(
        &self,
        scope: &VaultScope,
        name: &str,
        margin: usize,
    ) -> Result<Vec<(String, bool)>, StoreError> {
        let mut connection = self.readers.acquire().await?;
        let mut select = Statement::new(
            &connection,
            "SELECT s.name, CAST(CASE WHEN s.password_hash <> '' THEN 1 ELSE \
             COALESCE((SELECT p.has_passwords FROM deploys p WHERE p.id = s.live), 0) END \
             AS BIGINT) FROM sites s JOIN vaults v ON v.id = s.vault WHERE LENGTH(s.name) BETWEEN ",
        );
        select.bind(sql(name.len().saturating_sub(margin) as u64));
        select.push(" AND ").bind(sql((name.len() + margin) as u64));
        vaults::restrict_to_scope(&mut select, scope);
        let rows = select.build_as::<(String, i64)>().fetch_all(&mut *connection).await?;
        Ok(rows.into_iter().map(|(name, protected)| (name, protected != 0)).collect())
    }
}

/// Adds the risks that a deploy has accepted to the detail of an audit entry.
pub(super) async fn add_accepted_risks(
    connection: &mut AnyConnection,
    deploy: &str,
    detail: &mut Value,
) -> Result<(), StoreError> {
    let accepted = load(connection, deploy).await?.accepted;
    if !accepted.is_empty() {
        detail["acceptedRisks"] = json!(accepted);
    }
    Ok(())
}

async fn load(connection: &mut AnyConnection, deploy: &str) -> Result<DeployReview, StoreError> {
    let select = sqlx::query_scalar("SELECT review FROM deploys WHERE id = $1").bind(deploy);
    let json: Option<String> = select.fetch_optional(connection).await?;
    serde_json::from_str(json.as_deref().unwrap_or("{}"))
        .map_err(|_| StoreError::Damaged { what: "deploy" })
}
