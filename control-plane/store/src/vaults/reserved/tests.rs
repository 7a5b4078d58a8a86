//! Reserved names, operator limits and consent, including data that an older control plane wrote.

use wcdn_proto::Scopes;

use super::*;
use crate::{
    keys::api_key::ApiKey,
    members::model::{Invitation, InvitationId, Member, Role},
    testing::{Backend, StoreExt as _, on_both},
    vaults::{
        change::VaultChange,
        model::{VaultId, VaultSettings},
    },
};

on_both!(
    a_freed_name_is_reserved_for_the_owner_that_had_it,
    renaming_in_a_loop_stops_at_the_limit,
    names_freed_before_the_upgrade_are_reserved_from_the_audit_log,
    the_audit_log_decides_who_set_a_limit_before_the_upgrade,
    memberships_from_before_the_upgrade_keep_their_consent,
);

fn operator() -> Author {
    Author::internal("test")
}

/// Creates a key that is bound to the owner of the same name.
async fn tenant(store: &Store, name: &str) -> Author {
    let key = ApiKey::generate();
    store.add_key(name, &key, Scopes::ALL, &operator()).await.unwrap();
    store.run("UPDATE api_keys SET owners = name").await;
    Author { key_id: key.id().to_owned(), name: name.to_owned(), ..operator() }
}

async fn create(
    store: &Store,
    by: &Author,
    (name, owner): (&str, &str),
    max_bytes: u64,
) -> Result<VaultId, VaultRefused> {
    let vault = Vault {
        id: VaultId::new(1),
        name: name.to_owned(),
        settings: VaultSettings { owner: owner.to_owned(), max_bytes, ..VaultSettings::default() },
        created_at_ms: 1,
        created_by: by.name.clone(),
        revision: 1,
        files: 0,
        bytes: 0,
    };
    store.add_vault(&vault, by).await.unwrap().map(|vault| vault.id)
}

async fn rename(store: &Store, by: &Author, id: &VaultId, name: &str) -> Result<(), VaultRefused> {
    let change = VaultChange { name: Some(name.to_owned()), ..VaultChange::default() };
    store.update_vault(id, 0, change, by).await.unwrap().map(drop)
}

async fn limit(store: &Store, by: &Author, id: &VaultId, bytes: u64) -> Result<(), VaultRefused> {
    let change = VaultChange { max_bytes: Some(bytes), ..VaultChange::default() };
    store.update_vault(id, 0, change, by).await.unwrap().map(drop)
}

/// Lists reservations as "name:owner".
async fn reserved(store: &Store) -> Vec<String> {
    let names = store.reserved_names("", "", ("", ""), 100).await.unwrap();
    names.iter().map(|it| format!("{}:{}", it.name, it.owner)).collect()
}

async fn a_freed_name_is_reserved_for_the_owner_that_had_it(on: Backend) {
    let (_fresh, store) = on.store().await;
    let (ann, bob) = (tenant(&store, "ann").await, tenant(&store, "bob").await);
    let vault = create(&store, &ann, ("U\u{308}", "ann"), 0).await.unwrap();
    let (name, owner) = (Some("given".to_owned()), Some("bob".to_owned()));
    let change = VaultChange { name, owner, ..VaultChange::default() };
    store.update_vault(&vault, 0, change, &operator()).await.unwrap().unwrap();
    for spelling in ["U\u{308}", "\u{dc}"] {
        let refused = VaultRefused::NameReserved(spelling.to_owned());
        assert_eq!(rename(&store, &bob, &vault, spelling).await, Err(refused.clone()));
        assert_eq!(create(&store, &operator(), (spelling, "bob"), 0).await, Err(refused));
    }
    assert_eq!(reserved(&store).await, ["\u{dc}:ann"]);
    create(&store, &ann, ("\u{dc}", "ann"), 0).await.unwrap();
    store.remove_vault(&vault, &bob).await.unwrap().unwrap();
    assert_eq!(reserved(&store).await, ["given:bob"]);
}

async fn renaming_in_a_loop_stops_at_the_limit(on: Backend) {
    let (_fresh, store) = on.store().await;
    let (ann, bob) = (tenant(&store, "ann").await, tenant(&store, "bob").await);
    let vault = create(&store, &ann, ("a", "ann"), 0).await.unwrap();
    store
        .run(
            "WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 9999) \
             INSERT INTO reserved_names (name, owner, vault, operator_max_bytes, reserved_at_ms) \
             SELECT 'old' || i, 'ann', '', 0, 1 FROM n",
        )
        .await;
    rename(&store, &ann, &vault, "b").await.unwrap();
    let full = VaultRefused::TooManyReserved { limit: MAX_RESERVED_NAMES_PER_OWNER };
    assert_eq!(rename(&store, &ann, &vault, "c").await, Err(full.clone()));
    assert_eq!(create(&store, &ann, ("c", "ann"), 0).await, Err(full));
    rename(&store, &ann, &vault, "old7").await.unwrap();
    store.remove_vault(&vault, &ann).await.unwrap().unwrap();
    create(&store, &bob, ("c", "bob"), 0).await.unwrap();
    create(&store, &operator(), ("d", "ann"), 0).await.unwrap();
}

async fn names_freed_before_the_upgrade_are_reserved_from_the_audit_log(on: Backend) {
    let (_fresh, store) = on.store().await;
    let (ann, bob) = (tenant(&store, "ann").await, tenant(&store, "bob").await);
    let vault = create(&store, &ann, ("renamed", "ann"), 0).await.unwrap();
    limit(&store, &ann, &vault, 5).await.unwrap();
    for name in ["reused", "deleted"] {
        rename(&store, &ann, &vault, name).await.unwrap();
    }
    store.remove_vault(&vault, &ann).await.unwrap().unwrap();
    store.run("DELETE FROM reserved_names").await;
    create(&store, &bob, ("reused", "bob"), 0).await.unwrap();
    store.run("DELETE FROM reserved_names_head").await;
    store.run("UPDATE audit SET detail = REPLACE(detail, 'reservedName', 'other')").await;

    let refused = VaultRefused::NameReserved("renamed".to_owned());
    assert_eq!(create(&store, &bob, ("renamed", "bob"), 0).await, Err(refused));
    assert_eq!(reserved(&store).await, ["deleted:ann", "renamed:ann"]);
    assert!(store.release_name("deleted", &operator()).await.unwrap());
    assert_eq!(reserved(&store).await, ["renamed:ann"], "a release is final");
}

async fn the_audit_log_decides_who_set_a_limit_before_the_upgrade(on: Backend) {
    let (_fresh, store) = on.store().await;
    let ann = tenant(&store, "ann").await;
    let own = create(&store, &ann, ("own", "ann"), 100).await.unwrap();
    let lowered = create(&store, &operator(), ("lowered", "ann"), 100).await.unwrap();
    limit(&store, &ann, &lowered, 50).await.unwrap();
    let pruned = create(&store, &ann, ("pruned", "ann"), 100).await.unwrap();
    store.run("UPDATE vaults SET operator_max_bytes = 0, checked_max_bytes = 0").await;
    store.run("DELETE FROM audit WHERE detail LIKE '%pruned%'").await;

    limit(&store, &ann, &own, 0).await.unwrap();
    for vault in [&lowered, &pruned] {
        let refused = Err(VaultRefused::OperatorLimit { limit: 100 });
        assert_eq!(limit(&store, &ann, vault, 101).await, refused);
        limit(&store, &ann, vault, 10).await.unwrap();
        limit(&store, &ann, vault, 100).await.unwrap();
        assert_eq!(limit(&store, &ann, vault, 0).await, refused);
    }
}

async fn memberships_from_before_the_upgrade_keep_their_consent(on: Backend) {
    let (_fresh, store) = on.store().await;
    let ann = tenant(&store, "ann").await;
    let vault = create(&store, &ann, ("shared", "ann"), 0).await.unwrap();
    let (added, assigned) = (tenant(&store, "added").await, tenant(&store, "assigned").await);
    for (key, by) in [(&added, &ann), (&assigned, &operator())] {
        let member = Member {
            key: key.key_id.parse().unwrap(),
            name: String::new(),
            role: Role::Viewer,
            until_ms: 0,
            recipient: String::new(),
            created_at_ms: now_ms(),
            created_by: by.name.clone(),
        };
        store.set_member(&vault, &member, by).await.unwrap().unwrap();
    }
    let invitation = Invitation {
        id: InvitationId::new(1),
        vault: vault.clone(),
        role: Role::Viewer,
        until_ms: 0,
        expires_at_ms: now_ms() + 3_600_000,
        uses: 1,
        recipient: String::new(),
        created_at_ms: 1,
        created_by: ann.name.clone(),
    };
    store.add_invitation(&invitation, &[1; 32], &ann).await.unwrap().unwrap();
    let invited = tenant(&store, "invited").await;
    let key = invited.key_id.parse().unwrap();
    store.accept_invitation(&[1; 32], (&key, ""), &invited).await.unwrap().unwrap();

    let expected = [added.key_id];
    assert_eq!(store.members_without_consent(&vault).await.unwrap(), expected);
    store.run("UPDATE members SET consent = -1").await;
    assert_eq!(store.members_without_consent(&vault).await.unwrap(), expected);
}
