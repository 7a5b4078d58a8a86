//! `/v1/quilts/{quilt}/patches`.

use std::sync::Arc;

use http::{HeaderValue, Response, header};
use wcdn_types::{BlobId, ContentId};

use super::resolver::{Loading, Resolution, Resolver};
use crate::{
    cache::payload::PayloadSource,
    edge::{
        authorize::{self, Addressing, Identity},
        body::Body,
        context::Edge,
        error::ServeError,
        reply::Reply,
        request::Request,
        response,
    },
    entry::quilt_index::CachedQuiltIndex,
};

/// A URL that lists the files of a quilt.
pub(super) struct QuiltListingUrl<'a> {
    edge: &'a Edge,
    request: &'a Request,
    quilt: BlobId,
    index: Option<Arc<CachedQuiltIndex>>,
}

impl<'a> QuiltListingUrl<'a> {
    pub(super) fn new(edge: &'a Edge, request: &'a Request, quilt: BlobId) -> Self {
        Self { edge, request, quilt, index: None }
    }
}

impl Resolver for QuiltListingUrl<'_> {
    fn resolve(&self) -> Result<Resolution, ServeError> {
        let identity = Identity::new(ContentId::Blob(self.quilt), Addressing::Id);
        let guard = authorize::content(self.edge, self.request, &identity)?;
        let Some(index) = &self.index else { return Ok(Resolution::Incomplete) };
        Ok(Resolution::generated(Reply { guard: Some(guard), ..listing(index).into() }))
    }

    fn named_content(&self) -> Option<ContentId> {
        Some(ContentId::Blob(self.quilt))
    }

    fn load(&mut self) -> Loading<'_> {
        Box::pin(async move {
            let Self { edge, request, quilt, .. } = *self;
            self.index = Some(edge.quilts.list(quilt, request.account(), edge.patience).await?);
            Ok(())
        })
    }
}

fn listing(index: &Arc<CachedQuiltIndex>) -> Response<Body> {
    let bytes = index.listing();
    let length = bytes.len() as u64;
    let payload = PayloadSource::Reserved(bytes, Arc::clone(index) as _);
    let mut response = Response::new(Body::new(payload, length));
    let json = HeaderValue::from_static("application/json");
    response.headers_mut().insert(header::CONTENT_TYPE, json);
    let nosniff = HeaderValue::from_static("nosniff");
    response.headers_mut().insert(header::X_CONTENT_TYPE_OPTIONS, nosniff);
    response::validators(response.headers_mut(), None, false);
    response
}
