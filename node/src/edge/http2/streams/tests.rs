use std::time::Duration;

use wcdn_types::{BlobId, ByteSize, ContentId, Position, Span};

use super::*;
use crate::event_log::words::Word;

const SECOND: Duration = Duration::from_secs(1);

struct Scene {
    progress: Arc<Progress>,
    streams: Arc<Streams>,
    watcher: StreamTimeouts,
    begin: Instant,
}

fn scene() -> Scene {
    let begin = Instant::now();
    let (progress, streams) = (Arc::default(), Arc::<Streams>::default());
    Scene { progress, streams, watcher: StreamTimeouts::new(begin), begin }
}

impl Scene {
    /// Looks every second from `from` on; when something was first found other than `Fine`.
    fn first(
        &mut self,
        seconds: std::ops::Range<u32>,
        mut each: impl FnMut(),
    ) -> Option<(u32, Action)> {
        let (send_timeout, min_send_rate) = (Span::secs(30), ByteSize::new(16 << 10));
        let limits = Limits { send_timeout, min_send_rate, ..Limits::default() };
        for second in seconds {
            each();
            let now = self.begin + second * SECOND;
            let found = self.watcher.look(&self.progress, &self.streams, &limits, now);
            if found != Action::Fine {
                return Some((second, found));
            }
        }
        None
    }
}

#[tokio::test(start_paused = true)]
async fn stalled_stream_closes_the_connection_gracefully_then_forcibly() {
    let mut scene = scene();
    let stream = scene.streams.begin(None);
    stream.handed(1_000_000);
    assert_eq!(scene.first(0..100, || {}), Some((30, Action::Close)));
    assert_eq!(scene.first(31..100, || {}), Some((60, Action::Cut)));
}

#[tokio::test(start_paused = true)]
async fn active_streams_get_a_bounded_grace_beside_a_stalled_one() {
    let mut scene = scene();
    let (stuck, lively) = (scene.streams.begin(None), scene.streams.begin(None));
    stuck.handed(1_000_000);
    lively.handed(100_000_000);
    let progress = Arc::clone(&scene.progress);
    let take = || {
        lively.taken(50_000);
        progress.write(50_000);
    };
    assert_eq!(scene.first(0..100, take), Some((30, Action::Close)));
    assert_eq!(scene.first(31..200, take), Some((120, Action::Cut)));
}

#[tokio::test(start_paused = true)]
async fn slow_stream_on_a_full_socket_does_not_mask_a_stalled_one() {
    let mut scene = scene();
    let (stuck, trickling) = (scene.streams.begin(None), scene.streams.begin(None));
    stuck.handed(1_000_000);
    trickling.handed(100_000_000);
    let progress = Arc::clone(&scene.progress);
    progress.block();
    let take = || {
        trickling.taken(20_000);
        progress.write(20_000);
    };
    assert_eq!(scene.first(0..100, take), Some((30, Action::Close)));
    assert_eq!(scene.first(31..200, take), Some((120, Action::Cut)));
}

#[tokio::test(start_paused = true)]
async fn slow_viewer_with_many_streams_is_not_disconnected() {
    for is_blocked in [true, false] {
        let mut scene = scene();
        let streams: Vec<_> = (0..100).map(|_| scene.streams.begin(None)).collect();
        streams.iter().for_each(|stream| stream.handed(100_000_000));
        let progress = Arc::clone(&scene.progress);
        if is_blocked {
            progress.block();
        }
        let mut turns = streams.iter().cycle();
        let take = || {
            turns.next().unwrap().taken(20_000);
            progress.write(20_000);
        };
        assert_eq!(scene.first(0..2_000, take), None, "{is_blocked}");
    }
}

#[tokio::test(start_paused = true)]
async fn viewer_below_the_minimum_rate_is_disconnected() {
    let mut scene = scene();
    let stream = scene.streams.begin(None);
    stream.handed(1_000_000);
    let progress = Arc::clone(&scene.progress);
    progress.block();
    let take = || {
        stream.taken(100);
        progress.write(100);
    };
    assert_eq!(scene.first(0..100, take), Some((30, Action::Cut)));
}

#[tokio::test(start_paused = true)]
async fn incomplete_frame_hits_the_header_timeout() {
    let mut scene = scene();
    let _waiting = scene.streams.begin(None);
    let progress = Arc::clone(&scene.progress);
    let mut frames = 1..;
    let each = || progress.begin(frames.next().unwrap());
    assert_eq!(scene.first(0..60, each), None, "each has ended");
    assert_eq!(scene.first(60..100, || progress.begin(1_000)), Some((70, Action::Cut)));
}

#[tokio::test(start_paused = true)]
async fn waiting_for_an_origin_is_not_the_viewers_fault() {
    let mut scene = scene();
    let stream = scene.streams.begin(None);
    stream.handed(1_000);
    stream.taken(1_000);
    assert_eq!(scene.first(0..600, || {}), None);
}

#[tokio::test(start_paused = true)]
async fn a_full_socket_is_no_streams_fault() {
    let mut scene = scene();
    let stream = scene.streams.begin(None);
    stream.handed(100_000_000);
    let progress = Arc::clone(&scene.progress);
    progress.block();
    let take = || {
        stream.taken(20_000);
        progress.write(20_000);
    };
    assert_eq!(scene.first(0..600, take), None);
}

#[tokio::test(start_paused = true)]
async fn an_idle_connection_is_closed_and_cut_if_it_does_not_go() {
    let mut scene = scene();
    drop(scene.streams.begin(None));
    assert_eq!(scene.first(0..100, || {}), Some((75, Action::Close)));
    scene.first(76..85, || {});
    assert_eq!(scene.first(85..86, || {}), Some((85, Action::Cut)));
}

#[test]
fn a_request_is_open_until_its_last_piece_is_gone() {
    let streams = Arc::<Streams>::default();
    let stream = streams.begin(None);
    let piece = Arc::clone(&stream);
    drop(stream);
    assert_eq!(streams.open(), 1);
    drop(piece);
    assert_eq!(streams.open(), 0);
}

#[test]
fn blocked_stream_is_aborted_once_and_tracked_until_flushed() {
    let log = Log::none();
    let withheld = ContentId::Blob(BlobId::from_bytes([7; 32]));
    let word = Word { at: Position { epoch: 1, seq: 1 }, is_set: true };
    log.blocked.hear(&[withheld], word);
    let streams = Arc::<Streams>::default();
    let [of_withheld, of_another, paid] = [7, 8, 7].map(|n| {
        let stream = streams.begin(None);
        stream.sends(ContentId::Blob(BlobId::from_bytes([n; 32])).into());
        stream.handed(100);
        stream
    });
    paid.taken(100);
    streams.sent();
    assert_eq!(streams.cut_withheld(&log), Some(1));
    assert_eq!(streams.cut_withheld(&log), Some(0), "no second time");
    assert!(!of_withheld.cut() && of_another.cut());
    of_withheld.taken(100);
    drop(of_withheld);
    assert_eq!(streams.cut_withheld(&log), Some(0), "its end waits for the socket");
    streams.sent();
    assert_eq!(streams.cut_withheld(&log), None);
}
