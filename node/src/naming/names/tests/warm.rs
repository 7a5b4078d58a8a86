use std::path::Path;

use tempfile::tempdir;
use wcdn_types::{
    Change, ChangedRoute,
    pb::edge::v1::{ListReplicaRecordsResponse, ReplicaRecord, ReplicatedKey, ReplicatedVault},
};

use super::*;
use crate::warm_index::{
    IndexWriter,
    tests::{copy_file, disk_config, listing, open_writer},
};

const READER: &str = "0000000001";
const OTHER_KEY: &str = "0000000002";

fn edge_at(dir: &Path, seq: u64) -> NameCache {
    Arc::into_inner(names(at(seq))).unwrap().with_warm_index(&disk_config(dir))
}

fn load_replica(edge: &NameCache) {
    let vault = ReplicatedVault {
        settings: Some(NamedVault { id: VAULT.to_owned(), site: true, ..Default::default() }),
        name: "photos".to_owned(),
        absent_rule_files: vec!["_headers".to_owned()],
        ..Default::default()
    };
    let mut records = vec![ReplicaRecord { vault: Some(vault), key: None }];
    for id in [READER, OTHER_KEY] {
        let all_vaults = id == READER;
        let key =
            ReplicatedKey { id: id.into(), reads_files: true, all_vaults, ..Default::default() };
        records.push(ReplicaRecord { vault: None, key: Some(key) });
    }
    let position = Some(edge.log.positions.applied().into());
    let response = ListReplicaRecordsResponse { position, records, ..Default::default() };
    assert!(edge.insert_replica_response(&edge.replica_requests()[0], response));
}

/// Returns an edge at position 4 whose index has version 1 of `a`, `b` and `c`.
async fn warm_edge(dir: &Path) -> (NameCache, IndexWriter) {
    let edge = edge_at(dir, 4);
    load_replica(&edge);
    let mut writer = open_writer(edge.warm_index().unwrap()).await;
    assert!(edge.lookup_warm(&question("a")).await.is_none(), "the vault is not warm yet");
    let files = ["a", "b", "c"].map(|path| moved(path, Some(file(1))));
    writer.apply(listing(4, &files)).await.unwrap();
    (edge, writer)
}

async fn warm_version(edge: &NameCache, path: &str) -> Option<u32> {
    let mut view = NameCacheView::new(edge);
    view.add_response(edge.lookup_warm(&question(path)).await?);
    version(&view, path)
}

#[tokio::test]
async fn files_and_grants_resolve_locally_but_missing_names_and_denials_do_not() {
    let dir = tempdir().unwrap();
    let (edge, _writer) = warm_edge(dir.path()).await;
    let _session = edge.connectivity.track_session();
    assert_eq!(warm_version(&edge, "a").await, Some(1));
    assert_eq!(warm_version(&edge, "_headers").await, Some(0));
    assert_eq!(warm_version(&edge, "missing").await, None);
    for id in [READER, OTHER_KEY] {
        let request = FindNamesRequest { key_id: id.to_owned(), ..question("a") };
        let response = edge.lookup_warm(&request).await.unwrap();
        assert_eq!(response.read_permission().is_some(), id == READER);
    }

    told(&edge, &question("b"), at(4), 2);
    assert_eq!(warm_version(&edge, "b").await, Some(2), "a lookup can be ahead of the log");

    edge.apply_event(&[ChangedRoute::of_vault(VAULT.to_owned()).into()], at(5));
    edge.log.positions.advance(at(5));
    assert_eq!(warm_version(&edge, "c").await, None, "the vault may have become private");
}

#[tokio::test]
async fn changes_that_the_index_lacks_survive_journal_compaction_and_a_crash() {
    let dir = tempdir().unwrap();
    let (edge, _writer) = warm_edge(dir.path()).await;
    edge.apply_event(&[moved("a", None)], at(5));
    edge.log.positions.advance(at(5));

    for has_checkpoint in [true, false] {
        let crashed = tempdir().unwrap();
        copy_file(dir.path(), crashed.path());
        if has_checkpoint {
            edge.save_all(crashed.path()).unwrap();
        }
        let restarted = edge_at(crashed.path(), 6);
        let changes = [(at(6), Change::Names(vec![moved("b", Some(file(2)))]))].into();
        restarted.restore(crashed.path(), &History { start: at(5), changes });
        restarted.files.evict_if(|_| true);
        load_replica(&restarted);
        let _writer = open_writer(restarted.warm_index().unwrap()).await;
        assert_eq!(warm_version(&restarted, "a").await, None);
        assert_eq!(warm_version(&restarted, "b").await, Some(2));
        assert_eq!(warm_version(&restarted, "c").await, has_checkpoint.then_some(1));
    }
}
