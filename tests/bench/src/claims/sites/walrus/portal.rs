//! A model of the reference portal, which reads the chain and an aggregator for every request and caches nothing.

use anyhow::{Context as _, bail, ensure};
use aws_lc_rs::digest::{SHA256, digest};
use bytes::Bytes;
use wcdn_dev::standin::{
    Standin,
    sites::{PACKAGE, SiteFile, Sites},
};
use wcdn_proto::ObjectId;
use wcdn_tests::client::Client;
use wcdn_walrus::{
    Headers, HttpClient, HttpOptions,
    sites::{NameLookup, SuiClient},
};

/// Clients that keep their connections open between requests.
pub(super) struct Portal {
    full_node: SuiClient,
    aggregator: Client,
    aggregator_url: String,
    /// The source of patch IDs, which spares the model from decoding records.
    chain: Sites,
}

impl Portal {
    pub(super) fn new(simulator: &Standin) -> anyhow::Result<Self> {
        let http = HttpClient::new(HttpOptions::default());
        let url = simulator.aggregator_urls.first().context("there is no aggregator")?;
        Ok(Self {
            full_node: SuiClient::new(&http, simulator.full_node.url(), Headers::default()),
            aggregator: Client::default(),
            aggregator_url: url.to_string().trim_end_matches('/').to_owned(),
            chain: simulator.sites.clone(),
        })
    }

    /// Fetches a file of the site with a SuiNS name, in the portal's three round trips.
    pub(super) async fn get(&self, name: &str, file: &SiteFile) -> anyhow::Result<Bytes> {
        let NameLookup::Found(record) = self.full_node.lookup_name(name).await?.value else {
            bail!("{name} is not registered");
        };
        let site = record.site.context("the name has no site")?;
        let objects = self.full_node.versions(&[site, resource_id(site, &file.path)?]).await?.value;
        ensure!(objects.iter().all(Option::is_some), "{name} has no record for {}", file.path);
        let patch = self.chain.content_id(site, &file.path).context("the file is not stored")?;
        let url = format!("{}/v1/blobs/by-quilt-patch-id/{patch}", self.aggregator_url);
        let body = self.aggregator.get(&url).await.body;
        // The caller compares the content. Only the cost of the digest matters here.
        std::hint::black_box(digest(&SHA256, &body));
        Ok(body)
    }
}

/// Derives the ID of the dynamic field that describes a file. The path must be shorter than 128 bytes.
fn resource_id(site: ObjectId, path: &str) -> anyhow::Result<ObjectId> {
    let key = [&i8::try_from(path.len())?.to_le_bytes(), path.as_bytes()].concat();
    let mut hash = blake2b_simd::Params::new().hash_length(32).to_state();
    hash.update(&[0xf0]).update(site.as_bytes());
    hash.update(&(key.len() as u64).to_le_bytes()).update(&key);
    // The type tag of the struct `site::ResourcePath`.
    hash.update(&[0x07]).update(PACKAGE.as_bytes()).update(b"\x04site\x0cResourcePath\x00");
    Ok(ObjectId::from_bytes(hash.finalize().as_bytes().try_into()?))
}
