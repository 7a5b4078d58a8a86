//! Backups and restores of stores with pending files.

use std::{
    collections::BTreeSet,
    os::unix::fs::{MetadataExt as _, chown},
};

use wcdn_proto::{BlobId, Scopes};

use super::*;
use crate::{
    Location, Store,
    backups::KeyFingerprint,
    db::{
        disk::beside,
        spool_files::{IDENTITY_FILE, list_entries, new_identity, spool_directory},
        states::with_states,
    },
    fixtures::{begin, upload},
    keys::api_key::ApiKey,
    testing::{Backend, StoreExt as _, TestStore, add_file, add_vault, author},
    uploads::SpoolDirectory,
};

/// The spool entry of the pending file.
const ENTRY: &str = "spool-a-1";

async fn store_with_pending_file() -> (TestStore, Store) {
    let (fresh, store) = Backend::Sqlite.store().await;
    add_file(&store, &add_vault(&store, "ann").await, "a", 1).await;
    fs::create_dir(spool_directory(&fresh.path())).unwrap();
    fs::write(spool_directory(&fresh.path()).join(ENTRY), "0123456789").unwrap();
    (fresh, store)
}

async fn back_up(fresh: &TestStore) -> PathBuf {
    let copy = fresh.folder.path().join("copy.db");
    backup(&fresh.path(), &copy).await.unwrap();
    copy
}

async fn open(path: &Path) -> Store {
    Store::open(&Location::File(path.to_owned())).await.unwrap()
}

fn names(directory: &Path) -> BTreeSet<String> {
    let entries = fs::read_dir(directory).unwrap();
    entries.map(|it| it.unwrap().file_name().into_string().unwrap()).collect()
}

#[tokio::test]
async fn pending_bytes_and_the_spool_identity_are_restored_on_an_empty_machine() {
    let (fresh, store) = store_with_pending_file().await;
    let configured = fresh.folder.path().join("configured");
    fs::rename(spool_directory(&fresh.path()), &configured).unwrap();
    let id = new_identity(&store.lineage_id().await.unwrap());
    let directory = SpoolDirectory { id, path: configured.display().to_string() };
    store.record_spool_directory(&directory).await.unwrap();
    let vault = add_vault(&store, "bob").await;
    add_file(&store, &vault, "large", 2).await;
    add_file(&store, &vault, "empty", 3).await;
    store.run("UPDATE blobs SET retained = spool, spool = '' WHERE spool = 'spool-large-2'").await;
    let large = b"abc".repeat(800_000);
    fs::write(configured.join("spool-large-2"), &large).unwrap();
    fs::write(configured.join("spool-empty-3"), "").unwrap();
    begin(&store, &upload("unfinished")).await;
    fs::write(configured.join("place-unfinished"), "part").unwrap();
    let copy = back_up(&fresh).await;
    fs::remove_dir_all(&configured).unwrap();

    for is_configured in [true, false] {
        let machine = tempfile::tempdir().unwrap();
        let path = machine.path().join("data/b.db");
        let spool_dir = is_configured.then(|| machine.path().join("volume/spool"));
        let restored = restore(&copy, &path, spool_dir.as_deref()).await.unwrap();
        assert!(restored.replaced.is_none() && restored.dropped.is_empty());
        let spool = spool_dir.unwrap_or_else(|| spool_directory(&path));
        assert_eq!(
            Vec::from_iter(names(&spool)),
            [ENTRY, "spool-empty-3", "spool-large-2", IDENTITY_FILE]
        );
        assert!(fs::read(spool.join("spool-large-2")).unwrap() == large);
        assert_eq!(fs::read_to_string(spool.join(IDENTITY_FILE)).unwrap().trim(), directory.id);
        assert_eq!(open(&path).await.spool_size_bytes().await.unwrap(), 0);
    }
}

#[tokio::test]
async fn snapshots_keep_removed_entries_and_clean_up_after_killed_ones() {
    let (fresh, store) = store_with_pending_file().await;
    store.run("INSERT INTO backup_state (one, started_segment) VALUES (1, 7)").await;
    let spool = spool_directory(&fresh.path());
    let before = names(fresh.folder.path());
    for directory in [fresh.folder.path(), &spool] {
        fs::create_dir_all(directory.join("wcdn-scratch.killed/partial")).unwrap();
    }
    let take = async || SnapshotSource::connect(&fresh.path()).await.unwrap().take().await.unwrap();
    let first = take().await;
    fs::remove_file(spool.join(ENTRY)).unwrap();
    let second = take().await;
    assert_eq!(
        (first.epoch, first.started_segment, first.files),
        (store.head().await.unwrap().epoch, 7, 1)
    );
    assert_eq!(first.spool_entries, [ENTRY]);
    first.open().unwrap();
    let entry = first.open_spool_entry(ENTRY).unwrap().unwrap();
    assert_eq!(io::read_to_string(entry).unwrap(), "0123456789");
    assert!(second.open_spool_entry(ENTRY).unwrap().is_none());
    drop((first, second));
    assert_eq!(names(fresh.folder.path()), before);
    assert!(names(&spool).is_empty());
}

#[tokio::test]
async fn each_replaced_database_is_kept_with_the_changes_in_its_log() {
    let (fresh, store) = store_with_pending_file().await;
    let copy = back_up(&fresh).await;
    let newer = add_file(&store, &add_vault(&store, "bob").await, "b", 2).await;
    // As left by a control plane that was killed.
    let path = fresh.folder.path().join("killed.db");
    for suffix in ["", "-wal"] {
        fs::copy(beside(&fresh.path(), suffix), beside(&path, suffix)).unwrap();
    }
    for suffix in [".replaced", ".replaced.2"] {
        assert_eq!(
            restore(&copy, &path, None).await.unwrap().replaced,
            Some(beside(&path, suffix))
        );
        assert!(!beside(&path, "-wal").exists());
    }
    restore(&beside(&path, ".replaced"), &path, None).await.unwrap();
    assert!(open(&path).await.file(&newer).await.unwrap().is_some());
}

#[tokio::test]
async fn the_log_of_a_missing_or_damaged_database_is_set_aside() {
    let (fresh, _store) = store_with_pending_file().await;
    let copy = back_up(&fresh).await;
    for (name, content) in
        [("missing", None), ("empty", Some("")), ("damaged", Some("not a database"))]
    {
        let path = fresh.folder.path().join(name);
        if let Some(content) = content {
            fs::write(&path, content).unwrap();
        }
        fs::write(beside(&path, "-wal"), "last changes").unwrap();
        restore(&copy, &path, None).await.unwrap();
        assert!(!beside(&path, "-wal").exists());
        assert_eq!(fs::read(beside(&path, ".replaced-wal")).unwrap(), b"last changes");
        assert_eq!(fs::read_to_string(beside(&path, ".replaced")).ok().as_deref(), content);
    }
}

#[tokio::test]
async fn a_dry_run_lists_dropped_protections_and_changes_nothing() {
    let (fresh, store) = store_with_pending_file().await;
    store.add_key("ci", &ApiKey::generate(), Scopes::ALL, &author("test")).await.unwrap();
    store
        .run("INSERT INTO members SELECT v.id, k.id, 1, 0, '', 1, '', 1 FROM vaults v, api_keys k")
        .await;
    for setup in [
        "INSERT INTO webhooks (id, name, url, events, vaults, enabled, enabled_at_ms, created_at_ms, created_by) \
         VALUES ('a', 'leak', '', '', '', 1, 1, 1, ''), ('b', 'kept', '', '', '', 1, 1, 1, '')",
        "INSERT INTO tenant_limits (vault, owner, operator_cap) VALUES ('', 'lowered', 9), ('', 'raised', 1)",
    ] {
        store.run(setup).await;
    }
    let copy = back_up(&fresh).await;
    for change in [
        "DELETE FROM webhooks WHERE name = 'leak'",
        "UPDATE tenant_limits SET operator_cap = 5",
        "INSERT INTO tenant_limits (vault, owner, max_frost_per_day) VALUES ('', 'new', 1)",
        "UPDATE vaults SET access = 3, server_side_encryption = 1, link_keys = '2 0', max_bytes = 99",
        "INSERT INTO sites (name, vault, owner, live, content_tag, fallback_tag, deploys, created_at_ms, deployed_at_ms, \
         password_hash) VALUES ('shop', '', '', '', '', '', 0, 1, 1, 'hash')",
        "UPDATE api_keys SET revoked_at_ms = 1",
        "INSERT INTO blocks (content, reason, blocked_by, blocked_at_ms) VALUES (zeroblob(32), '', '', 1)",
        "INSERT INTO tenant_limits (vault, owner, suspended_at_ms) VALUES ('', 'two\nlines', 1)",
        "DELETE FROM members",
    ] {
        store.run(change).await;
    }
    add_file(&store, &add_vault(&store, "bob").await, "b", 2).await;
    let _serving = fresh.location.lock().await.unwrap();
    let before = names(fresh.folder.path());

    let drill = Restoration::rehearse(&fresh.path(), None).await.unwrap();
    drill.create_file().unwrap().write_all(&fs::read(&copy).unwrap()).unwrap();
    let restored = drill.open().await.unwrap();
    let block = format!("The content {} is no longer blocked.", BlobId::from_bytes([0; 32]));
    let expected = [
        r#"The vault "ann" is public again."#,
        r#"The vault "ann" no longer encrypts new files."#,
        r#"Revoked signed URLs of the vault "ann" are valid again."#,
        r#"The vault "bob" is lost, with its settings."#,
        r#"The site "shop" no longer has a password."#,
        r#"The revoked API key "ci" is valid again."#,
        r#"The deleted webhook "leak" receives events again."#,
        block.as_str(),
        r#"The owner "two\nlines" is no longer suspended."#,
        r#"The owner "lowered" has a higher traffic cap, or none."#,
        r#"The owner "new" has a higher daily budget, or none."#,
        r#"The vault "ann" has a higher size limit, or none."#,
        r#"The member "ci" has its earlier access to the vault "ann" again."#,
        "Files that are lost because the backup lacks them: 1.",
    ];
    assert_eq!(drill.compare(&restored).await.unwrap(), expected);
    let (_other, unrelated) = Backend::Sqlite.store().await;
    assert!(drill.compare(&unrelated).await.unwrap().is_empty());
    assert!(drill.has_spool_entry(ENTRY) && !drill.has_spool_entry("staged"));
    drill.create_spool_entry("staged").unwrap();
    for name in ["", "../a", IDENTITY_FILE] {
        assert!(drill.create_spool_entry(name).is_err(), "{name}");
    }
    restored.close().await;
    assert!(matches!(drill.commit(restored, 0).await, Err(StoreError::File { .. })));
    assert_eq!(names(fresh.folder.path()), before);
    assert_eq!(list_entries(&spool_directory(&fresh.path())).unwrap(), [ENTRY]);
}

#[tokio::test]
async fn a_restore_lists_changes_that_no_catalog_segment_has_named_yet() {
    let (fresh, store) = Backend::Sqlite.store().await;
    for vault in ["nfts", "kept"] {
        add_vault(&store, vault).await;
    }
    for setup in [
        "INSERT INTO sites (name, vault, owner, live, content_tag, fallback_tag, deploys, created_at_ms, deployed_at_ms) \
         VALUES ('blog', 'v', '', 'first', '', '', 1, 1, 1), ('kept', 'w', '', 'only', '', '', 1, 1, 1)",
        "INSERT INTO domains (host, vault, token, created_at_ms, next_check_at_ms, status) \
         VALUES ('old.example', 'v', '', 1, 1, ''), ('kept.example', 'w', '', 1, 1, '')",
        "INSERT INTO hooks (id, name, token_hash, everything, force, created_at_ms, created_by, used_at_ms) \
         VALUES ('h', 'cms', x'00', 1, 0, 1, '', 0)",
        "INSERT INTO webhooks (id, name, url, events, vaults, enabled, enabled_at_ms, created_at_ms, created_by) \
         VALUES ('a', 'moved', '', '', '', 1, 1, 1, ''), ('b', 'kept', '', '', '', 1, 1, 1, '')",
        "INSERT INTO alert_channels (name, kind, settings, least, enabled, failing_since_ms, problem) \
         VALUES ('pager', 1, x'', 1, 1, 0, ''), ('kept', 1, x'', 1, 1, 0, '')",
        "INSERT INTO region_drains VALUES ('eu', 1, '', '', 1), ('kept', 1, '', '', 1)",
        "INSERT INTO follows (id, vault, address, trusted, api_key) SELECT name, id, '0x1', 'anyone', '' FROM vaults",
    ] {
        store.run(setup).await;
    }
    let copy = back_up(&fresh).await;
    store.add_key("ci", &ApiKey::generate(), Scopes::ALL, &author("test")).await.unwrap();
    for change in [
        "UPDATE sites SET live = 'second', force_https = 1 WHERE name = 'blog'",
        "UPDATE domains SET host = 'new.example' WHERE vault = 'v'",
        "UPDATE hooks SET everything = 0",
        "UPDATE webhooks SET url = 'https://new.example' WHERE name = 'moved'",
        "DELETE FROM alert_channels WHERE name = 'pager'",
        with_states!("INSERT INTO cordons VALUES ('edge-1', {cordon.manual}, '', '', 1)"),
        "UPDATE region_drains SET drained_at_ms = 0 WHERE region = 'eu'",
        "INSERT INTO region_drains VALUES ('us', 1, '', '', 1)",
        "UPDATE follows SET trusted = '' WHERE id = 'nfts'",
    ] {
        store.run(change).await;
    }
    store.close().await;

    let restored = restore(&copy, &fresh.path(), None).await.unwrap();
    let expected = [
        r#"The last deploy or rollback of the site "blog" is lost."#,
        r#"The site "blog" accepts HTTP again."#,
        r#"The domain "new.example" is lost."#,
        r#"The removed domain "old.example" may serve its site again."#,
        r#"The API key "ci" is lost."#,
        r#"The purge hook "cms" has its earlier owner and permissions again."#,
        r#"The webhook "moved" has its earlier settings again."#,
        r#"The alert channel "pager" receives alerts with its earlier settings."#,
        r#"The cordoned edge "edge-1" may receive traffic again."#,
        r#"The region "eu" is drained again."#,
        r#"The region "us" is no longer drained."#,
        r#"A change to the wallet or senders that the vault "nfts" follows is lost."#,
    ];
    assert_eq!(restored.dropped, expected);
}

#[tokio::test]
async fn a_restore_does_not_reuse_the_numbers_of_undone_versions() {
    let (fresh, store) = store_with_pending_file().await;
    let vault = add_vault(&store, "bob").await;
    let file = add_file(&store, &vault, "b", 2).await;
    let copy = back_up(&fresh).await;
    add_file(&store, &vault, "b", 3).await;
    store.close().await;

    let restored = restore(&copy, &fresh.path(), None).await.unwrap();
    assert_eq!(restored.dropped, ["Files that lose their newest version: 1."]);
    let store = open(&fresh.path()).await;
    add_file(&store, &vault, "b", 4).await;
    let versions = store.list_file_versions(&file, u32::MAX, 9).await.unwrap();
    assert_eq!(Vec::from_iter(versions.iter().map(|it| it.number)), [3, 1]);
}

#[tokio::test]
async fn a_restore_names_the_site_of_a_deleted_deploy() {
    let (fresh, store) = Backend::Sqlite.store().await;
    for setup in [
        "INSERT INTO sites (name, vault, owner, live, content_tag, fallback_tag, deploys, \
         created_at_ms, deployed_at_ms) VALUES ('shop', 'v', '', '', '', '', 0, 1, 1)",
        "INSERT INTO deploys (id, vault, number, base, preview, message, redirects, headers, \
         files, bytes, created_at_ms, created_by, published_at_ms, cost_frost, remove_at_ms, \
         fallback_until_ms) VALUES ('d', 'v', 1, '', 0, '', x'', x'', 0, 0, 1, '', 1, 0, 0, 0)",
    ] {
        store.run(setup).await;
    }
    let copy = back_up(&fresh).await;
    store.run("DELETE FROM deploys").await;
    store.close().await;
    let restored = restore(&copy, &fresh.path(), None).await.unwrap();
    assert_eq!(restored.dropped, [r#"Deleted deploys that the site "shop" serves again: 1."#]);
}

#[tokio::test]
async fn restored_files_get_the_owner_of_the_database_or_of_its_directory() {
    let (fresh, _store) = store_with_pending_file().await;
    let copy = back_up(&fresh).await;
    let machine = tempfile::tempdir().unwrap();
    let path = machine.path().join("b.db");
    let owner = |path: &Path| path.metadata().unwrap().uid();
    // Only root can give files away. For other users, all files stay their own.
    drop(chown(machine.path(), Some(1234), None));
    restore(&copy, &path, None).await.unwrap();
    for suffix in ["", ".lock", ".spool", ".spool/spool-a-1"] {
        assert_eq!(owner(&beside(&path, suffix)), owner(machine.path()), "{suffix}");
    }
    drop(chown(&path, Some(5678), None));
    let before = owner(&path);
    restore(&copy, &path, None).await.unwrap();
    assert_eq!(owner(&path), before);
}

#[tokio::test]
async fn a_replaced_recovery_file_does_not_return_unnoticed() {
    let key = |id: &str| KeyFingerprint { name: "master.key".to_owned(), id: id.to_owned() };
    let (fresh, store) = store_with_pending_file().await;
    store.record_recovery_file("age1exposed", &[key("old")]).await.unwrap();
    let copy = back_up(&fresh).await;
    store.record_recovery_file("age1new", &[key("new")]).await.unwrap();
    store.record_needed_keys(&[key("old"), key("new")], crate::now_ms() + 3_600_000).await.unwrap();
    store.close().await;
    let (other, unrelated) = Backend::Sqlite.store().await;
    unrelated.record_recovery_file("age1unrelated", &[]).await.unwrap();
    unrelated.close().await;

    for (path, recipient, missing) in [
        (fresh.path(), "age1new", vec![key("old")]),
        (other.path(), "age1exposed", vec![]),
        (fresh.folder.path().join("missing.db"), "age1exposed", vec![]),
    ] {
        let report = restore(&copy, &path, None).await.unwrap().dropped.concat();
        assert!(report.contains(&format!("public key {recipient:?}")), "{report}");
        let restored = open(&path).await;
        assert_eq!(restored.backup_state().await.unwrap().recipient.as_deref(), Some(recipient));
        assert_eq!(restored.keys_missing_from_recovery_file().await.unwrap(), missing);
    }
}
