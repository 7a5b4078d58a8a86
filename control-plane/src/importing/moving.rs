//! File after file: what Walrus has is only noted, and what only the account has comes over.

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

/// Files that come at once: an account is asked for no more than that.
const AT_ONCE: u32 = 8;

/// How often a file is tried that breaks off on its way.
const TRIES: u32 = 5;

/// Before a file is tried again.
const PAUSE: Duration = Duration::from_secs(1);

/// The same where there is no room until others are on Walrus.
const LONG_PAUSE: Duration = Duration::from_secs(15);

const MOVING: ImportState = ImportState::Moving;

impl Turn {
    /// Brings all that is left. What came is noted, whatever befell the others.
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
            // Whoever stopped it waits for no more than these.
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
            // The account has said so.
            Presence::Unknown => file.bytes,
            // It may have kept what Walrus has forgotten.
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

    /// Takes the bytes of a file in, as if they were uploaded.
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
                // Files leave as publishers store them.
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

/// Whether the same file may be taken in a moment.
fn may_pass(refusal: &Refusal) -> bool {
    matches!(refusal, Refusal::UploadBroken) || refusal.retry_after().is_some()
}

/// The bytes of a file as they come.
fn pieces(content: Content) -> impl Stream<Item = Result<Bytes, Refusal>> {
    stream::unfold(content, |mut content| async move {
        let piece = content.chunk().await.map_err(|_| Refusal::UploadBroken).transpose()?;
        Some((piece, content))
    })
}
