use serde_json::json;
use wcdn_proto::SESSION_TOKEN_PREFIX;

use super::{
    logins::{Approval, MAX_LOGINS_PER_CLIENT, NewLogin},
    people::NameSource::{Configured, Fallback},
    sessions::{NewSession, Proof, SessionFilter, SessionKind, SessionRefused},
};
use crate::{
    Store,
    audit::author::Author,
    keys::{
        api_key::{self, ApiKey, ApiKeyHash},
        holder::{Holder, Holders},
        model::{Key, KeyHashes, NewKey, Settings},
    },
    now_ms, sql,
    testing::{Backend, on_both},
};

on_both!(
    a_proof_starts_one_session_which_a_new_log_epoch_ends,
    an_offboarded_person_gets_no_session,
    a_login_is_answered_once_and_one_client_cannot_fill_the_table,
    a_revoked_session_ends_the_logins_that_descend_from_it,
);

fn author() -> Author {
    Author::internal("test")
}

async fn person_key(store: &Store, subject: &str) -> Key {
    let person = store.save_person("https://id.test", subject, subject, Configured).await.unwrap();
    let secret = ApiKey::generate();
    let new = NewKey {
        id: secret.id().parse().unwrap(),
        name: subject.to_owned(),
        text: KeyHashes::new(&store.pepper().await.unwrap(), secret.expose()),
        settings: Settings::unrestricted(),
        holder: Holder::Person { id: person.id, role: "web".to_owned() },
    };
    let mut tx = store.write().await.unwrap();
    let change = crate::keys::model::KeyChange::Create(Box::new(new.clone()));
    crate::keys::change(&mut tx, &change, &author(), sql(now_ms()), 9).await.unwrap().unwrap();
    tx.commit().await.unwrap();
    store.key_of_holder(&new.holder.id()).await.unwrap().unwrap()
}

/// Starts a session whose token has the hash `[token; 32]`.
async fn start(store: &Store, key: &Key, token: u8, proof: Proof) -> Result<(), SessionRefused> {
    let new = NewSession {
        key,
        hash: ApiKeyHash::new([token; 32]),
        kind: SessionKind::Dashboard,
        expires_at_ms: now_ms() + 3_600_000,
        proof,
        conditions: None,
        detail: json!({}),
    };
    store.add_session(&new, &author()).await.unwrap().map(drop)
}

fn proof(byte: u8) -> Proof {
    Proof::Token { hash: [byte; 32], expires_at_ms: now_ms() }
}

/// Returns the ID of the valid session whose token has the hash `[token; 32]`.
async fn session_id(store: &Store, token: u8) -> Option<String> {
    let hash = ApiKeyHash::new([token; 32]);
    store.session(SessionFilter::Token(&hash)).await.unwrap().map(|session| session.wire.id)
}

async fn add_login(store: &Store, code: i64, client: &str, expires_at_ms: u64) -> bool {
    let login = NewLogin {
        id: code.to_string(),
        user_code: code.to_string(),
        address: client.to_owned(),
        client: client.to_owned(),
        expires_at_ms,
    };
    store.add_login(&login).await.unwrap()
}

#[test]
fn a_session_token_has_its_prefix_and_a_checksum() {
    let token = ApiKey::generate_session_token();
    assert!(token.expose().starts_with(SESSION_TOKEN_PREFIX));
    assert!(!api_key::is_damaged(token.expose()));
    assert!(api_key::is_damaged(&format!("{}0", token.expose())));
}

async fn a_proof_starts_one_session_which_a_new_log_epoch_ends(on: Backend) {
    let (_fresh, store) = on.store().await;
    let ann = person_key(&store, "ann").await;
    let bob = person_key(&store, "bob").await;
    start(&store, &ann, 1, proof(1)).await.unwrap();
    start(&store, &bob, 2, proof(2)).await.unwrap();
    assert_eq!(start(&store, &ann, 3, proof(1)).await, Err(SessionRefused::Replayed));
    let count = async |person| {
        store.sessions(SessionFilter::Page { after: "", person }, 9).await.unwrap().len()
    };
    assert_eq!((count(None).await, count(ann.holder.person_id()).await), (2, 1));
    assert_eq!(store.keys_of_holders(Holders::People).await.unwrap().len(), 2);
    assert!(store.list_keys("", 0, 9).await.unwrap().is_empty());

    let presented = async || store.presented(&ApiKeyHash::new([1; 32])).await.unwrap().unwrap();
    assert_eq!(presented().await.key.id, ann.id);
    assert!(presented().await.until_ms > Some(now_ms()));
    store.raise_epoch(0).await.unwrap();
    assert_eq!(presented().await.until_ms, Some(0));
    assert_eq!(count(None).await, 0);
}

async fn an_offboarded_person_gets_no_session(on: Backend) {
    let (_fresh, store) = on.store().await;
    let key = person_key(&store, "ann").await;
    let person = store.find_people("ANN").await.unwrap().remove(0);
    store.set_offboarded(&person, 1, "", &author()).await.unwrap();
    assert_eq!(start(&store, &key, 1, proof(1)).await, Err(SessionRefused::Offboarded));
    let renamed = store.save_person(&person.issuer, "ann", "other", Configured).await.unwrap();
    assert_eq!((renamed.name.as_str(), renamed.offboarded_at_ms), ("ann", 1));
    for (subject, name, source, is_offboarded) in [
        ("1", "Ann", Configured, true),
        ("2", "ann", Fallback, false),
        ("3", "bob", Configured, false),
        // A known person keeps their state.
        ("3", "ann", Configured, false),
    ] {
        let other = store.save_person("https://new.test", subject, name, source).await.unwrap();
        assert_eq!(other.offboarded_at_ms > 0, is_offboarded, "{subject} {name}");
    }
    store.set_offboarded(&person, 0, "", &author()).await.unwrap();
    start(&store, &key, 1, proof(1)).await.unwrap();
}

async fn a_login_is_answered_once_and_one_client_cannot_fill_the_table(on: Backend) {
    let (_fresh, store) = on.store().await;
    let add = async |code, client: &str, expiry| add_login(&store, code, client, expiry).await;
    let later = now_ms() + 600_000;
    assert!(add(-1, "a", 1).await);
    assert_eq!(store.login_approval("-1").await.unwrap(), None);
    for code in 0..=MAX_LOGINS_PER_CLIENT {
        assert_eq!(add(code, "a", later).await, code < MAX_LOGINS_PER_CLIENT);
    }
    assert!(add(99, "b", later).await);

    for (code, session, expected) in
        [("0", Some("ses"), Approval::Approved("ses".to_owned())), ("1", None, Approval::Denied)]
    {
        assert_eq!(store.login_approval(code).await.unwrap(), Some(Approval::Pending));
        assert!(store.answer_login(code, session, &author()).await.unwrap());
        assert!(!store.answer_login(code, Some("other"), &author()).await.unwrap());
        assert_eq!(store.pending_login(code).await.unwrap(), None);
        assert_eq!(store.login_approval(code).await.unwrap(), Some(expected));
    }
    let key = person_key(&store, "ann").await;
    start(&store, &key, 1, proof(1)).await.unwrap();
    let approved_by = session_id(&store, 1).await.unwrap();
    let login = Proof::Login { id: "0".to_owned(), approved_by };
    start(&store, &key, 2, login.clone()).await.unwrap();
    assert_eq!(start(&store, &key, 3, login).await, Err(SessionRefused::Replayed));
}

async fn a_revoked_session_ends_the_logins_that_descend_from_it(on: Backend) {
    let (_fresh, store) = on.store().await;
    let key = person_key(&store, "ann").await;
    let log_in = async |token: u8, approved_by: String| {
        assert!(add_login(&store, token.into(), "a", now_ms() + 600_000).await);
        start(&store, &key, token, Proof::Login { id: token.to_string(), approved_by }).await
    };
    for token in [1, 2] {
        start(&store, &key, token, proof(token)).await.unwrap();
    }
    for (token, approver) in [(3, 1), (4, 3), (5, 2)] {
        log_in(token, session_id(&store, approver).await.unwrap()).await.unwrap();
    }
    let revoked = session_id(&store, 1).await.unwrap();
    let mut tx = store.write().await.unwrap();
    super::sessions::revoke(&mut tx, &key.id, Some(&revoked)).await.unwrap();
    tx.commit().await.unwrap();
    for (token, is_valid) in [(1, false), (2, true), (3, false), (4, false), (5, true)] {
        assert_eq!(session_id(&store, token).await.is_some(), is_valid, "{token}");
    }
    assert_eq!(log_in(6, revoked).await, Err(SessionRefused::ApproverEnded));
}
