//! Named, signed and S3 URLs.

use url::Url;
use wcdn_proto::link::LinkToken;
use wcdn_site::{PathResolution, RequestUrl, candidate_names, file_name_of_key};
use wcdn_store::{
    files::model::{File, FileName},
    vaults::{
        VaultQuery,
        model::{Vault, VaultAccessPolicy, VaultId, VaultScope},
    },
};

use super::{
    Explainer, MAX_CANDIDATES, file, image, near_miss, page,
    report::Report,
    shell::{last_argument, quote},
};
use crate::{
    purge::ops::urls::{address, hosts::HostKind, named::UrlParts},
    refusal::Refusal,
};

/// Maximum number of a vault's files that are searched for near misses.
const MAX_FILE_CANDIDATES: usize = 10_000;

impl Explainer<'_> {
    /// Returns a vault by ID or name, if the caller can access it.
    pub(super) async fn find_vault(&self, name: &str) -> Result<Option<Vault>, Refusal> {
        // PostgreSQL rejects NUL in text.
        if name.contains('\0') {
            return Ok(None);
        }
        let vault = self.store.in_time(self.store.vault(name)).await?;
        Ok(vault.filter(|vault| self.scope.includes(vault)))
    }

    /// Returns the vault whose domain is the URL's host, if the caller can access it.
    pub(super) async fn find_vault_of_host(&self, url: &Url) -> Result<Option<Vault>, Refusal> {
        match self.hosts.classify(url) {
            Some(HostKind::Vault(id)) => self.find_vault(&id).await,
            _ => Ok(None),
        }
    }

    pub(super) async fn explain_on_domain(
        &self,
        report: &mut Report,
        vault: &Vault,
    ) -> Result<(), Refusal> {
        report.is_on_vault_domain = true;
        report.response.vault.clone_from(&vault.name);
        let Some(parts) = UrlParts::on_domain(vault.id.as_str(), &report.url) else {
            self.route_by_host(report).await;
            report.cause_from_edge("INVALID_PATH");
            return Ok(());
        };
        if self.find_vault(&parts.vault).await?.is_none_or(|named| named.id != vault.id) {
            let text = format!(
                "The signed URL names the vault {:?}, but this domain serves only the vault {:?}.",
                parts.vault, vault.name
            );
            report.cause("VAULT_NOT_FOUND", text);
            suggest_file(report, "Use the domain's vault", vault, &parts.name);
            return Ok(());
        }
        self.explain_named(report, &parts).await
    }

    pub(super) async fn explain_named(
        &self,
        report: &mut Report,
        parts: &UrlParts,
    ) -> Result<(), Refusal> {
        let Some(vault) = self.find_vault(&parts.vault).await? else {
            if self.is_operator() {
                self.route_by_path(report, String::new()).await;
            }
            return Box::pin(self.explain_unknown_vault(report, parts)).await;
        };
        report.response.vault.clone_from(&vault.name);
        let token = parts.link.as_deref().and_then(LinkToken::unverified);
        if token.as_ref().is_some_and(|token| token.image.is_some()) {
            report
                .note("The signed URL fixes its image options, so those in the query are ignored.");
        }
        let network = token.and_then(|token| token.link.network);
        if let Some(network) = network {
            report.note(format!("The signed URL is valid only for viewers in {network}."));
        }
        let client = network.map(|network| network.addr().to_string()).unwrap_or_default();
        self.route_by_path(report, client).await;
        if report.routed.code == "INVALID_IDENTIFIER" {
            report.cause_from_edge("INVALID_PATH");
        }
        image::explain(report, &vault);
        self.explain_limits(report, &vault).await?;
        self.explain_content_policy(report).await;
        report.note_referrers(&vault.settings.delivery.allowed_referrers);
        let is_locked = vault.settings.is_site
            && vault.settings.access == VaultAccessPolicy::Public
            && parts.link.is_none()
            && report.routed.code == "ACCESS_DENIED";
        if is_locked {
            report.cause_from_edge("BASIC_AUTH_RULE");
        }
        let is_denied = !is_locked && explain_access(report, parts);
        let found = match vault.settings.is_site {
            true => Box::pin(self.find_website_file(report, &vault, parts)).await?,
            false => self.find_file(&vault, &file_name_of_key(&parts.name)).await?,
        };
        if report.redirect_target().is_some() {
            return Ok(());
        }
        let Some(found) = found else {
            return Box::pin(self.explain_unknown_file(report, &vault, &parts.name)).await;
        };
        self.explain_version(report, &vault, &found, parts.requested_file_version()).await?;
        if is_locked {
            suggest_signed_url(report, "Share the file", &vault_path(&vault, found.name.as_str()));
        } else if is_denied {
            suggest_file(report, "Share the file", &vault, found.name.as_str());
        }
        Ok(())
    }

    /// Explains the object of an S3 URL. The status depends on the request's signature, so it stays unknown.
    pub(super) async fn explain_s3(
        &self,
        report: &mut Report,
        bucket: Option<String>,
    ) -> Result<(), Refusal> {
        let text = "The S3 API serves this URL, not an edge. The body of its response gives the cause of an error.";
        report.cause("S3_URL", text);
        let path = address::decoded_path(&report.url).unwrap_or_default();
        let (bucket, key) = match &bucket {
            Some(bucket) => (bucket.as_str(), path.as_str()),
            None => path.split_once('/').unwrap_or((&path, "")),
        };
        let id = VaultId::from_bucket_alias(bucket);
        let name = id.as_ref().map_or(bucket, VaultId::as_str);
        let Some(vault) = self.find_vault(name).await? else {
            report.note(format!("This API key can access no vault named {bucket:?}."));
            return Ok(());
        };
        report.response.vault.clone_from(&vault.name);
        match self.find_file(&vault, &file_name_of_key(key)).await? {
            Some(found) => self.explain_version(report, &vault, &found, None).await?,
            None => report.note(format!("The vault has no file named {key:?}.")),
        }
        Ok(())
    }

    async fn explain_version(
        &self,
        report: &mut Report,
        vault: &Vault,
        found: &File,
        requested: Option<u32>,
    ) -> Result<(), Refusal> {
        let current = found.current.number;
        let number = requested.unwrap_or(current);
        report.response.file = found.name.as_str().to_owned();
        let Some(version) = self.find_version(found, number).await? else {
            let text = format!("The file has no version {number}. Version {current} is current.");
            report.cause("VERSION_NOT_FOUND", text);
            suggest_file(report, "Use the current version", vault, found.name.as_str());
            report
                .suggest_command("List its versions", format!("wcdn files versions {}", found.id));
            return Ok(());
        };
        let is_selected = report.routed.file == found.id.as_str();
        report.response.version = if is_selected { report.routed.version } else { number };
        file::explain_state(report, found, &version);
        if number != current
            && vault.settings.delivery.hides_old_versions
            && report.routed.code == "NAME_NOT_FOUND"
        {
            report.cause("VERSION_HIDDEN", "The vault serves old versions only to API keys.");
            suggest_file(report, "Use the current version", vault, found.name.as_str());
        }
        Ok(())
    }

    /// Returns the file that a path in a website vault means, other than a 404 page, and records the rule that applies.
    async fn find_website_file(
        &self,
        report: &mut Report,
        vault: &Vault,
        parts: &UrlParts,
    ) -> Result<Option<File>, Refusal> {
        let rules = Box::pin(self.urls.website_rules(self.caller, &vault.id)).await;
        if rules.is_none() {
            report.note("The _redirects file could not be read, so a rule may be the cause.");
        }
        let rules = rules.unwrap_or_default();
        let url = RequestUrl::from(&parts.name);
        let query = parts.query.as_deref();
        let rule = rules.matching_rule(url, query);
        if report.redirect_target().is_some() {
            let is_forced = page::record_redirect(report, rule, b"");
            for name in candidate_names(&parts.name) {
                if is_forced
                    && self.find_file(vault, &name).await?.is_some_and(|it| it.trashed_at_ms == 0)
                {
                    report.shadowed_file = Some(name);
                    break;
                }
            }
            return Ok(None);
        }
        let mut own_names = candidate_names(&parts.name);
        own_names.push(file_name_of_key(&parts.name).into_owned());
        let targets = rule.as_ref().map(|rule| candidate_names(&rule.target)).unwrap_or_default();
        let mut names = PathResolution::new(&rules, url, query).with_folder_objects().names();
        names.retain(|name| own_names.contains(name) || targets.contains(name));
        let mut found = None;
        for name in names {
            let candidate = self.find_file(vault, &name).await?;
            // The edge skips a trashed file, which matters only if no other file is served.
            found = candidate.filter(|it| it.trashed_at_ms == 0 || !report.is_served());
            if found.is_some() {
                break;
            }
        }
        let name = found.as_ref().map(|file| file.name.as_str().to_owned());
        let is_own = name.is_some_and(|name| own_names.contains(&name));
        if let Some(rule) = rule.filter(|rule| rule.is_forced || !is_own) {
            page::explain_rewrite(report, &rule, b"", found.is_some(), None);
        }
        Ok(found)
    }

    async fn explain_unknown_file(
        &self,
        report: &mut Report,
        vault: &Vault,
        name: &str,
    ) -> Result<(), Refusal> {
        report.cause("FILE_NOT_FOUND", format!("The vault has no file named {name:?}."));
        // In a large vault, only the file's folder is searched.
        let is_large = vault.files > MAX_FILE_CANDIDATES as u64;
        let folder = name.rsplit_once('/').filter(|_| is_large).map_or("", |(folder, _)| folder);
        let store = self.store;
        let read = store.in_time(store.names_with_prefix(&vault.id, folder, MAX_FILE_CANDIDATES));
        let names = store.in_turn(self.caller.owner_key(), read).await?;
        if !vault.settings.is_site && candidate_names(name).iter().any(|it| names.contains(it)) {
            report.suggest_command(
                "Serve the vault as a website, with index pages and URLs without .html",
                format!("wcdn vaults update --website --wait {}", last_argument(&vault.name)),
            );
        }
        for similar in near_miss::closest(name, names, String::as_str) {
            suggest_file(report, &near_miss::describe(name, &similar), vault, &similar);
        }
        if FileName::parse(name).is_ok() {
            file::suggest_upload(report, &vault.name, name);
        }
        let command = format!("wcdn files list --vault={}", quote(&vault.name));
        report.suggest_command("List the vault's files", command);
        Ok(())
    }

    async fn explain_unknown_vault(
        &self,
        report: &mut Report,
        parts: &UrlParts,
    ) -> Result<(), Refusal> {
        let name = &parts.vault;
        if self.explain_former_vault(report, parts).await? {
            return Ok(());
        }
        report
            .cause("VAULT_NOT_FOUND", format!("This API key can access no vault named {name:?}."));
        let query = VaultQuery {
            scope: self.scope.clone(),
            text: String::new(),
            owner: String::new(),
            tag: String::new(),
            exclude_sites: true,
        };
        let read = self.store.in_time(self.store.list_vaults(&query, "", MAX_CANDIDATES));
        let vaults = self.store.in_turn(self.caller.owner_key(), read).await?;
        for vault in near_miss::closest(name, vaults, |vault| vault.name.as_str()) {
            suggest_file(report, &near_miss::describe(name, &vault.name), &vault, &parts.name);
        }
        report.suggest_command("List the vaults", "wcdn vaults list");
        Ok(())
    }

    /// Explains the name of a vault that was renamed or deleted. Returns false if the caller had no such vault.
    async fn explain_former_vault(
        &self,
        report: &mut Report,
        parts: &UrlParts,
    ) -> Result<bool, Refusal> {
        let store = self.store;
        let name = parts.vault.as_str();
        if name.contains('\0') {
            return Ok(false);
        }
        let Some((id, owner)) = store.in_time(store.former_vault(name)).await? else {
            return Ok(false);
        };
        if let Some(vault) = self.find_vault(&id).await? {
            report.cause("VAULT_RENAMED", format!("The vault was renamed to {:?}.", vault.name));
            suggest_file(report, "Use the new name", &vault, &parts.name);
            let command = format!("wcdn vaults update --name={} --wait {id}", quote(name));
            report.suggest_command("Or restore the old name", command);
            return Ok(true);
        }
        if matches!(&self.scope, VaultScope::Only { owners, .. } if !owners.contains(&owner)) {
            return Ok(false);
        }
        report.cause("VAULT_DELETED", "The vault was deleted, and its files cannot be restored.");
        let command =
            format!("wcdn vaults create --tenant={} {}", quote(&owner), last_argument(name));
        let text = "First create the vault again; add --access public if it was public";
        report.suggest_command(text, command);
        file::suggest_upload(report, name, &parts.name);
        Ok(true)
    }
}

/// Suggests a file's named URL, or the command that signs one if the vault is not public.
pub(super) fn suggest_file(report: &mut Report, text: &str, vault: &Vault, name: &str) {
    let path = vault_path(vault, name);
    if vault.settings.access == VaultAccessPolicy::Public {
        let url = match report.is_on_vault_domain {
            true => report.with_path(name),
            false => report.with_path(&format!("cdn/n/{path}")),
        };
        report.suggest_url(text, url);
    } else {
        suggest_signed_url(report, text, &path);
    }
}

fn suggest_signed_url(report: &mut Report, text: &str, path: &str) {
    let command = format!("wcdn links create {}", last_argument(path));
    let text = format!(
        "{text}. This command prints a new signed URL, valid for 1 hour unless you add --expires DURATION"
    );
    report.suggest_command(text, command);
}

/// Returns `VAULT/NAME`.
fn vault_path(vault: &Vault, name: &str) -> String {
    let segment = if vault.name.contains('/') { vault.id.as_str() } else { vault.name.as_str() };
    format!("{segment}/{name}")
}

/// Explains why the edge denied access, and returns whether it did.
fn explain_access(report: &mut Report, parts: &UrlParts) -> bool {
    let is_denied = ["ACCESS_DENIED", "UNAUTHENTICATED"].contains(&report.routed.code.as_str());
    if is_denied {
        let is_signed = parts.link.is_some();
        report.cause_from_edge(if is_signed { "SIGNED_URL_REJECTED" } else { "VAULT_NOT_PUBLIC" });
    }
    is_denied
}
