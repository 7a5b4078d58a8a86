//! The rows of the matrix: one file for each kind of URL and each storage layout.

use std::io::Write as _;

use bytes::Bytes;
use flate2::{Compression, write::GzEncoder};
use http::Method;
use jiff::{Timestamp, fmt::rfc2822::DateTimeParser};
use serde_json::{Value, json};
use wcdn_dev::standin::sites::{SiteDefinition, SiteFile};
use wcdn_proto::ObjectId;
use wcdn_tests::{bytes, client::Reply, eventually, sites, walrus_sites};

use self::{Kind::*, Property::*};
use super::network::{LARGE, Network};
use crate::names::signed_urls::link;

/// Approximate size of a file that is not [`Sliced`]. It spans two encryption chunks.
const SMALL: usize = 70_000;

pub(super) const CDN_HOST: &str = "cdn.test";

/// A kind of URL.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    Blob,
    AggregatorBlob,
    SuiObject,
    Patch,
    QuiltFile,
    Ipfs,
    WalrusSite,
    Name,
    SignedUrl,
    WebsiteVault,
    Site,
    Preview,
    CustomDomain,
    VaultDomain,
}

/// A way in which a file is stored or served.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Property {
    Batched,
    Sliced,
    Encrypted,
    /// The edge compresses the file.
    Compressed,
    /// The file was uploaded with `Content-Encoding: gzip`.
    Precompressed,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Row(pub(super) Kind, pub(super) &'static [Property]);

pub(super) const ROWS: &[Row] = &[
    Row(Blob, &[]),
    Row(AggregatorBlob, &[]),
    Row(SuiObject, &[]),
    Row(Patch, &[Batched]),
    Row(QuiltFile, &[Batched]),
    Row(Ipfs, &[]),
    Row(Ipfs, &[Sliced]),
    Row(WalrusSite, &[Batched, Compressed]),
    Row(Name, &[]),
    Row(Name, &[Sliced]),
    Row(Name, &[Batched, Sliced]),
    Row(Name, &[Batched, Encrypted, Compressed]),
    Row(Name, &[Precompressed]),
    Row(SignedUrl, &[Batched, Encrypted]),
    Row(SignedUrl, &[Encrypted, Sliced]),
    Row(WebsiteVault, &[Batched]),
    Row(Site, &[Batched, Compressed]),
    Row(Preview, &[Batched, Compressed]),
    Row(CustomDomain, &[Batched, Compressed]),
    Row(VaultDomain, &[Batched, Compressed]),
];

impl Row {
    pub(super) fn has(self, property: Property) -> bool {
        self.1.contains(&property)
    }

    /// Returns whether the file is uploaded to the control plane. Only such files can be pending, and have a date.
    pub(super) fn is_uploaded(self) -> bool {
        matches!(
            self.0,
            Name | SignedUrl | WebsiteVault | Site | Preview | CustomDomain | VaultDomain
        )
    }

    fn content(self, seed: u64) -> Bytes {
        if self.has(Compressed) {
            return bytes(seed, SMALL).iter().map(|byte| b'a' + byte % 16).collect();
        }
        if self.has(Precompressed) {
            let mut encoder = GzEncoder::new(Vec::new(), Compression::none());
            encoder.write_all(&bytes(seed, SMALL)).unwrap();
            return encoder.finish().unwrap().into();
        }
        bytes(seed, if self.has(Sliced) { LARGE } else { SMALL })
    }
}

/// A host and a path on the edge, whose port changes at each restart.
#[derive(Debug)]
pub(super) struct Url {
    pub(super) host: String,
    pub(super) path: String,
}

impl Url {
    pub(super) fn cdn(path: impl Into<String>) -> Self {
        Self { host: CDN_HOST.into(), path: path.into() }
    }

    pub(super) fn home_page(host: impl Into<String>) -> Self {
        Self { host: host.into(), path: "/".into() }
    }

    pub(super) async fn send(
        &self,
        network: &Network,
        method: Method,
        headers: &[(&str, &str)],
    ) -> Reply {
        let fleet = &network.fleet;
        let url = fleet.edge(0, &self.path);
        let request = match &network.http2 {
            Some(client) => client.request(method, &url),
            None => fleet.client.request(method, &url).header("host", &self.host),
        };
        let request = headers.iter().fold(request, |it, (name, value)| it.header(name, value));
        request.send().await
    }

    pub(super) async fn get(&self, network: &Network, headers: &[(&str, &str)]) -> Reply {
        self.send(network, Method::GET, headers).await
    }

    /// Returns a response whose date is final. The edge clamps a date in the future to the current time.
    pub(super) async fn get_with_final_date(&self, network: &Network) -> Reply {
        eventually(&format!("{self:?} is served, with no date or a past one"), async || {
            let now = Timestamp::now().as_second();
            let reply = self.send(network, Method::HEAD, &[]).await;
            let date = DateTimeParser::new().parse_timestamp(reply.header("last-modified"));
            reply.status == 200 && !date.is_ok_and(|date| date.as_second() >= now)
        })
        .await;
        self.get(network, &[]).await
    }
}

/// A row's file. No two rows share bytes or a quilt, so a request for one does not warm another.
pub(super) struct Resource {
    pub(super) row: Row,
    pub(super) url: Url,
    pub(super) content: Bytes,
    /// The file's ID in the control plane, if it was uploaded.
    pub(super) file: Option<String>,
    /// The first response. Every later one must have the same validators.
    pub(super) first: Reply,
}

impl Resource {
    pub(super) async fn create(network: &Network, row: Row) -> Self {
        let index = ROWS.iter().position(|it| *it == row).unwrap();
        let name = format!("row-{index}");
        let content = row.content(index as u64 + 1);
        let (url, file) = match row.0 {
            Name | SignedUrl | WebsiteVault | VaultDomain => {
                upload(network, row, &name, &content).await
            }
            Site | Preview | CustomDomain => deploy(network, row.0, &name, &content).await,
            kind => (publish(network, kind, content.clone()).await, None),
        };
        network.barrier().await;
        let first = url.get_with_final_date(network).await;
        Self { row, url, content, file, first }
    }
}

async fn upload(
    network: &Network,
    row: Row,
    vault: &str,
    content: &Bytes,
) -> (Url, Option<String>) {
    let settings = json!({
        "name": vault,
        "access": if row.0 == SignedUrl { "private" } else { "public" },
        "site": row.0 == WebsiteVault,
        "batch": row.has(Batched),
        "compress": row.has(Compressed),
        "serverSideEncryption": row.has(Encrypted),
    });
    network.rest.has_vault(settings).await;
    let name = "index.html";
    let file = match row.has(Precompressed) {
        true => network.upload_with_header(vault, name, "Content-Encoding: gzip", content).await,
        false => network.rest.upload_to(vault, name, content).await,
    };
    if row.0 == VaultDomain {
        let host = "assets.customer.test";
        network.add_domain(&format!("/vaults/{vault}"), host).await;
        return (Url { host: host.into(), path: format!("/{name}") }, Some(file));
    }
    let path = match row.0 {
        SignedUrl => link(&network.rest, json!({"vault": vault, "path": name})).await,
        WebsiteVault => format!("/cdn/n/{vault}/"),
        _ => format!("/cdn/n/{vault}/{name}"),
    };
    (Url::cdn(path), Some(file))
}

/// Publishes an instant deploy, which is live while its page is pending.
async fn deploy(
    network: &Network,
    kind: Kind,
    site: &str,
    content: &[u8],
) -> (Url, Option<String>) {
    let files = [("index.html", str::from_utf8(content).unwrap())];
    let vault = network.sites.create_site(site).await.vault_id;
    let created = network.sites.create_deploy(sites::manifest(site, &files)).await;
    network.sites.upload(&vault, &created.missing[0], &files).await;
    let deploy = created.deploy.unwrap().id;
    let path = format!("/sites/{site}/deploys/{deploy}/publish?instant=true");
    network.call(Method::POST, &path, Value::Null).await;
    let host = match kind {
        Preview => format!("{deploy}--{site}.localhost"),
        CustomDomain => {
            network.add_domain(&format!("/sites/{site}"), "www.customer.test").await;
            "www.customer.test".to_owned()
        }
        _ => format!("{site}.localhost"),
    };
    let listed = network.call(Method::GET, &format!("/files?vault={vault}"), Value::Null).await;
    (Url::home_page(host), Some(listed["items"][0]["id"].as_str().unwrap().to_owned()))
}

/// Stores content on Walrus or IPFS directly.
async fn publish(network: &Network, kind: Kind, content: Bytes) -> Url {
    let fleet = &network.fleet;
    match kind {
        Blob => Url::cdn(format!("/cdn/{}", fleet.store(content).await)),
        AggregatorBlob => Url::cdn(format!("/v1/blobs/{}", fleet.store(content).await)),
        Ipfs => Url::cdn(format!("/ipfs/{}", fleet.ipfs().add_file(&content))),
        SuiObject => {
            let url = format!("{}/v1/blobs", fleet.publisher());
            let stored = fleet.client.request(Method::PUT, &url).body(content).send().await.json();
            let object = stored["newlyCreated"]["blobObject"]["id"].as_str().unwrap();
            Url::cdn(format!("/v1/blobs/by-object-id/{object}"))
        }
        Patch | QuiltFile => {
            let files = [("a", Bytes::from("neighbor"), "text/plain"), ("b", content, "video/mp4")];
            let (quilt, stored) = fleet.store_quilt(&files).await;
            let patch = stored["storedQuiltBlobs"][1]["quiltPatchId"].as_str().unwrap();
            match kind {
                Patch => Url::cdn(format!("/cdn/{patch}")),
                _ => Url::cdn(format!("/cdn/{quilt}/b")),
            }
        }
        WalrusSite => {
            let object = ObjectId::from_bytes([7; 32]);
            let site = SiteDefinition::new("site").with_file(SiteFile::new("/index.html", content));
            fleet.cluster.standin().unwrap().sites.publish(object, &site).await.unwrap();
            Url::home_page(walrus_sites::host(object))
        }
        _ => unreachable!("{kind:?} is uploaded"),
    }
}
