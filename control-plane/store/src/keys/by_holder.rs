//! Finding the keys of people and trust rules.

use super::{
    holder::Holders,
    model::Key,
    row::{Row, select},
};
use crate::{Store, StoreError, vaults::escape_like};

impl Store {
    /// Returns the key of the holder with this ID, unless it is revoked.
    pub async fn key_of_holder(&self, holder_id: &str) -> Result<Option<Key>, StoreError> {
        let select = sqlx::query_as(select!(
            "WHERE k.holder_id = $1 AND k.holder_id <> '' AND k.revoked_at_ms = 0"
        ));
        let row: Option<Row> = select.bind(holder_id).fetch_optional(&self.readers).await?;
        row.map(Row::into_key).transpose()
    }

    /// Returns the keys of some holders, including revoked ones.
    pub async fn keys_of_holders(&self, holders: Holders<'_>) -> Result<Vec<Key>, StoreError> {
        let select =
            sqlx::query_as(select!("WHERE k.holder_id LIKE $1 ESCAPE '\\' ORDER BY k.holder_id"));
        let pattern = format!("{}%", escape_like(&holders.id_prefix()));
        let rows: Vec<Row> = select.bind(pattern).fetch_all(&self.readers).await?;
        rows.into_iter().map(Row::into_key).collect()
    }
}
