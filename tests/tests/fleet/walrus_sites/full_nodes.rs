//! Failover between full nodes, and their protection from requests for unknown names.

use std::time::Duration;

use futures_util::{FutureExt as _, StreamExt as _, stream};
use http::StatusCode;
use tokio::time::{Instant, sleep};
use tonic::Code;
use wcdn_dev::standin::{
    full_node::{FullNodeFaults, Method},
    sites::examples::PAGES,
};
use wcdn_tests::{
    sites, timed,
    walrus_sites::{self, host},
};

use super::{
    DOCS_HOST, assert_serves, failing_with, full_node, object, one_page, wait_for_home_page,
};

#[tokio::test(flavor = "multi_thread")]
async fn timed_with_default_settings_an_update_appears_despite_thousands_of_unknown_names() {
    // The small size is still three times the full node's limit.
    let unknown_names: usize = timed::size(300, 2_000);
    let pause = Duration::from_millis(timed::size(50, 0));
    let (fleet, _) = sites::fleet(wcdn_dev::Topology::enable_walrus_sites).await;
    let (node, chain) = (full_node(&fleet, 0), &fleet.cluster.standin().unwrap().sites);
    chain.publish_examples().await.unwrap();
    assert_serves(&fleet, DOCS_HOST, "/", "A home\n").await;

    let (started, calls_before) = (Instant::now(), node.total_calls());
    let request_unknown = async |n: usize| {
        let mut id = [0x77; 32];
        id[24..].copy_from_slice(&(n as u64).to_be_bytes());
        let by_id = || host(wcdn_proto::ObjectId::from_bytes(id));
        let host = if n.is_multiple_of(2) { format!("unknown-{n}.wal.localhost") } else { by_id() };
        let reply = sites::get(&fleet, n % 3, &host, "/").await;
        assert!([404, 429, 503].contains(&reply.status.as_u16()), "{host}: {reply:?}");
    };
    stream::iter(0..unknown_names).for_each_concurrent(100, request_unknown).await;

    // The requests continue, so that they use up any budget that the update could share with them.
    chain.publish(PAGES, &one_page("updated")).await.unwrap();
    let published = Instant::now();
    let request_and_pause = |n: usize| request_unknown(n).then(move |()| sleep(pause));
    tokio::select! {
        () = wait_for_home_page(&fleet, DOCS_HOST, 200, "updated") => {}
        () = stream::iter(unknown_names..).for_each(request_and_pause) => unreachable!(),
    }
    timed::assert_within(published.elapsed(), Duration::from_secs(30));

    // A public full node allows 100 calls in 30 seconds.
    let (calls, elapsed) = (node.total_calls() - calls_before, started.elapsed());
    assert!(calls <= 100 * (elapsed.as_secs() / 30 + 1), "{calls} calls in {elapsed:?}");
    assert!(node.calls(Method::LookupName) > 1, "no unknown name reached the full node");
    assert_eq!(walrus_sites::list(&fleet.operator()).await.len(), 1);
}

#[tokio::test]
async fn the_second_full_node_takes_over_from_a_failing_one() {
    let faults = [
        // A proxy's 404 must not mean that the name or the site is missing.
        failing_with(StatusCode::NOT_FOUND),
        failing_with(StatusCode::TOO_MANY_REQUESTS),
        // A full node reports an expired name with the same code.
        FullNodeFaults { code: Some(Code::ResourceExhausted), ..FullNodeFaults::default() },
    ];
    // Each fault needs its own fleet, because a node that has failed is avoided afterwards.
    for fault in faults {
        let (fleet, chain) = walrus_sites::fleet(|topology| topology.full_nodes = 2).await;
        let field_reads = |node| full_node(&fleet, node).calls(Method::ListDynamicFields);
        assert_serves(&fleet, DOCS_HOST, "/", "A home\n").await;
        // Three edges share one read, which is repeated once after the settle time.
        assert!(matches!((field_reads(0), field_reads(1)), (1 | 2, 0)));

        full_node(&fleet, 0).set_faults(fault);
        chain.publish(object(1), &one_page("new")).await.unwrap();
        chain.register_name("new.sui", Some(object(1)));
        assert_serves(&fleet, "new.wal.localhost", "/", "new").await;
        chain.publish(PAGES, &one_page("updated")).await.unwrap();
        wait_for_home_page(&fleet, DOCS_HOST, 200, "updated").await;
        fleet.stop().await;
    }
}
