//! Performs the routing steps of a named request, and stops before its file is fetched.

use http::StatusCode;
use wcdn_types::{ContentId, pb::edge::v1::DryRunResult};

use super::{
    NamedUrlRequest, ResolutionStep, execute::MAX_RESOLUTION_STEPS, generated::GeneratedResponse,
    site,
};
use crate::{
    cache::Lookup,
    edge::{
        cache_key::{blob_key, content_cache_key},
        context::Edge,
        error::ServeError,
        request::Request,
    },
};

/// Returns the file or the redirect that a request without credentials resolves to.
pub(in crate::edge) async fn dry_run(
    edge: &Edge,
    request: &Request,
) -> Result<DryRunResult, ServeError> {
    let mut named = NamedUrlRequest::new(edge, request)?;
    let charge = || edge.fills.charge(request.account()).map_err(|error| ServeError::from(&error));
    for _ in 0..MAX_RESOLUTION_STEPS {
        match named.next_step()? {
            ResolutionStep::Lookup(query) => {
                let response = edge.names.lookup_until_loaded(query, charge).await?;
                match response.problem {
                    Some(problem) => return Err(ServeError::walrus_site_problem(problem)),
                    None => named.view.add_response(response),
                }
            }
            ResolutionStep::LoadRules(files, keys, owner) => {
                let rules = Box::pin(site::load_rules(edge, request, &files, &keys, owner)).await;
                let rules = rules.map_err(ServeError::without_origin_details)?;
                named.rules = Some((site::content_ids(&files), rules));
            }
            ResolutionStep::LoadManifest(id, owner) => {
                let is_walrus_site = request.is_walrus_site();
                let loaded = edge.hosting.load_manifest(&id, owner, is_walrus_site, charge).await?;
                named.manifests.push((id, loaded));
            }
            ResolutionStep::Serve(resolved) => {
                let file = &resolved.file;
                return Ok(DryRunResult {
                    file: file.id.to_string(),
                    version: file.version,
                    needs_fetch: file.pending.is_none() && needs_fetch(edge, &file.content)?,
                    ..with_status(resolved.status)
                });
            }
            ResolutionStep::ServeWalrusFile(resolved) => {
                let content = resolved.file.source.content;
                return Ok(DryRunResult {
                    blob: content.blob().to_string(),
                    needs_fetch: needs_fetch(edge, &content).map_err(|it| resolved.explain(it))?,
                    ..with_status(resolved.status)
                });
            }
            ResolutionStep::Generated(GeneratedResponse::Redirect { to, status, .. }, ..) => {
                let location = String::from_utf8_lossy(to.as_bytes()).into_owned();
                return Ok(DryRunResult { location, ..with_status(status) });
            }
            ResolutionStep::Generated(GeneratedResponse::NotFound(error), ..) => return Err(error),
            // Both need request headers, and a dry run has none.
            ResolutionStep::Generated(GeneratedResponse::Preflight(_), ..)
            | ResolutionStep::CheckPassword(_) => break,
        }
    }
    Err(ServeError::unresolved())
}

fn with_status(status: StatusCode) -> DryRunResult {
    DryRunResult { status: status.as_u16().into(), ..DryRunResult::default() }
}

/// Returns whether this edge lacks the content, or the error in its negative cache.
fn needs_fetch(edge: &Edge, content: &ContentId) -> Result<bool, ServeError> {
    let key = content_cache_key(content);
    let whole_blob = blob_key(content.blob());
    match edge.cache.lookup(&key) {
        Lookup::Hit(_) => Ok(false),
        Lookup::Refused(reason) => Err(reason.into()),
        Lookup::Miss => Ok(!edge.cache.may_hold(&key) && !edge.cache.may_hold(&whole_blob)),
    }
}
