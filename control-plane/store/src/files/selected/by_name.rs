//! The content behind a file name, for requests that identify content by URL.

use wcdn_proto::{RemovalTarget, pb::event::v1::FileDetails};

use crate::{
    Store, StoreError,
    db::{statement::Statement, states::with_states},
    files::{
        CORRUPT_FILE_ERROR,
        list::prefix_upper_bound,
        served::{ServedRow, is_served_by_id, is_served_from_spool, served_columns},
    },
    sql,
    vaults::model::VaultId,
};

impl Store {
    /// Returns the content that edges serve for a name or for one version of it, and true. If they serve none yet, returns the
    /// content that they are about to serve, and false. A file that waits for its batch has only a CID.
    pub async fn content_for_name(
        &self,
        vault: &VaultId,
        name: &str,
        version: Option<u32>,
    ) -> Result<Option<(RemovalTarget, bool)>, StoreError> {
        let row: Option<(Vec<u8>, String, i64)> = sqlx::query_as(with_states!(concat!(
            "SELECT CASE WHEN b.is_split = 1 AND b.cid = '' THEN SUBSTR(b.id, 1, 32) \
             ELSE b.content END, b.cid, CAST(CASE WHEN ",
            is_served_by_id!(),
            " THEN 1 ELSE 0 END AS BIGINT) AS is_served \
             FROM files f JOIN versions r ON r.file = f.id JOIN blobs b ON b.id = r.blob \
             WHERE f.vault = $1 AND f.name = $2 AND f.trashed_at_ms = 0 \
             AND LENGTH(b.content) + LENGTH(b.cid) + b.is_split > 0 AND (r.number = $3 OR $3 < 0 \
             AND r.number <= f.current) ORDER BY is_served DESC, r.number DESC LIMIT 1"
        )))
        .bind(vault.as_str())
        .bind(name.as_bytes())
        .bind(version.map_or(-1, i64::from))
        .fetch_optional(&self.readers)
        .await?;
        let Some((content, cid, is_served)) = row else { return Ok(None) };
        let content = match content.is_empty() {
            true => cid.parse().ok().map(RemovalTarget::Ipfs),
            false => content[..].try_into().ok().map(RemovalTarget::Walrus),
        };
        Ok(Some((content.ok_or(CORRUPT_FILE_ERROR)?, is_served != 0)))
    }

    /// Returns the ID and the details of the version that a name serves, if that version is pending.
    pub async fn pending_for_name(
        &self,
        vault: &VaultId,
        name: &str,
    ) -> Result<Option<(RemovalTarget, FileDetails)>, StoreError> {
        let select = sqlx::query_as(with_states!(concat!(
            "SELECT f.name, CAST(0 AS BIGINT) AS encrypted, ",
            served_columns!(),
            " FROM files f JOIN versions r ON r.file = f.id JOIN blobs b ON b.id = r.blob \
             WHERE f.vault = $1 AND f.name = $2 AND f.trashed_at_ms = 0 AND r.number <= f.current \
             AND (",
            is_served_by_id!(),
            " OR ",
            is_served_from_spool!(),
            ") ORDER BY r.number DESC LIMIT 1"
        )));
        let row: Option<ServedRow> =
            select.bind(vault.as_str()).bind(name.as_bytes()).fetch_optional(&self.readers).await?;
        Ok(row.filter(ServedRow::is_pending).and_then(|row| Some((row.content()?, row.details()))))
    }

    /// Returns up to `limit` file names that start with `prefix`, excluding the trash.
    pub async fn names_with_prefix(
        &self,
        vault: &VaultId,
        prefix: &str,
        limit: usize,
    ) -> Result<Vec<String>, StoreError> {
        let mut readers = self.readers.acquire().await?;
        let mut select =
            Statement::new(&readers, "SELECT name FROM files WHERE trashed_at_ms = 0 AND vault = ");
        select.bind(vault.to_string()).push(" AND name >= ").bind(prefix.as_bytes().to_vec());
        if let Some(end) = prefix_upper_bound(prefix.as_bytes()) {
            select.push(" AND name < ").bind(end);
        }
        select.push(" ORDER BY name LIMIT ").bind(sql(limit as u64));
        let names: Vec<Vec<u8>> = select.build_scalar().fetch_all(&mut *readers).await?;
        names
            .into_iter()
            .map(|name| String::from_utf8(name).map_err(|_| CORRUPT_FILE_ERROR))
            .collect()
    }
}
