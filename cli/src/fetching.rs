//! Downloads files from edges, and decrypts those in encrypted vaults.

mod parts;
mod remote;
mod signed;
mod verify;

use std::{
    collections::HashMap,
    io::{self, BufReader, Read, Seek, SeekFrom, Write},
    path::PathBuf,
    sync::{Arc, atomic::AtomicU64},
    time::Duration,
};

use age::Decryptor;
use futures_util::future::select_ok;
use http::Uri;
use tokio::{net::TcpStream, task::spawn_blocking, time::timeout};
use wcdn_proto::pb::admin::v1::{File, GetFileRequest, VersionPart, VersionState};

pub(crate) use self::signed::SigningScope;
use self::{
    parts::{PartsReader, is_verified_by_parts},
    remote::{EdgeHttpClient, EdgeReader, is_content_restricted_error},
    signed::SignedUrlProvider,
    verify::VerifyingDownloader,
};
use crate::{
    client::{Admin, Client},
    encryption::{VaultKey, unlock_with_identity},
    failure::{Failure, FetchError},
};

/// Connect timeout when probing for the nearest edge.
const PROBE_TIMEOUT: Duration = Duration::from_secs(2);

/// Read buffer size: one chunk of an encrypted file.
const BUFFER_SIZE: usize = 64 << 10;

/// The byte range to download.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum DownloadRange {
    All,
    /// From `from` up to `to` (exclusive), or to the end of the file.
    Part {
        from: u64,
        to: Option<u64>,
    },
}

/// A downloader that fetches files one at a time.
#[derive(Debug)]
pub(crate) struct FileDownloader {
    http: EdgeHttpClient,
    /// Cached keys by vault ID; `None` for unencrypted vaults.
    keys: HashMap<String, Option<Vec<VaultKey>>>,
    /// The region whose edge accepted a connection first.
    nearest: Option<String>,
    verifier: VerifyingDownloader,
    signer: SignedUrlProvider,
    /// Whether a signed URL has delivered a file whose blob URL was rejected.
    needs_signing: bool,
}

impl FileDownloader {
    /// Creates a fetcher that keeps large downloads in the folder `scratch` until they are verified.
    pub(crate) fn new(scratch: PathBuf, signing: SigningScope) -> Self {
        let http = remote::build_http_client();
        let verifier = VerifyingDownloader::new(http.clone(), scratch);
        let signer = SignedUrlProvider::new(signing);
        Self { http, keys: HashMap::new(), nearest: None, verifier, signer, needs_signing: false }
    }

    /// Returns the counter of bytes received from edges.
    pub(crate) fn received(&self) -> Arc<AtomicU64> {
        Arc::clone(&self.http.received)
    }

    /// Writes the current version of a file to `writer`, and returns it. Only verified bytes are written.
    ///
    /// Uses blob URLs until the edges reject them, and signed URLs for uploaded files from then on.
    ///
    /// # Errors
    /// [`FetchError`] if no edge delivers the right bytes, and [`Failure::Output`] if they cannot be written.
    pub(crate) async fn fetch<W: Write + Send + 'static>(
        &mut self,
        client: &mut Client,
        file: &File,
        range: DownloadRange,
        mut writer: W,
    ) -> Result<W, Failure> {
        let name = format!("{}/{}", file.vault, file.name);
        let mut current = file.current.clone().unwrap_or_default();
        let by_parts = is_verified_by_parts(&current, range);
        // A file list omits the parts.
        if by_parts && current.parts.is_empty() {
            current.parts = Box::pin(fetch_parts(client, file)).await?;
        }
        if !self.keys.contains_key(&file.vault_id) {
            let keys = unlock_with_identity(client, &file.vault_id).await?;
            self.keys.insert(file.vault_id.clone(), keys);
        }
        let keys = self.keys.get(&file.vault_id).cloned().flatten();
        if self.nearest.is_none() {
            let urls = if current.split { &file.urls } else { &current.urls };
            self.nearest = probe_nearest_region(urls).await;
        }
        let is_pending = matches!(current.state(), VersionState::Received | VersionState::Storing);
        let pending_message = || {
            "the file is not stored on Walrus yet; check its state with `wcdn files show`"
                .to_owned()
        };
        let problem = Some(current.problem.clone()).filter(|it| !it.is_empty());
        let problem = problem.unwrap_or_else(pending_message);
        let mut urls = self.urls_nearest_first(&current.urls);
        // Edges serve a version that has never been on Walrus only by name.
        let mut is_only_named = false;
        if current.server_side_encryption || current.split {
            // Its blob URLs return ciphertext, or it has none.
            let signed = self.signer.urls(client, file).await?;
            (urls, is_only_named) = (self.urls_nearest_first(&signed), true);
        } else if is_pending
            && current.end_epoch == 0
            && let Ok(signed) = self.signer.urls(client, file).await
        {
            (urls, is_only_named) = (self.urls_nearest_first(&signed), true);
        }
        // Edges can refuse the IDs of a vault's uploads and still serve those of its imports, which may have no verifiable signed URL.
        let is_imported = current.digest.is_empty();
        let mut is_signed = is_only_named || (self.needs_signing && !is_imported);
        let result = loop {
            if is_signed && !is_only_named && !urls.is_empty() {
                let signed = self.signer.urls(client, file).await?;
                urls = self.urls_nearest_first(&signed);
            }
            if urls.is_empty() {
                return Err(FetchError::NotServed { file: name, problem }.into());
            }
            let (http, verifier) = (self.http.clone(), self.verifier.clone());
            let (urls, current, keys) = (urls.clone(), current.clone(), keys.clone());
            let attempt = spawn_blocking(move || {
                // Decryption authenticates every chunk, so a range does not need the rest of the file. It does not
                // identify the version, though, and a name may resolve to another one.
                let can_stream =
                    !is_signed && (range != DownloadRange::All || current.digest.is_empty());
                let result = match keys {
                    Some(keys) if can_stream => decrypt_range(
                        EdgeReader::new(http, urls, current.size),
                        &keys,
                        range,
                        &mut writer,
                    ),
                    keys if by_parts => {
                        let mut parts = PartsReader::new(verifier, urls, current);
                        let result = match keys {
                            Some(keys) => decrypt_range(&mut parts, &keys, range, &mut writer),
                            None => copy_range(&mut parts, range, &mut writer),
                        };
                        result.map_err(|error| parts.failure.unwrap_or(error))
                    }
                    keys => verifier.download(&urls, &current).and_then(|bytes| match keys {
                        Some(keys) => decrypt_range(bytes, &keys, range, &mut writer),
                        None => copy_range(bytes, range, &mut writer),
                    }),
                };
                (result.map(drop), writer)
            });
            let result;
            (result, writer) = attempt.await.expect("fetching does not panic, and is not aborted");
            match result {
                Err(DownloadAttemptError::Transfer(cause))
                    if !is_signed && is_content_restricted_error(&cause) =>
                {
                    is_signed = true
                }
                result => break result,
            }
        };
        self.needs_signing |= is_signed && !is_only_named && result.is_ok();
        result.map(|()| writer).map_err(|attempt_error| match attempt_error {
            DownloadAttemptError::Unwritable(cause) => Failure::Output(cause),
            DownloadAttemptError::Transfer(cause)
                if is_pending && (current.server_side_encryption || current.split) =>
            {
                FetchError::NotServed { file: name, problem: format!("{cause}; {problem}") }.into()
            }
            // For a file that is not stored yet, edges report only that the blob does not exist.
            DownloadAttemptError::Transfer(_) if is_pending => {
                FetchError::NotServed { file: name, problem }.into()
            }
            // The name still resolves to the previous version.
            DownloadAttemptError::Mismatch if is_pending && is_signed => {
                FetchError::NotServed { file: name, problem }.into()
            }
            DownloadAttemptError::Transfer(cause) if current.state() == VersionState::Expired => {
                FetchError::Expired { file: name, cause }.into()
            }
            DownloadAttemptError::Transfer(cause) if is_signed => {
                signed::explain_failure(file, Some(cause)).into()
            }
            DownloadAttemptError::Mismatch if is_signed => {
                signed::explain_failure(file, None).into()
            }
            DownloadAttemptError::Transfer(cause) => {
                FetchError::Transfer { file: name, cause }.into()
            }
            DownloadAttemptError::Mismatch => FetchError::Mismatch { file: name }.into(),
            DownloadAttemptError::Decrypt(error) => {
                FetchError::Decrypt { file: name, problem: error.to_string() }.into()
            }
        })
    }

    /// Returns the URLs of all regions, starting with the nearest.
    fn urls_nearest_first(&self, urls: &HashMap<String, String>) -> Vec<Uri> {
        let mut urls: Vec<(&String, &String)> = urls.iter().collect();
        urls.sort_by_key(|(region, _)| Some(*region) != self.nearest.as_ref());
        urls.into_iter().filter_map(|(_, url)| url.parse().ok()).collect()
    }
}

/// Returns the parts of `file.current`. There are none if another version has replaced it, which fails verification.
async fn fetch_parts(client: &mut Client, file: &File) -> Result<Vec<VersionPart>, Failure> {
    let rpc = async |admin: &mut Admin, request| admin.files.get_file(request).await;
    let response = client.call("the file", GetFileRequest { file: file.id.clone() }, rpc).await?;
    let listed = file.current.as_ref().map(|version| version.number);
    let latest = response.file.and_then(|file| file.current);
    Ok(latest.filter(|version| Some(version.number) == listed).unwrap_or_default().parts)
}

/// The failure of one download attempt.
enum DownloadAttemptError {
    Transfer(io::Error),
    /// The bytes do not match the file's digest or blob ID.
    Mismatch,
    Decrypt(age::DecryptError),
    /// A local I/O error, unrelated to the downloaded content.
    Unwritable(io::Error),
}

fn decrypt_range<W: Write>(
    sealed: impl Read + Seek,
    keys: &[VaultKey],
    range: DownloadRange,
    writer: W,
) -> Result<W, DownloadAttemptError> {
    let opened = Decryptor::new_buffered(BufReader::with_capacity(BUFFER_SIZE, sealed))
        .and_then(|file| file.decrypt(keys.iter().map(|opened| opened.key.as_age_identity())));
    match opened {
        Ok(plain) => copy_range(plain, range, writer),
        Err(age::DecryptError::Io(cause)) => Err(DownloadAttemptError::Transfer(cause)),
        Err(error) => Err(DownloadAttemptError::Decrypt(error)),
    }
}

fn copy_range<W: Write>(
    mut source: impl Read + Seek,
    range: DownloadRange,
    mut writer: W,
) -> Result<W, DownloadAttemptError> {
    let (from, to) = match range {
        DownloadRange::All => (0, None),
        DownloadRange::Part { from, to } => (from, to),
    };
    if from > 0 {
        source.seek(SeekFrom::Start(from)).map_err(DownloadAttemptError::Transfer)?;
    }
    let mut source = source.take(to.map_or(u64::MAX, |to| to.saturating_sub(from)));
    let mut buffer = vec![0; BUFFER_SIZE];
    loop {
        let read = match source.read(&mut buffer) {
            Ok(0) => break,
            Ok(read) => read,
            Err(error) if error.kind() == io::ErrorKind::Interrupted => continue,
            Err(error) => return Err(DownloadAttemptError::Transfer(error)),
        };
        writer.write_all(&buffer[..read]).map_err(DownloadAttemptError::Unwritable)?;
    }
    writer.flush().map_err(DownloadAttemptError::Unwritable)?;
    Ok(writer)
}

/// Connects to every region's edge, and returns the region that accepts first.
async fn probe_nearest_region(urls: &HashMap<String, String>) -> Option<String> {
    let connect = |(region, url): (&String, &String)| {
        let (region, uri) = (region.clone(), url.parse::<Uri>());
        Box::pin(async move {
            let uri = uri.map_err(drop)?;
            let is_https = uri.scheme_str() == Some("https");
            let port = uri.port_u16().unwrap_or(if is_https { 443 } else { 80 });
            let host = uri.host().unwrap_or_default().trim_matches(['[', ']']);
            let connected = timeout(PROBE_TIMEOUT, TcpStream::connect((host, port))).await;
            connected.map_err(drop)?.map_err(drop)?;
            Ok::<_, ()>(region)
        })
    };
    if urls.is_empty() {
        return None;
    }
    select_ok(urls.iter().map(connect)).await.ok().map(|(region, _)| region)
}

#[cfg(test)]
mod tests {
    use std::io::Cursor;

    use super::*;

    #[test]
    fn write_error_is_distinguished_from_a_download_error() {
        let (source, mut room) = (Cursor::new("some bytes"), [0; 4]);
        let full = copy_range(source.clone(), DownloadRange::All, &mut room[..]);
        assert!(matches!(full, Err(DownloadAttemptError::Unwritable(_))));
        let part = copy_range(source, DownloadRange::Part { from: 5, to: Some(7) }, Vec::new());
        assert!(part.is_ok_and(|part| part == b"by"));
    }
}
