//! The Tusky client.

use std::time::Duration;

use bytes::Bytes;
use http::{HeaderValue, Method, header};
use http_body_util::Full;
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use serde_json::json;
use tokio::time::timeout;
use wcdn_walrus::HttpClient;

use crate::{
    Content, Dialect, Endpoint, NewFile, Page, RemoteFile, RemoteFolder, RemoteId, RemoteVault,
    TuskyError, Upload,
    api::{ApiClient, empty_body, read_body},
    response::{self, FromResponse},
};

/// A client for one Tusky account. Cheap to clone.
///
/// Only connecting has a timeout. Callers set their own request timeout with [`with_timeout`].
#[derive(Debug, Clone)]
pub struct Tusky {
    api: ApiClient,
}

/// Applies a timeout to a request.
///
/// # Errors
/// [`TuskyError::Silent`] on timeout, or the request's own error.
pub async fn with_timeout<T>(
    limit: Duration,
    request: impl Future<Output = Result<T, TuskyError>>,
) -> Result<T, TuskyError> {
    timeout(limit, request).await.unwrap_or(Err(TuskyError::Silent { waited: limit }))
}

#[doc(hidden)]
#[deprecated(note = "renamed to `with_timeout`")]
pub async fn in_time<T>(
    limit: Duration,
    request: impl Future<Output = Result<T, TuskyError>>,
) -> Result<T, TuskyError> {
    with_timeout(limit, request).await
}

impl Tusky {
    /// Creates a client for the account at `endpoint`.
    pub fn new(http: HttpClient, endpoint: Endpoint) -> Self {
        Self { api: ApiClient::new(http, endpoint) }
    }

    /// Returns the endpoint.
    pub fn endpoint(&self) -> &Endpoint {
        &self.api.endpoint
    }

    /// Lists vaults, excluding those in the trash.
    ///
    /// # Errors
    /// [`TuskyError`].
    pub async fn vaults(&self, after: Option<&str>) -> Result<Page<RemoteVault>, TuskyError> {
        self.fetch_page(self.vaults_path(), "", after).await
    }

    /// Creates a public vault. Tusky's own clients would create an encrypted one.
    ///
    /// # Errors
    /// [`TuskyError`].
    pub async fn create_vault(&self, name: &str) -> Result<RemoteVault, TuskyError> {
        let vault = json!({"name": name, "encrypted": false}).to_string();
        let body = Full::new(Bytes::from(vault)).into();
        let mut request = self.api.build_request(Method::POST, self.vaults_path(), body);
        let media = HeaderValue::from_static("application/json");
        request.headers_mut().insert(header::CONTENT_TYPE, media);
        response::parse_single_resource(
            &read_body(self.api.send(request).await?).await?,
            self.api.endpoint.dialect,
        )
    }

    /// Lists a vault's folders at any depth, excluding those in the trash.
    ///
    /// # Errors
    /// [`TuskyError`].
    pub async fn folders(
        &self,
        vault: &RemoteId,
        after: Option<&str>,
    ) -> Result<Page<RemoteFolder>, TuskyError> {
        self.list_in_vault("folders", vault, after).await
    }

    /// Lists a vault's files in all folders, excluding those in the trash.
    ///
    /// # Errors
    /// [`TuskyError`].
    pub async fn files(
        &self,
        vault: &RemoteId,
        after: Option<&str>,
    ) -> Result<Page<RemoteFile>, TuskyError> {
        self.list_in_vault("files", vault, after).await
    }

    /// Fetches a file's metadata.
    ///
    /// # Errors
    /// [`TuskyError`].
    pub async fn file(&self, id: &RemoteId) -> Result<RemoteFile, TuskyError> {
        self.api.get_file(id).await
    }

    /// Downloads a file's content as stored. It is available as soon as the upload completes.
    ///
    /// # Errors
    /// [`TuskyError`].
    pub async fn content(&self, id: &RemoteId) -> Result<Content, TuskyError> {
        let mut request =
            self.api.build_request(Method::GET, &format!("/files/{id}/download"), empty_body());
        if self.api.endpoint.dialect == Dialect::V1 {
            *request.uri_mut() = self.api.endpoint.cdn.join(&format!("/{id}"));
        }
        Ok(Content::from_response(self.api.send(request).await?))
    }

    /// Starts an upload.
    ///
    /// # Errors
    /// [`TuskyError`]. [`TuskyError::Empty`] and [`TuskyError::TooLarge`] are returned without sending a request.
    pub async fn start_upload(&self, file: &NewFile) -> Result<Upload, TuskyError> {
        Upload::begin(self.api.clone(), file).await
    }

    #[doc(hidden)]
    #[deprecated(note = "renamed to `start_upload`")]
    pub async fn begin(&self, file: &NewFile) -> Result<Upload, TuskyError> {
        self.start_upload(file).await
    }

    /// Resumes an upload of `length` bytes that another process started.
    ///
    /// # Errors
    /// [`TuskyError`]; [`TuskyError::SessionLost`] if the upload must be restarted.
    pub async fn resume(&self, id: RemoteId, length: u64) -> Result<Upload, TuskyError> {
        Upload::resume(self.api.clone(), id, length).await
    }

    fn vaults_path(&self) -> &'static str {
        match self.api.endpoint.dialect {
            Dialect::V1 => "/vaults",
            Dialect::V2 => "/volumes",
        }
    }

    async fn list_in_vault<T: FromResponse>(
        &self,
        resource: &str,
        vault: &RemoteId,
        after: Option<&str>,
    ) -> Result<Page<T>, TuskyError> {
        match self.api.endpoint.dialect {
            Dialect::V1 => {
                self.fetch_page(&format!("/{resource}"), &format!("vaultId={vault}&"), after).await
            }
            Dialect::V2 => {
                self.fetch_page(&format!("/volumes/{vault}/{resource}"), "", after).await
            }
        }
    }

    /// Fetches one page of the maximum size.
    async fn fetch_page<T: FromResponse>(
        &self,
        path: &str,
        filter: &str,
        after: Option<&str>,
    ) -> Result<Page<T>, TuskyError> {
        let (limits, token) = match self.api.endpoint.dialect {
            Dialect::V1 => ("status=active&limit=1000", "nextToken"),
            Dialect::V2 => ("limit=100", "cursor"),
        };
        let after =
            after.map(|it| format!("&{token}={}", utf8_percent_encode(it, NON_ALPHANUMERIC)));
        let after = after.unwrap_or_default();
        let body = self.api.get(&format!("{path}?{filter}{limits}{after}")).await?;
        response::parse_page(&body, self.api.endpoint.dialect)
    }
}
