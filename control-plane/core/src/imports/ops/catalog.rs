//! Import of a catalog that another deployment exported.
//!
//! A catalog is untrusted input. Each version is linked like a listed file, so its length and expiry come from Walrus. Its key is
//! verified against the ciphertext, and gets a new ID. No hash from the catalog reaches a row that other vaults consult.

mod destination;
mod input;
mod location;
mod vault_keys;

use std::collections::BTreeMap;

use futures_util::future::join_all;
use wcdn_proto::{ContentId, pb::admin::v1 as admin};
use wcdn_store::{
    base32,
    catalog::record::FileRecord,
    files::{
        media_type::for_name,
        model::{Encryption, FileId, NewVersion},
    },
    imports::{
        model::LinkedContent,
        split::{LinkedPart, linked_split_id},
    },
    s3::model::{ObjectWrite, WriteConditions},
    vaults::model::Vault,
};

use self::{
    input::{Catalog, CatalogFile, CatalogVersion},
    location::{Location, locate},
};
use crate::{
    auth::{Caller, Operation},
    imports::{
        ExistingWalrusContent, Importer,
        ciphertext::{AGE_MEDIA_TYPE, OPAQUE_MEDIA_TYPE},
        linking::linked_blob,
    },
    purge::ops::note_refused,
    records::Records,
    refusal::Refusal,
    vaults::ops::{find, try_notify_edges},
};

/// The context of one request.
struct CatalogImport<'a> {
    records: &'a Records,
    importer: &'a Importer,
    caller: &'a Caller,
    request: &'a admin::ImportCatalogRequest,
    catalog: &'a Catalog,
    vault: &'a Vault,
}

/// The versions of a file that the vault lacks, in the order of writing.
#[derive(Default)]
struct FilePlan {
    /// The file, if an earlier import has added it.
    known: Option<FileId>,
    versions: Vec<VerifiedVersion>,
    warnings: Vec<String>,
}

struct VerifiedVersion {
    new: NewVersion,
    write: Option<ObjectWrite>,
    link: LinkedContent,
    parts: Vec<LinkedPart>,
    renewal_cost_frost: u64,
}

/// Imports the files in a part of a catalog. A file that fails does not affect the others.
pub async fn import(
    records: &Records,
    importer: &Importer,
    caller: &Caller,
    request: admin::ImportCatalogRequest,
) -> Result<admin::ImportCatalogResponse, Refusal> {
    if request.renew {
        importer.0.intake.check_enabled()?;
    }
    let existing = match find(records, caller, &request.vault).await {
        Err(Refusal::NoVault { .. }) if request.create_vault => None,
        found => Some(found?),
    };
    let catalog = Catalog::parse(&request.catalog, importer.network())?;
    if catalog.has_keys() {
        records.master_key.verify(&records.store).await?;
    }
    let source = &catalog.vault.settings;
    let vault_created = existing.is_none();
    let vault = match existing {
        Some(vault) => vault,
        None => Box::pin(destination::create(records, caller, &request, source)).await?,
    };
    let warnings = destination::check(records, &request, source, &vault).await?;
    if vault.settings.is_encrypted {
        Box::pin(vault_keys::import(records, caller, &catalog.vault, &vault, request.dry_run))
            .await?;
    }
    let import = CatalogImport {
        records,
        importer,
        caller,
        request: &request,
        catalog: &catalog,
        vault: &vault,
    };
    let plans = join_all(catalog.files.iter().map(|file| Box::pin(import.plan(file)))).await;
    let mut results = Vec::with_capacity(plans.len());
    for (file, plan) in catalog.files.iter().zip(plans) {
        let mut result =
            admin::CatalogFileResult { name: file.entry.name.0.clone(), ..Default::default() };
        let applied = match plan {
            Ok(plan) => Box::pin(import.apply(plan, &mut result)).await,
            Err(refusal) => Err(refusal),
        };
        if let Err(refusal) = applied {
            let action = const { Operation::ImportCatalog.audit_action() };
            note_refused(records, action, caller.author(), &refusal);
            if matches!(refusal, Refusal::StoreFailed) {
                return Err(refusal);
            }
            result.reason = refusal.reason().to_owned();
            result.message = refusal.message();
        }
        results.push(result);
    }
    if !request.dry_run && results.iter().any(|result| result.versions_added > 0) {
        try_notify_edges(records, caller).await;
    }
    Ok(admin::ImportCatalogResponse { results, vault_created, warnings })
}

impl CatalogImport<'_> {
    async fn plan(&self, record: &FileRecord) -> Result<FilePlan, Refusal> {
        let file = CatalogFile::parse(record, &self.catalog.sealer)?;
        let (known, imported) = self.count_imported(&file).await?;
        let missing = &file.versions[imported..];
        let verified = join_all(missing.iter().map(|it| Box::pin(self.verify(&file, it)))).await;
        let mut plan = FilePlan { known, ..FilePlan::default() };
        for (version, verified) in missing.iter().zip(verified) {
            match verified {
                Ok(verified) => plan.versions.push(verified),
                // A later import cannot insert an earlier version, so only a lasting problem skips one.
                Err(
                    refusal @ (Refusal::NoContent { .. }
                    | Refusal::ContentBlocked
                    | Refusal::FileTooLarge { .. }),
                ) if version.number != record.entry.current => {
                    let problem = refusal.message();
                    plan.warnings.push(format!("skipped version {}: {problem}", version.number));
                }
                Err(refusal) => return Err(refusal),
            }
        }
        Ok(plan)
    }

    /// Returns the file that an earlier import has added, and how many of its versions that import has processed. The vault's
    /// current version marks its progress.
    async fn count_imported(&self, file: &CatalogFile) -> Result<(Option<FileId>, usize), Refusal> {
        let store = &self.records.store;
        let object = store.in_time(store.find_object(&self.vault.id, &file.key)).await?;
        let Some(object) = object.and_then(|it| it.content) else {
            return Ok((None, 0));
        };
        let current = &object.version;
        let content = if current.is_split() {
            let parts = store.in_time(store.split_parts(&object.file, current.number)).await?;
            Some(ContentId::Blob(linked_split_id(parts.iter().map(|part| part.blob))))
        } else {
            current.stored.content
        };
        match file.versions.iter().rposition(|it| Some(it.content) == content) {
            Some(index) => {
                // Earlier releases imported ciphertext from a list, without its key.
                let lacks_key =
                    file.versions[index].encryption.is_some() && current.encryption.is_none();
                Ok((Some(object.file), if lacks_key { index } else { index + 1 }))
            }
            None if self.request.overwrite => Ok((None, 0)),
            None => Err(Refusal::FileNameTaken { name: file.key.name().to_string() }),
        }
    }

    async fn verify(
        &self,
        file: &CatalogFile,
        version: &CatalogVersion,
    ) -> Result<VerifiedVersion, Refusal> {
        if self.is_blocked(version.content)
            || version.parts.iter().any(|part| self.is_blocked(ContentId::Blob(*part)))
        {
            return Err(Refusal::ContentBlocked);
        }
        let Location { whole, first, parts } =
            Box::pin(locate(self.importer, self.vault, version, self.request.renew)).await?;
        let ExistingWalrusContent { content, bytes, end_epoch, renewal_cost_frost, renews } = whole;
        if bytes != version.length {
            let problem =
                format!("expects {} bytes in {content}, but Walrus has {bytes}", version.length);
            return Err(Refusal::invalid("catalog", problem));
        }
        self.caller.check_imported_size(version.encryption.as_ref().map_or(bytes, |it| it.size))?;
        let encryption = self.verify_encryption(version, first).await?;
        let link = LinkedContent { content, end_epoch, renews };
        let mut details = version.details.clone();
        details.attributes.tags.clone_from(&file.tags);
        let name = file.key.name().as_str();
        let served = for_name(&version.media_type, name);
        let mut media_type = version.media_type.clone();
        if self.vault.settings.is_encrypted {
            Box::pin(self.importer.check_sealed(&self.vault.name, first)).await?;
            OPAQUE_MEDIA_TYPE.clone_into(&mut media_type);
            details.attributes.headers.remove("content-type");
        } else if encryption.is_none()
            && self.importer.is_mislabeled_age_file(&served, name, first).await
        {
            AGE_MEDIA_TYPE.clone_into(&mut media_type);
            if let Some(header) = details.attributes.headers.get_mut("content-type") {
                AGE_MEDIA_TYPE.clone_into(header);
            }
        }
        let new = NewVersion {
            vault: self.vault.id.clone(),
            name: file.key.name().clone(),
            tags: file.tags.clone(),
            metadata: file.metadata.clone(),
            media_type,
            headers: details.attributes.headers.clone(),
            remaining_files: None,
            blob: linked_blob(&link, bytes, 0),
            author: self.caller.author(),
            encryption,
        };
        let write =
            ObjectWrite { key: file.key.clone(), details, conditions: WriteConditions::default() };
        let write = Some(write).filter(|write| !write.details.etag.is_empty());
        Ok(VerifiedVersion { new, write, link, parts, renewal_cost_frost })
    }

    fn is_blocked(&self, content: ContentId) -> bool {
        let state = self.records.log.state().read();
        let blocks = state.blocks();
        blocks.contains(&content) || blocks.contains(&ContentId::Blob(content.blob()))
    }

    async fn verify_encryption(
        &self,
        version: &CatalogVersion,
        first: ExistingWalrusContent,
    ) -> Result<Option<Box<Encryption>>, Refusal> {
        let Some(claimed) = &version.encryption else { return Ok(None) };
        if self.vault.settings.is_encrypted {
            return Err(Refusal::NotEncrypted { vault: self.vault.name.clone() });
        }
        let store = &self.records.store;
        if let Some(cid) = &claimed.cid {
            let history = store.plaintext_history(&self.vault.id, cid, &claimed.digest);
            if store.in_time(history).await?.is_blocked {
                return Err(Refusal::ContentBlocked);
            }
        }
        self.importer.verify_key(first.content, &claimed.key, first.bytes).await?;
        // Edges cache keys by ID for all vaults together.
        let key_id = base32::encode(&rand::random::<[u8; 15]>());
        Ok(Some(Box::new(Encryption {
            key: self.records.master_key.wrap(key_id, &claimed.key)?,
            size: claimed.size,
            digest: claimed.digest,
            // Blocks spread between copies with one CID, so a false CID could take down another tenant's file.
            cid: None,
            ciphertext_digest: None,
        })))
    }

    async fn apply(
        &self,
        plan: FilePlan,
        result: &mut admin::CatalogFileResult,
    ) -> Result<(), Refusal> {
        result.warnings = plan.warnings;
        // Only current versions renew, and the empty blob never does.
        let renewed =
            plan.versions.last().filter(|it| it.renewal_cost_frost > 0 && it.new.blob.length > 0);
        let renewal = renewed.map(|it| (it.link.content.blob().to_string(), it.renewal_cost_frost));
        let split = plan.versions.iter().filter(|it| !it.parts.is_empty());
        let parts = BTreeMap::from_iter(split.map(|it| (it.link.id(), it.parts.clone())));
        let versions =
            Vec::from_iter(plan.versions.into_iter().map(|it| (it.new, it.link, it.write)));
        let count = u32::try_from(versions.len()).unwrap_or(u32::MAX);
        if !self.request.dry_run && count > 0 {
            Box::pin(self.records.store.add_versions_with_parts(versions, &parts)).await??;
        }
        if let Some(file) = plan.known.filter(|_| self.request.renew && !self.request.dry_run) {
            self.importer.renew_file(&file, &self.caller.author()).await?;
        }
        result.versions_added = count;
        (result.renewal_blob_id, result.renewal_cost_frost) = renewal.unwrap_or_default();
        Ok(())
    }
}
