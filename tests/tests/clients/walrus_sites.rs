//! Walrus Sites render in Chromium, under the portal's domain and over TLS on a custom domain.

use std::path::Path;

use serde_json::{Value, json};
use tokio::process::Command;
use wcdn_dev::standin::sites::{SiteDefinition, SiteFile};
use wcdn_proto::ObjectId;
use wcdn_tests::{
    Fleet,
    acme::Authority,
    browser::Browser,
    dns::NameServer,
    eventually,
    program::program,
    tls::{Deployed, Issued},
    walrus_sites,
};

const SITE: ObjectId = ObjectId::from_bytes([0x61; 32]);
const DOMAIN: &str = "www.shop.test";

const PAGE: &str = r#"<!doctype html><title>Shop</title><link rel="icon" href="data:,">
<link rel="stylesheet" href="/style.css"><h1>Shop</h1><p></p><script type="module" src="/app.js"></script>"#;

const SCRIPT: &str = r#"await navigator.serviceWorker.register("/worker.js");
await navigator.serviceWorker.ready;
document.querySelector("p").textContent = `Script ran at ${location.pathname}`;"#;

fn shop() -> SiteDefinition {
    let page = SiteFile::new("/index.html", PAGE);
    SiteDefinition::new("<b>Shop</b>")
        .with_file(page.with_header("strict-transport-security", "max-age=60"))
        .with_file(SiteFile::new("/style.css", "h1 { color: teal }"))
        .with_file(SiteFile::new("/app.js", SCRIPT))
        .with_file(SiteFile::new("/worker.js", "// Installs without handling any event."))
        .with_route("/items/*", "/index.html")
}

/// Runs a command for the custom domain, which must succeed, and returns its JSON output.
async fn run_domains(fleet: &Fleet, home: &Path, subcommand: &str) -> Value {
    let control_plane = fleet.cluster.control_plane().unwrap();
    let mut wcdn = Command::new(program("wcdn"));
    wcdn.args(["domains", subcommand, DOMAIN, "--walrus-site", &SITE.to_string(), "--json"]);
    wcdn.env_clear().env("HOME", home).env("WCDN_API_KEY", &control_plane.key);
    wcdn.env("WCDN_ENDPOINT", format!("http://{}", control_plane.grpc));
    let output = wcdn.output().await.unwrap();
    assert!(output.status.success(), "{output:?}");
    serde_json::from_slice(&output.stdout).unwrap()
}

/// Returns the home page if the edge's certificate for the custom domain is signed by the authority in `root`.
async fn fetch_over_tls(port: u16, root: &Path) -> Vec<u8> {
    let mut curl = Command::new("curl");
    curl.args(["-fsS", "--noproxy", "*", "--resolve", &format!("{DOMAIN}:{port}:127.0.0.1")]);
    curl.arg("--cacert").arg(root).arg(format!("https://{DOMAIN}:{port}/"));
    curl.output().await.unwrap().stdout
}

#[tokio::test(flavor = "multi_thread")]
async fn sites_render_in_chromium_and_the_dashboard_lists_them() {
    let (dns, authority) = (NameServer::start().await, Authority::start().await);
    let (home, certificate) = (tempfile::tempdir().unwrap(), Deployed::new(&Issued::new()));
    let (fleet, chain) = walrus_sites::fleet(|topology| {
        certificate.serve(topology);
        topology.control.sites.dns_servers = vec![dns.address()];
        let acme = &mut topology.control.sites.acme;
        (acme.agree_to_terms, acme.directory) = (true, authority.directory());
        acme.ca_file = Some(authority.ca_file());
    })
    .await;
    chain.publish(SITE, &shop()).await.unwrap();
    chain.register_name("shop.sui", Some(SITE));

    authority.lead(DOMAIN, fleet.address());
    authority.allow(1);
    let added = run_domains(&fleet, home.path(), "add").await;
    let record = |field: &str| added["records"][0][field].as_str().unwrap();
    dns.txt(record("name"), &[record("expected")]);
    for host in [DOMAIN, &walrus_sites::host(SITE)] {
        dns.name(host, &["127.0.0.1"]);
    }
    run_domains(&fleet, home.path(), "check").await;
    let (tls_port, root) =
        (fleet.cluster.edges()[0].node().tls_addr().unwrap().port(), authority.ca_file());
    eventually("the custom domain has a certificate", async || {
        fetch_over_tls(tls_port, &root).await == PAGE.as_bytes()
    })
    .await;

    let arguments = [fleet.address().port().to_string(), format!("https://{DOMAIN}:{tls_port}")];
    let key = &fleet.cluster.control_plane().unwrap().key;
    let mut browser =
        Browser::open(&fleet, "walrus_sites.mjs", key, &[&arguments[0], &arguments[1]]).await;
    // Only a custom domain gets the owner's Strict-Transport-Security.
    assert_eq!(browser.tells("hsts").await, json!([null, "max-age=60"]));
    browser.ends().await;
}
