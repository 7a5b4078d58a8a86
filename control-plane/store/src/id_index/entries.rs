//! Reading the entries of the ID index. A vault has one entry per ID, however many of its files have that ID.

use std::collections::BTreeSet;

use prost::Message as _;
use wcdn_proto::{
    ContentId, Position, QuiltPatchId,
    pb::{
        edge::v1::{ListIdsRequest, ListIdsResponse},
        event::v1::{IdEntry, IdFile, Ids},
    },
};

use super::changes::{self, EntryKey};
use crate::{
    ROWS, Store, StoreError, Tx,
    db::{statement::Statement, states::with_states},
    files::model::FileId,
    keep_warm::feed::FEED_SHARE,
    number,
    vaults::{model::VaultScope, restrict_to_scope},
};

/// Maximum number of entries of each kind in a page.
const PAGE_ENTRIES: u16 = 1_000;

/// Maximum number of files that a lookup returns. A quilt has at most 666 patches, each in any number of vaults.
const MAX_FILES_PER_LOOKUP: i64 = 10_000;

/// A version that has an ID.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct VersionWithId {
    pub file: FileId,
    pub number: u32,
    /// False if the file is in the trash, or if the version was replaced before it was ever public.
    pub is_served: bool,
}

impl Store {
    /// Returns a page of the index, or `None` until the first scan has finished.
    pub async fn list_ids(
        &self,
        request: &ListIdsRequest,
    ) -> Result<Option<ListIdsResponse>, StoreError> {
        self.in_turn(FEED_SHARE, self.in_time(self.read_id_page(request))).await
    }

    /// Returns the entries of an ID and its patches, with the marks of the blobs that contain them. `None` until the first scan has finished.
    pub async fn id_entries(&self, id: &ContentId) -> Result<Option<Ids>, StoreError> {
        let mut tx = self.begin_index_scan_snapshot().await?;
        let select = sqlx::query("SELECT seq FROM head WHERE one = 1 AND has_ids = 1");
        if select.fetch_optional(&mut *tx).await?.is_none() {
            return Ok(None);
        }
        // A patch ID is its quilt's ID and five more bytes.
        let mut last = id.to_vec();
        last.resize(QuiltPatchId::BYTES, u8::MAX);
        let select = sqlx::query_as(
            "SELECT DISTINCT id, vault FROM file_ids WHERE id >= $1 AND id <= $2 \
             AND is_served = 1 ORDER BY id, vault LIMIT $3",
        );
        let select = select.bind(id.to_vec()).bind(last).bind(MAX_FILES_PER_LOOKUP);
        let keys: Vec<EntryKey> = select.fetch_all(&mut *tx).await?;
        let mut entries = load(&mut tx, &keys).await?;
        let files = entries.iter().filter_map(|entry| entry.file.as_ref());
        let present = files.filter_map(|file| ContentId::try_from(&file.content[..]).ok());
        let mark_key = |id: ContentId| (id.blob().as_bytes().to_vec(), String::new());
        let mark_keys: BTreeSet<EntryKey> = present.chain([*id]).map(mark_key).collect();
        let marks = load(&mut tx, &Vec::from_iter(mark_keys)).await?;
        entries.extend(marks.into_iter().filter(|mark| mark.first_stored));
        tx.rollback().await?;
        Ok(Some(Ids { entries }))
    }

    /// Returns a version within `scope` that has this ID: one of the file `preferred`, or else the one that edges try first.
    pub async fn find_version_with_id(
        &self,
        id: &ContentId,
        scope: &VaultScope,
        preferred: &str,
    ) -> Result<Option<VersionWithId>, StoreError> {
        let mut connection = self.readers.acquire().await?;
        let mut select = Statement::new(
            &connection,
            "SELECT i.file, i.version, i.is_served FROM file_ids i CROSS JOIN files f \
             CROSS JOIN vaults v WHERE f.id = i.file AND v.id = f.vault AND i.id = ",
        );
        select.bind(id.to_vec());
        restrict_to_scope(&mut select, scope);
        select.push(" ORDER BY CASE WHEN i.file = ").bind(preferred.to_owned());
        select.push(" THEN 0 ELSE 1 END, i.is_served DESC, i.is_old, i.created_at_ms LIMIT 1");
        let row: Option<(String, i64, i64)> =
            select.build_as().fetch_optional(&mut *connection).await?;
        Ok(row.and_then(|(file, version, is_served)| {
            Some(VersionWithId {
                file: file.parse().ok()?,
                number: u32::try_from(version).ok()?,
                is_served: is_served != 0,
            })
        }))
    }

    async fn read_id_page(
        &self,
        request: &ListIdsRequest,
    ) -> Result<Option<ListIdsResponse>, StoreError> {
        let mut tx = self.begin_index_scan_snapshot().await?;
        let select = sqlx::query_as("SELECT epoch, seq FROM head WHERE one = 1 AND has_ids = 1");
        let head: Option<(i64, i64)> = select.fetch_optional(&mut *tx).await?;
        let Some((epoch, seq)) = head else { return Ok(None) };
        let position = Position { epoch: number(epoch), seq: number(seq) };
        let mut page = ListIdsResponse { position: Some(position.into()), ..Default::default() };
        let mut after = request.after_id.to_vec();
        // A blob is marked as first stored only after its files are listed, so that an edge never refuses a public one.
        if after.is_empty() || !request.after_vault.is_empty() {
            let select = sqlx::query_as(
                "SELECT DISTINCT id, vault FROM file_ids WHERE (id, vault) > ($1, $2) \
                 AND is_served = 1 ORDER BY id, vault LIMIT $3",
            );
            let select = select.bind(std::mem::take(&mut after)).bind(request.after_vault.clone());
            let keys: Vec<EntryKey> =
                select.bind(i64::from(PAGE_ENTRIES)).fetch_all(&mut *tx).await?;
            page.more = keys.len() == usize::from(PAGE_ENTRIES);
            page.entries = load(&mut tx, &keys).await?;
        }
        if !page.more {
            let select = sqlx::query_scalar(with_states!(
                "SELECT id FROM blob_provenance WHERE id > $1 AND provenance = {provenance.first} \
                 ORDER BY id LIMIT $2"
            ));
            let ids: Vec<Vec<u8>> =
                select.bind(after).bind(i64::from(PAGE_ENTRIES)).fetch_all(&mut *tx).await?;
            page.more = ids.len() == usize::from(PAGE_ENTRIES);
            let mark =
                |id: Vec<u8>| IdEntry { id: id.into(), first_stored: true, ..IdEntry::default() };
            page.entries.extend(ids.into_iter().map(mark));
        }
        tx.rollback().await?;
        Ok(Some(page))
    }
}

/// Dequeues the changed entries. New files come first, so that a public ID is not refused between two events.
pub(crate) async fn dequeue_changed(tx: &mut Tx) -> Result<Vec<IdEntry>, StoreError> {
    let keys = changes::dequeue(tx).await?;
    let mut entries = load(tx, &keys).await?;
    entries.sort_by_key(|entry| entry.file.is_none());
    Ok(entries)
}

/// Returns the entries with these keys, in the database's order of keys within each batch.
async fn load(tx: &mut Tx, keys: &[EntryKey]) -> Result<Vec<IdEntry>, StoreError> {
    let mut entries = Vec::with_capacity(keys.len());
    for keys in keys.chunks(ROWS) {
        let mut select = changes::with_keys(tx, keys);
        select.push(with_states!(
            " SELECT a.id, a.vault, (SELECT i.encoded FROM file_ids i WHERE i.id = a.id \
             AND i.vault = a.vault AND i.is_served = 1 ORDER BY i.is_old, i.created_at_ms LIMIT 1), \
             (SELECT COUNT(*) FROM blob_provenance p WHERE p.id = a.id AND a.vault = '' \
             AND p.provenance = {provenance.first}) FROM a ORDER BY a.id, a.vault"
        ));
        let rows = select.build_as::<(Vec<u8>, String, Option<Vec<u8>>, i64)>();
        for (id, vault, encoded, marks) in rows.fetch_all(&mut **tx).await? {
            let file = encoded.and_then(|bytes| IdFile::decode(&bytes[..]).ok());
            entries.push(IdEntry { id: id.into(), vault, file, first_stored: marks > 0 });
        }
    }
    Ok(entries)
}
