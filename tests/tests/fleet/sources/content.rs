//! The content of one cell, and the request for it.

use bytes::Bytes;
use http::Method;
use serde_json::Value;
use wcdn_proto::BlobId;
use wcdn_tests::{bytes, client::Reply, region};
use wcdn_walrus::quilt::{self, NewPatch};

use super::{
    network::{MAX_ENTRY_BYTES, Network, PART_BYTES, READER, VAULT},
    table::Kind,
};
use crate::uploads::id_of;

const SMALL_BYTES: usize = 9_000;

/// A size above 4 MiB that still fits in one cache entry.
const LARGE_QUILT_BYTES: usize = 4_300_000;

/// The requested bytes of a sliced blob. They span its third and fourth slices.
const RANGE: std::ops::Range<usize> = 3_000_000..3_400_000;

const QUILT_FILES: [&str; 2] = ["file", "filler"];

pub(super) struct Content {
    pub(super) kind: Kind,
    /// The blob, unless the content was uploaded to the vault.
    pub(super) unlisted_blob: Option<BlobId>,
    path: String,
    /// The response body. A listing is compared by its file names instead.
    body: Bytes,
}

impl Content {
    /// Stores new content in Walrus. No edge requests it.
    pub(super) async fn store(network: &Network, kind: Kind) -> Self {
        match kind {
            Kind::SmallBlob | Kind::SplitFile | Kind::Ipfs => Self::upload(network, kind).await,
            Kind::SlicedRange => {
                let blob = find_blob(network, kind, |seed| bytes(seed, MAX_ENTRY_BYTES + 50_000));
                let body = blob.slice(RANGE);
                let id = network.fleet.store(blob).await;
                Self { kind, unlisted_blob: Some(id), path: format!("/cdn/{id}"), body }
            }
            Kind::SmallQuiltFile | Kind::SmallQuiltListing => {
                Self::store_quilt(network, kind, SMALL_BYTES).await
            }
            Kind::LargeQuiltFile | Kind::LargeQuiltListing => {
                Self::store_quilt(network, kind, LARGE_QUILT_BYTES).await
            }
        }
    }

    /// Uploads a file, so that it has both a blob ID and a CID, and adds it to the IPFS gateways.
    async fn upload(network: &Network, kind: Kind) -> Self {
        let mut body = find_blob(network, kind, |seed| bytes(seed, SMALL_BYTES));
        if kind == Kind::SplitFile {
            let first_part = find_blob(network, kind, |seed| bytes(seed, PART_BYTES));
            body = [first_part, body].concat().into();
        }
        let name = format!("{kind:?}");
        let id = network.api.upload_to(VAULT, &name, &body).await;
        network.api.sees(&id, "certified", 1).await;
        let cid = network.fleet.ipfs().add_file(&body);
        let path = match kind {
            Kind::SplitFile => format!("/cdn/n/{VAULT}/{name}"),
            Kind::Ipfs => format!("/ipfs/{cid}"),
            _ => format!("/cdn/{}", id_of(network.fleet.encoding, &body)),
        };
        Self { kind, unlisted_blob: None, path, body }
    }

    async fn store_quilt(network: &Network, kind: Kind, filler_bytes: usize) -> Self {
        let body = bytes(1, SMALL_BYTES);
        let blob = find_blob(network, kind, |seed| {
            let contents = [body.clone(), bytes(seed, filler_bytes)];
            let files = QUILT_FILES.into_iter().zip(contents).map(|(name, data)| NewPatch {
                identifier: name.into(),
                tags: [].into(),
                data,
            });
            quilt::build(network.fleet.encoding, files.collect()).unwrap().blob
        });
        let id = network.fleet.store(blob).await;
        let path = match is_listing(kind) {
            true => format!("/v1/quilts/{id}/patches"),
            false => format!("/cdn/{id}/{}", QUILT_FILES[0]),
        };
        Self { kind, unlisted_blob: Some(id), path, body }
    }

    /// Reads the content through an edge, so that the edge's region caches it.
    pub(super) async fn load(&self, network: &Network, edge: usize) {
        let reply = self.request(network, edge).await;
        assert!(self.is_in(&reply), "{:?}: {}", self.kind, describe(&reply));
    }

    /// Sends the reading edge its first request, and returns a description of a wrong response.
    pub(super) async fn read_first(&self, network: &Network) -> Result<(), String> {
        let reply = self.request(network, READER).await;
        // A listing has no `X-Source`.
        let is_from_source =
            is_listing(self.kind) || reply.header("x-source") == network.source.header();
        match self.is_in(&reply) && is_from_source {
            true => Ok(()),
            false => Err(describe(&reply)),
        }
    }

    async fn request(&self, network: &Network, edge: usize) -> Reply {
        let fleet = &network.fleet;
        let mut request = fleet.client.request(Method::GET, &fleet.edge(edge, &self.path));
        if self.kind == Kind::SlicedRange {
            request = request.header("range", &format!("bytes={}-{}", RANGE.start, RANGE.end - 1));
        }
        request.send().await
    }

    fn is_in(&self, reply: &Reply) -> bool {
        if !reply.status.is_success() || !reply.complete {
            return false;
        }
        if !is_listing(self.kind) {
            return reply.body == self.body;
        }
        let files: Vec<Value> = serde_json::from_slice(&reply.body).unwrap();
        files.iter().map(|file| &file["identifier"]).eq(&QUILT_FILES)
    }
}

fn is_listing(kind: Kind) -> bool {
    matches!(kind, Kind::SmallQuiltListing | Kind::LargeQuiltListing)
}

/// Returns the first generated blob whose owners are in the order that the source needs.
fn find_blob(network: &Network, kind: Kind, generate: impl Fn(u64) -> Bytes) -> Bytes {
    let seeds = (1_000 * (kind as u64 + 1))..;
    let has_order =
        |blob: &Bytes| region::owners(&id_of(network.fleet.encoding, blob)) == network.ring_order();
    seeds.map(generate).find(has_order).unwrap()
}

fn describe(reply: &Reply) -> String {
    let Reply { status, body, complete, .. } = reply;
    let source = reply.header("x-source");
    match status.is_success() {
        true => format!("{status} from {source:?}, {} bytes, complete: {complete}", body.len()),
        false => format!("{status}, {}", String::from_utf8_lossy(body)),
    }
}
