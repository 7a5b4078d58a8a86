//! The guide's application on its own domains, with certificates from Pebble.

use std::{fs, path::Path};

use serde_json::{Value, json};
use tokio::process::Command;
use wcdn_proto::ByteSize;
use wcdn_tests::{
    Fleet,
    acme::Pebble,
    browser::Browser,
    dns::NameServer,
    eventually,
    relay::Relay,
    sites,
    tls::{Deployed, Issued},
    uploader::{self, Uploader},
};

use super::{create_key, create_photo, get, install_app, post};
use crate::sites::run;

const DOMAINS: [(&str, &str); 2] =
    [("media", "assets.customer.test"), ("documents", "files.customer.test")];

const DOCUMENT: &str = "Résumé 2027.docx";
const WORD: &str = "application/vnd.openxmlformats-officedocument.wordprocessingml.document";

/// Writes a Word file with one paragraph to the path in its argument.
const WRITE_DOCUMENT: &str = r#"
import sys, zipfile
schemas = "http://schemas.openxmlformats.org"
with zipfile.ZipFile(sys.argv[1], "w", zipfile.ZIP_DEFLATED) as file:
    file.writestr("[Content_Types].xml", f'<Types xmlns="{schemas}/package/2006/content-types">'
        '<Default Extension="rels" ContentType="application/vnd.openxmlformats-package.relationships+xml"/>'
        f'<Override PartName="/word/document.xml" ContentType="{sys.argv[2]}.main+xml"/></Types>')
    file.writestr("_rels/.rels", f'<Relationships xmlns="{schemas}/package/2006/relationships">'
        f'<Relationship Id="r1" Type="{schemas}/officeDocument/2006/relationships/officeDocument"'
        ' Target="word/document.xml"/></Relationships>')
    file.writestr("word/document.xml", f'<document xmlns="{schemas}/wordprocessingml/2006/main">'
        '<body><p><r><t>Private</t></r></p></body></document>')
"#;

#[tokio::test(flavor = "multi_thread")]
async fn the_app_shows_an_avatar_and_downloads_a_word_file_from_its_own_domains() {
    let folder = tempfile::tempdir().unwrap();
    let project = folder.path();
    install_app(project).await;
    create_photo(&project.join("photo.jpg")).await;
    let document = project.join(DOCUMENT);
    run(Command::new("python3").args(["-c", WRITE_DOCUMENT]).arg(&document).arg(WORD)).await;

    let dns = NameServer::start().await;
    let port_80 = Relay::bind().await.unwrap();
    let pebble = Pebble::start(dns.address(), port_80.address().port()).await;
    let certificate = Deployed::new(&Issued::new());
    let (fleet, rest) = uploader::fleet(|topology| {
        certificate.serve(topology);
        // The guide's size limit needs split files.
        topology.control.uploads.part_size = ByteSize::mib(4);
        let sites = &mut topology.control.sites;
        // With its own sites domain, the network returns HTTPS URLs without a port.
        sites.domain = "sites.test".to_owned();
        sites.dns_servers = vec![dns.address()];
        sites.acme.agree_to_terms = true;
        sites.acme.directory = pebble.directory();
        sites.acme.ca_file = Some(pebble.ca_file());
    })
    .await;
    port_80.lead_to(fleet.cluster.edges()[0].node().edge_addr());
    rest.has_vault(json!({"name": "media", "resizeImages": true, "strictImages": true})).await;
    rest.has_vault(json!({"name": "documents", "serverSideEncryption": true, "batch": true})).await;
    let root = pebble.root_file();
    for (vault, host) in DOMAINS {
        add_domain(&rest, &dns, vault, host).await;
        for edge in 0..fleet.cluster.edges().len() {
            let url = format!("https://{host}/");
            let has_certificate = async || curl(&fleet, edge, &root, &url).await.is_some();
            eventually(&format!("edge {edge} has a certificate for {host}"), has_certificate).await;
        }
    }

    let vaults = DOMAINS.map(|(vault, _)| vault);
    let key = create_key(&rest, &vaults).await;
    let port = tls_port(&fleet, 0).to_string();
    let args =
        [project.to_str().unwrap(), env!("CARGO_TARGET_TMPDIR"), &port, root.to_str().unwrap()];
    let mut browser = Browser::open(&fleet, "user_uploads_domain.mjs", &key, &args).await;
    let url = format!("{}webhook", browser.tells("opened").await.as_str().unwrap());
    let webhook = json!({"name": "app", "url": url, "events": ["file.uploaded"], "vaults": vaults});
    let webhook = post(&rest, "/webhooks", webhook).await;
    fs::write(project.join("webhook.secret"), webhook["secret"].as_str().unwrap()).unwrap();
    browser.go_on().await;

    let downloaded = browser.tells("downloaded").await;
    let events = json!([
        {"type": WORD, "user": "ann", "filename": DOCUMENT},
        {"type": "image/jpeg", "user": "ann", "filename": "photo.jpg"},
    ]);
    assert_eq!(downloaded["events"], events);
    let url = downloaded["url"].as_str().unwrap();
    assert!(url.starts_with("https://files.customer.test/cdn/l/"), "{url}");
    let file = get(&rest, "/files?vault=documents").await["items"][0].take();
    rest.sees(file["id"].as_str().unwrap(), "certified", 1).await;
    fleet.operator().barrier().await;
    let expected = [fs::read(&document).unwrap(), format!("200 {WORD}").into_bytes()].concat();
    for edge in 0..fleet.cluster.edges().len() {
        let received = curl(&fleet, edge, &root, url).await.unwrap();
        assert!(received == expected, "edge {edge}: {}", String::from_utf8_lossy(&received));
        let unsigned = format!("/{}", file["name"].as_str().unwrap());
        assert_eq!(sites::get(&fleet, edge, DOMAINS[1].1, &unsigned).await.status, 403);
    }
    browser.go_on().await;
    browser.ends().await;
}

async fn add_domain(rest: &Uploader, dns: &NameServer, vault: &str, host: &str) {
    let path = format!("/vaults/{vault}/domains");
    let claim = post(rest, &path, json!({"host": host})).await;
    let [proof, alias] =
        [0, 1].map(|record| claim["records"][record]["expected"].as_str().unwrap());
    dns.txt(&format!("_wcdn.{host}"), &[proof]);
    dns.name(alias, &["127.0.0.1"]);
    dns.name(host, &["127.0.0.1"]);
    post(rest, &format!("{path}/{host}/check"), Value::Null).await;
}

fn tls_port(fleet: &Fleet, edge: usize) -> u16 {
    fleet.cluster.edges()[edge].node().tls_addr().unwrap().port()
}

/// Requests a URL from one edge. Returns the body, followed by the status and the media type, or `None` if TLS fails.
async fn curl(fleet: &Fleet, edge: usize, root: &Path, url: &str) -> Option<Vec<u8>> {
    let mut curl = Command::new("curl");
    curl.args(["-s", "--noproxy", "*", "-w", "%{http_code} %{content_type}", "--connect-to"]);
    curl.arg(format!("::127.0.0.1:{}", tls_port(fleet, edge))).arg("--cacert").arg(root).arg(url);
    let output = curl.output().await.unwrap();
    output.status.success().then_some(output.stdout)
}
