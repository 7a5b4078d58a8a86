//! Reads that depend on a blob's hashes, which storage nodes return late or the edge computes.

use std::{sync::atomic::Ordering::Relaxed, time::Duration};

use bytes::Bytes;
use futures_util::FutureExt as _;
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::{TcpListener, TcpSocket},
    task::{spawn_blocking, yield_now},
    time::{advance, pause},
};
use tokio_util::task::TaskTracker;
use wcdn_types::{BlobId, ByteSize};
use wcdn_walrus::SliverHashes;

use super::{
    origin::Origin,
    scene::{FakePeer, PATIENCE, Reply, Scene, at, blob, encoding, without_timeouts},
};
use crate::{
    cache::fill::{Obtained, Ready, Want, error::FillError},
    clients::Account,
    config::Config,
    content::Source,
    edge::error::{Code, ServeError},
    entry::{Key, Level, Part},
    peer::wire::Refusal,
    quilt::QuiltServeError,
};

/// A length that an edge with [`with_little_memory`] cannot hold, and that no quilt has.
const LARGE: usize = 600_001;

fn with_little_memory(config: &mut Config) {
    config.cache.memory = ByteSize::mib(4);
    without_timeouts(config);
}

/// Returns a socket that rejects connections, and keeps its port from other tests.
fn closed_socket() -> TcpSocket {
    let socket = TcpSocket::new_v4().unwrap();
    socket.bind(([127, 0, 0, 1], 0).into()).unwrap();
    socket
}

/// Returns a storage node's response body for the hashes of `body`.
fn metadata(body: &Bytes) -> Vec<u8> {
    SliverHashes::compute(encoding(), std::slice::from_ref(body)).unwrap().to_bcs()
}

/// Starts an owner that reports every blob as too large, with `total` bytes.
async fn owner_reporting(total: u64) -> FakePeer {
    let refusal = Refusal::Large { total, token: at(1, 0) };
    FakePeer::start(&TaskTracker::new(), move |_: &_| Reply::Refused(refusal)).await
}

/// Requests a blob's hashes without waiting, and returns whether they are being computed.
fn starts_computation(scene: &Scene, id: BlobId, account: &Account) -> bool {
    assert!(Box::pin(scene.fills.required_hashes(id, account)).now_or_never().is_none());
    scene.fills.is_verifying(&id)
}

#[tokio::test(start_paused = true)]
async fn a_client_runs_at_most_two_computations() {
    let ids = [1, 2, 3, 4].map(|n| BlobId::from_bytes([n; 32]));
    let peer = closed_socket();
    let (scene, _origin) = Scene::new(&ids[0], blob(1, 100).1, peer.local_addr().unwrap()).await;
    let client = scene.account();
    // No computation can end before this task yields.
    assert!(starts_computation(&scene, ids[0], &client));
    assert!(starts_computation(&scene, ids[1], &client));
    assert!(!starts_computation(&scene, ids[2], &client));
    assert!(starts_computation(&scene, ids[3], &scene.clients.own_account()));

    assert!(Box::pin(scene.fills.required_hashes(ids[0], &client)).await.is_err());
    assert!(starts_computation(&scene, ids[2], &client), "a failure releases its share");
}

#[tokio::test]
async fn a_quilt_whose_hashes_are_being_computed_gives_503() {
    let (id, body) = blob(2, LARGE);
    let peer = closed_socket();
    let (scene, origin) =
        Scene::with(&id, body, peer.local_addr().unwrap(), with_little_memory).await;
    origin.holds_first.store(true, Relaxed);
    let account = scene.account();
    assert!(starts_computation(&scene, id, &account));
    while origin.asked.lock().is_empty() {
        yield_now().await;
    }

    pause();
    let quilts = scene.quilts();
    let listed = Box::pin(quilts.list(id, &account, Duration::from_secs(1))).await;
    let Err(QuiltServeError::Fill(error)) = listed else { panic!("{listed:?}") };
    assert!(matches!(*error, FillError::Verifying), "{error:?}");
    assert_eq!(ServeError::from(&*error).code(), Code::Overloaded);
}

#[tokio::test]
async fn late_hashes_give_a_quilts_length_while_the_origin_is_silent() {
    // A blocking task keeps the paused clock from auto-advancing during socket I/O. It ends with the test.
    let (_running, finished) = std::sync::mpsc::sync_channel::<()>(0);
    let _clock_guard = spawn_blocking(move || finished.recv_timeout(PATIENCE));
    let (id, body) = blob(3, LARGE);
    let hashes = metadata(&body);
    let node = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", node.local_addr().unwrap());
    let peer = closed_socket();
    let (scene, origin) = Scene::with(&id, body, peer.local_addr().unwrap(), |config| {
        with_little_memory(config);
        config.walrus.storage_nodes = vec![url.parse().unwrap()];
    })
    .await;
    origin.holds_first.store(true, Relaxed);
    let respond_late = async {
        let (mut stream, _) = node.accept().await.unwrap();
        let mut request = Vec::new();
        while !request.ends_with(b"\r\n\r\n") {
            request.push(stream.read_u8().await.unwrap());
        }
        pause();
        // The hashes are overdue after 1.6 s, and their request times out after 3.2 s.
        advance(Duration::from_secs(2)).await;
        // The fill that asks the origin for the length.
        while scene.metrics.fill.fills.get() == 0 {
            yield_now().await;
        }
        let head = format!("HTTP/1.1 200 OK\r\ncontent-length: {}\r\n\r\n", hashes.len());
        stream.write_all(&[head.as_bytes(), &hashes].concat()).await.unwrap();
    };

    let quilts = scene.quilts();
    let account = scene.account();
    let (listed, ()) = tokio::join!(Box::pin(quilts.list(id, &account, PATIENCE)), respond_late);
    assert!(matches!(listed, Err(QuiltServeError::NotAQuilt(_))), "{listed:?}");
}

#[tokio::test]
async fn a_large_refusal_that_the_hashes_contradict_is_ignored() {
    let (id, body) = blob(4, 60_000);
    let node = Origin::start(&TaskTracker::new(), metadata(&body).into()).await;
    for nodes in [Vec::new(), vec![node.url.parse().unwrap()]] {
        let peer = owner_reporting(1_000_000).await;
        let (scene, _origin) = Scene::with(&id, body.clone(), peer.address, |config| {
            with_little_memory(config);
            config.walrus.storage_nodes = nodes;
        })
        .await;
        let got = scene.get(id).await.unwrap();
        assert_eq!((got.source, got.level()), (Source::Walrus, Level::Full));
        assert!(got.bytes() == body);
    }
}

#[tokio::test]
async fn a_blob_that_is_too_large_only_for_its_owner_is_read_in_slices() {
    let (id, body) = blob(5, 60_000);
    let peer = owner_reporting(60_000).await;
    let (scene, _origin) = Scene::with(&id, body, peer.address, |config| {
        without_timeouts(config);
        config.fetch.hedge = 0.0;
    })
    .await;
    let key = Key { id, part: Part::Whole };
    let obtained = scene.fills.obtain(key, None, &scene.account(), Want::Whole, PATIENCE).await;
    assert!(
        matches!(obtained, Ok(Obtained::Filled { ready: Ready::Large { total: 60_000, .. }, .. })),
        "{obtained:?}"
    );
}
