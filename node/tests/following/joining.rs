//! `/readyz/control-plane` names the cause when an edge cannot join.

use std::{fs, os::unix::fs::PermissionsExt as _, path::PathBuf};

use tokio::{
    net::{TcpSocket, UdpSocket},
    time::{Duration, Instant, sleep},
};
use tokio_util::sync::CancellationToken;
use tonic::transport::{Certificate, Identity};
use wcdn_node::{Config, Listeners};
use wcdn_types::Span;

use super::{CLUSTER_KEY, Running, Scene, any, control_plane::ControlPlane, viewer};

/// A self-signed certificate and its key, as PEM.
struct Pem {
    certificate: String,
    key: String,
}

fn pem(name: &str, last_year: i32) -> Pem {
    let key = rcgen::KeyPair::generate().unwrap();
    let mut params = rcgen::CertificateParams::new(vec![name.to_owned()]).unwrap();
    params.not_after = rcgen::date_time_ymd(last_year, 1, 1);
    Pem { certificate: params.self_signed(&key).unwrap().pem(), key: key.serialize_pem() }
}

fn file(scene: &Scene, name: &str, text: &str) -> PathBuf {
    let path = scene.home.path().join(name);
    fs::write(&path, text).unwrap();
    fs::set_permissions(&path, fs::Permissions::from_mode(0o600)).unwrap();
    path
}

/// Waits until the check returns `status` with all of `words`.
async fn assert_check(node: &Running, status: u16, words: &[&str]) {
    let deadline = Instant::now() + viewer::DEADLINE;
    loop {
        let reply = viewer::get(node.node.admin_addr(), "/readyz/control-plane").await;
        let body = String::from_utf8_lossy(&reply.body);
        if reply.status == status && words.iter().all(|word| body.contains(word)) {
            return assert!(reply.header("content-type").starts_with("text/plain"));
        }
        assert!(Instant::now() < deadline, "expected {words:?}, got {} {body}", reply.status);
        sleep(Duration::from_millis(10)).await;
    }
}

/// Asserts that an edge reports `words` as the cause, and becomes ready all the same.
async fn assert_cause(scene: &Scene, words: &[&str], change: impl FnOnce(&mut Config)) {
    let node = scene.start(|config| {
        config.control.start_grace = Span::millis(10);
        change(config);
    });
    assert_check(&node, 503, words).await;
    node.is_ready().await;
    node.stop().await;
}

#[tokio::test]
async fn the_check_follows_the_session() {
    let scene = Scene::new().await;
    let port = TcpSocket::new_v4().unwrap();
    port.set_reuseaddr(true).unwrap();
    port.bind(any()).unwrap();
    let address = port.local_addr().unwrap();
    let url = format!("http://{address}");
    let node = scene.start(|config| config.control.endpoints = vec![url.clone()]);
    assert_check(&node, 503, &[&url, "Connection refused", "control plane is running"]).await;
    let control_plane = ControlPlane::start_at(&CLUSTER_KEY, address).await;
    assert_check(&node, 200, &["connected"]).await;
    control_plane.stop();
    assert_check(&node, 503, &["not connected", "Connection refused"]).await;
}

#[tokio::test]
async fn a_wrong_key_a_dns_failure_and_a_missing_endpoint_are_named() {
    let scene = Scene::new().await;
    assert_cause(&scene, &["Unauthenticated", "cluster.key_file"], |config| {
        config.cluster.key_file = Some(file(&scene, "other.key", &"11".repeat(32)));
    })
    .await;
    let silent = UdpSocket::bind(any()).await.unwrap();
    assert_cause(&scene, &["cannot resolve control.test", "DNS servers"], |config| {
        config.control.endpoints = vec!["http://control.test:4501".to_owned()];
        config.dns.servers = vec![silent.local_addr().unwrap()];
    })
    .await;
    let mut config = scene.config();
    (config.control.endpoints, config.gossip.listen) = (Vec::new(), None);
    let (listeners, shutdown) = (Listeners::bind(&config).unwrap(), CancellationToken::new());
    let node = wcdn_node::start(config, listeners, shutdown.clone()).unwrap();
    assert_check(&Running { node, shutdown }, 503, &["no control plane is configured"]).await;
}

#[tokio::test]
async fn each_tls_failure_is_named() {
    let scene = Scene::new().await;
    let [server, client, other] = [(); 3].map(|()| pem("127.0.0.1", 4000));
    let (misnamed, expired) = (pem("other.test", 4000), pem("127.0.0.1", 2001));
    for (served, trusted, shown, words) in [
        (&server, &other, &client, ["invalid peer certificate", "control.ca_file"]),
        (&misnamed, &misnamed, &client, ["other.test", "add this name"]),
        (&expired, &expired, &client, ["expired", "renew"]),
        (&server, &server, &other, ["fatal alert", "tls.client_ca"]),
    ] {
        let identity = Identity::from_pem(&served.certificate, &served.key);
        let client_ca = Certificate::from_pem(&client.certificate);
        let control_plane = ControlPlane::start_with_tls(&CLUSTER_KEY, identity, client_ca).await;
        assert_cause(&scene, &words, |config| {
            config.control.endpoints = vec![control_plane.url.clone()];
            config.control.ca_file = Some(file(&scene, "ca", &trusted.certificate));
            config.control.certificate = Some(file(&scene, "crt", &shown.certificate));
            config.control.key = Some(file(&scene, "key", &shown.key));
        })
        .await;
    }
}

#[tokio::test]
async fn an_untrusted_signing_key_is_named() {
    let (scene, key) = (Scene::new().await, "ab".repeat(32));
    scene.control_plane.said(|said| said.issuer_key.clone_from(&key));
    assert_cause(&scene, &[&key, "gossip.issuer_keys"], |_| {}).await;
    let node = scene.start(|config| config.gossip.issuer_keys.push(key.to_uppercase()));
    assert_check(&node, 200, &["connected"]).await;
}
