//! Deleting a site.

use super::{
    SiteResult, delete_for_vault, lock,
    model::{Site, SiteRefused},
};
use crate::{
    Commit, Rollback, Store,
    audit::{self, author::Author},
    vaults::upgrade::upgrade,
};

impl Store {
    /// Deletes a site with its deploys and domains. Its vault remains, and from now on encrypts like any other that is not public.
    pub async fn remove_site(&self, site: &Site, author: &Author) -> SiteResult<()> {
        self.transaction(None, |mut tx| async {
            let Some(site) = lock(&mut tx, site).await? else {
                return Ok(Rollback(Err(SiteRefused::NoSite(site.name.clone()))));
            };
            delete_for_vault(&mut tx, &site.vault, author).await?;
            // Only the job that upgrades all vaults knows whether an older edge runs.
            let defers_strict_images = true;
            if let Some(entry) = upgrade(&mut tx, &site.vault.id, defers_strict_images).await? {
                audit::append(&mut tx, &[entry]).await?;
            }
            Ok(Commit(tx, Ok(())))
        })
        .await
    }
}
