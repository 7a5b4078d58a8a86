//! Impact reports and transfers on either database.

use serde_json::{Value, json};
use wcdn_proto::Scopes;

use super::*;
use crate::{
    audit::{
        author::Author,
        model::{AuditAction, AuditCategory, AuditDraft},
    },
    fixtures::upload,
    keys::{
        api_key::{ApiKey, ApiKeyHash},
        model::{Key, KeyChange},
        transfer::Transfer,
    },
    purge::hooks::model::{Bounds, Hook},
    revision::RevisionPrecondition,
    testing::{Backend, on_both},
    uploads::tests::whole,
};

on_both!(
    signed_urls_are_reported_until_they_expire_or_are_revoked,
    a_revoked_keys_hook_is_restored_without_regaining_permissions,
);

async fn add_key(store: &Store, name: &str, scopes: Scopes) -> (Key, Author) {
    let author = Author::internal(name);
    store.add_key(name, &ApiKey::generate(), scopes, &Author::internal("test")).await.unwrap();
    let key = store.key(name).await.unwrap().unwrap();
    let key_id = key.id.to_string();
    (key, Author { key_id, ..author })
}

async fn impact(store: &Store, key: &Key) -> Vec<(ImpactKind, u64)> {
    let found = store.key_impact(&key.id, 10).await.unwrap();
    found.iter().map(|item| (item.kind, item.expires_at_ms)).collect()
}

async fn signed_urls_are_reported_until_they_expire_or_are_revoked(on: Backend) {
    let (_fresh, store) = on.store().await;
    let vault = whole(&store, &upload("one")).await.vault;
    let (key, author) = add_key(&store, "leaver", Scopes::ALL).await;
    let sign = async |detail: Value| {
        let action = AuditAction::LINK_CREATE;
        let draft = AuditDraft::new_successful(AuditCategory::Operation, action, author.clone());
        let entry = AuditDraft { target: vault.to_string(), detail, ..draft };
        store.commit_audit(&[entry]).await.unwrap();
    };
    sign(json!({"expiresAtMs": now_ms() - 1, "signingKey": 1})).await;
    assert!(impact(&store, &key).await.is_empty());
    let tomorrow = now_ms() + 86_400_000;
    sign(json!({"expiresAtMs": tomorrow, "signingKey": 1})).await;
    assert_eq!(impact(&store, &key).await, [(ImpactKind::UnattributedUrls, tomorrow)]);
    sign(json!({})).await;
    assert_eq!(impact(&store, &key).await, [(ImpactKind::UnattributedUrls, 0)], "an older entry");
    store.rotate_url_signing_key(&vault, 3_600_000, &author).await.unwrap().unwrap();
    let grace_end = store.url_signing_keys(&vault).await.unwrap()[0].until_ms;
    assert_eq!(impact(&store, &key).await, [(ImpactKind::UnattributedUrls, grace_end)]);
    store.rotate_url_signing_key(&vault, 0, &author).await.unwrap().unwrap();
    // Entries are written with a delay, so one can follow the rotation that revoked its URL.
    sign(json!({"expiresAtMs": tomorrow, "signingKey": 1})).await;
    assert!(impact(&store, &key).await.is_empty());

    let later = tomorrow + 1;
    sign(json!({"expiresAtMs": later, "signingKey": 3, "unattributedExpiresAtMs": 0})).await;
    assert_eq!(impact(&store, &key).await, [(ImpactKind::SignedUrls, later)]);
    sign(json!({"expiresAtMs": later, "signingKey": 3, "unattributedExpiresAtMs": tomorrow})).await;
    let both = [(ImpactKind::SignedUrls, later), (ImpactKind::UnattributedUrls, tomorrow)];
    assert_eq!(impact(&store, &key).await, both);
}

async fn a_revoked_keys_hook_is_restored_without_regaining_permissions(on: Backend) {
    let (_fresh, store) = on.store().await;
    let (from, author) = add_key(&store, "leaver", "cache:purge".parse().unwrap()).await;
    let (to, _) = add_key(&store, "heir", Scopes::ALL).await;
    let hook = Hook {
        id: "0123456789".parse().unwrap(),
        name: "cms".to_owned(),
        all: true,
        force: false,
        created_at_ms: 1,
        created_by: from.name.clone(),
        used_at_ms: 0,
        bounds: Bounds { per_minute: 7, ..Bounds::default() },
    };
    let token = ApiKeyHash::new([1; 32]);
    store.add_hook(&hook, token, &author).await.unwrap().unwrap();
    let replaces = RevisionPrecondition::Any;
    let revoke = KeyChange::Revoke { id: from.id.clone(), replaces, reason: String::new() };
    let mut tx = store.write().await.unwrap();
    crate::keys::change(&mut tx, &revoke, &author, sql(now_ms()), 10).await.unwrap().unwrap();
    tx.commit().await.unwrap();
    for dry_run in [true, false] {
        assert_eq!(store.hook(token).await.unwrap(), None);
        assert_eq!(impact(&store, &from).await, [(ImpactKind::Hook, 0)]);
        let transfer = Transfer { from: &from, to: &to, dry_run };
        assert_eq!(store.transfer_key(transfer, &author).await.unwrap().unwrap().hooks, ["cms"]);
    }
    let expected = Hook { all: false, created_by: to.name, ..hook };
    assert_eq!(store.hook(token).await.unwrap(), Some(expected));
    assert_eq!(impact(&store, &from).await, [(ImpactKind::HookSecret, 0)]);
}
