//! Deleting a site.

use super::{
    SiteResult, delete_for_vault, lock,
    model::{Site, SiteRefused},
};
use crate::{
    Commit, Rollback, Store,
    audit::{self, author::Author},
    vaults::upgrade::match_encryption,
};

impl Store {
    /// Deletes a site with its deploys and domains. Its vault remains, and from now on encrypts like any other that is not public.
    pub async fn remove_site(&self, site: &Site, author: &Author) -> SiteResult<()> {
        self.transaction(None, |mut tx| async {
            let Some(site) = lock(&mut tx, site).await? else {
                return Ok(Rollback(Err(SiteRefused::NoSite(site.name.clone()))));
            };
            delete_for_vault(&mut tx, &site.vault, author).await?;
            if let Some(entry) = match_encryption(&mut tx, &site.vault.id).await? {
                audit::append(&mut tx, &[entry]).await?;
            }
            Ok(Commit(tx, Ok(())))
        })
        .await
    }
}
