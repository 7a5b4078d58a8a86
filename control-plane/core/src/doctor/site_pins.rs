//! Finds live sites that edges reject because of `content.only = "pinned"`. The other values serve every site.

use std::{collections::BTreeSet, time::Duration};

use tokio::time::timeout;
use wcdn_proto::{
    BlobId, ContentId,
    pb::{admin::v1::Check, edge::v1::ManifestFile},
    walrus_site::WalrusSiteName,
};
use wcdn_store::{Store, StoreError, sites::model::Site, vaults::model::VaultScope};

use super::{
    check::{CheckBuilder, format_count, format_name_list},
    self_tests::TestedEdge,
};
use crate::log::Log;

const CHECK_NAME: &str = "site-pins";

/// Time allowed for all sites, within the deadline of the whole request.
const TIMEOUT: Duration = Duration::from_secs(15);

/// Sites per query. The search stops after a page once this many sites have failed.
const PAGE_SIZE: u16 = 100;

const NEXT_STEP: &str = "Set content.only = \"own\" on these edges, and restart them. To keep \"pinned\", \
    run `wcdn cache pins create URL` for each file after every deploy.";

/// Returns a failure for each live site with a file that an edge rejects. `allow` is `None` if Walrus Sites are disabled.
pub(super) async fn check(
    store: &Store,
    log: &Log,
    edges: &[TestedEdge],
    allow: Option<&[WalrusSiteName]>,
) -> Vec<Check> {
    let mut checks = Vec::new();
    let restricted = edges.iter().filter(|edge| edge.result.serves_pinned);
    let names = format_name_list(restricted.map(|edge| &edge.registration.node));
    if names.is_empty() {
        return checks;
    }
    let search = async {
        check_sites(store, log, &names, &mut checks).await?;
        match allow {
            Some(allow) => check_walrus_sites(store, log, &names, allow, &mut checks).await,
            None => Ok(()),
        }
    };
    let result = timeout(TIMEOUT, Box::pin(search)).await;
    let subject = CheckBuilder::new(CHECK_NAME, "");
    match result {
        Ok(Ok(())) => {}
        Ok(Err(error)) => checks.push(subject.database_error(&error)),
        Err(_) => checks.push(subject.warn(
            format!("not all sites could be checked for unpinned files within {TIMEOUT:?}"),
            "Run `wcdn sites list`, which marks each site whose home page is not pinned.",
        )),
    }
    checks
}

async fn check_sites(
    store: &Store,
    log: &Log,
    edge_names: &str,
    checks: &mut Vec<Check>,
) -> Result<(), StoreError> {
    let mut after = String::new();
    while checks.len() < usize::from(PAGE_SIZE) {
        let sites =
            Box::pin(store.list_sites(&VaultScope::All, "", &after, PAGE_SIZE.into())).await?;
        for site in &sites {
            checks.extend(check_site(store, log, edge_names, site).await?);
        }
        let Some(last) = sites.last() else { break };
        after.clone_from(&last.name);
    }
    Ok(())
}

async fn check_site(
    store: &Store,
    log: &Log,
    edge_names: &str,
    site: &Site,
) -> Result<Option<Check>, StoreError> {
    if site.live.is_empty() {
        return Ok(None);
    }
    let Some(manifest) = Box::pin(store.manifest(&site.live)).await? else { return Ok(None) };
    let state = log.state().read();
    let unpinned = manifest.files.iter().filter(|file| !is_pinned(file, state.pins()));
    let paths = Vec::from_iter(unpinned.map(|file| file.path.as_str()));
    Ok(report_unpinned(&site.name, edge_names, &paths))
}

/// Checks the Walrus Sites that are on the allow list or have a custom domain. Any viewer can add others.
async fn check_walrus_sites(
    store: &Store,
    log: &Log,
    edge_names: &str,
    allow: &[WalrusSiteName],
    checks: &mut Vec<Check>,
) -> Result<(), StoreError> {
    for id in Box::pin(store.pinned_walrus_sites(allow)).await? {
        if checks.len() >= usize::from(PAGE_SIZE) {
            break;
        }
        let Some(site) = Box::pin(store.walrus_site(&id)).await? else { continue };
        let manifest = Box::pin(store.walrus_site_manifest(&site.manifest_id)).await?;
        let Some(manifest) = manifest else { continue };
        let state = log.state().read();
        let files = manifest.resources.iter();
        let unpinned = files.filter(|file| !has_pin(&file.content[..], state.pins()));
        let paths = Vec::from_iter(unpinned.map(|file| file.path.as_str()));
        checks.extend(report_unpinned(&id.to_string(), edge_names, &paths));
    }
    Ok(())
}

fn report_unpinned(site: &str, edge_names: &str, paths: &[&str]) -> Option<Check> {
    if paths.is_empty() {
        return None;
    }
    let message = format!(
        "content.only = \"pinned\" on {edge_names} rejects {} of the live deploy with 403: {}",
        format_count(paths.len(), "unpinned file"),
        format_name_list(paths)
    );
    Some(CheckBuilder::new(CHECK_NAME, site).fail(message, NEXT_STEP))
}

/// Applies the edge's rule: a file needs a pin of its blob or quilt, and a split file needs one of every part.
fn is_pinned(file: &ManifestFile, pins: &BTreeSet<BlobId>) -> bool {
    match file.details.as_ref().and_then(|details| details.split.as_ref()) {
        Some(split) => split.parts.iter().all(|part| has_pin(&part.id[..], pins)),
        None => file.file.as_ref().is_some_and(|version| has_pin(&version.content[..], pins)),
    }
}

fn has_pin(content: &[u8], pins: &BTreeSet<BlobId>) -> bool {
    ContentId::try_from(content).is_ok_and(|id| pins.contains(&id.blob()))
}
