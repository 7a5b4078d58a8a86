//! Responses to peers' requests for names, routes, manifests, quilt files, pending files and resized images. They are never
//! forwarded to another peer.

use std::sync::{Arc, Weak};

use bytes::Bytes;
use http::{Response, StatusCode};
use prost::Message as _;

use super::body::Body;
use crate::{
    hosting::Hosting,
    names::NameCache,
    peer::{images::ImageProvider, metadata::MetadataQuery},
    pending::PendingFiles,
    quilt::Quilts,
};

/// The state that is shared with peers.
#[derive(Debug)]
pub(crate) struct SharedMetadata {
    pub(crate) names: Arc<NameCache>,
    pub(crate) hosting: Arc<Hosting>,
    pub(crate) pending: Arc<PendingFiles>,
    pub(crate) quilts: Quilts,
    pub(crate) images: Weak<dyn ImageProvider>,
}

impl SharedMetadata {
    pub(super) async fn respond(&self, query: MetadataQuery) -> Response<Body> {
        let found = match query {
            MetadataQuery::Names(request) => {
                // This loads warm names into the cache, for a peer that has no index.
                Box::pin(self.names.lookup_warm(&request)).await;
                self.names.respond_to_peer(&request).map(|it| it.encode_to_vec().into())
            }
            MetadataQuery::Manifest(request) => {
                self.hosting.stored_manifest(&request.manifest).await.map(Into::into)
            }
            MetadataQuery::LoadManifests(request) => {
                Box::pin(self.hosting.load_for_peer(request)).await;
                Some(Bytes::new())
            }
            MetadataQuery::Pending(request) => self.pending.read_for_peer(request).await,
            MetadataQuery::CachedPending(request) => self.pending.cached_for_peer(&request),
            MetadataQuery::Image(request) => match self.images.upgrade() {
                Some(images) => images.respond_with_image(request).await,
                None => None,
            },
            MetadataQuery::QuiltPart(request) => {
                Box::pin(self.quilts.respond_to_peer(&request)).await
            }
        };
        let status = if found.is_some() { StatusCode::OK } else { StatusCode::NOT_FOUND };
        let mut response = Response::new(Body::from_bytes(found.unwrap_or_default()));
        *response.status_mut() = status;
        response
    }
}
