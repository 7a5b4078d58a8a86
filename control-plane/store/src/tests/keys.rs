//! Keys, tokens, and changes that are old or made once more, on either database.

use super::*;
use crate::{
    keys::{
        KeyRefused,
        model::{KeyChange, KeyHashes, NewKey},
    },
    log::LogRequestRefused,
    revision::RevisionPrecondition,
    testing::StoreExt as _,
};

on_both!(
    key_limit_counts_only_active_keys,
    another_reason_under_the_same_token_is_refused,
    idempotency_token_from_before_an_upgrade_still_matches,
    many_old_changes_are_forgotten_some_at_a_time,
    blocked_ipfs_content_is_listed_as_submitted,
    repeated_block_or_pin_loses_no_data,
);

/// A key that is new, and ends then.
async fn created(store: &Store, name: &str, expires_at_ms: u64) -> (wcdn_proto::KeyId, Request) {
    let key = ApiKey::generate();
    let text = KeyHashes::new(&store.pepper().await.unwrap(), key.expose());
    let id: wcdn_proto::KeyId = key.id().parse().unwrap();
    let settings = Settings { expires_at_ms, ..Settings::unrestricted() };
    let new = NewKey {
        id: id.clone(),
        name: name.to_owned(),
        text,
        settings,
        holder: Default::default(),
    };
    (id, request(Action::Key(KeyChange::Create(Box::new(new))), None))
}

fn request(action: Action, token: Option<&str>) -> Request {
    Request { action, by: Author::internal("test"), token: token.map(str::to_owned) }
}

async fn ask(store: &Store, request: Request) -> Result<CommittedChange, LogRequestRefused> {
    store.append(&key(), MOST, &[request]).await.unwrap().outcomes.remove(0)
}

async fn key_limit_counts_only_active_keys(on: Backend) {
    let (_fresh, store) = on.store().await;
    let (old, long_ago) = created(&store, "old", 1).await;
    ask(&store, long_ago).await.unwrap();
    let mut ids = Vec::new();
    for name in ["a", "b", "c"] {
        let (id, create) = created(&store, name, 0).await;
        ask(&store, create).await.unwrap();
        ids.push(id);
    }
    let full = Err(LogRequestRefused::Key(KeyRefused::Full { most: 3 }));
    let (_, one_more) = created(&store, "d", 0).await;
    assert_eq!(ask(&store, one_more).await.map(drop), full);
    let settings = Settings::unrestricted();
    let revive = || KeyChange::Update {
        id: old.clone(),
        replaces: RevisionPrecondition::Any,
        settings: settings.clone(),
    };
    assert_eq!(ask(&store, request(Action::Key(revive()), None)).await.map(drop), full);
    // Nodes are not told of what has ended.
    let mut tx = store.write().await.unwrap();
    let told = crate::keys::states(&mut tx).await.unwrap();
    tx.rollback().await.unwrap();
    let mut told: Vec<_> = told.into_iter().map(|key| key.id).collect();
    told.sort();
    ids.sort();
    assert_eq!(told, ids);
    let revoke = KeyChange::Revoke {
        id: ids[0].clone(),
        replaces: RevisionPrecondition::Any,
        reason: String::new(),
    };
    ask(&store, request(Action::Key(revoke), None)).await.unwrap();
    ask(&store, request(Action::Key(revive()), None)).await.unwrap();
}

fn block(reason: &str) -> Action {
    Action::block(vec![(ContentId::Blob(blob(1)), reason.into())])
}

async fn another_reason_under_the_same_token_is_refused(on: Backend) {
    let (_fresh, store) = on.store().await;
    let first = ask(&store, request(block("spam"), Some("once"))).await.unwrap();
    assert_eq!(ask(&store, request(block("spam"), Some("once"))).await.unwrap(), first);
    let other = ask(&store, request(block("a court's order"), Some("once"))).await;
    assert_eq!(other, Err(LogRequestRefused::TokenReused { change: first.id }));
}

async fn idempotency_token_from_before_an_upgrade_still_matches(on: Backend) {
    let (_fresh, store) = on.store().await;
    let first = ask(&store, request(block("spam"), Some("once"))).await.unwrap();
    // What the version before kept of it.
    let mut former = blake3::Hasher::new();
    former.update(b"block").update(&ContentId::Blob(blob(1)).to_vec());
    sqlx::query("UPDATE changes SET digest = $1")
        .bind(&former.finalize().as_bytes()[..])
        .execute(&store.writer)
        .await
        .unwrap();
    assert_eq!(ask(&store, request(block("spam"), Some("once"))).await.unwrap(), first);
}

async fn many_old_changes_are_forgotten_some_at_a_time(on: Backend) {
    let (_fresh, store) = on.store().await;
    let requests: Vec<_> =
        (0..2_500).map(|n| request(Action::Barrier, Some(&n.to_string()))).collect();
    store.append(&key(), MOST, &requests).await.unwrap();
    let turn = turn(&store).await;
    let (now, day) = (now_ms() + 60_000, 86_400_000);
    let tokens = async || {
        let counting = sqlx::query_scalar::<_, i64>("SELECT COUNT(token) FROM changes");
        counting.fetch_one(&store.readers).await.unwrap()
    };
    assert!(store.prune_changes(0, now + day, turn).await.unwrap());
    assert_eq!(tokens().await, 1_500);
    assert!(store.prune_changes(0, now + day, turn).await.unwrap());
    assert!(!store.prune_changes(0, now + day, turn).await.unwrap());
    assert_eq!(tokens().await, 0);
    let mut rounds = 1;
    while store.prune_changes(now, now, turn).await.unwrap() {
        rounds += 1;
    }
    let left = sqlx::query_scalar::<_, i64>("SELECT COUNT(*) FROM changes");
    assert_eq!((rounds, left.fetch_one(&store.readers).await.unwrap()), (3, 0));
}

async fn blocked_ipfs_content_is_listed_as_submitted(on: Backend) {
    let (_fresh, store) = on.store().await;
    let cid = "bafybeie6kgqpk4q4vlixjedvpcp5jr7bzfhhe6ni3m2y75kkmpvjd563pu";
    let named = RemovalTarget::Ipfs(cid.parse().unwrap());
    let known = RemovalTarget::Walrus(named.id());
    let listed = async || {
        let blocks = store.list_blocks(&[], 9).await.unwrap();
        blocks.into_iter().map(|it| it.content).collect::<Vec<_>>()
    };
    let ask = async |action| ask(&store, request(action, None)).await.unwrap();
    // As the version before did, or whoever copied the id from a log.
    ask(Action::block(vec![(known.clone(), "".into())])).await;
    assert_eq!(listed().await, std::slice::from_ref(&known));
    ask(Action::block(vec![(named.clone(), "".into())])).await;
    ask(Action::block(vec![(known, "".into())])).await;
    assert_eq!(listed().await, std::slice::from_ref(&named));
    assert!(store.fold().await.unwrap().blocks().contains(&named.id()));
    ask(Action::Unblock(vec![named])).await;
    assert_eq!(listed().await, []);
}

async fn repeated_block_or_pin_loses_no_data(on: Backend) {
    let (_fresh, store) = on.store().await;
    let pin = |note: &str| Action::Pin { ids: vec![blob(1)], note: note.to_owned() };
    let by = |action, name| Request { action, by: Author::internal(name), token: None };
    for (name, words) in [("a", "court order"), ("b", ""), ("c", "court order")] {
        ask(&store, by(block(words), name)).await.unwrap();
        ask(&store, by(pin(words), name)).await.unwrap();
        // As if it had been long ago.
        store.run("UPDATE blocks SET blocked_at_ms = 7").await;
        store.run("UPDATE pins SET pinned_at_ms = 7").await;
    }
    let told = async || {
        let blocked = store.list_blocks(&[], 9).await.unwrap().remove(0);
        let pinned = store.list_pins(&[], 9).await.unwrap().remove(0);
        let blocked = (blocked.reason, blocked.by, blocked.at_ms);
        assert_eq!((pinned.note, pinned.by, pinned.at_ms), blocked);
        blocked
    };
    assert_eq!(told().await, ("court order".to_owned(), "a".to_owned(), 7));
    ask(&store, by(block("appeal"), "d")).await.unwrap();
    ask(&store, by(pin("appeal"), "d")).await.unwrap();
    assert_eq!(told().await, ("appeal".to_owned(), "d".to_owned(), 7));
}
