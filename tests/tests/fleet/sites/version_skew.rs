//! Pages keep their assets while deploys and rollbacks reach the edges at different times.

use std::{
    cell::{Cell, RefCell},
    collections::BTreeSet,
    net::Ipv4Addr,
    time::Duration,
};

use futures_util::future::join_all;
use http::Method;
use rand::random_range;
use tokio::time::sleep;
use wcdn_dev::topology::REGIONS;
use wcdn_proto::{Span, pb::admin::v1::Deploy};
use wcdn_tests::{
    Fleet,
    client::{Client, Protocol},
    eventually,
    far::{Far, in_wan},
    sites::{self, Deployer, manifest},
    wan::Weather,
};

use super::HOST;

const CLIENTS: u8 = 200;
const LAGGING_EDGE: usize = 2;
const LAG: Duration = Duration::from_millis(400);

/// The edge whose confirmation of an announcement is held back, which lets the test choose when a switch happens.
const GATING_EDGE: usize = 1;

/// Returns the path and content of each asset of a build. As with a bundler, the name has a hash of the content.
fn assets(build: usize) -> [(String, String); 2] {
    ["js", "css"].map(|extension| {
        let content = format!("/* {extension} of build {build} */");
        let hash = blake3::hash(content.as_bytes()).to_hex();
        (format!("assets/index-{}.{extension}", &hash[..8]), content)
    })
}

/// Creates the deploy of a build, whose page contains the build number, without publishing it.
async fn stage(deployer: &Deployer, build: usize) -> Deploy {
    let (page, assets) = (build.to_string(), assets(build));
    let mut files = vec![("index.html", page.as_str()), ("_redirects", "/* /index.html 200\n")];
    files.extend(assets.iter().map(|(path, content)| (path.as_str(), content.as_str())));
    deployer.stage(manifest("blog", &files), &files).await
}

/// Stores the content of every build through one deploy that is never published, so later deploys upload nothing.
async fn store_all_builds(deployer: &Deployer, builds: usize) {
    let pages = (0..builds).map(|build| (format!("{build}.html"), build.to_string()));
    let contents: Vec<_> = pages.chain((0..builds).flat_map(assets)).collect();
    let mut files = vec![("index.html", "0")];
    files.extend(contents.iter().map(|(path, content)| (path.as_str(), content.as_str())));
    deployer.stage(manifest("blog", &files), &files).await;
}

struct Viewer<'a> {
    fleet: &'a Fleet,
    client: Client,
}

impl Viewer<'_> {
    async fn get(&self, edge: usize, path: &str) -> String {
        let url = self.fleet.edge(edge, &format!("/{path}"));
        let reply = self.client.request(Method::GET, &url).header("host", HOST).send().await;
        assert!(reply.status == 200 && reply.complete, "/{path} on edge {edge}: {reply:?}");
        String::from_utf8(reply.body.into()).unwrap()
    }

    /// Loads a client-side route, and returns the build number of the page.
    async fn load_page(&self, edge: usize) -> usize {
        self.get(edge, "account/settings").await.parse().unwrap()
    }

    async fn load_assets(&self, edge: usize, build: usize) {
        for (path, content) in assets(build) {
            assert_eq!(self.get(edge, &path).await, content, "/{path} on edge {edge}");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn no_page_loses_an_asset_across_deploys_and_rollbacks_with_a_lagging_edge() {
    // Two deploys, a rollback, and a deploy after the rollback.
    Box::pin(assert_no_asset_is_lost(4)).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn extended_no_page_loses_an_asset_across_twenty_deploys_and_rollbacks() {
    Box::pin(assert_no_asset_is_lost(20)).await;
}

async fn assert_no_asset_is_lost(switches: usize) {
    let far = Far::start(Weather::fine(), 1, |topology| {
        sites::configure(topology);
        topology.control.storing.quilt_delay = Span::millis(500);
        // Receipts must wait for a disconnected edge, even on a busy machine.
        topology.control.receipts.lease = Span::secs(30);
        topology.control.receipts.lost_after = Span::secs(60);
        // The client's pool keeps spare connections that it has never used. Unlike a browser, it does not retry a
        // request if the edge closes one of them at that moment.
        topology.edge.limits.first_byte_timeout = Span::secs(600);
    })
    .await;
    let fleet = &far.fleet;
    let deployer = Deployer { operator: fleet.operator() };
    fleet.settle().await;
    deployer.create_site("blog").await;
    store_all_builds(&deployer, switches).await;
    let mut deploys = vec![deployer.publish(&stage(&deployer, 0).await).await];

    let (is_done, builds_seen) = (Cell::new(false), RefCell::new(BTreeSet::new()));
    let browse = async |number: u8| {
        let client = Client::at(Ipv4Addr::new(127, 0, 1, number).into(), Protocol::Http1);
        let viewer = Viewer { fleet, client };
        while !is_done.get() {
            let build = viewer.load_page(usize::from(number) % 3).await;
            builds_seen.borrow_mut().insert(build);
            // The pause lets a switch happen between a page and its assets.
            sleep(Duration::from_millis(random_range(0..3_000))).await;
            viewer.load_assets(random_range(0..3), build).await;
        }
    };

    let viewer = Viewer { fleet, client: Client::default() };
    let operator = &deployer.operator;
    let state_dir = fleet.cluster.edges()[LAGGING_EDGE].node().config().node.state_dir.clone();
    let manifests = state_dir.unwrap().join("sites/manifests");
    let count_manifests = || {
        let files = std::fs::read_dir(&manifests).unwrap().flatten();
        files.filter(|file| file.path().extension().is_none()).count()
    };
    // Disconnects the lagging edge between the announcement, which follows position `before`, and the switch.
    let lag = async |before: u64, manifests: usize, previous: usize, build: usize| {
        eventually("the lagging edge confirms the announcement", async || {
            let (head, nodes) = (operator.head().await.seq, operator.nodes().await);
            let node = nodes.iter().find(|node| node.region == REGIONS[LAGGING_EDGE].0).unwrap();
            head > before && node.applied.is_some_and(|applied| applied.seq >= head)
        })
        .await;
        // A disconnected edge cannot load routes or manifests, so it must have them by now.
        eventually("it has loaded the manifests", async || count_manifests() >= manifests).await;
        viewer.load_assets(LAGGING_EDGE, build).await;
        far.cut_off(LAGGING_EDGE);
        far.wan.change(|weather| {
            let lagging = in_wan(LAGGING_EDGE);
            weather.cuts.retain(|&(from, to)| from == lagging || to == lagging);
        });
        far.way(GATING_EDGE).heal();
        eventually("the first edge switches", async || viewer.load_page(0).await == build).await;
        sleep(LAG).await;
        assert_eq!(viewer.load_page(LAGGING_EDGE).await, previous, "the edge lags");
        viewer.load_assets(LAGGING_EDGE, build).await;
        far.heal();
    };
    let switch = async {
        let mut previous = 0;
        for step in 1..=switches {
            let is_rollback = step % 3 == 0;
            let build = if is_rollback { deploys.len() - 3 } else { deploys.len() };
            if !is_rollback {
                deploys.push(stage(&deployer, build).await);
            }
            let change = async {
                if is_rollback {
                    deployer.roll_back("blog", &deploys[build].id).await
                } else {
                    deployer.publish(&deploys[build]).await
                }
            };
            let before = operator.head().await.seq;
            // Two fallback manifests, and that of a new deploy.
            let manifests = count_manifests() + 2 + usize::from(!is_rollback);
            far.cut_off(GATING_EDGE);
            tokio::join!(change, lag(before, manifests, previous, build));
            for edge in 0..3 {
                assert_eq!(viewer.load_page(edge).await, build, "edge {edge} after the receipt");
                viewer.load_assets(edge, previous).await;
            }
            previous = build;
        }
        is_done.set(true);
    };
    tokio::join!(switch, join_all((1..=CLIENTS).map(browse)));

    assert_eq!(builds_seen.borrow().len(), deploys.len(), "the clients load every build");
}
