//! Walrus Sites on the simulated chain, as the real Sui client reads them.

use aws_lc_rs::digest::{SHA256, digest};
use wcdn_proto::{ObjectId, QuiltPatchId};
use wcdn_walrus::{
    Headers, field_id,
    sites::{FieldsPage, NameLookup, ObjectKind, SuiClient, SuiError},
};

use super::*;
use crate::standin::{
    chain::{STAKING_OBJECT, SYSTEM_OBJECT, WALRUS_PACKAGE},
    full_node::{FullNodeFaults, Method},
    sites::{
        PACKAGE, SiteDefinition, SiteFile,
        examples::{self, APP, PAGES, POINTER},
    },
};

const SITE: ObjectId = ObjectId::from_bytes([0xd4; 32]);

fn client(node: &FullNode) -> SuiClient {
    SuiClient::new(&HttpClient::new(HttpOptions::default()), node.url(), Headers::default())
}

async fn with_examples() -> (Standin, SuiClient) {
    let standin = walrus(|_| {}).await.standin;
    standin.sites.publish_examples().await.unwrap();
    let client = client(&standin.full_node);
    (standin, client)
}

async fn all_pages(client: &SuiClient, site: ObjectId) -> Vec<FieldsPage> {
    let (mut pages, mut token) = (Vec::new(), None);
    loop {
        let page = client.site_fields(&PACKAGE, &site, token).await.unwrap().value;
        token = page.next.clone();
        pages.push(page);
        if token.is_none() {
            return pages;
        }
    }
}

async fn sorted_paths(client: &SuiClient, site: ObjectId) -> Vec<String> {
    let resources = all_pages(client, site).await.into_iter().flat_map(|page| page.resources);
    let mut paths: Vec<_> = resources.map(|resource| resource.path).collect();
    paths.sort();
    paths
}

async fn version(client: &SuiClient, id: ObjectId) -> Option<u64> {
    client.versions(&[id]).await.unwrap().value[0]
}

#[tokio::test]
async fn aggregators_serve_the_quilt_patches_that_the_chain_lists() {
    let (standin, client) = with_examples().await;
    let page = all_pages(&client, PAGES).await.remove(0);
    assert_eq!((page.resources.len(), page.redirects.len(), page.ignored), (5, 5, 0));
    for file in examples::pages().files {
        let resource = page.resources.iter().find(|it| it.path == file.path).unwrap();
        let id = standin.sites.content_id(PAGES, &file.path).unwrap();
        assert_eq!(resource.content[..], id.parse::<QuiltPatchId>().unwrap().to_bytes());
        let path = format!("/v1/blobs/by-quilt-patch-id/{id}");
        assert_eq!(get(&standin.aggregator_urls[0], &path, "").await, (200, file.body.to_vec()));
        assert_eq!(&resource.sha256[..], digest(&SHA256, &file.body).as_ref());
    }
}

#[tokio::test]
async fn the_example_app_has_a_range_a_missing_blob_and_a_wrong_hash() {
    let (standin, client) = with_examples().await;
    let page = all_pages(&client, APP).await.remove(0);
    let patterns: Vec<_> = page.routes.iter().map(|route| route.pattern.as_str()).collect();
    assert_eq!(patterns, ["/*", "/api/*", "/x/*/y", "/void/*"]);
    let resource = |path| page.resources.iter().find(|it| it.path == path).unwrap();
    let fetch = async |path| {
        let id = standin.sites.content_id(APP, path).unwrap();
        get(&standin.aggregator_urls[0], &format!("/v1/blobs/{id}"), "").await
    };
    let part = resource("/part.txt");
    assert_eq!((part.range_start, part.range_end), (Some(4), Some(9)));
    assert_eq!(&part.sha256[..], digest(&SHA256, b"456789").as_ref());
    assert_eq!(fetch("/part.txt").await, (200, b"0123456789".to_vec()));
    assert_eq!(fetch("/gone.txt").await.0, 404);
    assert_eq!(fetch("/bad.txt").await, (200, b"B bad\n".to_vec()));
    assert_ne!(&resource("/bad.txt").sha256[..], digest(&SHA256, b"B bad\n").as_ref());
}

#[tokio::test]
async fn objects_are_sites_pointers_or_neither() {
    let (standin, client) = with_examples().await;
    let kind = async |id| client.site_object(&PACKAGE, &id).await.unwrap().value.map(|it| it.kind);
    standin.sites.create_object(SITE);
    assert_eq!(kind(PAGES).await, Some(ObjectKind::Site { name: "pages".to_owned() }));
    assert_eq!(kind(POINTER).await, Some(ObjectKind::Pointer(PAGES)));
    assert_eq!(kind(SITE).await, Some(ObjectKind::Other));
    standin.sites.delete(PAGES);
    assert_eq!(kind(PAGES).await, None);
    assert_eq!(sorted_paths(&client, PAGES).await.len(), 5);
}

#[tokio::test]
async fn repointing_a_name_raises_the_version_of_its_record() {
    let (standin, client) = with_examples().await;
    let lookup = async |name| client.lookup_name(name).await.unwrap().value;
    assert_eq!(lookup("nobody.sui").await, NameLookup::NotFound);
    assert_eq!(lookup("expired.sui").await, NameLookup::Expired);
    let NameLookup::Found(before) = lookup("docs.sui").await else { panic!("not found") };
    let record = before.id.unwrap();
    let old_version = version(&client, record).await.unwrap();

    standin.sites.register_name("docs.sui", Some(APP));
    let NameLookup::Found(after) = lookup("docs.sui").await else { panic!("not found") };
    assert_eq!((before.site, after.site, after.id), (Some(PAGES), Some(APP), Some(record)));
    assert!(version(&client, record).await.unwrap() > old_version);
    standin.sites.delete_name("docs.sui");
    assert_eq!(lookup("docs.sui").await, NameLookup::NotFound);
    assert_eq!(version(&client, record).await, None);
}

#[tokio::test]
async fn a_leaf_subname_expires_with_its_parent() {
    let (standin, client) = with_examples().await;
    let lookup = async || client.lookup_name("app.docs.sui").await.unwrap().value;
    let NameLookup::Found(leaf) = lookup().await else { panic!("not found") };
    assert_eq!((leaf.site, leaf.expires_at_ms), (Some(APP), None));
    standin.sites.expire_name("docs.sui");
    assert_eq!(lookup().await, NameLookup::Expired);
}

#[tokio::test]
async fn the_owner_of_a_site_owns_its_blob_objects() {
    let (standin, client) = with_examples().await;
    let package = client.object_package(&STAKING_OBJECT).await.unwrap().value.unwrap();
    assert_eq!(package, WALRUS_PACKAGE);
    let site = client.site_object(&PACKAGE, &APP).await.unwrap().value.unwrap();
    standin.sites.set_end_epoch(PAGES, 36);
    let page = client.owned_blobs(&package, &site.owner.unwrap(), None).await.unwrap().value;
    let mut blobs: Vec<_> = page.blobs.iter().map(|it| (it.blob.size, it.blob.end_epoch)).collect();
    blobs.sort();
    assert_eq!(blobs[..5], [(6, 87), (6, 87), (7, 87), (8, 87), (10, 87)]);
    assert_eq!((blobs.len(), blobs[5].1), (6, 36));
    assert!(page.blobs.iter().all(|it| it.blob.is_certified));
}

#[tokio::test]
async fn pages_are_limited_by_count_by_size_and_by_the_fault() {
    let (standin, client) = with_examples().await;
    let page_sizes = async |site| -> Vec<_> {
        let pages = all_pages(&client, site).await;
        pages.iter().map(|page| page.resources.len()).collect()
    };
    let publish = async |count, padding: usize| {
        let file = |n| SiteFile::new(format!("/{n}"), "x").with_header("x-a", "a".repeat(padding));
        let files = (0..count).map(file).collect();
        let site = SiteDefinition { files, ..SiteDefinition::new("large").with_plain_blobs() };
        standin.sites.publish(SITE, &site).await.unwrap();
    };
    publish(1_001, 1).await;
    assert_eq!(page_sizes(SITE).await, [1_000, 1]);
    publish(140, 4_000).await;
    let sizes = page_sizes(SITE).await;
    assert!(matches!(sizes[..], [110..=130, _]) && sizes[0] + sizes[1] == 140, "{sizes:?}");
    standin.full_node.set_faults(FullNodeFaults { max_page_size: Some(50), ..Default::default() });
    assert_eq!(page_sizes(SITE).await, [50, 50, 40]);
}

#[tokio::test]
async fn an_update_in_several_transactions_removes_files_before_it_adds_them() {
    let (standin, client) = with_examples().await;
    let site = SiteDefinition::new("site").with_file(SiteFile::new("/same", "1"));
    let with_page = |body| site.clone().with_file(SiteFile::new("/page", body));
    let first = standin.sites.publish(SITE, &with_page("1").with_route("/*", "/page")).await;
    let unchanged = standin.sites.content_id(SITE, "/same");

    let mut update = standin.sites.stage(SITE, &with_page("2")).await.unwrap();
    assert_eq!(version(&client, SITE).await, first.as_ref().ok().copied());
    let torn = update.commit(1);
    assert_eq!(sorted_paths(&client, SITE).await, ["/same"]);
    assert!(!update.is_done());
    let last = update.commit_all();
    assert!(update.is_done() && first.unwrap() < torn && torn < last);
    assert_eq!(version(&client, SITE).await, Some(last));
    assert_eq!(sorted_paths(&client, SITE).await, ["/page", "/same"]);
    assert_eq!(all_pages(&client, SITE).await[0].routes, []);
    assert_eq!(standin.sites.content_id(SITE, "/same"), unchanged);
}

#[tokio::test]
async fn a_second_full_node_can_lag_or_have_a_trailing_index() {
    let (mut standin, current) = with_examples().await;
    standin.add_full_node(listener().await).unwrap();
    let (node, old) = (&standin.full_nodes[1], standin.chain.snapshot());
    let (replica, old_version) = (client(node), standin.sites.version(PAGES));
    let site = examples::pages().with_file(SiteFile::new("/new", "new"));
    let new_version = standin.sites.publish(PAGES, &site).await.unwrap();

    node.set_faults(FullNodeFaults { lagging_at: Some(old.clone()), ..Default::default() });
    let lagging = replica.versions(&[PAGES]).await.unwrap();
    assert_eq!((lagging.value[0], lagging.checkpoint), (old_version, Some(old.checkpoint)));
    let fresh = current.versions(&[PAGES]).await.unwrap();
    assert!(fresh.value[0] == Some(new_version) && fresh.checkpoint > lagging.checkpoint);

    node.set_faults(FullNodeFaults { field_index_at: Some(old), ..Default::default() });
    assert_eq!(version(&replica, PAGES).await, Some(new_version));
    assert_eq!(sorted_paths(&replica, PAGES).await.len(), 5);
    assert_eq!(sorted_paths(&current, PAGES).await.len(), 6);
}

#[tokio::test]
async fn replicas_take_turns_and_serve_the_state_of_their_own_checkpoint() {
    let standin = walrus(|_| {}).await.standin;
    let (client, replica_lags) =
        (client(&standin.full_node), vec![Duration::ZERO, Duration::from_secs(300)]);
    standin.full_node.set_faults(FullNodeFaults { replica_lags, ..Default::default() });
    let version = standin.sites.publish(SITE, &SiteDefinition::new("new")).await.unwrap();
    let [fresh, lagging] =
        [client.versions(&[SITE]).await.unwrap(), client.versions(&[SITE]).await.unwrap()];
    assert_eq!((fresh.value[0], lagging.value[0]), (Some(version), None));
    assert!(lagging.checkpoint.unwrap() + 1_000 < fresh.checkpoint.unwrap());

    standin.chain.change(|state| state.epoch += 1);
    let epoch_behind =
        |secs| standin.chain.snapshot_behind(Duration::from_secs(secs)).ledger.walrus.epoch;
    assert_eq!([0, 300].map(epoch_behind), [EPOCH + 1, EPOCH]);
    tokio::time::pause();
    tokio::time::advance(Duration::from_secs(301)).await;
    assert_eq!(epoch_behind(300), EPOCH + 1);
}

#[tokio::test]
async fn a_finished_update_deletes_the_blobs_that_no_site_uses() {
    let standin = walrus(|_| {}).await.standin;
    let site = |bodies: &[&'static str]| SiteDefinition {
        files: bodies.iter().map(|body| SiteFile::new(format!("/{body}"), *body)).collect(),
        ..SiteDefinition::new("site").with_plain_blobs()
    };
    standin.sites.publish(APP, &site(&["shared"])).await.unwrap();
    standin.sites.publish(SITE, &site(&["kept", "shared", "old"])).await.unwrap();
    let ids =
        ["/kept", "/shared", "/old"].map(|path| standin.sites.content_id(SITE, path).unwrap());
    let status = async |n: usize| {
        get(&standin.aggregator_urls[0], &format!("/v1/blobs/{}", ids[n]), "").await.0
    };
    let mut update = standin.sites.stage(SITE, &site(&["kept"])).await.unwrap();
    update.commit(1);
    assert_eq!(status(2).await, 200);
    update.commit_all();
    assert_eq!([status(0).await, status(1).await, status(2).await], [200, 200, 404]);
    let (client, owner) = (client(&standin.full_node), site(&[]).owner);
    assert_eq!(
        client.owned_blobs(&WALRUS_PACKAGE, &owner, None).await.unwrap().value.blobs.len(),
        2
    );
}

#[tokio::test]
async fn the_system_object_can_be_read_with_grpc_web_over_http_1() {
    use prost::Message as _;
    let standin = walrus(|_| {}).await.standin;
    let object_id = Some(field_id(&SYSTEM_OBJECT, 3).to_string());
    let read_mask = Some(wcdn_walrus::sui::FieldMask { paths: vec!["object_type".into()] });
    let message =
        wcdn_walrus::sui::GetObjectRequest { object_id, read_mask, version: None }.encode_to_vec();
    let frame = [&[0][..], &u32::try_from(message.len()).unwrap().to_be_bytes(), &message].concat();
    let head = format!(
        "POST /sui.rpc.v2.LedgerService/GetObject HTTP/1.1\r\nhost: node\r\nconnection: close\r\n\
         content-type: application/grpc-web+proto\r\ncontent-length: {}\r\n\r\n",
        frame.len()
    );
    let url = standin.full_node_url.to_string();
    let mut stream =
        TcpStream::connect(url.trim_start_matches("http://").trim_end_matches('/')).await.unwrap();
    stream.write_all(&[head.as_bytes(), &frame].concat()).await.unwrap();
    let mut response = Vec::new();
    stream.read_to_end(&mut response).await.unwrap();
    let response = String::from_utf8_lossy(&response);
    for expected in ["x-sui-checkpoint-height", "SystemStateInnerV1", "grpc-status:0"] {
        assert!(response.contains(expected), "{expected}: {response}");
    }
}

#[tokio::test]
async fn a_site_can_change_between_pages() {
    let (standin, client) = with_examples().await;
    let (node, sites) = (&standin.full_node, standin.sites.clone());
    let before = sites.version(PAGES);
    node.set_faults(FullNodeFaults { touches_site_after_page: true, ..Default::default() });
    all_pages(&client, PAGES).await;
    assert!(sites.version(PAGES) > before);
    node.after_next_field_page(move || sites.delete(PAGES));
    all_pages(&client, PAGES).await;
    assert_eq!(version(&client, PAGES).await, None);
}

#[tokio::test]
async fn the_chain_name_the_delay_and_the_rate_limit_are_adjustable() {
    let (standin, client) = with_examples().await;
    let node = &standin.full_node;
    node.set_rate_limit(Some(2));
    assert_eq!(client.service_info().await.unwrap().value.chain, "unknown");
    let (chain, delay) = (Some("testnet".to_owned()), Duration::from_millis(20));
    node.set_faults(FullNodeFaults { chain, delay, ..Default::default() });
    let start = tokio::time::Instant::now();
    assert_eq!(client.service_info().await.unwrap().value.chain, "testnet");
    assert!(start.elapsed() >= delay);
    assert!(matches!(client.lookup_name("docs.sui").await, Err(SuiError::RateLimited)));
    node.set_rate_limit(None);
    client.lookup_name("docs.sui").await.unwrap();
    assert_eq!((node.calls(Method::LookupName), node.total_calls()), (2, 4));
}
