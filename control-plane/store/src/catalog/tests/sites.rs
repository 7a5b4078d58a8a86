//! Recovery of sites.

use wcdn_proto::pb::admin::v1::SiteProtection;

use super::{apply, capture, segment, texts};
use crate::{
    Store,
    catalog::record::NoticeKind,
    now_ms,
    sites::model::{Deploy, NewDeploy, Site, SiteChange},
    testing::{Backend, StoreExt as _, author, on_both},
    vaults::model::{Vault, VaultAccessPolicy, VaultId, VaultSettings},
};

on_both!(
    a_new_site_is_recreated_with_its_password_and_encryption,
    a_recreated_site_replaces_the_deleted_one_and_inherits_its_suspension,
    a_restore_gives_sites_new_manifests_and_later_dates,
    a_deleted_deploy_stays_deleted_even_if_it_was_live,
);

/// Creates the site "www". Vault records are applied in the order of `id_time`.
async fn add_site(store: &Store, id_time: u64) -> Site {
    let settings = VaultSettings { owner: "ann".to_owned(), epochs: 2, ..VaultSettings::default() };
    let vault = Vault {
        id: VaultId::new(id_time),
        name: format!("site-{id_time}"),
        settings,
        created_at_ms: 1,
        created_by: "test".to_owned(),
        revision: 1,
        files: 0,
        bytes: 0,
    };
    store.add_site("www", &vault, &author("test")).await.unwrap().unwrap()
}

async fn site(store: &Store) -> Site {
    store.site("www").await.unwrap().unwrap()
}

async fn protect(store: &Store, protection: SiteProtection) {
    let change = SiteChange {
        protection: Some(protection),
        password_hash: Some("hash".to_owned()),
        ..SiteChange::default()
    };
    store.update_site(&site(store).await, &change, &author("test")).await.unwrap().unwrap();
}

async fn add_deploy(store: &Store) -> Deploy {
    let new = NewDeploy {
        files: Vec::new(),
        redirects: Vec::new(),
        headers: Vec::new(),
        has_passwords: false,
        message: String::new(),
        is_preview: false,
        branch: String::new(),
        review: Default::default(),
    };
    store.add_deploy(&site(store).await, &new, &author("test")).await.unwrap().unwrap()
}

async fn a_new_site_is_recreated_with_its_password_and_encryption(on: Backend) {
    let (_first, source) = on.store().await;
    let (_second, copy) = on.store().await;
    let fence = capture(&source).await;
    let original = add_site(&source, 1).await;
    let mut records = segment(&source, fence).await;
    protect(&source, SiteProtection::All).await;
    records.extend(segment(&source, fence).await);

    let applied = apply(&copy, records).await;
    assert_eq!(applied.recreated_sites, ["www"]);
    assert!(applied.restricted_sites.is_empty());
    let recovered = site(&copy).await;
    assert_eq!(recovered.vault.id, original.vault.id);
    assert_eq!(recovered.vault.settings.access, VaultAccessPolicy::Private);
    assert_eq!(recovered.password_hash, "hash");
    assert!(recovered.live.is_empty());
    let deploy = add_deploy(&copy).await;
    assert!(deploy.is_encrypted && deploy.is_protected);

    for weaker in [SiteProtection::Previews, SiteProtection::None] {
        protect(&source, weaker).await;
        assert_eq!(apply(&copy, segment(&source, fence).await).await.restricted_sites, ["www"]);
        assert_eq!(site(&copy).await.protection(), SiteProtection::All);
    }

    source.remove_site(&original, &author("test")).await.unwrap().unwrap();
    assert!(apply(&copy, segment(&source, fence).await).await.recreated_sites.is_empty());
    assert!(copy.site("www").await.unwrap().is_none());
}

async fn a_recreated_site_replaces_the_deleted_one_and_inherits_its_suspension(on: Backend) {
    for successor_time in [1, 3] {
        let (_first, source) = on.store().await;
        let (_second, copy) = on.store().await;
        let fence = capture(&source).await;
        let deleted = add_site(&source, 2).await;
        apply(&copy, segment(&source, fence).await).await;
        add_deploy(&copy).await;
        copy.run("UPDATE sites SET live = (SELECT id FROM deploys)").await;
        let suspend = "INSERT INTO tenant_limits (vault, owner, site, suspended_at_ms) \
            SELECT vault, '', name, 1 FROM sites";
        copy.run(suspend).await;

        source.remove_site(&deleted, &author("test")).await.unwrap().unwrap();
        let successor = add_site(&source, successor_time).await.vault.id;
        protect(&source, SiteProtection::All).await;
        apply(&copy, segment(&source, fence).await).await;

        let recovered = site(&copy).await;
        assert_eq!(recovered.vault.id, successor);
        assert_eq!(recovered.protection(), SiteProtection::All);
        assert!(recovered.live.is_empty());
        assert!(texts(&copy, "SELECT id FROM deploys WHERE remove_at_ms <> 1").await.is_empty());
        let suspended =
            "SELECT vault FROM tenant_limits WHERE site = 'www' AND suspended_at_ms > 0";
        assert_eq!(texts(&copy, suspended).await, [successor.as_str()]);
    }
}

async fn a_restore_gives_sites_new_manifests_and_later_dates(on: Backend) {
    let (_fresh, store) = on.store().await;
    let mut before = add_site(&store, 1).await;
    let started_s = now_ms() / 1000;
    for is_rollback in [false, true] {
        match is_rollback {
            false => store.raise_epoch(0).await.unwrap(),
            true => store.raise_epoch_after_rollback(0).await.unwrap(),
        };
        let after = site(&store).await;
        assert_ne!(after.content_tag, before.content_tag);
        assert_ne!(after.fallback_tag, before.fallback_tag);
        assert!(after.last_modified_s >= started_s.max(before.last_modified_s + 1));
        before = after;
    }
}

async fn a_deleted_deploy_stays_deleted_even_if_it_was_live(on: Backend) {
    let (_fresh, store) = on.store().await;
    let site = add_site(&store, 1).await;
    let mut deploys = Vec::new();
    for _ in 0..3 {
        deploys.push(add_deploy(&store).await.id);
    }
    let fence = capture(&store).await;
    for id in &deploys[..2] {
        store.remove_deploy(&site, id, &author("test")).await.unwrap().unwrap();
    }
    let records = segment(&store, fence).await;
    assert!(store.backup_state().await.unwrap().snapshot_requested_ms > 0);

    // The state of an earlier snapshot, in which the second deploy is live.
    store.run("UPDATE deploys SET remove_at_ms = 0").await;
    store.run("UPDATE sites SET live = (SELECT id FROM deploys WHERE number = 2)").await;
    assert_eq!(store.live_routes(None).await.unwrap().len(), 1);
    let applied = apply(&store, records).await;
    assert_eq!(applied.offline_sites, ["www"]);
    assert_eq!(Vec::from_iter(applied.unrestored), [(NoticeKind::Deployed, "www".to_owned())]);
    assert!(store.live_routes(None).await.unwrap().is_empty());
    let retained = "SELECT id FROM deploys WHERE remove_at_ms = 0 ORDER BY number";
    assert_eq!(texts(&store, retained).await, deploys[2..]);
}
