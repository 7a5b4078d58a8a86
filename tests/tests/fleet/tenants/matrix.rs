//! Every way to fetch content, checked against every rule that applies to content.
//!
//! A new way to fetch content needs a [`Row`]. A cell that does not apply needs a reason in [`exemption`]. A new form of ID also
//! needs an entry in [`ids`].

#[path = "matrix/ids.rs"]
mod ids;
#[path = "matrix/table.rs"]
mod table;

use base64::prelude::{BASE64_STANDARD, Engine as _};
use bytes::Bytes;
use futures_util::{StreamExt as _, stream};
use http::Method;
use serde_json::{Value, json};
use wcdn_dev::standin::sites::{SiteDefinition, SiteFile};
use wcdn_proto::{BlobId, ByteSize, ObjectId};
use wcdn_tests::{client::Reply, decimal_id, eventually, sites, walrus_sites};

use self::table::{Column, Column::*, ROWS, Row, Row::*, exemption};
use crate::{
    images::{PHOTO, png_size},
    keep_warm::support::{enable_disk, enable_region_fills, keep_warm_in},
    names::{changed, signed_urls::link},
    support::{
        account::{Account, success, text, xml_text},
        network::{Database, Network},
    },
};

const SITE_PASSWORD: &str = "correct-horse-battery";

const PART_BYTES: usize = 1 << 20;

/// A row's content. Each row has its own owner.
struct Case {
    row: Row,
    owner: String,
    url: String,
    /// The response body.
    content: Bytes,
    id: String,
}

impl Case {
    async fn create(network: &Network, row: Row) -> Self {
        let owner = format!("row-{row:?}").to_lowercase();
        let (tenant, content) = (network.tenant(&owner).await, format!("the content of {owner}"));
        let (site, files) = (format!("{owner}-site"), [("index.html", content.as_str())]);
        let bytes = match row {
            SplitFile => Bytes::from(content.repeat(PART_BYTES / content.len() + 1)),
            ImageVariant => Bytes::from_static(PHOTO),
            _ => Bytes::from(content.clone()),
        };
        let settings = match row {
            Pending => json!({"batch": true, "batchDelay": 3_600}),
            EncryptedFile => json!({"serverSideEncryption": true}),
            SignedOnVaultDomain => json!({"access": "private"}),
            ImageVariant => json!({"resizeImages": true}),
            AllowedReferrer => json!({"allowedReferrers": ["app.test"]}),
            _ => json!({"batch": row == Patch, "site": row == WebsiteVault}),
        };
        success(tenant.send(Method::PATCH, &format!("/vaults/{owner}"), settings).await);
        // A blob URL is billed to the first uploader. No other URL may be.
        if ![Blob, DecimalBlob, Patch, Ipfs].contains(&row) {
            store_bytes(&network.operator, "bystander", &owner, &bytes).await;
        }
        let store = async || text(&tenant.store(&owner, "index.html", &content).await["blobId"]);
        let deploy = async || {
            tenant.sites.create_site(&site).await;
            if row == ProtectedSite {
                let settings = json!({"protection": "all", "password": SITE_PASSWORD});
                success(tenant.send(Method::PATCH, &format!("/sites/{site}"), settings).await);
            }
            let deploy = tenant.sites.deploy(&site, &files).await.id;
            (text(&tenant.get("/files").await["items"][0]["blobId"]), deploy)
        };
        let cdn = "http://cdn.test";
        let (id, url) = match row {
            Blob | Patch => {
                let id = store().await;
                (id.clone(), format!("{cdn}/cdn/{id}"))
            }
            DecimalBlob => {
                let id = store().await;
                let url = format!("{cdn}/cdn/{}", decimal_id(&id));
                (id, url)
            }
            Name | AllowedReferrer => (store().await, format!("{cdn}/cdn/n/{owner}/index.html")),
            WarmFile | RegionFill => {
                let id = store().await;
                // Viewers use the edge in us-west.
                let region = if row == WarmFile { "us-west" } else { "eu-west" };
                keep_warm_in(&tenant.rest, &owner, region).await;
                network.fleet.operator().barrier().await;
                (id, format!("{cdn}/cdn/n/{owner}/index.html"))
            }
            Pending => {
                let id = tenant.rest.upload_to(&owner, "index.html", &content.clone().into()).await;
                (
                    text(&tenant.rest.sees(&id, "received", 0).await["cid"]),
                    format!("{cdn}/cdn/n/{owner}/index.html"),
                )
            }
            WebsiteVault => (store().await, format!("{cdn}/cdn/n/{owner}/")),
            SignedUrl | EncryptedFile => {
                let file = json!({"vault": owner, "path": "index.html"});
                (store().await, format!("{cdn}{}", link(&tenant.rest, file).await))
            }
            S3 => {
                (store().await, tenant.presign(&Method::GET, &format!("/{owner}/index.html")).await)
            }
            UnsignedS3 => (store().await, network.s3_url(&format!("/{owner}/index.html"))),
            Site | ProtectedSite => (deploy().await.0, format!("http://{site}.localhost/")),
            Preview => {
                let (id, deploy) = deploy().await;
                tenant.sites.deploy(&site, &[("index.html", "a later deploy")]).await;
                (id, format!("http://{deploy}--{site}.localhost/"))
            }
            CustomDomain => {
                let id = deploy().await.0;
                network.add_domain(&site, "www.customer.test").await;
                (id, "http://www.customer.test/".to_owned())
            }
            VaultDomain => {
                network.add_vault_domain(&owner, "assets.customer.test").await;
                (store().await, "http://assets.customer.test/index.html".to_owned())
            }
            SignedOnVaultDomain => {
                network.add_vault_domain(&owner, "private.customer.test").await;
                let path = link(&tenant.rest, json!({"vault": owner, "path": "index.html"})).await;
                (store().await, format!("http://private.customer.test{path}"))
            }
            WalrusSite => {
                let (chain, object) = (
                    &network.fleet.cluster.standin().unwrap().sites,
                    ObjectId::from_bytes([7; 32]),
                );
                let page = SiteFile::new("/index.html", content.clone());
                let definition = SiteDefinition::new("site").with_file(page);
                chain.publish(object, &definition).await.unwrap();
                (
                    chain.content_id(object, "/index.html").unwrap(),
                    format!("http://{}/", walrus_sites::host(object)),
                )
            }
            Ipfs => {
                let cid = network.fleet.ipfs().add_file(content.as_bytes());
                (cid.to_string(), format!("{cdn}/ipfs/{cid}"))
            }
            SplitFile => {
                let file = store_bytes(&tenant, &owner, "a.txt", &bytes).await;
                // Explain reports the cache status of the first part.
                (text(&file["parts"][0]["blobId"]), format!("{cdn}/cdn/n/{owner}/a.txt"))
            }
            UploadUrl => {
                let url = create_upload_url(&tenant, &owner, "a.txt").await;
                let status = success(put(network, &url, &bytes).await).json();
                let file = tenant.rest.sees(&text(&status["file"]["id"]), "certified", 1).await;
                (text(&file["blobId"]), format!("{cdn}/cdn/n/{owner}/a.txt"))
            }
            ImageVariant => {
                let file = store_bytes(&tenant, &owner, "a.jpg", &bytes).await;
                (text(&file["blobId"]), format!("{cdn}/cdn/n/{owner}/a.jpg?width=64&format=png"))
            }
        };
        if matches!(row, SplitFile | ImageVariant | AllowedReferrer) {
            network.fleet.operator().barrier().await;
        }
        let case = Self { row, owner, url, content: bytes, id };
        // Billing expects one response for each row.
        if row == ImageVariant {
            let reply = case.visit(network).await;
            assert_eq!(png_size(&reply), [64, 48]);
            return Self { content: reply.body, ..case };
        }
        eventually(&format!("{row:?} is served"), async || {
            let reply = case.visit(network).await;
            if row == RegionFill {
                assert_eq!(reply.header("x-source"), "region", "{reply:?}");
            }
            reply.body == case.content
        })
        .await;
        case
    }

    /// Requests the URL as an authorized viewer.
    async fn visit(&self, network: &Network) -> Reply {
        if self.row == AllowedReferrer {
            return self.embed(network, "https://app.test/").await;
        }
        if self.row != ProtectedSite {
            return network.visit(&self.url).await;
        }
        let host = format!("{}-site.localhost", self.owner);
        let login = format!("Basic {}", BASE64_STANDARD.encode(format!("viewer:{SITE_PASSWORD}")));
        sites::request(&network.fleet, 0, &host, "/").header("authorization", &login).send().await
    }

    /// Requests a named URL as a resource of another page.
    async fn embed(&self, network: &Network, page: &str) -> Reply {
        let path = self.url.strip_prefix("http://cdn.test").unwrap();
        sites::request(&network.fleet, 0, "cdn.test", path).header("referer", page).send().await
    }

    fn has(&self, column: Column) -> bool {
        exemption(self.row, column).is_none()
    }

    /// Asserts the status that a rule causes, or that an exempt row is still served.
    async fn assert_status(&self, network: &Network, column: Column, status: u16) {
        // S3 reports a block as AccessDenied.
        let status = if matches!((self.row, column), (S3, Block)) { 403 } else { status };
        let expected = if self.has(column) { status } else { 200 };
        let reply = self.visit(network).await;
        assert_eq!(reply.status, expected, "{:?}: {reply:?}", self.row);
    }

    async fn explain(&self, network: &Network) -> Value {
        network.operator.run_json(&format!("explain {}", self.url)).await
    }

    /// Changes the limits of the row's owner, and waits for the receipt.
    async fn change_limits(&self, network: &Network, path: &str, mut body: Value) {
        body["owner"] = json!(self.owner);
        changed(&network.fleet, &network.operator.rest, (Method::POST, path), &body).await;
    }

    async fn is_cached(&self, network: &Network) -> bool {
        // This is polled, and the CLI would cost a process each time.
        let nodes = network.fleet.operator().explain(&self.url).await;
        nodes.iter().filter_map(|node| node.holding.as_ref()).any(|it| !it.tier.is_empty())
    }

    /// Purges the URL, and checks that no copy from before the purge remains.
    async fn assert_purged(&self, network: &Network) {
        let Self { row, url, .. } = self;
        eventually(&format!("{row:?} is cached"), async || self.is_cached(network).await).await;
        let purge = format!("purge {url} --wait");
        if !matches!(row, WarmFile | RegionFill) {
            network.operator.run(&purge).await;
            assert!(!self.is_cached(network).await, "{row:?}");
            // Explain shows only the original.
            if *row == ImageVariant {
                assert_eq!(self.visit(network).await.header("x-cache"), "MISS");
            }
            return;
        }
        // A warm region refills at once. It needs an aggregator only if neither region kept its copy.
        let id: BlobId = self.id.parse().unwrap();
        let fetches = network.fleet.fetches(&id).await;
        network.operator.run(&purge).await;
        let is_refetched = async || network.fleet.fetches(&id).await > fetches;
        eventually(&format!("{row:?} is fetched again"), is_refetched).await;
    }
}

async fn store_bytes(account: &Account, vault: &str, name: &str, content: &Bytes) -> Value {
    let id = account.rest.upload_to(vault, name, content).await;
    account.rest.sees(&id, "certified", 1).await
}

async fn create_upload_url(account: &Account, vault: &str, name: &str) -> String {
    let settings = json!({"vault": vault, "name": name, "maxBytes": 1_000});
    text(&account.post("/upload-urls", settings).await["url"])
}

async fn put(network: &Network, url: &str, content: &Bytes) -> Reply {
    network.fleet.client.request(Method::PUT, url).body(content.clone()).send().await
}

async fn start(database: Database) -> (Network, Vec<Case>) {
    let network = Network::start(database, |topology| {
        walrus_sites::configure(topology);
        topology.ipfs = true;
        topology.regions = 2;
        topology.control.uploads.part_size = ByteSize::new(PART_BYTES as u64);
        enable_region_fills(topology);
        let disks = topology.data.as_ref().unwrap().join("disks");
        enable_disk(&mut topology.edge, &disks);
    })
    .await;
    network.tenant("bystander").await;
    // A row's deadlines would otherwise have to cover the work of all the others.
    let cases = stream::iter(ROWS.map(|row| Box::pin(Case::create(&network, row))));
    let cases = cases.buffered(6).collect().await;
    (network, cases)
}

/// Restarts the edge without a control plane, and then the control plane. A rule must hold after each.
async fn assert_survives_restart(
    network: &mut Network,
    cases: &mut [Case],
    column: Column,
    status: u16,
) {
    let s3_host = |it: &Network| it.fleet.cluster.control_plane().unwrap().s3_addr().unwrap();
    let old_host = s3_host(network);
    network.fleet.stop_control_plane().await;
    network.fleet.restart_edge(0, |_| {}).await;
    // The control plane serves S3.
    let is_on_edge = |case: &&Case| !matches!(case.row, S3 | UnsignedS3);
    for case in cases.iter().filter(is_on_edge).filter(|it| it.has(Restart) && it.has(column)) {
        let reply = case.visit(network).await;
        // Edges keep the routes of sites, but only those names that they have looked up recently, and no content keys.
        let needs_lookup = match case.row {
            Name | RegionFill | Pending | SignedUrl | EncryptedFile | WebsiteVault | Preview
            | ProtectedSite | SplitFile | UploadUrl | ImageVariant | AllowedReferrer
            | VaultDomain | SignedOnVaultDomain => true,
            // A suspended vault is no longer warm.
            WarmFile => matches!(column, Suspension),
            _ => false,
        };
        let is_unknown = needs_lookup && reply.status == 503;
        assert!(reply.status == status || is_unknown, "{:?}: {reply:?}", case.row);
    }
    network.fleet.start_control_plane().await;
    network.operator = Account::new(&network.fleet, &network.operator.rest.key);
    for case in cases {
        if case.row == S3 && s3_host(network) != old_host {
            case.url = network
                .operator
                .presign(&Method::GET, &format!("/{}/index.html", case.owner))
                .await;
        }
        if case.row == UnsignedS3 {
            case.url = network.s3_url(&format!("/{}/index.html", case.owner));
        }
        case.assert_status(network, column, status).await;
    }
}

#[tokio::test]
async fn explain_purge_and_block_act_on_what_a_url_serves() {
    let (mut network, mut cases) = start(Database::Sqlite).await;
    for case in &cases {
        let (Case { row, url, .. }, operator) = (case, &network.operator);
        if case.has(Explain) {
            assert_eq!(case.explain(&network).await["id"], case.id, "{row:?}");
        }
        if case.has(Purge) {
            case.assert_purged(&network).await;
        }
        assert_eq!(case.visit(&network).await.body, case.content);
        operator.run(&format!("block {url} --wait")).await;
        case.assert_status(&network, Block, 451).await;
    }
    assert_survives_restart(&mut network, &mut cases, Block, 451).await;

    let list: Vec<&str> = cases.iter().map(|case| case.url.as_str()).collect();
    network.operator.cli.write("urls.txt", format!("\u{feff}{}\r\n", list.join("\r\n")));
    network.operator.run("unblock --from-file urls.txt --wait").await;
    for case in &cases {
        assert_eq!(case.visit(&network).await.body, case.content);
        if case.row == AllowedReferrer {
            assert_eq!(case.embed(&network, "https://other.test/").await.status, 403);
        }
    }
}

on_both_databases!(billing_caps_and_suspensions_follow_the_url);

async fn billing_caps_and_suspensions_follow_the_url(database: Database) {
    let (mut network, mut cases) = start(database).await;
    let traffic = async |owner: &str| {
        network.operator.get(&format!("/usage?owner={owner}")).await["trafficBytes"]
            .as_u64()
            .unwrap()
    };
    // The edge reports in order, so this request is recorded after those of all rows.
    network.tenant("last").await.store("last", "a", "last").await;
    network.assert_status("http://cdn.test/cdn/n/last/a", 200).await;
    eventually("the edge has reported", async || traffic("last").await > 0).await;
    for case in &cases {
        let expected = if case.has(Billing) { case.content.len() as u64 } else { 0 };
        eventually(&format!("{:?} is billed", case.row), async || {
            traffic(&case.owner).await >= expected
        })
        .await;
        assert_eq!(traffic(&case.owner).await, expected, "{:?}", case.row);
    }
    assert_eq!(traffic("bystander").await, 0);

    for case in &cases {
        case.change_limits(&network, "/limits", json!({"trafficCapBytes": 1})).await;
        let reply = case.visit(&network).await;
        match case.row {
            S3 | UnsignedS3 => assert_eq!(xml_text(&reply, "Code"), "OwnerTrafficCap"),
            _ if case.has(Cap) => assert_eq!(reply.code(), "OWNER_TRAFFIC_CAP"),
            _ => assert_eq!(reply.body, case.content),
        }
    }
    assert_survives_restart(&mut network, &mut cases, Cap, 429).await;

    for case in &cases {
        case.change_limits(&network, "/limits/suspend", json!({})).await;
        case.assert_status(&network, Suspension, 451).await;
        case.change_limits(&network, "/limits", json!({"trafficCapBytes": 0})).await;
    }
    assert_survives_restart(&mut network, &mut cases, Suspension, 451).await;

    for case in &cases {
        case.change_limits(&network, "/limits/resume", json!({})).await;
        assert_eq!(case.visit(&network).await.body, case.content);
    }
}
