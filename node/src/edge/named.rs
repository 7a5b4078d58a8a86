//! Files by their names in vaults: `/cdn/n/{vault}/{name}`, and by a link `/cdn/l/{link}/{vault}/{name}`.
//!
//! - `path`: what such a path names
//! - `access`: who is shown what it leads to
//! - `site`: vaults that are websites
//! - `overrides`: headers that depend on the stored bytes or on the query
//! - `terms`: what a response by a name says that one by an id does not
//!
//! What a request gets is decided in one step, by what is known at that moment ([`Visit::decide`]). Where something is missing,
//! that is fetched, and all is decided anew: so a response follows names as they are when it begins, and is for whom they are by
//! then, however long its bytes took to come.

mod access;
mod overrides;
mod path;
mod site;
mod terms;

use std::{ops::ControlFlow, sync::Arc};

use http::{
    HeaderValue, Response, StatusCode,
    header::{CACHE_CONTROL, LOCATION},
    uri::PathAndQuery,
};
use wcdn_proto::pb::edge::v1::FindNamesRequest;

pub(crate) use self::site::{Sites, rule_file};
use self::{access::Admitted, path::NamedPath, site::RuleFiles, terms::Said};
pub(super) use self::{
    access::Refused,
    terms::{Lead, Terms},
};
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
    names::{File, Known, Vault, View},
    site::Rules,
};

/// What is to be done for a request, by what is known.
enum Decision {
    /// This has to be asked first.
    Ask(FindNamesRequest),
    /// The rules of the website have to be read first.
    Read(RuleFiles),
    /// It is answered with a file.
    Serve(Lead),
    /// It is to ask elsewhere.
    Redirect { to: HeaderValue, status: StatusCode, cache_control: HeaderValue },
}

/// A request by a name, and what it goes by.
struct Visit<'a> {
    edge: &'a Edge,
    asked: &'a Asked,
    path: NamedPath<'a>,
    view: View<'a>,
    /// The rules of a website that it read itself, for there may be no room to keep them.
    rules: Option<(RuleFiles, Arc<Rules>)>,
}

/// A vault whose files whoever asks may have.
struct Open<'a> {
    visit: &'a Visit<'a>,
    vault: Arc<Vault>,
    admitted: Admitted,
}

/// Things that one request asks for, reads or fetches, one after the other. None needs half as many, unless what it leads to
/// changes again and again.
const MOST_STEPS: usize = 16;

/// What can be answered without waiting.
pub(super) fn quickly(edge: &Edge, asked: &Asked) -> Option<Result<Reply, ServeError>> {
    match Visit::new(edge, asked).and_then(|visit| visit.decide()) {
        Ok(Decision::Serve(lead)) => {
            let file = (Arc::clone(&lead.vault), Arc::clone(&lead.file));
            Some(at_hand(edge, asked, lead)?.map(|reply| reply.by_name_of(file)))
        }
        Ok(Decision::Redirect { to, status, cache_control }) => {
            Some(Ok(redirect(to, status, cache_control).into()))
        }
        Ok(Decision::Ask(_) | Decision::Read(_)) => None,
        Err(error) => Some(Err(error)),
    }
}

/// What must be asked or fetched first.
pub(super) async fn fetched(edge: &Edge, asked: &Asked) -> Result<Reply, ServeError> {
    let (mut visit, mut failure, mut had) = (Visit::new(edge, asked)?, None, None::<Found>);
    for _ in 0..MOST_STEPS {
        match visit.decide()? {
            Decision::Ask(question) => {
                if let Some(failure) = failure.take().filter(|_| edge.names.is_silent()) {
                    return Err(failure);
                }
                let pay =
                    || edge.fills.charge(asked.account()).map_err(|error| ServeError::from(&error));
                match edge.names.ask(question, pay).await {
                    Ok(answer) => visit.view.hear(answer),
                    // As long as nobody answers, what is unproven may do.
                    Err(error) if edge.names.is_silent() => failure = Some(error),
                    Err(error) => return Err(error),
                }
            }
            Decision::Read(files) => {
                let rules = site::read(edge, asked, files).await;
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
                        Admitted::Everybody => found?,
                        Admitted::Until(_) => found.map_err(ServeError::without_origin_details)?,
                    });
                }
            },
        }
    }
    Err(ServeError::unresolved())
}

impl<'a> Visit<'a> {
    /// One that has asked nobody yet.
    fn new(edge: &'a Edge, asked: &'a Asked) -> Result<Self, ServeError> {
        let path = NamedPath::parse(sent(asked).path())?;
        Ok(Self { edge, asked, path, view: View::new(&edge.names), rules: None })
    }

    fn decide(&self) -> Result<Decision, ServeError> {
        if !self.edge.names.are_told() {
            return Err(ServeError::untold());
        }
        let vault = match self.view.vault(&self.path.vault) {
            Known::Something(vault) => vault,
            Known::Nothing => return Err(ServeError::nameless()),
            Known::Unknown => return Ok(Decision::Ask(self.first_question())),
        };
        let admitted = match access::admit(self, &vault)? {
            ControlFlow::Continue(admitted) => admitted,
            ControlFlow::Break(key) => {
                let question = FindNamesRequest { key_id: key.to_string(), ..self.question() };
                return Ok(Decision::Ask(question));
            }
        };
        let open = Open { visit: self, vault, admitted };
        if open.vault.is_site() { site::decide(open) } else { open.decide() }
    }

    fn query(&self) -> Option<&'a str> {
        sent(self.asked).query()
    }

    fn question(&self) -> FindNamesRequest {
        let vault = self.path.vault.as_ref().to_owned();
        FindNamesRequest { vault, ..FindNamesRequest::default() }
    }

    /// All at once that most requests need to know of a vault: it may be a website, or one for keys.
    fn first_question(&self) -> FindNamesRequest {
        let mut paths = site::RULES.map(str::to_owned).to_vec();
        if is_of_file(self.path.name()) {
            paths.push(self.path.name().to_owned());
        }
        let key = api_key::known(self.edge, &self.asked.headers);
        let key_id = key.map_or_else(String::new, |key| key.id.to_string());
        FindNamesRequest { paths, key_id, ..self.question() }
    }

    /// The rules that these files have, if they were read.
    fn rules(&self, files: &RuleFiles) -> Option<Arc<Rules>> {
        match &self.rules {
            Some((of, rules)) if of == files => Some(Arc::clone(rules)),
            _ => self.edge.sites.find(files),
        }
    }
}

/// The path and the query as they were sent.
fn sent(asked: &Asked) -> &PathAndQuery {
    asked.path.as_ref().expect("whoever asks for a name has a path")
}

/// Whether a file can have this name, and not only a folder.
fn is_of_file(name: &str) -> bool {
    !name.is_empty() && !name.ends_with('/') && !path::has_empty_part(name)
}

impl Open<'_> {
    /// What a vault answers that is no website.
    fn decide(self) -> Result<Decision, ServeError> {
        let name = self.visit.path.name();
        if path::has_empty_part(name) {
            return Err(path::UNFIT.into());
        }
        if !is_of_file(name) || !self.covers(name, false) {
            return Err(ServeError::nameless());
        }
        match self.visit.view.file(&self.vault, name) {
            Known::Something(file) => self.serve(file, StatusCode::OK, None),
            Known::Nothing => Err(ServeError::nameless()),
            Known::Unknown => Ok(self.ask(vec![name.to_owned()])),
        }
    }

    /// Whether the file `name` may answer the request. A signed URL opens only the files that it was signed for.
    /// `is_fallback` is true for the target of a rewrite and for a 404 page.
    fn covers(&self, name: &str, is_fallback: bool) -> bool {
        self.admitted == Admitted::Everybody || self.visit.path.covers(name, is_fallback)
    }

    fn ask(&self, paths: Vec<String>) -> Decision {
        Decision::Ask(FindNamesRequest { paths, ..self.visit.question() })
    }

    /// The file, or the version of it that the query names, unless it is withheld or not served here.
    fn serve(
        self,
        file: Arc<File>,
        status: StatusCode,
        said: Option<Box<Said>>,
    ) -> Result<Decision, ServeError> {
        let Self { visit, vault, admitted } = self;
        // A link is for what its name leads to now: what was replaced may have been so for a reason.
        let version = path::version(visit.query()).filter(|_| visit.path.link.is_none());
        let file = match version.filter(|number| *number != file.version) {
            None => file,
            Some(version) => match visit.view.version(&file, version) {
                Known::Something(file) => file,
                Known::Nothing => return Err(ServeError::nameless()),
                Known::Unknown => {
                    let file = file.id.to_string();
                    let question = FindNamesRequest { file, version, ..visit.question() };
                    return Ok(Decision::Ask(question));
                }
            },
        };
        let log = &visit.edge.log;
        visit.edge.own_content.may_follow(log, &file.content.blob())?;
        may_ask(log, &file.content)?;
        let said = overrides::with_download(said, visit.path.name(), visit.query(), status);
        let is_by_link = visit.path.link.is_some();
        Ok(Decision::Serve(Lead { vault, file, status, admitted, is_by_link, said }))
    }

    /// Leads to another path of the vault, or to another site. A path of the vault keeps what stood before it, a link as well.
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

/// A file that is in memory, or that its viewer has.
fn at_hand(edge: &Edge, asked: &Asked, lead: Lead) -> Option<Result<Reply, ServeError>> {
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
