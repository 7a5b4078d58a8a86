//! Updates of a site: how soon they appear, and that viewers never see a partial or an older version.

use std::{
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering::SeqCst},
    },
    time::Duration,
};

use http::Method as HttpMethod;
use tokio::{task::JoinSet, time::sleep};
use tokio_util::sync::CancellationToken;
use wcdn_dev::standin::{
    full_node::{FullNodeFaults, Method},
    sites::{SiteDefinition, SiteFile},
};
use wcdn_proto::{ObjectId, Span};
use wcdn_tests::{
    Fleet,
    client::Client,
    database::migrated_postgres,
    eventually,
    operator::Operator,
    sites,
    walrus_sites::{self, host, refresh},
};

use super::{assert_serves, full_node, object, one_page, text, wait_for_calls, wait_for_home_page};

const SITE: ObjectId = object(1);
const FILES: [&str; 6] = ["/index.html", "/a.js", "/b.css", "/c.txt", "/d.json", "/e.svg"];

/// A path that each release routes to a file that only this release has.
const ROUTED_PATH: &str = "/app/page";

/// Returns a site in which every body, every file's headers and the route depend on `number`.
fn release(number: u64) -> SiteDefinition {
    let file = |path: &str, label: &str| {
        SiteFile::new(path, format!("{label} of release {number}"))
            .with_header("x-release", number.to_string())
    };
    let entry = format!("/entry-{number}.html");
    let site = SiteDefinition::new("releases").with_file(file(&entry, ROUTED_PATH));
    FILES
        .iter()
        .fold(site.with_route("/app/*", entry), |site, path| site.with_file(file(path, path)))
}

/// Clients that request the site continuously, and check every response.
struct Viewers {
    tasks: JoinSet<()>,
    stop: CancellationToken,
    /// The release in each client's latest response.
    seen: Vec<Arc<AtomicU64>>,
}

impl Viewers {
    fn start(fleet: &Fleet, clients: usize, pause: Duration) -> Self {
        let (mut tasks, stop) = (JoinSet::new(), CancellationToken::new());
        let edges = fleet.cluster.edges().iter().map(|edge| (edge.url.clone(), Arc::default()));
        let edges: Vec<(String, Arc<AtomicU64>)> = edges.collect();
        let seen: Vec<Arc<AtomicU64>> = (0..clients).map(|_| Arc::default()).collect();
        for (n, seen) in seen.iter().enumerate() {
            let (url, newest) = edges[n % edges.len()].clone();
            let viewing = view(url, n, pause, newest, Arc::clone(seen));
            let viewing = stop.clone().run_until_cancelled_owned(viewing);
            tasks.spawn(async { viewing.await.unwrap_or_default() });
        }
        Self { tasks, stop, seen }
    }

    /// Waits until every client has received another response, and that response is from release `number`.
    async fn wait_for(&mut self, number: u64) {
        self.seen.iter().for_each(|seen| seen.store(0, SeqCst));
        let (what, seen) = (format!("all clients get release {number}"), &self.seen);
        let is_seen = async || seen.iter().all(|seen| seen.load(SeqCst) == number);
        tokio::select! {
            () = eventually(&what, is_seen) => {}
            failure = self.tasks.join_next() => panic!("before {what}: {failure:?}"),
        }
    }

    async fn finish(self) {
        self.stop.cancel();
        self.tasks.join_all().await;
    }
}

/// Requests all paths in turn, forever. `newest` is the highest release in any finished response of this edge.
async fn view(
    edge_url: String,
    first: usize,
    pause: Duration,
    newest: Arc<AtomicU64>,
    seen: Arc<AtomicU64>,
) {
    let (client, host) = (Client::default(), host(SITE));
    for path in FILES.into_iter().chain([ROUTED_PATH]).cycle().skip(first) {
        let at_least = newest.load(SeqCst);
        let request = client.request(HttpMethod::GET, &format!("{edge_url}{path}"));
        let reply = request.header("host", &host).send().await;
        assert_eq!(reply.status, 200, "{path} after release {at_least}: {reply:?}");
        let number: u64 = reply.header("x-release").parse().unwrap();
        assert_eq!(text(&reply), format!("{path} of release {number}"));
        assert!(number >= at_least, "{edge_url}{path} went from release {at_least} to {number}");
        newest.fetch_max(number, SeqCst);
        seen.store(number, SeqCst);
        sleep(pause).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn clients_never_get_a_mixed_partial_or_older_version() {
    // Without a pause, even a few clients would keep a core busy during every settle time.
    Box::pin(assert_versions_are_whole_and_in_order(6, Duration::from_millis(50))).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn extended_two_hundred_clients_never_get_a_mixed_partial_or_older_version() {
    Box::pin(assert_versions_are_whole_and_in_order(200, Duration::ZERO)).await;
}

async fn assert_versions_are_whole_and_in_order(clients: usize, pause: Duration) {
    let (fleet, chain) = walrus_sites::fleet(|topology| {
        topology.control.walrus_sites.settle_time = Span::secs(2);
        // All clients have the same address.
        topology.edge.limits.misses_per_client = 0;
    })
    .await;
    let (node, operator) = (full_node(&fleet, 0), fleet.operator());
    let snapshot = || fleet.cluster.standin().unwrap().chain.snapshot();
    let small_pages = FullNodeFaults { max_page_size: Some(3), ..FullNodeFaults::default() };
    node.set_faults(small_pages.clone());
    chain.publish(SITE, &release(1)).await.unwrap();
    let mut viewers = Viewers::start(&fleet, clients, pause);
    viewers.wait_for(1).await;

    // One transaction, and a refresh.
    chain.publish(SITE, &release(2)).await.unwrap();
    refresh(&operator, SITE).await;
    assert_serves(&fleet, &host(SITE), "/a.js", "/a.js of release 2").await;
    viewers.wait_for(2).await;

    // Several transactions, with a poll after each, while files are missing on the chain.
    let mut update = chain.stage(SITE, &release(3)).await.unwrap();
    while !update.is_done() {
        update.commit(5);
        wait_for_calls(node, Method::BatchGetObjects, 1).await;
    }
    viewers.wait_for(3).await;

    // A transaction between two pages of one read.
    let outdated = snapshot();
    let mut update = chain.stage(SITE, &release(4)).await.unwrap();
    node.after_next_field_page(move || {
        update.commit_all();
    });
    chain.touch(SITE);
    viewers.wait_for(4).await;

    // A replica that is still at the previous release.
    node.set_faults(FullNodeFaults { lagging_at: Some(outdated), ..small_pages.clone() });
    wait_for_calls(node, Method::BatchGetObjects, 3).await;
    viewers.wait_for(4).await;
    node.set_faults(small_pages);
    let version = chain.publish(SITE, &release(5)).await.unwrap();
    viewers.wait_for(5).await;

    viewers.finish().await;
    assert_eq!(walrus_sites::list(&operator).await[0].version, version);
}

#[tokio::test]
async fn a_lagging_full_node_cannot_revert_or_delete_a_site() {
    let (fleet, chain) = walrus_sites::fleet(|it| it.regions = 1).await;
    let (node, operator) = (full_node(&fleet, 0), fleet.operator());
    let snapshot = || fleet.cluster.standin().unwrap().chain.snapshot();
    let before_creation = snapshot();
    chain.publish(SITE, &one_page("one")).await.unwrap();
    chain.register_name("blog.sui", Some(SITE));
    let before_update = snapshot();
    let version = chain.publish(SITE, &one_page("two")).await.unwrap();
    assert_serves(&fleet, "blog.wal.localhost", "/", "two").await;
    for old in [before_update, before_creation] {
        node.set_faults(FullNodeFaults { lagging_at: Some(old), ..FullNodeFaults::default() });
        wait_for_calls(node, Method::BatchGetObjects, 4).await;
        operator.barrier().await;
        assert_serves(&fleet, "blog.wal.localhost", "/", "two").await;
        assert_eq!(walrus_sites::list(&operator).await[0].version, version);
    }
}

#[tokio::test]
async fn a_refresh_that_reads_a_trailing_field_index_is_corrected_by_polling() {
    let (fleet, chain) = walrus_sites::fleet(|it| it.regions = 1).await;
    let simulator = fleet.cluster.standin().unwrap();
    chain.publish(SITE, &one_page("one")).await.unwrap();
    let field_index_at = Some(simulator.chain.snapshot());
    chain.publish(SITE, &one_page("two")).await.unwrap();
    // The first read gets the new version with the old files.
    let node = Arc::clone(&simulator.full_node);
    node.set_faults(FullNodeFaults { field_index_at, ..FullNodeFaults::default() });
    simulator.full_node.after_next_field_page(move || node.set_faults(FullNodeFaults::default()));
    refresh(&fleet.operator(), SITE).await;
    wait_for_home_page(&fleet, &host(SITE), 200, "two").await;
}

#[tokio::test]
async fn an_update_appears_as_soon_as_a_refresh_returns_and_hits_make_no_chain_call() {
    let (fleet, chain) = walrus_sites::fleet(walrus_sites::disable_polling).await;
    let (node, hosts) = (full_node(&fleet, 0), [host(SITE), "blog.wal.localhost".to_owned()]);
    let first = one_page("one").with_file(SiteFile::new("/old.txt", "old"));
    chain.publish(SITE, &first).await.unwrap();
    chain.register_name("blog.sui", Some(SITE));
    for host in &hosts {
        assert_serves(&fleet, host, "/", "one").await;
    }

    // Health checks and the expiry check call the full node on their own schedule, but not for every request.
    let site_reads = || node.calls(Method::LookupName) + node.calls(Method::ListDynamicFields);
    let (reads_before, calls_before) = (site_reads(), node.total_calls());
    let version = chain.publish(SITE, &one_page("two")).await.unwrap();
    for host in hosts.iter().cycle().take(100) {
        assert_serves(&fleet, host, "/", "one").await;
    }
    assert_eq!(sites::get(&fleet, 0, &hosts[0], "/missing").await.status, 404);
    assert_eq!(site_reads(), reads_before);
    let calls = node.total_calls() - calls_before;
    assert!(calls < 10, "{calls} calls during 300 hits");

    assert_eq!(refresh(&fleet.operator(), "blog.sui").await.version, version);
    for host in &hosts {
        assert_serves(&fleet, host, "/", "two").await;
        assert_eq!(sites::get(&fleet, 0, host, "/old.txt").await.status, 404);
    }
}

#[tokio::test]
async fn two_control_planes_share_sites_and_one_continues_polling_alone() {
    let database = migrated_postgres().await;
    let (mut fleet, chain) = walrus_sites::fleet(|topology| {
        topology.control_planes = 2;
        topology.control.store.url = Some(database.parse().unwrap());
    })
    .await;
    let operators = fleet.cluster.control_planes().map(|it| Operator::new(it.grpc, &it.key));
    let (operators, host): (Vec<_>, _) = (operators.collect(), host(SITE));
    chain.publish(SITE, &one_page("first")).await.unwrap();
    assert_serves(&fleet, &host, "/", "first").await;
    for (operator, content) in operators.iter().zip(["second", "third"]) {
        let version = chain.publish(SITE, &one_page(content)).await.unwrap();
        refresh(operator, SITE).await;
        assert_serves(&fleet, &host, "/", content).await;
        for operator in &operators {
            let listed = walrus_sites::list(operator).await;
            assert_eq!(listed.iter().map(|site| site.version).collect::<Vec<_>>(), [version]);
        }
    }

    fleet.cluster.stop_control_plane_at(0).await;
    chain.publish(SITE, &one_page("fourth")).await.unwrap();
    wait_for_home_page(&fleet, &host, 200, "fourth").await;
    fleet.stop().await;
}
