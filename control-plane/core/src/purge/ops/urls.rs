//! Resolution of named and signed URLs to the content that they serve, for every call that takes content IDs.

mod site;
pub(super) mod walrus_site;

use std::{borrow::Cow, collections::HashMap, net::Ipv4Addr};

use percent_encoding::percent_decode_str;
use wcdn_proto::{
    ContentId, Scope, VaultUrl,
    link::{Link, LinkRefused, LinkSecret, SignedLink, SignedUrlRequest, SignedUrlScope},
    normalize_nfc,
};
use wcdn_site::Rules;
use wcdn_store::vaults::model::{Vault, VaultAccessPolicy, VaultId};

use crate::{
    auth::{Caller, Operation},
    fleet::Nodes,
    records::Records,
    refusal::{Refusal, Violation},
    vaults::ops,
};

/// Maximum number of URLs in one request, counting each file of a folder URL as one.
const MAX_URLS: usize = 10_000;

/// Maximum number of unresolved URLs that an error lists.
const MAX_URLS_IN_ERROR: usize = 100;

/// Error text for a missing vault, a missing file and another tenant's file alike.
const NOT_FOUND_MESSAGE: &str =
    "matches no file that this API key can access; check the vault, the name and the version";

/// Resolves the URLs of one request.
pub(crate) struct UrlResolver<'a> {
    records: &'a Records,
    nodes: &'a Nodes,
    caller: &'a Caller,
    /// How many more files the request may resolve.
    budget: usize,
    vaults: HashMap<String, Vault>,
    /// The rules of the website that was used last.
    rules: Option<(VaultId, Rules)>,
}

/// Why a URL was not resolved.
enum ResolveError {
    /// A problem with this URL, as the predicate of a sentence about it.
    Url(Cow<'static, str>),
    /// A problem that ends the request.
    Request(Refusal),
}

/// The decoded parts of a URL, as an edge reads them.
struct UrlParts {
    link: Option<String>,
    vault: String,
    name: String,
    query: Option<String>,
}

/// Replaces every named or signed URL in `ids` with a content ID. The other files of a folder URL are appended.
pub(crate) async fn resolve_all(
    records: &Records,
    nodes: &Nodes,
    caller: &Caller,
    ids: &mut Vec<String>,
) -> Result<(), Refusal> {
    let mut resolver = UrlResolver::new(records, nodes, caller);
    let (mut extra_ids, mut violations) = (Vec::new(), Vec::new());
    for (n, text) in ids.iter_mut().enumerate().filter(|(_, text)| text.contains(['/', '%'])) {
        let Some(url) = VaultUrl::parse(text) else {
            // An error message may quote it.
            *text = VaultUrl::redact(text).into_owned();
            continue;
        };
        match Box::pin(resolver.resolve(&url)).await? {
            Ok(contents) => {
                let mut contents = contents.iter().map(ToString::to_string);
                *text = contents.next().unwrap_or_default();
                extra_ids.extend(contents);
            }
            Err(problem) => violations.push(url_violation(format!("ids[{n}]"), &url, &problem)),
        }
        if violations.len() == MAX_URLS_IN_ERROR {
            break;
        }
    }
    ids.append(&mut extra_ids);
    if violations.is_empty() { Ok(()) } else { Err(Refusal::Invalid { violations }) }
}

/// Resolves the named or signed URL in a request whose field `id` identifies one blob.
pub(crate) async fn resolve_one(
    records: &Records,
    nodes: &Nodes,
    caller: &Caller,
    text: &str,
) -> Result<String, Refusal> {
    let Some(url) = VaultUrl::parse(text) else { return Ok(VaultUrl::redact(text).into_owned()) };
    let problem = match UrlResolver::new(records, nodes, caller).resolve(&url).await?.as_deref() {
        Ok([content]) => return Ok(content.to_string()),
        Ok(all) => format!("covers {} files; add the name of one file to it", all.len()),
        Err(problem) => problem.clone(),
    };
    Err(Refusal::Invalid { violations: vec![url_violation("id".to_owned(), &url, &problem)] })
}

/// Returns a URL as error messages quote it: shortened, and without its signature.
pub(crate) fn redacted_url(url: &VaultUrl) -> String {
    url.to_string().chars().take(200).collect()
}

fn url_violation(field: String, url: &VaultUrl, problem: &str) -> Violation {
    Violation { field, problem: format!("is {:?}, which {problem}", redacted_url(url)) }
}

impl<'a> UrlResolver<'a> {
    pub(crate) fn new(records: &'a Records, nodes: &'a Nodes, caller: &'a Caller) -> Self {
        Self { records, nodes, caller, budget: MAX_URLS, vaults: HashMap::new(), rules: None }
    }

    /// Returns the content behind a URL, which is never empty, or what is wrong with the URL.
    pub(crate) async fn resolve(
        &mut self,
        url: &VaultUrl,
    ) -> Result<Result<Vec<ContentId>, String>, Refusal> {
        self.consume_file_budget(1)?;
        match Box::pin(self.resolve_content_ids(url)).await {
            Ok(contents) if contents.is_empty() => Ok(Err(NOT_FOUND_MESSAGE.to_owned())),
            Ok(contents) => Ok(Ok(contents)),
            Err(ResolveError::Url(problem)) => Ok(Err(problem.into_owned())),
            Err(ResolveError::Request(refusal)) => Err(refusal),
        }
    }

    async fn resolve_content_ids(
        &mut self,
        url: &VaultUrl,
    ) -> Result<Vec<ContentId>, ResolveError> {
        let parts = UrlParts::parse(url).ok_or("is not a valid named or signed URL")?;
        let vault = self.find_vault(&parts.vault).await?;
        let covers = match &parts.link {
            Some(link) => Some(self.verify_signature(&vault, link, &parts.name).await?),
            None => None,
        };
        // A blob ID gives access to the bytes. Only a purge does not return it.
        let grant = self.caller.grant.as_ref();
        let returns_ids = grant.is_some_and(|grant| grant.operation != Operation::Purge);
        if returns_ids && covers.is_none() && vault.settings.access != VaultAccessPolicy::Public {
            self.caller.needs(Scope::FilesRead)?;
        }
        let found = match vault.settings.is_site {
            true => self.resolve_site_content(&vault.id, &parts, covers).await?,
            false => {
                self.find_file_content(&vault.id, &parts.name, parts.requested_file_version())
                    .await?
            }
        };
        let is_folder = parts.name.is_empty() || parts.name.ends_with('/');
        match (found, covers) {
            (None, Some(SignedUrlScope::Folder(_))) if is_folder => {
                self.list_folder_content(&vault.id, &parts.name).await
            }
            (None, _) if is_folder && !vault.settings.is_site => {
                Err("is a folder; use the URL of a file, or purge by vault and prefix".into())
            }
            (found, _) => Ok(found.into_iter().collect()),
        }
    }

    async fn find_vault(&mut self, name: &str) -> Result<Vault, ResolveError> {
        if let Some(vault) = self.vaults.get(name) {
            return Ok(vault.clone());
        }
        match ops::find(self.records, self.caller, name).await {
            Ok(vault) => Ok(self.vaults.entry(name.to_owned()).or_insert(vault).clone()),
            Err(Refusal::NoVault { .. }) => Err(NOT_FOUND_MESSAGE.into()),
            Err(refusal) => Err(refusal.into()),
        }
    }

    /// Checks that the URL was signed for this vault and path, and not for an earlier vault of the same name. An expired or revoked
    /// URL passes: the API key authorizes the request.
    async fn verify_signature(
        &self,
        vault: &Vault,
        link: &str,
        name: &str,
    ) -> Result<SignedUrlScope, ResolveError> {
        let store = &self.records.store;
        let pepper = store.in_time(store.pepper()).await.map_err(Refusal::from)?.of_edges();
        let secret = |key| Some(LinkSecret::new(pepper.as_bytes(), vault.id.as_str(), key));
        let any_use =
            SignedUrlRequest { now_s: 0, client: Ipv4Addr::UNSPECIFIED.into(), is_head: true };
        let fields = link.rsplit_once('~').and_then(|(fields, _)| fields.parse::<Link>().ok());
        match (SignedLink::new(link).and_then(|link| link.check(name, any_use, secret)), fields) {
            (Ok(_) | Err(LinkRefused::Ended | LinkRefused::Network), Some(link)) => Ok(link.covers),
            _ => Err("was not signed for this vault and path; copy the whole URL, or use /cdn/n/VAULT/NAME".into()),
        }
    }

    async fn find_file_content(
        &self,
        vault: &VaultId,
        name: &str,
        version: Option<u32>,
    ) -> Result<Option<ContentId>, Refusal> {
        let store = &self.records.store;
        Ok(store
            .in_time(store.content_for_name(vault, name, version))
            .await?
            .map(|(content, _)| content))
    }

    /// Returns the content of every file that a signed folder URL gives access to.
    async fn list_folder_content(
        &mut self,
        vault: &VaultId,
        prefix: &str,
    ) -> Result<Vec<ContentId>, ResolveError> {
        let store = &self.records.store;
        let names = store.in_time(store.names_with_prefix(vault, prefix, self.budget + 2)).await;
        let (names, mut contents) = (names.map_err(Refusal::from)?, Vec::new());
        self.consume_file_budget(names.len().saturating_sub(1))?;
        for name in names {
            contents.extend(self.find_file_content(vault, &name, None).await?);
        }
        Ok(contents)
    }

    fn consume_file_budget(&mut self, files: usize) -> Result<(), Refusal> {
        self.budget = self.budget.checked_sub(files).ok_or_else(|| {
            let problem = format!(
                "has URLs of more than {MAX_URLS} files; split the request, or purge by vault and prefix"
            );
            Refusal::invalid("ids", problem)
        })?;
        Ok(())
    }
}

impl UrlParts {
    fn parse(url: &VaultUrl) -> Option<Self> {
        let (path, query) = split_query(url.expose());
        let (link, rest) = match path.strip_prefix("/cdn/l/") {
            Some(rest) => rest.split_once('/').map(|(link, rest)| (Some(link), rest))?,
            None => (None, path.strip_prefix("/cdn/n/")?),
        };
        let (vault, name) = rest.split_once('/').unwrap_or((rest, ""));
        let link = match link {
            Some(link) => Some(percent_decode_utf8(link)?),
            None => None,
        };
        Some(Self {
            link,
            vault: percent_decode_utf8(vault)?,
            name: percent_decode_utf8(name)?,
            query,
        })
    }

    /// Returns the version that the query selects. Edges ignore it in a signed URL.
    fn requested_file_version(&self) -> Option<u32> {
        let pairs = self.query.as_deref().filter(|_| self.link.is_none())?.split('&');
        let numbers = pairs.filter_map(|pair| pair.strip_prefix("version="));
        numbers.filter(|text| !text.starts_with('+')).find_map(|text| text.parse().ok())
    }
}

fn split_query(url: &str) -> (&str, Option<String>) {
    url.split_once('?').map_or((url, None), |(path, query)| (path, Some(query.to_owned())))
}

fn percent_decode_utf8(text: &str) -> Option<String> {
    Some(normalize_nfc(&percent_decode_str(text).decode_utf8().ok()?).into_owned())
}

impl From<Refusal> for ResolveError {
    fn from(refusal: Refusal) -> Self {
        Self::Request(refusal)
    }
}

impl From<&'static str> for ResolveError {
    fn from(problem: &'static str) -> Self {
        Self::Url(problem.into())
    }
}
