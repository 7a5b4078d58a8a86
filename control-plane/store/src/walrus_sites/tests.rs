use futures_util::future::join_all;
use wcdn_proto::pb::edge::v1::WalrusResource;

use super::{
    model::{Capacity, Dependencies, Dependency, EncodedManifest, Saved, SiteVersion},
    remove::{IDLE_MS, REPLACED_MANIFEST_TTL_MS, TOMBSTONE_TTL_MS},
    *,
};
use crate::{
    jobs::FencingToken,
    testing::{Backend, StoreExt as _, on_both},
};

on_both!(
    a_site_is_never_replaced_by_an_older_read,
    concurrent_writers_leave_the_highest_version,
    replaced_manifests_stay_for_ten_minutes,
    a_name_is_never_replaced_by_an_older_mapping,
    a_lagging_node_neither_removes_nor_restores,
    an_object_is_either_a_site_or_a_pointer,
    the_least_recently_used_unpinned_site_is_evicted,
    a_flood_of_names_evicts_only_the_newest_names_of_its_site,
    idle_sites_are_invalidated_when_the_store_is_nearly_full,
    a_rejected_version_is_reported_until_a_newer_one_is_stored,
    an_expiry_check_applies_to_one_manifest,
    a_superseded_job_cannot_write,
);

const NOW: u64 = 1_800_000_000_000;

const ROOMY: Capacity<'static> =
    Capacity { sites: 99, manifest_bytes: 1 << 20, names: 99, allow: &[] };

fn id(byte: u8) -> ObjectId {
    ObjectId::from_bytes([byte; 32])
}

fn manifest(byte: u8, version: u64, path: &str) -> WalrusSiteManifest {
    WalrusSiteManifest {
        object_id: vec![byte; 32].into(),
        version,
        resources: vec![WalrusResource { path: path.to_owned(), ..Default::default() }],
        ..Default::default()
    }
}

fn site(byte: u8, version: u64, checkpoint: u64) -> SiteVersion {
    SiteVersion {
        id: id(byte),
        name: "Docs".to_owned(),
        owner: Some(id(0xee)),
        version,
        checkpoint: Some(checkpoint),
        is_settled: false,
        manifest: EncodedManifest::new(&manifest(byte, version, "/a")),
        ignored_entries: 2,
    }
}

fn mapping(name: &str, site: u8, checkpoint: u64) -> NameMapping {
    NameMapping {
        name: name.parse().unwrap(),
        site: id(site),
        dependencies: Dependencies::default(),
        checkpoint: Some(checkpoint),
        expires_at_ms: Some(NOW + 1),
        checked_at_ms: NOW,
    }
}

async fn save(store: &Store, site: SiteVersion) -> Saved {
    store.save_walrus_site(Some(&site), None, ROOMY, None, NOW).await.unwrap()
}

async fn save_name(store: &Store, mapping: &NameMapping) -> Saved {
    store.save_walrus_site(None, Some(mapping), ROOMY, None, NOW).await.unwrap()
}

async fn stored(store: &Store, byte: u8) -> WalrusSite {
    store.walrus_site(&id(byte)).await.unwrap().unwrap()
}

async fn stored_ids(store: &Store) -> Vec<ObjectId> {
    store.list_walrus_sites("", 99).await.unwrap().iter().map(|site| site.id).collect()
}

async fn site_of(store: &Store, name: &str) -> Option<ObjectId> {
    store.walrus_site_route(&name.parse().unwrap()).await.unwrap().map(|route| route.site)
}

/// Takes the vault names that are queued for the edges.
async fn take_invalidated(store: &Store) -> BTreeSet<String> {
    let take = sqlx::query_scalar("DELETE FROM moved_names RETURNING vault");
    take.fetch_all(&store.writer).await.unwrap().into_iter().collect()
}

async fn a_site_is_never_replaced_by_an_older_read(on: Backend) {
    let (_fresh, store) = on.store().await;
    assert_eq!(save(&store, site(1, 5, 100)).await, Saved::Changed);
    assert!(take_invalidated(&store).await.contains(&id(1).to_string()));
    let first = stored(&store, 1).await;
    assert_eq!((first.version, first.files, first.ignored_entries), (5, 1, 2));
    assert_eq!((first.name.as_str(), first.owner), ("Docs", Some(id(0xee))));

    let other_content = |checkpoint| SiteVersion {
        manifest: EncodedManifest::new(&manifest(1, 5, "/b")),
        ..site(1, 5, checkpoint)
    };
    assert_eq!(save(&store, site(1, 4, 200)).await, Saved::Stale);
    assert_eq!(save(&store, other_content(99)).await, Saved::Stale);
    let settled = SiteVersion { is_settled: true, ..site(1, 5, 101) };
    assert_eq!(save(&store, settled).await, Saved::Unchanged);
    assert_eq!(save(&store, site(1, 5, 102)).await, Saved::Unchanged);
    assert!(store.watched_walrus_sites().await.unwrap().0[0].is_settled);
    assert_eq!(stored(&store, 1).await, first);
    assert_eq!(take_invalidated(&store).await, BTreeSet::new());

    assert_eq!(save(&store, other_content(102)).await, Saved::Changed);
    assert_ne!(stored(&store, 1).await.manifest_id, first.manifest_id);
    take_invalidated(&store).await;
    store.invalidate_walrus_sites(None).await.unwrap();
    assert_eq!(take_invalidated(&store).await, [id(1).to_string()].into());
}

async fn concurrent_writers_leave_the_highest_version(on: Backend) {
    let (_fresh, store) = on.store().await;
    join_all([3, 9, 1, 7, 2, 8].map(|version| save(&store, site(1, version, version)))).await;
    assert_eq!(stored(&store, 1).await.version, 9);
    store.prune_walrus_sites(None, NOW + REPLACED_MANIFEST_TTL_MS).await.unwrap();
    let select = sqlx::query_scalar("SELECT id FROM walrus_site_manifests");
    let manifests: Vec<String> = select.fetch_all(&store.readers).await.unwrap();
    assert_eq!(manifests, [site(1, 9, 9).manifest.id]);
}

async fn replaced_manifests_stay_for_ten_minutes(on: Backend) {
    let (_fresh, store) = on.store().await;
    save(&store, site(1, 1, 1)).await;
    save(&store, site(1, 2, 2)).await;
    let (old, new) = (site(1, 1, 1).manifest.id, site(1, 2, 2).manifest.id);
    store.prune_walrus_sites(None, NOW + REPLACED_MANIFEST_TTL_MS - 1).await.unwrap();
    assert_eq!(store.walrus_site_manifest(&old).await.unwrap(), Some(manifest(1, 1, "/a")));
    store.prune_walrus_sites(None, NOW + REPLACED_MANIFEST_TTL_MS).await.unwrap();
    assert_eq!(store.walrus_site_manifest(&old).await.unwrap(), None);
    let with_globs = store.walrus_site_manifest(&format!("{new}{GLOB_ROUTING_SUFFIX}")).await;
    let expected = WalrusSiteManifest { glob_routing: true, ..manifest(1, 2, "/a") };
    assert_eq!(with_globs.unwrap(), Some(expected));
}

async fn a_name_is_never_replaced_by_an_older_mapping(on: Backend) {
    let (_fresh, store) = on.store().await;
    let docs = |site, checkpoint, version| {
        let record = Some(Dependency { id: id(9), version });
        let dependencies = Dependencies { record, pointers: Vec::new() };
        NameMapping { dependencies, checkpoint, ..mapping("docs", site, 0) }
    };
    let first = docs(1, Some(100), Some(7));
    assert_eq!(save_name(&store, &first).await, Saved::Stale, "the site is not stored");
    save(&store, site(1, 1, 1)).await;
    save(&store, site(2, 1, 1)).await;
    assert_eq!(save_name(&store, &first).await, Saved::Changed);
    assert_eq!(stored(&store, 1).await.suins_names, ["docs.sui"]);
    take_invalidated(&store).await;

    assert_eq!(save_name(&store, &docs(2, Some(99), None)).await, Saved::Stale);
    assert_eq!(save_name(&store, &docs(2, None, Some(6))).await, Saved::Stale);
    assert_eq!(store.watched_walrus_sites().await.unwrap().1, [first]);
    assert_eq!(save_name(&store, &docs(1, Some(101), Some(8))).await, Saved::Unchanged);
    assert_eq!(take_invalidated(&store).await, BTreeSet::new());

    assert_eq!(save_name(&store, &docs(2, Some(101), None)).await, Saved::Changed);
    assert_eq!(site_of(&store, "docs").await, Some(id(2)));
    assert_eq!(take_invalidated(&store).await, ["/@docs".to_owned(), id(1).to_string()].into());
}

async fn a_lagging_node_neither_removes_nor_restores(on: Backend) {
    let (_fresh, store) = on.store().await;
    let docs = mapping("docs", 1, 100);
    store.save_walrus_site(Some(&site(1, 5, 100)), Some(&docs), ROOMY, None, NOW).await.unwrap();
    assert!(!store.remove_walrus_site_name(&docs.name, Some(99), None, NOW).await.unwrap());
    assert!(store.remove_walrus_site_name(&docs.name, Some(110), None, NOW).await.unwrap());
    assert_eq!(save_name(&store, &mapping("docs", 1, 109)).await, Saved::Stale);
    assert_eq!(save_name(&store, &mapping("docs", 1, 110)).await, Saved::Changed);
    take_invalidated(&store).await;

    assert!(!store.remove_walrus_site(&id(1), Some(99), None, NOW).await.unwrap());
    assert!(store.remove_walrus_site(&id(1), Some(120), None, NOW).await.unwrap());
    assert_eq!(take_invalidated(&store).await, ["/@docs".to_owned(), id(1).to_string()].into());
    assert_eq!(store.watched_walrus_sites().await.unwrap(), (Vec::new(), Vec::new()));
    store.prune_walrus_sites(None, NOW + TOMBSTONE_TTL_MS - 1).await.unwrap();
    assert_eq!(save(&store, site(1, 5, 119)).await, Saved::Stale);
    store.prune_walrus_sites(None, NOW + TOMBSTONE_TTL_MS).await.unwrap();
    assert_eq!(save(&store, site(1, 5, 119)).await, Saved::Changed);
}

async fn an_object_is_either_a_site_or_a_pointer(on: Backend) {
    let (_fresh, store) = on.store().await;
    save(&store, site(1, 1, 10)).await;
    save(&store, site(2, 1, 10)).await;
    let mut pointer = mapping(&id(1).to_string(), 2, 20);
    pointer.dependencies.pointers.push(Dependency { id: id(1), version: Some(2) });
    assert_eq!(save_name(&store, &pointer).await, Saved::Changed);
    let route = store.walrus_site_route(&pointer.name).await.unwrap().unwrap();
    assert_eq!((route.site, route.pointers), (id(2), vec![id(1)]));
    assert_eq!(stored_ids(&store).await, [id(2)]);
    assert_eq!(save(&store, site(1, 3, 30)).await, Saved::Changed);
    assert_eq!(store.watched_walrus_sites().await.unwrap().1, []);
}

async fn the_least_recently_used_unpinned_site_is_evicted(on: Backend) {
    let (_fresh, store) = on.store().await;
    for byte in 1..=5 {
        save(&store, site(byte, 5, 100)).await;
    }
    save_name(&store, &mapping("docs", 2, 100)).await;
    store.touch_walrus_site(&id(4), NOW + 1).await.unwrap();
    store
        .run(
            "INSERT INTO verified_hosts VALUES ('example.com', \
             '0x0303030303030303030303030303030303030303030303030303030303030303', '', '', \
             CAST('' AS BLOB), '', '')",
        )
        .await;
    let allow = [WalrusSiteName::Object(id(1)), "docs".parse().unwrap()];
    assert_eq!(store.pinned_walrus_sites(&allow).await.unwrap(), [1, 2, 3].map(id).into());
    take_invalidated(&store).await;

    let five_sites = Capacity { sites: 5, allow: &allow, ..ROOMY };
    store.save_walrus_site(Some(&site(6, 5, 100)), None, five_sites, None, NOW).await.unwrap();
    assert_eq!(stored_ids(&store).await, [1, 2, 3, 4, 6].map(id));
    assert!(take_invalidated(&store).await.contains(&id(5).to_string()));
    assert_eq!(save(&store, site(5, 4, 200)).await, Saved::Stale);

    let manifest_bytes = 4 * site(5, 5, 100).manifest.bytes.len() as u64;
    let four_manifests = Capacity { manifest_bytes, allow: &allow, ..ROOMY };
    store.save_walrus_site(Some(&site(5, 5, 100)), None, four_manifests, None, NOW).await.unwrap();
    assert_eq!(stored_ids(&store).await, [1, 2, 3, 5].map(id));
    let page = store.list_walrus_sites(&id(1).to_string(), 1).await.unwrap();
    assert_eq!(page, [stored(&store, 2).await]);
}

async fn a_flood_of_names_evicts_only_the_newest_names_of_its_site(on: Backend) {
    let (_fresh, store) = on.store().await;
    save(&store, site(1, 1, 1)).await;
    save(&store, site(2, 1, 1)).await;
    let allow = ["n10".parse().unwrap()];
    let capacity = Capacity { names: 13, allow: &allow, ..ROOMY };
    let flood = (0..20).map(|n| (format!("n{n:02}"), 1));
    let names = [("real".to_owned(), 1), ("x".to_owned(), 2)].into_iter().chain(flood);
    for (time, (name, site)) in (NOW..).zip(names.chain([("y".to_owned(), 2)])) {
        let mapping = mapping(&name, site, 1);
        store.save_walrus_site(None, Some(&mapping), capacity, None, time).await.unwrap();
        assert_eq!(site_of(&store, &name).await, Some(id(site)));
    }
    assert_eq!(store.watched_walrus_sites().await.unwrap().1.len(), 13);
    assert_eq!((site_of(&store, "n10").await, site_of(&store, "n19").await), (Some(id(1)), None));
    let oldest = (0..7).map(|n| format!("n{n:02}.sui")).chain(["real.sui".to_owned()]);
    assert_eq!(stored(&store, 1).await.suins_names, Vec::from_iter(oldest));
    assert_eq!(stored(&store, 2).await.suins_names, ["x.sui", "y.sui"]);
}

async fn idle_sites_are_invalidated_when_the_store_is_nearly_full(on: Backend) {
    let (_fresh, store) = on.store().await;
    save(&store, site(1, 1, 1)).await;
    save(&store, site(2, 1, 1)).await;
    store.touch_walrus_site(&id(2), NOW + 1).await.unwrap();
    take_invalidated(&store).await;
    for (sites, expected) in [(3, 0), (2, 1)] {
        let capacity = Capacity { sites, ..ROOMY };
        let count = store.invalidate_idle_walrus_sites(capacity, None, NOW + IDLE_MS).await;
        assert_eq!(count.unwrap(), expected);
    }
    assert_eq!(take_invalidated(&store).await, [id(1).to_string()].into());
}

async fn a_rejected_version_is_reported_until_a_newer_one_is_stored(on: Backend) {
    let (_fresh, store) = on.store().await;
    save(&store, site(1, 5, 1)).await;
    store.reject_walrus_site_version(&id(1), 4, "outdated", None).await.unwrap();
    assert_eq!(stored(&store, 1).await.problem, "");
    store.reject_walrus_site_version(&id(1), 7, "too large", None).await.unwrap();
    assert_eq!(store.watched_walrus_sites().await.unwrap().0[0].rejected_version, 7);
    save(&store, site(1, 6, 2)).await;
    assert_eq!(stored(&store, 1).await.problem, "too large");
    save(&store, site(1, 8, 3)).await;
    assert_eq!(stored(&store, 1).await.problem, "");
}

async fn an_expiry_check_applies_to_one_manifest(on: Backend) {
    let (_fresh, store) = on.store().await;
    let due = async || store.walrus_sites_due_for_expiry_check(NOW, 9).await.unwrap().len();
    save(&store, site(1, 1, 1)).await;
    let first = stored(&store, 1).await.manifest_id;
    assert_eq!(due().await, 1);
    store.set_walrus_site_expiry(&id(1), &first, 64, NOW + 9, NOW).await.unwrap();
    assert_eq!(due().await, 0);
    assert_eq!(store.expiring_walrus_sites(NOW + 9).await.unwrap(), []);
    assert_eq!(store.expiring_walrus_sites(NOW + 10).await.unwrap(), [id(1)]);
    save(&store, site(1, 2, 2)).await;
    store.set_walrus_site_expiry(&id(1), &first, 1, 1, NOW).await.unwrap();
    let site = stored(&store, 1).await;
    assert_eq!((site.bytes, site.expires_at_ms, site.expiry_checked_at_ms), (64, NOW + 9, 0));
}

async fn a_superseded_job_cannot_write(on: Backend) {
    let (_fresh, store) = on.store().await;
    let fence = Some(FencingToken { job: "walrus-sites", number: 1 });
    let saved = store.save_walrus_site(Some(&site(1, 1, 1)), None, ROOMY, fence, NOW).await;
    assert!(matches!(saved, Err(StoreError::Superseded { .. })), "{saved:?}");
}
