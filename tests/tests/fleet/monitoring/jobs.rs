//! The background jobs that need a Sui full node fail while it is down, and the status, the doctor and an alert name them.

#[path = "../../../../control-plane/tests/grpc/jobs/observer.rs"]
mod observer;

use http::StatusCode;
use tokio_util::sync::CancellationToken;
use tonic::{Request, transport::Channel};
use wcdn_control_plane::{
    Config, Listeners,
    config::{SuiFullNode, WalrusNetwork},
};
use wcdn_dev::standin::{
    chain::STAKING_OBJECT,
    full_node::FullNodeFaults,
    funds,
    sites::{self, SiteDefinition, SiteFile, examples::PAGES},
};
use wcdn_proto::pb::{
    admin::v1::{RefreshWalrusSitesRequest, walrus_site_service_client::WalrusSiteServiceClient},
    edge::v1::{CheckWalrusSiteRequest, hosting_service_client::HostingServiceClient},
};
use wcdn_tests::Fleet;

use self::observer::{FULL_NODE_JOBS, Observer};

#[tokio::test(flavor = "multi_thread")]
async fn jobs_are_named_while_their_full_node_is_down() {
    let fleet = Fleet::single(|_| {}).await;
    let simulator = fleet.cluster.standin().unwrap();
    let site = SiteDefinition::new("site").with_file(SiteFile::new("/index.html", "a".to_owned()));
    let version = simulator.sites.publish(PAGES, &site).await.unwrap();
    let full_node = &simulator.full_nodes[0];

    // The control plane of a fleet does not expose its job clock.
    let folder = tempfile::tempdir().unwrap();
    let mut config = Config::default();
    config.store.path = folder.path().join("control-plane.db");
    config.cluster.key_file = folder.path().join("cluster.key");
    config.cluster.signing_key_file = folder.path().join("signing.key");
    config.listen.grpc = ([127, 0, 0, 1], 0).into();
    config.listen.http = config.listen.grpc;
    config.listen.admin = config.listen.grpc;
    config.limits.drain_delay = "0s".parse().unwrap();
    config.health.allow_private = true;
    config.walrus.network = WalrusNetwork::Local;
    config.walrus.n_shards = fleet.encoding.n_shards();
    // Otherwise `read-committee` reads the epoch.
    config.walrus.proofs = false;
    config.walrus.full_node = Some(full_node.url().clone());
    config.walrus.staking_object = Some(STAKING_OBJECT);
    config.walrus.wal_coin_type = Some(funds::WAL_COIN_TYPE.to_owned());
    config.storing.wallets = vec![funds::WALLET_ADDRESS];
    config.walrus_sites.domain = "wal.test".into();
    config.walrus_sites.package = Some(sites::PACKAGE);
    let url = full_node.url().clone();
    config.walrus_sites.full_nodes =
        vec![SuiFullNode { url, headers_file: None, requests_per_second: 1_000 }];
    let shutdown = CancellationToken::new();
    let listeners = Listeners::bind(&config.listen).unwrap();
    let start = wcdn_control_plane::start(config.clone(), listeners, shutdown.clone());
    let plane = Box::pin(start).await.unwrap();
    let key = plane.first_key().unwrap().expose();
    let channel = Channel::from_shared(format!("http://{}", plane.grpc_addr())).unwrap();
    let channel = channel.connect_lazy();
    let mut refresh = Request::new(RefreshWalrusSitesRequest { site: PAGES.to_string() });
    refresh.metadata_mut().insert("x-api-key", key.parse().unwrap());
    WalrusSiteServiceClient::new(channel.clone()).refresh_walrus_sites(refresh).await.unwrap();

    let bearer = format!("Bearer {}", edge_token(&config));
    // An edge requests this check when it finds a site's blob missing.
    let check_version = async || {
        let object_id = PAGES.as_bytes().to_vec().into();
        let mut request = Request::new(CheckWalrusSiteRequest { object_id, version });
        request.metadata_mut().insert("authorization", bearer.parse().unwrap());
        HostingServiceClient::new(channel.clone()).check_walrus_site(request).await.unwrap();
    };
    for job in FULL_NODE_JOBS {
        let observer = Observer { plane: &plane, channel: channel.clone(), key, job };
        let work = async || {
            if job == "check-walrus-site-versions" {
                check_version().await;
            }
        };
        observer.expect_healthy(&work).await;
        let status = Some(StatusCode::SERVICE_UNAVAILABLE);
        full_node.set_faults(FullNodeFaults { status, ..FullNodeFaults::default() });
        observer.expect_failure("Sui", &work).await;
        observer.expect_reports("Sui").await;
        full_node.set_faults(FullNodeFaults::default());
        observer.expect_healthy(&work).await;
    }
    shutdown.cancel();
    plane.join().await;
}

fn edge_token(config: &Config) -> String {
    let digits = std::fs::read_to_string(&config.cluster.key_file).unwrap();
    let key = blake3::Hash::from_hex(digits.trim()).unwrap();
    let token = blake3::derive_key("wcdn 2026 edge session token", key.as_bytes());
    blake3::Hash::from_bytes(token).to_hex().to_string()
}
