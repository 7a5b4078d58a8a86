//! A local file to upload, and the detection of changes to it.

use std::{
    fs::{self, File, Metadata},
    io::{self, Read, Seek as _, SeekFrom},
    os::unix::{ffi::OsStrExt as _, fs::MetadataExt as _},
    path::{Path, PathBuf},
};

use tokio::task::spawn_blocking;

use super::stdin::ReplayableStdin;
use crate::{args::UploadArgs, failure::UploadError};

/// A file, or standard input, to upload.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct LocalFile {
    /// Name in the vault.
    pub(crate) name: String,
    /// `-` for standard input.
    pub(crate) path: PathBuf,
    /// `None` for standard input, whose length is unknown.
    pub(crate) stamp: Option<FileSizeAndTimestamps>,
}

/// Size and timestamps, used to detect that a file has changed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct FileSizeAndTimestamps {
    pub(super) size: u64,
    /// Seconds and nanoseconds of mtime, then of ctime. The mtime alone can be set back.
    timestamps: [i64; 4],
}

impl LocalFile {
    /// Returns the size in bytes; 0 for standard input.
    pub(crate) fn size(&self) -> u64 {
        self.stamp.map_or(0, |stamp| stamp.size)
    }

    /// Whether resuming is pointless: resending the file takes no longer than querying the offset, or it comes from a pipe.
    pub(super) fn should_skip_resume(&self) -> bool {
        self.size() <= 1 << 20
    }

    /// Returns the upload token. It is stable for the same file and options, so that an interrupted upload resumes.
    pub(super) fn upload_token(&self, args: &UploadArgs) -> String {
        let path = fs::canonicalize(&self.path).unwrap_or_else(|_| self.path.clone());
        let path = path.as_os_str().as_bytes();
        match self.stamp {
            Some(FileSizeAndTimestamps { size, timestamps }) => {
                let timestamps = timestamps.map(i64::to_le_bytes);
                self.upload_token_for_content(
                    args,
                    &[path, &size.to_le_bytes(), timestamps.as_flattened()],
                )
            }
            None => self.upload_token_for_content(args, &[path]),
        }
    }

    /// Returns the upload token for content that `content` identifies.
    pub(super) fn upload_token_for_content(&self, args: &UploadArgs, content: &[&[u8]]) -> String {
        let mut hash = blake3::Hasher::new();
        let mut part = |bytes: &[u8]| {
            hash.update(&(bytes.len() as u64).to_le_bytes());
            hash.update(bytes);
        };
        for bytes in content {
            part(bytes);
        }
        for text in [&args.vault, &self.name]
            .into_iter()
            .chain(&args.tags)
            .chain(args.headers.iter().flat_map(|(name, value)| [name, value]))
        {
            part(text.as_bytes());
        }
        part(&args.epochs.to_le_bytes());
        format!("cli-{}", hash.finalize().to_hex())
    }

    /// Opens the file at `offset`, after checking that it has not changed.
    pub(crate) fn open(&self, offset: u64) -> Result<Box<dyn Read + Send>, UploadError> {
        if self.stamp.is_none() {
            return Ok(Box::new(ReplayableStdin::default()));
        }
        self.check_unchanged()?;
        let mut file = File::open(&self.path).map_err(|cause| self.to_upload_read_error(cause))?;
        file.seek(SeekFrom::Start(offset)).map_err(|cause| self.to_upload_read_error(cause))?;
        Ok(Box::new(file))
    }

    /// Reads at most `limit` bytes. An unreadable file is reported when it is hashed or uploaded.
    pub(crate) fn read_start(&self, limit: u64) -> Vec<u8> {
        let mut bytes = Vec::new();
        drop(self.open(0).map(|content| content.take(limit).read_to_end(&mut bytes)));
        bytes
    }

    /// Hashes the whole file.
    pub(super) async fn hash(&self) -> Result<blake3::Hash, UploadError> {
        let mut file = self.open(0)?;
        let hash = spawn_blocking(move || {
            let mut hasher = blake3::Hasher::new();
            hasher.update_reader(&mut file).map(|hasher| hasher.finalize())
        });
        let hash = hash.await.expect("reading a file does not panic, and is not aborted");
        hash.map_err(|cause| self.to_upload_read_error(cause))
    }

    /// Converts a read error. An `UploadError` that the reader wrapped in it is passed through.
    pub(crate) fn to_upload_read_error(&self, cause: io::Error) -> UploadError {
        let unreadable = |cause| UploadError::Unreadable { path: self.path.clone(), cause };
        cause.downcast::<UploadError>().unwrap_or_else(unreadable)
    }

    /// Checks that the file has not changed since the scan.
    ///
    /// # Errors
    /// [`UploadError::Changed`] if it has.
    pub(crate) fn check_unchanged(&self) -> Result<(), UploadError> {
        let Some(stamp) = self.stamp else { return Ok(()) };
        match FileSizeAndTimestamps::from_metadata(&read_metadata(&self.path)?) == stamp {
            true => Ok(()),
            false => Err(UploadError::Changed { path: self.path.clone() }),
        }
    }
}

impl FileSizeAndTimestamps {
    pub(super) fn from_metadata(meta: &Metadata) -> Self {
        let timestamps = [meta.mtime(), meta.mtime_nsec(), meta.ctime(), meta.ctime_nsec()];
        Self { size: meta.len(), timestamps }
    }
}

pub(super) fn read_metadata(path: &Path) -> Result<Metadata, UploadError> {
    fs::metadata(path).map_err(|cause| UploadError::Unreadable { path: path.to_owned(), cause })
}
