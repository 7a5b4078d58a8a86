//! URLs that resolve through the name cache: `/cdn/n/{vault}/{name}`, `/cdn/l/{link}/{vault}/{name}`, and every path on the host
//! name of a site or a vault. `routing` chooses between `vault`, `website_vault`, `hosted` and `walrus_site`.

mod hosted;
mod outdated;
mod precompressed;
mod prefetch;
mod routing;
mod state;
mod vault;
mod viewer_url;
mod walrus_site;
mod website_vault;

use std::{future::ready, ops::ControlFlow};

use bytes::Bytes;
use wcdn_types::pb::edge::v1::FindNamesRequest;

use self::{
    routing::next_step,
    state::{NamedUrlRequest, ResolutionStep},
};
use super::resolver::{Failure, Loading, Resolution, Resolver};
use crate::edge::{
    acme_challenge,
    authorize::{password, vault::VaultRequest},
    context::Edge,
    error::{Code, ServeError},
    request::Request,
    resource::ResourceKind,
};

/// Maximum consecutive loads. A request needs fewer than half, unless its name keeps changing.
const MAX_LOADS: usize = 16;

/// A named, signed or site URL.
pub(super) struct NamedUrl<'a> {
    named: NamedUrlRequest<'a>,
    challenge: Challenge,
}

/// The state of an ACME challenge on a custom domain, which takes precedence over the site's files.
enum Challenge {
    Absent,
    Unknown,
    KeyAuthorization(Bytes),
}

impl Resolver for NamedUrl<'_> {
    fn resolve(&self) -> Result<Resolution, ServeError> {
        match &self.challenge {
            Challenge::Absent => match next_step(&self.named)? {
                ResolutionStep::Done(resolution) => Ok(resolution),
                _ => Ok(Resolution::Incomplete),
            },
            Challenge::Unknown => Ok(Resolution::Incomplete),
            Challenge::KeyAuthorization(body) => {
                Ok(Resolution::generated(acme_challenge::key_authorization_response(body.clone())))
            }
        }
    }

    fn load(&mut self) -> Loading<'_> {
        match self.challenge {
            Challenge::Unknown => Box::pin(self.load_challenge()),
            _ => Box::pin(self.load_route()),
        }
    }

    fn loads_in_dry_run(&self) -> bool {
        true
    }

    fn before_read(&mut self) -> ControlFlow<()> {
        prefetch::prefetch_assets(&self.named);
        ControlFlow::Continue(())
    }

    fn may_recover(&self, failure: &Failure) -> bool {
        failure.resource.as_ref().is_some_and(|it| matches!(it.kind, ResourceKind::WalrusSite(_)))
    }

    fn recover(&mut self, Failure { error, resource }: Failure) -> Loading<'_> {
        match resource.map(|resource| resource.kind) {
            Some(ResourceKind::WalrusSite(site)) if site.may_be_outdated(&error) => {
                Box::pin(async move { outdated::wait_for_update(&self.named, &site.file).await })
            }
            Some(ResourceKind::WalrusSite(site)) => Box::pin(ready(Err(site.explain(error)))),
            _ => Box::pin(ready(Err(error))),
        }
    }
}

impl<'a> NamedUrl<'a> {
    pub(super) fn new(edge: &'a Edge, request: &'a Request) -> Result<Self, ServeError> {
        let url = VaultRequest::new(edge, request)?;
        let challenge = match acme_challenge::custom_domain_challenge(request) {
            Some(_) if request.rejected_method.is_none() => Challenge::Unknown,
            _ => Challenge::Absent,
        };
        Ok(Self { named: NamedUrlRequest { url, rules: None, manifests: Vec::new() }, challenge })
    }

    async fn load_challenge(&mut self) -> Result<(), ServeError> {
        let found =
            acme_challenge::find_for_custom_domain(self.named.edge, self.named.request).await?;
        self.challenge = found.map_or(Challenge::Absent, Challenge::KeyAuthorization);
        Ok(())
    }

    /// Loads data until the request can be routed.
    async fn load_route(&mut self) -> Result<(), ServeError> {
        let VaultRequest { edge, request, .. } = self.named.url;
        for _ in 0..MAX_LOADS {
            match next_step(&self.named)? {
                ResolutionStep::Done(resolution) => {
                    // A page can be in memory while the assets of a new deploy are not.
                    if let Resolution::Resource(page) = resolution
                        && !edge.log.is_blocked(&page.identity.content)
                        && !request.is_dry_run
                    {
                        prefetch::prefetch_assets(&self.named);
                    }
                    return Ok(());
                }
                ResolutionStep::Lookup(query) => self.look_up(query).await?,
                ResolutionStep::Recheck(query) => {
                    self.named.url.view.recheck(query, request.account()).await;
                }
                ResolutionStep::CheckPassword(check) => {
                    check.wait().await.map_err(|error| password::deny(edge, error))?;
                }
                ResolutionStep::LoadRules(files, keys, owner) => {
                    let loading = website_vault::load_rules(edge, request, &files, &keys, owner);
                    let rules =
                        Box::pin(loading).await.map_err(ServeError::without_origin_details)?;
                    self.named.rules = Some((website_vault::content_ids(&files), rules));
                }
                ResolutionStep::LoadManifest(id, owner) => {
                    let charge = || {
                        edge.fills
                            .charge(request.account())
                            .map_err(|error| ServeError::from(&error))
                    };
                    let loaded = edge
                        .hosting
                        .load_manifest(&id, owner, request.is_walrus_site(), charge)
                        .await?;
                    self.named.manifests.push((id, loaded));
                }
            }
        }
        Err(ServeError::unresolved())
    }

    async fn look_up(&mut self, query: FindNamesRequest) -> Result<(), ServeError> {
        if self.look_up_warm(&query).await? {
            return Ok(());
        }
        let VaultRequest { edge, request, .. } = self.named.url;
        let charge = || {
            // Only file names get the larger budget. The lookup of a host name can cost a read from Sui.
            let charged = match query.paths.is_empty() {
                true => edge.fills.charge(request.account()),
                false => edge.fills.charge_lookup(request.account()),
            };
            charged.map_err(|error| ServeError::from(&error))
        };
        let response = match edge.names.lookup_until_loaded(query.clone(), charge).await {
            Ok(response) => response,
            Err(error) => {
                // A restarted edge may have loaded its index in the meantime.
                if self.look_up_warm(&query).await? {
                    return Ok(());
                }
                if self.still_needs(&query)?
                    && error.code() == Code::NameUnresolved
                    && edge.names.connectivity.wait_for_restart(request.began).await
                {
                    // The caller repeats the lookup.
                    return Ok(());
                }
                return self.fail_if_still_needed(&query, error);
            }
        };
        if let Some(problem) = response.problem {
            return Err(ServeError::walrus_site_problem(problem));
        }
        self.named.url.view.add_response(response);
        Ok(())
    }

    /// Returns whether the index of warm files has made a lookup unnecessary.
    async fn look_up_warm(&mut self, query: &FindNamesRequest) -> Result<bool, ServeError> {
        let edge = self.named.url.edge;
        let Some(response) = Box::pin(edge.names.lookup_warm(query)).await else {
            return Ok(false);
        };
        self.named.url.view.add_response(response);
        Ok(!self.still_needs(query)?)
    }

    fn still_needs(&self, query: &FindNamesRequest) -> Result<bool, ServeError> {
        Ok(matches!(next_step(&self.named)?, ResolutionStep::Lookup(next) if next == *query))
    }

    /// Returns the error of a lookup, unless an event, the vault replica or another lookup has supplied the data in the meantime.
    fn fail_if_still_needed(
        &self,
        query: &FindNamesRequest,
        error: ServeError,
    ) -> Result<(), ServeError> {
        if !self.still_needs(query)? {
            return Ok(());
        }
        let lacks_key = error.code() == Code::NameUnresolved && !query.content_keys.is_empty();
        Err(if lacks_key { ServeError::content_key_unavailable() } else { error })
    }
}
