//! Prefetches a site's assets while its page is being fetched, so that they do not cost another round trip to Walrus.

use super::state::{NamedUrlRequest, find_manifest};
use crate::{
    edge::authorize::{self, vault::VaultRequest},
    event_log::Log,
    names::NameResolution,
};

/// Starts the prefetch if this is an authorized request for a page on a site's host name.
pub(super) fn prefetch_assets(named: &NamedUrlRequest<'_>) {
    let VaultRequest { edge, request, .. } = named.url;
    if request.site.is_none() || request.is_head || !is_page(request.path_and_query().path()) {
        return;
    }
    // The prefetch is left to a client that can pay for it.
    if !edge.fills.may_fetch_ahead(request.account()) {
        return;
    }
    let NameResolution::Found(vault) = named.view.find_vault(&named.path.vault) else { return };
    let Some(route) = vault.route() else { return };
    let id =
        if route.walrus_manifest.is_empty() { &route.manifest } else { &route.walrus_manifest };
    let Some(Ok(manifest)) = find_manifest(edge, &named.manifests, id) else { return };
    let log: &Log = &edge.log;
    let due = manifest
        .asset_quilts()
        .take_due(log.positions.known(), |id, position| log.removed.covers(id, position));
    let is_allowed = |id: &_| authorize::may_prefetch(edge, id);
    let quilts: Vec<_> = due.iter().copied().filter(is_allowed).collect();
    if !quilts.is_empty() {
        edge.quilts.prefetch(quilts, request.account(), edge.patience);
    }
}

/// Returns whether a path names an HTML file, a folder or a route without an extension.
fn is_page(path: &str) -> bool {
    let name = path.rsplit('/').next().unwrap_or_default();
    name.rsplit_once('.').is_none_or(|(_, extension)| ["html", "htm"].contains(&extension))
}
