//! Walrus Sites: selects the file for a path by the rules of the Walrus Sites portal.

use std::sync::Arc;

use wcdn_site::walrus::{RequestPath, Resolution as SiteMatch};
use wcdn_types::walrus_site::{WalrusSiteName, subdomain_of_lookup_name};

use super::state::{NamedUrlRequest, ResolutionStep, find_manifest};
use crate::{
    edge::{
        authorize::{Addressing, Identity},
        context::Edge,
        error::{Code, ServeError},
        resolve::resolver::{Resolution, redirect_response},
        resource::{Resource, ResourceKind, walrus_site_file::WalrusSiteFile},
    },
    names::VaultSettings,
};

/// Returns the error for a host name without a cached route, if it is known without a lookup.
pub(super) fn known_error(edge: &Edge, lookup_name: &str) -> Option<ServeError> {
    let subdomain = subdomain_of_lookup_name(lookup_name);
    if subdomain.is_some_and(|subdomain| WalrusSiteName::from_subdomain(subdomain).is_none()) {
        return Some(ServeError::invalid_walrus_site_name());
    }
    edge.names.walrus_site_problem(lookup_name).map(ServeError::walrus_site_problem)
}

/// Routes a request to a Walrus Site.
pub(super) fn route_request(
    request: &NamedUrlRequest<'_>,
    vault: Arc<VaultSettings>,
) -> Result<ResolutionStep, ServeError> {
    let edge = request.edge;
    let target = request.request.path_and_query();
    let path = RequestPath::parse(target.path())
        .map_err(|error| ServeError::new(Code::InvalidIdentifier, error.to_string()))?;
    // The host table and the route disagree briefly when a custom domain moves to another kind of site.
    let id = vault.route().map(|route| &route.walrus_manifest).filter(|id| !id.is_empty());
    let id = id.ok_or_else(ServeError::manifest_unavailable)?;
    let Some(loaded) = find_manifest(edge, &request.manifests, id) else {
        return Ok(ResolutionStep::LoadManifest(id.clone(), vault.owner()));
    };
    let manifest = loaded.as_ref().ok().and_then(|manifest| manifest.walrus_site());

    let manifest = manifest.ok_or_else(ServeError::manifest_unavailable)?;
    let resolution = match manifest.resolve(&path, target.query()) {
        SiteMatch::File { file, status } => {
            let identity = Identity::new(file.source.content, Addressing::Name);
            let is_custom_domain = request.request.is_custom_domain();
            let file =
                WalrusSiteFile { site: vault, file: Arc::clone(file), status, is_custom_domain };
            Resolution::Resource(Resource::new(identity, ResourceKind::WalrusSite(Box::new(file))))
        }
        SiteMatch::Redirect { location, status } => {
            let cache_control = vault.public_cache_control(true).clone();
            Resolution::generated(redirect_response(location, status, cache_control))
        }
        SiteMatch::RedirectLoop => return Err(ServeError::redirect_loop()),
        SiteMatch::NotFound => return Err(ServeError::site_file_not_found()),
    };
    Ok(ResolutionStep::Done(resolution))
}
