//! The files that one request has uploaded, kept in bounded memory until the response is sent.

use std::sync::Arc;

use futures_util::{Stream, stream};
use wcdn_proto::pb::admin::v1 as admin;
use wcdn_store::{files::model::File, uploads::UploadedVersion, vaults::model::VaultId};

use super::file_visible_to_uploader;
use crate::{
    auth::Caller,
    files::{ops, ops::FileView},
    ops::page,
    records::Records,
    refusal::Refusal,
};

/// The uploaded files, in request order.
///
/// A one-byte part can name a file with hundreds of kilobytes of metadata. So only the first page of files stays in memory, and the
/// others are loaded again, one at a time, while the response is sent.
#[derive(Debug, Default)]
pub struct AcceptedFiles {
    pub(super) versions: Vec<UploadedVersion>,
    /// The first files, as they were when they were stored.
    snapshots: Vec<admin::File>,
    snapshot_bytes: usize,
    /// The vault, if one of the files waits for its batch.
    pub(super) unbatched_in: Option<VaultId>,
}

impl AcceptedFiles {
    /// Adds a file that was just stored.
    pub fn push(&mut self, view: &FileView, caller: &Caller, file: &File) {
        self.versions.push(UploadedVersion::from_file(file));
        if file.current.stored.content.is_none() && !file.current.is_split() {
            self.unbatched_in = Some(file.vault.clone());
        }
        if self.snapshot_bytes < page::MAX_PAGE_BYTES {
            let snapshot = file_visible_to_uploader(view, caller, file);
            self.snapshot_bytes += page::estimate_response_size(&snapshot);
            self.snapshots.push(snapshot);
        }
    }

    pub fn is_empty(&self) -> bool {
        self.versions.is_empty()
    }

    /// Returns the files for the response. With `refresh`, snapshots are replaced by the current state where it can be loaded. A
    /// file without a snapshot is omitted if it has been deleted meanwhile.
    pub fn into_stream(
        self,
        records: Records,
        view: Arc<FileView>,
        caller: Caller,
        refresh: bool,
    ) -> impl Stream<Item = Result<admin::File, Refusal>> + Send + 'static {
        let reader = AcceptedFileReader {
            versions: self.versions.into_iter(),
            snapshots: self.snapshots.into_iter(),
            records,
            view,
            caller,
            refresh,
        };
        stream::unfold(Box::new(reader), |mut reader| async move {
            Box::pin(reader.next()).await.map(|file| (file, reader))
        })
    }
}

struct AcceptedFileReader {
    versions: std::vec::IntoIter<UploadedVersion>,
    snapshots: std::vec::IntoIter<admin::File>,
    records: Records,
    view: Arc<FileView>,
    caller: Caller,
    refresh: bool,
}

impl AcceptedFileReader {
    async fn next(&mut self) -> Option<Result<admin::File, Refusal>> {
        loop {
            let (version, snapshot) = (self.versions.next()?, self.snapshots.next());
            if snapshot.is_some() && !self.refresh {
                return snapshot.map(Ok);
            }
            match (load_uploaded_file(&self.records, &self.caller, &version).await, snapshot) {
                (Ok(Some(mut file)), snapshot) => {
                    file.warning = snapshot.map(|it| it.warning).unwrap_or_default();
                    return Some(Ok(file_visible_to_uploader(&self.view, &self.caller, &file)));
                }
                (Ok(None), None) => {}
                (Ok(None), Some(snapshot)) => return Some(Ok(snapshot)),
                (Err(_), Some(snapshot)) => {
                    // The upload succeeded. Do not wait for a failing store once per file.
                    self.refresh = false;
                    return Some(Ok(snapshot));
                }
                (Err(refusal), None) => return Some(Err(refusal)),
            }
        }
    }
}

/// Loads a file with the uploaded version as its current one: a newer version may be another user's. Returns `None` if the file was
/// deleted, or moved out of the caller's reach.
pub(super) async fn load_uploaded_file(
    records: &Records,
    caller: &Caller,
    uploaded: &UploadedVersion,
) -> Result<Option<File>, Refusal> {
    let file = match ops::find(records, caller, uploaded.file.as_str()).await {
        Err(Refusal::NoFile { .. }) => return Ok(None),
        found => found?,
    };
    if file.current.number == uploaded.version {
        return Ok(Some(file));
    }
    let query = records.store.list_file_versions(&file.id, uploaded.version.saturating_add(1), 1);
    let version = records.store.in_time(query).await?.pop();
    Ok(version.map(|current| File { current, ..file }))
}
