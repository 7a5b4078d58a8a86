use wcdn_proto::Scopes;

use super::{
    model::{Invitation, InvitationId, SealedPrivateKey, VaultSecret},
    *,
};
use crate::{
    fixtures::upload,
    keys,
    keys::{api_key::ApiKey, model::KeyChange},
    revision::RevisionPrecondition,
    testing::{Backend, on_both},
    uploads::tests::whole,
    vaults::model::Vault,
};

on_both!(
    membership_lasts_until_expiry_or_removal,
    invitation_enforces_its_use_limit_and_expiry,
    removed_member_cannot_rejoin_by_invitation,
    reaccepting_an_invitation_does_not_restore_reduced_access,
    invitation_data_is_deleted_with_the_invitation,
    data_other_members_need_is_not_replaced_or_deleted,
    secrets_are_sequential_and_each_recipient_gets_its_own_copy,
);

/// A vault, and a key of this name.
async fn vault_and_key(store: &Store, name: &str) -> (VaultId, KeyId) {
    let vault = whole(store, &upload("one")).await.vault;
    (vault, key(store, name).await)
}

async fn key(store: &Store, name: &str) -> KeyId {
    let (text, by) = (ApiKey::generate(), Author::internal("test"));
    store.add_key(name, &text, Scopes::ALL, &by).await.unwrap();
    text.id().parse().unwrap()
}

fn member(key: &KeyId, role: Role, until_ms: u64) -> Member {
    let (key, name, recipient) = (key.clone(), String::new(), "age1a".to_owned());
    Member { key, name, role, until_ms, recipient, created_at_ms: 1, created_by: "test".to_owned() }
}

async fn membership_lasts_until_expiry_or_removal(on: Backend) {
    let (_fresh, store) = on.store().await;
    let (vault, ann) = vault_and_key(&store, "ann").await;
    let by = Author::internal("test");
    let set = async |of: &Member| store.set_member(&vault, of, &by).await.unwrap().unwrap();
    let added = set(&member(&ann, Role::Viewer, 0)).await;
    assert_eq!((added.name.as_str(), added.role), ("ann", Role::Viewer));
    // The public key that is known stays.
    let again = set(&Member { recipient: String::new(), ..member(&ann, Role::Owner, 0) }).await;
    assert_eq!((again.recipient.as_str(), again.role), ("age1a", Role::Owner));
    assert_eq!(store.list_memberships(&ann).await.unwrap()[0].vault, vault);
    set(&member(&ann, Role::Owner, 1)).await;
    assert!(store.list_memberships(&ann).await.unwrap().is_empty(), "it has ended");
    assert!(store.list_vault_members(&vault).await.unwrap().is_empty());
    set(&member(&ann, Role::Viewer, 0)).await;
    assert!(store.remove_member(&vault, &ann, &by).await.unwrap());
    assert!(store.list_memberships(&ann).await.unwrap().is_empty());
    assert!(!store.remove_member(&vault, &ann, &by).await.unwrap());
}

/// One for two contributors, by the author that is to have made it.
fn invitation(vault: &VaultId, number: u64, expires_at_ms: u64, by: &str) -> Invitation {
    Invitation {
        id: InvitationId::new(number),
        vault: vault.clone(),
        role: Role::Contributor,
        until_ms: 0,
        expires_at_ms,
        uses: 2,
        recipient: format!("age1guest{number}"),
        created_at_ms: 1,
        created_by: by.to_owned(),
    }
}

async fn invite(store: &Store, hash: u8, new: &Invitation) {
    store.add_invitation(new, &[hash; 32], &Author::internal("test")).await.unwrap().unwrap();
}

async fn accept(store: &Store, hash: u8, key: &KeyId) -> Result<(Vault, Member), MemberRefused> {
    let by = Author::internal("test");
    store.accept_invitation(&[hash; 32], (key, "age1b"), &by).await.unwrap()
}

/// A copy that says what it is of, and to whom.
fn copy(number: u32, recipient: &str) -> SealedPrivateKey {
    let sealed = format!("{number} {recipient}").into_bytes();
    SealedPrivateKey { number, recipient: recipient.to_owned(), sealed }
}

/// The next secret of a vault, sealed to `age1a` and to the recovery code.
async fn add_secret(store: &Store, vault: &VaultId, number: u32) -> Result<(), MemberRefused> {
    let [recipient, recovery, created_by] = ["age1v", "age1r", "test"].map(str::to_owned);
    let secret = VaultSecret { number, recipient, recovery, created_at_ms: 1, created_by };
    let copies = [copy(number, "age1a"), copy(number, "age1r")];
    store.add_secret(vault, &secret, &copies, &Author::internal("test")).await.unwrap()
}

async fn invitation_enforces_its_use_limit_and_expiry(on: Backend) {
    let (_fresh, store) = on.store().await;
    let (vault, ann) = vault_and_key(&store, "ann").await;
    let (bob, cem) = (key(&store, "bob").await, key(&store, "cem").await);
    invite(&store, 1, &invitation(&vault, 1, 1, "test")).await;
    invite(&store, 2, &invitation(&vault, 2, u64::MAX, "test")).await;
    assert_eq!(accept(&store, 1, &ann).await, Err(MemberRefused::NoInvitation), "it has ended");
    // The last to accept it does so again: the first answer may have been lost.
    for key in [&ann, &ann, &bob, &bob] {
        let (joined, member) = accept(&store, 2, key).await.unwrap();
        assert_eq!((&joined.id, &member.key, member.role), (&vault, key, Role::Contributor));
    }
    assert_eq!(accept(&store, 2, &cem).await, Err(MemberRefused::NoInvitation), "it is used up");
    assert!(store.list_open_invitations(&vault).await.unwrap().is_empty());
    assert_eq!(store.list_vault_members(&vault).await.unwrap().len(), 2);
}

async fn removed_member_cannot_rejoin_by_invitation(on: Backend) {
    let (_fresh, store) = on.store().await;
    let (vault, ann) = vault_and_key(&store, "ann").await;
    let (bob, by) = (key(&store, "bob").await, Author::internal("test"));
    for (hash, made_by) in [(1, "test"), (2, "ann"), (3, "test"), (4, "bob"), (5, "test")] {
        invite(&store, hash, &invitation(&vault, hash.into(), u64::MAX, made_by)).await;
    }
    // The third is accepted by one who is a member already, and knows its code all the same.
    for hash in [1, 3] {
        accept(&store, hash, &ann).await.unwrap();
    }
    assert!(store.remove_member(&vault, &ann, &by).await.unwrap());
    let left = store.list_open_invitations(&vault).await.unwrap();
    assert_eq!(left.iter().map(|it| it.created_by.as_str()).collect::<Vec<_>>(), ["bob", "test"]);
    for hash in [1, 2, 3] {
        let other = accept(&store, hash, &bob).await;
        assert_eq!(other, Err(MemberRefused::NoInvitation), "{hash}");
    }
    // A key that is revoked takes its invitations along.
    let (replaces, reason) = (RevisionPrecondition::Any, String::new());
    let revoke = KeyChange::Revoke { id: bob, replaces, reason };
    let mut tx = store.write().await.unwrap();
    keys::change(&mut tx, &revoke, &by, 1, 9).await.unwrap().unwrap();
    tx.commit().await.unwrap();
    assert_eq!(store.list_open_invitations(&vault).await.unwrap().len(), 1);
}

async fn reaccepting_an_invitation_does_not_restore_reduced_access(on: Backend) {
    let (_fresh, store) = on.store().await;
    let (vault, ann) = vault_and_key(&store, "ann").await;
    let by = Author::internal("test");
    invite(&store, 1, &invitation(&vault, 1, u64::MAX, "test")).await;
    accept(&store, 1, &ann).await.unwrap();
    store.set_member(&vault, &member(&ann, Role::Viewer, 0), &by).await.unwrap().unwrap();
    assert_eq!(accept(&store, 1, &ann).await.unwrap().1.role, Role::Viewer);
    store.set_member(&vault, &member(&ann, Role::Viewer, 1), &by).await.unwrap().unwrap();
    assert_eq!(accept(&store, 1, &ann).await, Err(MemberRefused::NoInvitation), "it has ended");
}

async fn invitation_data_is_deleted_with_the_invitation(on: Backend) {
    let (_fresh, store) = on.store().await;
    let (vault, _) = vault_and_key(&store, "ann").await;
    let by = Author::internal("test");
    add_secret(&store, &vault, 1).await.unwrap();
    let (open, ended) = (invitation(&vault, 1, u64::MAX, "test"), invitation(&vault, 2, 1, "test"));
    let opens = async |guest: &str| {
        let secrets = store.secrets_for_recipient(&vault, guest).await.unwrap();
        secrets.all.into_iter().any(|(_, sealed)| sealed.is_some())
    };
    for (hash, new) in [(1, &open), (2, &ended)] {
        invite(&store, hash, new).await;
        let copies = [copy(1, &new.recipient)];
        store.seal_secrets(&vault, &copies, true, &by).await.unwrap().unwrap();
    }
    assert!(opens(&open.recipient).await && !opens(&ended.recipient).await);
    assert!(store.remove_invitation(&vault, &open.id, &by).await.unwrap());
    assert!(!opens(&open.recipient).await);
    // The next one that is made takes away what has ended.
    invite(&store, 3, &invitation(&vault, 3, u64::MAX, "test")).await;
    assert_eq!(
        store.secrets_for_recipient(&vault, "").await.unwrap().sealed_to,
        ["age1a", "age1r"]
    );
}

async fn data_other_members_need_is_not_replaced_or_deleted(on: Backend) {
    let (_fresh, store) = on.store().await;
    let (vault, ann) = vault_and_key(&store, "ann").await;
    let by = Author::internal("test");
    add_secret(&store, &vault, 1).await.unwrap();
    // Who says that the recovery key is theirs.
    let recipient = "age1r".to_owned();
    let claims = Member { recipient, ..member(&ann, Role::Viewer, 0) };
    store.set_member(&vault, &claims, &by).await.unwrap().unwrap();
    let junk = SealedPrivateKey { sealed: b"junk".to_vec(), ..copy(1, "age1r") };
    let sealed = async || {
        let mut secrets = store.secrets_for_recipient(&vault, "age1r").await.unwrap();
        secrets.all.remove(0).1
    };
    store.seal_secrets(&vault, std::slice::from_ref(&junk), false, &by).await.unwrap().unwrap();
    assert_eq!(sealed().await, Some(copy(1, "age1r").sealed));
    assert!(store.remove_member(&vault, &ann, &by).await.unwrap());
    assert_eq!(sealed().await, Some(copy(1, "age1r").sealed));
    store.seal_secrets(&vault, &[junk], true, &by).await.unwrap().unwrap();
    assert_eq!(sealed().await, Some(b"junk".to_vec()), "an owner may");
}

async fn secrets_are_sequential_and_each_recipient_gets_its_own_copy(on: Backend) {
    let (_fresh, store) = on.store().await;
    let (vault, ann) = vault_and_key(&store, "ann").await;
    let by = Author::internal("test");
    store.set_member(&vault, &member(&ann, Role::Viewer, 0), &by).await.unwrap().unwrap();
    let add = async |number| add_secret(&store, &vault, number).await;
    assert_eq!(add(2).await, Err(MemberRefused::SecretMismatch { latest: 0 }));
    assert_eq!((add(1).await, add(2).await), (Ok(()), Ok(())));
    assert_eq!(add(2).await, Err(MemberRefused::SecretMismatch { latest: 2 }));
    let found = store.secrets_for_recipient(&vault, "age1a").await.unwrap();
    let copies: Vec<_> =
        found.all.into_iter().map(|(secret, copy)| (secret.number, copy)).collect();
    assert_eq!(copies, [(2, Some(b"2 age1a".to_vec())), (1, Some(b"1 age1a".to_vec()))]);
    assert_eq!(found.sealed_to, ["age1a", "age1r"]);
    let wrong = store.seal_secrets(&vault, &[copy(3, "age1b")], true, &by).await.unwrap();
    assert_eq!(wrong, Err(MemberRefused::SecretMismatch { latest: 2 }));
    store.seal_secrets(&vault, &[copy(2, "age1b")], true, &by).await.unwrap().unwrap();
    assert!(store.remove_member(&vault, &ann, &by).await.unwrap());
    assert_eq!(
        store.secrets_for_recipient(&vault, "").await.unwrap().sealed_to,
        ["age1b", "age1r"]
    );
}
