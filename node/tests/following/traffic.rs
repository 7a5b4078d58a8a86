//! What viewers take, told to control planes; and a node that is to take no further ones.

use bytes::Bytes;
use tokio::{io::AsyncWriteExt as _, net::TcpStream};
use wcdn_types::pb::edge::v1::{Cordon, Traffic, session_response::Kind};

use super::{Scene, eventually, viewer};

#[tokio::test]
async fn traffic_is_reported_once_despite_lost_responses_and_restarts() {
    const TIMES: u64 = 5;
    const LENGTH: usize = 5_000;
    let scene = Scene::new().await;
    let id = scene.origin.store(Bytes::from(vec![1; LENGTH]));
    scene.control_plane.said(|said| said.lost_answers = 1);
    for _ in 0..2 {
        let node = scene.ready().await;
        for _ in 0..TIMES {
            assert_eq!(viewer::get(node.edge(), &format!("/cdn/{id}")).await.body.len(), LENGTH);
        }
        let refused = viewer::get(node.edge(), "/cdn/nonsense").await.status;
        assert!((400..500).contains(&refused), "{refused}");
        node.stop().await;
    }
    // Whatever the others could not tell at their end.
    let _node = scene.ready().await;
    let told = || {
        scene.control_plane.said(|said| {
            let records: Vec<&Traffic> = said.traffic.values().flat_map(|it| it.values()).collect();
            let contents = records.iter().flat_map(|record| &record.contents);
            let of_blob = contents.filter(|it| *it.content == id.as_bytes()[..]);
            let (requests, bytes) =
                of_blob.fold((0, 0), |sum, it| (sum.0 + it.requests, sum.1 + it.bytes));
            let sources = records.iter().flat_map(|record| &record.sources);
            let refused: u64 = sources.map(|source| source.responses[2]).sum();
            (requests, bytes, refused)
        })
    };
    let taken = (2 * TIMES, 2 * TIMES * LENGTH as u64, 2);
    eventually("all of it is told, once", async || told() == taken).await;
}

#[tokio::test]
async fn cordoned_node_serves_but_is_not_ready_until_uncordoned() {
    let scene = Scene::new().await;
    let node = scene.ready().await;
    let ready = async || viewer::get(node.node.admin_addr(), "/readyz").await;
    let cordon = |cordoned| {
        let reason = "disk is failing".to_owned();
        Kind::Cordon(Cordon { cordoned, reason, for_ms: 0 })
    };
    scene.control_plane.send(cordon(true)).await;
    eventually("it is cordoned", async || ready().await.status == 503).await;
    assert_eq!(ready().await.body, b"cordoned\ndisk is failing\n");
    let mut kept = TcpStream::connect(node.edge()).await.unwrap();
    kept.write_all(b"GET /status HTTP/1.1\r\nhost: x\r\n\r\n").await.unwrap();
    let reply = viewer::end(kept).await;
    assert_eq!((reply.status, reply.header("connection")), (200, "close"));
    scene.control_plane.end_session();
    let sessions = || scene.control_plane.said(|said| said.registered.len());
    eventually("there is another session", async || sessions() == 2).await;
    assert_eq!(ready().await.status, 503, "it outlasts the session");
    scene.control_plane.send(cordon(false)).await;
    eventually("it is ready again", async || ready().await.status == 200).await;
}
