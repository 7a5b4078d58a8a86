//! Stores the files of a site as blobs and quilts.

use std::collections::HashMap;

use anyhow::Context;
use bytes::Bytes;
use wcdn_proto::{BlobId, QuiltPatchId};
use wcdn_walrus::{
    Encoding,
    quilt::{self, BuildError, BuiltQuilt, NewPatch, Tags},
};

use super::{SiteFile, examples};
use crate::standin::{
    chain::field::hash_id,
    store::{Encoded, Store, Term},
};

/// The location of a file's body.
#[derive(Debug, Clone, Copy)]
pub(super) enum Content {
    Blob(BlobId),
    Patch(QuiltPatchId),
}

impl Content {
    pub(super) fn blob(self) -> BlobId {
        match self {
            Self::Blob(blob) => blob,
            Self::Patch(patch) => patch.quilt(),
        }
    }
}

/// The result of storing files.
#[derive(Debug, Default)]
pub(super) struct Upload {
    /// The location of each file, by path.
    pub(super) contents: HashMap<String, Content>,
    /// The size of each purchased blob.
    pub(super) sizes: HashMap<BlobId, u64>,
}

/// Stores files as deletable blobs.
pub(super) async fn upload(
    store: &Store,
    files: Vec<&SiteFile>,
    uses_quilts: bool,
    term: Term,
) -> anyhow::Result<Upload> {
    let mut upload = Upload::default();
    let (missing, files): (Vec<_>, Vec<_>) = files.into_iter().partition(|it| it.is_blob_missing);
    for file in missing {
        // No bytes have this ID, so no other upload can bring the blob back.
        let id = BlobId::from_bytes(*hash_id(&[b"missing", &file.body]).as_bytes());
        upload.contents.insert(file.path.clone(), Content::Blob(id));
        upload.sizes.insert(id, file.body.len() as u64);
    }
    if uses_quilts {
        // The other half of the columns is for the index and for files that need several.
        for files in files.chunks(usize::from(store.encoding().columns()).div_ceil(2)) {
            let quilt = build_quilt(store.encoding(), files).context("cannot build a quilt")?;
            let id = upload.put(store, quilt.blob, term).await?;
            for patch in quilt.index.patches() {
                upload.contents.insert(patch.identifier.clone(), Content::Patch(patch.id(id)));
            }
        }
    } else {
        let mut ids = HashMap::new();
        for file in files {
            if !ids.contains_key(&file.body) {
                ids.insert(&file.body, upload.put(store, file.body.clone(), term).await?);
            }
            upload.contents.insert(file.path.clone(), Content::Blob(ids[&file.body]));
        }
    }
    Ok(upload)
}

/// Builds a quilt in which each file's identifier is its path.
pub(super) fn build_quilt(
    encoding: Encoding,
    files: &[&SiteFile],
) -> Result<BuiltQuilt, BuildError> {
    let patches = files.iter().map(|file| NewPatch {
        identifier: file.path.clone(),
        tags: Tags::new(),
        data: file.body.clone(),
    });
    quilt::build(encoding, patches.collect())
}

impl Upload {
    async fn put(&mut self, store: &Store, bytes: Bytes, term: Term) -> anyhow::Result<BlobId> {
        let blob = match examples::precomputed_id(store.encoding(), &bytes) {
            Some(id) => Encoded::with_known_id(id, bytes),
            None => store.encode(bytes).await?,
        };
        let id = blob.id;
        self.sizes.insert(id, blob.bytes.len() as u64);
        store.put(blob, term).await?;
        Ok(id)
    }
}
