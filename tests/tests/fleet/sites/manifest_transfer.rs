//! The bytes that manifests put on the link between a region and the control plane.

use wcdn_proto::Span;
use wcdn_tests::{
    Fleet, region,
    relay::Relay,
    sites::{self, Deployer},
};

use super::{HOST, assert_serves};

const FILES: usize = 1_500;

/// Each path has this many random bytes, in hexadecimal.
const RANDOM_BYTES: usize = 96;

/// The size below which no compression can shrink the manifest. Uncompressed, it is more than twice as large.
const MIN_MANIFEST_BYTES: usize = FILES * RANDOM_BYTES;

fn random_path(number: usize) -> String {
    let hash = |part| blake3::hash(format!("{number} {part}").as_bytes()).to_string();
    format!("{}.txt", (0..RANDOM_BYTES / blake3::OUT_LEN).map(hash).collect::<String>())
}

#[tokio::test(flavor = "multi_thread")]
async fn a_region_downloads_a_manifest_once_compressed_and_not_again_when_unchanged() {
    let link = Relay::bind().await.unwrap();
    let fleet = Fleet::with(|topology| {
        sites::configure(topology);
        region::reading_through_each_other(topology);
        topology.regions = 1;
        topology.edge.control.start_grace = Span::millis(100);
        topology.control_ways = vec![link.address(); region::NODES];
    })
    .await;
    link.lead_to(fleet.cluster.control_plane().unwrap().grpc);
    region::know_each_other(&fleet).await;
    Box::pin(fleet.settle()).await;
    let deployer = Deployer { operator: fleet.operator() };
    deployer.create_site("blog").await;
    let paths: Vec<String> = (0..FILES).map(random_path).collect();
    let mut files = vec![("index.html", "page")];
    files.extend(paths.iter().map(|path| (path.as_str(), "text")));
    let last_path = format!("/{}", paths[FILES - 1]);
    let first = deployer.stage(sites::manifest("blog", &files), &files).await;

    let before = link.server_bytes();
    deployer.publish(&first).await;
    assert_serves(&fleet, HOST, &last_path, "text").await;
    let sent = link.server_bytes() - before;
    assert!((MIN_MANIFEST_BYTES..2 * MIN_MANIFEST_BYTES).contains(&sent), "{sent} bytes");

    let unchanged = deployer.stage(sites::manifest("blog", &files), &files).await;
    let before = link.server_bytes();
    deployer.publish(&unchanged).await;
    assert_serves(&fleet, HOST, &last_path, "text").await;
    deployer.roll_back("blog", &first.id).await;
    assert_serves(&fleet, HOST, &last_path, "text").await;
    let sent = link.server_bytes() - before;
    assert!(sent < MIN_MANIFEST_BYTES / 2, "{sent} bytes");
}
