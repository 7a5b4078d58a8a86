//! File versions that refer to content already on Walrus. No bytes are transferred.

use wcdn_proto::ContentId;
use wcdn_site::media_type::MediaType;
use wcdn_store::{
    audit::author::Author,
    files::{
        FileChange, media_type,
        model::{File, FileId, NewVersion, ReceivedBlob},
    },
    imports::model::LinkedContent,
    vaults::model::Vault,
};
use wcdn_walrus::BlobStatus;

use super::{Importer, ImporterInner};
use crate::{refusal::Refusal, renewal::renewal_epochs, uploads::UploadSpec};

/// Content on Walrus that a vault can link to.
#[derive(Debug, Clone, Copy)]
pub(crate) struct ExistingWalrusContent {
    pub(crate) content: ContentId,
    pub(crate) bytes: u64,
    /// The epoch at whose start the content expires; 0 if that is unknown, or the content is not renewed.
    pub(crate) end_epoch: u32,
    /// Estimated cost of the purchase that follows the import, in FROST; 0 if none is due.
    pub(crate) renewal_cost_frost: u64,
    /// Whether the user has asked to renew the content.
    pub(crate) renews: bool,
}

impl Importer {
    /// Looks up content that a vault is to link to. `known_bytes` is its size, if a source has just reported it.
    ///
    /// # Errors
    /// [`Refusal::NoContent`]; [`Refusal::NoSource`] if no source returns its length.
    pub(crate) async fn resolve_content(
        &self,
        vault: &Vault,
        content: ContentId,
        known_bytes: Option<u64>,
        renews: bool,
    ) -> Result<ExistingWalrusContent, Refusal> {
        let length = async {
            match known_bytes {
                Some(bytes) => Ok(bytes),
                None => self.0.sources.length(content).await,
            }
        };
        let (length, (end_epoch, quilt_bytes)) =
            tokio::join!(length, self.0.end_epoch_and_quilt_size(content, renews));
        let bytes = length.map_err(|failure| failure.into_refusal(content))?;
        let next_epoch = self.0.committees.epoch().map_or(0, |current| current.saturating_add(1));
        let is_due = renews && end_epoch <= next_epoch;
        let renewal_cost_frost =
            if is_due { self.0.renewal_cost(vault, quilt_bytes.unwrap_or(bytes)) } else { 0 };
        Ok(ExistingWalrusContent { content, bytes, end_epoch, renewal_cost_frost, renews })
    }

    /// Adds a version that refers to content on Walrus, unless the file has or had that content. Sending the same list
    /// again therefore changes nothing, except that it can turn on renewal.
    ///
    /// # Errors
    /// The same refusals as an upload.
    pub(crate) async fn import_by_reference(
        &self,
        spec: &UploadSpec,
        ExistingWalrusContent { content, bytes, end_epoch, renews, .. }: ExistingWalrusContent,
    ) -> Result<FileId, Refusal> {
        let known =
            self.0.store.find_file_by_name_and_content(&spec.vault.id, &spec.name, &content);
        match self.0.store.in_time(known).await? {
            Some(file) if renews => self.renew_file(&file, &spec.author).await.map(|()| file),
            Some(file) => Ok(file),
            None => Ok(self
                .0
                .add_linked_version(spec, LinkedContent { content, end_epoch, renews }, bytes)
                .await?
                .id),
        }
    }

    /// Turns on renewal for a file that an earlier import has added.
    pub(crate) async fn renew_file(&self, file: &FileId, author: &Author) -> Result<(), Refusal> {
        let change = FileChange { renews: Some(true), ..FileChange::default() };
        Box::pin(self.0.store.update_file(file, 0, change, author)).await??;
        Ok(())
    }
}

impl ImporterInner {
    /// Returns the guaranteed end epoch of content that is to be renewed, or 0, and the size of its quilt if it is in one.
    async fn end_epoch_and_quilt_size(
        &self,
        content: ContentId,
        renews: bool,
    ) -> (u32, Option<u64>) {
        if !renews {
            return (0, None);
        }
        let quilt_bytes = async {
            let ContentId::Patch(patch) = content else { return None };
            let length = async { self.sources.length(ContentId::Blob(patch.quilt())).await.ok() };
            self.quilt_sizes.get(patch.quilt(), Box::pin(length)).await
        };
        let (status, quilt_bytes) = tokio::join!(self.blob_status(content), quilt_bytes);
        let end_epoch = status.and_then(|status| self.committees.guaranteed_end_epoch(status));
        (end_epoch.unwrap_or(0), quilt_bytes)
    }

    /// Returns the status of the blob or quilt that holds the content, if storage nodes agree on one.
    pub(super) async fn blob_status(&self, content: ContentId) -> Option<BlobStatus> {
        let blob = content.blob();
        let status = Box::pin(self.committees.blob_status(&blob));
        match content {
            ContentId::Blob(_) => status.await,
            ContentId::Patch(_) => self.quilt_statuses.get(blob, status).await,
        }
    }

    /// Estimates the cost of storing a blob for the vault's term, in FROST.
    fn renewal_cost(&self, vault: &Vault, bytes: u64) -> u64 {
        let epochs =
            if vault.settings.epochs > 0 { vault.settings.epochs } else { self.default_epochs };
        let encoded = self.encoding.encoded_len(bytes).unwrap_or(u64::MAX);
        self.committees.prices().current().estimate(encoded, renewal_epochs(epochs))
    }

    /// Adds a linked version of `bytes` bytes.
    pub(super) async fn add_linked_version(
        &self,
        spec: &UploadSpec,
        link: LinkedContent,
        bytes: u64,
    ) -> Result<File, Refusal> {
        check_not_encrypted(&spec.vault)?;
        let media_type = match spec.is_type_final {
            true => media_type::to_final_type(&spec.media_type),
            false => media_type_from_declared(&spec.media_type, spec.name.as_str()),
        };
        let version = NewVersion {
            vault: spec.vault.id.clone(),
            name: spec.name.clone(),
            tags: spec.tags.clone(),
            metadata: spec.metadata.clone(),
            media_type,
            blob: linked_blob(&link, bytes, spec.epochs),
            author: spec.author.clone(),
            headers: Default::default(),
            remaining_files: None,
            encryption: None,
        };
        Ok(self.store.add_version_from_link(&version, &link, spec.fence).await??.file)
    }
}

/// Describes linked content. Its bytes were not received, so it has no hashes and no spool entry.
pub(super) fn linked_blob(link: &LinkedContent, length: u64, epochs: u32) -> ReceivedBlob {
    ReceivedBlob {
        id: link.id(),
        length,
        digest: [0; 32],
        cid: None,
        spool: String::new(),
        epochs,
        chunk_hashes: Vec::new(),
    }
}

/// Rejects a request to renew imported files in a vault that renews nothing.
pub(crate) fn check_vault_renews(vault: &Vault) -> Result<(), Refusal> {
    if vault.settings.renews {
        return Ok(());
    }
    let name = &vault.name;
    let problem =
        format!("needs a vault that renews; run `wcdn vaults update {name} --renew` first");
    Err(Refusal::invalid("renew", problem))
}

/// Rejects encrypted vaults, which must not link to publicly readable content.
pub(crate) fn check_not_encrypted(vault: &Vault) -> Result<(), Refusal> {
    match vault.settings.is_encrypted {
        true => Err(Refusal::NotEncrypted { vault: vault.name.clone() }),
        false => Ok(()),
    }
}

/// Returns the type to store for linked content, whose bytes were not seen: the declared one, unless it is generic.
pub(super) fn media_type_from_declared(declared: &str, name: &str) -> String {
    match MediaType::declared(declared) {
        Some(media) if media.is_generic() => MediaType::OCTET_STREAM.as_str().to_owned(),
        Some(media) => media_type::to_exact_type(media.as_str(), name),
        None => String::new(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_imported_file_has_only_the_charset_that_was_declared() {
        for declared in ["text/plain", "text/plain; charset=iso-8859-1", "text/csv"] {
            for name in ["a.txt", "a.csv", "a"] {
                assert_eq!(
                    media_type::for_name(&media_type_from_declared(declared, name), name),
                    declared,
                    "{name}"
                );
            }
        }
    }
}
