//! Lookups of Walrus Sites: cached problems, loading sites and the limit on pending lookups.

use futures_util::FutureExt as _;

use super::*;

const SITE: &str = "/@docs";

fn request(name: &str) -> FindNamesRequest {
    FindNamesRequest { vault: name.to_owned(), ..FindNamesRequest::default() }
}

fn problem_response(walrus_site_problem: i32) -> FindNamesResponse {
    FindNamesResponse { position: Some(at(5).into()), walrus_site_problem, ..Default::default() }
}

fn cache_problem(names: &NameCache, number: i32) {
    names.cache_response(&LookupResponse::new(request(SITE), problem_response(number)).unwrap());
}

#[tokio::test(start_paused = true)]
async fn a_problem_expires_and_leaves_no_negative_entry() {
    let names = names(at(5));
    for (number, expected, seconds) in [
        (WalrusSiteProblem::NameNotFound.into(), WalrusSiteProblem::NameNotFound, 5),
        (WalrusSiteProblem::Unavailable.into(), WalrusSiteProblem::Unavailable, 1),
        // Responses from older and newer control planes.
        (0, WalrusSiteProblem::Unavailable, 1),
        (99, WalrusSiteProblem::Unavailable, 1),
    ] {
        cache_problem(&names, number);
        advance(Duration::from_millis(seconds * 1_000 - 1)).await;
        assert_eq!(names.walrus_site_problem(SITE), Some(expected));
        advance(Duration::from_millis(1)).await;
        assert_eq!(names.walrus_site_problem(SITE), None);
        assert_eq!(NameCacheView::new(&names).find_vault(SITE), NameResolution::Unknown);
    }
}

#[tokio::test(start_paused = true)]
async fn an_event_ends_a_problem_even_if_the_response_arrives_later() {
    let names = names(at(5));
    cache_problem(&names, WalrusSiteProblem::NameExpired.into());
    let changed = Name { key: NameKey::of_vault(SITE), leads_to: Some(NameTarget::ChangedVault) };
    names.apply_event(&[changed], at(6));
    assert_eq!(names.walrus_site_problem(SITE), None);
    cache_problem(&names, WalrusSiteProblem::NameExpired.into());
    assert_eq!(names.walrus_site_problem(SITE), None);
}

#[tokio::test(start_paused = true)]
async fn only_a_lasting_problem_removes_a_route() {
    for (problem, is_removed) in [
        (WalrusSiteProblem::Loading, false),
        (WalrusSiteProblem::Unavailable, false),
        (WalrusSiteProblem::NotAllowed, true),
        (WalrusSiteProblem::ObjectNotFound, true),
    ] {
        let names = names(at(5));
        told(&names, &request(SITE), at(5), 1);
        names.is_dirty.store(false, SeqCst);
        cache_problem(&names, problem.into());
        assert_eq!(names.vaults.find(SITE).is_none(), is_removed, "{problem:?}");
        assert_eq!(names.is_dirty.load(SeqCst), is_removed, "{problem:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_lookup_is_repeated_for_ten_seconds_while_the_site_loads() {
    for (loading_calls, problem, millis) in
        [(20, None, 5_000), (u64::MAX, Some(WalrusSiteProblem::Loading), 10_000)]
    {
        let (names, calls, started_at) = (names(at(5)), AtomicU64::new(0), Instant::now());
        let find = |request: &FindNamesRequest| match calls.fetch_add(1, SeqCst) < loading_calls {
            true => problem_response(WalrusSiteProblem::Loading.into()),
            false => answer(request, at(5), 1),
        };
        let response = beside(&names, find, names.lookup_until_loaded(request(SITE), free)).await;
        assert_eq!(
            (response.unwrap().problem, started_at.elapsed().as_millis()),
            (problem, millis)
        );
        assert_eq!(names.walrus_site_problem(SITE), None);
    }
}

#[test]
fn each_control_plane_gets_longer_than_it_holds_a_lookup() {
    assert_eq!(attempt_timeout(&request(SITE), 3), Duration::from_millis(1_500));
    assert_eq!(attempt_timeout(&request("photos"), 2), Duration::from_secs(1));
}

#[tokio::test(start_paused = true)]
async fn walrus_sites_leave_half_of_the_pending_lookups_to_vaults() {
    let names = names(at(5));
    let is_queued = |name: &String| names.lookup(request(name), free).now_or_never().is_none();
    let queued = |prefix| (0..300).map(|n| format!("{prefix}{n}")).filter(is_queued).count();
    assert_eq!((queued("/@site"), queued("vault")), (128, 128));
}
