//! Walrus Sites: selects the file for a path, and responds with bytes that match its SHA-256 digest.
//!
//! - `outdated`: distinguishes an expired blob from one that an update deleted

mod outdated;

use std::sync::Arc;

use http::{
    HeaderValue, StatusCode,
    header::{CACHE_CONTROL, CONTENT_TYPE, STRICT_TRANSPORT_SECURITY},
};
use wcdn_site::walrus::{RequestPath, Resolution};
use wcdn_types::walrus_site::{WalrusSiteName, subdomain_of_lookup_name};

pub(super) use self::outdated::wait_for_update;
use super::{NamedUrlRequest, ResolutionStep, generated::GeneratedResponse, hosted::find_manifest};
use crate::{
    cache::Lookup,
    content::owner_headers::REPRESENTATION_HEADERS,
    edge::{
        blocked::may_ask,
        cache_key::content_cache_key,
        context::Edge,
        error::{Code, ServeError},
        hash_checker::CheckedSite,
        lookup,
        named_headers::NamedHeaders,
        read::{site_file, source::Content},
        request::Request,
        respond::{Reply, respond},
    },
    hosting::WalrusFile,
    names::{NameResolution, VaultSettings},
};

/// The file that a path on a Walrus Site resolves to.
pub(super) struct ResolvedWalrusFile {
    pub(super) file: Arc<WalrusFile>,
    pub(super) status: StatusCode,
    cache_control: HeaderValue,
}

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
    vault: &VaultSettings,
) -> Result<ResolutionStep, ServeError> {
    let (edge, target) = (request.edge, request.request.path_and_query());
    let path = RequestPath::parse(target.path())
        .map_err(|error| ServeError::new(Code::InvalidIdentifier, error.to_string()))?;
    // The host table and the route disagree briefly when a custom domain moves to another kind of site.
    let id = vault.route().map(|route| &route.walrus_manifest).filter(|id| !id.is_empty());
    let id = id.ok_or_else(ServeError::manifest_unavailable)?;
    let Some(loaded) = find_manifest(edge, &request.manifests, id) else {
        return Ok(ResolutionStep::LoadManifest(id.clone(), vault.owner()));
    };
    let manifest = loaded.as_ref().ok().and_then(|manifest| manifest.walrus_site());
    let default_cache_control = vault.public_cache_control(true);
    match manifest.ok_or_else(ServeError::manifest_unavailable)?.resolve(&path, target.query()) {
        Resolution::File { file, status } => {
            edge.own_content.may_follow(&edge.log, &file.source.content.blob())?;
            may_ask(&edge.log, &file.source.content)?;
            let cache_control =
                file.headers.cache_control().unwrap_or(default_cache_control).clone();
            let file = Arc::clone(file);
            Ok(ResolutionStep::ServeWalrusFile(ResolvedWalrusFile { file, status, cache_control }))
        }
        Resolution::Redirect { location, status } => {
            let cache_control = default_cache_control.clone();
            Ok(ResolutionStep::Generated(
                GeneratedResponse::Redirect { to: location, status, cache_control },
                None,
            ))
        }
        Resolution::RedirectLoop => Err(ServeError::redirect_loop()),
        Resolution::NotFound => Err(ServeError::site_file_not_found()),
    }
}

/// Returns the site whose limits apply to the request's SHA-256 checks.
pub(super) fn checked_site(request: &NamedUrlRequest<'_>) -> CheckedSite {
    let id = match request.view.find_vault(&request.path.vault) {
        NameResolution::Found(vault) => vault.id().to_owned(),
        // An event has just invalidated the route.
        NameResolution::NotFound | NameResolution::Unknown => String::new(),
    };
    CheckedSite { id, is_custom_domain: request.request.is_custom_domain() }
}

/// Returns the owner's `Strict-Transport-Security`, except on a shared domain, where it could apply to other sites.
fn owner_hsts(file: &WalrusFile, request: &Request) -> Option<HeaderValue> {
    file.headers.hsts().filter(|_| request.is_custom_domain()).cloned()
}

impl ResolvedWalrusFile {
    /// Responds if checked content is in memory or the viewer's copy is current. Otherwise returns `self` as the error.
    pub(super) fn respond_from_memory(
        self,
        edge: &Edge,
        request: &Request,
    ) -> Result<Result<Reply, ServeError>, Self> {
        let (file, content) = (&self.file, self.file.source.content);
        let found = edge.cache.lookup(&content_cache_key(&content));
        if self.status == StatusCode::OK
            && request.has_conditions
            && let Some(etag) =
                lookup::revalidated_etag(request, &found, file.allows_compression(), || {
                    file.headers.etag(None).clone()
                })
        {
            return Ok(self.not_modified(edge, request, etag));
        }
        match found {
            Lookup::Hit(entry) if site_file::is_checked_entry(file, &entry) => {
                Ok(self.respond(edge, request, Content::hit(content, entry)))
            }
            Lookup::Refused(reason) => {
                let error = ServeError::from(reason);
                if self.may_be_outdated(&error) { Err(self) } else { Ok(Err(self.explain(error))) }
            }
            Lookup::Hit(_) | Lookup::Miss => Err(self),
        }
    }

    /// Responds with content that has passed the SHA-256 check.
    pub(super) fn respond(
        self,
        edge: &Edge,
        request: &Request,
        mut found: Content,
    ) -> Result<Reply, ServeError> {
        let Self { file, status, cache_control } = self;
        found = site_file::extract(&file, found)?;
        let hsts = owner_hsts(&file, request);
        found.facts.terms = Some(NamedHeaders::for_walrus_file(file, status, cache_control));
        let mut reply = respond(edge, request, found);
        if let (Some(hsts), Ok(reply)) = (hsts, &mut reply) {
            reply.response.headers_mut().insert(STRICT_TRANSPORT_SECURITY, hsts);
        }
        reply
    }

    /// Returns whether a newer version of the site may be the cause of `error`.
    pub(super) fn may_be_outdated(&self, error: &ServeError) -> bool {
        error.code() == Code::BlobNotFound
            && self.status == StatusCode::OK
            && !self.file.is_expired()
    }

    /// Replaces the error for a missing blob. If that is the site's 404 page, the viewer's path is what is missing.
    pub(super) fn explain(&self, error: ServeError) -> ServeError {
        match error.code() {
            Code::BlobNotFound if self.status == StatusCode::OK => ServeError::blob_expired(),
            Code::BlobNotFound => ServeError::site_file_not_found(),
            _ => error,
        }
    }

    fn not_modified(
        self,
        edge: &Edge,
        request: &Request,
        etag: HeaderValue,
    ) -> Result<Reply, ServeError> {
        let mut response = lookup::unchanged(true, etag);
        let headers = response.headers_mut();
        headers.insert(CACHE_CONTROL, self.cache_control);
        // A 304 updates the cached headers, so the edge's `Vary` and CORS headers must not replace the owner's.
        self.file.headers.apply(headers);
        if let Some(hsts) = owner_hsts(&self.file, request) {
            headers.insert(STRICT_TRANSPORT_SECURITY, hsts);
        }
        for name in REPRESENTATION_HEADERS.into_iter().chain([CONTENT_TYPE]) {
            headers.remove(name);
        }
        let reply = Reply::about(edge, self.file.source.content, response)?;
        Ok(Reply { varies_by_encoding: self.file.allows_compression(), ..reply })
    }
}
