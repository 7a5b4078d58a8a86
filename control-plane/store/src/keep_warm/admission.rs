//! Which files fit an owner's allowance. A current file that is warm keeps its place while the owner is within the allowance.
//! A site's fallback assets are warm only while all of the owner's current files are.

use std::collections::BTreeMap;

use wcdn_proto::BlobId;

/// The charge for each file, which bounds the number of names on every edge.
pub(super) const NAME_BYTES: i64 = 1 << 10;

/// The version that a name serves.
pub(super) struct ServedFile {
    pub(super) length: i64,
    /// The ID of the blob or quilt. Empty for a pending, empty or split file.
    pub(super) blob: Vec<u8>,
    pub(super) blob_size: i64,
    /// The sizes of a split file's blobs, by ID.
    pub(super) parts: BTreeMap<Vec<u8>, i64>,
    /// Whether `blob_size` is a lower bound, for a quilt whose length was never recorded.
    pub(super) is_estimated: bool,
    pub(super) is_quilt: bool,
    /// Whether a site serves the file although it is not in the live deploy.
    pub(super) is_fallback: bool,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum FileState {
    #[default]
    Removed,
    Admitted,
    /// The file needs `cost` bytes of free allowance.
    Rejected {
        cost: i64,
    },
    AdmittedFallback,
    RejectedFallback {
        cost: i64,
    },
}

/// A row of `warm_files`.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct FileEntry {
    pub(super) state: FileState,
    pub(super) blob: Vec<u8>,
    /// The IDs of a split file's blobs, concatenated. A deletion removes their rows before the entry is released.
    pub(super) parts: Vec<u8>,
    pub(super) length: i64,
    pub(super) seq: i64,
}

/// A row of `warm_blobs`.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct BlobEntry {
    pub(super) size: i64,
    pub(super) is_quilt: bool,
    pub(super) measure_at_ms: i64,
    pub(super) files: i64,
    pub(super) seq: i64,
}

/// The counters of `warm_vaults`.
#[derive(Debug, Clone, Copy)]
pub(super) struct Totals {
    pub(super) used_bytes: i64,
    pub(super) blob_bytes: i64,
    pub(super) pending_bytes: i64,
    pub(super) rejected_bytes: i64,
}

/// The accounts of one vault during a batch of changes.
pub(super) struct Ledger {
    /// The allowance, less the charge for the owner's other vaults.
    pub(super) limit: i64,
    pub(super) admits_fallbacks: bool,
    pub(super) totals: Totals,
    /// The blobs of the batch's old and new versions.
    pub(super) blobs: BTreeMap<Vec<u8>, BlobEntry>,
}

impl ServedFile {
    /// Returns the ID and size of each blob.
    pub(super) fn blobs(&self) -> impl Iterator<Item = (&Vec<u8>, &i64)> {
        self.parts.iter().chain((!self.blob.is_empty()).then_some((&self.blob, &self.blob_size)))
    }
}

impl FileEntry {
    pub(super) fn blob_ids(&self) -> impl Iterator<Item = &[u8]> {
        self.blob.chunks(size_of::<BlobId>()).chain(self.parts.chunks(size_of::<BlobId>()))
    }
}

impl BlobEntry {
    pub(super) fn charged_bytes(self) -> i64 {
        if self.files > 0 { self.size } else { 0 }
    }

    /// Returns the entry after `file` is admitted.
    fn with_file(mut self, file: &ServedFile, size: i64) -> Self {
        let is_size_known = self.files > 0 && self.measure_at_ms == 0;
        if !file.is_estimated {
            self.size = size;
            self.measure_at_ms = 0;
        } else if !is_size_known {
            self.size = size.max(self.charged_bytes());
            self.measure_at_ms = self.measure_at_ms.max(1);
        }
        self.is_quilt |= file.is_quilt;
        self.files += 1;
        self
    }
}

impl Ledger {
    /// Replaces a name's entry with one for the version that it now serves.
    pub(super) fn replace(&mut self, old: &FileEntry, file: Option<&ServedFile>) -> FileEntry {
        self.release(old);
        let Some(file) = file else { return FileEntry { seq: old.seq, ..FileEntry::default() } };
        let state = self.admit(file);
        let parts = file.parts.keys().flatten().copied().collect();
        FileEntry { state, blob: file.blob.clone(), parts, length: file.length, seq: old.seq }
    }

    /// Keeps a warm blob and its charge until [`Self::end_protection`], even if all of its files are released.
    pub(super) fn protect(&mut self, id: &[u8]) {
        if let Some(blob) = self.blobs.get_mut(id) {
            blob.files += 1;
        }
    }

    /// Ends a blob's protection. If no file keeps the blob warm any more, returns the entry of a hold that does.
    pub(super) fn end_protection(&mut self, id: &[u8]) -> Option<FileEntry> {
        let blob = self.blobs.get_mut(id)?;
        if blob.files > 1 {
            blob.files -= 1;
            return None;
        }
        self.totals.used_bytes += NAME_BYTES;
        Some(FileEntry { state: FileState::Admitted, blob: id.to_vec(), ..FileEntry::default() })
    }

    fn release(&mut self, old: &FileEntry) {
        match old.state {
            FileState::Removed | FileState::RejectedFallback { .. } => {}
            FileState::Rejected { .. } => self.totals.rejected_bytes -= old.length.max(1),
            FileState::Admitted | FileState::AdmittedFallback => {
                self.totals.used_bytes -= NAME_BYTES;
                if old.blob_ids().next().is_none() {
                    self.totals.pending_bytes -= old.length;
                }
                for id in old.blob_ids() {
                    self.release_blob(id);
                }
            }
        }
    }

    fn release_blob(&mut self, id: &[u8]) {
        let Some(blob) = self.blobs.get_mut(id) else { return };
        blob.files -= 1;
        if blob.files == 0 {
            blob.measure_at_ms = 0;
            self.totals.used_bytes -= blob.size;
            self.totals.blob_bytes -= blob.size;
        }
    }

    /// Admits all blobs of a file, or none.
    fn admit(&mut self, file: &ServedFile) -> FileState {
        let mut entries = Vec::new();
        // This is negative if the length of a quilt was overestimated.
        let mut added_bytes = 0_i64;
        for (id, size) in file.blobs() {
            let blob = self.blobs.get(id).copied().unwrap_or_default();
            let entry = blob.with_file(file, *size);
            added_bytes += entry.size - blob.charged_bytes();
            entries.push((id.clone(), entry));
        }
        let cost = NAME_BYTES + added_bytes.max(0);
        let fits = cost <= self.limit - self.totals.used_bytes;
        if file.is_fallback && !(fits && self.admits_fallbacks) {
            return FileState::RejectedFallback { cost };
        }
        if !fits {
            // An empty file counts too, so that the total shows whether any file is rejected.
            self.totals.rejected_bytes += file.length.max(1);
            return FileState::Rejected { cost };
        }
        self.totals.used_bytes += NAME_BYTES + added_bytes;
        self.totals.blob_bytes += added_bytes;
        if entries.is_empty() {
            self.totals.pending_bytes += file.length;
        } else {
            self.blobs.extend(entries);
        }
        if file.is_fallback { FileState::AdmittedFallback } else { FileState::Admitted }
    }
}
