//! Owner-only copies of hosting state in `sites/` in the node's state directory.
//!
//! Each item is one file, named by the hash of its key, that holds a protobuf message followed by its BLAKE3 hash. Files
//! are not synced to disk: one that a power failure damages fails its checksum, and is fetched again. All functions
//! block on disk I/O, and log failures instead of returning them.

use std::{
    collections::HashSet,
    ffi::OsString,
    fs::{self, DirBuilder, File},
    io::{self, Write as _},
    os::unix::fs::{DirBuilderExt as _, OpenOptionsExt as _},
    path::{Path, PathBuf},
    time::SystemTime,
};

use prost::Message;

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

    /// Reads an item. Returns `None` if it is missing or corrupt.
    pub(super) fn read<M: Message + Default>(&self, kind: Kind, key: &str) -> Option<M> {
        let path = self.folder(kind)?.join(file_name(key));
        let read = fs::read(&path).and_then(|bytes| {
            let (message, digest) = bytes.split_last_chunk().ok_or(io::ErrorKind::InvalidData)?;
            if blake3::hash(message).as_bytes() != digest {
                return Err(io::ErrorKind::InvalidData.into());
            }
            M::decode(message).map_err(io::Error::other)
        });
        if let Err(error) = &read
            && error.kind() != io::ErrorKind::NotFound
        {
            tracing::warn!(%error, path = %path.display(), "cannot read saved site data; it will be fetched from the control plane again");
        }
        read.ok()
    }

    /// Replaces an item atomically, and returns the number of bytes written.
    pub(super) fn write(&self, kind: Kind, key: &str, message: &impl Message) -> u64 {
        let Some(folder) = self.folder(kind) else { return 0 };
        let mut bytes = message.encode_to_vec();
        bytes.extend_from_slice(blake3::hash(&bytes).as_bytes());
        let temp_path = folder.join(format!("{:016x}.new", rand::random::<u64>()));
        let write = || -> io::Result<()> {
            DirBuilder::new().recursive(true).mode(0o700).create(&folder)?;
            let mut file =
                File::options().write(true).create_new(true).mode(0o600).open(&temp_path)?;
            file.write_all(&bytes)?;
            fs::rename(&temp_path, folder.join(file_name(key)))
        };
        match write() {
            Ok(()) => bytes.len() as u64,
            Err(error) => {
                tracing::warn!(%error, dir = %folder.display(), "cannot save site data; after a restart, this edge will need a control plane to serve sites");
                remove(&temp_path);
                0
            }
        }
    }

    /// Returns the total size of all items of a kind in bytes.
    pub(super) fn size(&self, kind: Kind) -> u64 {
        self.list(kind).iter().map(|file| file.bytes).sum()
    }

    /// Deletes the oldest items until at most `max_bytes` remain, except those whose keys are in `keep`.
    pub(super) fn trim(
        &self,
        kind: Kind,
        max_bytes: u64,
        keep: impl IntoIterator<Item = impl AsRef<str>>,
    ) {
        let keep: HashSet<OsString> = keep.into_iter().map(|key| file_name(key.as_ref())).collect();
        let mut files = self.list(kind);
        files.sort_by_key(|file| file.modified);
        let mut total: u64 = files.iter().map(|file| file.bytes).sum();
        for file in files {
            if total > max_bytes && file.path.file_name().is_some_and(|name| !keep.contains(name)) {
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

    fn folder(&self, kind: Kind) -> Option<PathBuf> {
        let name = match kind {
            Kind::Hosts => "hosts",
            Kind::Certificates => "certificates",
            Kind::Manifests => "manifests",
        };
        Some(self.0.as_ref()?.join(name))
    }
}

fn file_name(key: &str) -> OsString {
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
        let sizes = ["../a", "b", "c"].map(|key| store.write(kind, key, &"secret".to_owned()));
        assert_eq!(store.size(kind), sizes.iter().sum::<u64>());
        assert_eq!(store.read::<String>(kind, "../a").unwrap(), "secret");
        for file in store.list(kind) {
            assert_eq!(fs::metadata(file.path).unwrap().permissions().mode() & 0o777, 0o600);
        }

        store.trim(kind, sizes[0], ["../a"]);
        let [StoredFile { path, .. }] = &store.list(kind)[..] else { panic!("one file remains") };
        assert!(store.read::<String>(kind, "../a").is_some());

        let mut bytes = fs::read(path).unwrap();
        bytes[3] ^= 1;
        fs::write(path, bytes).unwrap();
        assert_eq!(store.read::<String>(kind, "../a"), None);
    }
}
