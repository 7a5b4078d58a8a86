//! Resolution of URLs on the host of a site, a preview or a custom domain.

use std::collections::{BTreeMap, HashMap};

use url::Url;
use wcdn_proto::{ContentId, RemovalTarget, pb::edge::v1::SiteRoute};
use wcdn_site::{
    RequestUrl, Rules,
    deploy::{self, Selection},
    fingerprint::HashedNames,
    merge_slashes, remove_dot_segments,
};
use wcdn_store::{
    Store, StoreError,
    sites::{kept::PurgedFiles, manifests::Manifest},
    vaults::model::{Vault, VaultId},
};

use super::address::{self, MAX_REDIRECTS, TOO_MANY_REDIRECTS};

/// The paths that sites serve from other deploys than the live one, by the site's vault.
pub(crate) type KeptPaths = BTreeMap<VaultId, Vec<String>>;

/// The files and rules that one host serves.
pub(super) struct DeployFiles {
    rules: Rules,
    route: SiteRoute,
    files: HashMap<String, RemovalTarget>,
    hashed: HashedNames,
    /// The hashed files of recent deploys.
    fallback: HashMap<String, RemovalTarget>,
}

/// The file that a URL serves.
pub(super) struct FoundFile {
    pub(super) content: RemovalTarget,
    /// The file's path, if another deploy than the live one supplies it.
    pub(super) kept_path: Option<String>,
}

impl DeployFiles {
    pub(super) async fn load(
        store: &Store,
        vault: &Vault,
        route: &SiteRoute,
        purged: PurgedFiles,
    ) -> Result<Self, StoreError> {
        let load =
            |id| store.in_turn(vault.owner_key(), store.in_time(store.manifest_with(id, purged)));
        let manifest = load(&route.manifest).await?.unwrap_or_default();
        let fallback = load(&route.fallback_manifest).await?.unwrap_or_default();
        let rules = Rules::parse_for_site(&manifest.redirects, b"");
        Ok(Self {
            rules,
            route: route.clone(),
            hashed: HashedNames::new(manifest.files.iter().map(|file| file.path.as_str())),
            files: by_path(manifest),
            fallback: by_path(fallback),
        })
    }

    /// Returns the content that a viewer gets after rewrites and redirects, or what is wrong with the URL. An error page does not
    /// count: a takedown of a missing page must not block the site's `404.html`.
    pub(super) fn find_content(&self, mut url: Url) -> Result<FoundFile, &'static str> {
        let find = |name: &str| self.files.get(name).cloned();
        // The primary domain serves the same deploy.
        if !self.route.redirect_host.is_empty() {
            url.set_host(Some(&self.route.redirect_host))
                .map_err(|_| address::REDIRECTS_ELSEWHERE)?;
        }
        for _ in 0..=MAX_REDIRECTS {
            let (path, query) = (
                merge_slashes(remove_dot_segments(address::decoded_path(&url)?.into()))
                    .into_owned(),
                url.query(),
            );
            let is_https = self.route.force_https || url.scheme() == "https";
            let requested = RequestUrl {
                path: &path,
                raw_path: url.path(),
                host: address::host(&url),
                is_https,
            };
            if let Some(content) = self.fallback.get(&path)
                && deploy::may_be_kept(&self.rules, requested, query, find)
            {
                return Ok(FoundFile { content: content.clone(), kept_path: Some(path) });
            }
            match deploy::select_on_site(&self.rules, &self.hashed, requested, query, find) {
                Selection::File { file, status, name, .. }
                    if status.is_success() || name.as_ref() == Some(&path) =>
                {
                    return Ok(FoundFile { content: file, kept_path: None });
                }
                Selection::File { .. } => {
                    return Err("serves the site's error page, and no file of its own");
                }
                Selection::NotFound => return Err("matches no file of this site"),
                Selection::Redirect { to, .. } => url = address::follow(&url, &to)?,
            }
        }
        Err(TOO_MANY_REDIRECTS)
    }
}

fn by_path(manifest: Manifest) -> HashMap<String, RemovalTarget> {
    let files = manifest.files.into_iter();
    let target = |id| manifest.pending.get(&id).cloned().unwrap_or(id.into());
    files
        .filter_map(|it| Some((it.path, target(ContentId::try_from(&it.file?.content[..]).ok()?))))
        .collect()
}
