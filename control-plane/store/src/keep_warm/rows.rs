//! Reading and writing one batch of a vault's files and blobs.

use std::collections::{BTreeMap, BTreeSet};

use wcdn_proto::ContentId;

use super::{
    admission::{BlobEntry, FileEntry, FileState, NAME_BYTES, ServedFile},
    model::KeepWarm,
    vault::WarmVault,
};
use crate::{
    ROWS, StoreError, Tx,
    db::{row::from_row, statement::Statement, states::with_states},
    files::served::{is_served_by_id, is_served_from_spool},
    now_ms,
    publishing::split::{SplitPart, load_parts},
    sql,
};

/// Columns of a quilt on the public Walrus networks, for estimating a length that was never recorded.
const QUILT_COLUMNS: i64 = 667;

/// Upper bound for a length, above that of any Walrus blob. It keeps imported values from overflowing the totals.
const MAX_LENGTH: i64 = 1 << 35;

from_row! {
    struct VersionRow {
        name: Vec<u8>,
        content: Vec<u8>,
        length: i64,
        walrus_length: i64,
        is_stored: i64,
        is_fallback: i64,
        id: Vec<u8>,
        is_split: i64,
    }
}

impl VersionRow {
    fn to_file(&self, parts: &BTreeMap<Vec<u8>, Vec<SplitPart>>) -> ServedFile {
        let parts = parts.get(&self.id).into_iter().flatten();
        let parts = parts.map(|it| (it.blob.as_bytes().to_vec(), sql(it.length).min(MAX_LENGTH)));
        let length = self.length.min(MAX_LENGTH);
        let content = ContentId::try_from(&self.content[..]).ok().filter(|_| self.is_stored != 0);
        let blob_size = match content {
            None => 0,
            Some(ContentId::Blob(_)) => length,
            Some(ContentId::Patch(_)) if self.walrus_length > 0 => {
                self.walrus_length.min(MAX_LENGTH)
            }
            Some(ContentId::Patch(patch)) => {
                let columns = patch.end().saturating_sub(patch.start()).max(1);
                (length * QUILT_COLUMNS / i64::from(columns)).max(length)
            }
        };
        let blob = if blob_size > 0 { self.content[..32].to_vec() } else { Vec::new() };
        let is_quilt = matches!(content, Some(ContentId::Patch(_)));
        let is_estimated = is_quilt && self.walrus_length == 0;
        ServedFile {
            length,
            blob,
            blob_size,
            parts: parts.collect(),
            is_estimated,
            is_quilt,
            is_fallback: self.is_fallback != 0,
        }
    }
}

/// Starts a query on the table `k` of keys. Given an `IN` list, SQLite may read all of the vault's rows instead.
fn with_keys<'a>(tx: &Tx, keys: impl IntoIterator<Item = &'a Vec<u8>>) -> Statement {
    let mut select = Statement::new(tx, "WITH k (id) AS (VALUES ");
    select.rows(keys, |row, key| {
        row.bind(key.clone());
    });
    select.push(") ");
    select
}

/// Returns the versions to keep warm, by name. `names` must not be empty.
pub(super) async fn load_served(
    tx: &mut Tx,
    vault: &WarmVault,
    names: &[Vec<u8>],
) -> Result<BTreeMap<Vec<u8>, ServedFile>, StoreError> {
    if vault.regions == KeepWarm::Off {
        return Ok(BTreeMap::new());
    }
    let mut select = with_keys(tx, names);
    let live = vault.deploys.split_once(',').map(|(live, _)| live);
    if let Some(live) = live {
        select.push("SELECT CAST(CASE WHEN EXISTS (SELECT 1 FROM deploy_files d WHERE d.deploy = ");
        select.bind(live).push(" AND d.name = f.name) THEN 0 ELSE 1 END AS BIGINT)");
    } else {
        select.push("SELECT CAST(0 AS BIGINT)");
    }
    select.push(with_states!(concat!(
        " AS is_fallback, f.name, b.id, b.is_split, b.content, b.length, b.walrus_length, \
         CAST(CASE WHEN ",
        is_served_by_id!(),
        " THEN 1 ELSE 0 END AS BIGINT) AS is_stored FROM k CROSS JOIN files f CROSS JOIN blobs b \
         WHERE f.name = k.id AND f.trashed_at_ms = 0 AND b.id = (SELECT s.blob FROM versions s \
         CROSS JOIN blobs b WHERE s.file = f.id AND b.id = s.blob AND (",
        is_served_by_id!(),
        " OR ",
        is_served_from_spool!(),
        ") AND "
    )));
    if let Some(live) = live {
        select.push(
            "EXISTS (SELECT 1 FROM deploy_files d WHERE d.name = f.name \
             AND d.digest = COALESCE(s.plain_digest, b.digest) AND d.deploy IN ",
        );
        select.list(vault.deploys.split_terminator(','));
        select.push(" AND (d.is_asset = 1 OR d.deploy = ").bind(live).push("))");
    } else {
        select.push("s.number <= f.current");
    }
    select.push(" ORDER BY s.number DESC LIMIT 1) AND f.vault = ").bind(&vault.id);
    let rows: Vec<VersionRow> = select.build_as().fetch_all(&mut **tx).await?;
    let split = rows.iter().filter(|row| row.is_split != 0 && row.is_stored != 0);
    let split = Vec::from_iter(split.map(|row| row.id.clone()));
    let parts = load_parts(tx, &split).await?;
    Ok(rows.iter().map(|row| (row.name.clone(), row.to_file(&parts))).collect())
}

/// Returns the existing entries, by name. `names` must not be empty.
pub(super) async fn load_files(
    tx: &mut Tx,
    vault: &str,
    names: &[Vec<u8>],
) -> Result<BTreeMap<Vec<u8>, FileEntry>, StoreError> {
    let mut select = with_keys(tx, names);
    select.push(
        "SELECT w.name, w.state, w.blob, w.length, w.cost, w.seq, w.parts \
         FROM k CROSS JOIN warm_files w WHERE w.name = k.id AND w.vault = ",
    );
    select.bind(vault);
    let select = select.build_as::<(Vec<u8>, i64, Vec<u8>, i64, i64, i64, Option<Vec<u8>>)>();
    let mut entries = BTreeMap::new();
    for (name, state, blob, length, cost, seq, parts) in select.fetch_all(&mut **tx).await? {
        let state = match state {
            1 => FileState::Admitted,
            2 => FileState::Rejected { cost },
            3 => FileState::AdmittedFallback,
            4 => FileState::RejectedFallback { cost },
            _ => FileState::Removed,
        };
        let parts = parts.unwrap_or_default();
        entries.insert(name, FileEntry { state, blob, parts, length, seq });
    }
    Ok(entries)
}

pub(super) async fn load_blobs(
    tx: &mut Tx,
    vault: &str,
    ids: &BTreeSet<Vec<u8>>,
) -> Result<BTreeMap<Vec<u8>, BlobEntry>, StoreError> {
    let mut entries = BTreeMap::new();
    for ids in Vec::from_iter(ids).chunks(ROWS) {
        let mut select = with_keys(tx, ids.iter().copied());
        select.push(
            "SELECT w.blob, w.size, w.is_quilt, w.measure_at_ms, w.files, w.seq \
             FROM k CROSS JOIN warm_blobs w WHERE w.blob = k.id AND w.vault = ",
        );
        select.bind(vault);
        let select = select.build_as::<(Vec<u8>, i64, i64, i64, i64, i64)>();
        for (id, size, is_quilt, measure_at_ms, files, seq) in select.fetch_all(&mut **tx).await? {
            entries
                .insert(id, BlobEntry { size, is_quilt: is_quilt != 0, measure_at_ms, files, seq });
        }
    }
    Ok(entries)
}

pub(super) async fn save_files(
    tx: &mut Tx,
    vault: &str,
    entries: Vec<(Vec<u8>, FileEntry)>,
) -> Result<(), StoreError> {
    if entries.is_empty() {
        return Ok(());
    }
    let now = sql(now_ms());
    let mut insert = Statement::new(
        tx,
        "INSERT INTO warm_files (vault, name, blob, length, seq, changed_ms, parts, state, \
         cost) VALUES ",
    );
    insert.rows(entries, |row, (name, entry)| {
        row.bind(vault).bind(name).bind(entry.blob).bind(entry.length).bind(entry.seq).bind(now);
        row.bind(entry.parts);
        match entry.state {
            FileState::Removed => row.bind(0_i64).bind(0_i64),
            FileState::Admitted => row.bind(1_i64).bind(0_i64),
            FileState::Rejected { cost } => row.bind(2_i64).bind(cost),
            FileState::AdmittedFallback => row.bind(3_i64).bind(0_i64),
            FileState::RejectedFallback { cost } => row.bind(4_i64).bind(cost),
        };
    });
    insert.push(
        " ON CONFLICT (vault, name) DO UPDATE SET blob = excluded.blob, length = excluded.length, \
         seq = excluded.seq, changed_ms = excluded.changed_ms, state = excluded.state, \
         cost = excluded.cost, parts = excluded.parts",
    );
    insert.build().execute(&mut **tx).await?;
    Ok(())
}

pub(super) async fn save_blobs(
    tx: &mut Tx,
    vault: &str,
    entries: Vec<(Vec<u8>, BlobEntry)>,
) -> Result<(), StoreError> {
    if entries.is_empty() {
        return Ok(());
    }
    let now = sql(now_ms());
    let mut insert = Statement::new(
        tx,
        "INSERT INTO warm_blobs (vault, blob, size, is_quilt, measure_at_ms, files, seq, \
         changed_ms) VALUES ",
    );
    insert.rows(entries, |row, (id, entry)| {
        row.bind(vault).bind(id).bind(entry.size).bind(i64::from(entry.is_quilt));
        row.bind(entry.measure_at_ms).bind(entry.files).bind(entry.seq).bind(now);
    });
    insert.push(
        " ON CONFLICT (vault, blob) DO UPDATE SET size = excluded.size, files = excluded.files, \
         is_quilt = excluded.is_quilt, seq = excluded.seq, changed_ms = excluded.changed_ms, \
         measure_at_ms = excluded.measure_at_ms",
    );
    insert.build().execute(&mut **tx).await?;
    Ok(())
}

/// Lowers the cost of the rejected files in newly admitted blobs to that of their names.
pub(super) async fn discount_rejected(
    tx: &mut Tx,
    vault: &str,
    blobs: &[Vec<u8>],
) -> Result<(), StoreError> {
    if blobs.is_empty() {
        return Ok(());
    }
    let mut update = with_keys(tx, blobs);
    update.push("UPDATE warm_files SET cost = ").bind(NAME_BYTES).push(with_states!(
        " WHERE (vault, name) IN (SELECT w.vault, w.name FROM k CROSS JOIN warm_files w \
         WHERE w.state IN ({warm.rejected}, {warm.rejected_fallback}) \
         AND w.blob = k.id AND w.vault = "
    ));
    update.bind(vault).push(")");
    update.build().execute(&mut **tx).await?;
    Ok(())
}
