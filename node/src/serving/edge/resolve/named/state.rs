//! The data that one request has loaded to resolve a name, and the data that it still needs.

use std::{
    ops::{ControlFlow, Deref},
    sync::Arc,
};

use wcdn_daemon::fair::OwnerKey;
use wcdn_site::file_name_of_key;
use wcdn_types::pb::edge::v1::FindNamesRequest;

use crate::{
    edge::{
        api_key, authorize::vault::VaultRequest, context::Edge, error::ServeError,
        named_path::is_file_name, resolve::resolver::Resolution, site_rules::RuleFileIds,
    },
    hosting::{Manifest, ManifestError},
    names::{DecryptionKey, FileVersion, VaultSettings},
    passwords::PasswordCheck,
    site::{HEADERS, REDIRECTS, Rules},
};

/// Names of the rule files, which are parsed but never served.
pub(super) const RULE_FILE_NAMES: [&str; 2] = [REDIRECTS, HEADERS];

/// The versions of those files.
pub(super) type RuleFiles = [Option<Arc<FileVersion>>; 2];

/// The keys of the rule files that are encrypted.
pub(super) type RuleFileKeys = [Option<Arc<DecryptionKey>>; 2];

/// The result of routing a request with the cached data.
pub(super) enum ResolutionStep {
    Done(Resolution),
    /// Query a control plane first.
    Lookup(FindNamesRequest),
    /// Try to confirm a cached 404 with a control plane first.
    Recheck(FindNamesRequest),
    /// Load the website's rules first.
    LoadRules(RuleFiles, RuleFileKeys, OwnerKey),
    /// Load the manifest with this ID first.
    LoadManifest(String, OwnerKey),
    /// Wait for the check of the request's password first.
    CheckPassword(PasswordCheck),
}

/// A request for a name, and the data that it has loaded. The request keeps that data in case the caches evict it.
pub(super) struct NamedUrlRequest<'a> {
    pub(super) url: VaultRequest<'a>,
    pub(super) rules: Option<(RuleFileIds, Arc<Rules>)>,
    /// The results of manifest loads, by manifest ID.
    pub(super) manifests: Vec<(String, LoadedManifest)>,
}

impl<'a> Deref for NamedUrlRequest<'a> {
    type Target = VaultRequest<'a>;

    fn deref(&self) -> &Self::Target {
        &self.url
    }
}

impl<'a> NamedUrlRequest<'a> {
    pub(super) fn query_string(&self) -> Option<&'a str> {
        self.request.path_and_query().query()
    }

    pub(super) fn base_lookup(&self) -> FindNamesRequest {
        let vault = self.path.vault.as_ref().to_owned();
        FindNamesRequest { vault, ..FindNamesRequest::default() }
    }

    /// Builds a query for everything that most requests need from an unknown vault, which may be a website or require
    /// an API key.
    pub(super) fn initial_lookup(&self) -> FindNamesRequest {
        let mut paths = RULE_FILE_NAMES.map(str::to_owned).to_vec();
        let name = file_name_of_key(self.path.name());
        if is_file_name(&name) {
            paths.push(name.into_owned());
        }
        let key = api_key::known(self.edge, &self.request.headers);
        let key_id = key.map_or_else(String::new, |key| key.id.to_string());
        FindNamesRequest { paths, key_id, ..self.base_lookup() }
    }

    /// Returns the key of a file if it is encrypted, or `Break` with the query for that key.
    pub(super) fn content_key(
        &self,
        vault: &VaultSettings,
        file: &FileVersion,
        name: &str,
    ) -> Result<ControlFlow<FindNamesRequest, Option<Arc<DecryptionKey>>>, ServeError> {
        let Some(encryption) = &file.encryption else { return Ok(ControlFlow::Continue(None)) };
        if let Some(key) = self.view.find_content_key(encryption)? {
            return Ok(ControlFlow::Continue(Some(key)));
        }
        let name = file_name_of_key(name);
        // An overwrite destroys the key before its event arrives. The name's new target then prevents a 404.
        let path = (self.request.site.is_none() && is_file_name(&name)).then(|| name.into_owned());
        Ok(ControlFlow::Break(FindNamesRequest {
            vault: vault.id().to_owned(),
            paths: path.into_iter().collect(),
            content_keys: vec![encryption.key_id.clone()],
            ..FindNamesRequest::default()
        }))
    }

    /// Returns the rules parsed from these files, if they are loaded.
    pub(super) fn loaded_rules(&self, files: &RuleFileIds) -> Option<Arc<Rules>> {
        match &self.rules {
            Some((loaded_from, rules)) if loaded_from == files => Some(Arc::clone(rules)),
            _ => self.edge.sites.find(files),
        }
    }
}

/// Returns a manifest from the cache or from this request's own loads, or `None` if it must be loaded first.
pub(super) fn find_manifest(
    edge: &Edge,
    loaded: &[(String, LoadedManifest)],
    id: &str,
) -> Option<LoadedManifest> {
    let own = || loaded.iter().find(|(loaded_id, _)| loaded_id == id).map(|(_, it)| it.clone());
    edge.hosting.cached_manifest(id).map(Ok).or_else(own)
}

/// The result of loading a manifest.
pub(super) type LoadedManifest = Result<Arc<Manifest>, ManifestError>;
