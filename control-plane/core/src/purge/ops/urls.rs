//! Resolution of URLs to the content that they serve, for every call that takes content IDs.
//!
//! The host decides first, as on an edge (`hosts`, `by_host`). On any other host the path decides: a named or signed URL
//! is looked up (`named`), and the rest is left to the parser of IDs.

pub(crate) mod address;
mod by_host;
mod deploy;
pub(crate) mod hosts;
mod listed;
pub(crate) mod named;
mod split;
mod walrus_site;

use std::{
    borrow::Cow,
    collections::{BTreeSet, HashMap},
    sync::Arc,
};

use url::Url;
use wcdn_proto::{RemovalTarget, VaultUrl};
use wcdn_site::Rules;
use wcdn_store::{
    StoreError,
    vaults::model::{Vault, VaultId},
};

pub(crate) use self::deploy::KeptPaths;
pub use self::hosts::S3Addresses;
use self::{
    by_host::LoadedSite,
    hosts::{HostKind, Hosts},
};
use crate::{
    auth::{Caller, Operation},
    domains::{self, DomainManager},
    fleet::Nodes,
    records::Records,
    refusal::{Refusal, Violation},
    uploads::spool::Spool,
    walrus_sites::WalrusSites,
};

/// Maximum number of URLs in one request, counting each file of a folder URL as one.
const MAX_URLS: usize = 10_000;

/// Maximum number of unresolved URLs that an error lists.
const MAX_URLS_IN_ERROR: usize = 100;

/// Error text for a missing vault, a missing file and another tenant's file alike.
const NOT_FOUND_MESSAGE: &str =
    "matches no file that this API key can access; check the vault, the name and the version";

const AMBIGUOUS_MESSAGE: &str =
    "names both a host and a vault; start it with https://, or use the vault's ID";

/// The components that resolve URLs.
#[derive(Debug)]
pub struct UrlContext {
    pub records: Records,
    pub nodes: Arc<Nodes>,
    pub domains: DomainManager,
    pub walrus_sites: WalrusSites,
    pub s3: S3Addresses,
    pub spool: Spool,
}

/// What a URL serves.
pub(crate) struct Resolved {
    /// Never empty. A file that waits for its batch has only a CID.
    pub(crate) contents: Vec<RemovalTarget>,
    /// `None` for a Walrus Site.
    pub(crate) vault: Option<Vault>,
    pub(crate) is_by_host: bool,
    /// The path of a hashed file that a site serves from another deploy than the live one.
    kept_path: Option<String>,
}

/// The owners and the kept files of one request's URLs.
#[derive(Default)]
pub(crate) struct ReplacedUrls {
    pub(crate) owners: BTreeSet<String>,
    pub(crate) kept_files: KeptPaths,
}

/// The index of a URL in a request, and what it serves or the predicate of a sentence about its problem.
type UrlOutcome = (usize, Result<Resolved, Cow<'static, str>>);

/// Resolves the URLs of one request.
struct UrlResolver<'a> {
    context: &'a UrlContext,
    records: &'a Records,
    caller: &'a Caller,
    /// How many more files the request may resolve.
    budget: usize,
    /// Loaded for the first URL that has a host.
    hosts: Option<Hosts>,
    vaults: HashMap<String, Vault>,
    /// The rules of the website vault that was used last.
    rules: Option<(VaultId, Rules)>,
    /// The site that was used last, with its host name.
    last_site: Option<(String, LoadedSite)>,
    loaded_sites: usize,
    /// Loaded for the first URL that resolves.
    has_split_files: Option<bool>,
}

/// A URL that needs a lookup.
enum Target {
    Host(HostKind, Url),
    Named(VaultUrl),
    /// A named URL without a host, which the CLI sends for `VAULT/NAME`.
    Name(VaultUrl),
    /// A `VAULT/NAME` whose vault has the name of a site's host.
    Ambiguous,
}

/// Why a URL was not resolved.
enum ResolveError {
    /// A problem with this URL, as the predicate of a sentence about it.
    Url(Cow<'static, str>),
    /// A problem that ends the request.
    Request(Refusal),
}

impl UrlContext {
    /// Replaces each URL in `ids` with the ID of its content. The other files of a folder URL are appended.
    pub(crate) async fn replace_all(
        &self,
        caller: &Caller,
        ids: &mut Vec<String>,
    ) -> Result<ReplacedUrls, Refusal> {
        let mut replaced = ReplacedUrls::default();
        let mut violations = Vec::new();
        // Most purges have only IDs, and must not pay for the resolver's state.
        let may_be_url = |text: &String| text.contains(['/', '%', '.']);
        if !ids.iter().any(may_be_url) {
            return Ok(replaced);
        }
        *ids = Box::pin(UrlResolver::new(self, caller).split_lists(ids)).await?;
        for (n, outcome) in Box::pin(self.resolve(caller, ids)).await? {
            match outcome {
                Ok(Resolved { contents, vault, kept_path, .. }) => {
                    let mut contents = contents.iter().map(ToString::to_string);
                    ids[n] = contents.next().unwrap_or_default();
                    ids.extend(contents);
                    if let Some((vault, path)) = vault.as_ref().zip(kept_path) {
                        replaced.kept_files.entry(vault.id.clone()).or_default().push(path);
                    }
                    replaced.owners.extend(vault.map(|vault| vault.settings.owner));
                }
                Err(problem) => violations.push(violation(format!("ids[{n}]"), &ids[n], &problem)),
            }
        }
        // A later error message may quote them.
        for text in ids.iter_mut().filter(|text| may_be_url(text)) {
            *text = VaultUrl::redact(text).into_owned();
        }
        violations.truncate(MAX_URLS_IN_ERROR);
        if violations.is_empty() { Ok(replaced) } else { Err(Refusal::Invalid { violations }) }
    }

    /// Resolves the field `id` of a request for one blob. Returns the text to parse, and the lookup's result if there was one.
    pub(crate) async fn resolve_one(
        &self,
        caller: &Caller,
        text: &str,
    ) -> Result<(String, Option<Resolved>), Refusal> {
        let problem = match Box::pin(self.resolve(caller, &[text.to_owned()])).await?.pop() {
            None => return Ok((VaultUrl::redact(text).into_owned(), None)),
            Some((_, Ok(resolved))) => match &resolved.contents[..] {
                [content] => return Ok((content.to_string(), Some(resolved))),
                all => format!("covers {} files; add the name of one file to it", all.len()).into(),
            },
            Some((_, Err(problem))) => problem,
        };
        Err(Refusal::Invalid { violations: vec![violation("id".to_owned(), text, &problem)] })
    }

    /// Resolves those of `texts` that need a lookup, and returns their outcomes in order.
    pub(crate) async fn resolve(
        &self,
        caller: &Caller,
        texts: &[String],
    ) -> Result<Vec<UrlOutcome>, Refusal> {
        let (mut resolver, mut targets) = (UrlResolver::new(self, caller), Vec::new());
        for (n, text) in texts.iter().enumerate() {
            if let Some(target) = resolver.classify_listed(text).await? {
                resolver.consume_file_budget(1)?;
                targets.push((n, target));
            }
            tokio::task::coop::consume_budget().await;
        }
        // Only one site's manifest is in memory at a time.
        targets.sort_by_cached_key(|(_, target)| match target {
            Target::Host(_, url) => address::host(url).to_owned(),
            _ => String::new(),
        });
        let mut outcomes = Vec::new();
        for (n, target) in targets {
            outcomes.push(match resolver.resolve_listed(target, &texts[n]).await {
                Ok(resolved) => (n, Ok(resolved)),
                Err(ResolveError::Url(problem)) => (n, Err(problem)),
                Err(ResolveError::Request(refusal)) => return Err(refusal),
            });
            tokio::task::coop::consume_budget().await;
        }
        outcomes.sort_by_key(|(n, _)| *n);
        Ok(outcomes)
    }

    pub(crate) async fn load_hosts(&self, caller: &Caller) -> Result<Hosts, Refusal> {
        let Self { records, nodes, domains, s3, .. } = self;
        let list = domains::edges::list_hosts(records, domains, Default::default());
        let list = records.store.in_turn(caller.owner_key(), Box::pin(list)).await?;
        let edges = nodes.viewer_urls().into_iter().filter_map(|url| url.parse().ok());
        Ok(Hosts::new(list, edges.collect(), s3.clone()))
    }

    /// Returns the redirect rules of a website vault, unless they cannot be read.
    pub(crate) async fn website_rules(&self, caller: &Caller, vault: &VaultId) -> Option<Rules> {
        UrlResolver::new(self, caller).fetch_redirect_rules(vault).await.ok()
    }

    /// Returns the vault that serves a URL or a host name, even if the path has no file. Returns `None` for other text.
    pub(crate) async fn vault_of(
        &self,
        caller: &Caller,
        field: &str,
        text: &str,
    ) -> Result<Option<Vault>, Refusal> {
        let mut resolver = UrlResolver::new(self, caller);
        let found = match resolver.classify(text).await? {
            None | Some(Target::Ambiguous) => return Ok(None),
            Some(Target::Host(kind, url)) => resolver.vault_of_host(kind, &url).await,
            Some(Target::Named(url) | Target::Name(url)) => resolver.vault_of_named(&url).await,
        };
        found.map(Some).map_err(|error| match error {
            ResolveError::Url(problem) => {
                Refusal::Invalid { violations: vec![violation(field.to_owned(), text, &problem)] }
            }
            ResolveError::Request(refusal) => refusal,
        })
    }
}

/// Returns a URL as error messages quote it: shortened, and without its signature and fragment.
pub(crate) fn redacted(text: &str) -> String {
    VaultUrl::redact(text).chars().take_while(|c| *c != '#').take(200).collect()
}

fn violation(field: String, text: &str, problem: &str) -> Violation {
    Violation { field, problem: format!("is {:?}, which {problem}", redacted(text)) }
}

impl<'a> UrlResolver<'a> {
    fn new(context: &'a UrlContext, caller: &'a Caller) -> Self {
        let (hosts, vaults, rules, last_site, loaded_sites) = Default::default();
        let (records, budget) = (&context.records, MAX_URLS);
        Self {
            context,
            records,
            caller,
            budget,
            hosts,
            vaults,
            rules,
            last_site,
            loaded_sites,
            has_split_files: None,
        }
    }

    fn operation(&self) -> Option<Operation> {
        self.caller.grant.map(|grant| grant.operation)
    }

    /// Returns whether the request is a purge. The caller of a purge hook has no operation.
    fn is_purge(&self) -> bool {
        self.operation().is_none_or(|operation| operation == Operation::Purge)
    }

    /// Splits entries such as `URL,ID`, unless they are on a site, where a separator is part of the path.
    async fn split_lists(&mut self, texts: &[String]) -> Result<Vec<String>, Refusal> {
        const SEPARATORS: [char; 3] = [',', ';', '|'];
        let mut split = Vec::with_capacity(texts.len());
        for text in texts {
            let is_list = text.contains(SEPARATORS)
                && RemovalTarget::all_named(text).is_some_and(|all| all.len() > 1);
            match is_list && self.classify(text).await?.is_none() {
                true => split
                    .extend(text.split(SEPARATORS).filter(|it| !it.is_empty()).map(str::to_owned)),
                false => split.push(text.clone()),
            }
        }
        Ok(split)
    }

    /// Returns `None` for text that needs no lookup, such as an ID or an aggregator's URL.
    async fn classify(&mut self, text: &str) -> Result<Option<Target>, Refusal> {
        let named = || {
            VaultUrl::parse(text).map(if text.starts_with("/cdn/n/") {
                Target::Name
            } else {
                Target::Named
            })
        };
        // The CLI reads `example.com/page` as `VAULT/NAME`. It is a URL if no vault has that name.
        let unnamed = text.strip_prefix("/cdn/n/").and_then(address::percent_decode_utf8);
        let Some(url) = address::parse(unnamed.as_deref().unwrap_or(text)) else {
            return Ok(named());
        };
        let Some(kind) = self.hosts().await?.classify(&url) else {
            // Without s3.public_url, only its signature identifies an S3 URL.
            let is_presigned = url.query_pairs().any(|(name, _)| name == "X-Amz-Signature")
                && self.context.s3.public_url.is_none()
                && RemovalTarget::named(text).is_err();
            return Ok(named().or(is_presigned.then_some(Target::Host(HostKind::S3(None), url))));
        };
        if let Some((vault, _)) = unnamed.as_deref().and_then(|path| path.split_once('/')) {
            match self.find_vault(vault).await {
                // Any tenant can create such a vault, and must not choose what an operator acts on.
                Ok(_) if !self.caller.key.settings.is_bound() && kind != HostKind::Unused => {
                    return Ok(Some(Target::Ambiguous));
                }
                Ok(_) => return Ok(named()),
                Err(ResolveError::Url(_)) => {}
                Err(ResolveError::Request(refusal)) => return Err(refusal),
            }
        }
        Ok(Some(Target::Host(kind, url)))
    }

    async fn hosts(&mut self) -> Result<&Hosts, Refusal> {
        let hosts = match self.hosts.take() {
            Some(hosts) => hosts,
            None => self.context.load_hosts(self.caller).await?,
        };
        Ok(self.hosts.insert(hosts))
    }

    async fn resolve(&mut self, target: Target) -> Result<Resolved, ResolveError> {
        use Operation::{Block, Explain, ExplainUrl, ImportBlocks, Purge, Unblock};
        let is_takedown = matches!(self.operation(), Some(Block | Unblock | ImportBlocks));
        let mut resolved = match target {
            Target::Host(kind, url) => Box::pin(self.resolve_by_host(kind, url)).await?,
            Target::Named(url) => Box::pin(self.resolve_named(&url, false)).await?,
            Target::Name(url) => Box::pin(self.resolve_named(&url, is_takedown)).await?,
            Target::Ambiguous => return Err(AMBIGUOUS_MESSAGE.into()),
        };
        if resolved.contents.is_empty() {
            return Err(NOT_FOUND_MESSAGE.into());
        }
        // The log extends a block to the parts of every copy.
        if !is_takedown && self.operation() != Some(ExplainUrl) {
            Box::pin(self.expand_split_files(&mut resolved)).await?;
        }
        if !is_takedown && !matches!(self.operation(), Some(Explain | ExplainUrl | Purge)) {
            resolved.contents.retain(|content| content.cid().is_none());
        }
        match resolved.contents.is_empty() {
            true => {
                Err("waits for its batch, so it has no ID on Walrus yet; retry once it is stored"
                    .into())
            }
            false => Ok(resolved),
        }
    }

    fn consume_file_budget(&mut self, files: usize) -> Result<(), Refusal> {
        self.budget = self.budget.checked_sub(files).ok_or_else(|| {
            let problem = format!(
                "has URLs of more than {MAX_URLS} files; \
                 split the request, or purge by vault and prefix"
            );
            Refusal::invalid("ids", problem)
        })?;
        Ok(())
    }
}

impl From<StoreError> for ResolveError {
    fn from(error: StoreError) -> Self {
        Self::Request(error.into())
    }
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
