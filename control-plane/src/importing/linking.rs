//! Versions of what Walrus has: none of their bytes is moved.

use wcdn_proto::ContentId;

use super::{Importing, Shared, presence::Presence};
use crate::{
    intake::Head,
    model::{
        file::{File, FileId, NewVersion, ReceivedBlob},
        import::Link,
        vault::Vault,
    },
    refusal::Refusal,
};

impl Importing {
    /// How many bytes Walrus has under an id to which a vault is to have a link.
    ///
    /// # Errors
    /// [`Refusal::NotEncrypted`]; [`Refusal::NoContent`]; [`Refusal::NoSource`], if nobody can tell now.
    pub(crate) async fn look(&self, vault: &Vault, content: ContentId) -> Result<u64, Refusal> {
        admits(vault)?;
        match self.0.sources.look(&content).await {
            Presence::There { bytes } => Ok(bytes),
            Presence::Absent => Err(Refusal::NoContent { id: content }),
            Presence::Unknown => Err(Refusal::NoSource { id: content }),
        }
    }

    /// Adds a version of what Walrus has, unless the file of this name is that, or was: a list that was sent before changes
    /// nothing.
    ///
    /// # Errors
    /// Whatever refuses an upload.
    pub(crate) async fn link(
        &self,
        head: &Head,
        content: ContentId,
        bytes: u64,
    ) -> Result<FileId, Refusal> {
        let known = self.0.store.file_that_was(&head.vault.id, &head.name, &content);
        match self.0.store.in_time(known).await? {
            Some(file) => Ok(file),
            // Nobody says when it ends: a publisher does, once it is to be stored again.
            None => Ok(self.0.link(head, Link { content, end_epoch: 0 }, bytes).await?.id),
        }
    }
}

impl Shared {
    /// Adds a version of so many bytes.
    pub(super) async fn link(&self, head: &Head, link: Link, bytes: u64) -> Result<File, Refusal> {
        admits(&head.vault)?;
        let new = NewVersion {
            vault: head.vault.id.clone(),
            name: head.name.clone(),
            tags: head.tags.clone(),
            metadata: head.metadata.clone(),
            media_type: head.media_type.clone(),
            blob: ReceivedBlob {
                id: link.id(),
                length: bytes,
                digest: [0; 32],
                cid: None,
                spool: String::new(),
                epochs: head.epochs,
            },
            by: head.by.clone(),
        };
        let adding = self.store.add_link(&new, &link, head.fence);
        Ok(self.store.in_time(adding).await??.file)
    }
}

/// Whether a vault may have links: what is on Walrus for everybody to read does not go where all is encrypted.
fn admits(vault: &Vault) -> Result<(), Refusal> {
    match vault.settings.is_encrypted {
        true => Err(Refusal::NotEncrypted { vault: vault.name.clone() }),
        false => Ok(()),
    }
}
