//! The entries of the ID index that change together with names.

use wcdn_proto::{
    QuiltPatchId,
    pb::{edge::v1::ListIdsRequest, event::v1::IdEntry},
};

use super::*;

on_both!(
    a_replaced_version_keeps_its_id_only_if_it_was_public,
    only_content_that_nobody_had_stored_is_marked,
    a_quilt_is_marked_only_if_this_deployment_paid_for_it,
    a_scan_indexes_existing_files_and_those_of_older_control_planes,
    the_event_of_a_vault_has_its_settings,
);

/// The served IDs and the marked ones, by their first byte.
type Index = (Vec<u8>, Vec<u8>);

fn summarize<'a>(entries: impl Iterator<Item = &'a IdEntry>) -> Index {
    let mut index = Index::default();
    // The IDs of CIDs do not repeat one byte.
    for entry in entries.filter(|entry| entry.id.iter().all(|byte| *byte == entry.id[0])) {
        index.0.extend(entry.file.is_some().then_some(entry.id[0]));
        index.1.extend(entry.first_stored.then_some(entry.id[0]));
    }
    index
}

/// An edge that only applies events.
#[derive(Default)]
struct Follower(BTreeMap<(Vec<u8>, String), IdEntry>);

impl Follower {
    /// Applies events, and checks that the result is what a listing returns.
    async fn follow(&mut self, scene: &Scene, changes: Vec<Change>) -> Index {
        for change in changes {
            let Change::Ids(entries) = change else { continue };
            for entry in entries {
                self.0.insert((entry.id.to_vec(), entry.vault.clone()), entry);
            }
        }
        let followed = summarize(self.0.values());
        assert_eq!(listing(scene).await, Some(followed.clone()));
        followed
    }
}

async fn listing(scene: &Scene) -> Option<Index> {
    let page = scene.store.list_ids(&ListIdsRequest::default()).await.unwrap()?;
    Some(summarize(page.entries.iter()))
}

async fn store_first(scene: &Scene, name: &str, n: u8) -> (File, Vec<Change>) {
    let file = scene.add(name, n).await;
    scene.store.record_prior_storage(scene.fence().await, &blob(n), false).await.unwrap();
    (file, scene.certify(n).await)
}

async fn a_replaced_version_keeps_its_id_only_if_it_was_public(on: Backend) {
    let scene = scene(on).await;
    let store = &scene.store;
    store.run_id_step().await.unwrap();
    store.run("UPDATE vaults SET access = 3").await;
    let mut edge = Follower::default();
    let (file, changes) = store_first(&scene, "a.txt", 1).await;
    assert_eq!(edge.follow(&scene, changes).await, (vec![1], vec![1]));
    let (_, mut changes) = store_first(&scene, "a.txt", 2).await;
    changes.extend(scene.events(Action::MoveNames).await);
    assert_eq!(edge.follow(&scene, changes).await.0, [2]);

    store.run("UPDATE vaults SET access = 1").await;
    let (_, mut changes) = store_first(&scene, "a.txt", 3).await;
    changes.extend(scene.events(Action::MoveNames).await);
    assert_eq!(edge.follow(&scene, changes).await.0, [2, 3]);
    for (is_trashed, expected) in [(true, vec![]), (false, vec![2, 3])] {
        store.set_trashed(&file.id, is_trashed, &author()).await.unwrap().unwrap();
        assert_eq!(edge.follow(&scene, scene.events(Action::MoveNames).await).await.0, expected);
    }
    let changes = scene.events(Action::DeleteVersion { file: file.id.clone(), number: 2 }).await;
    assert_eq!(edge.follow(&scene, changes).await.0, [3]);
    let changes = scene.events(Action::DeleteFiles(FileDeletion::Files(vec![file.id]))).await;
    assert_eq!(edge.follow(&scene, changes).await, (vec![], vec![1, 2, 3]));
}

async fn only_content_that_nobody_had_stored_is_marked(on: Backend) {
    let scene = scene(on).await;
    let store = &scene.store;
    store.run_id_step().await.unwrap();
    // Each upload buys a new Sui object. An older control plane has stored the last one.
    for (n, was_stored) in [(1, Some(false)), (2, Some(true)), (3, None)] {
        scene.add(&format!("{n}.txt"), n).await;
        store.run("UPDATE blobs SET object = '0x1'").await;
        if let Some(was_stored) = was_stored {
            store.record_prior_storage(scene.fence().await, &blob(n), was_stored).await.unwrap();
        }
        scene.certify(n).await;
    }
    store.record_prior_storage(scene.fence().await, &blob(1), true).await.unwrap();
    scene.certify(2).await;
    assert_eq!(listing(&scene).await, Some((vec![1, 2, 3], vec![1, 3])));
}

async fn a_quilt_is_marked_only_if_this_deployment_paid_for_it(on: Backend) {
    let scene = scene(on).await;
    let store = &scene.store;
    for (n, cost_frost) in [(1, 5_i64), (2, 0)] {
        scene.add(&format!("{n}.txt"), n).await;
        let patch = QuiltPatchId::new(blob(n + 10), 1, 2).unwrap();
        let certify = || {
            sqlx::query("UPDATE blobs SET state = 3, content = $1, cost_frost = $2 WHERE id = $3")
                .bind(patch.to_bytes().to_vec())
                .bind(cost_frost)
                .bind(blob(n).as_bytes().to_vec())
        };
        assert_eq!(store.execute(None, certify).await.unwrap(), 1);
    }
    store.run_id_step().await.unwrap();
    assert_eq!(listing(&scene).await.unwrap().1, [11]);
}

async fn a_scan_indexes_existing_files_and_those_of_older_control_planes(on: Backend) {
    let scene = scene(on).await;
    let store = &scene.store;
    let (_, changes) = store_first(&scene, "a.txt", 1).await;
    assert!(!changes.iter().any(|change| matches!(change, Change::Ids(_))));
    assert_eq!(listing(&scene).await, None);
    store.run("DELETE FROM file_ids").await;
    store.run_id_step().await.unwrap();
    assert_eq!(listing(&scene).await, Some((vec![1], vec![1])));
    assert!(!store.has_id_work().await.unwrap() && !store.has_changed_ids().await.unwrap());

    // An older control plane trashes the file, and publishes its name.
    store.run("UPDATE files SET trashed_at_ms = 1").await;
    store.run("DELETE FROM moved_names").await;
    store.run("UPDATE head SET id_seq = seq - 1").await;
    assert!(store.has_id_work().await.unwrap());
    store.run_id_step().await.unwrap();
    assert!(store.has_changed_ids().await.unwrap());
    let changes = scene.events(Action::MoveNames).await;
    let [Change::Ids(entries)] = &changes[..] else { panic!("{changes:?}") };
    assert!(entries.iter().all(|entry| entry.file.is_none() && !entry.first_stored));
    assert_eq!(listing(&scene).await, Some((vec![], vec![1])));
}

async fn the_event_of_a_vault_has_its_settings(on: Backend) {
    let scene = scene(on).await;
    let id = scene.first.vault.as_str();
    scene.store.run("UPDATE vaults SET max_age_s = 7").await;
    let mut tx = scene.store.write().await.unwrap();
    enqueue_vault(&mut tx, &[id]).await.unwrap();
    let names = dequeue_names(&mut tx, NameChangeCause::Caller).await.unwrap();
    let Some(NameTarget::Route(change)) = &names[0].leads_to else { panic!("{names:?}") };
    assert_eq!(change.settings().unwrap().max_age_s, 7);
}
