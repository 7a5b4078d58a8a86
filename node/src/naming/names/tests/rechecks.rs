//! Rechecks of names that are cached as absent.

use super::*;
use crate::names::recheck::{MAX_SLOW_RECHECKS, RECHECK_BURST, RECHECK_TIMEOUT, SLOW_RECHECK};

fn with_absent_name() -> Arc<NameCache> {
    let names = names(at(4));
    names.apply_event(&[moved("a", None)], at(5));
    names
}

/// Resolves the name as a request does.
async fn request_version(names: &NameCache) -> Option<u32> {
    let account = Clients::new(&Limits::default()).own_account();
    let mut view = NameCacheView::new(names);
    if view.should_recheck("a") {
        view.recheck(question("a"), &account).await;
    }
    assert!(!view.should_recheck("a"), "a request rechecks only once");
    version(&view, "a")
}

#[tokio::test(start_paused = true)]
async fn a_recheck_finds_a_write_before_its_event() {
    let names = with_absent_name();
    let found = beside(&names, |query| answer(query, at(5), 1), request_version(&names)).await;
    assert_eq!(found, Some(1));
}

#[tokio::test(start_paused = true)]
async fn rechecks_above_the_rate_limit_use_the_cached_result() {
    let names = with_absent_name();
    let lookups = AtomicU64::new(0);
    let find = |query: &FindNamesRequest| {
        lookups.fetch_add(1, SeqCst);
        FindNamesResponse { names: vec![moved("a", None).to_wire()], ..answer(query, at(5), 1) }
    };
    let requests = async {
        for _ in 0..2 * RECHECK_BURST {
            assert_eq!(request_version(&names).await, Some(0));
        }
    };
    beside(&names, find, requests).await;
    assert_eq!(lookups.load(SeqCst), u64::from(RECHECK_BURST));
}

#[tokio::test(start_paused = true)]
async fn a_silent_control_plane_delays_only_the_first_cached_404() {
    let names = with_absent_name();
    let started = Instant::now();
    for _ in 0..3 {
        assert_eq!(request_version(&names).await, Some(0));
    }
    assert!(started.elapsed() < names.liveness.scale(RECHECK_TIMEOUT) * 2);
}

#[tokio::test(start_paused = true)]
async fn a_distant_control_plane_delays_only_a_few_cached_404s() {
    let names = with_absent_name();
    let round_trip = names.liveness.scale(SLOW_RECHECK) * 2;
    let lookups = AtomicU64::new(0);
    let find = |query: FindNamesRequest| {
        lookups.fetch_add(1, SeqCst);
        async move {
            tokio::time::sleep(round_trip).await;
            let absent = vec![moved("a", None).to_wire()];
            Some(FindNamesResponse { names: absent, ..answer(&query, at(5), 1) })
        }
    };
    let requests = async {
        for _ in 0..RECHECK_BURST {
            assert_eq!(request_version(&names).await, Some(0));
        }
    };
    let serve = names.serve_lookups(find, |_| Box::pin(futures_util::stream::empty()));
    tokio::select! {
        () = serve => panic!("lookups are served forever"),
        () = requests => {}
    }
    assert_eq!(lookups.load(SeqCst), MAX_SLOW_RECHECKS);
}
