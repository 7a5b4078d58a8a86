//! Executes the steps that routing decides on: lookups, fetches and the response.

use std::sync::Arc;

use super::{
    NamedUrlRequest, ResolutionStep,
    access::ResponseAudience,
    basic_auth,
    headers::ResolvedFile,
    hit::{respond_from_memory, respond_with},
    prefetch, site, walrus,
};
use crate::edge::{
    context::Edge,
    error::{Code, ServeError},
    read::{
        encrypted::EncryptedFile,
        pending, site_file,
        source::{Content, ReadRequest},
    },
    request::Request,
    respond::Reply,
    selection::ByteSelection,
};

/// Maximum lookups and fetches per request. A request needs fewer than half, unless its name keeps changing.
pub(super) const MAX_RESOLUTION_STEPS: usize = 16;

/// Number of fetches after which a request gets the version that it fetched last, although an upload has replaced it since. A name
/// that is overwritten all the time could otherwise never be served.
const MAX_FETCHES_OF_REPLACED_FILE: usize = 2;

/// Responds from cached state, or returns `None` if the request needs I/O.
pub(in crate::edge) fn try_respond_from_cache(
    edge: &Edge,
    request: &Request,
) -> Option<Result<Reply, ServeError>> {
    match NamedUrlRequest::new(edge, request).and_then(|named_request| named_request.next_step()) {
        Ok(ResolutionStep::Serve(resolved)) => respond_from_memory(edge, request, resolved).ok(),
        Ok(ResolutionStep::ServeWalrusFile(resolved)) => {
            resolved.respond_from_memory(edge, request).ok()
        }
        Ok(ResolutionStep::Generated(response, vault)) => {
            Some(response.send(edge, vault.as_deref()))
        }
        Ok(
            ResolutionStep::Lookup(_)
            | ResolutionStep::LoadRules(..)
            | ResolutionStep::CheckPassword(_)
            | ResolutionStep::LoadManifest(..),
        ) => None,
        Err(error) => Some(Err(error)),
    }
}

/// Responds after performing any lookups and fetches that the request needs.
pub(in crate::edge) async fn fetch_and_respond(
    edge: &Edge,
    request: &Request,
) -> Result<Reply, ServeError> {
    let (mut named_request, mut fetched) =
        (NamedUrlRequest::new(edge, request)?, None::<(Content, ResolvedFile)>);
    let (mut checked, mut fetches) = (None, 0);
    let charge = || edge.fills.charge(request.account()).map_err(|error| ServeError::from(&error));
    for _ in 0..MAX_RESOLUTION_STEPS {
        let step = named_request.next_step()?;
        if matches!(step, ResolutionStep::Serve(_) | ResolutionStep::ServeWalrusFile(_)) {
            prefetch::prefetch_assets(&named_request);
        }
        match step {
            ResolutionStep::Lookup(names_query) => {
                match edge.names.lookup_until_loaded(names_query.clone(), charge).await {
                    Ok(response) => match response.problem {
                        Some(problem) => return Err(ServeError::walrus_site_problem(problem)),
                        None => named_request.view.add_response(response),
                    },
                    // An event or another lookup may have supplied the entry in the meantime.
                    Err(error) => match named_request.next_step()? {
                        ResolutionStep::Lookup(query) if query == names_query => {
                            let lacks_key = error.code() == Code::NameUnresolved
                                && !query.content_keys.is_empty();
                            return Err(if lacks_key {
                                ServeError::content_key_unavailable()
                            } else {
                                error
                            });
                        }
                        _ => {}
                    },
                }
            }
            ResolutionStep::CheckPassword(check) => {
                check.wait().await.map_err(|error| basic_auth::deny(edge, error))?;
            }
            ResolutionStep::LoadRules(files, keys, owner) => {
                let rules = Box::pin(site::load_rules(edge, request, &files, &keys, owner)).await;
                named_request.rules = Some((
                    site::content_ids(&files),
                    rules.map_err(ServeError::without_origin_details)?,
                ));
            }
            ResolutionStep::LoadManifest(id, owner) => {
                let loaded = edge
                    .hosting
                    .load_manifest(&id, owner, request.is_walrus_site(), charge)
                    .await?;
                named_request.manifests.push((id, loaded));
            }
            ResolutionStep::Generated(response, vault) => {
                return response.send(edge, vault.as_deref());
            }
            ResolutionStep::ServeWalrusFile(resolved) => match checked.take() {
                Some((file, found)) if Arc::ptr_eq(&file, &resolved.file) => {
                    return resolved.respond(edge, request, found);
                }
                _ => {
                    let resolved = match resolved.respond_from_memory(edge, request) {
                        Ok(reply) => return reply,
                        Err(resolved) => resolved,
                    };
                    let site = walrus::checked_site(&named_request);
                    let found = Box::pin(site_file::fetch_checked(
                        &ReadRequest::new(edge, request, ByteSelection::of(request, || true)),
                        &site,
                        &resolved.file,
                    ))
                    .await;
                    match found {
                        Ok(found) => checked = Some((resolved.file, found)),
                        Err(error) if resolved.may_be_outdated(&error) => {
                            Box::pin(walrus::wait_for_update(&named_request, &resolved.file))
                                .await?;
                        }
                        Err(error) => return Err(resolved.explain(error)),
                    }
                }
            },
            ResolutionStep::Serve(resolved) => match fetched.take() {
                Some((found, earlier))
                    if found.id == resolved.file.content
                        && earlier.file.encryption == resolved.file.encryption =>
                {
                    return respond_with(edge, request, found, resolved);
                }
                Some((found, earlier))
                    if fetches >= MAX_FETCHES_OF_REPLACED_FILE
                        && resolved.file.pending.is_some()
                        && resolved.file.supersedes(&earlier.file) =>
                {
                    return respond_with(
                        edge,
                        request,
                        found,
                        ResolvedFile { audience: resolved.audience, ..earlier },
                    );
                }
                _ => {
                    let resolved = match respond_from_memory(edge, request, resolved) {
                        Ok(reply) => return reply,
                        Err(resolved) => resolved,
                    };
                    fetched = named_request.fetch(&resolved).await?.map(|found| (found, resolved));
                    fetches += 1;
                    if fetched.is_none() && fetches > MAX_FETCHES_OF_REPLACED_FILE {
                        return Err(ServeError::pending_unavailable());
                    }
                }
            },
        }
    }
    Err(ServeError::unresolved())
}

impl NamedUrlRequest<'_> {
    /// Fetches a file's body. Returns `None` if the version is gone, and the request must be routed again.
    async fn fetch(&self, resolved: &ResolvedFile) -> Result<Option<Content>, ServeError> {
        let Self { edge, request, .. } = *self;
        let (file, owner) = (&*resolved.file, resolved.vault.owner());
        if let Some(key) = resolved.key.as_deref() {
            let encrypted = EncryptedFile {
                request: &ReadRequest::new(edge, request, ByteSelection::of(request, || true)),
                file,
                key,
                owner,
            };
            return Box::pin(encrypted.open()).await;
        }
        if resolved.file.pending.is_none() {
            let found = crate::edge::read::walrus::open(
                &ReadRequest::new(edge, request, ByteSelection::of(request, || true)),
                resolved.file.content,
            )
            .await
            .map(Some);
            return match resolved.audience {
                ResponseAudience::Public => found,
                ResponseAudience::PrivateUntil(_) => {
                    found.map_err(ServeError::without_origin_details)
                }
            };
        }
        Box::pin(pending::open(
            &ReadRequest::new(edge, request, ByteSelection::of(request, || true)),
            file,
            owner,
        ))
        .await
    }
}
