//! The contents that a path has had in the deploys of a site.

use super::{SiteResult, deploys::lock_with_deploy, invalidate, model::Site};
use crate::{Commit, ROWS, Rollback, Store, StoreError, db::statement::Statement, files::names};

impl Store {
    /// Lists each digest that one of these paths has in any stored deploy of the site, with the path.
    pub async fn deployed_digests(
        &self,
        site: &Site,
        paths: &[String],
    ) -> Result<Vec<(String, Vec<u8>)>, StoreError> {
        let mut connection = self.readers.acquire().await?;
        let mut found = Vec::new();
        for paths in paths.chunks(ROWS) {
            let mut select = Statement::new(
                &connection,
                "SELECT DISTINCT d.path, d.digest FROM deploys p CROSS JOIN deploy_files d \
                 WHERE d.deploy = p.id AND p.vault = ",
            );
            select.bind(site.vault.id.as_str().to_owned()).push(" AND d.path IN ");
            select.list(paths.iter().map(|path| path.as_bytes().to_vec()));
            let rows = select.build_as::<(Vec<u8>, Vec<u8>)>().fetch_all(&mut *connection).await?;
            for (path, digest) in rows {
                found.push((String::from_utf8_lossy(&path).into_owned(), digest));
            }
        }
        Ok(found)
    }

    /// Replaces the `_headers` file of a deploy, and makes edges reload it.
    pub async fn replace_deploy_headers(
        &self,
        site: &Site,
        id: &str,
        headers: &[u8],
    ) -> SiteResult<()> {
        self.transaction(None, |mut tx| async {
            if let Err(refused) = lock_with_deploy(&mut tx, site, id).await? {
                return Ok(Rollback(Err(refused)));
            }
            let update = sqlx::query("UPDATE deploys SET headers = $1 WHERE id = $2");
            update.bind(headers).bind(id).execute(&mut *tx).await?;
            invalidate::replace_content_tag(&mut tx, site.vault.id.as_str()).await?;
            names::enqueue_vault(&mut tx, &[site.vault.id.as_str()]).await?;
            Ok(Commit(tx, Ok(())))
        })
        .await
    }
}
