//! Requests to peers for resized images. Each image has an owner in the region, which computes its variants for the others.

use std::{fmt::Debug, sync::Arc};

use bytes::Bytes;
use futures_util::future::BoxFuture;
use prost::{Message, Oneof};
use wcdn_resize::MAX_OUTPUT_BYTES;
use wcdn_types::{BlobId, ContentId, pb::event::v1::Name};

use super::{
    Peers,
    client::Peer,
    metadata::{IMAGE_PREFIX, encode_path},
    quilt_parts::read_body,
};
use crate::entry::{Key, Part, budget::Reservation};

/// A longer path could exceed the peer's limit for a request head.
const MAX_PATH_BYTES: usize = 24 << 10;

const MAX_RESPONSE_BYTES: u64 = MAX_OUTPUT_BYTES as u64 + 1_024;

/// A request for one variant. The sender has authorized its viewer.
#[derive(Message)]
pub(crate) struct ImageRequest {
    /// The source's version. The name's key is unused.
    #[prost(message, optional, boxed, tag = "1")]
    pub(crate) file: Option<Box<Name>>,
    /// The vault's ID, with which the peer looks up the key of an encrypted file.
    #[prost(string, tag = "2")]
    pub(crate) vault: String,
    /// The key of the tenant's fair share.
    #[prost(uint64, tag = "3")]
    pub(crate) owner: u64,
    /// 0 if `frame` is present. An older peer then declines, instead of ignoring the frame.
    #[prost(uint32, tag = "4")]
    pub(crate) width: u32,
    #[prost(uint32, tag = "5")]
    pub(crate) format: u32,
    #[prost(uint32, tag = "6")]
    pub(crate) pipeline_version: u32,
    #[prost(message, optional, tag = "7")]
    pub(crate) frame: Option<ImageFrame>,
}

/// The box of a variant that has a height.
#[derive(Clone, Copy, PartialEq, Message)]
pub(crate) struct ImageFrame {
    #[prost(uint32, tag = "1")]
    pub(crate) width: u32,
    #[prost(uint32, tag = "2")]
    pub(crate) height: u32,
    #[prost(bool, tag = "3")]
    pub(crate) is_cover: bool,
}

/// A variant, or the reason that there is none.
#[derive(Message)]
pub(crate) struct ImageResponse {
    #[prost(bytes = "bytes", tag = "1")]
    pub(crate) body: Bytes,
    #[prost(uint64, tag = "2")]
    pub(crate) token_epoch: u64,
    #[prost(uint64, tag = "3")]
    pub(crate) token_seq: u64,
    #[prost(oneof = "Rejection", tags = "4, 5, 6")]
    pub(crate) rejection: Option<Rejection>,
    /// The sender's [`wcdn_resize::DECODER_VERSION`].
    #[prost(uint32, tag = "7")]
    pub(crate) decoder_version: u32,
}

/// A reason for having no variant that a retry would not change. Messages are for viewers.
#[derive(Clone, Oneof)]
pub(crate) enum Rejection {
    /// The file has a format that the worker does not decode.
    #[prost(message, tag = "4")]
    PassThrough(()),
    #[prost(string, tag = "5")]
    Damaged(String),
    #[prost(string, tag = "6")]
    TooLarge(String),
}

/// The peer server's access to the edge's Read stage, which is in a higher layer.
pub(crate) trait ImageProvider: Debug + Send + Sync {
    /// Returns an encoded [`ImageResponse`], or `None` if the peer must compute the variant itself.
    fn respond_with_image(
        self: Arc<Self>,
        request: ImageRequest,
    ) -> BoxFuture<'static, Option<Bytes>>;
}

impl Peers {
    /// Returns the healthy peer that owns an image, or `None` if this edge does.
    pub(crate) fn image_owner(&self, content: ContentId) -> Option<Arc<Peer>> {
        let id = match content {
            ContentId::Blob(id) => id,
            // One quilt can hold a whole gallery, which should not queue at a single edge.
            ContentId::Patch(_) => BlobId::from_bytes(*blake3::hash(&content.to_vec()).as_bytes()),
        };
        self.route(&Key { id, part: Part::Whole }).into_iter().next()
    }
}

impl Peer {
    /// Requests a variant, without a timeout. `reserve` provides the memory for the response, and can decline.
    pub(crate) async fn read_image(
        &self,
        request: &ImageRequest,
        reserve: impl FnOnce(u64) -> Option<Reservation>,
    ) -> Option<(ImageResponse, Reservation)> {
        let path = encode_path(IMAGE_PREFIX, request);
        if path.len() > MAX_PATH_BYTES {
            return None;
        }
        let Some(response) = self.send_get(&path).await else {
            // Without an ejection, a dead peer would delay every new variant.
            self.suspected();
            return None;
        };
        if !response.status().is_success() {
            return None;
        }
        let (body, memory) = read_body(response, MAX_RESPONSE_BYTES, reserve).await?;
        self.served();
        Some((ImageResponse::decode(body).ok()?, memory))
    }
}
