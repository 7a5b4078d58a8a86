//! Deleting objects.

use std::collections::BTreeSet;

use super::{
    markers,
    model::{DeletedObjects, ObjectKey, ObjectRefused, WriteConditions},
    removal::Removal,
    versions::load_live_files,
};
use crate::{
    Commit, Rollback, Store, StoreError, audit,
    audit::author::Author,
    files::{FileRefused, deployed},
    vaults,
    vaults::model::VaultId,
};

impl Store {
    /// Deletes the objects whose conditions hold, in one transaction.
    pub async fn delete_objects(
        &self,
        vault: &VaultId,
        keys: &[(ObjectKey, WriteConditions)],
        author: &Author,
    ) -> Result<DeletedObjects, StoreError> {
        self.transaction(None, |mut tx| async {
            let Some(vault) = vaults::load_and_lock(&mut tx, vault).await? else {
                let results = vec![Err(ObjectRefused::File(FileRefused::NoVault)); keys.len()];
                return Ok(Rollback(DeletedObjects { results, released_spool: Vec::new() }));
            };
            let names: BTreeSet<_> = keys.iter().filter_map(|(key, _)| key.file_name()).collect();
            let mut files = load_live_files(&mut tx, &vault.id, &Vec::from_iter(names)).await?;
            let names = Vec::from_iter(files.keys().map(String::as_str));
            let on_site = deployed::find(&mut tx, vault.id.as_str(), names).await?;
            let (mut removal, mut results, mut drafts) =
                (Removal::default(), Vec::new(), Vec::new());
            for (key, conditions) in keys {
                let (name, mut result) = (key.name().as_str(), Ok(()));
                if let Some(file) = key.file_name().and_then(|name| files.get(name.as_str())) {
                    let site_file = on_site.get(name);
                    let is_absent = file.is_absent();
                    let checked = conditions.evaluate(Some(file.validators())).and_then(|()| {
                        deployed::check(site_file, author).map_err(ObjectRefused::File)
                    });
                    if let Ok(warning) = &checked {
                        let mut draft = removal.add(&vault, file, author);
                        if let Some(site_file) = site_file {
                            site_file.annotate(&mut draft.detail);
                            deployed::record_warning(&mut draft.detail, warning);
                        }
                        drafts.push(draft);
                        files.remove(name);
                        markers::remove_row(&mut tx, &vault.id, key).await?;
                    }
                    result = match checked {
                        // Deleting a missing key succeeds, whatever its conditions.
                        Err(ObjectRefused::PreconditionFailed) if is_absent => Ok(()),
                        checked => checked.map(drop),
                    };
                } else if let Some(marker) = markers::find(&mut tx, &vault.id, key).await? {
                    result = conditions.check(Some(&marker));
                    if result.is_ok() {
                        drafts.push(markers::delete(&mut tx, &vault, key, author).await?);
                    }
                }
                results.push(result);
            }
            if drafts.is_empty() {
                return Ok(Rollback(DeletedObjects { results, released_spool: Vec::new() }));
            }
            let released_spool = removal.apply(&mut tx, &vault.id).await?;
            audit::append(&mut tx, &drafts).await?;
            Ok(Commit(tx, DeletedObjects { results, released_spool }))
        })
        .await
    }
}
