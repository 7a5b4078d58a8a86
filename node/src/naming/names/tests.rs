use std::{
    os::unix::fs::PermissionsExt as _,
    sync::atomic::{AtomicU64, Ordering::SeqCst},
    time::Duration,
};

use proptest::prelude::*;
use tokio::time::{Instant, advance};
use wcdn_types::{
    BlobId, ContentId, KeyId, KeyState, NamedFile,
    pb::{
        edge::v1::{
            FindNamesRequest, FindNamesResponse, KeyReads, LinkKey, NamedVault, WalrusSiteProblem,
        },
        event::v1 as event,
    },
};

use super::*;
use crate::{
    clients::{Charge, Clients},
    config::Limits,
    event_log::{
        Lease, LogFollowMode,
        disk::{History, Kept},
    },
};

mod encryption;
mod eviction;
mod rechecks;
mod validators;
mod vault_replica;
mod walrus_sites;
mod warm;

const VAULT: &str = "vlt_1";

fn at(seq: u64) -> Position {
    Position { epoch: 1, seq }
}

/// What a node knows that goes on in the log here, where it ends.
fn names(position: Position) -> Arc<NameCache> {
    let names = started(position);
    names.log.positions.head(position);
    names
}

/// The same before anybody has told it where the log ends.
fn started(position: Position) -> Arc<NameCache> {
    let lease = Lease { window: Duration::from_secs(5), is_strict: false };
    let kept = Kept { position, ..Kept::default() };
    let log = Log::new(LogFollowMode::Log(lease), Some(&kept), Arc::default());
    let config = config::Names { memory: wcdn_types::ByteSize::mib(4), ..Default::default() };
    Arc::new(NameCache::new(&config, true, Arc::new(log), Arc::default()))
}

fn key(path: &str) -> NameKey {
    NameKey::of_file(VAULT, path)
}

fn file(version: u8) -> NameTarget {
    NameTarget::File(NamedFile {
        content: ContentId::Blob(BlobId::from_bytes([version; 32])),
        file: "fil_1".into(),
        version: version.into(),
        media_type: "image/png".into(),
    })
}

fn moved(path: &str, leads_to: Option<NameTarget>) -> Name {
    Name { key: key(path), leads_to }
}

/// That a name moved, as if there had been no room to keep where to.
fn moved_somewhere(path: &str) -> Name {
    moved(path, Some(NameTarget::ChangedVault))
}

fn question(path: &str) -> FindNamesRequest {
    let (vault, paths) = ("photos".to_owned(), vec![path.to_owned()]);
    FindNamesRequest { vault, paths, ..FindNamesRequest::default() }
}

/// What a control plane says whose log ends here.
fn answer(question: &FindNamesRequest, at: Position, version: u8) -> FindNamesResponse {
    let name = |path: &String| moved(path, Some(file(version))).to_wire();
    let link_keys = vec![LinkKey { number: 1, until_ms: 0 }];
    let told = NamedVault { id: VAULT.to_owned(), link_keys, ..NamedVault::default() };
    FindNamesResponse {
        position: Some(event::Position::from(at)),
        vault: Some(told),
        names: question.paths.iter().map(name).collect(),
        reads: Some(KeyReads { reads: true, until_ms: 0 }),
        walrus_site_problem: 0,
        current_patch: String::new(),
        ids: None,
        content_keys: Vec::new(),
    }
}

fn answered(question: &FindNamesRequest, at: Position, version: u8) -> LookupResponse {
    LookupResponse::new(question.clone(), answer(question, at, version)).unwrap()
}

fn told(names: &NameCache, question: &FindNamesRequest, at: Position, version: u8) {
    names.cache_response(&answered(question, at, version));
}

/// The version that a path leads to; 0 if it leads nowhere, `None` if that must be asked.
fn version(view: &NameCacheView<'_>, path: &str) -> Option<u32> {
    let vault =
        VaultSettings::new(NamedVault { id: VAULT.to_owned(), ..NamedVault::default() }).unwrap();
    match view.find_file(&vault, path) {
        NameResolution::Found(file) => Some(file.version),
        NameResolution::NotFound => Some(0),
        NameResolution::Unknown => None,
    }
}

fn free() -> Result<Charge, LookupUnavailable> {
    Clients::new(&Limits::default()).own_account().charge().map_err(|_| LookupUnavailable)
}

/// Does something while a control plane answers as `find` says.
async fn beside<T>(
    names: &NameCache,
    find: impl Fn(&FindNamesRequest) -> FindNamesResponse,
    doing: impl Future<Output = T>,
) -> T {
    let find = |question: FindNamesRequest| {
        let answer = find(&question);
        async move { Some(answer) }
    };
    tokio::select! {
        () = names.serve_lookups(find, |_| Box::pin(futures_util::stream::empty())) => panic!("it goes on"),
        done = doing => done,
    }
}

proptest! {
    #[test]
    fn latest_event_for_a_name_wins_in_any_arrival_order(
        says in prop::collection::vec((0u8..3, any::<bool>()), 1..12),
        order in prop::collection::vec(any::<prop::sample::Index>(), 1..30),
    ) {
        let names = names(at(0));
        let path = |n: u8| format!("{n}.png");
        for n in order.iter().map(|n| n.index(says.len())).chain(0..says.len()) {
            let (name, is_there) = says[n];
            let leads_to = is_there.then(|| file(u8::try_from(n + 1).unwrap()));
            names.apply_event(&[moved(&path(name), leads_to)], at(n as u64 + 1));
        }
        let view = NameCacheView::new(&names);
        for (n, (name, is_there)) in says.iter().enumerate() {
            if says[n + 1..].iter().all(|(other, _)| other != name) {
                let expected = if *is_there { u32::try_from(n + 1).unwrap() } else { 0 };
                prop_assert_eq!(version(&view, &path(*name)), Some(expected));
            }
        }
    }
}

#[tokio::test(start_paused = true)]
async fn lookup_response_older_than_an_event_is_not_used_or_cached() {
    let (names, asked) = (names(at(4)), AtomicU64::new(0));
    // The control plane reads its store; then the name moves, and the event is here before the answer.
    let find = |question: &FindNamesRequest| {
        let n = asked.fetch_add(1, SeqCst);
        names.apply_event(&[moved_somewhere("a")], at(6));
        answer(question, at(4 + n), u8::try_from(4 + n).unwrap())
    };
    let told = beside(&names, find, names.lookup(question("a"), free)).await.unwrap();
    assert_eq!((asked.load(SeqCst), told.at), (3, at(6)), "until it has heard of the event");
    assert_eq!(version(&NameCacheView::new(&names), "a"), Some(6));
}

#[tokio::test(start_paused = true)]
async fn lookup_fails_if_every_control_plane_is_behind() {
    let names = names(at(4));
    names.apply_event(&[moved_somewhere("a")], at(6));
    let behind = |question: &FindNamesRequest| answer(question, at(5), 5);
    let told = beside(&names, behind, names.lookup(question("a"), free)).await;
    assert_eq!(told.map(|answer| answer.at), Err(LookupUnavailable));
    assert_eq!(version(&NameCacheView::new(&names), "a"), None);
    assert_eq!(version(&NameCacheView::new(&names), "b"), None);
}

#[tokio::test]
async fn lookup_result_is_valid_until_the_next_event() {
    let names = names(at(4));
    let mut view = NameCacheView::new(&names);
    // As if there had been no room to keep it.
    view.add_response(Arc::new(answered(&question("a"), at(5), 5)));
    assert_eq!(version(&view, "a"), Some(5));
    assert!(matches!(view.find_vault("photos"), NameResolution::Found(_)));
    names.apply_event(&[moved_somewhere("a")], at(6));
    assert_eq!(version(&view, "a"), None);
    names.apply_event(&[moved("a", Some(file(7)))], at(7));
    assert_eq!(version(&view, "a"), Some(7));
}

#[tokio::test(start_paused = true)]
async fn a_rejected_patch_lookup_is_an_error_only_while_a_control_plane_responds() {
    let names = names(at(4));
    let quilt = BlobId::from_bytes([1; 32]);
    let former = FormerFile::Identifier { quilt, identifier: BlobId::from_bytes([2; 32]) };
    let reject = || Err::<Charge, _>(LookupUnavailable);
    assert_eq!(names.lookup_current_patch(former, reject).await, Err(LookupUnavailable));

    let find = |_| std::future::ready(None::<FindNamesResponse>);
    tokio::select! {
        () = names.serve_lookups(find, |_| Box::pin(futures_util::stream::empty())) => panic!("the task has ended"),
        result = names.lookup_current_patch(former, free) => assert_eq!(result, Ok(None)),
    }
    assert_eq!(names.lookup_current_patch(former, reject).await, Ok(None));
}

#[tokio::test(start_paused = true)]
async fn concurrent_lookups_are_coalesced() {
    let (names, asked) = (names(at(4)), AtomicU64::new(0));
    let find = |question: &FindNamesRequest| {
        asked.fetch_add(1, SeqCst);
        answer(question, at(5), 5)
    };
    let first = names.lookup(question("a"), free);
    let second =
        names.lookup::<LookupUnavailable>(question("a"), || panic!("whoever joins pays nothing"));
    let (one, other) = beside(&names, find, async { tokio::join!(first, second) }).await;
    assert!(one.is_ok() && other.is_ok());
    assert_eq!(asked.load(SeqCst), 1);
}

#[tokio::test(start_paused = true)]
async fn unbounded_name_lookups_are_charged_to_the_client_but_files_are_not() {
    let limits = Limits { miss_burst_per_client: 1, ..Limits::default() };
    let (names, account) = (names(at(4)), Clients::new(&limits).account([192, 0, 2, 1].into()));
    let pay = || account.charge().map_err(|_| LookupUnavailable);
    let asking = async {
        for path in ["a", "b", "c"] {
            names.lookup(question(path), pay).await.unwrap();
        }
        // As a page is that answers for each name that there is not.
        names.lookup(question("a"), pay).await.unwrap();
        assert_eq!(names.lookup(question("a"), pay).await.err(), Some(LookupUnavailable));
    };
    beside(&names, |question| answer(question, at(5), 5), asking).await;
}

#[tokio::test(start_paused = true)]
async fn names_from_before_a_snapshot_are_not_served_even_during_an_outage() {
    let (names, head) = (names(at(4)), AtomicU64::new(8));
    told(&names, &question("a"), at(5), 5);
    names.apply_event(&[moved("b", Some(file(6)))], at(6));
    names.mark_stale_before(at(9));
    let view = NameCacheView::new(&names);
    assert_eq!((version(&view, "a"), version(&view, "b")), (None, None));
    assert_eq!(view.find_vault("photos"), NameResolution::Unknown);
    let find = |question: &FindNamesRequest| answer(question, at(head.load(SeqCst)), 9);
    let asking = async {
        let behind = names.lookup(question("a"), free).await;
        assert!(behind.is_err(), "what it tells is of before the snapshot");
        let view = NameCacheView::new(&names);
        assert_eq!(version(&view, "b"), None);
        head.store(9, SeqCst);
        names.lookup(question("a"), free).await.unwrap();
    };
    beside(&names, find, asking).await;
    names.apply_event(&[moved("b", None)], at(10));
    let view = NameCacheView::new(&names);
    assert_eq!((version(&view, "a"), version(&view, "b")), (Some(9), Some(0)));
}

#[tokio::test]
async fn vault_change_invalidates_it_by_name_and_by_id() {
    let names = names(at(4));
    for called in ["photos", VAULT] {
        told(&names, &FindNamesRequest { vault: called.to_owned(), ..question("a") }, at(5), 5);
    }
    let view = NameCacheView::new(&names);
    assert!(matches!(view.find_vault("photos"), NameResolution::Found(_)));
    let changed = Name { key: NameKey::of_vault(VAULT), leads_to: Some(NameTarget::ChangedVault) };
    names.apply_event(&[changed], at(6));
    assert_eq!(
        (view.find_vault("photos"), view.find_vault(VAULT)),
        (NameResolution::Unknown, NameResolution::Unknown)
    );
    told(&names, &question("a"), at(5), 5);
    assert_eq!(view.find_vault("photos"), NameResolution::Unknown, "that answer was overtaken");
    told(&names, &question("a"), at(6), 5);
    assert!(matches!(view.find_vault("photos"), NameResolution::Found(_)));
    let gone = FindNamesResponse { position: Some(at(7).into()), ..FindNamesResponse::default() };
    names.cache_response(&LookupResponse::new(question("a"), gone).unwrap());
    assert_eq!(view.find_vault("photos"), NameResolution::NotFound);
}

#[tokio::test]
async fn whether_a_key_reads_a_vault_is_asked_again_once_either_changed() {
    let names = names(at(4));
    let id: KeyId = "0000000001".parse().unwrap();
    let question = FindNamesRequest { key_id: id.to_string(), ..question("a") };
    let reads = || {
        let told = NamedVault { id: VAULT.to_owned(), ..NamedVault::default() };
        NameCacheView::new(&names).read_access_until(&VaultSettings::new(told).unwrap(), &id)
    };
    told(&names, &question, at(5), 5);
    assert_eq!(reads(), NameResolution::Found(u64::MAX));
    names.log.keys.hear(
        &KeyState { id: id.clone(), secrets: vec![], per_minute: 0, is_revoked: true },
        at(6),
    );
    assert_eq!(reads(), NameResolution::Unknown);
    told(&names, &question, at(6), 5);
    assert_eq!(reads(), NameResolution::Found(u64::MAX));
    let changed = Name { key: NameKey::of_vault(VAULT), leads_to: Some(NameTarget::ChangedVault) };
    names.apply_event(&[changed], at(7));
    assert_eq!(reads(), NameResolution::Unknown);
}

#[tokio::test]
async fn missing_version_is_not_cached() {
    let names = names(at(4));
    let question = FindNamesRequest { file: "fil_1".to_owned(), version: 3, ..question("a") };
    let key = NameKey::of_version("fil_1", 3);
    let mut response = answer(&question, at(5), 5);
    response.names.push(Name { key, leads_to: None }.to_wire());
    let answer = LookupResponse::new(question, response).unwrap();
    names.cache_response(&answer);
    assert_eq!(names.files.find(&key), None);
    assert_eq!(answer.entry(&key), Some(NameEntry { at: at(5), leads_to: None }));
}

#[tokio::test]
async fn a_node_that_was_started_asks_until_it_has_caught_up() {
    let names = started(at(4));
    told(&names, &question("a"), at(5), 5);
    let mut view = NameCacheView::new(&names);
    assert_eq!((version(&view, "a"), view.find_vault("photos")), (None, NameResolution::Unknown));
    view.add_response(Arc::new(answered(&question("a"), at(6), 6)));
    assert_eq!(version(&view, "a"), Some(6), "what it is told itself counts");
    names.log.positions.head(at(6));
    assert_eq!(version(&NameCacheView::new(&names), "a"), None);
    names.log.positions.advance(at(6));
    assert_eq!(version(&NameCacheView::new(&names), "a"), Some(5));
}

#[tokio::test]
async fn names_survive_a_restart_and_stay_fresh_if_the_log_has_no_gap() {
    let (dir, before) = (tempfile::tempdir().unwrap(), names(at(4)));
    before.save_all(dir.path()).unwrap();
    assert!(!dir.path().join("names").exists(), "no session has ever told anything");
    before.log.keys.replace([7; 32], vec![], at(1));
    told(&before, &question("a"), at(5), 5);
    before.apply_event(&[moved("b", None)], at(6));
    before.log.positions.advance(at(8));
    assert!(before.save_all(dir.path()).unwrap() > 0);
    let mode = std::fs::metadata(dir.path().join("names")).unwrap().permissions().mode();
    assert_eq!(mode & 0o777, 0o600);
    for (goes_on, is_proven) in
        [(at(7), true), (at(8), true), (at(9), false), (Position::ORIGIN, false)]
    {
        let again = names(goes_on);
        again.restore(dir.path(), &History::default());
        let view = NameCacheView::new(&again);
        assert_eq!(version(&view, "a").is_some(), is_proven, "{goes_on:?}");
        assert_eq!(
            matches!(view.find_vault("photos"), NameResolution::Found(_)),
            is_proven,
            "{goes_on:?}"
        );
        if !is_proven {
            continue;
        }
        assert_eq!(version(&view, "a"), Some(5));
        let NameResolution::Found(vault) = view.find_vault("photos") else { panic!("it is known") };
        let pepper = again.log.keys.pepper().unwrap();
        assert!(vault.signing_secret(1, &pepper, 0).is_some(), "links can be checked");
    }
    let mut bytes = std::fs::read(dir.path().join("names")).unwrap();
    bytes[20] ^= 1;
    std::fs::write(dir.path().join("names"), bytes).unwrap();
    let damaged = names(at(7));
    damaged.restore(dir.path(), &History::default());
    assert_eq!((damaged.files.resolved_entries().count(), damaged.log.keys.pepper()), (0, None));
}

#[tokio::test]
async fn a_peer_is_trusted_only_after_catching_up_and_never_over_a_known_event() {
    let (peer, request) = (names(at(5)), question("a"));
    assert_eq!(peer.respond_to_peer(&request), None);
    told(&peer, &request, at(5), 5);
    let accepted_at = |edge: &NameCache| {
        edge.accept_from_peer(&request, peer.respond_to_peer(&request).unwrap()).map(|it| it.at)
    };
    assert_eq!(accepted_at(&started(Position::ORIGIN)), None);
    assert_eq!(accepted_at(&names(at(6))), None, "the edge does not know what event 6 changed");
    let edge = names(at(3));
    assert_eq!(accepted_at(&edge), Some(at(3)));
    edge.log.positions.hear(at(6));
    edge.apply_event(&[moved_somewhere("a")], at(6));
    assert_eq!(accepted_at(&edge), None);
    peer.log.positions.advance(at(6));
    assert_eq!(accepted_at(&edge), Some(at(6)));
}

#[tokio::test]
async fn names_from_a_peer_in_a_higher_epoch_are_ignored() {
    let request = question("a");
    let response = answer(&request, Position { epoch: 2, seq: 9 }, 1);
    assert!(names(at(3)).accept_from_peer(&request, response).is_none());
}

#[tokio::test]
async fn only_fresh_names_tie_an_edge_to_its_log() {
    let edge = names(at(3));
    edge.apply_event(&[moved("deleted", None)], at(4));
    assert!(!edge.holds_sites_or_names());
    edge.apply_event(&[moved("a", Some(file(1)))], at(5));
    assert!(edge.holds_sites_or_names());
    edge.mark_stale_before(at(6));
    assert!(!edge.holds_sites_or_names());
}
