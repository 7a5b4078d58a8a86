//! Attributes a response to the vault in its URL, for analytics and the access log.

use std::sync::Arc;

use crate::{
    edge::{authorize::vault::VaultRequest, context::Edge, request::Request},
    names::{NameResolution, VaultSettings},
    traffic::{ResponseDetails, ResponseSummary, ViewerInfo},
};

/// Returns the vault in a request's URL, if the edge knows it. `served` is the vault of the file in the response.
pub(super) fn vault_of(
    edge: &Edge,
    request: &Request,
    served: Option<&Arc<VaultSettings>>,
) -> Option<Arc<VaultSettings>> {
    if served.is_some() {
        return served.cloned();
    }
    let named = parse(edge, request)?;
    match named.view.find_vault(&named.path.vault) {
        NameResolution::Found(vault) if vault.walrus_manifest().is_none() => Some(vault),
        _ => None,
    }
}

/// Returns the details to record when a response ends, if it is counted in the breakdown.
#[cold]
pub(super) fn response_details(
    edge: &Edge,
    request: &Request,
    served: Option<&Arc<VaultSettings>>,
    response: ResponseSummary,
    viewer: &ViewerInfo<'_>,
) -> Option<Box<ResponseDetails>> {
    let counters = edge.metrics.traffic_counters()?;
    let vault = vault_of(edge, request, served);
    let named = if response.needs_path() && vault.is_some() { parse(edge, request) } else { None };
    let name = named.as_ref().map(|named| named.path.name());
    let vault_id = vault.as_deref().map_or("", VaultSettings::id);
    counters.response_details(response, vault_id, name, viewer).map(Box::new)
}

/// Parses the URL, if it can name a vault. A request that was rejected before routing has no path.
fn parse<'a>(edge: &'a Edge, request: &'a Request) -> Option<VaultRequest<'a>> {
    if request.path.is_none() || request.is_walrus_site() {
        return None;
    }
    VaultRequest::new(edge, request).ok()
}
