//! The rows that files should have: every ID of every stored version, and whether edges may serve it.

use std::collections::BTreeMap;

use prost::Message as _;
use wcdn_proto::{
    NamedFile, QuiltPatchId, RemovalTarget,
    pb::{
        admin::v1::VaultAccess,
        event::v1::{IdFile, IdKind},
    },
};

use crate::{
    ROWS, StoreError, Tx,
    db::{row::from_row, statement::Statement, states::with_states},
    files::{media_type, model::FileId, stable_id},
    number,
    publishing::blob_key::BlobKey,
    s3::details::StoredDetails,
};

/// A file's ID, a version number, and one of that version's IDs.
pub(super) type RowKey = (String, i64, Vec<u8>);

pub(super) type Rows = BTreeMap<RowKey, Row>;

/// The other columns of `file_ids`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Row {
    pub(super) vault: String,
    pub(super) name: Vec<u8>,
    pub(super) content: Vec<u8>,
    pub(super) created_at_ms: i64,
    pub(super) is_old: bool,
    pub(super) was_public: bool,
    pub(super) is_served: bool,
    pub(super) encoded: Vec<u8>,
}

from_row! {
    struct FileRow {
        id: String,
        vault: String,
        name: Vec<u8>,
        current_number: i64,
        trashed_at_ms: i64,
        access: i64,
        encrypted: i64,
    }
}

from_row! {
    struct VersionRow {
        file: String,
        number: i64,
        media_type: String,
        s3_details: String,
        created_at_ms: i64,
        key_id: Option<String>,
        blob: Vec<u8>,
        content: Vec<u8>,
        cid: String,
        is_split: i64,
    }
}

/// Returns the rows of these files, each from the given version number on. `old` has their present rows.
pub(super) async fn rows(
    tx: &mut Tx,
    ranges: &[(String, i64)],
    old: &Rows,
) -> Result<Rows, StoreError> {
    let files = load_files(tx, ranges).await?;
    let versions = load_versions(tx, ranges).await?;
    let other_ids = load_other_ids(tx, &versions).await?;

    // For each indexed version: whether it was public, and whether it was current.
    let mut history = BTreeMap::<(&str, i64), (bool, bool)>::new();
    let mut rows = Rows::new();
    for (key, row) in old {
        let (was_public, was_current) = history.entry((key.0.as_str(), key.1)).or_default();
        *was_public |= row.was_public;
        *was_current |= !row.is_old;
        // A public ID may be on chain, so it outlasts the pruning of its version.
        if let Some(file) = files.get(&key.0).filter(|_| row.was_public) {
            let mut kept = Row { is_old: true, is_served: !file.is_trashed(), ..row.clone() };
            kept.vault.clone_from(&file.vault);
            kept.name = file.active_name();
            rows.insert(key.clone(), kept);
        }
    }
    for version in &versions {
        let Some(file) = files.get(&version.file) else { continue };
        let is_current = version.number == file.current_number;
        let is_ciphertext = version.key_id.is_some() || file.encrypted != 0;
        // A version without rows may have been replaced before it was stored.
        let (was_public, was_current) =
            history.get(&(version.file.as_str(), version.number)).copied().unwrap_or((false, true));
        let is_public = file.access == VaultAccess::Public as i64;
        let was_public =
            !is_ciphertext && (was_public || (is_public && (is_current || was_current)));
        let described = describe(file, version, is_ciphertext);
        let others = other_ids.get(&version.blob).map(Vec::as_slice).unwrap_or_default();
        for (id, content) in ids_of(version, others) {
            let alias_of = if id == content { Vec::new() } else { content.clone() };
            let row = Row {
                vault: file.vault.clone(),
                name: file.active_name(),
                content,
                created_at_ms: version.created_at_ms,
                is_old: !is_current,
                was_public,
                is_served: !file.is_trashed() && (is_current || was_public || is_ciphertext),
                encoded: IdFile { content: alias_of.into(), ..described.clone() }.encode_to_vec(),
            };
            rows.insert((version.file.clone(), version.number, id), row);
        }
    }
    Ok(rows)
}

/// Starts a statement with the table `a`: files, and the oldest version to read of each.
pub(super) fn with_files(tx: &Tx, ranges: &[(String, i64)]) -> Statement {
    let mut statement = Statement::new(tx, "WITH a (file, oldest) AS (VALUES ");
    statement.rows(ranges, |row, (file, oldest)| {
        row.bind(file.clone()).bind(*oldest);
    });
    statement.push(")");
    statement
}

impl FileRow {
    fn is_trashed(&self) -> bool {
        self.trashed_at_ms != 0
    }

    /// Returns the name, unless the file is in the trash, where many files can have the same one.
    fn active_name(&self) -> Vec<u8> {
        if self.is_trashed() { Vec::new() } else { self.name.clone() }
    }
}

fn describe(file: &FileRow, version: &VersionRow, is_ciphertext: bool) -> IdFile {
    let kind = if is_ciphertext {
        IdKind::Ciphertext
    } else if version.is_split != 0 {
        IdKind::Part
    } else {
        IdKind::File
    };
    let mut media_type = media_type::served_type(&version.media_type, &file.name, false);
    // URLs with an ID omit stored headers, and the type of an encoded file describes the decoded bytes.
    let headers = StoredDetails::response_headers(&version.s3_details);
    if kind != IdKind::File
        || headers.lines().any(|line| line.starts_with("content-encoding:"))
        || media_type.len() > NamedFile::MAX_MEDIA_TYPE_BYTES
    {
        media_type.clear();
    }
    IdFile {
        file: version.file.clone(),
        version: u32::try_from(version.number).unwrap_or(0),
        created_at_ms: number(version.created_at_ms),
        media_type,
        kind: kind.into(),
        ..IdFile::default()
    }
}

/// Returns each ID of a version, with the ID on Walrus that it stands for. `others` are its parts, or its former patch IDs.
fn ids_of(version: &VersionRow, others: &[Vec<u8>]) -> Vec<(Vec<u8>, Vec<u8>)> {
    if version.is_split != 0 {
        return others.iter().map(|part| (part.clone(), part.clone())).collect();
    }
    if version.content.is_empty() {
        return Vec::new();
    }
    let mut ids = vec![version.content.clone()];
    ids.extend_from_slice(others);
    if version.content.len() == QuiltPatchId::BYTES {
        ids.extend(stable_id_of(version).map(|id| id.to_bytes().to_vec()));
    }
    ids.extend(version.cid.parse().ok().map(|cid| RemovalTarget::Ipfs(cid).id().to_vec()));
    ids.into_iter().map(|id| (id, version.content.clone())).collect()
}

fn stable_id_of(version: &VersionRow) -> Option<QuiltPatchId> {
    let blob = BlobKey::parse(&version.blob)?.blob();
    let file: FileId = version.file.parse().ok()?;
    stable_id::encode(&file, u32::try_from(version.number).ok()?, &blob)
}

async fn load_files(
    tx: &mut Tx,
    ranges: &[(String, i64)],
) -> Result<BTreeMap<String, FileRow>, StoreError> {
    let mut select = with_files(tx, ranges);
    select.push(
        " SELECT f.id, f.vault, f.name, f.current AS current_number, f.trashed_at_ms, v.access, \
         v.encrypted FROM a CROSS JOIN files f CROSS JOIN vaults v \
         WHERE f.id = a.file AND v.id = f.vault",
    );
    let files: Vec<FileRow> = select.build_as().fetch_all(&mut **tx).await?;
    Ok(files.into_iter().map(|file| (file.id.clone(), file)).collect())
}

/// Loads the versions that are or were on Walrus. Edges may still have an expired one cached.
async fn load_versions(
    tx: &mut Tx,
    ranges: &[(String, i64)],
) -> Result<Vec<VersionRow>, StoreError> {
    let mut select = with_files(tx, ranges);
    select.push(with_states!(
        " SELECT r.file, r.number, r.media_type, r.s3_details, r.created_at_ms, r.key_id, r.blob, \
         b.content, b.cid, b.is_split FROM a CROSS JOIN versions r CROSS JOIN blobs b \
         WHERE r.file = a.file AND r.number >= a.oldest AND b.id = r.blob \
         AND b.state IN ({blob.certified}, {blob.expired})"
    ));
    Ok(select.build_as().fetch_all(&mut **tx).await?)
}

/// Loads the parts of split files and the former patch IDs of other files, by the key of their row in `blobs`.
async fn load_other_ids(
    tx: &mut Tx,
    versions: &[VersionRow],
) -> Result<BTreeMap<Vec<u8>, Vec<Vec<u8>>>, StoreError> {
    let mut others = BTreeMap::<Vec<u8>, Vec<Vec<u8>>>::new();
    for (is_split, text) in [
        (true, "SELECT split_of, content FROM blobs WHERE LENGTH(content) > 0 AND split_of IN "),
        (false, "SELECT blob, patch FROM former_patches WHERE blob IN "),
    ] {
        let mut keys = Vec::new();
        for version in versions {
            keys.extend(((version.is_split != 0) == is_split).then_some(&version.blob));
        }
        for keys in keys.chunks(ROWS) {
            let mut select = Statement::new(tx, text);
            select.list(keys.iter().map(|key| (*key).clone()));
            let found: Vec<(Vec<u8>, Vec<u8>)> = select.build_as().fetch_all(&mut **tx).await?;
            for (key, id) in found {
                others.entry(key).or_default().push(id);
            }
        }
    }
    Ok(others)
}
