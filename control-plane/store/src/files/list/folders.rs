//! Lists one folder level: its files, and the names of its subfolders.
//!
//! Names are stored as bytes, so both databases sort them bytewise whatever their collation. A folder is therefore one range of
//! the index, and a seek to the end of that range skips its contents.

use super::{
    FileQuery, ListPosition, load_files_by_id,
    scan::{DEFAULT_ROW_BUDGET, FileScan},
};
use crate::{Store, StoreError, db::statement::Statement, files::model::File};

/// Names read per index seek. Reading ahead saves round trips for files and small folders.
const ROWS_PER_SEEK: u32 = 16;

/// An entry of a folder level.
#[derive(Debug)]
pub enum FolderEntry {
    File(Box<File>),
    /// Full path of a subfolder, ending in "/".
    Folder(String),
}

impl Store {
    /// Returns up to `limit` entries after `after` in name order, each with the position that follows it.
    ///
    /// `query` must select one vault. Its name, tag, content, expiry and ID filters are not applied. Every seek finds at least one
    /// entry, so the work is proportional to `limit`, however large the folders are.
    pub async fn list_folder_level(
        &self,
        query: &FileQuery,
        after: ListPosition,
        limit: u32,
    ) -> Result<Vec<(ListPosition, FolderEntry)>, StoreError> {
        let mut tx = self.begin_index_scan_snapshot().await?;
        let mut scan = FileScan { query, budget: DEFAULT_ROW_BUDGET, after, remaining: limit };
        let (mut found, mut ids) = (Vec::<(ListPosition, Option<String>)>::new(), Vec::new());
        let mut has_more = true;
        while has_more && found.len() < limit as usize {
            let mut select = Statement::new(&tx, "SELECT f.vault, f.name, f.id FROM (");
            scan.select_range(&mut select, &tx, ROWS_PER_SEEK);
            select.push(") f ORDER BY f.name, f.id");
            let rows: Vec<(String, Vec<u8>, String)> =
                select.build_as().fetch_all(&mut *tx).await?;
            has_more = rows.len() == ROWS_PER_SEEK as usize;
            for (vault, name, id) in rows {
                if found.len() == limit as usize {
                    break;
                }
                let folder = subfolder(&name, &query.prefix);
                let position = if let Some(folder) = folder {
                    // UTF-8 never contains this byte, so the position follows every name in the folder.
                    ListPosition { vault, name: [folder, &[u8::MAX]].concat(), id: String::new() }
                } else {
                    ids.push(id.clone());
                    ListPosition { vault, name: name.clone(), id }
                };
                if position != scan.after {
                    let folder = folder.map(|it| String::from_utf8_lossy(it).into_owned());
                    found.push((position.clone(), folder));
                    scan.after = position;
                }
            }
        }
        let mut files = load_files_by_id(&mut tx, &ids).await?.into_iter();
        tx.rollback().await?;
        let entries = found.into_iter().filter_map(|(position, folder)| match folder {
            Some(folder) => Some((position, FolderEntry::Folder(folder))),
            None => Some((position, FolderEntry::File(Box::new(files.next()?)))),
        });
        Ok(entries.collect())
    }
}

/// Returns `name` up to and including the first "/" after `prefix`.
fn subfolder<'a>(name: &'a [u8], prefix: &str) -> Option<&'a [u8]> {
    let slash = name.iter().skip(prefix.len()).position(|byte| *byte == b'/')?;
    name.get(..=prefix.len() + slash)
}
