//! The pages of changes that edges read.

use prost::Message as _;
use sqlx::AnyConnection;
use wcdn_daemon::fair::OwnerKey;
use wcdn_proto::{
    Name, Position,
    pb::edge::v1::{ListWarmChangesResponse, WarmBlob},
};

use super::model::{Cursor, KeepWarm};
use crate::{
    Store, StoreError,
    db::{row::from_row, states::with_states},
    files::names::{find_name_targets, name_event_without_target},
    number,
};

const PAGE_RECORDS: u16 = 1_000;

/// The size of the names at which a page ends early. Stored headers can make them large.
const PAGE_NAME_BYTES: usize = 1 << 20;

/// The share of the read connections that all edges' listings use together.
pub(crate) const FEED_SHARE: OwnerKey = OwnerKey(1);

from_row! {
    struct Head {
        feed_id: i64,
        seq: i64,
        pruned_seq: i64,
        log_epoch: i64,
        log_seq: i64,
    }
}

from_row! {
    struct Record {
        seq: i64,
        vault: String,
        /// A file name or a blob ID.
        id: Vec<u8>,
        is_blob: i64,
        size: i64,
        is_quilt: i64,
        owner: String,
        /// Empty if the record has left the set.
        regions: String,
    }
}

impl Store {
    /// Returns the changes after `cursor`, or `None` until the next background step has restarted an incomplete feed.
    pub async fn warm_changes(
        &self,
        region: &str,
        cursor: &[u8],
    ) -> Result<Option<ListWarmChangesResponse>, StoreError> {
        // Most polls find nothing, and need neither a snapshot nor a turn.
        let head = self.in_time(async {
            let mut connection = self.edge_readers.acquire().await?;
            Head::load(&mut connection).await
        });
        let Some(head) = head.await? else { return Ok(None) };
        let (start, page) = head.begin_page(region, cursor);
        if start.after == head.seq {
            return Ok(Some(page));
        }
        self.in_turn(FEED_SHARE, self.in_time(self.read_warm_page(region, cursor))).await
    }

    async fn read_warm_page(
        &self,
        region: &str,
        cursor: &[u8],
    ) -> Result<Option<ListWarmChangesResponse>, StoreError> {
        let mut tx = self.begin_index_scan_snapshot().await?;
        let Some(head) = Head::load(&mut tx).await? else { return Ok(None) };
        let (mut cursor, mut page) = head.begin_page(region, cursor);
        let records = load_records(&mut tx, cursor.after).await?;
        let names: Vec<(String, Vec<u8>)> = records
            .iter()
            .filter(|record| record.is_blob == 0 && record.is_warm_in(region))
            .map(|record| (record.vault.clone(), record.id.clone()))
            .collect();
        let mut targets = find_name_targets(&mut tx, &names).await?;
        tx.rollback().await?;

        page.more = records.len() == usize::from(PAGE_RECORDS);
        let mut name_bytes = 0;
        for record in records {
            if name_bytes >= PAGE_NAME_BYTES {
                page.more = true;
                break;
            }
            cursor.after = record.seq;
            if record.seq <= cursor.base && !record.is_warm_in(region) {
                continue;
            }
            if record.is_blob != 0 {
                record.add_blob_to(&mut page, region);
                continue;
            }
            let key = name_event_without_target(&record.vault, &record.id).key;
            if let Some(target) = targets.remove(&(record.vault, record.id)) {
                let name = Name { key, leads_to: Some(target) }.to_wire();
                name_bytes += name.encoded_len();
                page.names.push(name);
            } else {
                page.removed_names.push(key.as_bytes().to_vec().into());
            }
        }
        if !page.more {
            cursor.after = head.seq;
        }
        page.cursor = cursor.encode(head.feed_id, region).into();
        Ok(Some(page))
    }
}

impl Head {
    /// Returns `None` if the set may have missed events. That does not matter while nothing has ever been warm.
    async fn load(connection: &mut AnyConnection) -> Result<Option<Self>, StoreError> {
        let select = sqlx::query_as(
            "SELECT w.feed_id, w.seq, w.pruned_seq, h.epoch AS log_epoch, h.seq AS log_seq \
             FROM warm_head w CROSS JOIN head h WHERE w.one = 1 AND h.one = 1 \
             AND (w.seq = 0 OR (w.log_epoch = h.epoch AND h.warm_seq = h.seq))",
        );
        Ok(select.fetch_optional(connection).await?)
    }

    /// Returns the position at which a page starts, and the page without records.
    fn begin_page(&self, region: &str, cursor: &[u8]) -> (Cursor, ListWarmChangesResponse) {
        let resumed = Cursor::decode(cursor, self.feed_id, region)
            .filter(|it| (self.pruned_seq..=self.seq).contains(&it.after.max(it.base)));
        let start = resumed.unwrap_or(Cursor { after: 0, base: self.seq });
        let position = Position { epoch: number(self.log_epoch), seq: number(self.log_seq) };
        let page = ListWarmChangesResponse {
            position: Some(position.into()),
            cursor: start.encode(self.feed_id, region).into(),
            reset: resumed.is_none(),
            ..ListWarmChangesResponse::default()
        };
        (start, page)
    }
}

impl Record {
    fn is_warm_in(&self, region: &str) -> bool {
        KeepWarm::decode(&self.regions).includes(region)
    }

    fn add_blob_to(self, page: &mut ListWarmChangesResponse, region: &str) {
        let is_warm = self.is_warm_in(region);
        let blob = WarmBlob { id: self.id.into(), vault: self.vault, ..WarmBlob::default() };
        if is_warm {
            page.blobs.push(WarmBlob {
                size: number(self.size),
                owner_key: OwnerKey::new(&self.owner).0,
                quilt: self.is_quilt != 0,
                ..blob
            });
        } else {
            page.removed_blobs.push(blob);
        }
    }
}

/// Returns one page of names and blobs, in the order of their last changes.
async fn load_records(
    connection: &mut AnyConnection,
    after: i64,
) -> Result<Vec<Record>, StoreError> {
    let select = sqlx::query_as(with_states!(
        "SELECT r.seq, r.vault, r.id, r.is_blob, r.size, r.is_quilt, \
         COALESCE(v.owner, '') AS owner, COALESCE(v.regions, '') AS regions FROM ( \
         SELECT seq, vault, name AS id, CAST(0 AS BIGINT) AS is_blob, length AS size, \
         CAST(0 AS BIGINT) AS is_quilt, state = {warm.admitted} AS is_admitted FROM ( \
         SELECT seq, vault, name, length, state FROM warm_files \
         WHERE seq > $1 ORDER BY seq LIMIT $2) f \
         UNION ALL SELECT seq, vault, blob, CAST(1 AS BIGINT), size, is_quilt, files > 0 FROM ( \
         SELECT seq, vault, blob, size, is_quilt, files FROM warm_blobs \
         WHERE seq > $1 ORDER BY seq LIMIT $2) b) r \
         LEFT JOIN warm_vaults v ON v.vault = r.vault AND r.is_admitted ORDER BY r.seq LIMIT $2"
    ));
    Ok(select.bind(after).bind(i64::from(PAGE_RECORDS)).fetch_all(connection).await?)
}
