mod history;
mod keep_warm;
mod kept;
mod order;
mod overwrites;
mod stored_manifests;

use std::{sync::Arc, time::Duration};

use wcdn_gossip::frame::SigningKey;

use super::{
    model::{Deploy, Exposure, NewDeploy, NewDeployFile, Switch, SwitchKind},
    *,
};
use crate::{
    files::{
        log_change::FileDeletion,
        model::{FileName, NewVersion, ReceivedBlob},
    },
    fixtures::upload,
    log::{
        Most,
        model::{Action, Request},
    },
    now_ms,
    testing::{Backend, StoreExt as _, TestStore, on_both},
    uploads::tests::whole,
    vaults::model::VaultId,
};

on_both!(
    the_home_page_is_index_html_or_else_the_first_file,
    edges_get_the_assets_of_the_next_and_previous_deploy,
    retention_trashes_only_content_that_no_deploy_uses,
    an_unchanged_deploy_after_an_instant_one_has_the_same_manifest,
    deleting_a_file_invalidates_the_manifest,
    a_deploy_requests_content_whose_spool_entry_is_missing,
    deploys_rollbacks_and_new_domains_get_later_dates,
    a_protected_preview_lends_no_assets_while_it_is_announced,
    a_protected_deploy_is_public_only_on_request_and_while_it_is_live,
    search_matches_the_name_and_verified_domains_within_the_scope,
);

struct Scene {
    _fresh: TestStore,
    store: Store,
    template: NewVersion,
}

fn author() -> Author {
    Author::internal("test")
}

impl Scene {
    async fn new(on: Backend) -> Self {
        let (fresh, store) = on.store().await;
        let template = whole(&store, &upload("one")).await;
        let other = store.vault(template.vault.as_str()).await.unwrap().unwrap();
        let vault = Vault { id: VaultId::new(1), name: "site-www".to_owned(), ..other };
        store.add_site("www", &vault, &author()).await.unwrap().unwrap();
        Self { _fresh: fresh, store, template: NewVersion { vault: vault.id, ..template } }
    }

    async fn site(&self) -> Site {
        self.store.site("www").await.unwrap().unwrap()
    }

    /// Creates a deploy and stores its missing files. Returns it with the number of uploads.
    async fn upload(&self, files: &[(&str, u8)]) -> (Deploy, usize) {
        self.upload_as(files, false).await
    }

    async fn upload_as(&self, files: &[(&str, u8)], is_preview: bool) -> (Deploy, usize) {
        let file = |&(path, byte): &(&str, u8)| NewDeployFile {
            path: FileName::parse(path).unwrap(),
            digest: [byte; 32],
            size: 1,
        };
        let new = NewDeploy {
            files: files.iter().map(file).collect(),
            redirects: Vec::new(),
            headers: Vec::new(),
            has_passwords: false,
            message: String::new(),
            is_preview,
            branch: String::new(),
            review: Default::default(),
        };
        let site = self.site().await;
        let deploy = self.store.add_deploy(&site, &new, &author()).await.unwrap().unwrap();
        let missing = self.store.missing_deploy_files(&site, &deploy.id).await.unwrap();
        for file in &missing {
            let byte = files.iter().find(|it| it.0 == file.path).unwrap().1;
            let blob = ReceivedBlob {
                id: wcdn_proto::BlobId::from_bytes([byte; 32]),
                digest: [byte; 32],
                spool: format!("place-{byte}"),
                ..self.template.blob.clone()
            };
            let name = FileName::parse(&file.upload_name).unwrap();
            let version = NewVersion { name, blob, ..self.template.clone() };
            self.store.add_version(&version).await.unwrap().unwrap();
        }
        let certify = "UPDATE blobs SET state = 3, content = id, spool = '', end_epoch = 9, \
            cost_frost = 5 WHERE state = 1";
        self.store.run(certify).await;
        let progress = self.store.deploy_progress(&site, &deploy.id).await.unwrap();
        assert_eq!((progress.missing, progress.storing, progress.end_epoch), (0, 0, 9));
        (deploy, missing.len())
    }

    async fn publish(&self, deploy: &Deploy) -> Deploy {
        self.switch_to(deploy, false).await.unwrap()
    }

    /// Publishes a new deploy, or else rolls back to it.
    async fn switch_to(&self, deploy: &Deploy, make_public: bool) -> Result<Deploy, SiteRefused> {
        let site = self.site().await;
        let stored = self.store.deploy(&site, &deploy.id).await.unwrap().unwrap();
        let kind = match stored.is_published {
            true => SwitchKind::Rollback { make_public },
            false => SwitchKind::Publish,
        };
        let switch = Switch { replaces: &site.live, kind };
        let published = self.store.publish_deploy(&site, deploy, Some(switch), 2, &author()).await;
        published.unwrap().map(|(_, deploy)| deploy)
    }

    /// Announces that a deploy replaces the live one.
    async fn announce(&self, deploy: &Deploy, kind: SwitchKind) {
        let site = self.site().await;
        let switch = Switch { replaces: &site.live, kind };
        self.store.announce_deploy(&site, &deploy.id, switch).await.unwrap().unwrap();
    }

    async fn set_protection(&self, protection: SiteProtection) -> Site {
        let change = SiteChange {
            protection: Some(protection),
            password_hash: Some("hash".to_owned()),
            ..SiteChange::default()
        };
        self.store.update_site(&self.site().await, &change, &author()).await.unwrap().unwrap()
    }

    /// Returns the paths in the live manifest and in the fallback manifest.
    async fn served(&self) -> [Vec<String>; 2] {
        let route = self.site().await.live_route().unwrap();
        let paths = async |id: &str| {
            let files = self.store.manifest(id).await.unwrap().unwrap().files;
            let mut paths: Vec<String> = files.into_iter().map(|file| file.path).collect();
            paths.sort();
            paths
        };
        [paths(&route.manifest).await, paths(&route.fallback_manifest).await]
    }

    async fn prune(&self, days_ahead: u64) {
        let fence = self.store.take_job("prune", "test", Duration::ZERO).await.unwrap().unwrap();
        let now = now_ms() + days_ahead * 86_400_000;
        while self.store.prune_deploys(now, fence).await.unwrap() {}
    }

    /// Returns the IDs and original paths of the vault's files outside the trash.
    async fn files(&self) -> Vec<(String, String)> {
        let select =
            "SELECT id, SUBSTR(folded, 18) FROM files WHERE trashed_at_ms = 0 ORDER BY name";
        sqlx::query_as(select).fetch_all(&self.store.readers).await.unwrap()
    }
}

async fn the_home_page_is_index_html_or_else_the_first_file(on: Backend) {
    let scene = Scene::new(on).await;
    let site = scene.site().await;
    let mut found = Vec::new();
    for files in [
        [("a.html", 1), ("index.html", 2)],
        [("b.html", 2), ("c.html", 1)],
        [("b.html", 1), ("c.html", 2)],
    ] {
        let (deploy, _) = scene.upload(&files).await;
        found.push(scene.store.home_page_content(&site, &deploy.id).await.unwrap().unwrap());
    }
    assert_eq!(found[0], found[1]);
    assert_ne!(found[0], found[2]);
    assert_eq!(scene.store.home_page_content(&site, "").await.unwrap(), None);
}

async fn edges_get_the_assets_of_the_next_and_previous_deploy(on: Backend) {
    let scene = Scene::new(on).await;
    let (first, uploads) = scene
        .upload(&[("index.html", 1), ("old.html", 1), ("a.5f0e3a1b.js", 2), ("a.pdf", 3)])
        .await;
    assert_eq!((uploads, scene.publish(&first).await.cost_frost), (3, 15));
    let old = vec!["a.5f0e3a1b.js", "a.pdf", "index.html", "old.html"];
    let (second, uploads) = scene.upload(&[("index.html", 1), ("b.5f0e3a1b.js", 4)]).await;
    assert_eq!(uploads, 1);
    assert_eq!(scene.served().await, [old.clone(), vec![]]);

    let site = scene.site().await;
    scene.announce(&second, SwitchKind::Publish).await;
    assert_eq!(scene.served().await, [old, vec!["b.5f0e3a1b.js"]]);
    scene.publish(&second).await;
    assert_eq!(scene.served().await, [vec!["b.5f0e3a1b.js", "index.html"], vec!["a.5f0e3a1b.js"]]);
    let routes = scene.store.live_routes(None).await.unwrap();
    let names = [format!("/{}", site.name), "/other.example.com".to_owned()];
    assert_eq!(routes[&names[0]].route, scene.site().await.live_route());
    assert_eq!(scene.store.live_routes(Some(&names)).await.unwrap(), routes);
    let lagging = scene.store.manifest(&site.live_route().unwrap().fallback_manifest).await;
    assert_eq!(lagging.unwrap().unwrap().files[0].path, "b.5f0e3a1b.js");

    let (loser, _) = scene.upload(&[("index.html", 1), ("c.5f0e3a1b.js", 5)]).await;
    scene.announce(&loser, SwitchKind::Publish).await;
    let outdated = Switch { replaces: &first.id, kind: SwitchKind::Publish };
    let refused = scene.store.publish_deploy(&site, &loser, Some(outdated), 2, &author()).await;
    assert_eq!(refused.unwrap().unwrap_err(), SiteRefused::LiveChanged(loser.id));
    assert_eq!(scene.served().await, [vec!["b.5f0e3a1b.js", "index.html"], vec!["a.5f0e3a1b.js"]]);

    let before = scene.site().await.live_route();
    scene.prune(6).await;
    assert_eq!(scene.site().await.live_route(), before);
    scene.prune(8).await;
    assert_ne!(scene.site().await.live_route(), before);
    assert_eq!(scene.served().await, [vec!["b.5f0e3a1b.js", "index.html"], vec![]]);
}

async fn retention_trashes_only_content_that_no_deploy_uses(on: Backend) {
    let scene = Scene::new(on).await;
    for (name, byte) in [("a.js", 2), ("b.js", 3), ("c.js", 4)] {
        scene.publish(&scene.upload(&[("index.html", 1), (name, byte)]).await.0).await;
    }
    scene.upload(&[("index.html", 1), ("abandoned.js", 5)]).await;
    let paths = async || scene.files().await.into_iter().map(|file| file.1).collect::<Vec<_>>();
    scene.prune(0).await;
    assert_eq!(paths().await, ["index.html", "b.js", "c.js", "abandoned.js"]);
    scene.prune(2).await;
    assert_eq!(paths().await, ["index.html", "b.js", "c.js"]);
    let site = scene.site().await;
    assert_eq!(scene.store.list_deploys(&site, u64::MAX, 9).await.unwrap().len(), 2);

    scene.store.remove_site(&site, &author()).await.unwrap().unwrap();
    assert!(scene.store.manifest(&site.live).await.unwrap().is_none());
    scene.prune(0).await;
    assert!(paths().await.is_empty());
}

async fn deploys_rollbacks_and_new_domains_get_later_dates(on: Backend) {
    const FUTURE: u64 = 9_000_000_000;
    let scene = Scene::new(on).await;
    let date = async || scene.site().await.live_route().unwrap().last_modified_s;
    let first = scene.publish(&scene.upload(&[("index.html", 1)]).await.0).await;
    scene.store.run("UPDATE sites SET min_modified_s = 9000000000").await;
    scene.publish(&scene.upload(&[("index.html", 2)]).await.0).await;
    assert_eq!(date().await, FUTURE + 1);

    let site = scene.site().await;
    scene.publish(&first).await;
    assert_eq!(date().await, FUTURE + 2);

    let vault = site.vault.id.as_str();
    let mut tx = scene.store.write().await.unwrap();
    super::last_modified::release_host(&mut tx, vault, "example.com").await.unwrap();
    super::last_modified::claim_host(&mut tx, vault, "example.com").await.unwrap();
    tx.commit().await.unwrap();
    assert_eq!(date().await, FUTURE + 3);
}

async fn an_unchanged_deploy_after_an_instant_one_has_the_same_manifest(on: Backend) {
    let scene = Scene::new(on).await;
    let (first, _) = scene.upload(&[("index.html", 1)]).await;
    scene.publish(&first).await;
    scene.store.run("UPDATE deploys SET instant = 1").await;
    // Only content with a CID has upload details.
    scene
        .store
        .run("UPDATE blobs SET cid = 'bafkreihdwdcefgh4dqkjv67uzcmw7ojee6xedzdetojuzjevtenxquvyku'")
        .await;
    let (second, _) = scene.upload(&[("index.html", 1)]).await;
    scene.publish(&second).await;

    let instant = scene.store.manifest(&first.id).await.unwrap().unwrap().files;
    assert!(instant[0].details.as_ref().is_some_and(|details| details.upload.is_some()));
    assert_eq!(scene.store.manifest(&second.id).await.unwrap().unwrap().files, instant);
}

async fn a_deploy_requests_content_whose_spool_entry_is_missing(on: Backend) {
    let scene = Scene::new(on).await;
    let (deploy, _) = scene.upload(&[("index.html", 1)]).await;
    let site = scene.site().await;
    let store = &scene.store;
    store.run("UPDATE blobs SET state = 1, spool = 'lost', cid = 'cid'").await;
    store.run("INSERT INTO features VALUES ('serve_pending') ON CONFLICT DO NOTHING").await;
    for count in [0, 1] {
        assert_eq!(store.missing_deploy_files(&site, &deploy.id).await.unwrap().len(), count);
        let progress = store.deploy_progress(&site, &deploy.id).await.unwrap();
        assert_eq!(progress.unserved as usize, count);
        store.fail_lost_spool_entries(&["lost".to_owned()]).await.unwrap();
    }
}

async fn deleting_a_file_invalidates_the_manifest(on: Backend) {
    let scene = Scene::new(on).await;
    scene.publish(&scene.upload(&[("index.html", 1), ("a.js", 2)]).await.0).await;
    let before = scene.site().await.live_route().unwrap();
    let deletion = FileDeletion::Files(vec![scene.files().await[1].0.parse().unwrap()]);
    let mut by = author();
    by.deploy_access = crate::audit::author::DeployAccess::Live;
    let request = Request { action: Action::DeleteFiles(deletion), by, token: None };
    let (key, most) =
        (Arc::new(SigningKey::from_seed(&[7; 32])), Most { blocks: 1, pins: 1, keys: 1 });
    scene.store.append(&key, most, &[request]).await.unwrap();
    assert_ne!(scene.site().await.live_route().unwrap().manifest, before.manifest);
    assert!(scene.site().await.last_modified_s > before.last_modified_s);
    assert_eq!(scene.served().await, [vec!["index.html"], vec![]]);
}

async fn a_protected_preview_lends_no_assets_while_it_is_announced(on: Backend) {
    let (scene, author) = (Scene::new(on).await, author());
    scene.publish(&scene.upload(&[("index.html", 1)]).await.0).await;
    let (next, _) = scene.upload_as(&[("index.html", 1), ("draft.5f0e3a1b.js", 2)], true).await;
    let site = scene.set_protection(SiteProtection::Previews).await;
    let routes = scene.store.live_routes(None).await.unwrap();
    assert_eq!(routes["/www"].access(), wcdn_proto::pb::edge::v1::Access::Encrypted);
    assert_eq!(routes["/www"].route.as_ref().unwrap().password_hash, "");
    assert_eq!(site.deploy_route(&next.id).password_hash, "hash");

    scene.store.publish_deploy(&site, &next, None, 2, &author).await.unwrap().unwrap();
    scene.announce(&next, SwitchKind::Rollback { make_public: false }).await;
    assert_eq!(scene.served().await, [vec!["index.html"], vec![]]);
    assert!(!scene.publish(&next).await.is_protected);
}

async fn a_protected_deploy_is_public_only_on_request_and_while_it_is_live(on: Backend) {
    let scene = Scene::new(on).await;
    let (draft, _) = scene.upload(&[("index.html", 1), ("draft.5f0e3a1b.js", 2)]).await;
    let (launch, _) = scene.upload(&[("index.html", 3)]).await;
    scene.publish(&draft).await;
    scene.set_protection(SiteProtection::All).await;
    scene.set_protection(SiteProtection::None).await;
    scene.publish(&launch).await;

    // `draft` was loaded before it was protected, like the deploy of a request that races with those changes.
    let refused =
        SiteRefused::Protected { deploy: draft.id.clone(), exposure: Exposure::Published };
    assert_eq!(scene.switch_to(&draft, false).await.unwrap_err(), refused);
    assert_eq!(scene.served().await, [vec!["index.html"], vec![]]);

    let draft = scene.switch_to(&draft, true).await.unwrap();
    assert_eq!(scene.served().await, [vec!["draft.5f0e3a1b.js", "index.html"], vec![]]);
    scene.publish(&launch).await;
    assert_eq!(scene.served().await, [vec!["index.html"], vec![]]);
    assert!(!scene.site().await.serves_deploy_host(&draft));
}

async fn search_matches_the_name_and_verified_domains_within_the_scope(on: Backend) {
    let scene = Scene::new(on).await;
    for insert in [
        "INSERT INTO domains (host, vault, token, created_at_ms, next_check_at_ms, status) \
         SELECT h.host, s.vault, '', 1, 1, '{}' FROM sites s \
         CROSS JOIN (SELECT 'shop.example' AS host UNION SELECT 'pending.example') h",
        "INSERT INTO verified_hosts (host, vault, certificate_id, certificate, sealed_key, \
         challenge_token, key_authorization) SELECT 'shop.example', vault, '', '', '', '', '' FROM sites",
    ] {
        scene.store.run(insert).await;
    }
    let other = VaultScope::Only { owners: vec!["other-tenant".to_owned()], vaults: Vec::new() };
    for (text, count) in [("ww", 1), ("op.ex", 1), ("pending", 0), ("%", 0), ("w_w", 0)] {
        let found = scene.store.list_sites(&VaultScope::All, text, "", 9).await.unwrap();
        assert_eq!(found.len(), count, "{text}");
        assert!(scene.store.list_sites(&other, text, "", 9).await.unwrap().is_empty(), "{text}");
    }
}
