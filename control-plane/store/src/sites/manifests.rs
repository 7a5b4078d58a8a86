//! The manifests that edges load, and their IDs.

use std::collections::BTreeMap;

use sqlx::AnyConnection;
use wcdn_daemon::fair::OwnerKey;
use wcdn_proto::{
    ContentId, RemovalTarget,
    pb::{
        edge::v1::{DeployHeaders, GetManifestResponse, ManifestFile, NamedVault, SiteRoute},
        event::v1::FileDetails,
    },
};

use super::{
    content::{from_deploy_content, select_served},
    kept::{KeptFiles, PurgedFiles},
    model::{MAX_DEPLOY_PARTS, Site},
    routes::{FALLBACK_SUFFIX, route, settings},
};
use crate::{
    Store, StoreError,
    db::{row::from_row, states::with_states},
    files::served::{
        ServedParts, ServedRow, is_readable_from_spool, is_served_by_id, served_columns,
    },
};

/// Maximum number of other deploys whose hashed files a site serves.
pub(super) const MAX_FALLBACK_DEPLOYS: i64 = 10;

/// The files and rules of a deploy, or the hashed files that other deploys add to it.
#[derive(Debug, Default)]
pub struct Manifest {
    pub redirects: Vec<u8>,
    pub headers: Vec<u8>,
    pub files: Vec<ManifestFile>,
    /// The header rules of the deploys that supply the files of a fallback manifest.
    pub deploy_headers: Vec<DeployHeaders>,
    /// The blob ID or CID of each pending or split file, by its ID in `files`.
    pub pending: BTreeMap<ContentId, RemovalTarget>,
    /// The value of `revision!` in the snapshot from which the manifest was built.
    pub(super) revision: String,
    /// The deploys whose files a fallback manifest lists.
    pub(super) sources: Vec<String>,
}

/// The parts of a manifest's ID that select its content.
pub(super) struct ManifestId<'a> {
    pub(super) deploy: &'a str,
    /// Set only for a fallback manifest.
    pub(super) fallback_tag: Option<&'a str>,
}

from_row! {
    struct DeployRow {
        vault: String,
        redirects: Vec<u8>,
        headers: Vec<u8>,
        instant: i64,
        revision: String,
    }
}

/// SQL that is true if the deploy `p` is published or announced.
macro_rules! is_available {
    () => {
        "(p.remove_at_ms = 0 OR p.fallback_until_ms > 0)"
    };
}
pub(super) use is_available;

/// SQL that is true if the deploy `p` or an earlier one was published with pending files.
///
/// That changes every entry. Later deploys inherit it, so that edges can reuse the entries of unchanged files.
macro_rules! is_instant {
    () => {
        "EXISTS (SELECT 1 FROM deploys q WHERE q.vault = p.vault AND q.number <= p.number AND q.instant = 1)"
    };
}
pub(super) use is_instant;

/// SQL for a text that changes with the manifests of the deploy `p`. The site's tag covers its files, versions and blobs.
///
/// Add any other mutable input here. Each release has its own revisions. Between releases, raise the number after the version
/// when the same rows give another manifest.
macro_rules! revision {
    () => {
        concat!(
            "(SELECT '",
            env!("CARGO_PKG_VERSION"),
            "/2 ' || s.content_tag || ' ' || CAST(v.server_side_encryption AS TEXT) || CASE WHEN ",
            $crate::sites::manifests::is_instant!(),
            " THEN ' instant' ELSE '' END \
             FROM sites s CROSS JOIN vaults v WHERE s.vault = p.vault AND v.id = p.vault)"
        )
    };
}
pub(super) use revision;

impl<'a> ManifestId<'a> {
    pub(super) fn parse(id: &'a str) -> Self {
        let mut parts = id.split('-');
        let deploy = parts.next().unwrap_or_default();
        let tag = parts.next().unwrap_or_default();
        Self { deploy, fallback_tag: id.ends_with(FALLBACK_SUFFIX).then_some(tag) }
    }
}

impl Manifest {
    /// Returns the message that edges receive.
    pub fn into_wire(self) -> GetManifestResponse {
        GetManifestResponse {
            redirects: self.redirects.into(),
            headers: self.headers.into(),
            files: self.files,
            walrus_site: None,
            deploy_headers: self.deploy_headers,
        }
    }

    fn from_rows(id: &str, rows: &[ServedRow], parts: &ServedParts, is_instant: bool) -> Self {
        let mut listed_parts = 0;
        let mut omitted_files = 0_u32;
        let to_file = |row: &ServedRow| {
            // A deploy is checked when it is created, but by its declared sizes and the part size at that time.
            if listed_parts >= MAX_DEPLOY_PARTS && row.has_parts() {
                omitted_files += 1;
                return None;
            }
            // Several paths can share a file, so only `_headers` sets their headers.
            let FileDetails {
                pending, upload, alias, encryption, etag_id, etag_suffix, split, ..
            } = row.details_with(parts)?;
            listed_parts += split.as_ref().map_or(0, |it| it.parts.len());
            let mut details =
                FileDetails { encryption, etag_id, etag_suffix, split, ..FileDetails::default() };
            if is_instant || row.is_pending() {
                details = FileDetails { pending, upload, alias, ..details };
            }
            let details = (details != FileDetails::default()).then_some(details);
            Some(ManifestFile {
                path: String::from_utf8(row.key().1).ok()?,
                file: Some(row.file()?.to_wire()),
                details,
                size: row.size(),
                deploy_number: 0,
            })
        };
        let files = rows.iter().filter_map(to_file).collect();
        if omitted_files > 0 {
            tracing::warn!(
                manifest = id,
                omitted_files,
                limit = MAX_DEPLOY_PARTS,
                "a site has too many parts, so some split files are not served; deploy fewer"
            );
        }
        let pending = rows
            .iter()
            .filter(|row| row.is_pending() || row.has_parts())
            .filter_map(ServedRow::content)
            .map(|it| (it.id(), it));
        Self { files, pending: pending.collect(), ..Self::default() }
    }
}

impl Site {
    /// Returns the route of the site's own host names, if it has a live deploy.
    pub fn live_route(&self) -> Option<SiteRoute> {
        (!self.live.is_empty()).then(|| self.route_when_live(&self.live))
    }

    /// Returns the route that the site's own host names have while an announced deploy is live.
    pub fn route_when_live(&self, deploy: &str) -> SiteRoute {
        SiteRoute {
            last_modified_s: self.last_modified_s,
            ..route(deploy, &self.content_tag, Some(&self.fallback_tag))
        }
    }

    /// Returns the route of one deploy's host name.
    pub fn deploy_route(&self, deploy: &str) -> SiteRoute {
        SiteRoute {
            noindex: true,
            last_modified_s: self.last_modified_s,
            force_https: self.force_https,
            password_hash: self.password_hash.clone(),
            ..route(deploy, &self.content_tag, None)
        }
    }

    /// Returns the settings with which edges serve one deploy's host name.
    pub fn deploy_settings(&self, deploy: &str) -> NamedVault {
        settings(self.vault.id.to_string(), self.vault.settings.clone(), self.deploy_route(deploy))
    }
}

impl Store {
    /// Returns the owner in whose turn a manifest is loaded.
    pub async fn manifest_owner(&self, id: &str) -> Result<OwnerKey, StoreError> {
        let select = sqlx::query_scalar(
            "SELECT v.owner FROM deploys p JOIN vaults v ON v.id = p.vault WHERE p.id = $1",
        );
        let select = select.bind(ManifestId::parse(id).deploy);
        let owner: Option<String> = select.fetch_optional(&self.readers).await?;
        Ok(owner.as_deref().map_or(OwnerKey::NONE, OwnerKey::new))
    }

    /// Loads a manifest in its current state, which is at least as new as the tag in its ID. Returns `None` unless its
    /// deploy is published or announced.
    pub async fn manifest(&self, id: &str) -> Result<Option<Manifest>, StoreError> {
        self.manifest_with(id, PurgedFiles::Omitted).await
    }

    /// Like [`Self::manifest`], with a choice for the purged files of a fallback manifest.
    pub async fn manifest_with(
        &self,
        id: &str,
        purged: PurgedFiles,
    ) -> Result<Option<Manifest>, StoreError> {
        let ManifestId { deploy, fallback_tag } = ManifestId::parse(id);
        let mut tx = self.begin_index_scan_snapshot().await?;
        let select = sqlx::query_as(concat!(
            "SELECT p.vault, p.redirects, p.headers, CAST(CASE WHEN ",
            is_instant!(),
            " THEN 1 ELSE 0 END AS BIGINT) AS instant, COALESCE(",
            revision!(),
            ", '') AS revision FROM deploys p WHERE p.id = $1 AND ",
            is_available!()
        ));
        let found: Option<DeployRow> = select.bind(deploy).fetch_optional(&mut *tx).await?;
        let Some(DeployRow { vault, redirects, headers, instant, revision }) = found else {
            return Ok(None);
        };
        let manifest = if let Some(tag) = fallback_tag {
            let sources = fallback_sources(&mut tx, &vault, deploy, tag).await?;
            let kept = Box::pin(KeptFiles::load(&mut tx, &vault, deploy, &sources, purged)).await?;
            let parts = ServedParts::load(&mut tx, &kept.rows).await?;
            let mut manifest = Manifest::from_rows(id, &kept.rows, &parts, false);
            for file in &mut manifest.files {
                file.deploy_number = kept.deploy_numbers.get(&file.path).copied().unwrap_or(0);
            }
            Manifest { sources, deploy_headers: kept.headers, ..manifest }
        } else {
            let select =
                sqlx::query_as(select_served!(" ORDER BY d.path")).bind(deploy).bind(&vault);
            let rows: Vec<ServedRow> = select.fetch_all(&mut *tx).await?;
            let parts = ServedParts::load(&mut tx, &rows).await?;
            Manifest { redirects, headers, ..Manifest::from_rows(id, &rows, &parts, instant != 0) }
        };
        tx.rollback().await?;
        Ok(Some(Manifest { revision, ..manifest }))
    }
}

/// Returns the deploys that add hashed files to `base`. The live deploy is one too, because an edge may not have switched to it yet.
///
/// A deploy with `Basic-Auth` rules is never a source. A protected deploy is one only while the whole site has a password. An
/// outdated `tag` may come from a route without that password or without encryption, so it gets no source that needs either.
pub(super) async fn fallback_sources(
    connection: &mut AnyConnection,
    vault: &str,
    base: &str,
    tag: &str,
) -> Result<Vec<String>, StoreError> {
    let sources = sqlx::query_scalar(
        "SELECT p.id FROM sites s CROSS JOIN deploys p \
         WHERE s.vault = $1 AND p.vault = $1 AND p.id <> $2 AND (p.id = s.live \
         OR p.fallback_until_ms > 0) AND p.has_passwords = 0 AND (p.protected = 0 \
         OR (s.fallback_tag = $4 AND s.password_hash <> '' AND s.previews_only = 0)) \
         AND (s.fallback_tag = $4 OR p.encrypted <= (SELECT q.encrypted FROM deploys q \
         WHERE q.id = $2)) ORDER BY CASE WHEN p.id = s.live THEN 0 ELSE 1 END, \
         p.fallback_since_ms DESC LIMIT $3",
    )
    .bind(vault)
    .bind(base)
    .bind(MAX_FALLBACK_DEPLOYS)
    .bind(tag)
    .fetch_all(connection)
    .await?;
    Ok(sources)
}
