use std::time::Duration;

use tokio::time::Instant;

use super::{timeouts::StreamTimeouts, *};
use crate::{limits::Limits, progress::Progress, timeouts::Action};

const SECOND: Duration = Duration::from_secs(1);

struct Fixture {
    progress: Arc<Progress>,
    streams: Arc<Streams<u8>>,
    timeouts: StreamTimeouts,
    begin: Instant,
}

fn fixture() -> Fixture {
    let begin = Instant::now();
    let progress = Arc::default();
    let streams = Arc::<Streams<u8>>::default();
    Fixture { progress, streams, timeouts: StreamTimeouts::new(begin), begin }
}

impl Fixture {
    /// Checks once per second, and returns the first action other than `Continue` with its time.
    fn first_action(
        &mut self,
        seconds: std::ops::Range<u32>,
        mut each: impl FnMut(),
    ) -> Option<(u32, Action)> {
        let send_timeout = 30 * SECOND;
        let min_send_rate = 16 << 10;
        let limits = Limits { send_timeout, min_send_rate, ..Limits::default() };
        for second in seconds {
            each();
            let now = self.begin + second * SECOND;
            let found = self.timeouts.check(&self.progress, &self.streams, &limits, now);
            if found != Action::Continue {
                return Some((second, found));
            }
        }
        None
    }
}

#[tokio::test(start_paused = true)]
async fn stalled_stream_closes_the_connection_gracefully_then_forcibly() {
    let mut fixture = fixture();
    let stream = fixture.streams.begin(());
    stream.record_queued(1_000_000);
    assert_eq!(fixture.first_action(0..100, || {}), Some((30, Action::Close)));
    assert_eq!(fixture.first_action(31..100, || {}), Some((60, Action::Reset)));
}

#[tokio::test(start_paused = true)]
async fn active_streams_get_a_bounded_grace_beside_a_stalled_one() {
    let mut fixture = fixture();
    let stalled = fixture.streams.begin(());
    let active = fixture.streams.begin(());
    stalled.record_queued(1_000_000);
    active.record_queued(100_000_000);
    let progress = Arc::clone(&fixture.progress);
    let take = || {
        active.record_consumed(50_000);
        progress.record_write(50_000);
    };
    assert_eq!(fixture.first_action(0..100, take), Some((30, Action::Close)));
    assert_eq!(fixture.first_action(31..200, take), Some((120, Action::Reset)));
}

#[tokio::test(start_paused = true)]
async fn slow_stream_on_a_full_socket_does_not_mask_a_stalled_one() {
    let mut fixture = fixture();
    let stalled = fixture.streams.begin(());
    let trickling = fixture.streams.begin(());
    stalled.record_queued(1_000_000);
    trickling.record_queued(100_000_000);
    let progress = Arc::clone(&fixture.progress);
    progress.set_write_blocked();
    let take = || {
        trickling.record_consumed(20_000);
        progress.record_write(20_000);
    };
    assert_eq!(fixture.first_action(0..100, take), Some((30, Action::Close)));
    assert_eq!(fixture.first_action(31..200, take), Some((120, Action::Reset)));
}

#[tokio::test(start_paused = true)]
async fn slow_client_with_many_streams_is_not_disconnected() {
    for is_write_blocked in [true, false] {
        let mut fixture = fixture();
        let streams: Vec<_> = (0..100).map(|_| fixture.streams.begin(())).collect();
        streams.iter().for_each(|stream| stream.record_queued(100_000_000));
        let progress = Arc::clone(&fixture.progress);
        if is_write_blocked {
            progress.set_write_blocked();
        }
        let mut turns = streams.iter().cycle();
        let take = || {
            turns.next().unwrap().record_consumed(20_000);
            progress.record_write(20_000);
        };
        assert_eq!(fixture.first_action(0..2_000, take), None, "{is_write_blocked}");
    }
}

#[tokio::test(start_paused = true)]
async fn client_below_the_minimum_rate_is_disconnected() {
    let mut fixture = fixture();
    let stream = fixture.streams.begin(());
    stream.record_queued(1_000_000);
    let progress = Arc::clone(&fixture.progress);
    progress.set_write_blocked();
    let take = || {
        stream.record_consumed(100);
        progress.record_write(100);
    };
    assert_eq!(fixture.first_action(0..100, take), Some((30, Action::Reset)));
}

#[tokio::test(start_paused = true)]
async fn incomplete_frame_hits_the_header_timeout() {
    let mut fixture = fixture();
    let _waiting = fixture.streams.begin(());
    let progress = Arc::clone(&fixture.progress);
    let mut frames = 1..;
    let each = || progress.set_partial_frame(frames.next().unwrap());
    assert_eq!(fixture.first_action(0..60, each), None, "each has ended");
    assert_eq!(
        fixture.first_action(60..100, || progress.set_partial_frame(1_000)),
        Some((70, Action::Reset))
    );
}

#[tokio::test(start_paused = true)]
async fn waiting_for_an_origin_is_not_the_clients_fault() {
    let mut fixture = fixture();
    let stream = fixture.streams.begin(());
    stream.record_queued(1_000);
    stream.record_consumed(1_000);
    assert_eq!(fixture.first_action(0..600, || {}), None);
}

#[tokio::test(start_paused = true)]
async fn a_full_socket_is_no_streams_fault() {
    let mut fixture = fixture();
    let stream = fixture.streams.begin(());
    stream.record_queued(100_000_000);
    let progress = Arc::clone(&fixture.progress);
    progress.set_write_blocked();
    let take = || {
        stream.record_consumed(20_000);
        progress.record_write(20_000);
    };
    assert_eq!(fixture.first_action(0..600, take), None);
}

#[tokio::test(start_paused = true)]
async fn idle_connection_is_closed_and_then_reset() {
    let mut fixture = fixture();
    drop(fixture.streams.begin(()));
    assert_eq!(fixture.first_action(0..100, || {}), Some((75, Action::Close)));
    fixture.first_action(76..85, || {});
    assert_eq!(fixture.first_action(85..86, || {}), Some((85, Action::Reset)));
}

#[test]
fn a_request_is_open_until_its_last_piece_is_gone() {
    let streams = Arc::<Streams<u8>>::default();
    let stream = streams.begin(());
    let piece = Arc::clone(&stream);
    drop(stream);
    assert_eq!(streams.open(), 1);
    drop(piece);
    assert_eq!(streams.open(), 0);
}

#[test]
fn revoked_stream_is_aborted_once_and_tracked_until_flushed() {
    let is_revoked = |tag: &u8| *tag == 7;
    let streams = Arc::<Streams<u8>>::default();
    let [revoked, other, flushed] = [7, 8, 7].map(|n| {
        let stream = streams.begin(());
        stream.set_tag(n);
        stream.record_queued(100);
        stream
    });
    flushed.record_consumed(100);
    streams.record_flush();
    assert_eq!(streams.abort_revoked(is_revoked), Some(1));
    assert_eq!(streams.abort_revoked(is_revoked), Some(0), "no second time");
    assert!(!revoked.mark_aborted() && other.mark_aborted());
    revoked.record_consumed(100);
    drop(revoked);
    assert_eq!(streams.abort_revoked(is_revoked), Some(0), "its end waits for the socket");
    streams.record_flush();
    assert_eq!(streams.abort_revoked(is_revoked), None);
}
