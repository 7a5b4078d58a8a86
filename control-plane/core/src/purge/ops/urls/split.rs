//! Resolution of a split file's ID to the blobs that edges cache.

use wcdn_proto::{ContentId, RemovalTarget};

use super::{Resolved, UrlResolver};
use crate::{auth::Operation, refusal::Refusal};

impl UrlResolver<'_> {
    /// Replaces each stored split file with its parts.
    pub(super) async fn expand_split_files(
        &mut self,
        resolved: &mut Resolved,
    ) -> Result<(), Refusal> {
        let store = &self.records.store;
        if self.has_split_files.is_none() {
            self.has_split_files = Some(store.in_time(store.has_split_files()).await?);
        }
        let (Some(true), Some(vault)) = (self.has_split_files, &resolved.vault) else {
            return Ok(());
        };
        let found = store.in_time(store.served_parts(&vault.id, &resolved.contents)).await?;
        for (file, mut parts) in found {
            // Edges may still have chunks of the pending upload under the file's ID.
            if self.operation() != Some(Operation::Purge) {
                resolved.contents.retain(|content| *content != file);
            }
            // These calls describe one blob.
            if matches!(self.operation(), Some(Operation::Explain | Operation::ListPins)) {
                parts.truncate(1);
            }
            self.consume_file_budget(parts.len())?;
            resolved
                .contents
                .extend(parts.into_iter().map(ContentId::Blob).map(RemovalTarget::from));
        }
        Ok(())
    }
}
