//! A full node that is a load balancer in front of replicas that lag.

use wcdn_dev::standin::{
    full_node::FullNodeFaults,
    sites::{SiteDefinition, SiteFile},
};
use wcdn_proto::ObjectId;
use wcdn_tests::{
    sites,
    walrus_sites::{self, host, refresh},
};

use super::{assert_serves, full_node, lagging_by, object, one_page, wait_for_home_page};

const SITE: ObjectId = object(1);
const FIVE_MINUTES_MS: u64 = 300_000;

/// Returns a site in which the header `x-release` of every file is `number`. All files share one blob.
fn release(number: u32, files: usize) -> SiteDefinition {
    let file =
        |n| SiteFile::new(format!("/{n}"), "file").with_header("x-release", number.to_string());
    SiteDefinition {
        files: (0..files).map(file).collect(),
        ..SiteDefinition::new("site").with_plain_blobs()
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_large_site_loads_on_its_first_request_from_replicas_a_second_apart() {
    let (fleet, chain) = walrus_sites::fleet(walrus_sites::disable_polling).await;
    chain.publish(SITE, &release(1, 5_000)).await.unwrap();
    chain.register_name("large.sui", Some(SITE));
    full_node(&fleet, 0).set_faults(lagging_by(&[0, 500, 1_000]));
    // Only the first replica has this transaction, so the heights differ from the first call on.
    chain.create_object(object(2));
    assert_serves(&fleet, "large.wal.localhost", "/4999", "file").await;
    assert_eq!(walrus_sites::list(&fleet.operator()).await[0].files, 5_000);
}

#[tokio::test]
async fn a_refresh_stores_the_whole_latest_version_whichever_replica_responds() {
    const FILES: usize = 8;
    let (fleet, chain) = walrus_sites::fleet(|topology| {
        topology.regions = 1;
        walrus_sites::disable_polling(topology);
    })
    .await;
    let balancers: [&[u64]; 4] =
        [&[0, 500, 1_000], &[0, 2_000], &[0, FIVE_MINUTES_MS], &[250, 1_000, FIVE_MINUTES_MS, 500]];
    for (number, lags_ms) in (1..).zip(balancers) {
        let faults = FullNodeFaults { max_page_size: Some(2), ..lagging_by(lags_ms) };
        full_node(&fleet, 0).set_faults(faults);
        let version = chain.publish(SITE, &release(number, FILES)).await.unwrap();
        assert_eq!(refresh(&fleet.operator(), SITE).await.version, version, "{lags_ms:?}");
        for n in 0..FILES {
            let reply = sites::get(&fleet, 0, &host(SITE), &format!("/{n}")).await;
            assert_eq!(reply.header("x-release"), number.to_string(), "/{n} with {lags_ms:?}");
        }
    }
}

#[tokio::test]
async fn a_replica_that_is_minutes_behind_hides_no_site_name_or_update() {
    // The chain is still empty, so the lagging replicas are five minutes behind from the start.
    let (fleet, _) = sites::fleet(walrus_sites::configure).await;
    let chain = &fleet.cluster.standin().unwrap().sites;
    // This lookup shows the control plane the current height.
    assert_eq!(sites::get(&fleet, 0, "unknown.wal.localhost", "/").await.status, 404);
    full_node(&fleet, 0).set_faults(lagging_by(&[FIVE_MINUTES_MS, FIVE_MINUTES_MS, 0]));
    for n in 1..=3 {
        chain.publish(object(n), &one_page("one")).await.unwrap();
        chain.register_name(&format!("site-{n}.sui"), Some(object(n)));
        assert_serves(&fleet, &format!("site-{n}.wal.localhost"), "/", "one").await;
    }
    chain.publish(object(1), &one_page("two")).await.unwrap();
    wait_for_home_page(&fleet, "site-1.wal.localhost", 200, "two").await;
    chain.register_name("site-2.sui", Some(object(1)));
    wait_for_home_page(&fleet, "site-2.wal.localhost", 200, "two").await;
}
