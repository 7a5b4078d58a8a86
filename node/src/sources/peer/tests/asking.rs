//! What a node makes of a peer that serves, fails, or refuses.

use std::{
    sync::{Arc, OnceLock, atomic::Ordering::Relaxed},
    time::Duration,
};

use tokio_util::task::TaskTracker;
use wcdn_types::ContentId;

use super::{
    origin::Asks,
    scene::{
        FakePeer, KEY, Piece, Reply, Scene, at, blob, found, honest, rest, vouched,
        without_timeouts,
    },
};
use crate::{
    cache::{
        Lookup,
        fill::{Want, error::FillError},
    },
    content::{Source, UnavailableReason},
    entry::{Key, Level, Part},
    event_log::words::Word,
    peer::wire::{Found, Refusal},
};

#[tokio::test]
async fn a_blob_comes_through_its_owner_without_another_check() {
    for length in [1, 60_000, 1_800_000] {
        let (id, body) = blob(1, length);
        let peer = FakePeer::start(&TaskTracker::new(), honest(id, body.clone())).await;
        let (scene, origin) = Scene::new(&id, body.clone(), peer.address).await;
        let got = scene.get(id).await.unwrap();
        assert_eq!((got.source, got.level()), (Source::Peer, Level::Attested), "{length} bytes");
        assert!(got.bytes() == body && got.entry.record().token == at(1, 0));
        assert!(got.entry.age() >= Duration::from_secs(5), "it is as old as at the peer");
        assert_eq!(scene.get(id).await.unwrap().source, Source::Memory);
        assert_eq!((origin.asked.lock().len(), scene.checks("match")), (0, 0));
        assert_eq!(peer.asked.lock().len(), 1);
    }
}

#[tokio::test]
async fn what_the_owner_did_not_check_is_checked_here() {
    let (id, body) = blob(2, 60_000);
    let bytes = body.clone();
    let answer = move |_: &_| Reply::Found(found(&bytes), rest(&bytes, 0), None);
    let peer = FakePeer::start(&TaskTracker::new(), answer).await;
    let (scene, origin) = Scene::new(&id, body.clone(), peer.address).await;
    let got = scene.get(id).await.unwrap();
    assert_eq!((got.source, got.level()), (Source::Peer, Level::Full));
    assert_eq!((got.bytes() == body, origin.asked.lock().len()), (true, 0));
}

#[tokio::test]
async fn where_the_owner_breaks_off_an_origin_goes_on_at_that_byte() {
    let (id, body) = blob(3, 1_800_000);
    let bytes = body.clone();
    let answer = move |_: &_| {
        let mut pieces = rest(&bytes, 0);
        pieces.truncate(150);
        pieces.push(Piece::Break);
        Reply::Found(found(&bytes), pieces, None)
    };
    let peer = FakePeer::start(&TaskTracker::new(), answer).await;
    let (scene, origin) = Scene::new(&id, body.clone(), peer.address).await;
    let got = scene.get(id).await.unwrap();
    assert_eq!((got.source, got.level()), (Source::Walrus, Level::Full));
    assert!(got.bytes() == body);
    assert_eq!(got.entry.record().token, at(1, 0), "as old as its oldest part");
    let asked = origin.asked.lock().clone();
    assert!(asked.len() == 1 && asked[0].is_some_and(|from| from <= 1_500_000), "{asked:?}");
    assert_eq!(scene.metrics.peer.resumed.get(), u64::from(asked[0] > Some(0)));
}

#[tokio::test]
async fn an_owner_that_is_gone_costs_nothing_but_a_fetch_and_is_left_alone() {
    let (id, body) = blob(4, 1_000);
    // Bound but not listening: connections are refused, and no other test gets the port.
    let closed = tokio::net::TcpSocket::new_v4().unwrap();
    closed.bind(([127, 0, 0, 1], 0).into()).unwrap();
    let address = closed.local_addr().unwrap();
    let (scene, origin) = Scene::new(&id, body.clone(), address).await;
    assert!(scene.asks_peers(id));
    let got = scene.get(id).await.unwrap();
    assert_eq!((got.source, got.level()), (Source::Walrus, Level::Full));
    assert_eq!(*origin.asked.lock(), [None]);
    assert!(!scene.asks_peers(id));
}

#[tokio::test]
async fn an_owner_with_a_slow_handshake_is_not_ejected() {
    let (id, body) = blob(4, 1_000);
    let tasks = TaskTracker::new();
    let peer = FakePeer::start(&tasks, honest(id, body.clone())).await;
    let busy = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let connect_timeout = crate::Config::default().peer.connect_timeout;
    let (scene, origin) = Scene::with(&id, body, busy.local_addr().unwrap(), |config| {
        config.peer.connect_timeout = connect_timeout;
        config.fetch.hedge = 0.0;
    })
    .await;
    tasks.spawn(async move {
        let (mut client, _) = busy.accept().await.unwrap();
        tokio::time::sleep(2 * connect_timeout.duration()).await;
        let mut server = tokio::net::TcpStream::connect(peer.address).await.unwrap();
        tokio::io::copy_bidirectional(&mut client, &mut server).await
    });
    assert_eq!(scene.get(id).await.unwrap().source, Source::Peer);
    assert!(scene.asks_peers(id) && origin.asked.lock().is_empty());
}

#[tokio::test]
async fn an_owner_that_says_nothing_is_not_waited_for() {
    let (id, body) = blob(5, 1_000);
    let peer = FakePeer::start(&TaskTracker::new(), |_: &_| Reply::Nothing).await;
    let (scene, origin) = Scene::with(&id, body.clone(), peer.address, without_timeouts).await;
    assert_eq!(scene.get(id).await.unwrap().source, Source::Walrus);
    assert_eq!((peer.asked.lock().len(), origin.asked.lock().len()), (1, 1));
}

#[tokio::test]
async fn an_owner_whose_body_stands_still_is_left_at_the_byte_reached() {
    let (id, body) = blob(6, 1_800_000);
    let bytes = body.clone();
    let answer = move |_: &_| {
        let mut pieces = rest(&bytes, 0);
        pieces.insert(100, Piece::Stall);
        Reply::Found(found(&bytes), pieces, None)
    };
    let peer = FakePeer::start(&TaskTracker::new(), answer).await;
    let (scene, origin) = Scene::with(&id, body.clone(), peer.address, |config| {
        config.fetch.idle_timeout = wcdn_types::Span::millis(200);
    })
    .await;
    let got = scene.get(id).await.unwrap();
    assert!(got.bytes() == body && got.source == Source::Walrus);
    assert_eq!(*origin.asked.lock(), [Some(1_000_000)]);
    assert!(!scene.asks_peers(id), "it is left alone for a while");
}

#[tokio::test]
async fn what_origins_do_not_give_is_believed_for_the_rest_of_its_time() {
    let (id, body) = blob(7, 1_000);
    for absence in [UnavailableReason::NotFound, UnavailableReason::Blocked] {
        let age = Duration::from_millis(1_500);
        let refusal = Refusal::Absent { absence, token: at(1, 0), age };
        let peer = FakePeer::start(&TaskTracker::new(), move |_: &_| Reply::Refused(refusal)).await;
        let (scene, origin) = Scene::new(&id, body.clone(), peer.address).await;
        match *scene.get(id).await.unwrap_err() {
            FillError::NotFound => assert_eq!(absence, UnavailableReason::NotFound),
            FillError::Blocked => assert_eq!(absence, UnavailableReason::Blocked),
            ref other => panic!("{other:?}"),
        }
        assert_eq!(origin.asked.lock().len(), 0);
        let refused = scene.cache.refused(&id).unwrap();
        assert!(refused.absence == absence && refused.age() >= age, "{refused:?}");
        scene.purge(id, at(1, 1));
        assert_eq!(scene.cache.refused(&id), None, "it may be there by now");
    }
}

#[tokio::test]
async fn refusals_that_are_none_of_ours_send_us_to_origins() {
    let (id, body) = blob(8, 1_000);
    let busy = Refusal::Busy(Some(Duration::from_secs(60)));
    for refusal in [
        busy,
        Refusal::Behind,
        Refusal::Failed,
        Refusal::Slow,
        Refusal::Malformed,
        Refusal::Withheld,
        Refusal::Absent {
            absence: UnavailableReason::NotFound,
            token: at(2, 0),
            age: Duration::ZERO,
        },
    ] {
        let peer = FakePeer::start(&TaskTracker::new(), move |_: &_| Reply::Refused(refusal)).await;
        let (scene, _) = Scene::new(&id, body.clone(), peer.address).await;
        let got = scene.get(id).await.unwrap();
        assert_eq!((got.source, got.bytes() == body), (Source::Walrus, true), "{refusal:?}");
        let is_left_alone = [busy, Refusal::Slow].contains(&refusal);
        assert_eq!(scene.asks_peers(id), !is_left_alone, "{refusal:?}");
    }
}

#[tokio::test]
async fn an_owner_whom_no_origin_serves_is_left_alone_in_time() {
    let (id, body) = blob(13, 1_000);
    let failing = |_: &_| Reply::Refused(Refusal::Failed);
    let peer = FakePeer::start(&TaskTracker::new(), failing).await;
    let (scene, _) = Scene::new(&id, body.clone(), peer.address).await;
    for asked in 1..=3 {
        assert_eq!(scene.get(id).await.unwrap().source, Source::Walrus);
        assert_eq!(peer.asked.lock().len(), asked);
        scene.cache.remove_all_of(&id);
    }
    assert!(!scene.asks_peers(id));
}

#[tokio::test]
async fn the_only_origin_is_asked_again_after_a_peer_was_faster_and_broke_off() {
    let (id, body) = blob(14, 1_800_000);
    let origin_asked = Arc::<OnceLock<Asks>>::default();
    let (bytes, asked) = (body.clone(), origin_asked.clone());
    let answer = move |_: &_| {
        let mut pieces = rest(&bytes, 0);
        pieces.truncate(150);
        pieces.push(Piece::Break);
        let asked = asked.clone();
        let is_so = move || asked.get().is_some_and(|asked| !asked.lock().is_empty());
        Reply::Once(Box::new(is_so), Box::new(Reply::Found(found(&bytes), pieces, None)))
    };
    let peer = FakePeer::start(&TaskTracker::new(), answer).await;
    let (scene, origin) = Scene::new(&id, body.clone(), peer.address).await;
    origin.holds_first.store(true, Relaxed);
    origin_asked.set(origin.asked.clone()).unwrap();
    let got = scene.get(id).await.unwrap();
    assert!(got.bytes() == body && got.source == Source::Walrus);
    let asked = origin.asked.lock().clone();
    assert!(asked.len() == 2 && asked[0].is_none(), "{asked:?}");
}

#[tokio::test]
async fn an_owner_cannot_make_a_small_blob_large() {
    let (id, body) = blob(15, 60_000);
    let bytes = body.clone();
    for source in [Source::Walrus, Source::Peer, Source::Memory] {
        let said = Found { source, total: 1_000_000, ..found(&bytes) };
        let bytes = body.clone();
        let answer = move |_: &_| Reply::Found(said, rest(&bytes, 0), None);
        let peer = FakePeer::start(&TaskTracker::new(), answer).await;
        let (scene, _origin) = Scene::with(&id, body.clone(), peer.address, |config| {
            config.cache.memory = wcdn_types::ByteSize::mib(4);
        })
        .await;
        let got = scene.get(id).await.unwrap();
        assert_eq!((got.source, got.level()), (Source::Walrus, Level::Full), "{source:?}");
        assert!(got.bytes() == body, "{source:?}");
    }
}

#[tokio::test]
async fn what_is_withheld_here_too_is_not_asked_of_origins() {
    let (id, body) = blob(9, 1_000);
    let peer =
        FakePeer::start(&TaskTracker::new(), |_: &_| Reply::Refused(Refusal::Withheld)).await;
    let (scene, origin) = Scene::new(&id, body, peer.address).await;
    let word = Word { at: at(1, 0), is_set: true };
    scene.log.blocked.hear(&[ContentId::Blob(id)], word);
    assert!(matches!(*scene.get(id).await.unwrap_err(), FillError::Withheld));
    assert_eq!(origin.asked.lock().len(), 0);
}

#[tokio::test]
async fn a_peer_is_asked_for_nothing_older_than_a_removal_and_not_believed_to_be_newer() {
    let (id, body) = blob(10, 1_000);
    let peer = FakePeer::start(&TaskTracker::new(), honest(id, body.clone())).await;
    let (scene, origin) = Scene::new(&id, body.clone(), peer.address).await;
    scene.purge(id, at(1, 5));
    let got = scene.get(id).await.unwrap();
    assert_eq!(peer.asked.lock()[0].least, at(1, 5));
    assert_eq!((got.source, got.entry.record().token), (Source::Walrus, at(1, 5)));
    assert_eq!(origin.asked.lock().len(), 1);
}

#[tokio::test]
async fn a_peer_in_a_higher_epoch_cannot_undo_a_purge_and_is_not_ejected() {
    let (id, body) = blob(11, 1_000);
    let bytes = body.clone();
    let answer = move |_: &_| {
        Reply::Found(Found { token: at(2, 0), ..found(&bytes) }, rest(&bytes, 0), None)
    };
    let peer = FakePeer::start(&TaskTracker::new(), answer).await;
    let (scene, _origin) = Scene::new(&id, body, peer.address).await;
    scene.purge(id, at(1, 5));
    assert_eq!(scene.get(id).await.unwrap().source, Source::Walrus);
    assert!(scene.asks_peers(id));
}

#[tokio::test]
async fn a_peer_that_knows_more_of_the_log_counts_as_if_it_knew_no_more() {
    let (id, body) = blob(11, 1_000);
    let bytes = body.clone();
    let answer = move |_: &_| {
        let found = Found { token: at(1, 9), ..found(&bytes) };
        Reply::Found(found, rest(&bytes, 0), vouched(&KEY, &id, &bytes))
    };
    let peer = FakePeer::start(&TaskTracker::new(), answer).await;
    let (scene, _origin) = Scene::new(&id, body, peer.address).await;
    let got = scene.get(id).await.unwrap();
    assert_eq!((got.source, got.entry.record().token), (Source::Peer, at(1, 0)));
    scene.purge(id, at(1, 1));
    assert!(matches!(scene.cache.lookup(&Key { id, part: Part::Whole }), Lookup::Miss));
}

#[tokio::test]
async fn without_hashes_readers_get_no_byte_of_a_peer_before_it_vouches_for_the_blob() {
    let (id, body) = blob(12, 1_800_000);
    let bytes = body.clone();
    let answer = move |_: &_| {
        let mut pieces = rest(&bytes, 0);
        pieces.push(Piece::Stall);
        Reply::Found(found(&bytes), pieces, vouched(&KEY, &id, &bytes))
    };
    let peer = FakePeer::start(&TaskTracker::new(), answer).await;
    let (scene, _origin) = Scene::new(&id, body.clone(), peer.address).await;
    let key = Key { id, part: Part::Whole };
    let patience = Duration::from_millis(500);
    let had = scene.fills.obtain(key, None, &scene.account(), Want::Beginning, patience).await;
    let error = had.unwrap_err();
    assert!(matches!(*error, FillError::Verifying | FillError::Slow { .. }), "{error:?}");
}
