//! Encoded copies of the live manifests, so that a new edge's requests need no join over the files.
//!
//! Nothing invalidates a copy. It carries the revision from the snapshot of its build, and a read finds it only while the
//! other tables still give that revision.

use std::io::{self, Read as _};

use flate2::{
    Compression,
    bufread::{GzDecoder, GzEncoder},
};
use prost::Message as _;
use sqlx::AnyConnection;
use wcdn_proto::pb::edge::v1::ManifestFile;

use super::manifests::{Manifest, ManifestId, fallback_sources, is_available, revision};
use crate::{Commit, Store, StoreError, db::statement::Statement, jobs::FencingToken};

/// Maximum compressed size of a copy. A larger manifest is built for each request.
const MAX_STORED_BYTES: usize = 8 << 20;

/// Copies that are deleted in one transaction.
const DELETE_BATCH: usize = 50;

/// Defines `wanted`: the ID and revision of each manifest that the routes of live deploys name.
macro_rules! with_wanted {
    ($select:literal) => {
        concat!(
            "WITH current_deploys AS (SELECT p.id, l.vault, l.fallback_tag, ",
            revision!(),
            " AS revision FROM sites l CROSS JOIN deploys p WHERE l.vault <> '' AND p.id = l.live), \
             wanted AS (SELECT id, revision FROM current_deploys UNION ALL \
             SELECT c.id || '-' || c.fallback_tag || '-fallback', c.revision FROM current_deploys c \
             WHERE EXISTS (SELECT 1 FROM deploys e WHERE e.vault = c.vault AND e.fallback_until_ms <> 0)) ",
            $select
        )
    };
}

/// A manifest in the form in which it is stored.
#[derive(Debug)]
pub struct StoredManifest {
    id: String,
    revision: String,
    sources: String,
    gzip: Vec<u8>,
}

impl StoredManifest {
    /// Encodes and compresses a manifest. `id` comes from [`Store::unstored_manifests`].
    ///
    /// The result has no content if the manifest is too large or has pending files. It then only records that this revision
    /// needs no further attempt.
    pub fn new(id: String, manifest: Manifest) -> io::Result<Self> {
        let revision = manifest.revision.clone();
        let sources = manifest.sources.join(" ");
        let mut gzip = Vec::new();
        // A pending file's spool entry and blocked alias can change without a new tag. Its certification replaces the tag.
        if !manifest.files.iter().any(is_pending) {
            let encoded = manifest.into_wire().encode_to_vec();
            GzEncoder::new(&encoded[..], Compression::default()).read_to_end(&mut gzip)?;
        }
        if gzip.len() > MAX_STORED_BYTES {
            gzip = Vec::new();
        }
        Ok(Self { id, revision, sources, gzip })
    }

    /// Returns the encoded `GetManifestResponse`, or `None` if the copy fails its checksum.
    pub fn decompress(&self) -> Option<Vec<u8>> {
        let mut encoded = Vec::new();
        if let Err(error) = GzDecoder::new(&self.gzip[..]).read_to_end(&mut encoded) {
            tracing::warn!(manifest = self.id, %error, "ignoring a corrupt stored manifest");
            return None;
        }
        Some(encoded)
    }
}

impl Store {
    /// Returns the copy of a manifest, if it has the revision that [`Self::manifest`] would build now.
    pub async fn stored_manifest(&self, id: &str) -> Result<Option<StoredManifest>, StoreError> {
        let ManifestId { deploy, fallback_tag } = ManifestId::parse(id);
        let id = if fallback_tag.is_some() { id } else { deploy };
        let mut connection = self.readers.acquire().await?;
        let select = select_current(&connection, deploy, id).build_as();
        let found: Option<(String, String, String, Vec<u8>)> =
            select.fetch_optional(&mut *connection).await?;
        let Some((vault, revision, sources, gzip)) = found else { return Ok(None) };
        // The sources decide whether protected assets are served, so they are compared instead of inferred from the tag.
        if let Some(tag) = fallback_tag
            && fallback_sources(&mut connection, &vault, deploy, tag).await?.join(" ") != sources
        {
            return Ok(None);
        }
        Ok(Some(StoredManifest { id: id.to_owned(), revision, sources, gzip }))
    }

    /// Lists the IDs of the live manifests that have no copy of their current revision.
    pub async fn unstored_manifests(&self) -> Result<Vec<String>, StoreError> {
        let mut tx = self.begin_index_scan_snapshot().await?;
        let select = sqlx::query_scalar(with_wanted!(
            "SELECT id, revision FROM wanted EXCEPT SELECT id, revision FROM site_manifests"
        ));
        let ids = select.fetch_all(&mut *tx).await?;
        tx.rollback().await?;
        Ok(ids)
    }

    /// Stores a copy. One that has become outdated since its build is never read.
    pub async fn save_manifest(
        &self,
        manifest: &StoredManifest,
        fence: FencingToken,
    ) -> Result<(), StoreError> {
        let insert = || {
            sqlx::query(
                "INSERT INTO site_manifests (id, revision, sources, gzip) \
                 VALUES ($1, $2, $3, $4) ON CONFLICT DO NOTHING",
            )
            .bind(&manifest.id)
            .bind(&manifest.revision)
            .bind(&manifest.sources)
            .bind(&manifest.gzip[..])
        };
        self.execute(fence, insert).await.map(drop)
    }

    /// Deletes the copies that are outdated, or whose deploy is no longer live. It applies its own timeouts.
    pub async fn prune_manifests(&self, fence: FencingToken) -> Result<(), StoreError> {
        let unwanted = self.in_time(self.unwanted_manifests()).await?;
        for keys in unwanted.chunks(DELETE_BATCH) {
            self.transaction(fence, |mut tx| async move {
                for (id, revision) in keys {
                    let delete = "DELETE FROM site_manifests WHERE id = $1 AND revision = $2";
                    sqlx::query(delete).bind(id).bind(revision).execute(&mut *tx).await?;
                }
                Ok(Commit(tx, ()))
            })
            .await?;
        }
        Ok(())
    }

    async fn unwanted_manifests(&self) -> Result<Vec<(String, String)>, StoreError> {
        let mut tx = self.begin_index_scan_snapshot().await?;
        let select = sqlx::query_as(with_wanted!(
            "SELECT id, revision FROM site_manifests EXCEPT SELECT id, revision FROM wanted"
        ));
        let keys = select.fetch_all(&mut *tx).await?;
        tx.rollback().await?;
        Ok(keys)
    }
}

/// Selects a deploy's vault, and the copy `id` if it has the deploy's current revision.
pub(super) fn select_current(connection: &AnyConnection, deploy: &str, id: &str) -> Statement {
    let mut select = Statement::new(
        connection,
        "SELECT p.vault, m.revision, m.sources, m.gzip \
         FROM deploys p CROSS JOIN site_manifests m WHERE p.id = ",
    );
    select.bind(deploy).push(concat!(" AND ", is_available!(), " AND m.id = "));
    select.bind(id).push(concat!(" AND m.revision = ", revision!(), " AND LENGTH(m.gzip) > 0"));
    select
}

fn is_pending(file: &ManifestFile) -> bool {
    file.details.as_ref().is_some_and(|details| details.pending.is_some())
}
