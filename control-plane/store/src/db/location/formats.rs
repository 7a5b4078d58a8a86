//! Stores in released formats open with their data.

use data_encoding::HEXLOWER;
use sqlx::AssertSqlSafe;
use wcdn_proto::{BlobId, ContentId, QuiltPatchId, pb::admin::v1::VersionState};

use super::*;
use crate::{
    files::model::FileName,
    now_ms,
    publishing::{expiry::Cohort, pending::BackendKind},
    tenants::state::TenantState,
    testing::{Backend, TestStore, on_both},
    vaults::model::VaultScope,
};

on_both!(
    the_format_of_d864193_opens,
    the_format_of_8926c1c_opens,
    the_format_of_cea1c61d_opens,
    the_format_of_799ca31d_opens,
    the_owners_of_ad9f32b5_become_tenants_with_the_same_access,
    the_format_of_6dc36c31_opens_and_gets_the_safe_defaults,
);

/// Creates the schema as it was after the migration `version`, and runs statements whose `$1` is `blob`. They may use SQLite's
/// `X'..'` literals.
async fn old_store(backend: Backend, version: i64, blob: BlobId, statements: &[&str]) -> TestStore {
    sqlx::any::install_default_drivers();
    let fresh = backend.fresh().await;
    let mut connection = match &fresh.location {
        Location::File(path) => {
            AnyConnection::connect_with(&file_options(path, "rwc").unwrap()).await.unwrap()
        }
        Location::Server(server) => server.seek().await.unwrap(),
    };
    let old = fresh.location.migrations().into_iter().filter(|it| it.version <= version);
    let migrator = Migrator::with_migrations(old.collect());
    migrator.run_direct(None, &mut connection, false).await.unwrap();
    for statement in statements {
        let text = match &fresh.location {
            Location::File(_) => statement.to_string(),
            Location::Server(_) => statement.replace(" X'", " BYTEA '\\x"),
        };
        let mut query = sqlx::query(AssertSqlSafe(text));
        if statement.contains("$1") {
            query = query.bind(blob.as_bytes().to_vec());
        }
        query.execute(&mut connection).await.unwrap();
    }
    connection.close().await.unwrap();
    fresh
}

async fn the_format_of_d864193_opens(backend: Backend) {
    let blob = BlobId::from_bytes([1; 32]);
    let block = "INSERT INTO blocks VALUES ($1, 'law', 'ann', 1)";
    let fresh = old_store(backend, 10, blob, &[block]).await;
    let blocks = fresh.open().await.list_blocks(&[], 9).await.unwrap();
    let blocks: Vec<_> = blocks.iter().map(|it| (it.content.id(), &*it.reason)).collect();
    assert_eq!(blocks, [(ContentId::Blob(blob), "law")]);
}

/// That version kept one row for the same bytes in two vaults.
async fn the_format_of_8926c1c_opens(backend: Backend) {
    // These bytes are also the name of each file.
    let blob = BlobId::from_bytes([b'a'; 32]);
    let statements = [
        "INSERT INTO vaults (id, name, folded, owner, tags, epochs, renews, batches, max_bytes, \
         created_at_ms, created_by, revision, files, bytes) VALUES \
         ('vlt_000000000000000000000001', 'ann', 'ann', 'ann', '', 0, 0, 1, 0, 1, 'test', 1, 1, 5), \
         ('vlt_000000000000000000000002', 'bob', 'bob', 'bob', '', 0, 0, 1, 0, 2, 'test', 1, 1, 5)",
        "INSERT INTO files SELECT REPLACE(id, 'vlt', 'fil'), id, $1, '', '', '{}', 1, 1, \
         created_at_ms, created_at_ms, 0, 1 FROM vaults",
        "INSERT INTO versions (file, number, blob, media_type, created_at_ms, created_by) \
         SELECT id, 1, $1, 'text/plain', created_at_ms, 'test' FROM files",
        "INSERT INTO blobs (id, length, digest, owner, media_type, state, spool, epochs, batches, \
         received_at_ms, next_at_ms, attempts, asked, problem, content, publisher, object, end_epoch, \
         cost_frost, certified_at_ms, served) VALUES ($1, 5, $1, 'ann', 'text/plain', 1, 'place', 0, 1, \
         1, 1, 0, '', '', SUBSTR($1, 1, 0), '', '', 0, 0, 0, '')",
    ];
    let fresh = old_store(backend, 24, blob, &statements).await;
    let (store, name) = (fresh.open().await, FileName::parse(&"a".repeat(32)).unwrap());
    for vault in ["ann", "bob"] {
        let version = store.find_file_by_name(vault, &name).await.unwrap().unwrap().current;
        assert_eq!((version.blob, version.stored.state), (blob, VersionState::Received));
    }
    let pending = store.due_blobs(BackendKind::Publishers, now_ms(), 9).await.unwrap();
    let pending: Vec<_> =
        pending.iter().map(|it| (&*it.spool, &*it.vault, it.is_batchable)).collect();
    assert_eq!(pending, [("place", "vlt_000000000000000000000001", false)], "it joins no quilt");
}

async fn the_format_of_cea1c61d_opens(backend: Backend) {
    let blob = BlobId::from_bytes([1; 32]);
    let statements = [
        "INSERT INTO vaults (id, name, folded, owner, tags, epochs, renews, batches, max_bytes, \
         created_at_ms, created_by, revision, files, bytes) VALUES \
         ('vlt_000000000000000000000001', 'ann', 'ann', 'ann', '', 0, 0, 1, 0, 1, 'test', 1, 0, 0)",
        "INSERT INTO sites SELECT 'shop', id, owner, 'first', 'a', 'b', 1, 1, 1 FROM vaults",
        "INSERT INTO sites VALUES ('deleted', '', 'bob', '', 'a', 'b', 0, 1, 0)",
        "INSERT INTO deploys SELECT 'first', id, 1, '', 0, 'launch', $1, $1, 0, 0, 0, 1, 'test', 1, \
         0, 0, 0 FROM vaults",
        "INSERT INTO blocks VALUES ($1, 'law', 'ann', 1, '')",
    ];
    let fresh = old_store(backend, 36, blob, &statements).await;
    let store = fresh.open().await;
    let site = store.site("shop").await.unwrap().unwrap();
    let deploy = store.deploy(&site, &site.live).await.unwrap().unwrap();
    assert_eq!(deploy.message, "launch");
    assert!(deploy.stored_progress(&site, None, now_ms()).is_none());
    assert_eq!(store.restriction(&site.vault).await.unwrap().code(), "");
    let reserved = store.reserved_names("bob", "site", ("", ""), 9).await.unwrap();
    assert_eq!(reserved[0].name, "deleted");
    assert_eq!(store.unmatched_blocks(now_ms(), 9).await.unwrap()[0].blob, blob);
}

async fn the_format_of_799ca31d_opens(on: Backend) {
    const VAULT: &str = "vlt_000000000000000000000001";
    let quilt = BlobId::from_bytes([9; 32]);
    let patch = |n: u8| QuiltPatchId::new(quilt, u16::from(n), u16::from(n) + 1).unwrap();
    let row = |n: u8, vault: &str, state: VersionState, end_epoch: u32| {
        let id = HEXLOWER.encode(&[b'a' + n; 32]);
        let content = HEXLOWER.encode(&patch(n).to_bytes());
        let state = state as i32;
        format!(
            "INSERT INTO blobs (id, length, digest, owner, media_type, state, spool, epochs, batches, \
             received_at_ms, next_at_ms, attempts, asked, problem, content, publisher, object, end_epoch, \
             cost_frost, certified_at_ms, served, vault) SELECT X'{id}', {n}, X'{id}', 'ann', 'text/plain', \
             {state}, '', 5, 1, 1, 1, 0, '', '', X'{content}', '', '', {end_epoch}, 0, 1, '', '{vault}'"
        )
    };
    let statements: [&str; 6] = [
        "INSERT INTO vaults (id, name, folded, owner, tags, epochs, renews, batches, max_bytes, \
         created_at_ms, created_by, revision, files, bytes) VALUES \
         ('vlt_000000000000000000000001', 'ann', 'ann', 'ann', '', 5, 1, 1, 0, 1, 'test', 1, 3, 6)",
        &row(1, VAULT, VersionState::Certified, 40),
        &row(2, "", VersionState::Certified, 40),
        &row(3, VAULT, VersionState::Expired, 30),
        // Each file is named after the key of its row.
        "INSERT INTO files (id, vault, name, folded, tags, metadata, current, latest, created_at_ms, \
         changed_at_ms, trashed_at_ms, revision) SELECT 'fil_00000000000000000000000' || CAST(b.length AS TEXT), \
         v.id, b.id, '', '', '{}', 1, 1, 1, 1, 0, 1 FROM blobs b CROSS JOIN vaults v",
        "INSERT INTO versions (file, number, blob, media_type, created_at_ms, created_by) \
         SELECT id, 1, name, 'text/plain', 1, 'test' FROM files",
    ];
    let fresh = old_store(on, 44, quilt, &statements).await;
    let store = fresh.open().await;
    assert_eq!(
        store.list_cohorts().await.unwrap(),
        [Cohort::Certified(40)],
        "no row is recoverable"
    );
    let due = store.expiry_page(Cohort::Certified(40), None, 9).await.unwrap().renewals(26);
    let due =
        Vec::from_iter(due.iter().map(|it| (it.id, it.holders[0].files, it.holders[0].repacks)));
    assert_eq!(due, [(quilt, 2, false)]);
    let contents = store.quilt_contents(&quilt, 40).await.unwrap();
    let files = Vec::from_iter(contents.files.iter().map(|it| (it.patch, it.vault.as_str())));
    assert_eq!(files, [(patch(1), VAULT), (patch(2), "")]);
    assert!(!contents.is_repackable);
}

async fn the_owners_of_ad9f32b5_become_tenants_with_the_same_access(on: Backend) {
    // Each key's name and tenants, and each vault's owner and creator.
    let keys = [
        ("staff", ""),
        ("initech", ""),
        ("customer", "initech\nempty"),
        ("ann", "ann"),
        ("acme-app", "acme"),
    ];
    let vaults = [("staff", "staff"), ("initech", "initech"), ("ann", "ann"), ("acme", "staff")];
    let mut statements = vec![
        "INSERT INTO tenant_limits (vault, owner, operator_cap) VALUES ('', 'capped', 1)"
            .to_owned(),
    ];
    for (n, (name, owners)) in keys.into_iter().enumerate() {
        statements.push(format!(
            "INSERT INTO api_keys (id, name, hash, created_at_ms, owners) \
             VALUES ('000000000{n}', '{name}', X'0{n}', 1, '{owners}')"
        ));
    }
    for (n, (owner, creator)) in vaults.into_iter().enumerate() {
        statements.push(format!(
            "INSERT INTO vaults (id, name, folded, owner, tags, epochs, renews, batches, \
             max_bytes, created_at_ms, created_by, revision, files, bytes) VALUES \
             ('vlt_00000000000000000000000{n}', '{owner}', '{owner}', '{owner}', '', 0, 0, 1, 0, \
             1, '{creator}', 1, 0, 0)"
        ));
    }
    let statements = Vec::from_iter(statements.iter().map(String::as_str));
    let fresh = old_store(on, 60, BlobId::from_bytes([1; 32]), &statements).await;
    let store = fresh.open().await;
    store.register_owners_in_use().await.unwrap();
    for (state, expected) in [
        (TenantState::Active, &["acme", "ann", "capped", "empty"][..]),
        (TenantState::ApiKey, &["staff"]),
        (TenantState::Ambiguous, &["initech"]),
    ] {
        assert_eq!(store.tenant_names(state).await.unwrap(), expected, "{state:?}");
    }
    let customer = store.key("customer").await.unwrap().unwrap();
    let scope = VaultScope::from_key_settings(&customer.settings);
    for (name, _) in vaults {
        let vault = store.vault(name).await.unwrap().unwrap();
        assert_eq!(scope.includes(&vault), name == "initech", "{name}");
    }
    assert_eq!(store.owner_for_key("staff").await.unwrap().0, "staff");
    assert_eq!(store.owner_for_key("initech").await.unwrap().0, "key:initech");
}

/// That version stored the files of private vaults in plain text.
async fn the_format_of_6dc36c31_opens_and_gets_the_safe_defaults(on: Backend) {
    let blob = BlobId::from_bytes([b'a'; 32]);
    let statements = [
        "INSERT INTO vaults (id, name, folded, owner, tags, epochs, renews, batches, max_bytes, \
         created_at_ms, created_by, revision, files, bytes, access, resize_images) VALUES \
         ('vlt_000000000000000000000001', 'pay', 'pay', 'ann', '', 5, 1, 0, 0, 1, 'test', 1, 1, 5, 3, 0), \
         ('vlt_000000000000000000000002', 'art', 'art', 'ann', '', 5, 0, 1, 0, 1, 'test', 1, 0, 0, 1, 1)",
        "INSERT INTO blobs (id, length, digest, owner, media_type, state, spool, epochs, batches, \
         received_at_ms, next_at_ms, attempts, asked, problem, content, publisher, object, end_epoch, \
         cost_frost, certified_at_ms, served, vault) VALUES ($1, 5, $1, 'ann', 'text/plain', CERTIFIED, '', \
         5, 0, 1, 1, 0, '', '', $1, '', '', 40, 0, 1, '', 'vlt_000000000000000000000001')",
        "INSERT INTO files (id, vault, name, folded, tags, metadata, current, latest, created_at_ms, \
         changed_at_ms, trashed_at_ms, revision) VALUES ('fil_000000000000000000000001', \
         'vlt_000000000000000000000001', $1, '', '', '{}', 1, 1, 1, 1, 0, 1)",
        "INSERT INTO versions (file, number, blob, media_type, created_at_ms, created_by) \
         SELECT id, 1, name, 'text/plain', 1, 'test' FROM files",
    ];
    let certified = (VersionState::Certified as i32).to_string();
    let statements = statements.map(|statement| statement.replace("CERTIFIED", &certified));
    let fresh = old_store(on, 72, blob, &statements.each_ref().map(String::as_str)).await;
    let store = fresh.open().await;
    assert_eq!(store.upgrade_vaults().await.unwrap(), 2);

    let private = store.vault("pay").await.unwrap().unwrap().settings;
    assert!(private.server_side_encryption && private.renews && !private.batches);
    let public = store.vault("art").await.unwrap().unwrap().settings;
    assert!(!public.server_side_encryption && !public.renews && public.batches);
    assert!(public.delivery.hides_old_versions && public.delivery.strict_images);

    let name = FileName::parse(&"a".repeat(32)).unwrap();
    let version = store.find_file_by_name("pay", &name).await.unwrap().unwrap().current;
    assert_eq!((version.blob, version.stored.state), (blob, VersionState::Certified));
    assert!(version.encryption.is_none());
    let due = store.expiry_page(Cohort::Certified(40), None, 9).await.unwrap().renewals(26);
    assert_eq!(Vec::from_iter(due.iter().map(|it| it.id)), [blob], "it is still renewed");
}
