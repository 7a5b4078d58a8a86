//! Warm blobs on two edges with disks.

use std::{net::SocketAddr, sync::Arc};

use bytes::Bytes;
use tempfile::TempDir;
use tokio::{net::TcpListener, time::Instant};
use tokio_util::sync::CancellationToken;
use wcdn_types::{BlobId, ByteSize, ContentId, Span, pb::edge::v1 as edge};
use wcdn_walrus::{
    blob_id,
    quilt::{self, NewPatch, Tags},
};

use super::{
    origin::Origin,
    scene::{KEY, Scene, at, blob, encoding, member, without_timeouts},
};
use crate::{
    cache::disk::Object,
    config::Config,
    content::Source,
    entry::{self, Entry, Key, Level, Part, Record},
    event_log::words::Word,
    keep_warm::{
        copies::{Copies, CopyState, Progress},
        reconciler::WarmReconciler,
        reports::WarmReports,
    },
    peer::{attestation::Voucher, tls},
    peer_server::{Server, serve},
    warm_index::{
        WarmBlob, WarmIndex,
        tests::{listing, open_writer},
    },
};

struct Keeper {
    scene: Scene,
    origin: Origin,
    copies: Copies,
    directory: TempDir,
}

impl Keeper {
    async fn start(blob: &WarmBlob, body: &Bytes, listener: TcpListener, peer: SocketAddr) -> Self {
        let directory = tempfile::tempdir().unwrap();
        let keeper = Box::pin(Self::open(directory, blob, body, listener, peer)).await;
        keeper.copies.list(blob);
        keeper
    }

    /// Starts an edge with an empty warm set.
    async fn open(
        directory: TempDir,
        blob: &WarmBlob,
        body: &Bytes,
        listener: TcpListener,
        peer: SocketAddr,
    ) -> Self {
        let with_disk = |config: &mut Config| {
            without_timeouts(config);
            config.fetch.hedge = 0.0;
            config.cache.disk.path = directory.path().to_owned();
            config.cache.disk.size = ByteSize::mib(16);
            config.cache.disk.write_rate = ByteSize::new(0);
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
        Self { scene, origin, copies, directory }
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
        Box::pin(Self::with_blob(id, body)).await
    }

    async fn with_blob(id: BlobId, body: Bytes) -> Self {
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
    // A copy in memory does not count.
    empty.scene.get(blob.id).await.unwrap();
    full.copies.hand_over(blob).await;
    assert_eq!(full.copies.inspect(blob).await, Some(CopyState::Leaving));

    empty.scene.cache.clear();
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

#[tokio::test]
async fn a_blob_that_exceeds_the_disk_is_reported_and_displaces_nothing() {
    let region = Box::pin(Region::start()).await;
    let copies = &region.full.copies;
    let large = WarmBlob { id: BlobId::from_bytes([9; 32]), size: 13 << 20, ..region.blob.clone() };
    copies.list(&large);
    assert_eq!(copies.inspect(&large).await, Some(CopyState::DiskFull));
    assert_eq!(copies.inspect(&region.blob).await, Some(CopyState::Held));
}

#[tokio::test]
async fn a_warm_blob_survives_eviction_right_after_a_restart() {
    const MIB: u64 = 1 << 20;
    let region = Box::pin(Region::start()).await;
    let Region { blob, body, full, empty_address, .. } = region;
    let sample = full.scene.get(blob.id).await.unwrap().entry;
    full.scene.cache.disk().unwrap().close().await;
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let restarted =
        Box::pin(Keeper::open(full.directory, &blob, &body, listener, empty_address)).await;
    let Scene { config, cache, .. } = &restarted.scene;

    let index = Arc::new(WarmIndex::new(&config.cache.disk, at(1, 0)));
    let mut writer = open_writer(&index).await;
    let listed = edge::WarmBlob {
        id: blob.id.as_bytes().to_vec().into(),
        vault: blob.vault.to_string(),
        size: blob.size,
        ..Default::default()
    };
    writer
        .apply(edge::ListWarmChangesResponse { blobs: vec![listed], ..listing(0, &[]) })
        .await
        .unwrap();
    let reconciler =
        WarmReconciler::new(index, restarted.copies, WarmReports::default(), Arc::default());

    let record = Record { length: MIB, total: MIB, ..sample.record().clone() };
    let memory = cache.reserve(entry::cost(MIB)).unwrap();
    let slices = vec![Bytes::from(vec![0xff_u8; 1 << 20])];
    let filler = Arc::new(Entry::new(record, sample.etag().clone(), slices, memory));
    let other = |n: u8| Object::blob(BlobId::from_bytes([n; 32]));
    let disk = cache.disk().unwrap();
    let overfill = async {
        for n in 1..=20 {
            // Unlike `store`, this waits for the write. The ID has no pin, so it can be evicted.
            disk.store_pinned(other(n), 0, &filler).await.unwrap();
        }
    };
    tokio::select! {
        biased;
        () = overfill => {}
        () = Box::pin(reconciler.run()) => panic!("the reconciler stopped"),
    }
    assert!(!disk.contains_any(other(1)));
    assert!(disk.contains(Object::blob(blob.id), 0..body.len() as u64));
    assert!(restarted.origin.asked.lock().is_empty());
}

#[tokio::test]
async fn files_of_a_warm_quilt_are_rechecked_within_the_region() {
    let data = Bytes::from(vec![7_u8; 5_000]);
    let digest = blake3::hash(&data);
    let files = vec![NewPatch { identifier: "a".to_owned(), tags: Tags::new(), data }];
    let built = quilt::build(encoding(), files).unwrap();
    let id = blob_id(encoding(), std::slice::from_ref(&built.blob)).unwrap();
    let file = built.index.patches()[0].id(id);
    let region = Box::pin(Region::with_blob(id, built.blob)).await;
    let scene = &region.empty.scene;
    let quilts = scene.quilts();
    let keeper = scene.peers.keepers(&id).pop().unwrap();
    let checks = scene.checks("match");

    quilts.recheck(file, digest, &keeper).await;
    assert_eq!(scene.metrics.fill.false_attestations.get(), 0);
    quilts.recheck(file, blake3::hash(b"damaged"), &keeper).await;
    assert_eq!(scene.metrics.fill.false_attestations.get(), 1);
    assert_eq!(scene.checks("match"), checks + 1, "the ID is computed once");
    assert_eq!(region.origin_requests(), 1);
}

#[tokio::test]
async fn a_recheck_neither_uses_nor_caches_a_damaged_copy() {
    let region = Box::pin(Region::start()).await;
    let Region { blob, body, full, empty, .. } = &region;
    let key = Key { id: blob.id, part: Part::Whole };
    let intact = full.scene.get(blob.id).await.unwrap().entry;
    let memory = full.scene.cache.reserve(entry::cost(body.len() as u64)).unwrap();
    let zeros = vec![Bytes::from(vec![0_u8; body.len()])];
    let damaged = Entry::new(intact.record().clone(), intact.etag().clone(), zeros, memory);
    full.scene.cache.memory().remove(&key);
    full.scene.cache.admit(key, Arc::new(damaged));

    assert!(empty.scene.fills.verified_warm_copy(blob.id).await.is_none());
    assert_eq!(empty.scene.checks("mismatch"), 1);
    assert!(empty.scene.cache.memory().get(&key).is_none());
}
