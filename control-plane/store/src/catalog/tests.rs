//! A database that applies another's segments ends up with the same files.

mod marks;
mod schema;
mod sites;

use std::time::Duration;

use rand::{RngExt as _, SeedableRng as _, rngs::StdRng};

use super::{
    apply::AppliedCatalog,
    read::read_files,
    record::{FileRecord, NoticeKind, Record},
    rows::TABLES,
};
use crate::{
    Store,
    files::{
        FileChange, delete::delete_first_batch, log_change::FileDeletion, model::FileName,
        split_ids::tests::add_split_file,
    },
    jobs::FencingToken,
    keys::api_key::ApiKey,
    testing::{Backend, StoreExt as _, add_file, add_vault, author, on_both},
};

on_both!(
    random_changes_are_reproduced,
    undone_records_only_reserve_version_numbers,
    split_files_are_restored_with_their_parts,
    access_is_restricted_but_never_widened,
    a_change_during_a_segment_is_also_in_the_next_one,
    blocks_are_restored_and_revocations_are_reported,
    a_vault_comes_with_its_files_and_follows_later_changes,
    restrictions_request_a_snapshot_and_are_reported,
);

async fn capture(store: &Store) -> FencingToken {
    let fence = store.take_job("backup", "test", Duration::from_secs(600)).await.unwrap().unwrap();
    store.record_recovery_file("age1test", &[]).await.unwrap();
    store.enable_backups(fence, "/backups").await.unwrap();
    fence
}

/// Saves a segment, and returns its records after a round trip through JSON.
async fn segment(store: &Store, fence: FencingToken) -> Vec<Record> {
    let id = store.start_segment(fence).await.unwrap();
    let mut reader = store.read_segment().await.unwrap();
    let mut text = Vec::new();
    while let Some(page) = reader.next_page().await.unwrap() {
        page.iter().for_each(|record| record.write_line(&mut text));
    }
    store.finish_segment(fence, id).await.unwrap();
    serde_json::Deserializer::from_slice(&text).into_iter().map(Result::unwrap).collect()
}

async fn apply(store: &Store, records: Vec<Record>) -> AppliedCatalog {
    let mut applier = store.apply_catalog().await.unwrap();
    for record in records {
        applier.apply(record).await.unwrap();
    }
    let applied = applier.finish().await.unwrap();
    applier.commit(None).await.unwrap();
    applied
}

async fn texts(store: &Store, query: &'static str) -> Vec<String> {
    sqlx::query_scalar(query).fetch_all(&store.readers).await.unwrap()
}

async fn all_files(store: &Store) -> Vec<FileRecord> {
    let ids = texts(store, "SELECT id FROM files").await;
    let mut tx = store.read_at_once().await.unwrap();
    let mut files = Vec::from_iter(read_files(&mut tx, &ids).await.unwrap().into_values());
    for version in files.iter_mut().flat_map(|file| &mut file.versions) {
        // A change of only the upload schedule writes no record.
        version.blob.received_at_ms = 0;
        version.blob.next_at_ms = 0;
    }
    files.sort_by_key(|file| (file.entry.name.0.clone(), file.entry.vault.clone()));
    files
}

#[tokio::test]
async fn rows_have_every_column_of_their_table() {
    let (_fresh, store) = Backend::Sqlite.store().await;
    for (table, fields) in TABLES {
        let list = sqlx::query("SELECT name FROM pragma_table_info($1)").bind(*table);
        assert_eq!(list.fetch_all(&store.readers).await.unwrap().len(), fields.len(), "{table}");
    }
}

async fn split_files_are_restored_with_their_parts(on: Backend) {
    let (_first, source) = on.store().await;
    let (_second, copy) = on.store().await;
    let fence = capture(&source).await;
    let vault = add_vault(&source, "videos").await;
    let file = add_split_file(&source, &vault, "a", &[1, 2]).await;
    add_split_file(&source, &vault, "same bytes", &[1, 2]).await;
    apply(&copy, segment(&source, fence).await).await;

    source.run("UPDATE blobs SET end_epoch = 50 WHERE split_offset > 0").await;
    apply(&copy, segment(&source, fence).await).await;
    assert_eq!(all_files(&copy).await, all_files(&source).await);
    let parts = copy.split_parts(&file, 1).await.unwrap();
    assert_eq!(Vec::from_iter(parts.iter().map(|part| part.end_epoch)), [40, 50]);
}

async fn undone_records_only_reserve_version_numbers(on: Backend) {
    let (_first, source) = on.store().await;
    let (_second, copy) = on.store().await;
    let fence = capture(&source).await;
    let vault = add_vault(&source, "notes").await;
    let file = add_file(&source, &vault, "a", 1).await;
    let mut applier = copy.apply_catalog().await.unwrap();
    for record in segment(&source, fence).await {
        applier.apply(record).await.unwrap();
    }
    applier.undo_later_records().await.unwrap();
    add_file(&source, &vault, "a", 2).await;
    add_file(&source, &vault, "b", 3).await;
    for record in segment(&source, fence).await {
        applier.apply(record).await.unwrap();
    }
    assert_eq!(applier.finish().await.unwrap().files, 1);
    applier.commit(None).await.unwrap();

    add_file(&copy, &vault, "a", 4).await;
    let versions = copy.list_file_versions(&file, u32::MAX, 9).await.unwrap();
    assert_eq!(Vec::from_iter(versions.iter().map(|it| it.number)), [3, 1]);
}

async fn random_changes_are_reproduced(on: Backend) {
    let (_first, source) = on.store().await;
    let (_second, copy) = on.store().await;
    let fence = capture(&source).await;
    let mut vaults = [add_vault(&source, "one").await, add_vault(&source, "two").await];
    vaults.sort();
    let mut random = StdRng::seed_from_u64(7);
    for round in 0..12 {
        for _ in 0..8 {
            let vault = &vaults[random.random_range(0..2)];
            let name = format!("é {}", random.random_range(0..5));
            let files = all_files(&source).await;
            let file = files.get(random.random_range(0..6)).map(|it| it.entry.id.parse().unwrap());
            match (random.random_range(0..5), file) {
                (0, Some(file)) => {
                    let mut tx = source.write().await.unwrap();
                    delete_first_batch(&mut tx, &FileDeletion::Files(vec![file])).await.unwrap();
                    tx.commit().await.unwrap();
                }
                (1 | 2, Some(file)) => {
                    let name = FileName::parse(&name).ok();
                    let change =
                        FileChange { name, vault: Some(vault.clone()), ..FileChange::default() };
                    // The name may be taken.
                    drop(source.update_file(&file, 0, change, &author("test")).await.unwrap());
                }
                (3, Some(_)) => {
                    let certify = "UPDATE blobs SET state = 3, spool = '', content = digest, end_epoch = end_epoch + 1";
                    source.run(certify).await;
                }
                _ => drop(add_file(&source, vault, &name, random.random_range(1..9)).await),
            }
        }
        apply(&copy, segment(&source, fence).await).await;
        assert_eq!(all_files(&copy).await, all_files(&source).await, "round {round}");
        for query in [
            "SELECT name || ' ' || files || ' ' || bytes FROM vaults ORDER BY name",
            "SELECT CAST(SUM(bytes) AS TEXT) FROM api_key_bytes",
            "SELECT CAST(COUNT(*) AS TEXT) FROM blobs",
        ] {
            assert_eq!(texts(&copy, query).await, texts(&source, query).await, "{query}");
        }
    }
    assert!(!source.has_catalog_changes().await.unwrap());
}

async fn access_is_restricted_but_never_widened(on: Backend) {
    let (_first, source) = on.store().await;
    let (_second, copy) = on.store().await;
    let fence = capture(&source).await;
    let access = async || texts(&copy, "SELECT CAST(access AS TEXT) FROM vaults").await;
    let vault = add_vault(&source, "photos").await;
    source.run("UPDATE vaults SET access = 1").await;
    assert_eq!(apply(&copy, segment(&source, fence).await).await.restricted_vaults, ["photos"]);
    assert_eq!(access().await, ["3"]);
    assert_eq!(source.backup_state().await.unwrap().snapshot_requested_ms, 0);

    copy.run("UPDATE vaults SET access = 1").await;
    source.run("UPDATE vaults SET access = 2").await;
    assert!(apply(&copy, segment(&source, fence).await).await.restricted_vaults.is_empty());
    assert_eq!(access().await, ["2"]);
    assert!(source.backup_state().await.unwrap().snapshot_requested_ms > 0);

    source.run("UPDATE vaults SET revision = 2, allowed_referrers = 'a.test'").await;
    source.run("UPDATE vaults SET revision = 3, hide_old_versions = 1, strict_images = 1").await;
    assert!(apply(&copy, segment(&source, fence).await).await.restricted_vaults.is_empty());
    source.run("UPDATE vaults SET strict_images = 0").await;
    source
        .run("UPDATE vaults SET revision = 4, allowed_referrers = '', hide_old_versions = 0")
        .await;
    assert_eq!(apply(&copy, segment(&source, fence).await).await.restricted_vaults, ["photos"]);
    let kept =
        "SELECT allowed_referrers FROM vaults WHERE hide_old_versions = 1 AND strict_images = 1";
    assert_eq!(texts(&copy, kept).await, ["a.test"]);

    copy.run("UPDATE vaults SET allowed_referrers = '*.a.test'").await;
    source.run("UPDATE vaults SET hide_old_versions = 1, strict_images = 1").await;
    for (update, expected) in [
        ("UPDATE vaults SET revision = 5, allowed_referrers = '*.test'", "*.a.test"),
        ("UPDATE vaults SET revision = 6, allowed_referrers = 'x.a.test\nba.test'", "x.a.test"),
    ] {
        source.run(update).await;
        let applied = apply(&copy, segment(&source, fence).await).await;
        assert_eq!(applied.restricted_vaults, ["photos"]);
        assert_eq!(texts(&copy, kept).await, [expected]);
    }

    copy.run("UPDATE vaults SET allowed_referrers = 'x.a.test\nb.test\nc.test'").await;
    source.run("UPDATE vaults SET revision = 7, allowed_referrers = '*.a.test\nb.test'").await;
    apply(&copy, segment(&source, fence).await).await;
    assert_eq!(texts(&copy, kept).await, ["b.test\nx.a.test"]);

    source.remove_vault(&vault, &author("test")).await.unwrap().unwrap();
    let successor = add_vault(&source, "photos").await;
    assert_eq!(apply(&copy, segment(&source, fence).await).await.vaults, 1);
    assert_eq!(copy.vault("photos").await.unwrap().unwrap().id, successor);
}

async fn a_change_during_a_segment_is_also_in_the_next_one(on: Backend) {
    let (_fresh, store) = on.store().await;
    let vault = add_vault(&store, "photos").await;
    assert!(!store.has_catalog_changes().await.unwrap(), "backups are off");
    let fence = capture(&store).await;
    add_file(&store, &vault, "a", 1).await;
    let failed = store.start_segment(fence).await.unwrap();
    let saved = store.start_segment(fence).await.unwrap();
    assert!(saved.number > failed.number && saved.previous == failed.previous);
    add_file(&store, &vault, "a", 2).await;
    store.finish_segment(fence, saved).await.unwrap();
    let records = segment(&store, fence).await;
    assert!(
        matches!(&records[..], [Record::Vault(_), Record::File(file)] if file.versions.len() == 2),
        "{records:?}"
    );

    store.disable_backups().await.unwrap();
    add_file(&store, &vault, "b", 3).await;
    assert!(!store.has_catalog_changes().await.unwrap());
}

async fn blocks_are_restored_and_revocations_are_reported(on: Backend) {
    let (_first, source) = on.store().await;
    let (_second, copy) = on.store().await;
    source
        .add_key("ci", &ApiKey::generate(), wcdn_proto::Scopes::ALL, &author("test"))
        .await
        .unwrap();
    let fence = capture(&source).await;
    source.run("INSERT INTO blocks (content, reason, blocked_by, blocked_at_ms) VALUES (CAST('z' AS BLOB), 'law', '', 1)").await;
    source.run("UPDATE api_keys SET revoked_at_ms = 1").await;
    let applied = apply(&copy, segment(&source, fence).await).await;
    assert_eq!(Vec::from_iter(applied.unrestored), [(NoticeKind::KeyRevoked, "ci".to_owned())]);
    assert_eq!(texts(&copy, "SELECT reason FROM blocks").await, ["law"]);

    source.run("DELETE FROM blocks").await;
    apply(&copy, segment(&source, fence).await).await;
    assert!(texts(&copy, "SELECT reason FROM blocks").await.is_empty());
}

async fn a_vault_comes_with_its_files_and_follows_later_changes(on: Backend) {
    let (_first, source) = on.store().await;
    let (_second, copy) = on.store().await;
    let vault = add_vault(&source, "photos").await;
    let fence = capture(&source).await;
    let file = add_file(&source, &vault, "a", 1).await;
    let applied = apply(&copy, segment(&source, fence).await).await;
    assert_eq!(applied.pending[0].path, "photos/a");
    assert!(copy.file(&file).await.unwrap().is_some());

    for store in [&source, &copy] {
        store
            .run("INSERT INTO bulk_jobs VALUES ('job', '', '', '', CAST('' AS BLOB), '', 0)")
            .await;
        store.run("INSERT INTO invitations SELECT 'inv', CAST('' AS BLOB), id, 1, 0, 0, 1, '', '', 0, '' FROM vaults").await;
    }
    source.run("DELETE FROM bulk_jobs").await;
    source.run("DELETE FROM invitations").await;
    source.run("UPDATE vaults SET name = 'images', revision = 2").await;
    apply(&copy, segment(&source, fence).await).await;
    assert!(
        texts(&copy, "SELECT id FROM bulk_jobs UNION SELECT id FROM invitations").await.is_empty()
    );
    assert_eq!(texts(&copy, "SELECT name FROM reserved_names").await, ["photos"]);
}

async fn restrictions_request_a_snapshot_and_are_reported(on: Backend) {
    use NoticeKind::{
        ChannelChanged, Cordoned, DomainRemoved, DrainChanged, HookChanged, HttpsForced,
        ImportStopped, KeyChanged, LimitsChanged, WebhookChanged,
    };

    let (_first, source) = on.store().await;
    let (_second, copy) = on.store().await;
    let scopes = wcdn_proto::Scopes::ALL;
    source.add_key("x", &ApiKey::generate(), scopes, &author("test")).await.unwrap();
    for insert in [
        "INSERT INTO tenant_limits (vault, owner) VALUES ('', 'x')",
        "INSERT INTO sites (name, vault, owner, live, content_tag, fallback_tag, deploys, \
         created_at_ms, deployed_at_ms) VALUES ('x', '', '', '', '', '', 0, 1, 0)",
        "INSERT INTO api_key_texts (hash, key, until_ms) SELECT CAST('' AS BLOB), id, 2 FROM api_keys",
        "INSERT INTO webhooks (id, name, url, events, vaults, enabled, enabled_at_ms, \
         created_at_ms, created_by) VALUES ('id', 'x', '', '', '', 1, 1, 1, '')",
        "INSERT INTO alert_channels (name, kind, settings, least, enabled, failing_since_ms, \
         problem) VALUES ('x', 0, CAST('' AS BLOB), 1, 1, 0, '')",
        "INSERT INTO hooks (id, name, token_hash, everything, force, created_at_ms, created_by, \
         used_at_ms) VALUES ('id', 'x', CAST('' AS BLOB), 1, 0, 1, '', 0)",
        "INSERT INTO imports (id, publisher, prefix, is_dry, state, problem, begun_at_ms, \
         ended_at_ms, key, begun_by) VALUES ('id', 'x', '', 0, 1, '', 1, 0, '', '')",
        "INSERT INTO verified_hosts (host, vault, certificate_id, certificate, sealed_key, \
         challenge_token, key_authorization) VALUES ('x', 'old', '', '', \
         CAST('' AS BLOB), '', '')",
    ] {
        source.run(insert).await;
    }
    let fence = capture(&source).await;
    for (change, expected) in [
        ("UPDATE tenant_limits SET max_frost_per_day = 1", Some(LimitsChanged)),
        ("UPDATE tenant_limits SET operator_cap = 1", Some(LimitsChanged)),
        ("UPDATE tenant_limits SET operator_cap = 1, cap_percent = 80", None),
        ("UPDATE webhooks SET name = name, failures = 1", None),
        ("UPDATE webhooks SET secret = secret + 1", Some(WebhookChanged)),
        ("UPDATE webhooks SET enabled = 0", Some(WebhookChanged)),
        ("DELETE FROM webhooks", Some(WebhookChanged)),
        ("UPDATE alert_channels SET problem = 'down'", None),
        ("UPDATE alert_channels SET enabled = 0", Some(ChannelChanged)),
        ("DELETE FROM alert_channels", Some(ChannelChanged)),
        ("UPDATE hooks SET used_at_ms = 1", None),
        ("UPDATE hooks SET everything = 0", Some(HookChanged)),
        ("UPDATE api_keys SET expires_at_ms = 1", Some(KeyChanged)),
        ("UPDATE api_key_texts SET until_ms = 1", Some(KeyChanged)),
        ("UPDATE sites SET force_https = 1", Some(HttpsForced)),
        ("UPDATE sites SET force_https = 0", None),
        ("INSERT INTO cordons VALUES ('x', 2, '', '', 1)", None),
        ("UPDATE cordons SET cause = 1", Some(Cordoned)),
        ("INSERT INTO region_drains VALUES ('x', 1, '', '', 1)", Some(DrainChanged)),
        ("UPDATE imports SET state = 2", None),
        ("UPDATE imports SET state = 5", Some(ImportStopped)),
        ("UPDATE verified_hosts SET vault = 'old'", None),
        ("UPDATE verified_hosts SET vault = 'new'", Some(DomainRemoved)),
    ] {
        source.run("UPDATE backup_state SET snapshot_requested_ms = 0").await;
        source.run(change).await;
        let applied = apply(&copy, segment(&source, fence).await).await;
        let notices = Vec::from_iter(expected.map(|kind| (kind, "x".to_owned())));
        assert_eq!(Vec::from_iter(applied.unrestored), notices, "{change}");
        let requested_ms = source.backup_state().await.unwrap().snapshot_requested_ms;
        assert_eq!(requested_ms > 0, expected.is_some(), "{change}");
    }
}
