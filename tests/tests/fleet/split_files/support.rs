//! A fleet that splits files into small parts.

use bytes::Bytes;
use wcdn_dev::Topology;
use wcdn_proto::{BlobId, ByteSize};
use wcdn_tests::{Fleet, client::Reply, sites, uploader};

use crate::{support::account::Account, uploads::id_of};

/// The part size.
pub(super) const PART: usize = 1 << 20;

/// The URL path of the file that [`store`] uploads.
pub(super) const PATH: &str = "/cdn/n/films/a.bin";

pub(super) async fn start(change: impl FnOnce(&mut Topology)) -> (Fleet, Account) {
    let fleet = Box::pin(Fleet::single(|topology| {
        uploader::quick_retries(topology);
        sites::configure(topology);
        topology.control.uploads.part_size = ByteSize::mib(1);
        change(topology);
    }))
    .await;
    let account = Account::new(&fleet, &fleet.cluster.control_plane().unwrap().key);
    (fleet, account)
}

/// Uploads a file to the vault "films", and waits until the edge serves it from Walrus.
pub(super) async fn store(fleet: &Fleet, account: &Account, content: &Bytes) {
    let id = account.rest.upload_to("films", "a.bin", content).await;
    account.rest.sees(&id, "certified", 1).await;
    fleet.operator().barrier().await;
}

/// Returns the blob IDs of an unencrypted file's parts.
pub(super) fn part_ids(fleet: &Fleet, content: &Bytes) -> Vec<BlobId> {
    content.chunks(PART).map(|part| id_of(fleet.encoding, &content.slice_ref(part))).collect()
}

#[track_caller]
pub(super) fn assert_body(reply: &Reply, expected: &[u8]) {
    let Reply { status, headers, body, complete, .. } = reply;
    let is_right = status.is_success() && *complete && body[..] == *expected;
    assert!(is_right, "{status}, {} of {} bytes, {headers:?}", body.len(), expected.len());
}
