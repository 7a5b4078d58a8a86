//! A node that serves only what is pinned.

use bytes::Bytes;
use wcdn_node::config::Only;
use wcdn_types::{Change, ObjectId, Span};
use wcdn_walrus::quilt::{NewPatch, build};

use super::{
    Running, Scene, eventually,
    origin::encoding,
    viewer::{self, Reply},
};

const OBJECT: &str = "0x2a";

impl Scene {
    fn start_closed(&self) -> Running {
        self.start(|config| config.content.only = Some(Only::Pinned))
    }

    async fn closed(&self) -> Running {
        let running = self.start_closed();
        running.is_ready().await;
        running
    }
}

fn code(reply: &Reply) -> String {
    String::from_utf8(reply.body.clone()).unwrap()
}

#[tokio::test]
async fn what_is_not_pinned_is_403_by_every_path_and_method_before_any_origin_is_asked() {
    let scene = Scene::new().await;
    let id = scene.origin.store(Bytes::from(vec![7; 10_000]));
    let node = scene.closed().await;
    let paths = [
        format!("/cdn/{id}"),
        format!("/v1/blobs/{id}"),
        format!("/v1/blobs/{id}/byte-range?start=1&length=5"),
        format!("/cdn/{id}/a.txt"),
        format!("/v1/quilts/{id}/patches"),
    ];
    let conditional = format!("if-none-match: \"{id}\"\r\n");
    for path in &paths {
        for method in ["GET", "HEAD"] {
            for more in ["", "range: bytes=0-9\r\n", "if-none-match: *\r\n", &conditional] {
                let more = format!("{more}origin: https://app.example\r\n");
                let reply = viewer::request(node.edge(), method, path, &more).await;
                assert_eq!(reply.status, 403, "{method} {path} {more}");
                assert_eq!(reply.header("cache-control"), "no-store");
                assert_eq!(reply.header("access-control-allow-origin"), "*");
                assert_eq!(reply.header("etag"), "");
            }
        }
    }
    let reply = viewer::get(node.edge(), &paths[0]).await;
    assert!(code(&reply).contains("\"code\":\"NOT_SERVED_HERE\""), "{reply:?}");
    let reply = viewer::get(node.edge(), &paths[1]).await;
    assert!(code(&reply).contains("\"status\":\"PERMISSION_DENIED\""), "{reply:?}");
    assert_eq!(scene.origin.asked(), 0, "no origin is asked for it");
    assert_eq!(node.metric("events_not_ours_total").await, "42");
    assert_eq!(viewer::get(node.edge(), "/status").await.status, 200);
}

#[tokio::test]
async fn a_pin_opens_a_blob_at_once_and_its_end_closes_it_though_it_is_in_memory() {
    let scene = Scene::new().await;
    let id = scene.origin.store(Bytes::from(vec![7; 10_000]));
    let object: ObjectId = OBJECT.parse().unwrap();
    scene.origin.hold(object, id);
    let node = scene.closed().await;
    let paths = [format!("/cdn/{id}"), format!("/v1/blobs/by-object-id/{object}")];
    for path in &paths {
        assert_eq!(viewer::get(node.edge(), path).await.status, 403, "{path}");
    }
    node.apply(11, Change::Pin(vec![id])).await;
    for path in &paths {
        assert_eq!(viewer::get(node.edge(), path).await.status, 200, "{path}");
    }
    let conditional = format!("if-none-match: \"{id}\"\r\n");
    let unchanged = async || viewer::request(node.edge(), "GET", &paths[0], &conditional).await;
    assert_eq!(unchanged().await.status, 304);
    node.apply(12, Change::Unpin(vec![id])).await;
    for path in &paths {
        assert_eq!(viewer::get(node.edge(), path).await.status, 403, "{path}");
    }
    assert_eq!(unchanged().await.status, 403);
}

#[tokio::test]
async fn files_of_a_pinned_quilt_are_served_and_what_is_blocked_stays_withheld() {
    let scene = Scene::new().await;
    let file = NewPatch {
        identifier: "one".to_owned(),
        tags: Default::default(),
        data: Bytes::from_static(b"a file"),
    };
    let built = build(encoding(), vec![file]).unwrap();
    let id = scene.origin.store(built.blob);
    let patch = built.index.find("one").unwrap().id(id);
    let node = scene.closed().await;
    let paths = [
        format!("/cdn/{id}/one"),
        format!("/cdn/{patch}"),
        format!("/v1/blobs/by-quilt-id/{id}/one"),
        format!("/v1/blobs/by-quilt-patch-id/{patch}"),
        format!("/v1/quilts/{id}/patches"),
    ];
    let statuses = async || {
        let mut statuses = Vec::new();
        for path in &paths {
            statuses.push(viewer::get(node.edge(), path).await.status);
        }
        statuses
    };
    assert_eq!(statuses().await, [403; 5]);
    node.apply(11, Change::Pin(vec![id])).await;
    assert_eq!(statuses().await, [200; 5]);
    node.block(12, wcdn_types::ContentId::Blob(id)).await;
    assert_eq!(statuses().await, [451; 5]);
}

#[tokio::test]
async fn a_node_that_was_told_nothing_yet_says_503_of_what_may_be_pinned_even_after_its_grace() {
    let scene = Scene::new().await;
    let id = scene.origin.store(Bytes::from_static(b"some blob"));
    scene.control_plane.stop();
    let node = scene.start(|config| {
        config.content.only = Some(Only::Pinned);
        config.control.start_grace = Span::millis(50);
    });
    node.is_ready().await;
    let reply = viewer::get(node.edge(), &format!("/cdn/{id}")).await;
    assert_eq!((reply.status, reply.header("retry-after")), (503, "1"));
    assert!(code(&reply).contains("UNCONFIRMED"), "{reply:?}");
    assert_eq!(scene.origin.asked(), 0);
}

#[tokio::test]
async fn what_was_pinned_before_a_restart_is_served_without_any_control_plane() {
    let scene = Scene::new().await;
    let (id, other) = (
        scene.origin.store(Bytes::from_static(b"some blob")),
        scene.origin.store(Bytes::from_static(b"another blob")),
    );
    let node = scene.closed().await;
    node.apply(11, Change::Pin(vec![id])).await;
    node.stop().await;
    scene.control_plane.stop();
    let node = scene.start_closed();
    eventually("it is served", async || {
        viewer::get(node.edge(), &format!("/cdn/{id}")).await.status == 200
    })
    .await;
    assert_eq!(viewer::get(node.edge(), &format!("/cdn/{other}")).await.status, 403);
}
