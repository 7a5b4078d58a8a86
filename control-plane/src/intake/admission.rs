//! Checks on a completely received file, and its addition to a vault.

use bytes::BytesMut;
use wcdn_site::media_type::{EncodingScan, TextEncoding};

use super::{
    Intake, UploadSpec,
    identity::{HashTask, Identity},
    media,
};
use crate::{
    model::file::{File, NewVersion, ReceivedBlob},
    refusal::Refusal,
    store::{files::AddedVersion, uploads::UploadLease},
};

/// Bytes read at once to check the encoding of a text file.
const SCAN_CHUNK: usize = 1 << 20;

impl Intake {
    /// Checks the spooled file `name` and adds it to its vault. The spooled data is kept only if it is still needed. A
    /// resumable upload is completed in the same step, or nothing is added.
    ///
    /// # Errors
    /// The reason for the rejection. The caller must then remove the data, except after a database failure, when the
    /// version may still have been added.
    pub(super) async fn admit(
        &self,
        head: &UploadSpec,
        name: &str,
        length: u64,
        following: Option<HashTask>,
        turn: Option<&UploadLease>,
    ) -> Result<File, Refusal> {
        self.check_size_limits(&head.vault, head.max_file, length)?;
        self.check_share(&head.vault, length).await?;
        let media_type = Box::pin(self.media_type(head, name, length)).await?;
        let identifying =
            Box::pin(self.0.identifier.resume_identify(&self.0.spool, name, length, following));
        let ((), Identity { id, digest, cid }) = tokio::try_join!(self.scan(name), identifying)?;
        let new = NewVersion {
            vault: head.vault.id.clone(),
            name: head.name.clone(),
            tags: head.tags.clone(),
            metadata: head.metadata.clone(),
            media_type,
            blob: ReceivedBlob {
                id,
                length,
                digest,
                cid: Some(cid),
                spool: name.to_owned(),
                epochs: head.epochs,
            },
            by: head.by.clone(),
        };
        let store = &self.0.store;
        let added = match (turn, head.fence) {
            (Some(turn), _) => store.in_time(store.add_version_from_upload(&new, turn)).await?,
            (None, Some(fence)) => store.in_time(store.add_version_fenced(&new, fence)).await?,
            (None, None) => store.in_time(store.add_version(&new)).await?,
        };
        let AddedVersion { file, is_kept } = added?;
        if is_kept {
            (self.0.on_taken)();
        } else {
            self.remove(name).await;
        }
        Ok(file)
    }

    async fn scan(&self, name: &str) -> Result<(), Refusal> {
        match &self.0.scanner {
            Some(scanner) => scanner.admit(&self.0.spool, name).await,
            None => Ok(()),
        }
    }

    /// Checks the type of the spooled file, and returns the value to store.
    async fn media_type(
        &self,
        head: &UploadSpec,
        name: &str,
        length: u64,
    ) -> Result<String, Refusal> {
        let beginning = self.read_prefix(name).await?;
        let detected = self.check_media_type(head, &beginning)?;
        let encoding = match detected.needs_encoding() {
            true => self.text_encoding(name, &beginning, length).await?,
            false => TextEncoding::Other,
        };
        let file_name = if head.vault.settings.is_encrypted { "" } else { head.name.as_str() };
        Ok(detected.stored(&beginning, encoding, file_name))
    }

    /// Reads the spooled file after `beginning`, up to its first byte that is not UTF-8.
    async fn text_encoding(
        &self,
        name: &str,
        beginning: &[u8],
        length: u64,
    ) -> Result<TextEncoding, Refusal> {
        let (mut scan, mut at) = (EncodingScan::default(), beginning.len() as u64);
        scan.update(beginning);
        while at < length && !scan.is_settled() {
            let most = usize::try_from(length - at).unwrap_or(usize::MAX).min(SCAN_CHUNK);
            let chunk = self.0.spool.read(name, at, most).await?;
            if chunk.is_empty() {
                break;
            }
            scan.update(&chunk);
            at += chunk.len() as u64;
        }
        Ok(scan.finish())
    }

    /// Reads enough of the spooled file to detect its media type.
    async fn read_prefix(&self, name: &str) -> Result<BytesMut, Refusal> {
        let mut beginning = BytesMut::new();
        while beginning.len() < media::SNIFF_LEN {
            let most = media::SNIFF_LEN - beginning.len();
            let more = self.0.spool.read(name, beginning.len() as u64, most).await?;
            if more.is_empty() {
                break;
            }
            beginning.extend_from_slice(&more);
        }
        Ok(beginning)
    }
}
