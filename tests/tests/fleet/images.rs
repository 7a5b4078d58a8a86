//! Image resizing on edges.

#[path = "images/originals.rs"]
mod originals;
#[path = "images/overload.rs"]
mod overload;
#[path = "images/region.rs"]
mod region;
#[path = "images/serving.rs"]
mod serving;
#[path = "images/sources.rs"]
mod sources;

use bytes::Bytes;
use http::StatusCode;
use serde_json::{Value, json};
use wcdn_tests::{Fleet, client::Reply, uploader::Uploader};

/// A JPEG of 640 by 480 pixels.
pub(crate) const PHOTO: &[u8] = include_bytes!("../../../image/tests/images/photo.jpg");

/// An AVIF of 64 by 48 pixels.
const AVIF: &[u8] = include_bytes!("../../../image/tests/images/avif/420-limited.avif");

pub(crate) const JOBS: &str = "wcdn_image_jobs_total";

/// Creates the public vaults `plain` and `encrypted`, with resizing.
pub(crate) async fn create_vaults(fleet: &Fleet) -> Uploader {
    let rest = Uploader::of(fleet);
    for (name, is_encrypted) in [("plain", false), ("encrypted", true)] {
        let vault = json!({
            "name": name, "access": "public", "resizeImages": true, "strictImages": true,
            "serverSideEncryption": is_encrypted,
        });
        rest.has_vault(vault).await;
    }
    rest
}

/// Uploads a file, and returns its document once every edge knows that it is certified.
pub(crate) async fn store(fleet: &Fleet, vault: &str, name: &str, content: &[u8]) -> Value {
    let rest = Uploader::of(fleet);
    let id = rest.upload_to(vault, name, &Bytes::copy_from_slice(content)).await;
    let file = rest.sees(&id, "certified", 0).await;
    fleet.operator().barrier().await;
    file
}

/// Returns the width and height of a PNG response.
#[track_caller]
pub(crate) fn png_size(reply: &Reply) -> [u32; 2] {
    assert_eq!(reply.status, StatusCode::OK, "{reply:?}");
    assert_eq!(reply.header("content-type"), "image/png");
    [16, 20].map(|at| u32::from_be_bytes(reply.body[at..at + 4].try_into().unwrap()))
}
