//! Routes a URL for `wcdn cache explain` as a viewer's request is routed, without fetching the file or counting traffic.

use std::{
    net::{IpAddr, Ipv4Addr},
    sync::Arc,
};

use http::{HeaderValue, StatusCode, Version, header::LOCATION, request::Parts};
use wcdn_types::{
    ContentId,
    pb::edge::v1::{DryRunRequest, DryRunResult},
};

use super::{
    admission, authorize,
    cache_key::{blob_key, content_cache_key},
    connection::Connection,
    context::Edge,
    error::{Code, ServeError},
    health,
    images::warning::ImageWarning,
    path::Target,
    read::{self, source::ReadRequest},
    reply::Reply,
    request::Request,
    resolve::{
        resolver::{Resolution, Resolver},
        resolver_for,
    },
    resource::{ResourceKind, vault_file::VaultFile},
    respond,
    selection::ByteSelection,
};
use crate::cache::Lookup;

/// Maximum attempts to resolve a URL.
const MAX_STEPS: usize = 8;

const NOT_RESIZED_YET: &str = "This edge does not have the variant in memory, so the status assumes \
    that the image can be resized. To be sure, request the URL from this edge and explain it again.";

/// Returns the outcome of a GET request without credentials. The URL's host only selects a site, and is never contacted.
pub(crate) async fn dry_run(edge: &Edge, request: DryRunRequest) -> DryRunResult {
    route(edge, request).await.unwrap_or_else(|error| DryRunResult {
        status: error.status().as_u16().into(),
        code: error.code().as_str().to_owned(),
        message: error.message().to_owned(),
        ..DryRunResult::default()
    })
}

async fn route(edge: &Edge, query: DryRunRequest) -> Result<DryRunResult, ServeError> {
    let (mut request, head) = build_request(edge, query)?;
    if admission::is_health_check(edge, &head) {
        return Ok(with_status(health::response(edge).status()));
    }
    let url = match admission::pass(edge, &mut request, &head) {
        Ok(target) => authorize::url(edge, &request, target)?,
        Err(result) => return (*result).map(|reply| describe_reply(&reply)),
    };
    let mut resolver = resolver_for(edge, &request, &url)?;
    // The rules for a Sui object are those of its blob.
    let is_object = matches!(url.target(), Target::Object(_));
    for _ in 0..MAX_STEPS {
        match inspect(edge, &request, &*resolver) {
            Ok(Some(result)) => return Ok(result),
            Ok(None) if is_object || resolver.loads_in_dry_run() => resolver.load().await?,
            // Resolving other URLs would fetch content.
            Ok(None) => {
                let mut result = describe_unresolved(edge, url.target());
                result.contents.extend(resolver.named_content().map(|id| id.to_vec().into()));
                return Ok(result);
            }
            Err(error) => resolver.recover(error.into()).await?,
        }
    }
    Err(ServeError::unresolved())
}

fn build_request(edge: &Edge, query: DryRunRequest) -> Result<(Request, Parts), ServeError> {
    // HTTP/2 takes the host from the URI.
    let built = http::Request::get(query.url).version(Version::HTTP_2).body(());
    let malformed = |_| ServeError::new(Code::MalformedRequest, "the URL is malformed");
    let head = built.map_err(malformed)?.into_parts().0;
    let client = query.client.parse().unwrap_or(IpAddr::V4(Ipv4Addr::UNSPECIFIED));
    let tls_host = head.uri.host().filter(|_| head.uri.scheme_str() == Some("https"));
    let connection = Arc::new(Connection::for_dry_run(edge, client, tls_host));
    let mut request = Request::new(edge, &connection, &head);
    request.is_dry_run = true;
    if let Some(host) = edge.hosting.find_host(|| admission::host(&head, &head.headers)) {
        request.set_host(host);
    }
    Ok((request, head))
}

/// Returns the outcome, or `None` if the resolver must load data first.
fn inspect(
    edge: &Edge,
    request: &Request,
    resolver: &dyn Resolver,
) -> Result<Option<DryRunResult>, ServeError> {
    let resource = match resolver.resolve()? {
        Resolution::Resource(resource) => authorize::resource(edge, request, resource)?,
        Resolution::Page(page) => return Ok(Some(describe_reply(&page.render(edge)?))),
        Resolution::Generated(generated) => return Ok(Some(describe_reply(&generated.result?))),
        Resolution::Incomplete => return Ok(None),
    };
    let content = &resource.identity.content;
    let mut result = with_status(resource.status());
    result.contents.push(content.to_vec().into());
    if let Some(VaultFile { file, image_warning, .. }) = resource.vault_file() {
        result.file = file.id.to_string();
        result.version = file.version;
        result.image_notes.extend(image_warning.map(ImageWarning::describe));
    }
    match &resource.kind {
        ResourceKind::Vault(VaultFile { file, image, .. }) => {
            if let Some(image) = image {
                result.image_notes.push(image.variant.describe());
                // A cached variant needs no source, and a remembered failure is the viewer's result.
                let reading = ReadRequest::new(edge, request, ByteSelection::All);
                if read::from_memory(&reading, &resource)?.is_some() {
                    return Ok(Some(result));
                }
                result.image_notes.push(NOT_RESIZED_YET.to_owned());
            }
            let is_one_blob = file.pending.is_none() && file.split().is_none();
            result.needs_fetch = is_one_blob && needs_fetch(edge, content)?;
            for part in file.part_ids() {
                let part = ContentId::Blob(part);
                result.needs_fetch |= needs_fetch(edge, &part)?;
                result.contents.push(part.to_vec().into());
            }
        }
        ResourceKind::WalrusSite(file) => {
            result.blob = content.blob().to_string();
            result.needs_fetch = needs_fetch(edge, content).map_err(|error| file.explain(error))?;
        }
        _ => match read::from_memory(
            &ReadRequest::new(edge, request, ByteSelection::All),
            &resource,
        )? {
            // The byte-range route can still reject the request.
            Some(content) => {
                let reply = match respond::with_content(edge, request, &resource, content) {
                    Ok(reply) => reply,
                    Err(respond::NoReply::Failed(error)) => return Err(error),
                    // A dry run accepts no content coding, so this does not occur.
                    Err(respond::NoReply::Compressing(_)) => return Err(ServeError::unresolved()),
                };
                result.status = describe_reply(&reply).status;
            }
            None => {
                result.needs_fetch = needs_fetch(edge, content)?;
                if let ContentId::Blob(id) = content {
                    result.blob = id.to_string();
                }
            }
        },
    }
    Ok(Some(result))
}

fn describe_unresolved(edge: &Edge, target: &Target) -> DryRunResult {
    let found = with_status(StatusCode::OK);
    match target {
        // Gateways supply the content, so the health of aggregators says nothing about it.
        Target::Ipfs => found,
        Target::QuiltPatches(id) => DryRunResult {
            needs_fetch: !edge.cache.may_hold(&blob_key(*id)),
            blob: id.to_string(),
            ..found
        },
        _ => DryRunResult { needs_fetch: true, ..found },
    }
}

fn describe_reply(reply: &Reply) -> DryRunResult {
    let location = reply.response.headers().get(LOCATION).map(HeaderValue::as_bytes);
    let location = String::from_utf8_lossy(location.unwrap_or_default()).into_owned();
    DryRunResult { location, ..with_status(reply.response.status()) }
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
