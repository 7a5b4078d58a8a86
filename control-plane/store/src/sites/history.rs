//! Comparisons between the deploys of a site.

use super::{
    SiteResult,
    deploys::lock_with_deploy,
    invalidate,
    model::{Deploy, Site},
};
use crate::{Commit, ROWS, Rollback, Store, StoreError, db::statement::Statement, files::names};

impl Store {
    /// Returns whether two deploys have the same files and rules.
    ///
    /// Passwords are salted, so deploys with `Basic-Auth` rules differ even if their passwords are the same.
    pub async fn deploys_are_identical(
        &self,
        one: &Deploy,
        other: &Deploy,
    ) -> Result<bool, StoreError> {
        if one.files != other.files
            || self.deploy_rules(one).await? != self.deploy_rules(other).await?
        {
            return Ok(false);
        }
        let changed_file = sqlx::query(
            "SELECT a.path FROM deploy_files a WHERE a.deploy = $1 AND NOT EXISTS \
             (SELECT 1 FROM deploy_files b WHERE b.deploy = $2 AND b.path = a.path \
             AND b.digest = a.digest) LIMIT 1",
        );
        let changed_file = changed_file.bind(&one.id).bind(&other.id);
        Ok(changed_file.fetch_optional(&self.readers).await?.is_none())
    }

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
