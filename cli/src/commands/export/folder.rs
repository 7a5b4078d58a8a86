//! Downloads files into a local folder, under their own names where the file system allows.

use std::{
    collections::HashSet,
    fs::{self, File},
    io::{self, BufWriter, Write},
    os::unix::fs::MetadataExt as _,
    path::{Component, Path, PathBuf},
};

use blake3::{Hash, Hasher};
use tokio::task::spawn_blocking;
use wcdn_proto::pb::admin::v1 as admin;

use super::record::ExportJournal;
use crate::{
    client::Client,
    failure::Failure,
    fetching::{DownloadRange, FileDownloader, SigningScope},
    output::complain,
};

/// The destination folder of an export.
pub(super) struct ExportFolder {
    path: PathBuf,
    journal: ExportJournal,
    fetcher: FileDownloader,
    /// Device and inode of each file exported in this run. A file system may treat two names as the same file.
    seen: HashSet<(u64, u64)>,
}

/// A file writer that hashes the bytes it writes.
struct HashingWriter {
    inner: BufWriter<File>,
    hasher: Hasher,
}

/// Name prefix reserved for the export's own files.
const RESERVED_FILE_NAME_PREFIX: &str = ".wcdn-";

/// The download in progress, and the folder for files whose names cannot be used.
const PARTIAL_DOWNLOAD_FILE: &str = ".wcdn-part";
const UNUSABLE_NAMES_DIR: &str = ".wcdn-aside";

impl ExportFolder {
    pub(super) fn open(path: &Path) -> Result<Self, Failure> {
        fs::create_dir_all(path)?;
        let (journal, seen) = (ExportJournal::open(path)?, HashSet::new());
        let fetcher = FileDownloader::new(path.to_owned(), SigningScope::Vault);
        Ok(Self { path: path.to_owned(), journal, fetcher, seen })
    }

    /// Downloads a file, unless an earlier export left an unchanged copy.
    pub(super) async fn download_if_changed(
        &mut self,
        client: &mut Client,
        file: &admin::File,
    ) -> Result<(), Failure> {
        let mut local_file = self.local_path(file)?;
        let mut existing_digest = hash_local_file(&local_file).await?;
        if existing_digest
            .is_some_and(|existing_digest| !self.journal.contains_digest(existing_digest))
        {
            local_file = self.fallback_path(
                file,
                "a local file with that name already exists and was not written by an export",
            )?;
            existing_digest = hash_local_file(&local_file).await?;
        }
        if existing_digest.is_none() || existing_digest != self.journal.recorded_digest(file) {
            let partial_path = self.path.join(PARTIAL_DOWNLOAD_FILE);
            let writer = HashingWriter {
                inner: BufWriter::new(File::create(&partial_path)?),
                hasher: Hasher::new(),
            };
            let written = self.fetcher.fetch(client, file, DownloadRange::All, writer).await;
            let written = written.inspect_err(|_| drop(fs::remove_file(&partial_path)))?;
            // Record before renaming: a file that is missing from the journal is treated as the user's own.
            self.journal.append(file, written.finish()?)?;
            fs::rename(&partial_path, &local_file)?;
        }
        let metadata = fs::symlink_metadata(&local_file)?;
        self.seen.insert((metadata.dev(), metadata.ino()));
        Ok(())
    }

    /// Returns the local path for a file, or a fallback path if its name cannot be used.
    fn local_path(&self, file: &admin::File) -> io::Result<PathBuf> {
        let local_file = self.path.join(&file.name);
        match self.prepare_path(&file.name, &local_file) {
            Ok(()) => Ok(local_file),
            Err(problem) => self.fallback_path(file, &problem),
        }
    }

    fn fallback_path(&self, file: &admin::File, problem: &str) -> io::Result<PathBuf> {
        let fallback = Path::new(UNUSABLE_NAMES_DIR).join(&file.id);
        complain(&format!("saved {} as {}: {problem}", file.name, fallback.display()));
        fs::create_dir_all(self.path.join(UNUSABLE_NAMES_DIR))?;
        Ok(self.path.join(fallback))
    }

    /// Creates a file's parent folders. The error explains why the path cannot be used.
    fn prepare_path(&self, name: &str, local_file: &Path) -> Result<(), String> {
        // Never write outside the folder, whatever name the control plane returns.
        let is_inside = Path::new(name).components().all(|it| matches!(it, Component::Normal(_)));
        if !is_inside || name.starts_with(RESERVED_FILE_NAME_PREFIX) {
            return Err("the file name is reserved or points outside the export folder".to_owned());
        }
        fs::create_dir_all(local_file.parent().unwrap_or(local_file))
            .map_err(|error| error.to_string())?;
        match fs::symlink_metadata(local_file) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
            Err(error) => Err(error.to_string()),
            Ok(metadata) if !metadata.is_file() => {
                Err("a folder or symbolic link with that name already exists".to_owned())
            }
            Ok(metadata) if self.seen.contains(&(metadata.dev(), metadata.ino())) => Err(
                "this file system treats the name as identical to that of another exported file"
                    .to_owned(),
            ),
            Ok(_) => Ok(()),
        }
    }
}

/// Hashes a local file; `None` if it does not exist.
async fn hash_local_file(local_file: &Path) -> io::Result<Option<Hash>> {
    let local_file = local_file.to_owned();
    let task = spawn_blocking(move || {
        let mut file = match File::open(local_file) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
            file => file?,
        };
        let mut hasher = Hasher::new();
        io::copy(&mut file, &mut hasher)?;
        Ok(Some(hasher.finalize()))
    });
    task.await.expect("reading a file does not panic, and is not aborted")
}

impl HashingWriter {
    fn finish(mut self) -> io::Result<Hash> {
        self.inner.flush()?;
        Ok(self.hasher.finalize())
    }
}

impl Write for HashingWriter {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let written = self.inner.write(bytes)?;
        self.hasher.update(bytes.get(..written).unwrap_or_default());
        Ok(written)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.inner.flush()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn folder(path: &Path) -> ExportFolder {
        ExportFolder::open(path).unwrap()
    }

    fn file(name: &str) -> admin::File {
        admin::File { id: "fil_1".to_owned(), name: name.to_owned(), ..admin::File::default() }
    }

    #[test]
    fn unusable_name_is_exported_to_a_fallback_path_inside_the_folder() {
        let home = tempfile::tempdir().unwrap();
        let path = home.path().join("photos");
        let folder = folder(&path);
        fs::write(path.join("cat"), "a file").unwrap();
        fs::create_dir(path.join("dogs")).unwrap();
        let (aside, long) = (path.join(UNUSABLE_NAMES_DIR).join("fil_1"), "x".repeat(300));
        for name in ["../a", "/etc/a", "a/../../b", ".wcdn-export", "cat/one", "dogs", &long] {
            assert_eq!(folder.local_path(&file(name)).unwrap(), aside, "{name}");
        }
        assert_eq!(folder.local_path(&file("2026/a.txt")).unwrap(), path.join("2026/a.txt"));
        assert!(path.join("2026").is_dir());
    }

    #[test]
    fn names_that_collide_on_the_file_system_export_as_two_files() {
        let home = tempfile::tempdir().unwrap();
        let mut folder = folder(home.path());
        fs::write(home.path().join("a"), "first").unwrap();
        let about = fs::symlink_metadata(home.path().join("a")).unwrap();
        assert_eq!(
            folder.local_path(&file("a")).unwrap(),
            home.path().join("a"),
            "of a run before"
        );
        folder.seen.insert((about.dev(), about.ino()));
        assert_eq!(
            folder.local_path(&file("a")).unwrap(),
            home.path().join(UNUSABLE_NAMES_DIR).join("fil_1")
        );
    }
}
