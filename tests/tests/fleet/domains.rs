//! Custom domains: proof of ownership, automatic and uploaded certificates, and failures of DNS, the certificate
//! authority and the control plane.

#[path = "domains/bootstrap.rs"]
mod bootstrap;
#[path = "domains/checks.rs"]
mod checks;
#[path = "domains/outage.rs"]
mod outage;
#[path = "domains/vaults.rs"]
mod vaults;

use std::{fs, net::SocketAddr, path::Path};

use http::{Method, StatusCode};
use serde_json::{Value, json};
use tokio::process::Command;
use wcdn_dev::Topology;
use wcdn_proto::Span;
use wcdn_tests::{
    Fleet,
    acme::{Authority, Pebble},
    client::{Client, Reply},
    control_plane::Seat,
    dns::NameServer,
    eventually,
    relay::Relay,
    sites::{self, Deployer},
    tls::{Deployed, Issued},
};

/// A REST client with one API key.
struct Api {
    base: String,
    key: String,
}

impl Api {
    fn of(fleet: &Fleet) -> Self {
        let control_plane = fleet.cluster.control_planes().last().unwrap();
        let base = format!("http://{}/api/v1", control_plane.http);
        Self { base, key: control_plane.key.clone() }
    }

    async fn send(&self, method: Method, path: &str, body: Value) -> Reply {
        let client = Client::default();
        let request = client.request(method, &format!("{}{path}", self.base));
        let request = request.header("x-api-key", &self.key);
        if body.is_null() {
            return request.send().await;
        }
        request.header("content-type", "application/json").body(body.to_string()).send().await
    }

    async fn ok(&self, method: Method, path: &str, body: Value) -> Value {
        let reply = self.send(method, path, body).await;
        assert!(reply.status.is_success(), "{path}: {reply:?}");
        reply.json()
    }

    async fn add(&self, site: &str, host: &str) -> Value {
        self.ok(Method::POST, &format!("/sites/{site}/domains"), json!({ "host": host })).await
    }

    async fn check(&self, site: &str, host: &str) -> Value {
        self.ok(Method::POST, &format!("/sites/{site}/domains/{host}/check"), Value::Null).await
    }

    /// Adds a domain, creates its DNS records and verifies it.
    async fn verify(&self, dns: &NameServer, site: &str, host: &str) -> Value {
        dns.name(host, &["127.0.0.1"]);
        dns.txt(&format!("_wcdn.{host}"), &[token(&self.add(site, host).await)]);
        self.check(site, host).await
    }

    async fn domain(&self, site: &str, host: &str) -> Value {
        let list = self.ok(Method::GET, &format!("/domains?site={site}"), Value::Null).await;
        list["items"].as_array().unwrap().iter().find(|it| it["host"] == host).unwrap().clone()
    }

    async fn wait_for(&self, host: &str, state: &str) -> Value {
        let what = format!("{host} is {state}");
        eventually(&what, async || self.domain("blog", host).await["state"] == state).await;
        self.domain("blog", host).await
    }

    /// Uploads a new self-signed certificate for `name`, and writes it to `file`. Also returns its key.
    async fn upload(&self, host: &str, name: &str, file: &Path) -> (Reply, String) {
        let issued = rcgen::generate_simple_self_signed([name.to_owned()]).unwrap();
        let (certificate, key) = (issued.cert.pem(), issued.signing_key.serialize_pem());
        fs::write(file, &certificate).unwrap();
        let body = json!({ "certificatePem": certificate, "keyPem": key });
        let path = format!("/sites/blog/domains/{host}/certificate");
        (self.send(Method::PUT, &path, body).await, key)
    }

    async fn audit_count(&self, action: &str) -> usize {
        let list = self.ok(Method::GET, &format!("/audit?action={action}"), Value::Null).await;
        list["items"].as_array().unwrap().len()
    }
}

fn token(domain: &Value) -> &str {
    domain["records"][0]["expected"].as_str().unwrap()
}

fn problem(domain: &Value) -> &str {
    domain["problem"].as_str().unwrap_or_default()
}

/// Starts a fleet with TLS that serves the site "blog".
async fn start(
    dns: &NameServer,
    change: impl FnOnce(&mut Topology),
) -> (Fleet, Deployer, Deployed) {
    let certificate = Deployed::new(&Issued::new());
    let (fleet, deployer) = sites::fleet(|topology| {
        certificate.serve(topology);
        topology.control.sites.dns_servers = vec![dns.address()];
        topology.control.sites.acme.retry = Span::secs(1);
        change(topology);
    })
    .await;
    deployer.create_site("blog").await;
    deployer.deploy("blog", &[("index.html", "blog")]).await;
    (fleet, deployer, certificate)
}

fn edge_address(fleet: &Fleet, edge: usize) -> SocketAddr {
    fleet.cluster.edges()[edge].node().edge_addr()
}

/// Requests a host's home page from one edge over TLS. Returns `None` if that fails.
async fn curl(fleet: &Fleet, edge: usize, host: &str, root: &Path) -> Option<String> {
    let port = fleet.cluster.edges()[edge].node().tls_addr().unwrap().port();
    curl_port(port, host, root).await
}

async fn curl_port(port: u16, host: &str, root: &Path) -> Option<String> {
    let mut curl = Command::new("curl");
    curl.args(["-fsS", "--noproxy", "*", "--resolve", &format!("{host}:{port}:127.0.0.1")]);
    curl.arg("--cacert").arg(root).arg(format!("https://{host}:{port}/"));
    let output = curl.output().await.unwrap();
    output.status.success().then(|| String::from_utf8(output.stdout).unwrap())
}

async fn wait_for_https(fleet: &Fleet, host: &str, root: &Path) {
    for edge in 0..3 {
        let is_served = async || curl(fleet, edge, host, root).await.as_deref() == Some("blog");
        eventually(&format!("edge {edge} serves https://{host}"), is_served).await;
    }
}

/// Asserts that `text` is nowhere in the SQLite files, which include the event log and the audit log.
fn assert_not_stored(data: &Path, text: &str) {
    let files = ["db", "db-wal"].map(|it| data.join(format!("control-plane/control-plane.{it}")));
    let bytes: Vec<u8> = files.iter().flat_map(fs::read).flatten().collect();
    let content = String::from_utf8_lossy(&bytes);
    assert!(content.contains("BEGIN CERTIFICATE") && !content.contains(text));
}

#[tokio::test(flavor = "multi_thread")]
async fn pebble_issues_certificates_through_any_edge_despite_failures() {
    let (dns, port_80) = (NameServer::start().await, Relay::bind().await.unwrap());
    let pebble = Pebble::start(dns.address(), port_80.address().port()).await;
    let data = tempfile::tempdir().unwrap();
    let (mut fleet, _, _certificate) = start(&dns, |topology| {
        topology.data = Some(data.path().to_owned());
        let acme = &mut topology.control.sites.acme;
        (acme.agree_to_terms, acme.directory) = (true, pebble.directory());
        acme.ca_file = Some(pebble.ca_file());
    })
    .await;
    let (api, root) = (Api::of(&fleet), pebble.root_file());
    let hosts = ["a.customer.test", "b.customer.test", "c.customer.test"];

    port_80.lead_to(edge_address(&fleet, 0));
    assert_eq!(api.verify(&dns, "blog", hosts[0]).await["state"], "verified");
    wait_for_https(&fleet, hosts[0], &root).await;

    // Validation fails while another server has port 80, and the site is served over HTTP meanwhile.
    port_80.lead_to(fleet.cluster.edges()[1].node().admin_addr());
    api.verify(&dns, "blog", hosts[1]).await;
    let failing = api.wait_for(hosts[1], "failing").await;
    assert!(problem(&failing).contains("port 80 must reach the edges"), "{failing}");
    assert_eq!(sites::get(&fleet, 1, hosts[1], "/").await.body, "blog");
    port_80.lead_to(edge_address(&fleet, 1));
    assert_eq!(api.wait_for(hosts[1], "active").await["certificate"]["uploaded"], false);
    assert_eq!(api.audit_count("domain.fail").await, 1);

    // The control plane is killed while Pebble waits for the response to a challenge.
    let mut seat = Seat::of(fleet.cluster.control_plane().unwrap(), data.path());
    seat.set("WCDN_SITES__DOMAIN", "localhost");
    seat.set("WCDN_SITES__DNS_SERVERS", &json!([dns.address()]).to_string());
    seat.set("WCDN_SITES__ACME__AGREE_TO_TERMS", "true");
    seat.set("WCDN_SITES__ACME__RETRY", "1s");
    seat.set("WCDN_SITES__ACME__DIRECTORY", &pebble.directory());
    seat.set("WCDN_SITES__ACME__CA_FILE", pebble.ca_file().to_str().unwrap());
    fleet.cluster.stop_control_plane().await;
    let process = seat.start().await;
    port_80.lead_to(edge_address(&fleet, 2));
    port_80.lose();
    api.verify(&dns, "blog", hosts[2]).await;
    eventually("Pebble requests the challenge", async || port_80.lost() > 0).await;
    process.kill().await;
    port_80.sever();
    fleet.start_control_plane().await;
    for host in hosts {
        wait_for_https(&fleet, host, &root).await;
    }
    assert_not_stored(data.path(), "PRIVATE KEY");

    fleet.cluster.stop_control_plane().await;
    fleet.restart_edge(2, |_| {}).await;
    wait_for_https(&fleet, hosts[2], &root).await;
    fleet.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn only_a_txt_record_gives_a_host_name_to_a_tenant() {
    const HOST: &str = "www.customer.test";
    let (dns, files) = (NameServer::start().await, tempfile::tempdir().unwrap());
    let database = wcdn_tests::database::migrated_postgres().await;
    let (fleet, deployer, _certificate) = start(&dns, |topology| {
        topology.control_planes = 2;
        topology.control.store.url = Some(database.parse().unwrap());
        topology.control.sites.max_domains = 1;
    })
    .await;
    let (api, root) = (Api::of(&fleet), files.path().join("root.pem"));
    api.ok(Method::POST, "/tenants", json!({ "name": "other" })).await;
    let key =
        json!({ "name": "other", "scopes": ["files:read", "files:write"], "owners": ["other"] });
    let key = api.ok(Method::POST, "/keys", key).await["key"].as_str().unwrap().to_owned();
    let tenant = Api { base: api.base.clone(), key };
    tenant.ok(Method::POST, "/sites", json!({ "name": "shop" })).await;
    deployer.deploy("shop", &[("index.html", "shop")]).await;

    // A pending claim blocks nobody, and pointing at the edges proves nothing.
    dns.name(HOST, &["127.0.0.1"]);
    let claim = tenant.add("shop", "WWW.Customer.test.").await;
    assert_eq!(token(&tenant.add("shop", HOST).await), token(&claim));
    let pending = tenant.check("shop", HOST).await;
    assert_eq!(
        (&pending["state"], &pending["records"][1]["ok"]),
        (&json!("pending"), &json!(true))
    );
    assert_ne!(sites::get(&fleet, 0, HOST, "/").await.body, "shop");
    let own = api.add("blog", HOST).await;
    assert_eq!(api.upload(HOST, HOST, &root).await.0.code(), "DOMAIN_NOT_VERIFIED");
    assert_eq!(api.verify(&dns, "blog", HOST).await["state"], "verified");
    assert_eq!(problem(&tenant.check("shop", HOST).await), problem(&pending));
    let visible = tenant.ok(Method::GET, "/domains", Value::Null).await;
    assert_eq!(visible["items"].as_array().unwrap().len(), 1);
    let path = format!("/sites/blog/domains/{HOST}");
    assert_eq!(tenant.send(Method::DELETE, &path, Value::Null).await.code(), "SITE_UNKNOWN");
    for (host, code) in [("blog.localhost", "INVALID_REQUEST"), ("b.test", "LIMIT_REACHED")] {
        let reply = tenant.send(Method::POST, "/sites/shop/domains", json!({ "host": host })).await;
        assert_eq!(reply.code(), code);
    }

    let wrong_name = api.upload(HOST, "other.test", &root).await.0;
    assert_eq!(wrong_name.code(), "INVALID_REQUEST");
    assert_eq!(api.upload(HOST, HOST, &root).await.0.json()["state"], "active");
    wait_for_https(&fleet, HOST, &root).await;

    // A new proof moves the host name without the uploaded certificate. The old record cannot move it back.
    dns.txt(&format!("_wcdn.{HOST}"), &[token(&own), token(&claim)]);
    let moved = tenant.check("shop", HOST).await;
    assert!(moved["state"] == "verified" && moved["certificate"].is_null(), "{moved}");
    assert_eq!(api.check("blog", HOST).await["state"], "pending");
    eventually("the host name has moved", async || {
        sites::get(&fleet, 1, HOST, "/").await.body == "shop"
            && curl(&fleet, 1, HOST, &root).await.is_none()
    })
    .await;

    api.ok(Method::DELETE, &path, Value::Null).await;
    assert_eq!(sites::get(&fleet, 1, HOST, "/").await.body, "shop");
    deployer.delete_site("shop").await;
    assert_ne!(sites::get(&fleet, 1, HOST, "/").await.body, "shop");
    assert_eq!(api.ok(Method::GET, "/domains", Value::Null).await["items"], json!([]));
    fleet.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn certificates_are_renewed_on_request_and_survive_a_cluster_key_rotation() {
    const HOST: &str = "www.customer.test";
    let (dns, authority) = (NameServer::start().await, Authority::start().await);
    let data = tempfile::tempdir().unwrap();
    let (mut fleet, _, _certificate) = start(&dns, |topology| {
        topology.regions = 1;
        topology.data = Some(data.path().to_owned());
        topology.control.sites.check_interval = Span::secs(1);
        let acme = &mut topology.control.sites.acme;
        (acme.agree_to_terms, acme.directory) = (true, authority.directory());
        acme.ca_file = Some(authority.ca_file());
    })
    .await;
    let api = Api::of(&fleet);
    authority.lead(HOST, edge_address(&fleet, 0));
    authority.hurry(1);
    authority.allow(2);
    api.verify(&dns, "blog", HOST).await;
    let is_renewed = async || api.audit_count("domain.certificate").await == 2;
    eventually("the certificate is renewed", is_renewed).await;
    assert_eq!((authority.counts().replacements, authority.contacts().len()), (1, 1));

    let (reply, key) = api.upload(HOST, HOST, &data.path().join("uploaded.pem")).await;
    assert_eq!(reply.status, StatusCode::OK);
    assert_not_stored(data.path(), key.lines().nth(2).unwrap());

    let (current, previous) = (data.path().join("cluster.key"), data.path().join("previous.key"));
    fs::copy(&current, &previous).unwrap();
    fs::write(&current, "5a".repeat(32)).unwrap();
    for previous in [Some(previous), None] {
        fleet.cluster.stop_control_plane().await;
        fleet.cluster.reconfigure_control_plane(|it| it.cluster.previous_key_file = previous);
        // The edges keep the old key.
        fleet.start_control_plane_unsettled().await;
        let before = api.domain("blog", HOST).await;
        eventually("the job checks the domain", async || api.domain("blog", HOST).await != before)
            .await;
        assert_eq!(problem(&api.domain("blog", HOST).await), "");
    }

    // Deleting the uploaded certificate starts an order with the same account, which the authority rejects.
    authority.refuse("rateLimited", "too many orders", None);
    authority.allow(1);
    api.ok(Method::DELETE, &format!("/sites/blog/domains/{HOST}/certificate"), Value::Null).await;
    assert!(problem(&api.wait_for(HOST, "failing").await).contains("too many orders"));
    assert_eq!(authority.contacts().len(), 1);
    fleet.stop().await;
}
