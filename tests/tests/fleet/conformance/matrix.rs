//! Takes every row from upload to the disk cache, and sends every case in each state.

use std::{collections::BTreeMap, path::Path};

use anyhow::Result;
use futures_util::future::join_all;
use http::Method;
use wcdn_proto::{ByteSize, ContentId};
use wcdn_tests::{
    client::{Client, Reply},
    eventually, walrus_sites,
};

use super::{
    cases::{CASES, Case, Expected, HEADER_CASES},
    expect,
    network::Network,
    resources::{CDN_HOST, Kind, Property, ROWS, Resource, Row},
};
use crate::keep_warm::support::{disable_disk, enable_disk, enable_region_fills, keep_warm_in};

/// One row for each storage layout. The kind of URL does not affect which tier has the bytes.
const WARM_ROWS: [Row; 5] = [
    Row(Kind::Name, &[]),
    Row(Kind::Name, &[Property::Sliced]),
    Row(Kind::Name, &[Property::Batched, Property::Encrypted, Property::Compressed]),
    Row(Kind::SignedUrl, &[Property::Batched, Property::Encrypted]),
    Row(Kind::Site, &[Property::Batched, Property::Compressed]),
];

/// Where a file's bytes are when a request arrives.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum State {
    PendingCold,
    PendingInMemory,
    Cold,
    InMemory,
    OnDisk,
    /// On disk because the vault is kept warm, and not because of an earlier request.
    Warm,
    InOtherRegion,
}

#[tokio::test]
async fn every_url_follows_the_same_http_rules_in_every_state() {
    Box::pin(check_every_state(4)).await;
}

#[tokio::test]
async fn extended_every_url_passes_every_http_case_in_every_state() {
    Box::pin(check_every_state(1)).await;
}

async fn check_every_state(stride: usize) {
    let disk = tempfile::tempdir().unwrap();
    let network = Network::start(|topology| {
        walrus_sites::configure(topology);
        walrus_sites::disable_polling(topology);
        topology.ipfs = true;
    })
    .await;
    let mut matrix =
        Matrix { network, resources: Vec::new(), stride, failures: Failures::default() };

    matrix.network.set_publisher_down(true).await;
    matrix.add_rows(true).await;
    matrix.run_cold(State::PendingCold).await;
    matrix.run_in_memory(State::PendingInMemory).await;

    matrix.network.set_publisher_down(false).await;
    matrix.add_rows(false).await;
    matrix.wait_for_certification().await;
    matrix.run_cold(State::Cold).await;
    matrix.run_header_cases_on_a_cold_blob().await;
    matrix.network.purge_all().await;
    matrix.check_byte_range_route(State::Cold).await;
    matrix.check_byte_range_route(State::InMemory).await;

    matrix.restart_with_disk(disk.path()).await;
    matrix.run_in_memory(State::InMemory).await;
    matrix.run_on_disk(State::OnDisk, CASES, disk.path()).await;
    matrix.restart_with_disk(disk.path()).await;
    matrix.check_byte_range_route(State::OnDisk).await;
    assert!(matrix.failures.0.is_empty(), "some cells failed");
}

#[tokio::test]
async fn warm_files_and_files_from_another_region_follow_the_same_http_rules() {
    let disk = tempfile::tempdir().unwrap();
    let network = Network::start(|topology| {
        topology.regions = 2;
        enable_region_fills(topology);
        enable_disk(&mut topology.edge, disk.path());
    })
    .await;
    let resources = join_all(WARM_ROWS.map(|row| Box::pin(Resource::create(&network, row)))).await;
    let mut matrix = Matrix { network, resources, stride: 1, failures: Failures::default() };
    matrix.wait_for_certification().await;

    matrix.keep_warm_in("eu-west").await;
    matrix.run_in_other_region().await;

    let empty_disk = disk.path().join("empty");
    matrix.restart_with_disk(&empty_disk).await;
    matrix.keep_warm_in("us-west").await;
    // Each case costs a restart, and `OnDisk` runs all of them on this tier. These are GET, HEAD and a range.
    matrix.run_on_disk(State::Warm, &CASES[..3], &empty_disk).await;
    assert!(matrix.failures.0.is_empty(), "some cells failed");
}

struct Matrix {
    network: Network,
    resources: Vec<Resource>,
    /// Number of consecutive cases that are divided among the rows. With 1, every row gets every case.
    stride: usize,
    failures: Failures,
}

impl Matrix {
    async fn add_rows(&mut self, is_uploaded: bool) {
        let rows = ROWS.iter().filter(|row| row.is_uploaded() == is_uploaded);
        let created = rows.map(|row| Box::pin(Resource::create(&self.network, *row)));
        self.resources.extend(join_all(created).await);
    }

    /// Waits until every upload is on Walrus, and checks that it is stored as its row says.
    async fn wait_for_certification(&self) {
        for Resource { row, file, content, .. } in &self.resources {
            let Some(file) = file else { continue };
            let id: ContentId = self.network.certified(file).await.parse().unwrap();
            assert_eq!(matches!(id, ContentId::Patch(_)), row.has(Property::Batched), "{row:?}");
            let url = self.network.fleet.edge(0, &format!("/cdn/{id}"));
            let stored = self.network.fleet.client.range(&url, "bytes=0-31").await;
            let is_ciphertext = stored.body.starts_with(b"age-encryption.org/");
            assert_eq!(is_ciphertext, row.has(Property::Encrypted), "{row:?}");
            // The edge slices files above an eighth of its memory.
            let memory = self.network.fleet.cluster.edges()[0].node().config().cache.memory;
            let is_sliced = ByteSize::new(8 * content.len() as u64) > memory;
            assert_eq!(is_sliced, row.has(Property::Sliced), "{row:?}");
        }
    }

    async fn run_cold(&mut self, state: State) {
        for group in CASES.chunks(self.stride) {
            self.network.purge_all().await;
            for (resource, case) in self.resources.iter().zip(group.iter().cycle()) {
                self.failures.check(&self.network, state, resource, case).await;
            }
        }
    }

    /// Covers the ranges that the edge must interpret before it knows the length.
    async fn run_header_cases_on_a_cold_blob(&mut self) {
        let blob = self.resources.iter().find(|it| it.row.0 == Kind::Blob).unwrap();
        for case in HEADER_CASES {
            self.network.purge_all().await;
            self.failures.check(&self.network, State::Cold, blob, case).await;
            // A range miss caches the whole blob.
            if matches!(case.expected, Expected::Part(_)) {
                self.failures.check(&self.network, State::InMemory, blob, case).await;
            }
        }
    }

    /// Checks the aggregator's `/byte-range` route, which returns 200 and rejects a range past the end.
    async fn check_byte_range_route(&self, state: State) {
        let blob = self.resources.iter().find(|it| it.row.0 == Kind::AggregatorBlob).unwrap();
        let start = blob.content.len() - 20;
        let path =
            |length: u64| format!("{}/byte-range?start={start}&length={length}", blob.url.path);
        let reply = self.network.fleet.get(&path(20)).await;
        assert_eq!(reply.status, 200, "{state:?}");
        assert_eq!(reply.body, blob.content.slice(start..), "{state:?}");
        assert_eq!(reply.header("accept-ranges"), "none", "{state:?}");
        check_source(state, blob, &reply).unwrap();
        assert_eq!(self.network.fleet.get(&path(21)).await.status, 400, "{state:?}");
    }

    async fn run_in_memory(&mut self, state: State) {
        let http2 = Client::http2();
        let stride = self.stride;
        for (index, resource) in self.resources.iter().enumerate() {
            let network = &self.network;
            let row = resource.row;
            eventually(&format!("{row:?} is {state:?}"), async || {
                let reply = resource.url.get(network, &[("accept-encoding", "gzip")]).await;
                check_source(state, resource, &reply).is_ok()
            })
            .await;
            // Most header cases transfer the whole file.
            let header_cases = if row.has(Property::Sliced) { &[] } else { HEADER_CASES };
            for case in CASES.iter().chain(header_cases).skip(index % stride).step_by(stride) {
                self.failures.check(network, state, resource, case).await;
            }
            // HTTP/2 builds its headers and splits its bodies differently.
            if resource.url.host == CDN_HOST {
                self.network.http2 = Some(http2.clone());
                for case in CASES.iter().skip(index % stride).step_by(stride) {
                    self.failures.check(&self.network, state, resource, case).await;
                }
                self.network.http2 = None;
            }
        }
    }

    async fn run_on_disk(&mut self, state: State, cases: &[Case], directory: &Path) {
        for group in cases.chunks(self.stride) {
            // A disk hit can move the file to memory.
            self.restart_with_disk(directory).await;
            self.check_without_origins(state, group).await;
        }
    }

    async fn run_in_other_region(&mut self) {
        for group in CASES.chunks(self.stride) {
            // A purge would also invalidate the other region's copy, so the edge restarts without a disk.
            let fleet = &mut self.network.fleet;
            Box::pin(fleet.restart_edge(0, disable_disk)).await;
            self.network.barrier().await;
            self.check_without_origins(State::InOtherRegion, group).await;
        }
    }

    /// Sends one case of a group for every row, and checks that the edge has read nothing from an origin since it started.
    async fn check_without_origins(&mut self, state: State, group: &[Case]) {
        for (resource, case) in self.resources.iter().zip(group.iter().cycle()) {
            self.failures.check(&self.network, state, resource, case).await;
        }
        let fetched = self.network.fleet.metric("wcdn_origin_bytes_total", "").await;
        if fetched > 0.0 {
            for case in group {
                self.failures.add(format!("{state:?}: origins sent {fetched} bytes"), case);
            }
        }
    }

    async fn keep_warm_in(&self, region: &str) {
        let rest = &self.network.rest;
        for resource in &self.resources {
            let file = rest.file(resource.file.as_ref().unwrap()).await;
            keep_warm_in(rest, file["vaultId"].as_str().unwrap(), region).await;
        }
    }

    /// Restarts the edge, which flushes its disk writes and empties its memory.
    async fn restart_with_disk(&mut self, directory: &Path) {
        let fleet = &mut self.network.fleet;
        Box::pin(fleet.restart_edge(0, |config| {
            config.cache.disk.path = directory.to_owned();
            config.cache.disk.size = ByteSize::mib(64);
        }))
        .await;
        let is_ready = async || fleet.metric("wcdn_disk_state", "ready").await == 1.0;
        eventually("the disk is ready", is_ready).await;
        self.network.barrier().await;
    }
}

/// Checks that a response with a body came from the tier that the state names.
fn check_source(state: State, resource: &Resource, reply: &Reply) -> Result<()> {
    let row = resource.row;
    let (source, result) = match state {
        State::PendingCold => ("control-plane", "MISS"),
        State::Cold if row.0 == Kind::Ipfs => ("ipfs", "MISS"),
        State::Cold => ("walrus", "MISS"),
        // An edge with a disk streams a large file of a quilt from there.
        State::InMemory if row.has(Property::Batched) && row.has(Property::Sliced) => {
            ("disk", "HIT")
        }
        State::PendingInMemory | State::InMemory => ("memory", "HIT"),
        State::OnDisk | State::Warm => ("disk", "HIT"),
        State::InOtherRegion => ("region", "MISS"),
    };
    expect::header(reply, "x-source", source)?;
    expect::header(reply, "x-cache", result)
}

/// The failed cases, by row, state and error. They are printed on drop, so that a later panic does not hide them.
#[derive(Default)]
struct Failures(BTreeMap<String, Vec<String>>);

impl Failures {
    async fn check(&mut self, network: &Network, state: State, resource: &Resource, case: &Case) {
        let reply = case.send(network, resource).await;
        let mut results = vec![expect::representation(case, resource, &reply)];
        if reply.status.is_success() || reply.status == 304 {
            results.push(expect::etag(resource, &reply));
            results.push(expect::date(resource, &reply));
        }
        if reply.status.is_success() && case.method == Method::GET {
            results.push(check_source(state, resource, &reply));
        }
        for error in results.into_iter().filter_map(Result::err) {
            self.add(format!("{:?} {state:?} {:?}: {error}", resource.row, reply.version), case);
        }
    }

    fn add(&mut self, failure: String, case: &Case) {
        self.0.entry(failure).or_default().push(format!("{} {:?}", case.method, case.headers));
    }
}

impl Drop for Failures {
    fn drop(&mut self) {
        for (failure, cases) in &self.0 {
            eprintln!("{failure}\n    {}", cases.join("\n    "));
        }
    }
}
