//! Paginated file lists.

mod folders;
mod scan;

use wcdn_proto::ContentId;

pub use self::folders::FolderEntry;
use self::scan::{DEFAULT_ROW_BUDGET, FileScan, RowBudget};
use super::{
    Row,
    model::{File, FileId},
    select,
};
use crate::{
    Store, StoreError, Tx,
    db::statement::Statement,
    vaults::model::{VaultId, VaultScope},
};

/// Filters for a file list.
#[derive(Debug, Clone)]
pub struct FileQuery {
    /// One vault, or `None` for all vaults that the caller can access.
    pub vault: Option<VaultId>,
    pub scope: VaultScope,
    /// File name prefix.
    pub prefix: String,
    /// Lowercase substring of the file name.
    pub text: String,
    pub tag: String,
    /// Content of any version. The ID of a quilt matches all files in it.
    pub content: Option<ContentId>,
    /// Whether to list trashed files instead of active ones.
    pub trashed: bool,
    /// Only these files, unless it is empty.
    pub ids: Vec<FileId>,
    /// Only files whose current version has a known end epoch below this one.
    pub ends_before_epoch: Option<u32>,
    /// Whether to omit the vaults of hosted sites.
    pub exclude_sites: bool,
}

/// A list position: the vault, name and ID of the last file on a page.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ListPosition {
    pub vault: String,
    pub name: Vec<u8>,
    pub id: String,
}

/// One batch of a list.
#[derive(Debug)]
pub struct FileBatch {
    pub files: Vec<File>,
    /// Set if the scan stopped before it had found enough files. The list continues after this position.
    pub resume: Option<ListPosition>,
}

#[cfg(test)]
impl FileQuery {
    /// Returns the query for all active files in `scope`.
    pub(crate) fn all(scope: VaultScope) -> Self {
        Self {
            vault: None,
            scope,
            prefix: String::new(),
            text: String::new(),
            tag: String::new(),
            content: None,
            trashed: false,
            ids: Vec::new(),
            ends_before_epoch: None,
            exclude_sites: false,
        }
    }
}

impl ListPosition {
    /// Returns the page token for the position of a file.
    pub fn encode(file: &File) -> Vec<u8> {
        let (vault, id) = (file.vault.to_string(), file.id.to_string());
        Self { vault, name: file.name.as_str().into(), id }.token()
    }

    /// Returns the page token for this position.
    pub fn token(&self) -> Vec<u8> {
        [self.vault.as_bytes(), b"\n", self.id.as_bytes(), b"\n", &self.name].concat()
    }

    /// Parses a page token. An empty token is the position before all files.
    pub fn decode(token: &[u8]) -> Option<Self> {
        if token.is_empty() {
            return Some(Self::default());
        }
        let mut parts = token.splitn(3, |byte| *byte == b'\n');
        let mut text =
            || String::from_utf8(parts.next()?.to_vec()).ok().filter(|it| !it.contains('\0'));
        let (vault, id) = (text()?, text()?);
        Some(Self { vault, id, name: parts.next()?.to_vec() })
    }
}

/// Returns the exclusive upper bound of all byte strings with this prefix, or `None` if there is none.
pub(crate) fn prefix_upper_bound(prefix: &[u8]) -> Option<Vec<u8>> {
    let last = prefix.iter().rposition(|byte| *byte < u8::MAX)?;
    let mut end = prefix[..=last].to_vec();
    end[last] += 1;
    Some(end)
}

impl Store {
    /// Lists the files after `after`, sorted by vault and name.
    pub async fn list_files(
        &self,
        query: &FileQuery,
        after: &ListPosition,
        limit: u32,
    ) -> Result<FileBatch, StoreError> {
        self.list_files_within_row_budget(query, after, limit, DEFAULT_ROW_BUDGET).await
    }

    async fn list_files_within_row_budget(
        &self,
        query: &FileQuery,
        after: &ListPosition,
        limit: u32,
        budget: RowBudget,
    ) -> Result<FileBatch, StoreError> {
        let mut tx = self.begin_index_scan_snapshot().await?;
        let scan = FileScan { query, budget, after: after.clone(), remaining: limit };
        let (ids, resume) = Box::pin(scan.run(&mut tx)).await?;
        let files = load_files_by_id(&mut tx, &ids).await?;
        tx.rollback().await?;
        Ok(FileBatch { files, resume })
    }
}

/// Loads the files with these IDs, in the same order.
async fn load_files_by_id(tx: &mut Tx, ids: &[String]) -> Result<Vec<File>, StoreError> {
    if ids.is_empty() {
        return Ok(Vec::new());
    }
    let mut select = Statement::new(
        tx,
        select!("AND r.number = f.current JOIN blobs b ON b.id = r.blob WHERE f.id IN "),
    );
    select.list(ids.iter().cloned());
    let mut rows: Vec<Row> = select.build_as().fetch_all(&mut **tx).await?;
    rows.sort_by_cached_key(|row| ids.iter().position(|id| *id == row.id));
    rows.into_iter().map(Row::into_file).collect()
}

/// Returns an `ORDER BY` clause that matches the index. Trashed files can share a name, so the ID breaks ties.
fn order_by_clause(query: &FileQuery) -> &'static str {
    match (&query.vault, query.trashed) {
        (Some(_), false) => " ORDER BY f.name",
        (Some(_), true) => " ORDER BY f.name, f.id",
        (None, false) => " ORDER BY f.vault, f.name",
        (None, true) => " ORDER BY f.vault, f.name, f.id",
    }
}

#[cfg(test)]
mod tests;
