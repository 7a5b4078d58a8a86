//! Owner-only copies of hosting state in `sites/` in the node's state directory.
//!
//! Each item is one file, named by the hash of its key, that holds a protobuf message followed by its BLAKE3 hash. A file
//! that fails its checksum is fetched again. All functions block on disk I/O.

use std::{
    collections::HashSet,
    fs::{self, DirBuilder},
    io,
    os::unix::fs::DirBuilderExt as _,
    path::{Path, PathBuf},
    time::SystemTime,
};

use prost::Message;

use crate::{state_file, storage_health::WriteError};

/// Free space that manifests must leave for the journal, unless that is more than a quarter of the file system.
const RESERVED_BYTES: u64 = 256 << 20;

/// The kinds of items. Each has its own folder.
#[derive(Debug, Clone, Copy)]
pub(super) enum Kind {
    Hosts,
    Certificates,
    Manifests,
}

/// The `sites/` directory. On a node without a state directory, nothing is stored.
#[derive(Debug, Clone)]
pub(super) struct Store(Option<PathBuf>);

/// A file in the store.
struct StoredFile {
    modified: SystemTime,
    bytes: u64,
    path: PathBuf,
}

impl Store {
    /// Creates a store in `state_dir`, without touching the disk.
    pub(super) fn new(state_dir: Option<&Path>) -> Self {
        Self(state_dir.map(|dir| dir.join("sites")))
    }

    /// Returns whether the node has a state directory.
    pub(super) fn is_enabled(&self) -> bool {
        self.0.is_some()
    }

    /// Returns whether a manifest may be added. Tenants control their size, and a full disk stops all receipts.
    pub(super) fn has_free_space(&self) -> bool {
        self.state_dir().and_then(|dir| rustix::fs::statvfs(dir).ok()).is_none_or(|disk| {
            disk.f_bavail.saturating_mul(disk.f_frsize) >= RESERVED_BYTES
                || disk.f_bavail >= disk.f_blocks / 4
        })
    }

    /// Returns the error to report while manifests are skipped for lack of space, if the node has a state directory.
    pub(super) fn low_space_error(&self) -> Option<WriteError> {
        let cause = "less than 256 MiB are free, and that space is reserved for the event journal";
        Some(WriteError::new(self.state_dir()?, &cause))
    }

    /// Reads an item. Returns `None` if it is missing or corrupt.
    pub(super) fn read<M: Message + Default>(&self, kind: Kind, key: &str) -> Option<M> {
        M::decode(&self.read_encoded(kind, key)?[..]).ok()
    }

    /// Like [`Self::read`], without decoding the message.
    pub(super) fn read_encoded(&self, kind: Kind, key: &str) -> Option<Vec<u8>> {
        let path = self.folder(kind)?.join(file_name(key));
        let read = state_file::read_checked(&path);
        if let Err(error) = &read
            && error.kind() != io::ErrorKind::NotFound
        {
            tracing::warn!(%error, path = %path.display(), "cannot read saved site data; it will be fetched from the control plane again");
        }
        read.ok()
    }

    /// Replaces an item atomically and durably, and returns the number of bytes written.
    pub(super) fn write(
        &self,
        kind: Kind,
        key: &str,
        message: &impl Message,
    ) -> Result<u64, WriteError> {
        self.write_encoded(kind, key, message.encode_to_vec(), true)
    }

    /// Makes an item and its folders durable, and returns whether that succeeded.
    pub(super) fn sync(&self, kind: Kind, key: &str) -> bool {
        let Some((folder, root)) = self.folder(kind).zip(self.state_dir()) else { return false };
        state_file::sync_path(&folder.join(file_name(key)), root).is_ok()
    }

    /// Syncs the whole file system, which is faster than syncing thousands of files.
    pub(super) fn sync_all(&self) -> Result<(), WriteError> {
        let Some(dir) = self.state_dir() else { return Ok(()) };
        let synced = fs::File::open(dir).and_then(|it| Ok(rustix::fs::syncfs(it)?));
        synced.map_err(|error| WriteError::new(dir, &error))
    }

    /// Replaces an item with an encoded message, and returns the number of bytes written.
    pub(super) fn write_encoded(
        &self,
        kind: Kind,
        key: &str,
        encoded: Vec<u8>,
        is_synced: bool,
    ) -> Result<u64, WriteError> {
        let Some(folder) = self.folder(kind) else { return Ok(0) };
        let bytes = state_file::with_checksum(encoded);
        let write = || -> io::Result<()> {
            DirBuilder::new().recursive(true).mode(0o700).create(&folder)?;
            if !is_synced {
                return state_file::replace_unsynced(&folder, &file_name(key), &bytes);
            }
            // The folder and its parent may be new.
            folder.ancestors().skip(1).take(2).try_for_each(state_file::sync_dir)?;
            state_file::replace(&folder, &file_name(key), &bytes)
        };
        write().map_err(|error| WriteError::new(&folder, &error))?;
        Ok(bytes.len() as u64)
    }

    /// Deletes the oldest items until at most `max_bytes` remain in addition to those whose keys are in `keep`.
    pub(super) fn trim(
        &self,
        kind: Kind,
        max_bytes: u64,
        keep: impl IntoIterator<Item = impl AsRef<str>>,
    ) {
        let keep: HashSet<String> = keep.into_iter().map(|key| file_name(key.as_ref())).collect();
        let mut files = self.list(kind);
        files.retain(|file| {
            !file.path.file_name().is_some_and(|name| keep.contains(&*name.to_string_lossy()))
        });
        files.sort_by_key(|file| file.modified);
        let mut total: u64 = files.iter().map(|file| file.bytes).sum();
        for file in files {
            if total > max_bytes {
                remove(&file.path);
                total -= file.bytes;
            }
        }
    }

    fn list(&self, kind: Kind) -> Vec<StoredFile> {
        let Some(Ok(entries)) = self.folder(kind).map(fs::read_dir) else { return Vec::new() };
        let describe = |entry: fs::DirEntry| {
            let metadata = entry.metadata().ok()?;
            let modified = metadata.modified().ok()?;
            Some(StoredFile { modified, bytes: metadata.len(), path: entry.path() })
        };
        entries.flatten().filter_map(describe).collect()
    }

    fn state_dir(&self) -> Option<&Path> {
        self.0.as_deref()?.parent()
    }

    fn folder(&self, kind: Kind) -> Option<PathBuf> {
        let name = match kind {
            Kind::Hosts => "hosts",
            Kind::Certificates => "certificates",
            Kind::Manifests => "manifests",
        };
        Some(self.0.as_ref()?.join(name))
    }
}

fn file_name(key: &str) -> String {
    blake3::hash(key.as_bytes()).to_hex().as_str().into()
}

fn remove(path: &Path) {
    if let Err(error) = fs::remove_file(path)
        && error.kind() != io::ErrorKind::NotFound
    {
        tracing::warn!(%error, path = %path.display(), "cannot delete saved site data");
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt as _;

    use super::*;

    #[test]
    fn items_are_private_checksummed_and_trimmed() {
        let dir = tempfile::tempdir().unwrap();
        let (store, kind) = (Store::new(Some(dir.path())), Kind::Certificates);
        let sizes =
            ["../a", "b", "c"].map(|key| store.write(kind, key, &"secret".to_owned()).unwrap());
        assert_eq!(
            store.list(kind).iter().map(|file| file.bytes).sum::<u64>(),
            sizes.iter().sum::<u64>()
        );
        assert_eq!(store.read::<String>(kind, "../a").unwrap(), "secret");
        for file in store.list(kind) {
            assert_eq!(fs::metadata(file.path).unwrap().permissions().mode() & 0o777, 0o600);
        }

        store.trim(kind, sizes[0] - 1, ["../a"]);
        let [StoredFile { path, .. }] = &store.list(kind)[..] else { panic!("one file remains") };
        assert!(store.read::<String>(kind, "../a").is_some());

        let mut bytes = fs::read(path).unwrap();
        bytes[3] ^= 1;
        fs::write(path, bytes).unwrap();
        assert_eq!(store.read::<String>(kind, "../a"), None);
    }
}
