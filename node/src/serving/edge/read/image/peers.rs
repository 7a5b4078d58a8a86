//! Both sides of a request to an image's owner. Peers use TLS, and content keys never pass between them.

use std::{num::NonZeroU32, sync::Arc};

use bytes::Bytes;
use futures_util::future::BoxFuture;
use prost::Message as _;
use tokio::time::timeout;
use wcdn_daemon::fair::OwnerKey;
use wcdn_resize::{DECODER_VERSION, Fit, PIPELINE_VERSION};
use wcdn_types::{
    ContentId, Name, NameKey, Position,
    image::{ImageFit, ImageOptions},
    pb::edge::v1::FindNamesRequest,
};

use super::{compute, original::load_timeout};
use crate::{
    edge::{
        authorize,
        context::Edge,
        error::ServeError,
        images::{store::FileVariant, variant::Variant},
    },
    entry::{Entry, budget::Reservation, cost},
    names::{DecryptionKey, FileVersion, NameCacheView},
    peer::images::{ImageFrame, ImageProvider, ImageRequest, ImageResponse, Rejection},
};

/// An encoded response, which counts against the cache's memory until it is sent.
struct EncodedResponse {
    bytes: Vec<u8>,
    _memory: Reservation,
}

impl AsRef<[u8]> for EncodedResponse {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}

impl ImageProvider for Edge {
    fn respond_with_image(
        self: Arc<Self>,
        request: ImageRequest,
    ) -> BoxFuture<'static, Option<Bytes>> {
        Box::pin(respond(self, request))
    }
}

/// Requests a variant from its owner, if that is another edge. Caches the variant or its rejection.
pub(super) async fn request(edge: &Edge, image: &FileVariant, vault: String) -> Option<Arc<Entry>> {
    let images = &edge.images;
    let file = &image.file;
    let peers = images.peers.as_ref().filter(|_| image.key.is_none() || images.shares_decrypted)?;
    // The upload's ID keeps the owner the same across certification.
    let owner =
        peers.image_owner(file.upload().map_or(file.content, |it| ContentId::Blob(it.id)))?;
    let request = ImageRequest {
        file: Some(Box::new(file.to_wire(NameKey::of_version(&file.id, file.version)))),
        vault,
        owner: image.owner.0,
        ..request_for(image.variant)
    };
    let queue_timeout = images.config.queue_timeout.duration();
    let _slot = timeout(queue_timeout, images.peer_slots.acquire(image.owner)).await.ok()?;
    let known = edge.log.positions.known();
    // Pings detect a dead peer much sooner.
    let max_wait = queue_timeout + load_timeout(edge) + images.config.timeout.duration();
    let reading =
        Box::pin(owner.read_image(&request, |bytes| edge.cache.reserve_by_size(cost(bytes))));
    let (response, memory) = timeout(max_wait, reading).await.ok()??;
    // A token from the future would survive purges.
    let token = known.min(Position { epoch: response.token_epoch, seq: response.token_seq });
    if images.store.is_purged(file, token) {
        return None;
    }
    if let Some(rejection) = binding_rejection(&response) {
        images.store.reject(image, rejection, token);
        return None;
    }
    // Any other rejection has an empty body, including a kind that only a newer peer knows.
    if !wcdn_resize::is_supported(&response.body) {
        return None;
    }
    compute::cache(images, image, response.body, token, memory).await
}

/// Returns a peer's rejection, unless the peer is older and this edge may decode the file.
fn binding_rejection(response: &ImageResponse) -> Option<Rejection> {
    response.rejection.clone().filter(|_| response.decoder_version >= DECODER_VERSION)
}

async fn respond(edge: Arc<Edge>, request: ImageRequest) -> Option<Bytes> {
    let image = Box::pin(accept(&edge, request)).await?;
    let found = match compute::find_cached(&edge.images, &image).await {
        Some(found) => Some(found),
        None => compute::locally(&edge, &image).await.ok().flatten(),
    };
    let length = found.as_ref().map_or(0, |(entry, _)| entry.record().length);
    let memory = edge.cache.reserve_by_size(cost(length))?;
    let mut response = ImageResponse { decoder_version: DECODER_VERSION, ..Default::default() };
    let token = match found {
        Some((entry, _)) => {
            response.body = entry.slices().concat().into();
            entry.record().token
        }
        None => {
            response.rejection = Some(edge.images.store.rejection(&image.file, image.variant)?);
            edge.log.positions.known()
        }
    };
    response.token_epoch = token.epoch;
    response.token_seq = token.seq;
    Some(Bytes::from_owner(EncodedResponse { bytes: response.encode_to_vec(), _memory: memory }))
}

/// Returns the requested variant, if this edge may serve it and would compute the same image as the peer.
async fn accept(edge: &Edge, request: ImageRequest) -> Option<FileVariant> {
    let variant = requested_variant(&edge.images.config.widths, &request)?;
    let target = Name::from_wire(request.file.as_deref()?).ok()?.leads_to?;
    let file = Arc::new(FileVersion::from_target(&target)?);
    authorize::check_log_freshness(&edge.log).ok()?;
    for id in file.part_ids().map(ContentId::Blob).chain([file.content]) {
        authorize::check_not_blocked(&edge.log, &id).ok()?;
    }
    let key = match file.encryption {
        Some(_) => Some(content_key(edge, &file, request.vault).await?),
        None => None,
    };
    Some(FileVariant { file, key, owner: OwnerKey(request.owner), variant })
}

/// Returns a request with the fields that describe a variant.
fn request_for(variant: Variant) -> ImageRequest {
    let width = u32::from(variant.width);
    let frame = variant.frame().map(|frame| ImageFrame {
        width,
        height: frame.height,
        is_cover: frame.fit == Fit::Cover,
    });
    ImageRequest {
        width: if frame.is_some() { 0 } else { width },
        format: variant.format.into(),
        pipeline_version: PIPELINE_VERSION.into(),
        frame,
        ..ImageRequest::default()
    }
}

/// Returns the variant that a request describes, unless this edge would round it to another one.
fn requested_variant(widths: &[u32], request: &ImageRequest) -> Option<Variant> {
    let unframed = ImageFrame { width: request.width, height: 0, is_cover: false };
    let frame = request.frame.unwrap_or(unframed);
    let options = ImageOptions {
        width: NonZeroU32::new(frame.width),
        height: NonZeroU32::new(frame.height),
        fit: if frame.is_cover { ImageFit::Cover } else { ImageFit::Contain },
        format: None,
    };
    let variant = Variant::new(widths, &options, usize::try_from(request.format).ok()?)?;
    let own = request_for(variant);
    let is_same = own.width == request.width
        && own.frame == request.frame
        && own.pipeline_version == request.pipeline_version;
    is_same.then_some(variant)
}

/// Returns the key of an encrypted file from this edge's cache, or from a control plane.
async fn content_key(edge: &Edge, file: &FileVersion, vault: String) -> Option<Arc<DecryptionKey>> {
    let encryption = file.encryption.as_deref().filter(|_| edge.images.shares_decrypted)?;
    let mut view = NameCacheView::new(&edge.names);
    if let Some(key) = view.find_content_key(encryption).ok()? {
        return Some(key);
    }
    let content_keys = vec![encryption.key_id.clone()];
    let query = FindNamesRequest { vault, content_keys, ..FindNamesRequest::default() };
    let account = edge.viewers.clients.own_account();
    let charge = || edge.fills.charge_lookup(&account).map_err(|error| ServeError::from(&error));
    let response = Box::pin(edge.names.lookup(query, charge)).await.ok()?;
    view.add_response(response);
    view.find_content_key(encryption).ok()?
}

#[cfg(test)]
mod tests {
    use wcdn_types::image::ImageQuery;

    use super::*;

    const WIDTHS: [u32; 2] = [64, 256];

    #[test]
    fn an_older_peers_rejection_is_ignored() {
        for (decoder_version, is_binding) in [(0, false), (DECODER_VERSION, true)] {
            let rejection = Some(Rejection::PassThrough(()));
            let response = ImageResponse { rejection, decoder_version, ..Default::default() };
            assert_eq!(binding_rejection(&response).is_some(), is_binding);
        }
    }

    #[test]
    fn a_peer_computes_exactly_the_requested_variant_or_declines() {
        for query in [
            "width=64",
            "height=64",
            "width=60&height=60&fit=cover",
            "width=33&height=64&fit=cover",
        ] {
            let options = ImageQuery::parse(query).unwrap().options;
            let variant = Variant::new(&WIDTHS, &options, 3).unwrap();
            let request = request_for(variant);
            assert_eq!(requested_variant(&WIDTHS, &request), Some(variant), "{query}");
            assert_eq!(requested_variant(&[80, 256], &request), None, "{query}");
            // The previous version does not decode the frame, and accepts any configured width.
            assert_eq!(WIDTHS.contains(&request.width), variant.frame().is_none(), "{query}");
        }
    }
}
