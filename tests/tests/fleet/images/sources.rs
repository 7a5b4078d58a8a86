//! Resizing of split files, and of files that the edge does not verify.

use bytes::Bytes;
use wcdn_node::config::Mode;
use wcdn_proto::ByteSize;
use wcdn_tests::{Fleet, sites};

use super::{AVIF, JOBS, PHOTO, create_vaults, png_size, store};
use crate::uploads::id_of;

const PLAIN: &str = "/cdn/n/plain/a.jpg?width=64&format=png";
const ENCRYPTED: &str = "/cdn/n/encrypted/a.jpg?width=64&format=png";

/// Returns a JPEG whose pixels follow more than 1 MiB of comments.
fn padded_photo() -> Vec<u8> {
    let mut comment = vec![0xff_u8, 0xfe, 0xff, 0xff];
    comment.resize(2 + 0xffff, b' ');
    [&PHOTO[..2], &comment.repeat(17)[..], &PHOTO[2..]].concat()
}

#[tokio::test]
async fn a_variant_of_a_split_file_follows_a_purge_and_a_block_of_one_part() {
    let fleet = Fleet::single(|topology| {
        sites::configure(topology);
        topology.control.uploads.part_size = ByteSize::mib(1);
    })
    .await;
    create_vaults(&fleet).await;
    let photo = padded_photo();
    for (vault, path) in [("plain", PLAIN), ("encrypted", ENCRYPTED)] {
        store(&fleet, vault, "a.jpg", &photo).await;
        assert_eq!(png_size(&fleet.get(path).await), [64, 48]);
        assert_eq!(fleet.get(path).await.header("x-cache"), "HIT");
    }

    let last_part = id_of(fleet.encoding, &Bytes::from(photo).slice(1 << 20..)).to_string();
    fleet.operator().purge(&[last_part.as_str()]).await;
    assert_eq!(png_size(&fleet.get(PLAIN).await), [64, 48]);
    assert_eq!(fleet.metric(JOBS, "resized").await, 3.0);
    fleet.operator().block(&[last_part.as_str()]).await;
    assert_eq!(fleet.get(PLAIN).await.status, 451);
    fleet.stop().await;
}

#[tokio::test]
async fn without_verification_the_error_names_the_setting() {
    let fleet = Fleet::single(|topology| {
        sites::configure(topology);
        topology.edge.verify.mode = Mode::Off;
    })
    .await;
    create_vaults(&fleet).await;
    for vault in ["plain", "encrypted"] {
        store(&fleet, vault, "a.jpg", PHOTO).await;
    }
    let reply = fleet.get(PLAIN).await;
    assert_eq!(reply.status, 422, "{reply:?}");
    assert_eq!(reply.code(), "IMAGE_UNVERIFIED");
    assert!(String::from_utf8_lossy(&reply.body).contains("verify.mode"));
    assert_eq!(png_size(&fleet.get(ENCRYPTED).await), [64, 48]);

    store(&fleet, "plain", "a.avif", AVIF).await;
    assert_eq!(fleet.get("/cdn/n/plain/a.avif?width=64").await.code(), "IMAGE_UNVERIFIED");
    store(&fleet, "plain", "widget.js", b"start()").await;
    let original = fleet.get("/cdn/n/plain/widget.js?width=64").await;
    assert_eq!(original.header("x-image-warning"), "original; reason=unverified");
    fleet.stop().await;
}
