//! Revalidation of content that changes, is missing or is not cached.

use http::Method;
use serde_json::json;
use wcdn_proto::BlobId;
use wcdn_tests::{Fleet, bytes, client::Reply};

use super::{network::Network, resources::Url};
use crate::serving::compression::get;

/// The responses that viewers have cached from one URL.
struct History<'a> {
    network: &'a Network,
    url: Url,
    copies: Vec<Reply>,
}

impl History<'_> {
    /// Asserts that the URL serves `content`, and that no validator of a different copy matches it.
    async fn assert_changed_to(&mut self, content: &str) {
        let Self { network, url, copies } = self;
        network.barrier().await;
        let current = url.get(network, &[]).await;
        assert_eq!(current.body, content);
        assert_ne!(current.header("last-modified"), "");
        let language = current.header("content-language");
        let differs = |it: &&Reply| it.body != content || it.header("content-language") != language;
        for copy in copies.iter().filter(differs) {
            let etag = copy.header("etag");
            let date = copy.header("last-modified");
            let range = ("range", "bytes=1-");
            for (headers, status) in [
                (&[("if-none-match", etag)][..], 200),
                (&[("if-modified-since", date)], 200),
                (&[range, ("if-range", etag)], 200),
                (&[range, ("if-range", date)], 200),
                (&[("if-match", etag)], 412),
                (&[("if-unmodified-since", date)], 412),
            ] {
                let reply = url.get(network, headers).await;
                assert_eq!(reply.status, status, "{:?} to {content}: {headers:?}", copy.body);
            }
        }
        copies.push(current);
    }
}

#[tokio::test]
async fn rapid_writes_new_headers_and_rollbacks_give_no_false_304() {
    let network = &Network::start(|_| {}).await;
    network.rest.has_vault(json!({"name": "photos"})).await;
    let mut name = History { network, url: Url::cdn("/cdn/n/photos/a"), copies: Vec::new() };
    let file = network.rest.upload("a", &"one".into()).await;
    let id = network.certified(&file).await;
    name.assert_changed_to("one").await;
    assert_eq!(name.copies[0].header("etag"), format!("\"{id}\""));

    network.rest.upload("a", &"two".into()).await;
    name.assert_changed_to("two").await;
    network.upload_with_header("photos", "a", "Content-Language: de", b"two").await;
    name.assert_changed_to("two").await;
    assert_eq!(name.copies[2].header("content-language"), "de");

    network.certified(&file).await;
    network.call(Method::PUT, &format!("/files/{file}/current"), json!({"version": 1})).await;
    name.assert_changed_to("one").await;

    network.sites.create_site("shop").await;
    let mut site = History { network, url: Url::home_page("shop.localhost"), copies: Vec::new() };
    for page in ["old", "new"] {
        network.sites.deploy("shop", &[("index.html", page)]).await;
        site.assert_changed_to(page).await;
    }
    network.sites.roll_back("shop", "").await;
    site.assert_changed_to("old").await;

    // Once the dates are no longer clamped, they validate the current copy and still no other.
    for (mut history, content) in [(name, "one"), (site, "old")] {
        let current = history.url.get_with_final_date(network).await;
        let condition = ("if-modified-since", current.header("last-modified"));
        assert_eq!(history.url.get(network, &[condition]).await.status, 304);
        history.assert_changed_to(content).await;
    }
}

#[tokio::test]
async fn a_blob_is_revalidated_by_its_id_unless_it_is_known_to_be_missing() {
    let fleet = Fleet::single(|_| {}).await;
    let revalidate = async |id: BlobId, etags: &str| {
        get(&fleet.client, &fleet.edge(0, &format!("/cdn/{id}")), &[("if-none-match", etags)]).await
    };
    let id = fleet.store(bytes(1, 5_000)).await;
    let etag = format!("\"{id}\"");
    for etags in [etag.clone(), format!("W/{etag}"), format!("\"x\", {etag}")] {
        let reply = revalidate(id, &etags).await;
        assert_eq!(reply.status, 304);
        assert_eq!(reply.header("etag"), etag);
        assert!(!reply.headers.contains_key("content-length") && reply.body.is_empty());
    }
    let head = fleet.client.request(Method::HEAD, &fleet.edge(0, &format!("/v1/blobs/{id}")));
    assert_eq!(head.header("if-none-match", &etag).send().await.status, 304);
    assert_eq!(fleet.fetches(&id).await, 0);

    // A star matches only a blob that exists, so the edge must fetch it.
    assert_eq!(revalidate(id, "*").await.status, 304);
    assert_eq!(fleet.fetches(&id).await, 1);
    assert_eq!(revalidate(BlobId::from_bytes([1; 32]), "*").await.status, 404);

    let missing = BlobId::from_bytes([9; 32]);
    assert_eq!(fleet.get(&format!("/cdn/{missing}")).await.status, 404);
    assert_eq!(revalidate(missing, &format!("\"{missing}\"")).await.status, 404);
}
