//! The transfer phase of an import: files on Walrus are linked, and the others are copied from the account.

use std::{pin::pin, time::Duration};

use bytes::Bytes;
use futures_util::{Stream, future::join_all, stream};
use tokio::time::sleep;
use wcdn_proto::pb::admin::v1::ImportState;
use wcdn_tusky::{Content, RemoteId, Tusky};

use super::{Halt, Turn, presence::Presence, told};
use crate::{
    intake::Head,
    model::import::{Import, ImportFile, Link, Moved},
    refusal::Refusal,
};

/// Maximum concurrent file transfers from an account.
const AT_ONCE: u32 = 8;

/// Attempts for a file whose transfer is interrupted.
const TRIES: u32 = 5;

/// Delay before a file is retried.
const PAUSE: Duration = Duration::from_secs(1);

/// Delay before a retry when the spool is full.
const LONG_PAUSE: Duration = Duration::from_secs(15);

const MOVING: ImportState = ImportState::Moving;

impl Turn {
    /// Transfers all remaining files. Finished files are recorded even if others in the batch halt the import.
    pub(super) async fn move_all(&self, account: &Tusky, import: &Import) -> Result<(), Halt> {
        loop {
            let next = || self.store().next_import_files(self.fence, import, AT_ONCE);
            let files = self.surely(next).await;
            if files.is_empty() {
                return Ok(());
            }
            let moving = files.iter().map(|file| Box::pin(self.bring_one(account, import, file)));
            let all = join_all(moving).await;
            let (mut moved, mut halted) = (Vec::new(), Ok(()));
            for (file, came) in files.iter().zip(all) {
                match came {
                    Ok(came) => moved.push((file.remote.clone(), came)),
                    Err(halt) => halted = Err(halt),
                }
            }
            self.surely(|| self.store().note_import_files(self.fence, import, &moved)).await;
            halted?;
            // Check for a stop request after each batch.
            self.note(import, MOVING, "").await?;
        }
    }

    async fn bring_one(
        &self,
        account: &Tusky,
        import: &Import,
        file: &ImportFile,
    ) -> Result<Moved, Halt> {
        let Some(vault) = self.surely(|| self.store().vault(&file.vault)).await else {
            let problem =
                format!("the vault {:?} was renamed or deleted during the import", file.vault);
            return Ok(Moved::Failed(problem));
        };
        let head = Head {
            vault,
            name: file.name.clone(),
            tags: Vec::new(),
            metadata: file.metadata.clone(),
            epochs: 0,
            max_file: 0,
            media_type: file.media_type.clone(),
            size: None,
            by: import.by.clone(),
            fence: Some(self.fence),
        };
        let Some(content) = file.content else {
            return self.copy(account, import, file, head).await;
        };
        let bytes = match self.shared.sources.look(&content).await {
            Presence::There { bytes } => bytes,
            // Trust the size that the account reported.
            Presence::Unknown => file.bytes,
            // Tusky may still have content that has expired on Walrus.
            Presence::Absent => return self.copy(account, import, file, head).await,
        };
        let end_epoch = self.shared.ends.of(file.end_epoch, file.expires_at_ms).await;
        loop {
            match self.shared.link(&head, Link { content, end_epoch }, bytes).await {
                Ok(file) => return Ok(Moved::Linked(file.id)),
                Err(Refusal::StoreFailed) => sleep(PAUSE).await,
                Err(refusal) => return Ok(Moved::Failed(refusal.message())),
            }
        }
    }

    /// Downloads a file and ingests it as an upload.
    async fn copy(
        &self,
        account: &Tusky,
        import: &Import,
        file: &ImportFile,
        mut head: Head,
    ) -> Result<Moved, Halt> {
        let Ok(id) = file.remote.parse::<RemoteId>() else {
            return Ok(Moved::Failed("the file's Tusky ID is not valid in a URL path".to_owned()));
        };
        let mut tries = TRIES;
        loop {
            let content = match self.patiently(import, MOVING, || account.content(&id)).await? {
                Ok(content) => content,
                Err(error) => return Ok(Moved::Failed(told(&error))),
            };
            head.size = content.length;
            let taken = self.shared.intake.take(&head, pin!(pieces(content))).await;
            match taken {
                Ok(file) => return Ok(Moved::Copied(file.id)),
                // Space is freed as publishers store files.
                Err(refusal @ Refusal::SpoolFull) => {
                    self.note(import, MOVING, &refusal.message()).await?;
                    sleep(LONG_PAUSE).await;
                }
                Err(refusal) if tries > 1 && may_pass(&refusal) => {
                    tries -= 1;
                    sleep(PAUSE).await;
                }
                Err(refusal) => return Ok(Moved::Failed(refusal.message())),
            }
        }
    }
}

/// Returns whether a retry of the same file may succeed.
fn may_pass(refusal: &Refusal) -> bool {
    matches!(refusal, Refusal::UploadBroken) || refusal.retry_after().is_some()
}

/// Streams the bytes of a download.
fn pieces(content: Content) -> impl Stream<Item = Result<Bytes, Refusal>> {
    stream::unfold(content, |mut content| async move {
        let piece = content.chunk().await.map_err(|_| Refusal::UploadBroken).transpose()?;
        Some((piece, content))
    })
}
