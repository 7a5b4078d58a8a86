//! Files by their names in vaults, as viewers get them from a node that is told where names lead.

use bytes::Bytes;
use wcdn_types::{
    BlobId, Change, ContentId, Name, NameKey, NameTarget, NamedFile,
    link::{Link, LinkSecret, SignedUrlScope},
    pb::edge::v1::{Access, ApiKeys, LinkKey, NamedVault, session_response::Kind as Down},
};

use super::{
    Running, Scene,
    control_plane::VAULT,
    eventually,
    viewer::{self, Reply},
};

const VAULT_ID: &str = "vlt_1";
const FILE: &str = "fil_1";
const PEPPER: [u8; 32] = [7; 32];

fn file(id: BlobId, version: u32, media_type: &str) -> Option<NameTarget> {
    let (content, media_type) = (ContentId::Blob(id), media_type.into());
    Some(NameTarget::File(NamedFile { content, file: FILE.into(), version, media_type }))
}

fn name(path: &str, leads_to: Option<NameTarget>) -> Name {
    Name { key: NameKey::of_file(VAULT_ID, path), leads_to }
}

/// A link to a file, signed under the vault's first key.
fn link(path: &str) -> String {
    let secret = LinkSecret::new(&PEPPER, VAULT_ID, 1);
    let (until_s, covers) = (4_000_000_000, SignedUrlScope::File);
    let link = Link { until_s, key: 1, covers, is_head_only: false, network: None };
    format!("/cdn/l/{}/{VAULT}/{path}", link.sign(&secret, path))
}

impl Scene {
    fn store(&self, body: &'static str) -> BlobId {
        self.origin.store(Bytes::from_static(body.as_bytes()))
    }

    fn has_vault(&self, access: Access, names: Vec<Name>) {
        let link_keys = vec![LinkKey { number: 1, until_ms: 0 }];
        let (id, access) = (VAULT_ID.to_owned(), access.into());
        let vault = NamedVault { id, access, max_age_s: 300, link_keys, ..NamedVault::default() };
        self.control_plane.said(|said| (said.vault, said.names) = (Some(vault), names));
    }

    /// Has a node hear of an event, after which the control plane knows of it, too.
    async fn tell(&self, node: &Running, seq: u64, moved: Name) {
        self.control_plane.said(|said| said.head = (1, seq));
        if moved.leads_to.is_none() {
            // The edge rechecks an absent name, so the control plane must agree with its own event.
            self.control_plane.said(|said| said.names.retain(|name| name.key != moved.key));
        }
        node.apply(seq, Change::Names(vec![moved])).await;
    }

    /// A node that can check links.
    async fn ready_for_links(&self, link: &str) -> Running {
        let node = self.ready().await;
        assert_eq!(viewer::get(node.edge(), link).await.status, 503, "nobody has told it how");
        let keys = ApiKeys { pepper: PEPPER.to_vec().into(), ..ApiKeys::default() };
        self.control_plane.send(Down::Keys(keys)).await;
        eventually("the link can be checked", async || {
            viewer::get(node.edge(), link).await.status == 200
        })
        .await;
        node
    }
}

fn text(reply: &Reply) -> &str {
    std::str::from_utf8(&reply.body).unwrap()
}

#[tokio::test]
async fn name_resolves_to_the_target_of_the_latest_event() {
    let scene = Scene::new().await;
    let (one, two) = (scene.store("one"), scene.store("two"));
    let first = Name { key: NameKey::of_version(FILE, 1), leads_to: file(one, 1, "text/plain") };
    let names = vec![name("a.txt", file(one, 1, "text/plain")), first];
    scene.has_vault(Access::Public, names);
    let (node, path) = (scene.ready().await, format!("/cdn/n/{VAULT}/a.txt"));
    let reply = viewer::get(node.edge(), &path).await;
    assert_eq!((reply.status, text(&reply)), (200, "one"));
    assert_eq!(reply.header("cache-control"), "public, max-age=300, must-revalidate");
    assert_eq!(reply.header("content-type"), "text/plain");
    assert_eq!(reply.header("etag"), format!("\"{one}\""));

    scene.tell(&node, 11, name("a.txt", file(two, 2, "text/plain"))).await;
    let has_one = format!("if-none-match: \"{one}\"\r\n");
    let reply = viewer::request(node.edge(), "GET", &path, &has_one).await;
    assert_eq!((reply.status, text(&reply)), (200, "two"));
    let old = format!("{path}?version=1");
    assert_eq!(text(&viewer::get(node.edge(), &old).await), "one");
    let reply = viewer::request(node.edge(), "GET", &old, &has_one).await;
    assert_eq!(reply.status, 304);
    assert_eq!(reply.header("cache-control"), "public, max-age=300, must-revalidate");

    scene.tell(&node, 12, name("a.txt", None)).await;
    for path in [&*path, &old, "/cdn/n/other/a.txt"] {
        let reply = viewer::get(node.edge(), path).await;
        assert_eq!((reply.status, reply.header("cache-control")), (404, "no-store"), "{path}");
    }
}

#[tokio::test]
async fn signed_url_vault_reveals_nothing_and_rejects_revoked_urls() {
    let scene = Scene::new().await;
    let id = scene.store("a secret");
    scene.has_vault(Access::Private, vec![name("a.txt", file(id, 1, "text/plain"))]);
    let link = link("a.txt");
    let node = scene.ready_for_links(&link).await;
    let reply = viewer::get(node.edge(), &link).await;
    assert_eq!(text(&reply), "a secret");
    assert_eq!(reply.header("cache-control"), "private, max-age=300, must-revalidate");
    assert_eq!(reply.header("referrer-policy"), "no-referrer");
    assert!(!format!("{:?}", reply.headers).contains(&id.to_string()), "{reply:?}");

    let changed = link.replace("a.txt", "b.txt");
    let (there, not_there) = (format!("/cdn/n/{VAULT}/a.txt"), format!("/cdn/n/{VAULT}/b.txt"));
    for path in [&there, &not_there, &changed] {
        for method in ["GET", "HEAD"] {
            let has_it = format!("if-none-match: \"{id}\", *\r\nrange: bytes=0-0\r\n");
            let reply = viewer::request(node.edge(), method, path, &has_it).await;
            assert_eq!((reply.status, reply.header("cache-control")), (403, "no-store"), "{path}");
        }
    }

    let covers = SignedUrlScope::File;
    let expired = Link { until_s: 60, key: 1, covers, is_head_only: false, network: None };
    let expired = expired.sign(&LinkSecret::new(&PEPPER, VAULT_ID, 1), "a.txt");
    let reply = viewer::get(node.edge(), &format!("/cdn/l/{expired}/{VAULT}/a.txt")).await;
    assert_eq!(reply.status, 403);
    assert!(text(&reply).contains("expired at 1970-01-01T00:01:00Z"), "{reply:?}");

    let second = vec![LinkKey { number: 2, until_ms: 0 }];
    scene.control_plane.said(|said| said.vault.as_mut().unwrap().link_keys = second);
    let key = NameKey::of_vault(VAULT_ID);
    scene.tell(&node, 11, Name { key, leads_to: Some(NameTarget::ChangedVault) }).await;
    let reply = viewer::get(node.edge(), &link).await;
    assert_eq!(reply.status, 403);
    assert!(text(&reply).contains("revoked"), "{reply:?}");
}

#[tokio::test]
async fn names_and_signed_urls_survive_a_restart_without_a_control_plane() {
    let scene = Scene::new().await;
    let id = scene.store("a secret");
    scene.has_vault(Access::Key, vec![name("a.txt", file(id, 1, "text/plain"))]);
    let (known, unknown) = (link("a.txt"), link("b.txt"));
    scene.ready_for_links(&known).await.stop().await;
    scene.control_plane.stop();
    let node = scene.start(|_| {});
    node.is_ready().await;
    assert_eq!(text(&viewer::get(node.edge(), &known).await), "a secret");
    let reply = viewer::get(node.edge(), &unknown).await;
    assert_eq!((reply.status, reply.header("retry-after")), (503, "1"));
    assert!(text(&reply).contains("NAME_UNRESOLVED"), "{reply:?}");
    let path = format!("/cdn/n/{VAULT}/a.txt");
    for (key, status) in [("", 401), ("x-api-key: wcdn_some-key\r\n", 503)] {
        let reply = viewer::request(node.edge(), "GET", &path, key).await;
        assert_eq!(reply.status, status, "nobody has told which keys there are: {reply:?}");
    }
}

#[tokio::test]
async fn a_website_has_pages_and_rules_that_change_with_their_files() {
    let scene = Scene::new().await;
    let (page, rules) = (scene.store("<p>Hello"), scene.store("/old /new 302\n/gone / 200"));
    let names = vec![
        name("index.html", file(page, 1, "text/html")),
        name("_redirects", file(rules, 1, "")),
    ];
    scene.has_vault(Access::Public, names);
    scene.control_plane.said(|said| said.vault.as_mut().unwrap().site = true);
    let (node, site) = (scene.ready().await, format!("/cdn/n/{VAULT}"));
    let get = async |path: &str| viewer::get(node.edge(), &format!("{site}{path}")).await;
    for (path, status, location) in [
        ("?a=b", 307, "/?a=b"),
        ("/old?a=b", 302, "/new?a=b"),
        ("/index.html/", 404, ""),
        ("/_redirects", 404, ""),
    ] {
        let reply = get(path).await;
        let expected =
            if location.is_empty() { String::new() } else { format!("{site}{location}") };
        assert_eq!((reply.status, reply.header("location")), (status, &*expected), "{path}");
    }
    for path in ["/", "/gone"] {
        let reply = get(path).await;
        assert_eq!((reply.status, text(&reply)), (200, "<p>Hello"), "{path}");
        assert!(reply.header("content-security-policy").starts_with("sandbox allow-scripts"));
    }
    let other = scene.store("/old https://example.com/ 301");
    scene.tell(&node, 11, name("_redirects", file(other, 2, "text/plain"))).await;
    let reply = get("/old").await;
    assert_eq!((reply.status, reply.header("location")), (301, "https://example.com/"));
    assert_eq!(get("/gone").await.status, 404);
}

#[tokio::test]
async fn a_cached_404_is_rechecked_before_the_event_of_a_write_arrives() {
    for is_website in [false, true] {
        let scene = Scene::new().await;
        scene.has_vault(Access::Public, Vec::new());
        scene.control_plane.said(|said| said.vault.as_mut().unwrap().site = is_website);
        let node = scene.ready().await;
        let path = format!("/cdn/n/{VAULT}/./simple/demo/");
        assert_eq!(viewer::get(node.edge(), &path).await.status, 404);

        let page =
            name("simple/demo/.wcdn-index-k7q2m9x4", file(scene.store("page"), 1, "text/html"));
        scene.control_plane.said(|said| said.names.push(page));
        // On a busy host, the recheck can outlast its request. No event is ever sent.
        let is_served = async || viewer::get(node.edge(), &path).await.status == 200;
        eventually("the edge serves the page", is_served).await;
    }
}
