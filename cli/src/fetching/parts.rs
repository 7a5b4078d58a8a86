//! A seekable reader that downloads and verifies a split file one part at a time.

use std::io::{self, Read, Seek, SeekFrom};

use http::Uri;
use tempfile::SpooledTempFile;
use wcdn_proto::pb::admin::v1::{Version, VersionState};

use super::{DownloadAttemptError, DownloadRange, verify::VerifyingDownloader};

/// Returns whether a download is verified by the blob IDs of parts, and not by the digest of the whole file.
pub(super) fn is_verified_by_parts(version: &Version, range: DownloadRange) -> bool {
    let has_all_parts = matches!(version.state(), VersionState::Certified | VersionState::Expired);
    // With server-side encryption, edges return plain text, but the IDs are those of the ciphertext.
    let is_possible = version.split && has_all_parts && !version.server_side_encryption;
    // The digest is faster to compute, but an imported file has none.
    is_possible && (range != DownloadRange::All || version.digest.is_empty())
}

/// A blocking reader that keeps only the part that it read last.
pub(super) struct PartsReader {
    verifier: VerifyingDownloader,
    urls: Vec<Uri>,
    version: Version,
    position: u64,
    /// The index and the bytes of a verified part.
    current: Option<(usize, SpooledTempFile)>,
    /// The cause of a failed read, which an [`io::Error`] cannot distinguish.
    pub(super) failure: Option<DownloadAttemptError>,
}

impl PartsReader {
    pub(super) fn new(verifier: VerifyingDownloader, urls: Vec<Uri>, version: Version) -> Self {
        Self { verifier, urls, version, position: 0, current: None, failure: None }
    }

    fn read_from_part(&mut self, buf: &mut [u8]) -> Result<usize, DownloadAttemptError> {
        let parts = &self.version.parts;
        let index = parts.partition_point(|part| part.offset + part.size <= self.position);
        let part = parts.get(index).filter(|part| part.offset <= self.position);
        let part = part.ok_or(DownloadAttemptError::Mismatch)?;
        let mut bytes = match self.current.take().filter(|(kept, _)| *kept == index) {
            Some((_, bytes)) => bytes,
            None => self.verifier.download_part(&self.urls, &self.version, part)?,
        };
        let start = SeekFrom::Start(self.position - part.offset);
        bytes.seek(start).map_err(DownloadAttemptError::Unwritable)?;
        let length = bytes.read(buf).map_err(DownloadAttemptError::Unwritable)?;
        self.current = Some((index, bytes));
        self.position += length as u64;
        Ok(length)
    }
}

impl Read for PartsReader {
    fn read(&mut self, buf: &mut [u8]) -> io::Result<usize> {
        if buf.is_empty() || self.position >= self.version.size {
            return Ok(0);
        }
        self.read_from_part(buf).map_err(|failure| {
            self.failure = Some(failure);
            io::Error::other("cannot download a part of the file")
        })
    }
}

impl Seek for PartsReader {
    fn seek(&mut self, to: SeekFrom) -> io::Result<u64> {
        let position = match to {
            SeekFrom::Start(position) => Some(position),
            SeekFrom::Current(delta) => self.position.checked_add_signed(delta),
            SeekFrom::End(delta) => self.version.size.checked_add_signed(delta),
        };
        self.position = position.ok_or(io::ErrorKind::InvalidInput)?;
        Ok(self.position)
    }
}
