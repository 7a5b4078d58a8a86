use std::time::Duration;

use sqlx::AssertSqlSafe;
use wcdn_proto::Position;

use super::*;
use crate::{
    fleet::model::NodeRegistration,
    testing::{Backend, StoreExt as _, add_vault, author, on_both},
    vaults::change::VaultChange,
};

on_both!(older_vaults_get_the_safe_defaults_once);
on_both!(strict_images_wait_for_older_edges_but_encryption_does_not);
on_both!(an_update_of_an_older_vault_survives_its_upgrade);

/// Returns server-side encryption, whether it is automatic, hidden versions and strict images.
async fn flags(store: &Store, name: &str) -> [bool; 4] {
    let settings = store.vault(name).await.unwrap().unwrap().settings;
    assert!(!settings.renews && !settings.batches, "{name} would cost more");
    [
        settings.server_side_encryption,
        settings.automatic_encryption,
        settings.delivery.hides_old_versions,
        settings.delivery.strict_images,
    ]
}

async fn older_vaults_get_the_safe_defaults_once(on: Backend) {
    let (_fresh, store) = on.store().await;
    let cases = [
        ("public", "access = 1", [false, false, true, false]),
        ("key", "access = 2", [true, true, true, false]),
        ("private", "access = 3", [true, true, true, false]),
        ("requested", "access = 3, server_side_encryption = 1", [true, false, true, false]),
        ("open", "access = 1, server_side_encryption = 1", [true, false, true, false]),
        ("end-to-end", "access = 3, encrypted = 1", [false, false, true, false]),
        ("resizing", "resize_images = 1", [false, false, true, true]),
    ];
    for (name, columns, _) in cases {
        add_vault(&store, name).await;
        let update = format!("UPDATE vaults SET {columns} WHERE name = '{name}'");
        sqlx::query(AssertSqlSafe(update)).execute(&store.writer).await.unwrap();
    }
    let template = store.vault("private").await.unwrap().unwrap();
    let vault = Vault { id: VaultId::new(1), name: "site-www".to_owned(), ..template };
    let site = store.add_site("www", &vault, &author("test")).await.unwrap().unwrap();
    store.run("UPDATE vaults SET defaults_version = 0").await;
    store.run("DELETE FROM moved_names").await;

    assert_eq!(store.upgrade_vaults().await.unwrap(), 8);
    for (name, _, expected) in cases {
        assert_eq!(flags(&store, name).await, expected, "{name}");
    }
    assert_eq!(flags(&store, "site-www").await, [false, false, true, false]);
    let queued = sqlx::query_scalar::<_, i64>("SELECT COUNT(*) FROM moved_names");
    assert_eq!(queued.fetch_one(&store.readers).await.unwrap(), 16, "edges must be notified");

    store.run("UPDATE vaults SET hide_old_versions = 0, strict_images = 0").await;
    assert_eq!(store.upgrade_vaults().await.unwrap(), 0, "later choices must stay");

    // An older control plane changes the access mode alone.
    store.run("UPDATE vaults SET access = 3 WHERE name = 'public'").await;
    store.run("UPDATE vaults SET access = 1 WHERE name = 'private'").await;
    assert_eq!(store.upgrade_vaults().await.unwrap(), 2);
    assert_eq!(flags(&store, "public").await, [true, true, false, false]);
    assert_eq!(flags(&store, "private").await, [false; 4]);

    store.remove_site(&site, &author("test")).await.unwrap().unwrap();
    assert_eq!(flags(&store, "site-www").await, [true, true, false, false]);
}

async fn strict_images_wait_for_older_edges_but_encryption_does_not(on: Backend) {
    let (_fresh, store) = on.store().await;
    let id = add_vault(&store, "photos").await;
    store.run("UPDATE vaults SET defaults_version = 0, access = 3, resize_images = 1").await;
    let edge = "a".parse().unwrap();
    let older = NodeRegistration::unnamed(edge, "r".parse().unwrap(), false, Duration::ZERO);
    store.remember(&[(older, Position::ORIGIN)], &[], &[]).await.unwrap();
    store.upgrade_vaults().await.unwrap();
    assert_eq!(flags(&store, "photos").await, [true, true, false, false]);
    let unrelated = VaultChange { compresses: Some(true), ..VaultChange::default() };
    store.update_vault(&id, 0, unrelated, &author("test")).await.unwrap().unwrap();
    assert_eq!(flags(&store, "photos").await, [true, true, false, false]);

    store.run("UPDATE nodes SET checks_signers = 1").await;
    store.upgrade_vaults().await.unwrap();
    assert_eq!(flags(&store, "photos").await, [true; 4]);
}

async fn an_update_of_an_older_vault_survives_its_upgrade(on: Backend) {
    let (_fresh, store) = on.store().await;
    let id = add_vault(&store, "photos").await;
    store.run("UPDATE vaults SET defaults_version = 0, access = 3, resize_images = 1").await;
    let change = VaultChange { hides_old_versions: Some(false), ..VaultChange::default() };
    store.update_vault(&id, 0, change, &author("test")).await.unwrap().unwrap();
    assert_eq!(store.upgrade_vaults().await.unwrap(), 0);
    assert_eq!(flags(&store, "photos").await, [true, true, false, true]);
}
