//! Finds a request's vault, authorizes the request, and passes it to the router for that kind of vault.

use std::ops::ControlFlow;

use http::StatusCode;
use wcdn_types::pb::edge::v1::FindNamesRequest;

use super::{
    hosted,
    state::{NamedUrlRequest, ResolutionStep},
    vault::AuthorizedRequest,
    walrus_site, website_vault,
};
use crate::{
    edge::{
        admission::method_not_allowed,
        authorize::vault::{VaultRequest, authorize_vault},
        error::{Code, ServeError},
        resolve::resolver::{Generated, Resolution},
    },
    hosting::VaultHost,
    names::{NameCacheView, NameResolution},
};

/// Routes a request in one step from cached data, so that names and permissions are read at the same moment.
pub(super) fn next_step(named: &NamedUrlRequest<'_>) -> Result<ResolutionStep, ServeError> {
    let Some(method) = &named.request.rejected_method else { return route(named) };
    match route(named) {
        // The request was meant for a server behind that rule, so the method is not its problem.
        Err(error) if error.code() == Code::UnsupportedRule => Err(error),
        Ok(ResolutionStep::Done(_)) | Err(_) => Err(method_not_allowed(method)),
        Ok(load) => Ok(load),
    }
}

fn route(named: &NamedUrlRequest<'_>) -> Result<ResolutionStep, ServeError> {
    let VaultRequest { edge, request, path, view } = &named.url;
    if !edge.names.has_control_plane() {
        return Err(ServeError::untold());
    }
    if let Some(host) = &request.vault_host
        && let Some(lookup) = confirm_vault_host(view, host)?
    {
        return Ok(ResolutionStep::Lookup(lookup));
    }
    let is_hosted = request.site.is_some();
    let vault = match view.find_vault(&path.vault) {
        // The domain has moved from a site to a vault, and the new host list has not arrived yet.
        NameResolution::Found(route) if route.is_vault_route() => {
            return Err(ServeError::site_not_found());
        }
        NameResolution::Found(vault) => vault,
        NameResolution::NotFound if is_hosted => return Err(ServeError::site_not_found()),
        NameResolution::Unknown if is_hosted => {
            let error = walrus_site::known_error(edge, &path.vault);
            return error.map_or_else(|| Ok(ResolutionStep::Lookup(named.base_lookup())), Err);
        }
        NameResolution::NotFound => return Err(ServeError::nameless()),
        NameResolution::Unknown => return Ok(ResolutionStep::Lookup(named.initial_lookup())),
    };
    // A signed URL names its vault, but a domain serves only its own.
    if request.vault_host.as_ref().is_some_and(|host| host.vault_id() != vault.id()) {
        return Err(ServeError::nameless());
    }
    // A Walrus Site is public, and belongs to no tenant.
    if is_hosted
        && (request.is_walrus_site()
            || vault.route().is_some_and(|route| !route.walrus_manifest.is_empty()))
    {
        return walrus_site::route_request(named, vault);
    }
    let access = match authorize_vault(named, &vault)? {
        ControlFlow::Continue(access) => access,
        ControlFlow::Break(key) => {
            let query = FindNamesRequest { key_id: key.to_string(), ..named.base_lookup() };
            return Ok(ResolutionStep::Lookup(query));
        }
    };
    let authorized = AuthorizedRequest { named_request: named, vault, access };
    let step = if is_hosted {
        hosted::route_hosted_request(authorized)
    } else if authorized.vault.is_site() {
        website_vault::route_site_request(authorized)
    } else {
        authorized.route_file_request()
    };
    match step {
        Err(error) if error.status() == StatusCode::NOT_FOUND => Ok(billed_not_found(named, error)),
        step => step,
    }
}

/// Checks a vault's domain against its route, or returns the lookup for that route.
///
/// The host list follows events with a delay. The route changes with the event, so a removal is final once this edge confirms it.
fn confirm_vault_host(
    view: &NameCacheView<'_>,
    host: &VaultHost,
) -> Result<Option<FindNamesRequest>, ServeError> {
    match view.find_vault(host.lookup_name()) {
        NameResolution::Found(route) if route.is_vault_route() && route.id() == host.vault_id() => {
            Ok(None)
        }
        NameResolution::Found(_) | NameResolution::NotFound => Err(ServeError::site_not_found()),
        NameResolution::Unknown => {
            let vault = host.lookup_name().to_owned();
            Ok(Some(FindNamesRequest { vault, ..FindNamesRequest::default() }))
        }
    }
}

/// Returns a 404 that is billed to the vault, because the request was authorized.
fn billed_not_found(named: &NamedUrlRequest<'_>, error: ServeError) -> ResolutionStep {
    let vault = match named.view.find_vault(&named.path.vault) {
        NameResolution::Found(vault) => Some(vault),
        NameResolution::NotFound | NameResolution::Unknown => None,
    };
    ResolutionStep::Done(Resolution::Generated(Box::new(Generated { result: Err(error), vault })))
}
