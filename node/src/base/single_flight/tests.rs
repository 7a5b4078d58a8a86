use std::sync::atomic::{AtomicUsize, Ordering::SeqCst};

use futures_util::FutureExt as _;

use super::*;

const SECOND: Duration = Duration::from_secs(1);

#[tokio::test(start_paused = true)]
async fn same_key_waits_and_the_number_of_keys_is_bounded() {
    let table = SingleFlight::<char>::new(2);
    let first = table.acquire('a', SECOND).await.unwrap();
    assert!(table.acquire('a', SECOND).await.is_none());
    let _other = table.acquire('b', SECOND).await.unwrap();
    assert!(table.enter('c').is_none());
    assert!(table.enter('a').is_some(), "a full table can still be joined");
    drop(first);
    assert!(table.acquire('c', SECOND).await.is_some());
    assert!(table.acquire('a', SECOND).await.is_some());
    assert_eq!(table.lock().by_key.len(), 2);
}

#[tokio::test(start_paused = true)]
async fn callers_take_over_in_order_and_cancelled_ones_are_skipped() {
    let table = SingleFlight::<char>::new(1);
    let leader = table.acquire('a', SECOND).await;
    let mut waiters = [(); 3].map(|()| Box::pin(table.acquire('a', SECOND)));
    for waiter in &mut waiters {
        assert!(waiter.now_or_never().is_none());
    }
    let [cancelled, second, mut third] = waiters;
    drop(leader);
    drop(cancelled);
    assert!(table.enter('b').is_none(), "the waiters keep their slot");
    assert!(third.as_mut().now_or_never().is_none());
    assert!(second.await.is_some());
    assert!(third.await.is_some());
}

#[tokio::test]
async fn a_result_reaches_earlier_callers_only_and_is_not_retained() {
    let table = SingleFlight::new(1);
    let result = Arc::new(7);
    let (first, leader) = table.lock().start('a', ()).unwrap();
    drop(first);
    let joined = table.lock().join(&'a').expect("the work outlives its first caller");
    leader.finish(Arc::clone(&result));
    assert!(table.lock().join(&'a').is_none());
    assert_eq!(joined.wait().await.as_deref(), Some(&7));
    drop(joined);
    assert_eq!(Arc::strong_count(&result), 1);
}

#[tokio::test]
async fn a_stalled_caller_does_not_delay_the_result_for_others() {
    let table = SingleFlight::new(1);
    let (flight, leader) = table.lock().start('a', ()).unwrap();
    let mut stalled = Box::pin(flight.wait());
    let mut active = Box::pin(flight.wait());
    assert_eq!(stalled.as_mut().now_or_never(), None);
    assert_eq!(active.as_mut().now_or_never(), None);
    leader.finish(7);
    assert_eq!(active.now_or_never(), Some(Some(7)));
}

#[tokio::test]
async fn a_dropped_leader_releases_its_callers_and_its_key() {
    let table = SingleFlight::<char, u8>::new(1);
    let (flight, leader) = table.lock().start('a', ()).unwrap();
    let mut waiting = Box::pin(flight.wait());
    assert_eq!(waiting.as_mut().now_or_never(), None);
    drop(leader);
    assert_eq!(waiting.now_or_never(), Some(None));
    drop(flight);
    assert!(table.lock().join(&'a').is_none());
}

#[tokio::test]
async fn an_abandoned_leader_does_not_affect_the_next_flight() {
    let table = SingleFlight::new(1);
    let (first, mut leader) = table.lock().start('a', ()).unwrap();
    assert!(leader.abandoned().now_or_never().is_none());
    let second = table.lock().join(&'a').unwrap();
    drop(first);
    assert!(leader.abandoned().now_or_never().is_none());
    drop(second);
    assert!(table.lock().join(&'a').is_none());
    let _next = table.lock().start('a', ()).unwrap();
    assert!(leader.abandoned().now_or_never().is_some());
    leader.finish(7);
    assert_eq!(table.lock().join(&'a').unwrap().result(), None);
}

#[test]
fn only_running_flights_count_against_limits() {
    let table = SingleFlight::new(2);
    let mut flights = table.lock();
    let (_held, leader) = flights.start('a', "blog").unwrap();
    let _other = flights.start('b', "shop").unwrap();
    assert_eq!(flights.count(|_, site| *site == "blog"), 1);
    assert!(flights.start('c', "blog").is_none());
    leader.finish(());
    assert_eq!(flights.count(|_, site| *site == "blog"), 0);
    assert!(flights.start('c', "blog").is_some());
}

#[test]
fn a_saturated_table_is_swept_rarely_and_stays_bounded() {
    let table = SingleFlight::<usize>::new(100);
    let _running = Vec::from_iter((1..100).map(|key| table.enter(key).unwrap()));
    let mut sweeps = 0;
    for key in 100..1_100 {
        let before = table.lock().by_key.len();
        let _last = table.enter(key).expect("the previous flight released its slot");
        assert!(table.enter(0).is_none());
        let after = table.lock().by_key.len();
        assert!(after <= 125);
        sweeps += usize::from(after <= before);
    }
    assert!(sweeps <= 40, "{sweeps}");
}

#[test]
fn racing_threads_do_cached_work_once() {
    let table = SingleFlight::new(4);
    let runs = [const { AtomicUsize::new(0) }; 2_000];
    let request_all = || {
        for (key, count) in runs.iter().enumerate() {
            let mut flights = table.lock();
            if flights.join(&key).is_none() && count.load(SeqCst) == 0 {
                let (_, leader) = flights.start(key, ()).unwrap();
                drop(flights);
                count.fetch_add(1, SeqCst);
                leader.finish(());
            }
        }
    };
    std::thread::scope(|scope| {
        for _ in 0..4 {
            scope.spawn(request_all);
        }
    });
    assert!(runs.iter().all(|count| count.load(SeqCst) == 1));
}
