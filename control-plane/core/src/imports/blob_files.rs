//! The files of a blob whose length is known from its Sui object, named after the blob.

use std::collections::BTreeMap;

use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use wcdn_proto::{BlobId, ContentId};
use wcdn_store::{
    audit::author::Author,
    files::model::{FileName, NewVersion},
    imports::model::LinkedContent,
    vaults::model::VaultId,
};

use super::{
    Importer,
    linking::{linked_blob, media_type_from_declared},
    quilts::BlobKind,
    resolving::{ResolvedFile, all_files, specific_media_type},
};
use crate::refusal::Refusal;

/// Number of a quilt's files whose length is requested at once.
const CONCURRENT_LOOKUPS: usize = 16;

/// A plain blob, or one file of a quilt.
#[derive(Debug)]
pub(crate) struct BlobFile {
    /// The blob ID, or `QUILT_ID/NAME`. It is not validated yet.
    name: String,
    content: ContentId,
    pub(crate) bytes: u64,
    /// Empty if Walrus records no specific type.
    media_type: String,
}

impl BlobFile {
    pub(crate) fn plain(blob: BlobId, bytes: u64, media_type: String) -> Self {
        Self { name: blob.to_string(), content: ContentId::Blob(blob), bytes, media_type }
    }

    /// Describes the file as a version that is not renewed. Fails with a description if its name is invalid.
    pub(crate) fn to_version(
        &self,
        vault: &VaultId,
        author: &Author,
    ) -> Result<(NewVersion, LinkedContent), String> {
        let name = FileName::parse(&self.name).map_err(|error| {
            let shown: String = self.name.chars().take(150).collect();
            format!("the name {shown:?} is invalid: {error}")
        })?;
        let link = LinkedContent { content: self.content, end_epoch: 0, renews: false };
        let version = NewVersion {
            vault: vault.clone(),
            media_type: media_type_from_declared(&self.media_type, name.as_str()),
            name,
            tags: Vec::new(),
            metadata: BTreeMap::new(),
            blob: linked_blob(&link, self.bytes, 0),
            author: author.clone(),
            headers: BTreeMap::new(),
            remaining_files: None,
            encryption: None,
        };
        Ok((version, link))
    }
}

impl Importer {
    /// Returns whether [`Self::quilt_files`] has to read a blob of this length.
    pub(crate) fn may_be_quilt(&self, bytes: u64) -> bool {
        self.0.quilts.has_quilt_length(bytes)
    }

    /// Returns the files of a quilt of `bytes` bytes, or `None` if the blob is not a quilt.
    ///
    /// # Errors
    /// [`Refusal::NoContent`] and [`Refusal::NoSource`].
    pub(crate) async fn quilt_files(
        &self,
        blob: BlobId,
        bytes: u64,
    ) -> Result<Option<Vec<BlobFile>>, Refusal> {
        let kind = Box::pin(self.0.quilts.inspect(&self.0.sources, blob, Some(bytes))).await?;
        let BlobKind::Quilt(index) = kind else { return Ok(None) };
        let mut lookups = Vec::new();
        for file in all_files(&blob.to_string(), blob, index.patches()) {
            lookups.push(Box::pin(self.measure(file)));
        }
        let files: Vec<BlobFile> =
            stream::iter(lookups).buffered(CONCURRENT_LOOKUPS).try_collect().await?;
        Ok(Some(files))
    }

    async fn measure(&self, file: ResolvedFile) -> Result<BlobFile, Refusal> {
        let ResolvedFile { name, content, recorded_type, .. } = file;
        let length = self.0.sources.length(content).await;
        let bytes = length.map_err(|failure| failure.into_refusal(content))?;
        Ok(BlobFile { name, content, bytes, media_type: specific_media_type(&recorded_type) })
    }
}
