//! The control plane's API behind an edge's TLS port, as `init --public-api` configures it.

use std::net::SocketAddr;

use http::Method;
use serde_json::json;
use wcdn_dev::ports;
use wcdn_tests::{
    Fleet, bytes,
    client::{Client, Protocol},
    tls::{Deployed, Issued},
    uploader::{Uploader, quick_retries},
};

#[tokio::test]
async fn uploads_work_over_tls_and_keep_the_client_address() {
    let fleet = Fleet::single(|topology| {
        quick_retries(topology);
        topology.control.proxy.trusted = vec!["127.0.0.2/32".parse().unwrap()];
        topology.control.proxy.protocol = true;
    })
    .await;
    let local = Uploader::of(&fleet);
    local.has_vault(json!({"name": "photos"})).await;
    let settings =
        json!({"name": "app", "scopes": ["*"], "networks": ["127.0.0.1/32"], "allTenants": true});
    let key = local.ask(Method::POST, "/keys", "application/json", settings.to_string()).await;

    // The control plane's port is known only now, so a second edge is the proxy.
    let issued = Issued::new();
    let files = Deployed::new(&issued);
    let address = SocketAddr::from(([127, 0, 0, 1], ports::quiet().unwrap()));
    let _proxy = Fleet::single(|topology| {
        files.serve(topology);
        topology.edge.api_proxy.listen = Some(address);
        topology.edge.api_proxy.upstream = fleet.cluster.control_plane().unwrap().http;
    })
    .await;
    for (name, protocol) in [("one.bin", Protocol::Http1), ("two.bin", Protocol::Http2)] {
        let remote = Uploader {
            client: Client::over_tls(protocol, &issued.der, rustls::DEFAULT_VERSIONS),
            api: format!("https://{address}/api/v1"),
            key: key.json()["key"].as_str().unwrap().to_owned(),
        };
        let id = remote.upload(name, &bytes(1, 100_000)).await;
        assert_eq!(local.file(&id).await["size"], 100_000);
    }
}
