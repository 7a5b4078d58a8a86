//! Finding the versions of a vault that a block covers, under any of their IDs.
//!
//! An import checks blocks too, but an export lacks the CIDs of unencrypted files and the patch IDs from before a repack.

use std::collections::{BTreeMap, BTreeSet};

use wcdn_proto::{ContentId, RemovalTarget};

use super::{read::read_files, record::VersionRecord};
use crate::{Store, StoreError, vaults::model::VaultId};

struct Blocks {
    ids: BTreeSet<Vec<u8>>,
    /// The CIDs of the bytes of blocked blobs.
    matching_cids: BTreeSet<String>,
}

impl Store {
    /// Returns the numbers of the blocked versions outside the trash, by file name.
    pub async fn blocked_versions(
        &self,
        vault: &VaultId,
    ) -> Result<BTreeMap<String, BTreeSet<i64>>, StoreError> {
        let mut tx = self.begin_index_scan_snapshot().await?;
        let select = sqlx::query_as("SELECT content, matching_cid FROM blocks");
        let rows: Vec<(Vec<u8>, String)> = select.fetch_all(&mut *tx).await?;
        let (ids, matching_cids) = rows.into_iter().unzip();
        let blocks = Blocks { ids, matching_cids };

        let mut blocked: BTreeMap<String, BTreeSet<i64>> = BTreeMap::new();
        let mut after = Vec::new();
        loop {
            let next = sqlx::query_as(
                "SELECT id, name FROM files WHERE trashed_at_ms = 0 AND vault = $1 AND name > $2 \
                 ORDER BY name LIMIT 200",
            );
            let page: Vec<(String, Vec<u8>)> =
                next.bind(vault.as_str()).bind(after).fetch_all(&mut *tx).await?;
            let (ids, mut names): (Vec<String>, Vec<Vec<u8>>) = page.into_iter().unzip();
            for file in read_files(&mut tx, &ids).await?.into_values() {
                for record in file.versions.iter().filter(|record| blocks.cover(record)) {
                    let numbers = blocked.entry(file.entry.name.0.clone()).or_default();
                    numbers.insert(record.version.number);
                }
            }
            let Some(last) = names.pop() else { break };
            after = last;
        }
        tx.rollback().await?;
        Ok(blocked)
    }
}

impl Blocks {
    fn cover(&self, record: &VersionRecord) -> bool {
        let blobs = || record.parts.iter().chain([&record.blob]);
        let mut locations = blobs().map(|blob| &blob.content).chain(&record.former_patches);
        let mut cids = blobs().map(|blob| &blob.cid).chain(&record.version.plain_cid);
        locations.any(|id| self.cover_location(&id.0)) || cids.any(|cid| self.cover_cid(cid))
    }

    fn cover_location(&self, id: &[u8]) -> bool {
        ContentId::try_from(id).is_ok_and(|id| {
            self.contain(&RemovalTarget::Walrus(id))
                || self.contain(&RemovalTarget::Walrus(ContentId::Blob(id.blob())))
        })
    }

    fn cover_cid(&self, text: &str) -> bool {
        text.parse().is_ok_and(|cid| {
            self.matching_cids.contains(text) || self.contain(&RemovalTarget::Ipfs(cid))
        })
    }

    fn contain(&self, target: &RemovalTarget) -> bool {
        self.ids.contains(&target.id().to_vec())
    }
}
