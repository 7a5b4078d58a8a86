//! Lookups in the caches of peers.

use std::{
    iter,
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering::Relaxed},
    },
    time::Duration,
};

use bytes::Bytes;
use tokio::{
    net::TcpListener,
    task::yield_now,
    time::{Instant, advance, pause, resume, timeout},
};
use tokio_util::{sync::CancellationToken, task::TaskTracker};
use wcdn_types::{ByteSize, Span};

use super::scene::{
    FakePeer, KEY, PATIENCE, Piece, Reply, Scene, at, blob, found, honest, member, rest, vouched,
    without_timeouts,
};
use crate::{
    cache::fill::{error::FillError, prefetch::Prefetcher},
    content::Source,
    entry::{Key, Part},
    peer::{
        error::PeerError,
        keepers::KEEPER_TIMEOUT,
        quilt_parts::PartRequest,
        wire::{Ask, Refusal},
    },
};

async fn until(is_done: impl Fn() -> bool) {
    let waiting = async {
        while !is_done() {
            yield_now().await;
        }
    };
    timeout(PATIENCE, waiting).await.unwrap();
}

#[tokio::test]
async fn a_hanging_handshake_counts_toward_the_timeout_of_a_request() {
    let (id, body) = blob(1, 1_000);
    let hanging = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let (scene, _origin) = Scene::with(&id, body, hanging.local_addr().unwrap(), |config| {
        config.peer.connect_timeout = Span::secs(3_600);
    })
    .await;
    let keeper = scene.peers.keepers(&id).pop().unwrap();
    let key = Key { id, part: Part::Whole };
    let ask = Ask {
        key,
        total: None,
        slice: 1 << 20,
        start: 0,
        least: at(1, 0),
        patience: KEEPER_TIMEOUT,
    };
    pause();
    assert!(matches!(keeper.open(ask).await, Err(PeerError::Silent(_))));
}

#[tokio::test]
async fn one_timeout_of_a_quilt_lookup_ejects_the_peer() {
    let (id, body) = blob(2, 1_000);
    let hanging = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let (scene, _origin) = Scene::new(&id, body, hanging.local_addr().unwrap()).await;
    let keeper = scene.peers.keepers(&id).pop().unwrap();
    pause();
    assert!(
        scene.peers.read_quilt_part(&keeper, &PartRequest::default(), |_| None).await.is_none()
    );
    assert!(!scene.asks_peers(id));
}

#[tokio::test]
async fn the_next_owner_is_skipped_when_the_first_has_used_almost_all_the_time() {
    let (id, body) = blob(3, 1_000);
    let respond = CancellationToken::new();
    let may_respond = respond.clone();
    let answer = move |_: &_| {
        let may_respond = may_respond.clone();
        Reply::Once(
            Box::new(move || may_respond.is_cancelled()),
            Box::new(Reply::Refused(Refusal::Behind)),
        )
    };
    let peer = FakePeer::start(&TaskTracker::new(), answer).await;
    let (scene, _origin) = Scene::with(&id, body, peer.address, |config| {
        // Peers get half of this.
        config.fetch.first_byte_timeout = Span::secs(30);
        config.fetch.hedge = 0.0;
    })
    .await;
    let key = Key { id, part: Part::Whole };
    for n in (0..u32::MAX).take_while(|_| scene.peers.route(&key).len() < 2) {
        add_peer(&scene, n, &peer);
    }
    let prefetcher = Prefetcher::new(scene.fills.clone(), scene.account(), 1);
    let (fetched, ()) = tokio::join!(Box::pin(prefetcher.fetch(id)), async {
        until(|| !peer.asked.lock().is_empty()).await;
        pause();
        advance(Duration::from_millis(13_500)).await;
        resume();
        respond.cancel();
    });
    assert!(fetched.is_ok());
    assert_eq!(peer.asked.lock().len(), 1);
}

#[tokio::test]
async fn a_failing_fill_queries_at_most_three_neighbors() {
    let (id, _) = blob(4, 1_000);
    let lookups = Arc::new(AtomicUsize::new(0));
    let counter = Arc::clone(&lookups);
    let lookup = move |_: &_| {
        counter.fetch_add(1, Relaxed);
        Reply::NotCached
    };
    let answer = |_: &_| Reply::Refused(Refusal::Behind);
    let peer = FakePeer::with_cache(&TaskTracker::new(), answer, lookup).await;
    let (scene, _origin) = Scene::new(&id, Bytes::from("corrupt"), peer.address).await;
    (0..5).for_each(|n| add_peer(&scene, n, &peer));
    let error = scene.get(id).await.unwrap_err();
    assert!(matches!(*error, FillError::Exhausted { .. }), "{error}");
    assert_eq!(lookups.load(Relaxed), 3);
}

#[tokio::test]
async fn a_neighbors_copy_completes_although_the_network_finds_no_memory() {
    let (id, body) = blob(5, 60_000);
    let respond = CancellationToken::new();
    let finish_copy = CancellationToken::new();
    let may_respond = respond.clone();
    let read_through = honest(id, body.clone());
    let answer = move |ask: &Ask| {
        let may_respond = may_respond.clone();
        Reply::Once(Box::new(move || may_respond.is_cancelled()), Box::new(read_through(ask)))
    };
    let mut pieces = rest(&body, 0);
    pieces.insert(1, Piece::Pause(finish_copy.clone()));
    let head = found(&body);
    let trailers = vouched(&KEY, &id, &body);
    let lookup = move |_: &_| Reply::Found(head, pieces.clone(), trailers.clone());
    let peer = FakePeer::with_cache(&TaskTracker::new(), answer, lookup).await;
    let (scene, origin) = Scene::with(&id, body.clone(), peer.address, |config| {
        without_timeouts(config);
        config.fetch.hedge = 0.0;
        config.cache.memory = ByteSize::mib(16);
    })
    .await;
    let owner = scene.peers.keepers(&id).pop().unwrap();
    let (got, ()) = tokio::join!(Box::pin(scene.get(id)), async {
        until(|| scene.metrics.peer.bytes.get() > 0).await;
        let _all_memory: Vec<_> = iter::from_fn(|| scene.cache.reserve(10_000)).collect();
        respond.cancel();
        // The read through the owner has given up.
        until(|| owner.in_flight() < 2).await;
        finish_copy.cancel();
    });
    let got = got.unwrap();
    assert!(got.bytes() == body && got.source == Source::Peer);
    assert!(origin.asked.lock().is_empty());
}

/// Adds an edge with the address of `peer` to the region.
fn add_peer(scene: &Scene, number: u32, peer: &FakePeer) {
    let added = member(&format!("added-{number}"), Some(peer.address));
    scene.peers.shared.view.see(&[added], Instant::now());
    scene.peers.look();
}
