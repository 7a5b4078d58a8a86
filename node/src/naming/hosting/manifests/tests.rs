use wcdn_types::pb::edge::v1::{WalrusResource, WalrusSiteManifest};

use super::*;

fn walrus_manifest() -> Manifest {
    let (content, sha256) = (vec![1; 32].into(), vec![2; 32].into());
    let resources =
        vec![WalrusResource { path: "/a".into(), content, sha256, ..Default::default() }];
    let walrus_site = Some(WalrusSiteManifest { resources, ..Default::default() });
    Manifest::parse(&GetManifestResponse { walrus_site, ..Default::default() }).unwrap()
}

#[test]
fn walrus_sites_beyond_half_of_the_cache_are_evicted_before_an_older_deployed_site() {
    let deployed = Manifest::for_test(&["index.html"], "");
    let max_bytes = 8 * deployed.size().max(walrus_manifest().size());
    let cache = ManifestCache::new(max_bytes, Store::new(None));
    cache.insert("deployed", deployed);
    for number in 0..200 {
        cache.insert(&number.to_string(), walrus_manifest());
    }
    assert_eq!(["deployed", "0", "199"].map(|id| cache.find(id).is_some()), [true, false, true]);
}
