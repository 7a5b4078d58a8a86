//! Warm blobs on two edges with disks.

use std::{net::SocketAddr, sync::Arc};

use bytes::Bytes;
use tempfile::TempDir;
use tokio::{net::TcpListener, time::Instant};
use tokio_util::sync::CancellationToken;
use wcdn_types::{ByteSize, ContentId, Span};

use super::{
    origin::Origin,
    scene::{KEY, Scene, at, blob, member, without_timeouts},
};
use crate::{
    config::Config,
    content::Source,
    entry::{Key, Level, Part},
    event_log::words::Word,
    keep_warm::copies::{Copies, CopyState, Progress},
    peer::{attestation::Voucher, tls},
    peer_server::{Server, serve},
    warm_index::WarmBlob,
};

struct Keeper {
    scene: Scene,
    origin: Origin,
    copies: Copies,
    _directory: TempDir,
}

impl Keeper {
    async fn start(blob: &WarmBlob, body: &Bytes, listener: TcpListener, peer: SocketAddr) -> Self {
        let directory = tempfile::tempdir().unwrap();
        let with_disk = |config: &mut Config| {
            without_timeouts(config);
            config.fetch.hedge = 0.0;
            config.cache.disk.path = directory.path().to_owned();
            config.cache.disk.size = ByteSize::mib(16);
            config.cache.disk.timeout = Span::secs(60);
        };
        let (scene, origin) = Scene::with(&blob.id, body.clone(), peer, with_disk).await;
        let Scene { config, cache, fills, metrics, tasks, peers, .. } = &scene;
        cache.disk().unwrap().loaded().await;
        let (_, tls) = tls::configs(&KEY, None).unwrap();
        let voucher = Arc::new(Voucher::new(&KEY, None));
        let server = Arc::new(Server::new(config, cache, fills, &metrics.peer, tls, voucher));
        let never = CancellationToken::new();
        tasks.spawn(serve(server, listener, (tasks.clone(), tasks.clone()), never.clone(), never));
        let view = peers.shared.view.clone();
        let copies = Copies::new(
            Arc::clone(cache),
            fills.clone(),
            scene.account(),
            view,
            Some(peers.clone()),
        );
        copies.list(blob);
        Self { scene, origin, copies, _directory: directory }
    }
}

/// Two edges, each of which considers the other the owner of the blob. Only `full` stores it.
struct Region {
    blob: WarmBlob,
    body: Bytes,
    full: Keeper,
    empty: Keeper,
    empty_address: SocketAddr,
}

impl Region {
    async fn start() -> Self {
        let (id, body) = blob(1, 10_000);
        // The listed size of a quilt can be an estimate.
        let blob =
            WarmBlob { id, vault: "vault".into(), size: 9_000, owner_key: 1, is_quilt: true };
        let first = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let second = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let full_address = first.local_addr().unwrap();
        let empty_address = second.local_addr().unwrap();
        let full = Box::pin(Keeper::start(&blob, &body, first, empty_address)).await;
        let empty = Box::pin(Keeper::start(&blob, &body, second, full_address)).await;
        assert_eq!(full.copies.inspect(&blob).await, Some(CopyState::Missing));
        assert_eq!(Box::pin(full.copies.fetch(&blob)).await.unwrap(), Progress::Complete);
        assert_eq!(full.copies.inspect(&blob).await, Some(CopyState::Held));
        empty.scene.cache.clear();
        Self { blob, body, full, empty, empty_address }
    }

    fn origin_requests(&self) -> usize {
        self.full.origin.asked.lock().len() + self.empty.origin.asked.lock().len()
    }
}

#[tokio::test]
async fn a_viewer_reads_from_a_keepers_disk_without_filling_its_memory() {
    let region = Box::pin(Region::start()).await;
    let id = region.blob.id;
    let got = region.empty.scene.get(id).await.unwrap();
    assert_eq!(got.bytes(), region.body);
    assert_eq!((got.source, got.level()), (Source::Peer, Level::Attested));
    assert_eq!(region.origin_requests(), 1);
    assert!(region.full.scene.cache.memory().get(&Key { id, part: Part::Whole }).is_none());
    assert!(!region.full.scene.log.pins.contains(&id));
}

#[tokio::test]
async fn a_former_keeper_protects_its_copy_until_the_new_ones_have_copied_it() {
    let region = Box::pin(Region::start()).await;
    let Region { blob, full, empty, .. } = &region;
    let view = &full.scene.peers.shared.view;
    for n in (0..u32::MAX).take_while(|_| view.rank(&blob.id) < 2) {
        view.see(&[member(&format!("new-{n}"), Some(region.empty_address))], Instant::now());
    }
    full.scene.peers.look();
    full.copies.hand_over(blob).await;
    assert_eq!(full.copies.inspect(blob).await, Some(CopyState::Leaving));

    Box::pin(empty.copies.fetch(blob)).await.unwrap();
    assert_eq!(empty.copies.inspect(blob).await, Some(CopyState::Held));
    assert_eq!(region.origin_requests(), 1);
    full.copies.hand_over(blob).await;
    assert_eq!(full.copies.inspect(blob).await, Some(CopyState::Unassigned));
}

#[tokio::test]
async fn a_purged_blob_is_not_copied_from_a_lagging_keeper() {
    let region = Box::pin(Region::start()).await;
    region.empty.scene.purge(region.blob.id, at(1, 1));
    Box::pin(region.empty.copies.fetch(&region.blob)).await.unwrap();
    assert_eq!(region.origin_requests(), 2);
}

#[tokio::test]
async fn pins_and_blocks_end_the_protection_of_a_warm_blob() {
    let region = Box::pin(Region::start()).await;
    let Region { blob, full, .. } = &region;
    let log = &full.scene.log;
    for (pinned, state) in [(u64::MAX, CopyState::DiskFull), (0, CopyState::Held)] {
        log.warm.set_pinned_bytes(pinned);
        log.warm.begin_sweep();
        assert_eq!(full.copies.inspect(blob).await, Some(state));
        assert_eq!(log.warm.is_protected(&blob.id), state == CopyState::Held);
    }
    log.blocked.hear(&[ContentId::Blob(blob.id)], Word { at: at(1, 1), is_set: true });
    assert_eq!(full.copies.inspect(blob).await, Some(CopyState::Blocked));
    assert!(!log.warm.is_protected(&blob.id));
}
