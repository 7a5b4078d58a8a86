//! A client of an aggregator: the HTTP daemon that reads blobs from the storage nodes.

mod error;
mod parts;
mod response;

use std::{ops::RangeInclusive, sync::Arc};

use bytes::Bytes;
use http::{HeaderMap, HeaderValue, Method, Request, Response, StatusCode, header};
use http_body_util::{BodyExt as _, Full};
use wcdn_types::{BlobId, ObjectId, QuiltPatchId};

use self::parts::RangeSupport;
pub use self::{
    error::{AggregatorError, BodyError, InvalidAnswer},
    response::{BlobResponse, content_range},
};
use crate::{
    BaseUrl, Encoding, HttpClient,
    http::Body,
    quilt::{QuiltError, QuiltIndex, Tags},
};

/// One aggregator. Cheap to clone; clones share what was learned about its range support.
///
/// No deadline but that of connecting: whoever asks knows how long it can wait.
#[derive(Debug, Clone)]
pub struct Aggregator {
    http: HttpClient,
    base: BaseUrl,
    ranges: Arc<RangeSupport>,
    bypasses_cached_404: bool,
    extra_header: Option<Arc<(header::HeaderName, HeaderValue)>>,
}

/// What a Sui object leads to.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ResolvedObject {
    /// The blob it holds.
    pub blob: BlobId,
    /// The content type among its attributes.
    pub content_type: Option<String>,
    /// Those of its attributes that say how the content is to be read, by the names of headers.
    pub attributes: Tags,
}

/// Attributes and tags that aggregators send as headers, and that say how content is to be read.
const DESCRIBING: [header::HeaderName; 4] = [
    header::CONTENT_TYPE,
    header::CONTENT_ENCODING,
    header::CONTENT_DISPOSITION,
    header::CONTENT_LANGUAGE,
];

/// Bytes of the longest list of files that is read: one of 600 files has some 100 kB.
const MAX_LIST: usize = 4 << 20;

impl Aggregator {
    /// The aggregator at this URL.
    pub fn new(http: HttpClient, base: BaseUrl) -> Self {
        Self { http, base, ranges: Arc::default(), bypasses_cached_404: false, extra_header: None }
    }

    /// Returns a client that repeats a request with `Cache-Control: no-cache` after a 404.
    ///
    /// Use it for blobs that are known to exist. The nginx configuration in the Walrus operator
    /// guide caches a 404 for a minute, and bypasses its cache when this header is present.
    #[must_use]
    pub fn bypassing_cached_404(&self) -> Self {
        Self { bypasses_cached_404: true, ..self.clone() }
    }

    /// Returns a client that adds a secret header to every request.
    #[must_use]
    pub fn with_secret_header(self, name: header::HeaderName, mut value: HeaderValue) -> Self {
        value.set_sensitive(true);
        Self { extra_header: Some(Arc::new((name, value))), ..self }
    }

    /// Asks for a whole blob.
    ///
    /// # Errors
    /// [`AggregatorError`].
    pub async fn blob(&self, id: &BlobId) -> Result<BlobResponse, AggregatorError> {
        let response = self.get(&format!("/v1/blobs/{id}"), None).await?;
        match response.status() {
            StatusCode::OK => BlobResponse::whole(response),
            _ => Err(AggregatorError::read(response).await),
        }
    }

    /// Asks whether there is a blob, by HEAD: the status of the answer. An aggregator reads the whole
    /// blob for that, so ask for one that does not exist.
    ///
    /// # Errors
    /// [`AggregatorError`], if there is no answer.
    pub async fn presence(&self, id: &BlobId) -> Result<StatusCode, AggregatorError> {
        let path = format!("/v1/blobs/{id}");
        Ok(self.send(Method::HEAD, &path, None).await?.status())
    }

    /// Asks for a file of a quilt, of which it reads only the columns. This route knows no ranges.
    ///
    /// # Errors
    /// [`AggregatorError`].
    pub async fn file(&self, id: &QuiltPatchId) -> Result<BlobResponse, AggregatorError> {
        let response = self.get(&format!("/v1/blobs/by-quilt-patch-id/{id}"), None).await?;
        match response.status() {
            StatusCode::OK => BlobResponse::whole(response),
            _ => Err(AggregatorError::read(response).await),
        }
    }

    /// Asks which files a quilt has.
    ///
    /// # Errors
    /// [`AggregatorError`].
    pub async fn files(
        &self,
        encoding: Encoding,
        quilt: &BlobId,
    ) -> Result<QuiltIndex, AggregatorError> {
        let response = self.get(&format!("/v1/quilts/{quilt}/patches"), None).await?;
        if response.status() != StatusCode::OK {
            return Err(AggregatorError::read(response).await);
        }
        let (mut body, mut list) = (response.into_body(), Vec::new());
        while let Some(frame) = body.frame().await {
            let frame = frame.map_err(|_| InvalidAnswer::Short)?;
            list.extend(frame.into_data().iter().flatten());
            if list.len() > MAX_LIST {
                return Err(InvalidAnswer::List(QuiltError::Malformed { what: "list" }).into());
            }
        }
        let index = QuiltIndex::from_list(encoding, quilt, &list);
        Ok(index.map_err(InvalidAnswer::List)?)
    }

    /// Asks which blob a Sui object holds.
    ///
    /// # Errors
    /// [`AggregatorError`].
    pub async fn resolve_object(
        &self,
        object: &ObjectId,
    ) -> Result<ResolvedObject, AggregatorError> {
        let path = format!("/v1/blobs/by-object-id/{object}");
        // The first byte is the least that can be asked for; an empty blob has none.
        let mut response = self.get(&path, Some(&(0..=0))).await?;
        self.ranges.observe_range_response(response.status());
        if response.status() == StatusCode::RANGE_NOT_SATISFIABLE {
            response = self.get(&path, None).await?;
        }
        if !response.status().is_success() {
            return Err(AggregatorError::read(response).await);
        }
        let etag = etag(response.headers()).unwrap_or_default();
        // An edge has the blob's id first, and more behind it where attributes count.
        let id = etag.split('.').next().unwrap_or_default();
        let blob = id.parse().map_err(|_| InvalidAnswer::Etag)?;
        let said = DESCRIBING.iter().filter_map(|name| {
            Some((name.to_string(), text(response.headers(), name)?.to_owned()))
        });
        let attributes: Tags = said.collect();
        let content_type = attributes.get(header::CONTENT_TYPE.as_str()).cloned();
        Ok(ResolvedObject { blob, content_type, attributes })
    }

    /// Asks whether it is alive.
    ///
    /// # Errors
    /// [`AggregatorError`].
    pub async fn status(&self) -> Result<(), AggregatorError> {
        let response = self.get("/status", None).await?;
        match response.status() {
            StatusCode::OK => Ok(()),
            _ => Err(AggregatorError::read(response).await),
        }
    }

    async fn get(
        &self,
        path: &str,
        range: Option<&RangeInclusive<u64>>,
    ) -> Result<Response<Body>, AggregatorError> {
        self.send(Method::GET, path, range).await
    }

    async fn send(
        &self,
        method: Method,
        path: &str,
        range: Option<&RangeInclusive<u64>>,
    ) -> Result<Response<Body>, AggregatorError> {
        let request = || {
            let mut request = Request::new(Full::<Bytes>::default());
            *request.method_mut() = method.clone();
            *request.uri_mut() = self.base.join(path);
            request.headers_mut().extend(self.extra_header.as_deref().cloned());
            if let Some(range) = range {
                let value = format!("bytes={}-{}", range.start(), range.end());
                let value = HeaderValue::try_from(value).expect("digits are visible ASCII");
                request.headers_mut().insert(header::RANGE, value);
            }
            request
        };
        let mut next = request();
        loop {
            let may_repeat =
                self.bypasses_cached_404 && !next.headers().contains_key(header::CACHE_CONTROL);
            let response = self.http.send(next).await.map_err(AggregatorError::from_send)?;
            if !may_repeat || response.status() != StatusCode::NOT_FOUND {
                return Ok(response);
            }
            next = request();
            next.headers_mut().insert(header::CACHE_CONTROL, HeaderValue::from_static("no-cache"));
        }
    }
}

/// Returns the `ETag` without its quotes and weakness prefix. Walrus sends neither; proxies add both.
fn etag(headers: &HeaderMap) -> Option<&str> {
    Some(text(headers, &header::ETAG)?.trim_start_matches("W/").trim_matches('"'))
}

fn text<'a>(headers: &'a HeaderMap, name: &header::HeaderName) -> Option<&'a str> {
    headers.get(name)?.to_str().ok()
}

#[cfg(test)]
mod tests;
