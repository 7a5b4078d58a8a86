//! Responses to a peer that checks whether this edge keeps a warm blob.

use http::{Response, StatusCode};
use wcdn_types::BlobId;

use super::body::Body;
use crate::cache::{Cache, disk::Object};

/// Returns 200 if the whole blob is on disk and has a reservation, and otherwise 404.
pub(super) async fn confirm_copy(cache: &Cache, id: BlobId) -> Response<Body> {
    let is_kept = is_kept(cache, id).await;
    let mut response = Response::new(Body::empty());
    *response.status_mut() = if is_kept { StatusCode::OK } else { StatusCode::NOT_FOUND };
    response
}

async fn is_kept(cache: &Cache, id: BlobId) -> bool {
    let Some(disk) = cache.disk().filter(|_| cache.log().warm.is_reserved(&id)) else {
        return false;
    };
    let object = Object::blob(id);
    disk.describe(object).await.is_some_and(|stored| disk.contains(object, 0..stored.record.total))
}
