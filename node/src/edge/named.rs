//! Serves files by named URL, `/cdn/n/{vault}/{name}`, by signed URL, `/cdn/l/{link}/{vault}/{name}`, and by a path on
//! a site's host name.
//!
//! - `path`: URL parsing
//! - `access`: authorization
//! - `site`: vaults that are websites
//! - `hosted`: sites on their own host names
//! - `viewer_url`, `precompressed`: their canonical URLs and compressed files
//! - `walrus`: Walrus Sites
//! - `execute`: performs the lookups and fetches that routing asks for
//! - `dry_run`: performs only the lookups, for `wcdn cache explain`
//! - `generated`: redirects and 404s
//! - `attribution`: the vault of a response, for analytics and the access log
//! - `basic_auth`: passwords of protected sites
//! - `prefetch`: fetches a site's assets together with its page
//! - `stored_headers`: headers that were uploaded with a file
//! - `overrides`: headers that depend on the stored bytes or on the query
//! - `headers`: headers that a named response adds to the content's own
//!
//! [`NamedUrlRequest::route_file_request`] routes a request in one step from cached state. If something is missing, it is fetched and the
//! decision is made again. A response therefore reflects the names and permissions at the time it starts, however long
//! its bytes took to fetch.

pub(super) mod access;
mod attribution;
mod basic_auth;
mod dry_run;
mod execute;
mod generated;
mod headers;
mod hit;
mod hosted;
mod overrides;
mod precompressed;
mod prefetch;
mod site;
mod stored_headers;
mod viewer_url;
mod walrus;

use std::{ops::ControlFlow, sync::Arc};

use http::{HeaderValue, StatusCode};
use wcdn_daemon::fair::OwnerKey;
use wcdn_types::{ContentId, pb::edge::v1::FindNamesRequest};

pub(crate) use self::site::fetch_rule_file;
use self::{
    access::ResponseAudience,
    generated::GeneratedResponse,
    site::{RuleFileKeys, RuleFiles},
    walrus::ResolvedWalrusFile,
};
pub(super) use self::{
    attribution::{response_details, vault_of},
    dry_run::dry_run,
    execute::{fetch_and_respond, try_respond_from_cache},
    headers::ResolvedFile,
};
use super::{
    api_key,
    blocked::may_ask,
    context::Edge,
    error::ServeError,
    named_headers::HeaderOverrides,
    named_path::{self, NamedUrlPath, is_file_name},
    request::Request,
    site_rules::RuleFileIds,
};
use crate::{
    names::{DecryptionKey, FileVersion, NameCacheView, NameResolution, VaultSettings},
    passwords::PasswordCheck,
    site::Rules,
};

/// The next step for a request, given the cached state.
enum ResolutionStep {
    /// Query a control plane first.
    Lookup(FindNamesRequest),
    /// Load the website's rules first.
    LoadRules(RuleFiles, RuleFileKeys, OwnerKey),
    /// Load the manifest with this ID first.
    LoadManifest(String, OwnerKey),
    /// Wait for the check of the request's password first.
    CheckPassword(PasswordCheck),
    /// Serve a file.
    Serve(ResolvedFile),
    /// Serve a file of a Walrus Site, once it has passed its SHA-256 check.
    ServeWalrusFile(ResolvedWalrusFile),
    /// Respond without a file, and bill the request to this vault.
    Generated(GeneratedResponse, Option<Arc<VaultSettings>>),
}

/// A request for a named URL, and the state gathered for it.
struct NamedUrlRequest<'a> {
    edge: &'a Edge,
    request: &'a Request,
    path: NamedUrlPath<'a>,
    view: NameCacheView<'a>,
    /// Website rules that this request loaded, kept here in case the cache evicts them.
    rules: Option<(RuleFileIds, Arc<Rules>)>,
    /// Results of the manifest loads of this request, by manifest ID.
    manifests: Vec<(String, hosted::LoadedManifest)>,
}

/// A request that is authorized to read a vault.
struct AuthorizedRequest<'a> {
    named_request: &'a NamedUrlRequest<'a>,
    vault: Arc<VaultSettings>,
    audience: ResponseAudience,
}

impl<'a> NamedUrlRequest<'a> {
    /// Parses the request's path, without any lookups.
    fn new(edge: &'a Edge, request: &'a Request) -> Result<Self, ServeError> {
        let path = request.path_and_query().path();
        let path = match &request.site {
            // Walrus Sites parse the path by their own rules.
            Some(site) if site.is_walrus_site() => {
                NamedUrlPath { link: None, vault: site.lookup_name().into(), name: None, base: "" }
            }
            Some(site) => NamedUrlPath::on_site_host(site.lookup_name(), path)?,
            None => NamedUrlPath::parse(path)?,
        };
        let view = NameCacheView::new(&edge.names);
        Ok(Self { edge, request, path, view, rules: None, manifests: Vec::new() })
    }

    fn next_step(&self) -> Result<ResolutionStep, ServeError> {
        if !self.edge.names.has_control_plane() {
            return Err(ServeError::untold());
        }
        let is_hosted = self.request.site.is_some();
        let vault = match self.view.find_vault(&self.path.vault) {
            NameResolution::Found(vault) => vault,
            NameResolution::NotFound if is_hosted => return Err(ServeError::site_not_found()),
            NameResolution::Unknown if is_hosted => {
                let error = walrus::known_error(self.edge, &self.path.vault);
                return error.map_or_else(|| Ok(ResolutionStep::Lookup(self.base_lookup())), Err);
            }
            NameResolution::NotFound => return Err(ServeError::nameless()),
            NameResolution::Unknown => return Ok(ResolutionStep::Lookup(self.initial_lookup())),
        };
        if is_hosted
            && (self.request.is_walrus_site()
                || vault.route().is_some_and(|route| !route.walrus_manifest.is_empty()))
        {
            return walrus::route_request(self, &vault);
        }
        if let Some(error) = ServeError::restricted(vault.restriction()) {
            return Err(error);
        }
        let audience = match access::authorize(self, &vault)? {
            ControlFlow::Continue(audience) => audience,
            ControlFlow::Break(key) => {
                let names_query =
                    FindNamesRequest { key_id: key.to_string(), ..self.base_lookup() };
                return Ok(ResolutionStep::Lookup(names_query));
            }
        };
        let authorized = AuthorizedRequest { named_request: self, vault, audience };
        let step = if is_hosted {
            hosted::route_hosted_request(authorized)
        } else if authorized.vault.is_site() {
            site::route_site_request(authorized)
        } else {
            authorized.route_file_request()
        };
        match step {
            Err(error) if error.status() == StatusCode::NOT_FOUND => {
                let vault = match self.view.find_vault(&self.path.vault) {
                    NameResolution::Found(vault) => Some(vault),
                    _ => None,
                };
                Ok(ResolutionStep::Generated(GeneratedResponse::NotFound(error), vault))
            }
            step => step,
        }
    }

    fn query_string(&self) -> Option<&'a str> {
        self.request.path_and_query().query()
    }

    fn base_lookup(&self) -> FindNamesRequest {
        let vault = self.path.vault.as_ref().to_owned();
        FindNamesRequest { vault, ..FindNamesRequest::default() }
    }

    /// Builds a query for everything that most requests need from an unknown vault, which may be a website or require
    /// an API key.
    fn initial_lookup(&self) -> FindNamesRequest {
        let mut paths = site::RULE_FILE_NAMES.map(str::to_owned).to_vec();
        if is_file_name(self.path.name()) {
            paths.push(self.path.name().to_owned());
        }
        let key = api_key::known(self.edge, &self.request.headers);
        let key_id = key.map_or_else(String::new, |key| key.id.to_string());
        FindNamesRequest { paths, key_id, ..self.base_lookup() }
    }

    /// Returns the key of a file if it is encrypted, or `Break` with the query for that key.
    fn content_key(
        &self,
        vault: &VaultSettings,
        file: &FileVersion,
        name: &str,
    ) -> Result<ControlFlow<FindNamesRequest, Option<Arc<DecryptionKey>>>, ServeError> {
        let Some(encryption) = &file.encryption else { return Ok(ControlFlow::Continue(None)) };
        if let Some(key) = self.view.find_content_key(encryption)? {
            return Ok(ControlFlow::Continue(Some(key)));
        }
        // An overwrite destroys the key before its event arrives. The name's new target then prevents a 404.
        let path = (self.request.site.is_none() && is_file_name(name)).then(|| name.to_owned());
        Ok(ControlFlow::Break(FindNamesRequest {
            vault: vault.id().to_owned(),
            paths: path.into_iter().collect(),
            content_keys: vec![encryption.key_id.clone()],
            ..FindNamesRequest::default()
        }))
    }

    /// Returns the rules parsed from these files, if they are loaded.
    fn loaded_rules(&self, files: &RuleFileIds) -> Option<Arc<Rules>> {
        match &self.rules {
            Some((loaded_from, rules)) if loaded_from == files => Some(Arc::clone(rules)),
            _ => self.edge.sites.find(files),
        }
    }
}

impl AuthorizedRequest<'_> {
    /// Routes a request to a vault that is not a website.
    fn route_file_request(self) -> Result<ResolutionStep, ServeError> {
        let name = self.named_request.path.name();
        if named_path::has_empty_segment(name) {
            return Err(named_path::INVALID_SEGMENT_ERROR.into());
        }
        if !is_file_name(name) || !self.may_serve(name, false) {
            return Err(ServeError::nameless());
        }
        match self.named_request.view.find_file(&self.vault, name) {
            NameResolution::Found(file) => self.serve(file, StatusCode::OK, None, false),
            NameResolution::NotFound => Err(ServeError::nameless()),
            NameResolution::Unknown => Ok(self.lookup_paths(vec![name.to_owned()])),
        }
    }

    /// Returns whether the file `name` may be served. A signed URL grants access only to the files that it was signed for.
    /// `is_fallback` is true for the target of a rewrite and for a 404 page.
    fn may_serve(&self, name: &str, is_fallback: bool) -> bool {
        self.audience == ResponseAudience::Public
            || self.named_request.path.signature_covers(name, is_fallback)
    }

    fn lookup_paths(&self, paths: Vec<String>) -> ResolutionStep {
        ResolutionStep::Lookup(FindNamesRequest { paths, ..self.named_request.base_lookup() })
    }

    /// Serves the file, or the version that the query selects, unless it is blocked or not served by this edge.
    fn serve(
        self,
        file: Arc<FileVersion>,
        status: StatusCode,
        overrides: Option<Box<HeaderOverrides>>,
        is_fallback: bool,
    ) -> Result<ResolutionStep, ServeError> {
        let Self { named_request, vault, audience } = self;
        // On a site's host name, the query belongs to the site's own pages.
        let query = named_request.query_string().filter(|_| named_request.request.site.is_none());
        // A signed URL serves only the current version: older ones may have been replaced for a reason.
        let version =
            named_path::version_from_query(query).filter(|_| named_request.path.link.is_none());
        let file = match version.filter(|number| *number != file.version) {
            None => file,
            Some(version) => match named_request.view.find_version(&file, version) {
                NameResolution::Found(file) => file,
                NameResolution::NotFound => return Err(ServeError::nameless()),
                NameResolution::Unknown => {
                    let file = file.id.to_string();
                    let names_query =
                        FindNamesRequest { file, version, ..named_request.base_lookup() };
                    return Ok(ResolutionStep::Lookup(names_query));
                }
            },
        };
        let log = &named_request.edge.log;
        named_request.edge.own_content.may_follow(log, &file.content.blob())?;
        may_ask(log, &file.content)?;
        if let Some(alias) = file.alias() {
            may_ask(log, &ContentId::Blob(alias))?;
        }
        let key = match named_request.content_key(&vault, &file, named_request.path.name())? {
            ControlFlow::Continue(key) => key,
            ControlFlow::Break(names_query) => return Ok(ResolutionStep::Lookup(names_query)),
        };
        let overrides = stored_headers::merge(overrides, &file, is_fallback);
        let overrides = overrides::with_content_disposition(
            overrides,
            named_request.path.name(),
            query,
            status,
        );
        let is_signed_url = named_request.path.link.is_some();
        let mut resolved = ResolvedFile {
            vault,
            file,
            key,
            status,
            audience,
            is_signed_url,
            overrides,
            etag_id: None,
        };
        if named_request.request.has_conditions {
            resolved.accept_pending_etag(&named_request.edge.names, &named_request.request.headers);
        }
        Ok(ResolutionStep::Serve(resolved))
    }

    /// Redirects to another path in the vault, or to another site. A path in the vault keeps the URL prefix, including
    /// a signature.
    fn redirect(&self, to: &str, status: StatusCode) -> Result<ResolutionStep, ServeError> {
        let edge = self.named_request.edge;
        let base = match to.starts_with('/') {
            true => access::redirect_base(self.named_request, &self.vault, to),
            false => "".into(),
        };
        let to =
            HeaderValue::try_from(format!("{base}{to}")).map_err(|_| ServeError::nameless())?;
        let cache_control = self.audience.cache_control(&self.vault, &edge.names, true);
        let redirect = GeneratedResponse::Redirect { to, status, cache_control };
        Ok(ResolutionStep::Generated(redirect, Some(Arc::clone(&self.vault))))
    }
}
