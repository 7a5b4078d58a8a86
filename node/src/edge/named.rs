//! Serves files by named URL, `/cdn/n/{vault}/{name}`, and by signed URL, `/cdn/l/{link}/{vault}/{name}`.
//!
//! - `path`: URL parsing
//! - `access`: authorization
//! - `site`: vaults that are websites
//! - `overrides`: headers that depend on the stored bytes or on the query
//! - `headers`: headers that a named response adds to the content's own
//!
//! [`NamedRequest::decide`] routes a request in one step from cached state. If something is missing, it is fetched and the
//! decision is made again. A response therefore reflects the names and permissions at the time it starts, however long
//! its bytes took to fetch.

mod access;
mod headers;
mod overrides;
mod path;
mod site;

use std::{ops::ControlFlow, sync::Arc};

use http::{
    HeaderValue, Response, StatusCode,
    header::{CACHE_CONTROL, LOCATION},
    uri::PathAndQuery,
};
use wcdn_proto::pb::edge::v1::FindNamesRequest;

pub(crate) use self::site::{SiteRulesCache, rule_file};
pub(super) use self::{
    access::AccessDenied,
    headers::{NamedHeaders, ResolvedFile},
};
use self::{access::Audience, headers::HeaderOverrides, path::NamedPath, site::RuleFiles};
use super::{
    Edge, api_key,
    blocked::may_ask,
    body::Body,
    error::ServeError,
    lookup,
    respond::{Found, Reply, respond},
    serve::Asked,
};
use crate::{
    cache::Lookup,
    content::etag,
    names::{File, NameView, Resolution, Vault},
    site::Rules,
};

/// The next step for a request, given the cached state.
enum Decision {
    /// Query a control plane first.
    Ask(FindNamesRequest),
    /// Load the website's rules first.
    Read(RuleFiles),
    /// Serve a file.
    Serve(ResolvedFile),
    /// Redirect the client.
    Redirect { to: HeaderValue, status: StatusCode, cache_control: HeaderValue },
}

/// A request for a named URL, and the state gathered for it.
struct NamedRequest<'a> {
    edge: &'a Edge,
    asked: &'a Asked,
    path: NamedPath<'a>,
    view: NameView<'a>,
    /// Website rules that this request loaded, kept here in case the cache evicts them.
    rules: Option<(RuleFiles, Arc<Rules>)>,
}

/// A request that is authorized to read a vault.
struct AuthorizedRequest<'a> {
    visit: &'a NamedRequest<'a>,
    vault: Arc<Vault>,
    admitted: Audience,
}

/// Maximum lookups and fetches per request. A request needs fewer than half, unless its name keeps changing.
const MAX_STEPS: usize = 16;

/// Responds from cached state, or returns `None` if the request needs I/O.
pub(super) fn try_cached(edge: &Edge, asked: &Asked) -> Option<Result<Reply, ServeError>> {
    match NamedRequest::new(edge, asked).and_then(|visit| visit.decide()) {
        Ok(Decision::Serve(lead)) => {
            let file = (Arc::clone(&lead.vault), Arc::clone(&lead.file));
            Some(respond_from_memory(edge, asked, lead)?.map(|reply| reply.by_name_of(file)))
        }
        Ok(Decision::Redirect { to, status, cache_control }) => {
            Some(Ok(redirect(to, status, cache_control).into()))
        }
        Ok(Decision::Ask(_) | Decision::Read(_)) => None,
        Err(error) => Some(Err(error)),
    }
}

/// Responds after performing any lookups and fetches that the request needs.
pub(super) async fn fetch(edge: &Edge, asked: &Asked) -> Result<Reply, ServeError> {
    let (mut visit, mut failure, mut had) = (NamedRequest::new(edge, asked)?, None, None::<Found>);
    for _ in 0..MAX_STEPS {
        match visit.decide()? {
            Decision::Ask(question) => {
                if let Some(failure) = failure.take().filter(|_| edge.names.is_control_plane_down())
                {
                    return Err(failure);
                }
                let pay =
                    || edge.fills.charge(asked.account()).map_err(|error| ServeError::from(&error));
                match edge.names.lookup(question, pay).await {
                    Ok(answer) => visit.view.add_response(answer),
                    // While no control plane responds, stale entries may be used.
                    Err(error) if edge.names.is_control_plane_down() => failure = Some(error),
                    Err(error) => return Err(error),
                }
            }
            Decision::Read(files) => {
                let rules = site::load_rules(edge, asked, files).await;
                visit.rules = Some((files, rules.map_err(ServeError::without_origin_details)?));
            }
            Decision::Redirect { to, status, cache_control } => {
                return Ok(redirect(to, status, cache_control).into());
            }
            Decision::Serve(lead) => match had.take() {
                Some(found) if found.content == lead.file.content => {
                    let file = (Arc::clone(&lead.vault), Arc::clone(&lead.file));
                    let reply = respond(edge, asked, found.led_by(edge, lead));
                    return reply.map(|reply| reply.by_name_of(file));
                }
                _ => {
                    let found = lookup::content(edge, asked, lead.file.content).await;
                    had = Some(match lead.admitted {
                        Audience::Everybody => found?,
                        Audience::Until(_) => found.map_err(ServeError::without_origin_details)?,
                    });
                }
            },
        }
    }
    Err(ServeError::unresolved())
}

impl<'a> NamedRequest<'a> {
    /// Parses the request's path, without any lookups.
    fn new(edge: &'a Edge, asked: &'a Asked) -> Result<Self, ServeError> {
        let path = NamedPath::parse(path_and_query(asked).path())?;
        Ok(Self { edge, asked, path, view: NameView::new(&edge.names), rules: None })
    }

    fn decide(&self) -> Result<Decision, ServeError> {
        if !self.edge.names.has_control_plane() {
            return Err(ServeError::untold());
        }
        let vault = match self.view.vault(&self.path.vault) {
            Resolution::Something(vault) => vault,
            Resolution::Nothing => return Err(ServeError::nameless()),
            Resolution::Unknown => return Ok(Decision::Ask(self.initial_query())),
        };
        let admitted = match access::authorize(self, &vault)? {
            ControlFlow::Continue(admitted) => admitted,
            ControlFlow::Break(key) => {
                let question = FindNamesRequest { key_id: key.to_string(), ..self.base_query() };
                return Ok(Decision::Ask(question));
            }
        };
        let open = AuthorizedRequest { visit: self, vault, admitted };
        if open.vault.is_site() { site::decide(open) } else { open.decide() }
    }

    fn query(&self) -> Option<&'a str> {
        path_and_query(self.asked).query()
    }

    fn base_query(&self) -> FindNamesRequest {
        let vault = self.path.vault.as_ref().to_owned();
        FindNamesRequest { vault, ..FindNamesRequest::default() }
    }

    /// Builds a query for everything that most requests need from an unknown vault, which may be a website or require
    /// an API key.
    fn initial_query(&self) -> FindNamesRequest {
        let mut paths = site::RULE_FILE_NAMES.map(str::to_owned).to_vec();
        if is_file_name(self.path.name()) {
            paths.push(self.path.name().to_owned());
        }
        let key = api_key::known(self.edge, &self.asked.headers);
        let key_id = key.map_or_else(String::new, |key| key.id.to_string());
        FindNamesRequest { paths, key_id, ..self.base_query() }
    }

    /// Returns the rules parsed from these files, if they are loaded.
    fn rules(&self, files: &RuleFiles) -> Option<Arc<Rules>> {
        match &self.rules {
            Some((of, rules)) if of == files => Some(Arc::clone(rules)),
            _ => self.edge.sites.find(files),
        }
    }
}

/// Returns the request's raw path and query.
fn path_and_query(asked: &Asked) -> &PathAndQuery {
    asked.path.as_ref().expect("whoever asks for a name has a path")
}

/// Returns whether `name` can name a file rather than a folder.
fn is_file_name(name: &str) -> bool {
    !name.is_empty() && !name.ends_with('/') && !path::has_empty_segment(name)
}

impl AuthorizedRequest<'_> {
    /// Routes a request to a vault that is not a website.
    fn decide(self) -> Result<Decision, ServeError> {
        let name = self.visit.path.name();
        if path::has_empty_segment(name) {
            return Err(path::INVALID_SEGMENT.into());
        }
        if !is_file_name(name) || !self.covers(name, false) {
            return Err(ServeError::nameless());
        }
        match self.visit.view.file(&self.vault, name) {
            Resolution::Something(file) => self.serve(file, StatusCode::OK, None),
            Resolution::Nothing => Err(ServeError::nameless()),
            Resolution::Unknown => Ok(self.query_paths(vec![name.to_owned()])),
        }
    }

    /// Whether the file `name` may answer the request. A signed URL opens only the files that it was signed for.
    /// `is_fallback` is true for the target of a rewrite and for a 404 page.
    fn covers(&self, name: &str, is_fallback: bool) -> bool {
        self.admitted == Audience::Everybody || self.visit.path.covers(name, is_fallback)
    }

    fn query_paths(&self, paths: Vec<String>) -> Decision {
        Decision::Ask(FindNamesRequest { paths, ..self.visit.base_query() })
    }

    /// Serves the file, or the version that the query selects, unless it is blocked or not served by this edge.
    fn serve(
        self,
        file: Arc<File>,
        status: StatusCode,
        said: Option<Box<HeaderOverrides>>,
    ) -> Result<Decision, ServeError> {
        let Self { visit, vault, admitted } = self;
        // A signed URL serves only the current version: older ones may have been replaced for a reason.
        let version = path::version(visit.query()).filter(|_| visit.path.link.is_none());
        let file = match version.filter(|number| *number != file.version) {
            None => file,
            Some(version) => match visit.view.version(&file, version) {
                Resolution::Something(file) => file,
                Resolution::Nothing => return Err(ServeError::nameless()),
                Resolution::Unknown => {
                    let file = file.id.to_string();
                    let question = FindNamesRequest { file, version, ..visit.base_query() };
                    return Ok(Decision::Ask(question));
                }
            },
        };
        let log = &visit.edge.log;
        visit.edge.own_content.may_follow(log, &file.content.blob())?;
        may_ask(log, &file.content)?;
        let said = overrides::with_download(said, visit.path.name(), visit.query(), status);
        let is_by_link = visit.path.link.is_some();
        Ok(Decision::Serve(ResolvedFile { vault, file, status, admitted, is_by_link, said }))
    }

    /// Redirects to another path in the vault, or to another site. A path in the vault keeps the URL prefix, including
    /// a signature.
    fn redirect(&self, to: &str, status: StatusCode) -> Result<Decision, ServeError> {
        let edge = self.visit.edge;
        let base = match to.starts_with('/') {
            true => access::redirect_base(self.visit, &self.vault, to),
            false => "".into(),
        };
        let to =
            HeaderValue::try_from(format!("{base}{to}")).map_err(|_| ServeError::nameless())?;
        let cache_control = self.admitted.cache_control(&self.vault, &edge.names, true);
        Ok(Decision::Redirect { to, status, cache_control })
    }
}

/// Responds if the file is in memory or the viewer's copy is current.
fn respond_from_memory(
    edge: &Edge,
    asked: &Asked,
    lead: ResolvedFile,
) -> Option<Result<Reply, ServeError>> {
    let content = lead.file.content;
    let found = edge.cache.lookup(&lookup::key(&content));
    let validator = || lead.validator(&edge.names, &etag::etag(&content));
    if lead.status == StatusCode::OK
        && let Some(etag) = lookup::has_already(asked, &found, validator)
    {
        let is_checked = lookup::is_checked(&found);
        let mut response = lookup::unchanged(is_checked, etag);
        let cache_control = lead.cache_control(&edge.names, is_checked);
        response.headers_mut().insert(CACHE_CONTROL, cache_control);
        return Some(Reply::about(edge, content, response));
    }
    match found {
        Lookup::Hit(entry) => {
            let found = Found::hit(content, entry).led_by(edge, lead);
            Some(respond(edge, asked, found))
        }
        Lookup::Refused(absence) => Some(Err(absence.into())),
        Lookup::Miss => None,
    }
}

fn redirect(to: HeaderValue, status: StatusCode, cache_control: HeaderValue) -> Response<Body> {
    let mut response = Response::new(Body::empty());
    *response.status_mut() = status;
    response.headers_mut().insert(LOCATION, to);
    response.headers_mut().insert(CACHE_CONTROL, cache_control);
    response
}
