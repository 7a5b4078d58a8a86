use wcdn_types::{
    Change, ChangedRoute, KeySecret,
    pb::edge::v1::{
        ListReplicaRecordsResponse, ReplicaRecord, ReplicatedKey, ReplicatedVault, VaultReader,
    },
};

use super::*;

const KEY: &str = "0000000001";
const SECRET: &[u8] = b"secret";
const PEPPER: [u8; 32] = [7; 32];
const MEMBER_UNTIL_MS: u64 = 5_000;

fn vault_record(id: &str, name: &str) -> ReplicaRecord {
    let vault = ReplicatedVault {
        settings: Some(NamedVault { id: id.to_owned(), site: true, ..NamedVault::default() }),
        name: name.to_owned(),
        owner: "ann".to_owned(),
        readers: vec![VaultReader { key_id: KEY.to_owned(), until_ms: MEMBER_UNTIL_MS }],
        absent_rule_files: vec!["_headers".to_owned()],
    };
    ReplicaRecord { vault: Some(vault), key: None }
}

fn key_state(secrets: Vec<KeySecret>) -> KeyState {
    KeyState { id: KEY.parse().unwrap(), secrets, per_minute: 0, is_revoked: false }
}

fn vault_event(id: &str) -> Vec<Name> {
    vec![ChangedRoute::of_vault(id.to_owned()).into()]
}

/// Responds to the edge's next request, with no further page.
fn respond(edge: &NameCache, seq: u64, records: Vec<ReplicaRecord>) {
    let position = Some(at(seq).into());
    let response = ListReplicaRecordsResponse { position, records, ..Default::default() };
    assert!(edge.insert_replica_response(&edge.replica_requests()[0], response));
}

/// Returns an edge at position 4 that holds the vault `photos` and one member.
fn loaded_edge() -> Arc<NameCache> {
    let edge = names(at(4));
    let secret = KeySecret { hash: *blake3::keyed_hash(&PEPPER, SECRET).as_bytes(), until_ms: 0 };
    edge.log.keys.replace(PEPPER, vec![key_state(vec![secret])], at(4));
    let member = ReplicatedKey { id: KEY.to_owned(), reads_files: true, ..Default::default() };
    let member = ReplicaRecord { vault: None, key: Some(member) };
    respond(&edge, 4, vec![member, vault_record(VAULT, "photos")]);
    edge
}

fn vault_id(edge: &NameCache, name: &str) -> Option<String> {
    let NameResolution::Found(vault) = NameCacheView::new(edge).find_vault(name) else {
        return None;
    };
    Some(vault.id().to_owned())
}

fn member_may_read(edge: &NameCache) -> bool {
    let view = NameCacheView::new(edge);
    let NameResolution::Found(vault) = view.find_vault("photos") else { return false };
    let Some(member) = edge.log.keys.find(SECRET, 0) else { return false };
    view.read_access_until(&vault, &member.id) == NameResolution::Found(MEMBER_UNTIL_MS)
}

#[tokio::test(start_paused = true)]
async fn the_replica_is_used_without_a_session_or_after_a_failed_lookup() {
    let edge = loaded_edge();
    assert!(edge.replica.is_complete() && member_may_read(&edge));
    assert!(vault_id(&edge, VAULT).is_some());
    assert!(edge.respond_to_peer(&question("a")).is_some());

    let _session = edge.connectivity.track_session();
    assert!(!member_may_read(&edge));
    let find = |_| std::future::pending::<Option<FindNamesResponse>>();
    tokio::select! {
        () = edge.serve_lookups(find, |_| Box::pin(futures_util::stream::empty())) => panic!("the task has ended"),
        result = edge.lookup(question("a"), free) => assert!(result.is_err()),
    }
    assert!(member_may_read(&edge));
}

#[tokio::test]
async fn a_response_that_an_event_overtook_is_requested_again() {
    let edge = loaded_edge();
    edge.apply_event(&vault_event(VAULT), at(6));
    edge.apply_event(&vault_event("vlt_2"), at(7));
    respond(&edge, 5, vec![vault_record(VAULT, "photos")]);
    assert_eq!(vault_id(&edge, "photos"), None);
    assert_eq!(edge.replica_requests()[0].ids.len(), 2);

    // The first vault was deleted, and the second took its name.
    respond(&edge, 7, vec![vault_record("vlt_2", "photos")]);
    assert_eq!(vault_id(&edge, "photos").unwrap(), "vlt_2");
    assert!(edge.replica.is_complete());

    edge.mark_stale_before(at(9));
    assert_eq!(vault_id(&edge, "photos"), None);
    assert!(!edge.replica.is_complete());
}

#[tokio::test]
async fn events_revoke_permissions_and_the_absence_of_rule_files() {
    let edge = loaded_edge();
    edge.apply_key_event(&KEY.parse().unwrap(), at(5));
    assert!(!member_may_read(&edge));
    assert_eq!(edge.replica_requests()[0].ids, [KEY]);

    let view = NameCacheView::new(&edge);
    assert_eq!((version(&view, "_headers"), version(&view, "_redirects")), (Some(0), None));
    edge.apply_event(&[moved_somewhere("_headers")], at(6));
    assert_eq!(version(&view, "_headers"), None);
}

#[tokio::test]
async fn a_restart_replays_the_journal_over_the_saved_replica() {
    let dir = tempfile::tempdir().unwrap();
    loaded_edge().save_all(dir.path()).unwrap();
    for (start, change, may_read) in [
        (4, Change::Barrier, true),
        (4, Change::Key(key_state(Vec::new())), false),
        (4, Change::Names(vault_event(VAULT)), false),
        // The journal does not reach back to the checkpoint.
        (5, Change::Barrier, false),
    ] {
        let history = History { start: at(start), changes: [(at(start + 1), change)].into() };
        let edge = names(at(start + 1));
        edge.restore(dir.path(), &history);
        assert_eq!(member_may_read(&edge), may_read, "{history:?}");
    }
}

#[tokio::test]
async fn an_export_is_imported_only_if_it_reaches_the_snapshot() {
    let exported = loaded_edge().export_vaults();
    for (snapshot, may_read) in [(3, true), (4, true), (5, false)] {
        let edge = started(Position::ORIGIN);
        edge.import_vaults(&exported, at(snapshot));
        edge.mark_stale_before(at(snapshot));
        assert!(!member_may_read(&edge), "the edge does not trust its state yet");
        edge.log.positions.resume();
        assert_eq!(member_may_read(&edge), may_read, "{snapshot}");
    }
}

#[tokio::test]
async fn records_beyond_the_memory_limit_are_left_to_lookups() {
    let mut edge = Arc::into_inner(names(at(4))).unwrap();
    edge.replica = VaultReplica::new(2_000);
    respond(&edge, 4, vec![vault_record(VAULT, "photos"), vault_record("vlt_2", "films")]);
    assert_eq!(NameCacheView::new(&edge).find_vault("films"), NameResolution::Unknown);
    assert!(!edge.replica.is_complete() && edge.replica_requests().is_empty());

    edge.apply_event(&vault_event(VAULT), at(5));
    respond(&edge, 5, vec![vault_record(VAULT, "caf\u{e9}")]);
    assert_eq!(vault_id(&edge, "cafe\u{301}").unwrap(), VAULT, "a changed vault keeps its place");
}

#[tokio::test]
async fn requests_by_id_use_the_settings_in_the_latest_event() {
    let edge = loaded_edge();
    let max_age = || match NameCacheView::new(&edge).find_replicated_vault(VAULT) {
        NameResolution::Found(vault) => Some(vault.max_age_s()),
        _ => None,
    };
    assert_eq!(max_age(), Some(0));
    for (seq, max_age_s) in [(6, 60), (5, 50)] {
        let vault = NamedVault { id: VAULT.to_owned(), max_age_s, ..NamedVault::default() };
        edge.apply_event(&[ChangedRoute::with_settings(&vault).into()], at(seq));
    }
    assert_eq!(max_age(), Some(60));
    assert_eq!(vault_id(&edge, VAULT), None, "a signed URL needs the vault's keys");
    edge.apply_event(&vault_event(VAULT), at(7));
    assert_eq!(max_age(), None);
}
