//! Resolving the vaults that key settings refer to.

use crate::{ROWS, Store, StoreError, db::statement::Statement};

impl Store {
    /// Returns the ID and name of each vault whose ID or name is in `texts`.
    pub async fn vaults_by_id_or_name(
        &self,
        texts: &[String],
    ) -> Result<Vec<(String, String)>, StoreError> {
        let mut found = Vec::new();
        for texts in texts.chunks(ROWS) {
            let mut readers = self.readers.acquire().await?;
            let mut select =
                Statement::new(&readers, "SELECT v.id, v.name FROM vaults v WHERE v.id IN ");
            select.list(texts.iter().cloned());
            select.push(" OR v.name IN ").list(texts.iter().cloned());
            let vaults: Vec<(String, String)> = select.build_as().fetch_all(&mut *readers).await?;
            found.extend(vaults);
        }
        Ok(found)
    }
}
