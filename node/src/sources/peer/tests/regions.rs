//! Fills between two regions of one edge each.

use std::{
    cell::Cell,
    net::SocketAddr,
    sync::{Arc, atomic::Ordering::Relaxed},
    time::{Duration, SystemTime},
};

use bytes::Bytes;
use http::StatusCode;
use prometheus_client::metrics::counter::Counter;
use tokio::{
    net::TcpListener,
    time::{interval, timeout},
};
use tokio_util::{
    sync::{CancellationToken, DropGuard},
    task::TaskTracker,
};
use wcdn_types::{BlobId, ByteSize, ContentId, Position, Span};

use super::{
    origin::Origin,
    scene::{FakePeer, KEY, PATIENCE, Reply, Scene, at, blob, without_timeouts},
};
use crate::{
    cache::{disk::Object, fill::prefetch::Prefetcher},
    config::Config,
    content::{Source, etag, media_type::MediaType},
    entry::{self, Entry, Key, Level, Part, Record},
    event_log::words::Word,
    peer::{
        attestation::Voucher,
        error::PeerError,
        metrics::PeerMetrics,
        regions::{PING_PATH, Regions},
        state::STATE_PATH,
        tls,
        wire::Refusal,
    },
    peer_server::{EgressLimit, Server, serve},
};

struct TestRegion {
    edge: Scene,
    address: SocketAddr,
    origin: Origin,
    metrics: Arc<PeerMetrics>,
    _shutdown: DropGuard,
}

impl TestRegion {
    async fn start(
        listener: TcpListener,
        other: SocketAddr,
        (id, body): &(BlobId, Bytes),
        change: impl Fn(&mut Config),
    ) -> Self {
        // A scene always has a peer. This one closes every connection.
        let peer = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let (edge, origin) = Scene::with(id, body.clone(), peer.local_addr().unwrap(), |config| {
            without_timeouts(config);
            config.region_fills.head_start = Span::secs(3_600);
            config.limits.misses_per_client = 0;
            config.limits.misses_per_second = 0;
            config.fetch.origin_rate = 1_000_000;
            change(config);
        })
        .await;
        edge.tasks.spawn(async move { while peer.accept().await.is_ok() {} });
        let mut config = edge.config.clone();
        let address = listener.local_addr().unwrap();
        config.node.region = address.port().to_string().parse().unwrap();
        let other_name = other.port().to_string().parse().unwrap();
        config.region_fills.regions.insert(other_name, vec![other.to_string()]);
        let (client, server) = tls::configs(&KEY, None).unwrap();
        let metrics = Arc::<PeerMetrics>::default();
        let shutdown = CancellationToken::new();
        edge.fills.set_regions(Regions::start(&config, client, &metrics, &edge.tasks, &shutdown));
        let voucher = Arc::new(Voucher::new(&KEY, None));
        let egress = EgressLimit::new(config.region_fills.max_egress.bytes(), Counter::default());
        let server = Server::new(&config, &edge.cache, &edge.fills, &metrics, server, voucher)
            .for_regions(egress, None);
        let trackers = (edge.tasks.clone(), edge.tasks.clone());
        edge.tasks.spawn(serve(server, listener, trackers, shutdown.clone(), shutdown.clone()));
        Self { edge, address, origin, metrics, _shutdown: shutdown.drop_guard() }
    }

    /// Caches `body` as a verified copy of `id`.
    fn hold(&self, id: BlobId, body: &Bytes, token: Position) {
        let length = body.len() as u64;
        let record = Record {
            length,
            total: length,
            media: MediaType::OCTET_STREAM,
            level: Level::Full,
            digest: blake3::hash(body),
            token,
            inserted: SystemTime::now(),
        };
        let memory = self.edge.cache.reserve(entry::cost(length)).unwrap();
        let entry = Entry::new(record, etag::etag(&id), vec![body.clone()], memory);
        self.edge.cache.admit(Key { id, part: Part::Whole }, Arc::new(entry));
    }

    async fn prefetch(&self, id: BlobId) {
        let prefetcher = Prefetcher::new(self.edge.fills.clone(), self.edge.account(), 1);
        timeout(PATIENCE, Box::pin(prefetcher.fetch(id))).await.unwrap().unwrap();
    }

    fn fetches(&self) -> usize {
        self.origin.asked.lock().len()
    }
}

async fn connected(
    blob: &(BlobId, Bytes),
    change: impl Fn(&mut Config) + Copy,
) -> [Box<TestRegion>; 2] {
    let first = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let second = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let addresses = [first.local_addr().unwrap(), second.local_addr().unwrap()];
    let near = Box::new(Box::pin(TestRegion::start(first, addresses[1], blob, change)).await);
    let far = Box::new(Box::pin(TestRegion::start(second, addresses[0], blob, change)).await);
    until(|| near.metrics.nodes.get() == 1 && far.metrics.nodes.get() == 1).await;
    [near, far]
}

async fn until(condition: impl Fn() -> bool) {
    let mut ticks = interval(Duration::from_millis(5));
    let polling = async {
        while !condition() {
            ticks.tick().await;
        }
    };
    timeout(PATIENCE, polling).await.unwrap();
}

#[tokio::test]
async fn a_miss_starts_no_remote_fill_and_a_hit_is_verified_locally() {
    for length in [10_000, 1_200_000] {
        let blob = blob(1, length);
        let [near, far] = connected(&blob, |_| {}).await;
        assert_eq!(far.edge.get(blob.0).await.unwrap().source, Source::Walrus);
        let got = near.edge.get(blob.0).await.unwrap();
        assert_eq!((got.source, got.level()), (Source::Peer, Level::Full));
        assert!(got.bytes() == blob.1);
        assert_eq!((near.fetches(), far.fetches()), (0, 1));
        assert_eq!(near.metrics.bytes.get(), length as u64);
    }
}

#[tokio::test]
async fn corrupt_bytes_are_rejected_although_their_sender_attests_them() {
    let wrong = blob(2, 1_000).1;
    let blob = blob(1, 1_000);
    let [near, far] = connected(&blob, |_| {}).await;
    far.hold(blob.0, &wrong, at(1, 0));
    let got = near.edge.get(blob.0).await.unwrap();
    assert_eq!((got.source, got.bytes()), (Source::Walrus, blob.1));
    assert_eq!(near.metrics.requested("lied"), 1);
}

#[tokio::test]
async fn a_late_region_replaces_an_aggregator_that_has_not_responded() {
    let blob = blob(1, 1_000);
    let [near, far] = connected(&blob, |it| it.region_fills.head_start = Span::secs(0)).await;
    far.hold(blob.0, &blob.1, at(1, 0));
    near.edge.log.positions.hear(at(1, 7));
    near.origin.holds_first.store(true, Relaxed);
    let got = near.edge.get(blob.0).await.unwrap();
    assert_eq!((got.source, got.entry.record().token), (Source::Peer, at(1, 0)));
}

#[tokio::test]
async fn no_purged_copy_returns_from_a_lagging_region_in_1000_purges() {
    let blob = blob(1, 100);
    let id = blob.0;
    let [near, far] = connected(&blob, |_| {}).await;
    for seq in 1..=1_000 {
        // The other region is one purge behind.
        far.edge.cache.remove_all_of(&id);
        far.edge.log.positions.hear(at(1, seq - 1));
        far.hold(id, &blob.1, at(1, seq - 1));
        near.edge.purge(id, at(1, seq));
        let got = near.edge.get(id).await.unwrap();
        assert_eq!((got.source, got.entry.record().token), (Source::Walrus, at(1, seq)));
    }
    assert_eq!(near.metrics.requested("missing"), 1_000);
    far.edge.purge(id, at(1, 1_000));
    assert_eq!(far.edge.get(id).await.unwrap().source, Source::Peer);
}

#[tokio::test]
async fn simultaneous_background_fetches_read_the_aggregator_once() {
    let blob = blob(1, 1_000);
    let [near, far] = connected(&blob, |_| {}).await;
    tokio::join!(near.prefetch(blob.0), far.prefetch(blob.0));
    assert_eq!(near.fetches() + far.fetches(), 1);
}

#[tokio::test]
async fn a_viewer_does_not_wait_for_another_regions_background_fetch() {
    let blob = blob(1, 1_000);
    let [near, far] = connected(&blob, |_| {}).await;
    far.origin.holds_first.store(true, Relaxed);
    let waiting = async {
        until(|| far.fetches() == 1).await;
        near.prefetch(blob.0).await;
    };
    let viewer = async {
        until(|| near.metrics.requested("fetching") > 0).await;
        assert_eq!(near.fetches(), 0);
        near.edge.get(blob.0).await.unwrap()
    };
    tokio::select! {
        biased;
        got = viewer => assert_eq!(got.source, Source::Walrus),
        () = far.prefetch(blob.0) => panic!("the aggregator responded"),
        () = waiting => panic!("the background fetch did not wait"),
    }
}

#[tokio::test]
async fn above_the_egress_limit_only_a_viewer_uses_the_aggregator() {
    let blob = blob(1, 10_000);
    let id = blob.0;
    let [near, far] =
        connected(&blob, |it| it.region_fills.max_egress = "1B".parse().unwrap()).await;
    far.hold(id, &blob.1, at(1, 0));
    assert_eq!(near.edge.get(id).await.unwrap().source, Source::Peer);
    near.edge.cache.remove_all_of(&id);
    tokio::select! {
        () = near.prefetch(id) => panic!("the background fetch did not wait"),
        () = until(|| near.metrics.requested("throttled") > 2) => {}
    }
    assert_eq!(near.fetches(), 0);
    assert_eq!(near.edge.get(id).await.unwrap().source, Source::Walrus);

    // Without a copy, there is nothing to wait for.
    near.edge.cache.remove_all_of(&id);
    far.edge.cache.remove_all_of(&id);
    near.prefetch(id).await;
    assert_eq!(near.fetches(), 2);
}

#[tokio::test]
async fn a_copy_on_disk_is_sent_without_entering_memory() {
    let blob = blob(1, 300_000);
    let key = Key { id: blob.0, part: Part::Whole };
    let directories = [tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap()];
    let next_directory = Cell::new(0);
    let [near, far] = connected(&blob, |config| {
        config.cache.disk.path = directories[next_directory.replace(1)].path().to_owned();
        config.cache.disk.size = ByteSize::mib(16);
        config.cache.disk.timeout = Span::secs(60);
    })
    .await;
    let disk = far.edge.cache.disk().unwrap();
    disk.loaded().await;
    let entry = far.edge.get(key.id).await.unwrap().entry;
    disk.store(Object::blob(key.id), 0, &entry);
    until(|| disk.contains(Object::blob(key.id), 0..300_000)).await;
    far.edge.cache.memory().remove(&key);

    let got = near.edge.get(key.id).await.unwrap();
    assert_eq!((got.source, got.level()), (Source::Peer, Level::Full));
    assert!(got.bytes() == blob.1);
    assert!(far.edge.cache.memory().get(&key).is_none());
}

#[tokio::test]
async fn a_blocked_blob_is_not_sent_to_a_lagging_region() {
    let blob = blob(1, 1_000);
    let [near, far] = connected(&blob, |_| {}).await;
    far.hold(blob.0, &blob.1, at(1, 0));
    far.edge.log.blocked.hear(&[ContentId::Blob(blob.0)], Word { at: at(1, 1), is_set: true });
    assert_eq!(near.edge.get(blob.0).await.unwrap().source, Source::Walrus);
    assert_eq!(near.metrics.requested("withheld"), 1);
}

#[tokio::test]
async fn a_region_with_another_cluster_key_cannot_connect() {
    let [near, far] = connected(&blob(1, 100), |_| {}).await;
    let mut config = near.edge.config.clone();
    config.region_fills.regions.insert("far".parse().unwrap(), vec![far.address.to_string()]);
    let (client, _) = tls::configs(&[8; 32], None).unwrap();
    let metrics = Arc::<PeerMetrics>::default();
    let shutdown = CancellationToken::new();
    let _regions = Regions::start(&config, client, &metrics, &near.edge.tasks, &shutdown);
    until(|| far.metrics.strangers.get() >= 2).await;
    assert_eq!(metrics.nodes.get(), 0);
}

#[tokio::test]
async fn the_listener_rejects_the_other_requests_of_the_peer_port() {
    let blob = blob(1, 100);
    let key = Key { id: blob.0, part: Part::Whole };
    let [_near, far] = connected(&blob, |_| {}).await;
    let (client, _origin) = Box::pin(Scene::new(&key.id, blob.1, far.address)).await;
    let listener = client.peers.route(&key).remove(0);
    assert_eq!(listener.send_get(PING_PATH).await.unwrap().status(), StatusCode::OK);
    for path in [STATE_PATH, "/v1/names/a", "/v1/pending/a", "/cached/v1/state"] {
        let status = listener.send_get(path).await.unwrap().status();
        assert_eq!(status, StatusCode::BAD_REQUEST, "{path}");
    }
    // On the peer port, this request would start a fill.
    let fills = &far.edge.fills;
    let ask = fills.region_request(fills.regions().unwrap(), key, None);
    let error = listener.open(ask).await.unwrap_err();
    assert!(matches!(error, PeerError::Refused(Refusal::Malformed)), "{error}");
    assert_eq!(far.fetches(), 0);
}

#[tokio::test]
async fn the_owner_is_notified_when_a_viewer_joins_a_background_fill() {
    let (id, body) = blob(1, 10_000);
    let owner = FakePeer::start(&TaskTracker::new(), |_| Reply::Nothing).await;
    let (edge, origin) = Scene::with(&id, body, owner.address, |config| {
        without_timeouts(config);
        config.fetch.hedge = 0.0;
    })
    .await;
    let (client, _) = tls::configs(&KEY, None).unwrap();
    let metrics = Arc::<PeerMetrics>::default();
    let shutdown = CancellationToken::new();
    edge.fills.set_regions(Regions::start(&edge.config, client, &metrics, &edge.tasks, &shutdown));
    let key = Key { id, part: Part::Whole };
    let account = edge.account();
    let background = Box::pin(edge.fills.obtain_in_background(key, None, &account, PATIENCE));
    let viewer = async {
        until(|| owner.asked.lock().len() == 1).await;
        let _joined = edge.fills.join(key, None, &account).unwrap();
        until(|| owner.asked.lock().len() == 2).await;
    };
    tokio::select! {
        ended = background => panic!("the fill ended: {ended:?}"),
        () = viewer => {}
    }
    assert!(origin.asked.lock().is_empty());
}
