//! Resolution of named and signed URLs.

mod website;

use std::collections::BTreeSet;

use std::net::Ipv4Addr;

use url::{Position, Url};
use wcdn_proto::{
    RemovalTarget, Scope, VaultUrl,
    link::{LinkRefused, LinkSecret, LinkToken, SignedLink, SignedUrlRequest, SignedUrlScope},
    pb::admin::v1::VersionState,
    site::SIGNED_PATH_PREFIX,
};
use wcdn_site::{file_name_of_key, remove_dot_segments};
use wcdn_store::{
    s3::model::ObjectKey,
    vaults::model::{Vault, VaultAccessPolicy, VaultId},
};

use super::{
    NOT_FOUND_MESSAGE, ResolveError, Resolved, UrlResolver,
    address::{percent_decode_utf8, split_query},
};
use crate::{auth::Operation, refusal::Refusal, vaults::ops};

const INVALID_URL: &str = "is not a valid named or signed URL";

/// The decoded parts of a URL, as an edge reads them.
pub(crate) struct UrlParts {
    pub(crate) link: Option<String>,
    pub(crate) vault: String,
    pub(crate) name: String,
    pub(crate) query: Option<String>,
}

impl UrlResolver<'_> {
    /// Returns the vault that a URL names.
    pub(super) async fn vault_of_named(&mut self, url: &VaultUrl) -> Result<Vault, ResolveError> {
        self.find_vault(&UrlParts::parse(url).ok_or(INVALID_URL)?.vault).await
    }

    /// Resolves a URL on the domain of the vault `id`, as its named or signed URL.
    pub(super) async fn resolve_on_domain(
        &mut self,
        id: &str,
        url: &Url,
    ) -> Result<Resolved, ResolveError> {
        let parts = UrlParts::on_domain(id, url).ok_or(INVALID_URL)?;
        let resolved = self.resolve_parts(parts, false).await?;
        match resolved.vault.as_ref().is_some_and(|vault| vault.id.as_str() == id) {
            true => Ok(Resolved { is_by_host: true, ..resolved }),
            false => Err(NOT_FOUND_MESSAGE.into()),
        }
    }

    /// Returns the content of the file, or of the files of a signed folder URL. `with_pending` returns both the certified
    /// version and a pending overwrite.
    pub(super) async fn resolve_named(
        &mut self,
        url: &VaultUrl,
        with_pending: bool,
    ) -> Result<Resolved, ResolveError> {
        self.resolve_parts(UrlParts::parse(url).ok_or(INVALID_URL)?, with_pending).await
    }

    async fn resolve_parts(
        &mut self,
        parts: UrlParts,
        with_pending: bool,
    ) -> Result<Resolved, ResolveError> {
        let vault = self.find_vault(&parts.vault).await?;
        let covers = match &parts.link {
            Some(link) => Some(self.verify_signature(&vault, link, &parts.name).await?),
            None => None,
        };
        if covers.is_none() {
            self.check_may_see_ids(&vault)?;
        }
        let file_name = file_name_of_key(&parts.name);
        let is_folder = parts.name.is_empty() || parts.name.ends_with('/');
        let found = match vault.settings.is_site {
            true => self.resolve_site_content(&vault.id, &parts, covers).await?,
            // A signed folder URL selects all files of the folder, even if the folder's own key has a body.
            false if is_folder && matches!(covers, Some(SignedUrlScope::Folder(_))) => None,
            false => {
                self.find_file_content(&vault.id, &file_name, parts.requested_file_version())
                    .await?
            }
        };
        let mut contents: Vec<_> = match (found, covers) {
            (None, Some(SignedUrlScope::Folder(_))) if is_folder => {
                self.list_folder_content(&vault.id, &parts.name).await
            }
            (None, _) if is_folder && !vault.settings.is_site => {
                Err("is a folder; use the URL of a file, or purge by vault and prefix".into())
            }
            (found, _) => Ok(found.into_iter().collect()),
        }?;
        if with_pending
            && parts.requested_file_version().is_none()
            && let Ok(key) = ObjectKey::parse(&parts.name)
        {
            let store = &self.records.store;
            let current =
                store.in_time(store.find_object(&vault.id, &key)).await?.and_then(|it| it.content);
            let pending = current.filter(|it| it.version.stored.state != VersionState::Certified);
            contents.extend(pending.and_then(|it| it.version.removal_target()));
            contents.extend(
                store
                    .in_time(store.content_for_name(&vault.id, &file_name, None))
                    .await?
                    .map(|it| it.0),
            );
            let mut seen = BTreeSet::new();
            contents.retain(|it| seen.insert(it.id()));
        }
        Ok(Resolved { contents, vault: Some(vault), is_by_host: false, kept_path: None })
    }

    /// Checks the scope for a vault that is not public. An ID gives access to the bytes, and only a purge does not return it.
    pub(super) fn check_may_see_ids(&self, vault: &Vault) -> Result<(), Refusal> {
        match !self.is_purge() && vault.settings.access != VaultAccessPolicy::Public {
            true => self.caller.needs(Scope::FilesRead),
            false => Ok(()),
        }
    }

    pub(super) async fn find_vault(&mut self, name: &str) -> Result<Vault, ResolveError> {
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
        let fields = LinkToken::unverified(link).map(|token| token.link);
        match (SignedLink::new(link).and_then(|link| link.verify(name, any_use, secret)), fields) {
            (Ok(_) | Err(LinkRefused::Ended | LinkRefused::Network), Some(link)) => Ok(link.covers),
            _ => Err("was not signed for this vault and path; \
                      copy the whole URL, or use /cdn/n/VAULT/NAME"
                .into()),
        }
    }

    async fn find_file_content(
        &self,
        vault: &VaultId,
        name: &str,
        version: Option<u32>,
    ) -> Result<Option<RemovalTarget>, Refusal> {
        let store = &self.records.store;
        // Pins and preloads apply only to content on Walrus.
        if !matches!(self.operation(), Some(Operation::Pin | Operation::Unpin | Operation::Preload))
            && let Some((content, details)) =
                store.in_time(store.pending_for_name(vault, name)).await?
            && (version.is_none() || version == details.pending.map(|it| it.version))
        {
            return Ok(Some(content));
        }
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
    ) -> Result<Vec<RemovalTarget>, ResolveError> {
        let store = &self.records.store;
        let names = store.in_time(store.names_with_prefix(vault, prefix, self.budget + 2)).await;
        let (names, mut contents) = (names.map_err(Refusal::from)?, Vec::new());
        self.consume_file_budget(names.len().saturating_sub(1))?;
        for name in names {
            contents.extend(self.find_file_content(vault, &name, None).await?);
        }
        Ok(contents)
    }
}

impl UrlParts {
    fn parse(url: &VaultUrl) -> Option<Self> {
        Self::from_path(url.expose())
    }

    /// Parses a URL on the domain of the vault `id`.
    pub(crate) fn on_domain(id: &str, url: &Url) -> Option<Self> {
        let path = &url[Position::BeforePath..Position::AfterQuery];
        match path.starts_with(SIGNED_PATH_PREFIX) {
            true => Self::from_path(path),
            false => Self::from_path(&format!("/cdn/n/{id}{path}")),
        }
    }

    /// Parses a path with an optional query.
    pub(crate) fn from_path(text: &str) -> Option<Self> {
        let (path, query) = split_query(text);
        let (link, rest) = match path.strip_prefix(SIGNED_PATH_PREFIX) {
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
            name: remove_dot_segments(percent_decode_utf8(name)?.into()).into_owned(),
            query,
        })
    }

    /// Returns the version that the query selects. Edges ignore it in a signed URL.
    pub(crate) fn requested_file_version(&self) -> Option<u32> {
        let pairs = self.query.as_deref().filter(|_| self.link.is_none())?.split('&');
        let numbers = pairs.filter_map(|pair| pair.strip_prefix("version="));
        numbers.filter(|text| !text.starts_with('+')).find_map(|text| text.parse().ok())
    }
}
