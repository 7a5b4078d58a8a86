//! Looking up the current names of the resources that audit entries identify by ID.

use std::collections::{BTreeSet, HashMap};

use wcdn_proto::KeyId;

use crate::{
    ROWS, Store, StoreError, db::statement::Statement, files::model::FileId,
    vaults::model::VaultId, webhooks::model::WebhookId,
};

const FILES: &str =
    "SELECT f.id, v.name, f.name FROM files f JOIN vaults v ON v.id = f.vault WHERE f.id IN ";

impl Store {
    /// Returns names by ID, for the vaults, files, API keys and webhooks among `ids`. A file is named `VAULT/NAME`.
    pub async fn audit_target_names(
        &self,
        ids: &BTreeSet<String>,
    ) -> Result<HashMap<String, String>, StoreError> {
        let mut connection = self.readers.acquire().await?;
        let mut names = HashMap::new();
        for (query, ids) in [
            ("SELECT id, name FROM vaults WHERE id IN ", ids_of::<VaultId>(ids)),
            ("SELECT id, name FROM api_keys WHERE id IN ", ids_of::<KeyId>(ids)),
            ("SELECT id, name FROM webhooks WHERE id IN ", ids_of::<WebhookId>(ids)),
        ] {
            for ids in ids.chunks(ROWS) {
                let mut select = Statement::new(&connection, query);
                select.list(ids.iter().cloned());
                let rows: Vec<(String, String)> =
                    select.build_as().fetch_all(&mut *connection).await?;
                names.extend(rows);
            }
        }
        for ids in ids_of::<FileId>(ids).chunks(ROWS) {
            let mut select = Statement::new(&connection, FILES);
            select.list(ids.iter().cloned());
            let rows: Vec<(String, String, Vec<u8>)> =
                select.build_as().fetch_all(&mut *connection).await?;
            for (id, vault, name) in rows {
                names.insert(id, format!("{vault}/{}", String::from_utf8_lossy(&name)));
            }
        }
        Ok(names)
    }
}

fn ids_of<Id: std::str::FromStr>(ids: &BTreeSet<String>) -> Vec<String> {
    ids.iter().filter(|id| id.parse::<Id>().is_ok()).cloned().collect()
}
