//! Lookups that attribute requests by name to the vault in the URL.

use std::collections::HashMap;

use super::owners::ContentAttribution;
use crate::{
    ROWS, Store, StoreError,
    db::{row::from_row, statement::Statement},
    files::served::pending_id,
};

/// A version of a file, found by the ID that it had while it was pending.
#[derive(Debug)]
pub struct PendingAlias {
    pub attribution: ContentAttribution,
    /// Its content ID on Walrus; empty until it is stored.
    pub content: Vec<u8>,
}

/// Number of versions before and after a file's current one that are searched for a pending ID.
const NEARBY_VERSIONS: i64 = 16;

from_row! {
    struct VersionRow {
        id: Vec<u8>,
        digest: Vec<u8>,
        cid: String,
        content: Vec<u8>,
        file: Vec<u8>,
        vault: String,
        vault_name: String,
        owner: String,
    }
}

impl Store {
    /// Returns the name and owner of each vault by its ID. A vault that was deleted after the request is found by its reserved name.
    pub async fn vault_owners(
        &self,
        vaults: &[Vec<u8>],
    ) -> Result<HashMap<Vec<u8>, ContentAttribution>, StoreError> {
        let (mut connection, mut found) = (self.readers.acquire().await?, HashMap::new());
        for (query, order) in [
            ("SELECT id, name, owner FROM vaults WHERE id IN ", ""),
            (
                "SELECT vault, name, owner FROM reserved_names WHERE vault IN ",
                " ORDER BY reserved_at_ms",
            ),
        ] {
            let missing: Vec<_> = vaults.iter().filter(|id| !found.contains_key(*id)).collect();
            for ids in missing.chunks(ROWS) {
                let mut select = Statement::new(&connection, query);
                select.list(ids.iter().map(|id| bytes_to_string(id))).push(order);
                let rows: Vec<(String, String, String)> =
                    select.build_as().fetch_all(&mut *connection).await?;
                for (vault, vault_name, owner) in rows {
                    let id = vault.clone().into_bytes();
                    found.insert(
                        id,
                        ContentAttribution { vault, vault_name, owner, file: String::new() },
                    );
                }
            }
        }
        Ok(found)
    }

    /// Returns the current content and the vault ID of each file by its ID.
    pub(super) async fn current_content_by_file(
        &self,
        files: &[Vec<u8>],
    ) -> Result<HashMap<Vec<u8>, (Vec<u8>, String)>, StoreError> {
        let (mut connection, mut found) = (self.readers.acquire().await?, HashMap::new());
        for ids in files.chunks(ROWS) {
            let mut select = Statement::new(
                &connection,
                "SELECT f.id, b.content, f.vault FROM files f \
                 JOIN versions r ON r.file = f.id AND r.number = f.current \
                 JOIN blobs b ON b.id = r.blob WHERE f.id IN ",
            );
            select.list(ids.iter().map(|id| bytes_to_string(id)));
            let rows: Vec<(String, Vec<u8>, String)> =
                select.build_as().fetch_all(&mut *connection).await?;
            found
                .extend(rows.into_iter().map(|(id, content, vault)| (id.into(), (content, vault))));
        }
        Ok(found)
    }

    /// Returns these files by their vault ID and the content IDs under which edges served them before certification.
    pub async fn files_by_pending_id(
        &self,
        files: &[Vec<u8>],
    ) -> Result<HashMap<(String, Vec<u8>), PendingAlias>, StoreError> {
        let mut connection = self.readers.acquire().await?;
        let mut found = HashMap::new();
        for ids in files.chunks(ROWS) {
            let mut select = Statement::new(
                &connection,
                "SELECT b.id, b.digest, b.cid, b.content, f.name AS file, f.vault, \
                 v.name AS vault_name, v.owner \
                 FROM files f CROSS JOIN versions r CROSS JOIN blobs b CROSS JOIN vaults v \
                 WHERE r.file = f.id AND b.id = r.blob AND v.id = f.vault AND f.id IN ",
            );
            select.list(ids.iter().map(|id| bytes_to_string(id)));
            select.push(" AND r.number >= f.current - ").bind(NEARBY_VERSIONS);
            select.push(" AND r.number <= f.current + ").bind(NEARBY_VERSIONS);
            let rows: Vec<VersionRow> = select.build_as().fetch_all(&mut *connection).await?;
            for VersionRow { id, digest, cid, content, file, vault, vault_name, owner } in rows {
                let Some(pending) = pending_id(&id, &digest, &cid) else { continue };
                let key = (vault.clone(), pending.id().to_vec());
                let file = bytes_to_string(&file);
                let attribution = ContentAttribution { vault, vault_name, owner, file };
                found.insert(key, PendingAlias { attribution, content });
            }
        }
        Ok(found)
    }

    /// Returns a file in `vault` that has this content.
    pub async fn file_with_content(
        &self,
        vault: &str,
        content: &[u8],
    ) -> Result<Option<ContentAttribution>, StoreError> {
        let row: Option<(Vec<u8>, String, String)> = sqlx::query_as(
            "SELECT f.name, v.name AS vault_name, v.owner FROM blobs b CROSS JOIN versions r \
             CROSS JOIN files f CROSS JOIN vaults v WHERE b.content = $1 \
             AND r.blob = COALESCE(b.split_of, b.id) \
             AND f.id = r.file AND f.vault = $2 AND v.id = f.vault LIMIT 1",
        )
        .bind(content)
        .bind(vault)
        .fetch_optional(&self.readers)
        .await?;
        let vault = vault.to_owned();
        Ok(row.map(|(name, vault_name, owner)| ContentAttribution {
            vault,
            vault_name,
            owner,
            file: bytes_to_string(&name),
        }))
    }
}

fn bytes_to_string(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).into_owned()
}

#[cfg(test)]
mod tests;
