//! Website vaults: selects the file for a path using the vault's `_redirects` and `_headers` rules.

use std::{ops::ControlFlow, sync::Arc};

use http::StatusCode;
use wcdn_daemon::fair::OwnerKey;
use wcdn_types::ContentId;

use super::{AuthorizedRequest, ResolutionStep, overrides::with_content_encoding};
use crate::{
    cache::fill::{Obtained, Ready, Want},
    clients::Account,
    edge::{
        cache_key::blob_key,
        context::Edge,
        error::ServeError,
        named_headers::HeaderOverrides,
        named_path::has_empty_segment,
        read::{encrypted::EncryptedFile, source::ReadRequest},
        request::Request,
        selection::ByteSelection,
        site_rules::RuleFileIds,
    },
    entry::Entry,
    names::{DecryptionKey, FileVersion, NameResolution, VaultSettings},
    pending::PendingError,
    quilt,
    site::{HEADERS, MAX_FILE, PathResolution, REDIRECTS, RequestUrl, Rules, Step},
};

/// Names of the rule files, which are parsed but never served.
pub(super) const RULE_FILE_NAMES: [&str; 2] = [REDIRECTS, HEADERS];

/// The versions of those files.
pub(super) type RuleFiles = [Option<Arc<FileVersion>>; 2];

/// The keys of the rule files that are encrypted.
pub(super) type RuleFileKeys = [Option<Arc<DecryptionKey>>; 2];

/// Maximum length of a file name in bytes.
const MAX_FILE_NAME_BYTES: usize = 1_024;

/// Routes a request to a website vault.
pub(super) fn route_site_request(
    authorized: AuthorizedRequest<'_>,
) -> Result<ResolutionStep, ServeError> {
    let (named_request, query) =
        (authorized.named_request, authorized.named_request.query_string());
    let Some(path) = &named_request.path.name else {
        // Relative links resolve correctly only after a trailing slash.
        let query = query.map_or_else(String::new, |query| format!("?{query}"));
        return authorized.redirect(&format!("/{query}"), StatusCode::TEMPORARY_REDIRECT);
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
    let mut search = PathResolution::new(&rules, path, query);
    let mut last: Option<(Arc<FileVersion>, String)> = None;
    loop {
        match search.next(last.is_some()) {
            Step::Look(name)
                if !is_servable_file_name(&name)
                    || !authorized.may_serve(&name, search.is_fallback()) =>
            {
                last = None
            }
            Step::Look(name) => {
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
                let overrides = header_overrides(
                    &rules,
                    &authorized.vault,
                    path.into(),
                    &name,
                    search.is_fallback(),
                );
                return authorized.serve(file, status, overrides, search.is_fallback());
            }
            Step::Redirect { to, status } => return authorized.redirect(&to, status),
            Step::Nothing => return Err(ServeError::nameless()),
        }
    }
}

/// Returns the headers that the rules set when the file `name` is served for `path`.
pub(super) fn header_overrides(
    rules: &Rules,
    vault: &VaultSettings,
    path: RequestUrl<'_>,
    name: &str,
    is_fallback: bool,
) -> Option<Box<HeaderOverrides>> {
    let overrides = HeaderOverrides::for_path(rules, path);
    let overrides = with_content_encoding(overrides, rules, path, name, is_fallback)?;
    Some(if is_fallback { overrides.for_fallback_page(vault) } else { overrides })
}

pub(super) fn content_ids(files: &RuleFiles) -> RuleFileIds {
    files.each_ref().map(|file| file.as_ref().map(|file| (file.content, file.encryption.is_some())))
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
    let (mut bytes, mut is_complete) = ([Vec::new(), Vec::new()], true);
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

/// Reads a rule file. It counts as empty if it is too large or compressed.
async fn read_rule_file(
    edge: &Edge,
    request: &Request,
    file: &FileVersion,
    key: Option<&DecryptionKey>,
    owner: OwnerKey,
) -> Result<Vec<u8>, ServeError> {
    if let Some(key) = key {
        let encrypted = EncryptedFile {
            request: &ReadRequest::new(edge, request, ByteSelection::of(request, || true)),
            file,
            key,
            owner,
        };
        if encrypted.size() > MAX_FILE as u64 {
            return Ok(Vec::new());
        }
        return encrypted.read(encrypted.size()).await?.ok_or_else(ServeError::pending_unavailable);
    }
    let fetched = match edge.pending.reader(file, owner).filter(|_| file.pending.is_some()) {
        Some(reader) => reader.chunk(0).await.map(|(entry, _)| Some(entry)).map_err(|error| {
            if error == PendingError::Gone {
                file.mark_gone();
            }
            ServeError::pending_unavailable()
        }),
        None => fetch_rule_entry(edge, request.account(), file.content).await,
    };
    let entry = fetched?.filter(|entry| is_readable_rule_file(entry));
    Ok(entry.map_or_else(Vec::new, |entry| entry.slices().concat()))
}

/// Returns a rule file for a control plane: empty if this edge would ignore it, and `None` if it cannot be fetched.
pub(crate) async fn fetch_rule_file(edge: &Edge, content: ContentId) -> Option<Vec<u8>> {
    if edge.log.is_blocked(&content) {
        return Some(Vec::new());
    }
    match fetch_rule_entry(edge, &edge.viewers.clients.own_account(), content).await {
        Ok(Some(entry)) if is_readable_rule_file(&entry) => Some(entry.slices().concat()),
        Ok(_) => Some(Vec::new()),
        Err(error) => error.is_absence().then(Vec::new),
    }
}

/// Fetches a rule file. Returns `None`, without waiting for the whole body, if it exceeds the size limit.
async fn fetch_rule_entry(
    edge: &Edge,
    account: &Account,
    content: ContentId,
) -> Result<Option<Arc<Entry>>, ServeError> {
    let timeout = edge.patience;
    let key = match content {
        ContentId::Blob(id) => blob_key(id),
        ContentId::Patch(id) => {
            return Ok(match edge.quilts.patch(id, account, timeout).await? {
                quilt::File::Entry(entry) => Some(entry),
                quilt::File::Large(_) => None,
            });
        }
    };
    let obtained = edge.fills.obtain(key, None, account, Want::Beginning, timeout).await;
    let mut reader = match obtained.map_err(|error| ServeError::from(&*error))? {
        Obtained::Hit(entry) | Obtained::Filled { ready: Ready::Entry(entry, _), .. } => {
            return Ok(Some(entry));
        }
        Obtained::Filled { ready: Ready::Streaming(head), reader, .. }
            if head.total <= MAX_FILE as u64 =>
        {
            reader
        }
        Obtained::Filled { .. } => return Ok(None),
    };
    match reader.entry(timeout).await.map_err(|error| ServeError::from(&*error))? {
        Ready::Entry(entry, _) => Ok(Some(entry)),
        Ready::Streaming(_) | Ready::Large { .. } => Ok(None),
    }
}

fn is_readable_rule_file(entry: &Entry) -> bool {
    let is_compressed = entry.owner_headers().is_some_and(|headers| headers.is_compressed());
    entry.record().length <= MAX_FILE as u64 && !is_compressed
}
