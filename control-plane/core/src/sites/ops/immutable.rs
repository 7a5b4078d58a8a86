//! The `immutable` rules of a deploy's fingerprinted files, which a name loses once it has had two contents.

use std::collections::{BTreeMap, HashSet};

use wcdn_proto::pb::admin::v1::ImmutableFiles;
use wcdn_site::{
    Rules,
    immutable::{self, GeneratedRules, MAX_FILES},
};
use wcdn_store::sites::model::{Deploy, NewDeploy, Site};

use crate::{records::Records, refusal::Refusal, sites::SiteHosting};

/// Appends the rules to the `_headers` file of a new deploy, whose passwords must already be hashed.
pub(super) async fn add_rules(
    records: &Records,
    sites: &SiteHosting,
    site: &Site,
    new: NewDeploy,
) -> Result<(NewDeploy, ImmutableFiles), Refusal> {
    let (mut new, candidates) = sites
        .run_blocking(site.vault.owner_key(), move || {
            let rules = Rules::parse_for_site(&new.redirects, &new.headers);
            let files = new.files.iter().map(|file| (file.path.as_str(), file.size));
            let paths = immutable::candidates(&rules, files);
            let paths: Vec<String> = paths.into_iter().map(str::to_owned).collect();
            (new, paths)
        })
        .await;
    let immutable = candidates.iter().take(MAX_FILES).cloned().collect();
    let mut generated = GeneratedRules { immutable, reused: Vec::new() };
    let digests = new.files.iter().map(|file| (file.path.as_str(), &file.digest[..])).collect();
    remove_reused(records, site, &mut generated, digests).await?;
    let all_reused: HashSet<&String> = generated.reused.iter().collect();
    let reused: Vec<_> = candidates.iter().filter(|it| all_reused.contains(it)).cloned().collect();
    new.headers = generated.append_to(&new.headers);
    let over_limit = candidates.len() - reused.len() - generated.immutable.len();
    let summary = ImmutableFiles {
        files: u32::try_from(generated.immutable.len()).unwrap_or(u32::MAX),
        reused,
        over_limit: u32::try_from(over_limit).unwrap_or(u32::MAX),
    };
    Ok((new, summary))
}

/// Removes the rules of names that were reused since `target` was created, before it is published or goes live again.
pub(super) async fn revise_rules(
    records: &Records,
    site: &Site,
    target: &Deploy,
) -> Result<(), Refusal> {
    let store = &records.store;
    let (_, headers) = store.in_time(store.deploy_rules(target)).await?;
    let (own, stored) = GeneratedRules::split(&headers);
    if stored == GeneratedRules::default() {
        return Ok(());
    }
    let mut revised = stored.clone();
    remove_reused(records, site, &mut revised, BTreeMap::new()).await?;
    let headers = revised.append_to(own);
    if revised != stored {
        store.replace_deploy_headers(site, &target.id, &headers).await??;
    }
    Ok(())
}

/// Marks the names that have several contents in the stored deploys and in `new_digests`, or that the live deploy has marked.
async fn remove_reused(
    records: &Records,
    site: &Site,
    generated: &mut GeneratedRules,
    new_digests: BTreeMap<&str, &[u8]>,
) -> Result<(), Refusal> {
    let store = &records.store;
    let history = store.in_time(store.deployed_digests(site, &generated.immutable));
    let history = store.in_turn(site.vault.owner_key(), history).await?;
    let mut digests = new_digests;
    let mut reused = Vec::new();
    for (path, digest) in &history {
        if *digests.entry(path.as_str()).or_insert(digest.as_slice()) != digest.as_slice() {
            reused.push(path.clone());
        }
    }
    generated.mark_reused(reused);
    if let Some(live) = store.in_time(store.deploy(site, &site.live)).await? {
        let (_, headers) = store.in_time(store.deploy_rules(&live)).await?;
        generated.mark_reused(GeneratedRules::split(&headers).1.reused);
    }
    Ok(())
}
