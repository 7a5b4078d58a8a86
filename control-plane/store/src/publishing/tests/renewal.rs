//! Budget claims and reserves, renewal problems, and the recovery of expired files.

use std::sync::Arc;

use super::*;
use crate::publishing::{
    budget::{ExceededBudget, Purchase, RenewalReserves},
    expiry::{Cohort, RenewalProblem, StoredBlob, StoredLength},
};

on_both!(
    a_claim_holds_budget_until_it_is_released_or_its_leader_is_replaced,
    an_upload_leaves_the_reserve_to_renewals,
    a_purchase_whose_estimate_fits_can_use_a_whole_day,
    only_current_files_of_renewing_vaults_are_lost_and_recoverable,
    an_unrecorded_quilt_size_is_estimated_from_its_files,
    an_expired_object_is_recoverable_while_an_edge_may_have_it,
    a_recoverable_file_can_be_restored_from_the_trash,
    an_upload_relies_on_renewal_unless_that_fails_or_it_asks_for_a_longer_term,
    an_upload_of_stored_bytes_buys_the_term_that_renewal_would,
);

async fn claim(scene: &Scene, n: u8, frost: u64) -> Option<ExceededBudget> {
    let purchase = Purchase {
        blob: &blob(n),
        payer: scene.vault.id.as_str(),
        max_frost: frost,
        estimated_frost: frost,
        max_frost_per_day: 100,
    };
    scene.store.claim_renewal_budget(scene.fence, &purchase).await.unwrap()
}

async fn renewals(scene: &Scene, cohort: Cohort) -> Vec<StoredBlob> {
    scene.store.expiry_page(cohort, None, 10).await.unwrap().renewals(26)
}

async fn a_claim_holds_budget_until_it_is_released_or_its_leader_is_replaced(on: Backend) {
    let scene = scene(on, true, false).await;
    assert_eq!(claim(&scene, 1, 60).await, None);
    assert_eq!(claim(&scene, 2, 60).await, Some(ExceededBudget::Deployment));
    scene.store.release_renewal_budget(scene.fence, &blob(1)).await.unwrap();
    assert_eq!(claim(&scene, 2, 60).await, None);
    scene.store.take_over_pending_uploads(scene.fence).await.unwrap();
    assert_eq!(claim(&scene, 3, 60).await, None);

    let keys = [key(3)];
    let renewal = PublishAttempt { uploads: &[], ..attempts::attempt(&scene, &keys, "one", 60) };
    let outcome = scene.store.begin_attempt(scene.fence, &renewal).await.unwrap();
    assert_eq!(outcome, BeginAttemptOutcome::Started, "the attempt replaces its claim");
    scene.store.fail_attempt(scene.fence, &renewal, FailedAttemptCost::ServerError).await.unwrap();
    assert_eq!(claim(&scene, 4, 60).await, Some(ExceededBudget::Deployment));
    assert_eq!(claim(&scene, 3, 60).await, None, "a retry draws on its hold");
}

async fn an_upload_leaves_the_reserve_to_renewals(on: Backend) {
    let scene = scene(on, true, false).await;
    scene.upload("a", 1, 0).await;
    let keys = [key(1)];
    for (reserve, expected) in
        [(51, BeginAttemptOutcome::Reserved), (50, BeginAttemptOutcome::Started)]
    {
        let reserves = Arc::new(RenewalReserves { deployment: reserve, ..Default::default() });
        let attempt = PublishAttempt { reserves, ..attempts::attempt(&scene, &keys, "one", 50) };
        assert_eq!(scene.store.begin_attempt(scene.fence, &attempt).await.unwrap(), expected);
    }
}

async fn a_purchase_whose_estimate_fits_can_use_a_whole_day(on: Backend) {
    let scene = scene(on, true, false).await;
    scene.upload("a", 1, 0).await;
    let keys = [key(1)];
    for (estimate, expected) in
        [(101, BeginAttemptOutcome::OverBudget), (100, BeginAttemptOutcome::Started)]
    {
        let attempt = PublishAttempt {
            estimated_cost_frost: estimate,
            ..attempts::attempt(&scene, &keys, "one", 200)
        };
        assert_eq!(scene.store.begin_attempt(scene.fence, &attempt).await.unwrap(), expected);
    }
}

async fn only_current_files_of_renewing_vaults_are_lost_and_recoverable(on: Backend) {
    for renews in [false, true] {
        let scene = scene(on, renews, false).await;
        // The second upload replaces the first.
        for n in 1..=2 {
            scene.upload("a", n, 0).await;
            scene.certify(n, &[(n, ContentId::Blob(blob(n)))], 40, 0).await;
        }
        let problem =
            RenewalProblem { message: "no funds".to_owned(), failed_at_ms: 7, retry_at_ms: 0 };
        let other = RenewalProblem { message: "another cohort".to_owned(), ..problem.clone() };
        let problems = [
            (blob(2), Cohort::Certified(40), problem.clone()),
            (blob(2), Cohort::Certified(41), other),
        ];
        scene.store.set_renewal_problems(scene.fence, &problems).await.unwrap();
        assert_eq!(scene.store.expire_blobs(scene.fence, 40).await.unwrap(), 2);
        let shown = scene.version("a").await.stored.renewal;
        assert_eq!((shown.error == "no funds", shown.is_recovering), (renews, renews));
        if !renews {
            assert!(scene.store.expiry_losses().await.unwrap().is_empty());
            assert!(scene.store.list_cohorts().await.unwrap().is_empty());
            continue;
        }
        let due = renewals(&scene, Cohort::Recoverable(40)).await;
        assert_eq!(
            Vec::from_iter(due.iter().map(|it| (it.id, &it.problem))),
            [(blob(2), &problem)]
        );
        assert!(scene.store.uploads_in_blob(&blob(1)).await.unwrap().is_empty());
        assert_eq!(scene.store.uploads_in_blob(&blob(2)).await.unwrap().len(), 1);

        scene.certify(2, &[(2, ContentId::Blob(blob(2)))], 45, 0).await;
        assert_eq!(scene.store.list_cohorts().await.unwrap(), [Cohort::Certified(45)]);
        let renewed = renewals(&scene, Cohort::Certified(45)).await;
        assert_eq!(renewed[0].problem, RenewalProblem::default());
        let losses = scene.store.expiry_losses().await.unwrap();
        let losses = Vec::from_iter(losses.iter().map(|it| (it.vault.as_str(), it.files)));
        assert_eq!(losses, [("photos", 1)], "a recovery does not acknowledge the loss");

        let operator = Author::internal("operator");
        let acknowledged = scene.store.acknowledge_expiry_losses(&operator).await.unwrap();
        assert_eq!(Vec::from_iter(acknowledged.iter().map(|it| it.files)), [1]);
        assert!(scene.store.acknowledge_expiry_losses(&operator).await.unwrap().is_empty());
    }
}

async fn an_unrecorded_quilt_size_is_estimated_from_its_files(on: Backend) {
    let scene = scene(on, true, true).await;
    scene.upload("a", 1, 0).await;
    let patch = QuiltPatchId::new(blob(9), 1, 5).unwrap();
    scene.certify(9, &[(1, ContentId::Patch(patch))], 40, 0).await;
    scene.store.run("UPDATE blobs SET walrus_length = 0").await;
    let length = async || renewals(&scene, Cohort::Certified(40)).await[0].length;
    assert_eq!(length().await, StoredLength::QuiltColumn(25));
    scene.store.set_walrus_length(scene.fence, &blob(9), 5_000).await.unwrap();
    assert_eq!(length().await, StoredLength::Exact(5_000));
}

async fn an_expired_object_is_recoverable_while_an_edge_may_have_it(on: Backend) {
    for renews in [false, true] {
        let scene = scene(on, renews, false).await;
        let store = &scene.store;
        let vault = &scene.vault.id;
        scene.upload("a", 1, 0).await;
        scene.certify(1, &[(1, ContentId::Blob(blob(1)))], 40, 0).await;
        assert!(!store.has_recoverable_objects(vault).await.unwrap());

        store.expire_blobs(scene.fence, 40).await.unwrap();
        assert_eq!(store.has_recoverable_objects(vault).await.unwrap(), renews);
        assert!(!store.has_recoverable_objects(&VaultId::new(1)).await.unwrap());

        store.set_blob_missing(scene.fence, &blob(1), true).await.unwrap();
        assert!(!store.has_recoverable_objects(vault).await.unwrap());
        store.set_blob_missing(scene.fence, &blob(1), false).await.unwrap();
        assert_eq!(store.has_recoverable_objects(vault).await.unwrap(), renews);

        store.run("UPDATE vaults SET renews = 0").await;
        assert!(!store.has_recoverable_objects(vault).await.unwrap());
        store.run("UPDATE vaults SET renews = 1").await;

        store.run("UPDATE files SET trashed_at_ms = 1").await;
        assert!(!store.has_recoverable_objects(vault).await.unwrap());
    }
}

async fn a_recoverable_file_can_be_restored_from_the_trash(on: Backend) {
    let scene = scene(on, true, false).await;
    let store = &scene.store;
    let by = Author::internal("test");
    let mut files = Vec::new();
    for (name, n) in [("a", 1), ("b", 2)] {
        files.push(crate::testing::add_file(store, &scene.vault.id, name, n).await);
        scene.certify(n, &[(n, ContentId::Blob(blob(n)))], 40, 0).await;
    }
    store.set_trashed(&files[0], true, &by).await.unwrap().unwrap();
    store.expire_blobs(scene.fence, 40).await.unwrap();
    store.set_trashed(&files[0], false, &by).await.unwrap().unwrap_err();

    store.set_trashed(&files[1], true, &by).await.unwrap().unwrap();
    store.run("UPDATE blobs SET missing = 1").await;
    store.set_trashed(&files[1], false, &by).await.unwrap().unwrap_err();
    store.run("UPDATE blobs SET missing = 0").await;
    store.run("UPDATE vaults SET renews = 0").await;
    store.set_trashed(&files[1], false, &by).await.unwrap().unwrap_err();
    store.run("UPDATE vaults SET renews = 1").await;
    store.set_trashed(&files[1], false, &by).await.unwrap().unwrap();
}

async fn an_upload_relies_on_renewal_unless_that_fails_or_it_asks_for_a_longer_term(on: Backend) {
    let scene = scene(on, true, false).await;
    scene.store.run("UPDATE vaults SET epochs = 0").await;
    scene.upload("a", 1, 0).await;
    assert!(!scene.open().await[0].can_rely_on_renewal(26), "it is not stored yet");
    scene.certify_for(26, 1, &[(1, ContentId::Blob(blob(1)))], 40, 7).await;
    for (change, epochs, expected) in [
        (None, 0, true),
        (None, 26, true),
        (None, 30, false),
        (None, 30, true),
        (Some("UPDATE vaults SET epochs = 40"), 0, true),
        (Some("UPDATE blobs SET renewal_problem = 'no funds'"), 0, false),
        (Some("UPDATE blobs SET renewal_problem = ''"), 0, true),
        (Some("UPDATE vaults SET renews = 0"), 0, false),
    ] {
        if let Some(change) = change {
            scene.store.run(change).await;
        }
        scene.upload("a", 1, epochs).await;
        let upload = scene.open().await.remove(0);
        assert_eq!(upload.can_rely_on_renewal(26), expected, "{change:?}, {epochs} epochs");
        let copies = scene.store.stored_digests(&scene.vault.id, None).await.unwrap();
        assert_eq!(copies[&vec![1; 32]].unwrap().is_renewed, upload.is_renewed);
        scene.store.finish_already_stored_upload(scene.fence, &upload).await.unwrap();
    }

    scene.store.run("UPDATE vaults SET renews = 1").await;
    scene.upload("a", 1, 50).await;
    scene.give_up(1, "no funds").await;
    scene.upload("a", 1, 50).await;
    assert!(!scene.open().await[0].can_rely_on_renewal(26), "the longer term is still owed");
}

async fn an_upload_of_stored_bytes_buys_the_term_that_renewal_would(on: Backend) {
    let scene = scene(on, true, false).await;
    let store = &scene.store;
    // The first upload's own term, the vault's later term, the second upload's own term, and the term to buy. The default is 26.
    let cases = [
        (0, "UPDATE vaults SET epochs = 4", 0, 4),
        (0, "UPDATE vaults SET epochs = 0", 0, 26),
        (0, "UPDATE vaults SET epochs = 4", 2, 4),
        (0, "UPDATE vaults SET epochs = 4", 9, 9),
        (9, "UPDATE vaults SET epochs = 4", 0, 9),
        (9, "UPDATE vaults SET epochs = 0", 0, 26),
        (3, "UPDATE vaults SET epochs = 20", 2, 3),
    ];
    for (n, (first, change, second, expected)) in (1..).zip(cases) {
        let (name, blobs) = (n.to_string(), [(n, ContentId::Blob(blob(n)))]);
        store.run("UPDATE vaults SET epochs = 40").await;
        scene.upload(&name, n, first).await;
        scene.certify_for(40, n, &blobs, 50, 7).await;
        store.run(change).await;
        let vault_epochs = store.vault("photos").await.unwrap().unwrap().settings.epochs;
        let copies = store.stored_digests(&scene.vault.id, None).await.unwrap();
        let kept = copies[&vec![n; 32]].unwrap().renewal_term(vault_epochs, 26);
        scene.upload(&name, n, second).await;
        let requested = [second, vault_epochs, 26].into_iter().find(|it| *it > 0).unwrap();
        assert_eq!(kept.max(requested), expected, "the estimate of case {n}");
        assert_eq!(scene.open().await[0].epochs.longest_with_default(26), expected, "case {n}");
        scene.certify_for(expected, n, &blobs, 60, 7).await;
        assert!(scene.open().await.is_empty(), "case {n} needs no second purchase");
    }

    // The earlier term stays while its upload is pending, and in a row that predates `own_epochs`.
    scene.upload("pending", 9, 0).await;
    store.run("UPDATE vaults SET epochs = 4").await;
    for change in ["SELECT 1", "UPDATE blobs SET spool = '', own_epochs = NULL"] {
        store.run(change).await;
        scene.upload("pending", 9, 0).await;
        assert_eq!(scene.open().await[0].epochs.longest_with_default(26), 20, "{change}");
    }
}
