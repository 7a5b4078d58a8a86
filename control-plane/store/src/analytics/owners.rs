//! Attribution of content and files to vaults. Content belongs to a vault that has a file with it, preferably one whose
//! owner uploaded it first.

use std::{cmp::Reverse, collections::HashMap};

use wcdn_proto::BlobId;

use crate::{
    ROWS, Store, StoreError,
    db::{row::from_row, statement::Statement},
};

/// The vault and file that some content is attributed to.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ContentAttribution {
    /// The vault's ID.
    pub vault: String,
    pub vault_name: String,
    pub owner: String,
    /// The file name.
    pub file: String,
}

from_row! {
    struct Row {
        id: Vec<u8>,
        file: Vec<u8>,
        vault: String,
        vault_name: String,
        owner: String,
        digest: Vec<u8>,
        held_since_ms: i64,
    }
}

impl Row {
    /// Orders the rows of one content so that its first holder is the least. A later upload or import never takes its place.
    fn precedence(&self) -> (bool, i64) {
        // A patch ID comes from the upload that was batched; an import of it has no digest.
        let is_imported_patch = self.id.len() > size_of::<BlobId>() && self.digest.is_empty();
        (is_imported_patch, self.held_since_ms)
    }
}

/// Selects the rows `b` of `$tables` by a list of values of the column `$id`, each with one of its files.
macro_rules! select_owners {
    ($id:literal, $tables:literal) => {
        concat!(
            "SELECT ",
            $id,
            " AS id, f.name AS file, v.id AS vault, v.name AS vault_name, v.owner, b.digest, \
             (SELECT MIN(r.created_at_ms) FROM versions r \
              WHERE r.blob = COALESCE(b.split_of, b.id)) AS held_since_ms FROM ",
            $tables,
            " JOIN files f ON f.id = COALESCE( \
               (SELECT r.file FROM versions r JOIN files g ON g.id = r.file \
                JOIN vaults w ON w.id = g.vault \
                WHERE r.blob = COALESCE(b.split_of, b.id) AND w.owner = b.owner LIMIT 1), \
               (SELECT r.file FROM versions r WHERE r.blob = COALESCE(b.split_of, b.id) LIMIT 1)) \
             JOIN vaults v ON v.id = f.vault WHERE ",
            $id,
            " IN "
        )
    };
}

const SELECT_CONTENT_OWNERS: &str = select_owners!("b.content", "blobs b");

/// An edge serves a repacked file under its former patch ID for as long as it has the old quilt.
const SELECT_FORMER_PATCH_OWNERS: &str =
    select_owners!("m.patch", "former_patches m JOIN blobs b ON b.id = m.blob");

impl Store {
    /// Returns the vault and file of each content. Content that no vault holds is omitted.
    pub async fn content_owners(
        &self,
        contents: &[Vec<u8>],
    ) -> Result<HashMap<Vec<u8>, ContentAttribution>, StoreError> {
        let (mut connection, mut found) = (self.readers.acquire().await?, HashMap::new());
        for ids in contents.chunks(ROWS) {
            let mut select = Statement::new(&connection, SELECT_CONTENT_OWNERS);
            select.list(ids.iter().cloned());
            let mut rows: Vec<Row> = select.build_as().fetch_all(&mut *connection).await?;
            let patches = Vec::from_iter(ids.iter().filter(|id| id.len() > size_of::<BlobId>()));
            if !patches.is_empty() {
                let mut select = Statement::new(&connection, SELECT_FORMER_PATCH_OWNERS);
                select.list(patches.into_iter().cloned());
                rows.extend(select.build_as::<Row>().fetch_all(&mut *connection).await?);
            }
            rows.sort_by_key(|row| Reverse(row.precedence()));
            for Row { id, file, vault, vault_name, owner, .. } in rows {
                let file = String::from_utf8_lossy(&file).into_owned();
                found.insert(id, ContentAttribution { vault, vault_name, owner, file });
            }
        }
        Ok(found)
    }

    /// Returns the current vault and name of each file, by file ID. Deleted files are omitted.
    pub async fn file_owners(
        &self,
        files: &[Vec<u8>],
    ) -> Result<HashMap<Vec<u8>, ContentAttribution>, StoreError> {
        let (mut connection, mut found) = (self.readers.acquire().await?, HashMap::new());
        for ids in files.chunks(ROWS) {
            let mut select = Statement::new(
                &connection,
                "SELECT f.id, f.name, v.id AS vault, v.name AS vault_name, v.owner FROM files f \
                 JOIN vaults v ON v.id = f.vault WHERE f.id IN ",
            );
            select.list(ids.iter().map(|id| String::from_utf8_lossy(id).into_owned()));
            let rows: Vec<(String, Vec<u8>, String, String, String)> =
                select.build_as().fetch_all(&mut *connection).await?;
            for (id, name, vault, vault_name, owner) in rows {
                let file = String::from_utf8_lossy(&name).into_owned();
                found
                    .insert(id.into_bytes(), ContentAttribution { vault, vault_name, owner, file });
            }
        }
        Ok(found)
    }
}
