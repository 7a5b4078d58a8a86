use super::{change::VaultChange, model::VaultAccessPolicy, *};
use crate::{
    fixtures::upload,
    testing::{Backend, on_both},
    uploads::tests::whole,
};

on_both!(
    a_vault_is_found_however_its_name_is_written,
    a_name_is_taken_however_its_letters_are_written,
    only_vault_changes_that_affect_edges_are_announced,
);

fn author() -> Author {
    Author::internal("test")
}

async fn rename(store: &Store, vault: &VaultId, name: &str) -> Result<Vault, VaultRefused> {
    let change = VaultChange { name: Some(name.to_owned()), ..VaultChange::default() };
    store.update_vault(vault, 0, change, &author()).await.unwrap()
}

async fn a_vault_is_found_however_its_name_is_written(on: Backend) {
    let (_fresh, store) = on.store().await;
    let vault = whole(&store, &upload("one")).await.vault;
    let found = async |text: &str| {
        let (owner, tag) = Default::default();
        let (scope, folded) = (VaultScope::All, fold_for_search(text));
        let query = VaultQuery { scope, text: folded, owner, tag, exclude_sites: false };
        store.list_vaults(&query, "", 9).await.unwrap().len()
    };
    assert_eq!((found("A").await, found("b").await), (1, 0));
    rename(&store, &vault, "U\u{308}bung \u{414}").await.unwrap();
    for text in ["\u{dc}B", "u\u{308}b", "\u{434}"] {
        assert_eq!(found(text).await, 1, "{text}");
    }
    assert_eq!(found("ubung").await, 0);
    for name in ["U\u{308}bung \u{414}", "\u{dc}bung \u{414}"] {
        assert_eq!(store.vault(name).await.unwrap().unwrap().id, vault, "{name}");
    }
    for other in ["\u{fc}bung \u{414}", "Ubung \u{414}"] {
        assert_eq!(store.vault(other).await.unwrap(), None, "{other}");
    }
}

async fn a_name_is_taken_however_its_letters_are_written(on: Backend) {
    let (_fresh, store) = on.store().await;
    let first = whole(&store, &upload("one")).await.vault;
    let first = rename(&store, &first, "U\u{308}").await.unwrap();
    let again = Vault { id: VaultId::new(2), name: "\u{dc}".to_owned(), ..first.clone() };
    let refused = VaultRefused::NameTaken("\u{dc}".to_owned());
    assert_eq!(store.add_vault(&again, &author()).await.unwrap(), Err(refused.clone()));
    let other = Vault { name: "\u{fc}".to_owned(), ..again };
    store.add_vault(&other, &author()).await.unwrap().unwrap();
    assert_eq!(rename(&store, &other.id, "\u{dc}").await, Err(refused));
    // Its own name it may write in another way.
    assert_eq!(rename(&store, &first.id, "\u{dc}").await.unwrap().name, "\u{dc}");
}

/// Of which vaults edges are to hear, by what they are called; those told before are not told again.
async fn news(store: &Store) -> Vec<String> {
    let mut tx = store.write().await.unwrap();
    let mut told: Vec<String> = sqlx::query_scalar("DELETE FROM moved_names RETURNING vault")
        .fetch_all(&mut *tx)
        .await
        .unwrap();
    tx.commit().await.unwrap();
    told.sort();
    told.dedup();
    told
}

async fn only_vault_changes_that_affect_edges_are_announced(on: Backend) {
    let (_fresh, store) = on.store().await;
    let id = whole(&store, &upload("one")).await.vault;
    let both = ["a", id.as_str()];
    assert_eq!(news(&store).await, both, "somebody may have asked for it before");
    let update = async |change| {
        store.update_vault(&id, 0, change, &author()).await.unwrap().unwrap();
        news(&store).await
    };
    let unknown = VaultChange { epochs: Some(7), tags: Some(vec![]), ..VaultChange::default() };
    assert!(update(unknown).await.is_empty());
    let changes = [
        VaultChange { access: Some(VaultAccessPolicy::Key), ..VaultChange::default() },
        VaultChange { max_age_s: Some(60), ..VaultChange::default() },
        VaultChange { is_site: Some(true), ..VaultChange::default() },
        // Whoever may touch the vaults of an owner may read them.
        VaultChange { owner: Some("ben".to_owned()), ..VaultChange::default() },
    ];
    for change in changes {
        assert_eq!(update(change.clone()).await, both, "{change:?}");
        assert!(update(change.clone()).await.is_empty(), "it is so already: {change:?}");
    }
    rename(&store, &id, "u\u{308}").await.unwrap();
    assert_eq!(news(&store).await, ["a", "u\u{308}", id.as_str()]);
    let there = store.vault("\u{fc}").await.unwrap().unwrap().settings;
    assert_eq!((there.access, there.max_age_s, there.is_site), (VaultAccessPolicy::Key, 60, true));
    store.remove_vault(&id, &author()).await.unwrap().unwrap();
    assert_eq!(news(&store).await, ["u\u{308}", id.as_str()]);
}
