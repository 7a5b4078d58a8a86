//! Downloads that are verified here before any of their bytes is used.
//!
//! An uploaded file is compared with the control plane's BLAKE3 digest. An imported file has no digest, so its blob ID is computed.
//! A patch ID says nothing about the patch's bytes: the whole quilt is verified, and the file is cut out of it.

use std::{
    collections::VecDeque,
    io::{self, Read, Seek as _, SeekFrom, Write as _},
    path::PathBuf,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use http::Uri;
use tempfile::SpooledTempFile;
use wcdn_proto::{
    BlobId, ContentId, QuiltPatchId,
    pb::admin::v1::{Version, VersionPart},
};
use wcdn_walrus::{
    Encoding, Hashing, Place, Turn,
    quilt::{self, Shape},
};

use super::{
    DownloadAttemptError, DownloadRange, copy_range,
    remote::{EdgeHttpClient, EdgeReader, is_content_restricted_error},
};

/// Size above which a download moves from memory to an unnamed temporary file.
const MAX_IN_MEMORY_BYTES: usize = 16 << 20;

/// Number of verified quilts that are kept for their other files.
const MAX_CACHED_QUILTS: usize = 8;

/// Downloads and verifies files. Its methods block, and clones share the kept quilts.
#[derive(Debug, Clone)]
pub(super) struct VerifyingDownloader {
    http: EdgeHttpClient,
    scratch: PathBuf,
    quilts: Arc<Mutex<VecDeque<(BlobId, SpooledTempFile)>>>,
}

/// A downloaded blob and working space for computing its ID.
#[derive(Debug)]
struct BlobIdWorkspace {
    blob: SpooledTempFile,
    scratch: SpooledTempFile,
    /// The first I/O error, after which the computed ID means nothing.
    error: Option<io::Error>,
}

#[derive(Debug)]
struct SharedBlobIdWorkspace(Arc<Mutex<BlobIdWorkspace>>);

impl VerifyingDownloader {
    pub(super) fn new(http: EdgeHttpClient, scratch: PathBuf) -> Self {
        Self { http, scratch, quilts: Arc::default() }
    }

    /// Returns the verified bytes of a version.
    pub(super) fn download(
        &self,
        urls: &[Uri],
        version: &Version,
    ) -> Result<SpooledTempFile, DownloadAttemptError> {
        with_failover(urls, |urls| self.try_download(urls, version))
    }

    /// Returns one part of a split version, verified against the part's blob ID. `urls` are those of the whole file.
    pub(super) fn download_part(
        &self,
        urls: &[Uri],
        version: &Version,
        part: &VersionPart,
    ) -> Result<SpooledTempFile, DownloadAttemptError> {
        let id = part.blob_id.parse::<BlobId>().map_err(|_| DownloadAttemptError::Mismatch)?;
        with_failover(urls, |urls| {
            let remote =
                EdgeReader::for_range(self.http.clone(), urls.to_vec(), part.offset, part.size);
            self.download_blob(remote, encoding_of(version), id)
        })
    }

    fn try_download(
        &self,
        urls: &[Uri],
        version: &Version,
    ) -> Result<SpooledTempFile, DownloadAttemptError> {
        let remote = EdgeReader::new(self.http.clone(), urls.to_vec(), version.size);
        if !version.digest.is_empty() {
            let mut bytes = self.download_to_temp_file(remote)?;
            let mut hasher = blake3::Hasher::new();
            hasher.update_reader(&mut bytes).map_err(DownloadAttemptError::Unwritable)?;
            let is_valid = hasher.finalize().as_bytes()[..] == version.digest[..];
            return if is_valid { Ok(bytes) } else { Err(DownloadAttemptError::Mismatch) };
        }
        let encoding = encoding_of(version);
        match version
            .content_id
            .parse()
            .map_err(|error| DownloadAttemptError::Transfer(io::Error::other(error)))?
        {
            ContentId::Blob(id) => self.download_blob(remote, encoding, id),
            ContentId::Patch(id) => self.download_quilt_patch(urls, encoding, id),
        }
    }

    fn download_to_temp_file(
        &self,
        remote: EdgeReader,
    ) -> Result<SpooledTempFile, DownloadAttemptError> {
        let mut bytes = copy_range(remote, DownloadRange::All, self.new_temp_file())?;
        bytes.rewind().map_err(DownloadAttemptError::Unwritable)?;
        Ok(bytes)
    }

    fn new_temp_file(&self) -> SpooledTempFile {
        SpooledTempFile::new_in(MAX_IN_MEMORY_BYTES, &self.scratch)
    }

    fn download_blob(
        &self,
        remote: EdgeReader,
        encoding: Encoding,
        id: BlobId,
    ) -> Result<SpooledTempFile, DownloadAttemptError> {
        let mut blob = self.download_to_temp_file(remote)?;
        let length = blob.seek(SeekFrom::End(0)).map_err(DownloadAttemptError::Unwritable)?;
        let workspace = BlobIdWorkspace { blob, scratch: self.new_temp_file(), error: None };
        let workspace = Arc::new(Mutex::new(workspace));
        let storage = Box::new(SharedBlobIdWorkspace(Arc::clone(&workspace)));
        let hashing = Hashing::elsewhere(encoding, storage, length)
            .map_err(|_| DownloadAttemptError::Mismatch)?;
        let computed = loop {
            if let Turn::Done(hashes) = hashing.turn(&mut || {}) {
                break hashes.blob_id();
            }
        };
        let mut workspace = lock(&workspace);
        match workspace.error.take() {
            Some(error) => Err(DownloadAttemptError::Unwritable(error)),
            None if computed == id => {
                Ok(std::mem::replace(&mut workspace.blob, self.new_temp_file()))
            }
            None => Err(DownloadAttemptError::Mismatch),
        }
    }

    fn download_quilt_patch(
        &self,
        urls: &[Uri],
        encoding: Encoding,
        id: QuiltPatchId,
    ) -> Result<SpooledTempFile, DownloadAttemptError> {
        let mut quilts = lock(&self.quilts);
        let cached_index = quilts.iter().position(|(quilt, _)| *quilt == id.quilt());
        let mut quilt = match cached_index.and_then(|at| quilts.remove(at)) {
            Some((_, quilt)) => quilt,
            None => self.download_blob(self.open_quilt(urls, id)?, encoding, id.quilt())?,
        };
        let data =
            extract_quilt_patch(&mut quilt, encoding, id).map_err(DownloadAttemptError::Transfer);
        quilts.push_front((id.quilt(), quilt));
        quilts.truncate(MAX_CACHED_QUILTS);
        let mut bytes = self.new_temp_file();
        bytes.write_all(&data?).map_err(DownloadAttemptError::Unwritable)?;
        Ok(bytes)
    }

    fn open_quilt(
        &self,
        urls: &[Uri],
        id: QuiltPatchId,
    ) -> Result<EdgeReader, DownloadAttemptError> {
        let (patch, quilt) = (id.to_string(), id.quilt().to_string());
        let urls =
            urls.iter().filter_map(|url| url.to_string().replace(&patch, &quilt).parse().ok());
        EdgeReader::open_unknown_length(self.http.clone(), urls.collect()).map_err(|error| {
            if is_content_restricted_error(&error) {
                return DownloadAttemptError::Transfer(error);
            }
            let problem = format!(
                "verifying this file requires downloading its whole quilt, which failed: {error}"
            );
            DownloadAttemptError::Transfer(io::Error::other(problem))
        })
    }
}

fn encoding_of(version: &Version) -> Encoding {
    // An older control plane does not report the number of shards.
    let shards = u16::try_from(version.n_shards).unwrap_or(0);
    Encoding::new(shards).unwrap_or(Encoding::PUBLIC)
}

/// Runs a download and rewinds its result. If one edge delivers wrong bytes, the next one is tried.
fn with_failover(
    mut urls: &[Uri],
    download: impl Fn(&[Uri]) -> Result<SpooledTempFile, DownloadAttemptError>,
) -> Result<SpooledTempFile, DownloadAttemptError> {
    let mut result = download(urls);
    while matches!(result, Err(DownloadAttemptError::Mismatch)) && urls.len() > 1 {
        urls = &urls[1..];
        result = match download(urls) {
            Err(DownloadAttemptError::Transfer(_)) => return Err(DownloadAttemptError::Mismatch),
            result => result,
        };
    }
    let mut bytes = result?;
    bytes.rewind().map_err(DownloadAttemptError::Unwritable)?;
    Ok(bytes)
}

/// Reads one file out of a quilt, which stores it column by column.
fn extract_quilt_patch(
    quilt: &mut SpooledTempFile,
    encoding: Encoding,
    id: QuiltPatchId,
) -> io::Result<bytes::Bytes> {
    let shape = Shape::of(encoding, quilt.seek(SeekFrom::End(0))?).map_err(io::Error::other)?;
    if id.end() > encoding.columns() {
        return Err(io::Error::other(format!("the quilt has no column {}", id.end())));
    }
    let (count, symbol) =
        (id.end() - id.start(), shape.column_len() / usize::from(encoding.rows()));
    let mut columns = vec![0; usize::from(count) * shape.column_len()];
    let mut symbols = vec![0; usize::from(count) * symbol];
    for row in 0..usize::from(encoding.rows()) {
        let first = row * usize::from(encoding.columns()) + usize::from(id.start());
        quilt.seek(SeekFrom::Start((first * symbol) as u64))?;
        quilt.read_exact(&mut symbols)?;
        for (column, bytes) in columns.chunks_mut(shape.column_len()).zip(symbols.chunks(symbol)) {
            column[row * symbol..][..symbol].copy_from_slice(bytes);
        }
    }
    Ok(quilt::read_columns(shape, &[columns.into()], count).map_err(io::Error::other)?.data)
}

impl SharedBlobIdWorkspace {
    fn with(&self, work: impl FnOnce(&mut BlobIdWorkspace) -> io::Result<()>) {
        let mut workspace = lock(&self.0);
        if let Err(error) = work(&mut workspace) {
            workspace.error.get_or_insert(error);
        }
    }
}

impl Place for SharedBlobIdWorkspace {
    fn read(&self, offset: u64, buf: &mut [u8]) {
        self.with(|workspace| read_zero_padded(&mut workspace.blob, offset, buf));
    }

    fn keep(&self, offset: u64, bytes: &[u8]) {
        self.with(|workspace| {
            workspace.scratch.seek(SeekFrom::Start(offset))?;
            workspace.scratch.write_all(bytes)
        });
    }

    fn kept(&self, offset: u64, buf: &mut [u8]) {
        self.with(|workspace| read_zero_padded(&mut workspace.scratch, offset, buf));
    }
}

/// Fills `buf` from `offset` on, with zeros after the end of the file.
fn read_zero_padded(file: &mut SpooledTempFile, offset: u64, mut buf: &mut [u8]) -> io::Result<()> {
    file.seek(SeekFrom::Start(offset))?;
    while let read @ 1.. = file.read(buf)? {
        buf = &mut buf[read..];
    }
    buf.fill(0);
    Ok(())
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
