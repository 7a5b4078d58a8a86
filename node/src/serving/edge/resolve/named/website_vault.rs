//! Website vaults: selects the file for a path using the vault's `_redirects` and `_headers` rules.

use std::{ops::ControlFlow, sync::Arc};

use http::StatusCode;
use wcdn_daemon::fair::OwnerKey;
use wcdn_site::{candidate_names, file_name_of_key};
use wcdn_types::pb::edge::v1::FindNamesRequest;

use super::{
    state::{RULE_FILE_NAMES, ResolutionStep, RuleFileKeys, RuleFiles},
    vault::{AuthorizedRequest, SelectedFile},
};
use crate::{
    edge::{
        authorize::vault::authorize_locked_path, context::Edge, error::ServeError,
        named_path::has_empty_segment, read::rule_file::read_rule_file, request::Request,
        resource::overrides::header_overrides, site_rules::RuleFileIds,
    },
    names::{FileVersion, NameResolution},
    site::{PathResolution, Rules, Step},
};

/// Maximum length of a file name in bytes.
const MAX_FILE_NAME_BYTES: usize = 1_024;

/// Routes a request to a website vault.
pub(super) fn route_site_request(
    mut authorized: AuthorizedRequest<'_>,
) -> Result<ResolutionStep, ServeError> {
    let named_request = authorized.named_request;
    let query = authorized.named_request.query_string();
    let Some(path) = &named_request.path.name else {
        // Relative links resolve correctly only after a trailing slash.
        let query = query.map_or_else(String::new, |query| format!("?{query}"));
        let audience = authorized.access.audience();
        return authorized.redirect(&format!("/{query}"), StatusCode::TEMPORARY_REDIRECT, audience);
    };
    let mut files = RuleFiles::default();
    for (name, file) in RULE_FILE_NAMES.into_iter().zip(&mut files) {
        match named_request.view.find_file(&authorized.vault, name) {
            NameResolution::Found(found) => {
                *file = Some(found).filter(|it| !named_request.edge.log.is_blocked(&it.content));
            }
            NameResolution::NotFound => {}
            NameResolution::Unknown => {
                return Ok(authorized.lookup_paths(RULE_FILE_NAMES.map(str::to_owned).to_vec()));
            }
        }
    }
    let Some(rules) = named_request.loaded_rules(&content_ids(&files)) else {
        let mut keys = RuleFileKeys::default();
        for ((name, file), key) in RULE_FILE_NAMES.into_iter().zip(&files).zip(&mut keys) {
            let Some(file) = file else { continue };
            match named_request.content_key(&authorized.vault, file, name)? {
                ControlFlow::Continue(found) => *key = found,
                ControlFlow::Break(names_query) => return Ok(ResolutionStep::Lookup(names_query)),
            }
        }
        return Ok(ResolutionStep::LoadRules(files, keys, authorized.vault.owner()));
    };
    // The path is checked before any lookup, so that its response does not reveal which files exist.
    if let Some(lookup) = unlock(&mut authorized, &rules, path)? {
        return Ok(lookup);
    }
    let mut search = PathResolution::new(&rules, path, query).with_folder_objects();
    let mut last: Option<(Arc<FileVersion>, String)> = None;
    loop {
        let step = search.next(last.is_some());
        if matches!(step, Step::Nothing | Step::Serve(StatusCode::NOT_FOUND))
            && let Some(recheck) = authorized.recheck_paths(own_file_names(path))
        {
            return Ok(recheck);
        }
        match step {
            Step::Look(name) => {
                let access = authorized.access.to_file(named_request, &name, search.is_fallback());
                if access.is_none() || !is_servable_file_name(&name) {
                    last = None;
                    continue;
                }
                last = match named_request.view.find_file(&authorized.vault, &name) {
                    NameResolution::Found(file) => Some((file, name)),
                    NameResolution::NotFound => None,
                    NameResolution::Unknown => {
                        let others =
                            search.names().into_iter().filter(|name| is_servable_file_name(name));
                        return Ok(
                            authorized.lookup_paths([name].into_iter().chain(others).collect())
                        );
                    }
                }
            }
            Step::Serve(status) => {
                let (file, name) = last.ok_or_else(ServeError::nameless)?;
                // Clean URLs and rewrites reach a file by other paths.
                if let Some(lookup) = unlock(&mut authorized, &rules, &name)? {
                    return Ok(lookup);
                }
                let access = authorized.access.to_file(named_request, &name, search.is_fallback());
                let access = access.ok_or_else(ServeError::nameless)?;
                let overrides = header_overrides(
                    &rules,
                    &authorized.vault,
                    path.into(),
                    &name,
                    search.is_fallback(),
                );
                return authorized.into_resource(SelectedFile {
                    file,
                    access,
                    status,
                    overrides,
                    is_fallback: search.is_fallback(),
                    has_date: matches!(name.strip_prefix(&**path), Some("" | "index.html")),
                });
            }
            Step::Redirect { to, status } => {
                return authorized.redirect(&to, status, authorized.access.audience());
            }
            Step::Nothing => {
                let cause = rules.unsupported_rule(path, query);
                return Err(cause.map_or_else(ServeError::nameless, ServeError::unsupported_rule));
            }
        }
    }
}

/// Requires credentials if a `Basic-Auth` rule covers `path`. Returns a lookup if the API key's permissions are unknown.
fn unlock(
    authorized: &mut AuthorizedRequest<'_>,
    rules: &Rules,
    path: &str,
) -> Result<Option<ResolutionStep>, ServeError> {
    if !rules.is_locked(path) {
        return Ok(None);
    }
    let named = authorized.named_request;
    match authorize_locked_path(named, &authorized.vault, authorized.access)? {
        ControlFlow::Continue(access) => {
            authorized.access = access;
            Ok(None)
        }
        ControlFlow::Break(key) => {
            let query = FindNamesRequest { key_id: key.to_string(), ..named.base_lookup() };
            Ok(Some(ResolutionStep::Lookup(query)))
        }
    }
}

pub(super) fn content_ids(files: &RuleFiles) -> RuleFileIds {
    files.each_ref().map(|file| file.as_ref().map(|file| (file.content, file.encryption.is_some())))
}

/// Returns the names of the files that a path selects without a rule.
fn own_file_names(path: &str) -> Vec<String> {
    let mut names = candidate_names(path);
    if path.ends_with('/') {
        names.push(file_name_of_key(path).into_owned());
    }
    names.retain(|name| is_servable_file_name(name));
    names
}

fn is_servable_file_name(name: &str) -> bool {
    !name.is_empty()
        && name.len() <= MAX_FILE_NAME_BYTES
        && !has_empty_segment(name)
        && !RULE_FILE_NAMES.contains(&name)
}

/// Loads, parses and caches a website's rules.
///
/// # Errors
/// If a rule file cannot be fetched. A file that is not on Walrus counts as empty.
pub(super) async fn load_rules(
    edge: &Edge,
    request: &Request,
    files: &RuleFiles,
    keys: &RuleFileKeys,
    owner: OwnerKey,
) -> Result<Arc<Rules>, ServeError> {
    let mut bytes = [Vec::new(), Vec::new()];
    let mut is_complete = true;
    for ((file, key), bytes) in files.iter().zip(keys).zip(&mut bytes) {
        let Some(file) = file else { continue };
        match read_rule_file(edge, request, file, key.as_deref(), owner).await {
            Ok(read) => *bytes = read,
            // The file may appear shortly, so do not cache these rules.
            Err(error) if error.is_absence() => is_complete = false,
            Err(error) => return Err(error),
        }
    }
    let [redirects, headers] = &bytes;
    let rules = Arc::new(Rules::parse(redirects, headers));
    if is_complete {
        edge.sites.insert(content_ids(files), Arc::clone(&rules), keys);
    }
    Ok(rules)
}
