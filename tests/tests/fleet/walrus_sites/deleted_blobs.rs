//! Missing blobs: those that an update deleted, and those that have expired.

use futures_util::future::join_all;
use http::StatusCode;
use wcdn_dev::{
    Topology,
    standin::{
        full_node::Method,
        sites::{SiteDefinition, SiteFile, Sites},
    },
};
use wcdn_proto::{ObjectId, Span};
use wcdn_tests::{
    Fleet, sites,
    walrus_sites::{self, host},
};

use super::{
    assert_error_page, assert_serves, failing_with, full_node, lagging_by, object, one_page,
};

const SITE: ObjectId = object(1);
const EXPIRED: &str = "must publish it again";
const UNKNOWN: &str = "latest version";

/// Starts a fleet that finds updates only through requests for missing blobs.
async fn fleet_without_polling(change: impl FnOnce(&mut Topology)) -> (Fleet, Sites) {
    walrus_sites::fleet(|topology| {
        topology.control.walrus_sites.poll_interval = Span::secs(3_600);
        change(topology);
    })
    .await
}

/// Makes every edge load a site's manifest, but none of its files.
async fn load(fleet: &Fleet, id: ObjectId) {
    assert_error_page(fleet, &host(id), "/unknown", 404, "no file at this path").await;
}

fn with_expired_files(count: usize) -> SiteDefinition {
    let file = |n| SiteFile::new(format!("/{n}"), format!("expired {n}")).with_missing_blob();
    SiteDefinition { files: (0..count).map(file).collect(), ..SiteDefinition::new("expired") }
}

#[tokio::test]
async fn a_file_whose_blob_an_update_deleted_is_served_from_the_new_version() {
    let (fleet, chain) = fleet_without_polling(|_| {}).await;
    let forms = [(object(1), true, &[][..]), (object(2), false, &[0, 500, 1_000][..])];
    for (id, uses_quilts, lags_ms) in forms {
        let site = |content| SiteDefinition { uses_quilts, ..one_page(content) };
        chain.publish(id, &site("one")).await.unwrap();
        load(&fleet, id).await;
        full_node(&fleet, 0).set_faults(lagging_by(lags_ms));
        chain.publish(id, &site("two")).await.unwrap();
        assert_serves(&fleet, &host(id), "/", "two").await;
    }
}

#[tokio::test]
async fn a_file_that_an_update_removed_follows_the_rules_of_the_new_version() {
    let (fleet, chain) = fleet_without_polling(|_| {}).await;
    chain
        .publish(SITE, &SiteDefinition::new("old").with_file(SiteFile::new("/old", "old")))
        .await
        .unwrap();
    load(&fleet, SITE).await;
    chain.publish(SITE, &one_page("new").with_redirect("/old", "/", 301)).await.unwrap();
    assert_eq!(sites::get(&fleet, 0, &host(SITE), "/old").await.status, 301);
}

#[tokio::test]
async fn a_request_for_a_missing_blob_does_not_shorten_the_settle_time() {
    let (fleet, chain) = fleet_without_polling(|topology| {
        topology.control.walrus_sites.settle_time = Span::secs(30);
        topology.edge.fetch.first_byte_timeout = Span::secs(3);
    })
    .await;
    let version = chain.publish(SITE, &with_expired_files(2)).await.unwrap();
    load(&fleet, SITE).await;
    chain.stage(SITE, &one_page("new")).await.unwrap().commit(1);
    assert_error_page(&fleet, &host(SITE), "/1", 503, UNKNOWN).await;
    assert_eq!(walrus_sites::list(&fleet.operator()).await[0].version, version);
}

#[tokio::test]
async fn requests_for_expired_files_share_chain_calls_and_then_need_none() {
    const FILES: usize = 20;
    let (fleet, chain) =
        fleet_without_polling(|topology| topology.edge.limits.misses_per_client = 0).await;
    let (node, host) = (full_node(&fleet, 0), host(SITE));
    chain.publish(SITE, &with_expired_files(FILES)).await.unwrap();
    load(&fleet, SITE).await;
    let request = async |n| assert_error_page(&fleet, &host, &format!("/{n}"), 404, EXPIRED).await;
    let calls_before = node.calls(Method::BatchGetObjects);
    join_all((0..FILES).map(request)).await;
    let calls = node.calls(Method::BatchGetObjects) - calls_before;
    assert!(calls < FILES as u64, "{calls} calls for {FILES} files on three edges");

    node.set_faults(failing_with(StatusCode::BAD_GATEWAY));
    join_all((0..FILES).map(request)).await;
}

#[tokio::test]
async fn a_missing_blob_is_not_reported_as_expired_while_the_version_cannot_be_checked() {
    let (mut fleet, chain) = fleet_without_polling(|_| {}).await;
    chain.publish(SITE, &with_expired_files(1)).await.unwrap();
    // A first request would load the site too, but its event could invalidate the edges' routes during the outage.
    walrus_sites::refresh(&fleet.operator(), SITE).await;
    load(&fleet, SITE).await;
    full_node(&fleet, 0).set_faults(failing_with(StatusCode::BAD_GATEWAY));
    assert_error_page(&fleet, &host(SITE), "/0", 503, UNKNOWN).await;
    fleet.cluster.stop_control_plane().await;
    assert_error_page(&fleet, &host(SITE), "/0", 503, UNKNOWN).await;
}
