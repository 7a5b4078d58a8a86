//! Resumable uploads to Tusky by [tus](https://tus.io/protocols/resumable-upload) 1.0.0.
//!
//! Only the server's offset is trusted. After a dropped connection, conflict or server error, the upload queries the
//! offset and resumes from it. Tusky's servers do not share upload state, so each request carries the session cookies.

use std::{collections::BTreeMap, ops::Range, time::Duration};

use base64::{Engine as _, engine::general_purpose::STANDARD};
use http::{HeaderMap, HeaderName, HeaderValue, Method, Request, header};
use tokio::time::sleep;
use wcdn_walrus::{Payload, StreamingBody};

use crate::{
    RemoteId, TuskyError,
    api::{ApiClient, empty_body},
};

/// Maximum file size in bytes (2,500 MiB).
pub const MAX_FILE: u64 = 2_621_440_000;

/// Number of bytes per request, as in Tusky's own clients.
const CHUNK_BYTES: u64 = 5_000_000;

/// Delays before querying the offset after successive failures, as in Tusky's own clients. The upload fails after the
/// last one.
const RETRY_DELAYS: [Duration; 4] =
    [Duration::ZERO, Duration::from_millis(500), Duration::from_secs(2), Duration::from_secs(5)];

/// A file to create at the root of an unencrypted vault.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NewFile {
    /// Destination vault.
    pub vault: RemoteId,
    /// File name.
    pub name: String,
    /// Media type.
    pub media_type: Option<String>,
    /// Size in bytes, from 1 to [`MAX_FILE`].
    pub length: u64,
}

/// An upload in progress.
#[derive(Debug)]
pub struct Upload {
    api: ApiClient,
    id: RemoteId,
    length: u64,
    offset: u64,
    cookies: BTreeMap<String, String>,
    /// Number of consecutive attempts without progress.
    failed_attempts: usize,
}

const TUS_RESUMABLE: HeaderName = HeaderName::from_static("tus-resumable");
const UPLOAD_LENGTH: HeaderName = HeaderName::from_static("upload-length");
const UPLOAD_METADATA: HeaderName = HeaderName::from_static("upload-metadata");
const UPLOAD_OFFSET: HeaderName = HeaderName::from_static("upload-offset");

/// Name of the cookie that routes a request to the server that has the upload.
const SESSION_COOKIE: &str = "tusky.upload.session.id";

impl Upload {
    pub(crate) async fn begin(api: ApiClient, file: &NewFile) -> Result<Self, TuskyError> {
        match file.length {
            0 => return Err(TuskyError::Empty),
            1..=MAX_FILE => {}
            _ => return Err(TuskyError::TooLarge),
        }
        let mut request =
            with_tus_version(api.build_request(Method::POST, "/uploads", empty_body()));
        request.headers_mut().insert(UPLOAD_LENGTH, file.length.into());
        request.headers_mut().insert(UPLOAD_METADATA, metadata_header(file));
        let response = api.send(request).await?;
        let location = response.headers().get(header::LOCATION);
        let id = location
            .and_then(parse_upload_id)
            .ok_or(TuskyError::Answer { why: "the Location header has no upload ID" })?;
        let mut upload = Self::new(api, id, file.length);
        upload.store_cookies(response.headers());
        Ok(upload)
    }

    pub(crate) async fn resume(
        api: ApiClient,
        id: RemoteId,
        length: u64,
    ) -> Result<Self, TuskyError> {
        let mut upload = Self::new(api, id, length);
        upload.query_offset().await?;
        Ok(upload)
    }

    fn new(api: ApiClient, id: RemoteId, length: u64) -> Self {
        let cookies = BTreeMap::from([(SESSION_COOKIE.to_owned(), id.to_string())]);
        Self { api, id, length, offset: 0, cookies, failed_attempts: 0 }
    }

    /// Returns the upload's ID, which becomes the file's ID.
    pub fn id(&self) -> &RemoteId {
        &self.id
    }

    /// Returns the byte range to send next, or `None` once the upload is complete.
    pub fn next(&self) -> Option<Range<u64>> {
        let end = self.offset.saturating_add(CHUNK_BYTES).min(self.length);
        (self.offset < end).then_some(self.offset..end)
    }

    /// Sends the range returned by [`Self::next`]. After a recoverable failure, it queries the offset instead, so call
    /// `next` again for the range that remains.
    ///
    /// # Errors
    /// [`TuskyError`] after several seconds without progress. After [`TuskyError::SessionLost`] the upload must be
    /// restarted; after any other error it can resume later.
    ///
    /// # Cancel safety
    /// After cancellation, [`Self::next`] may return a range that the server already has. The next call corrects the
    /// offset.
    pub async fn send(&mut self, pieces: StreamingBody) -> Result<(), TuskyError> {
        let start_offset = self.offset;
        let mut last_error = match self.send_patch(pieces).await {
            Ok(()) if self.offset > start_offset => {
                self.failed_attempts = 0;
                return Ok(());
            }
            Ok(()) => {
                TuskyError::Answer { why: "the upload offset did not advance after data was sent" }
            }
            Err(error) if error.is_resumable() => error,
            Err(error) => return Err(error),
        };
        while let Some(delay) = RETRY_DELAYS.get(self.failed_attempts) {
            self.failed_attempts += 1;
            sleep(*delay).await;
            match self.query_offset().await {
                Ok(()) => {
                    if self.offset > start_offset {
                        self.failed_attempts = 0;
                    }
                    return Ok(());
                }
                Err(error) if error.is_resumable() => last_error = error,
                Err(error) => return Err(error),
            }
        }
        self.failed_attempts = 0;
        Err(last_error)
    }

    async fn send_patch(&mut self, pieces: StreamingBody) -> Result<(), TuskyError> {
        let mut request = self.build_request(Method::PATCH, pieces.into());
        let headers = request.headers_mut();
        headers.insert(UPLOAD_OFFSET, self.offset.into());
        let media = HeaderValue::from_static("application/offset+octet-stream");
        headers.insert(header::CONTENT_TYPE, media);
        let response = self.api.send(request).await?;
        self.update_offset(response.headers())
    }

    /// Queries the server for the current offset.
    async fn query_offset(&mut self) -> Result<(), TuskyError> {
        let result = self.api.send(self.build_request(Method::HEAD, empty_body())).await;
        match result {
            Ok(response) => self.update_offset(response.headers()),
            // A completed upload may no longer exist. Check for the file, to avoid sending everything again.
            Err(TuskyError::NotFound) => match self.api.get_file(&self.id).await {
                Ok(_) => {
                    self.offset = self.length;
                    Ok(())
                }
                Err(TuskyError::NotFound) => Err(TuskyError::SessionLost),
                Err(error) => Err(error),
            },
            Err(error) => Err(error),
        }
    }

    fn build_request(&self, method: Method, body: Payload) -> Request<Payload> {
        // Do not follow `Location`: the key must be sent only to this host.
        let path = format!("/uploads/{}", self.id);
        let mut request = with_tus_version(self.api.build_request(method, &path, body));
        let cookies: Vec<_> =
            self.cookies.iter().map(|(name, value)| format!("{name}={value}")).collect();
        if let Ok(cookies) = HeaderValue::try_from(cookies.join("; ")) {
            request.headers_mut().insert(header::COOKIE, cookies);
        }
        request
    }

    fn update_offset(&mut self, headers: &HeaderMap) -> Result<(), TuskyError> {
        self.store_cookies(headers);
        let reported =
            headers.get(UPLOAD_OFFSET).and_then(|offset| offset.to_str().ok()?.parse().ok());
        let is_within = |offset: &u64| *offset <= self.length;
        let offset = reported.filter(is_within);
        self.offset =
            offset.ok_or(TuskyError::Answer { why: "the upload offset is missing or invalid" })?;
        Ok(())
    }

    /// Saves response cookies. A load balancer may change its cookie on each response, and expects the latest one.
    fn store_cookies(&mut self, headers: &HeaderMap) {
        let set_cookies = headers.get_all(header::SET_COOKIE).into_iter();
        let pairs = set_cookies.filter_map(|cookie| {
            let (name, value) = cookie.to_str().ok()?.split(';').next()?.split_once('=')?;
            Some((name.trim().to_owned(), value.trim().to_owned()))
        });
        for (name, value) in pairs {
            if self.cookies.len() < MAX_COOKIES || self.cookies.contains_key(&name) {
                self.cookies.insert(name, value);
            }
        }
        // The session cookie is always the upload ID, whatever the server sets.
        self.cookies.insert(SESSION_COOKIE.to_owned(), self.id.to_string());
    }
}

/// Maximum number of cookies to keep.
const MAX_COOKIES: usize = 8;

fn with_tus_version(mut request: Request<Payload>) -> Request<Payload> {
    request.headers_mut().insert(TUS_RESUMABLE, HeaderValue::from_static("1.0.0"));
    request
}

/// Extracts the upload ID from the last segment of a `Location` header.
fn parse_upload_id(location: &HeaderValue) -> Option<RemoteId> {
    let path = location.to_str().ok()?.split(['?', '#']).next()?;
    path.trim_end_matches('/').rsplit('/').next()?.parse().ok()
}

/// Builds the `Upload-Metadata` header: keys with base64 values.
fn metadata_header(file: &NewFile) -> HeaderValue {
    let NewFile { vault, name, media_type, .. } = file;
    let pairs = [
        ("vaultId", vault.as_str()),
        ("parentId", vault.as_str()),
        ("filename", name.as_str()),
        ("filetype", media_type.as_deref().unwrap_or("application/octet-stream")),
    ];
    let pairs = pairs.map(|(name, value)| format!("{name} {}", STANDARD.encode(value)));
    HeaderValue::try_from(pairs.join(",")).expect("base64 is visible ASCII")
}

#[cfg(test)]
mod tests;
