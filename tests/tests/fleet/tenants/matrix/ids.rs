//! Every form of ID, checked against every rule of its vault, on an edge that serves only its own content and on an open one.

use bytes::Bytes;
use http::Method;
use serde_json::{Value, json};
use wcdn_node::config::Only;
use wcdn_proto::{ByteSize, QuiltPatchId};
use wcdn_tests::{client::Reply, decimal_id, eventually};

use super::store_bytes;
use crate::{
    images::{PHOTO, png_size},
    names::changed,
    support::{
        account::{Account, text},
        network::{Database, Network},
    },
};

const OWN_EDGE: usize = 0;
const OPEN_EDGE: usize = 1;

const STYLE: &str = "h1 { color: red }";

/// A URL of one of Ann's files.
struct Form {
    path: String,
    /// The status on the open edge if her vault refuses the request, and the ID is not hers to withdraw.
    fallback: Option<u16>,
    /// Whether the ID names nothing at all once the file is deleted.
    is_stable_id: bool,
}

impl Form {
    fn new(path: String) -> Self {
        Self { path, fallback: None, is_stable_id: false }
    }

    fn with_fallback(path: String, status: u16) -> Self {
        Self { fallback: Some(status), ..Self::new(path) }
    }

    async fn get(&self, network: &Network, edge: usize, referrer: &str) -> Reply {
        let request =
            network.fleet.client.request(Method::GET, &network.fleet.edge(edge, &self.path));
        request.header("referer", referrer).send().await
    }
}

async fn create_forms(network: &Network, ann: &Account) -> Vec<Form> {
    let fleet = &network.fleet;
    let file = ann.store("ann", "a.css", STYLE).await;
    let blob = text(&file["blobId"]);
    let url = format!("{}/v1/blobs?force=true", fleet.publisher());
    let stored = fleet.client.request(Method::PUT, &url).body(Bytes::from(STYLE)).send().await;
    let object = text(&stored.json()["newlyCreated"]["blobObject"]["id"]);
    let replaced = text(&ann.store("ann", "b.txt", "the first version").await["blobId"]);
    ann.store("ann", "b.txt", "the second version").await;
    let photo = text(&store_bytes(ann, "ann", "c.jpg", &Bytes::from_static(PHOTO)).await["blobId"]);

    let imported = fleet.store("imported".into()).await;
    let files = json!([{"name": "d.txt", "blobId": imported.to_string()}]);
    ann.post("/imports/files", json!({"vault": "ann", "files": files})).await;
    // The upload buys storage of its own, because the first copy is deletable.
    let url = format!("{}/v1/blobs?deletable=true", fleet.publisher());
    fleet.client.request(Method::PUT, &url).body(Bytes::from("uploaded again")).send().await;
    let again = text(&ann.store("ann", "e.txt", "uploaded again").await["blobId"]);

    ann.run("vaults update ann --batch --batch-delay 1s").await;
    let batched = ann.store("ann", "f.css", "h2 { color: blue }").await;
    let patch = text(&batched["blobId"]);
    let quilt = patch.parse::<QuiltPatchId>().unwrap().quilt();
    let url = format!("{}/v1/quilts/{quilt}/patches", fleet.aggregator(0));
    let identifier = text(&fleet.client.get(&url).await.json()[0]["identifier"]);
    fleet.operator().barrier().await;

    let mut forms = Vec::from(
        [
            format!("/cdn/{blob}"),
            format!("/cdn/{photo}?width=64&format=png"),
            format!("/cdn/{}", decimal_id(&blob)),
            format!("/v1/blobs/{blob}"),
            format!("/v1/blobs/{blob}/byte-range?start=1&length=5"),
            format!("/v1/blobs/by-object-id/{object}"),
            format!("/cdn/{replaced}"),
            format!("/cdn/{patch}"),
            format!("/v1/blobs/by-quilt-patch-id/{patch}"),
            format!("/v1/blobs/by-quilt-id/{quilt}/{identifier}"),
            format!("/cdn/{quilt}"),
            format!("/v1/quilts/{quilt}/patches"),
        ]
        .map(Form::new),
    );
    let stable = Form::new(format!("/cdn/{}", text(&batched["stableId"])));
    forms.extend([
        Form { is_stable_id: true, ..stable },
        // No gateway has the file.
        Form::with_fallback(format!("/ipfs/{}", text(&file["cid"])), 404),
        Form::with_fallback(format!("/cdn/{imported}"), 200),
        Form::with_fallback(format!("/cdn/{again}"), 200),
    ]);
    forms
}

/// Asserts that her vault refuses every form with `status`.
async fn assert_refused(network: &Network, forms: &[Form], referrer: &str, status: u16) {
    for form in forms {
        let reply = form.get(network, OWN_EDGE, referrer).await;
        assert_eq!(reply.status, status, "{}: {reply:?}", form.path);
        let reply = form.get(network, OPEN_EDGE, referrer).await;
        let is_gone = form.is_stable_id && reply.status == 404;
        let expected = form.fallback.unwrap_or(status);
        assert!(reply.status == expected || is_gone, "{} on the open edge: {reply:?}", form.path);
    }
}

/// Restarts both edges without a control plane.
async fn restart_in_outage(network: &mut Network) {
    network.fleet.stop_control_plane().await;
    for (edge, only) in [(OWN_EDGE, Some(Only::Own)), (OPEN_EDGE, None)] {
        Box::pin(network.fleet.restart_edge(edge, move |config| config.content.only = only)).await;
    }
}

async fn change(network: &Network, method: Method, path: &str, body: Value) {
    changed(&network.fleet, &network.operator.rest, (method, path), &body).await;
}

async fn restart_with_id_memory(network: &mut Network, memory: ByteSize) {
    for edge in [OWN_EDGE, OPEN_EDGE] {
        Box::pin(network.fleet.restart_edge(edge, move |config| config.names.id_memory = memory))
            .await;
    }
}

/// Checks that edges whose index has no capacity apply the same rules, and that they recover with more memory.
async fn check_full_index(network: &mut Network, forms: &[Form], referrer: &str) {
    restart_with_id_memory(network, ByteSize::new(0)).await;
    let added = network.operator.store("ann", "g.txt", "added to a full index").await;
    network.fleet.operator().barrier().await;
    let added = [Form::new(format!("/cdn/{}", text(&added["blobId"])))];
    for form in forms.iter().chain(&added) {
        for edge in [OWN_EDGE, OPEN_EDGE] {
            let reply = form.get(network, edge, referrer).await;
            assert_eq!(reply.status, 200, "{}: {reply:?}", form.path);
        }
    }
    assert_refused(network, forms, "https://other.test/", 403).await;
    network.operator.run("files delete ann/g.txt --wait").await;
    assert_refused(network, &added, referrer, 403).await;

    restart_with_id_memory(network, ByteSize::mib(1)).await;
    for edge in [OWN_EDGE, OPEN_EDGE] {
        let is_refused = async || added[0].get(network, edge, referrer).await.status == 403;
        eventually("the edge has listed the index again", is_refused).await;
    }
}

#[tokio::test]
async fn every_form_of_id_follows_its_vault() {
    let mut network = Network::start(Database::Sqlite, |topology| {
        topology.ipfs = true;
        topology.regions = 2;
    })
    .await;
    let own = Some(Only::Own);
    Box::pin(network.fleet.restart_edge(OWN_EDGE, move |config| config.content.only = own)).await;
    let ann = network.tenant("ann").await;
    let forms = Box::pin(create_forms(&network, &ann)).await;
    let by_object = forms.iter().find(|form| form.path.contains("by-object-id")).unwrap();
    let explained = ann.post("/explain", json!({"url": by_object.path})).await;
    assert_eq!(explained["vault"], "ann", "{explained}");
    let settings = json!({"resizeImages": true, "allowedReferrers": ["app.test"]});
    change(&network, Method::PATCH, "/vaults/ann", settings).await;

    let app = "https://app.test/";
    let stranger = Form::new(format!("/cdn/{}", network.fleet.store("a stranger's".into()).await));
    let mut sent = 0;
    for (edge, status) in [(OWN_EDGE, 403), (OPEN_EDGE, 200)] {
        assert_eq!(stranger.get(&network, edge, app).await.status, status);
        let mut replies = Vec::new();
        for form in &forms {
            let reply = form.get(&network, edge, app).await;
            assert_eq!(reply.status, 200, "{}: {reply:?}", form.path);
            // A listing counts as a request without bytes.
            sent += if form.path.ends_with("/patches") { 0 } else { reply.body.len() };
            replies.push(reply);
        }
        assert!(replies[0].header("content-type").starts_with("text/css"), "{:?}", replies[0]);
        assert_eq!(replies[0].header("cache-control"), "private, max-age=31536000, immutable");
        assert_eq!(png_size(&replies[1]), [64, 48]);
    }
    let traffic = async || network.operator.get("/usage?owner=ann").await["trafficBytes"].take();
    eventually("every form is billed", async || traffic().await == sent).await;

    assert_refused(&network, &forms, "https://other.test/", 403).await;
    let cap = |bytes: u64| json!({"owner": "ann", "trafficCapBytes": bytes});
    change(&network, Method::POST, "/limits", cap(1)).await;
    assert_refused(&network, &forms, app, 429).await;
    change(&network, Method::POST, "/limits", cap(0)).await;
    network.operator.run("vaults update ann --access private --wait").await;
    assert_refused(&network, &forms, app, 403).await;
    network.operator.run("vaults update ann --access public --wait").await;

    change(&network, Method::POST, "/limits/suspend", json!({"owner": "ann"})).await;
    assert_refused(&network, &forms, app, 451).await;
    restart_in_outage(&mut network).await;
    assert_refused(&network, &forms, app, 451).await;
    network.fleet.start_control_plane().await;
    network.operator = Account::new(&network.fleet, &network.operator.rest.key);
    change(&network, Method::POST, "/limits/resume", json!({"owner": "ann"})).await;
    assert_eq!(forms[0].get(&network, OWN_EDGE, app).await.body, STYLE);

    Box::pin(check_full_index(&mut network, &forms, app)).await;

    network.operator.run("vaults delete ann --files --wait").await;
    assert_refused(&network, &forms, app, 403).await;
    restart_in_outage(&mut network).await;
    assert_refused(&network, &forms, app, 403).await;
}
