//! Batched reads of the vault data that every edge holds.

use std::collections::BTreeMap;

use sqlx::AnyConnection;
use wcdn_proto::pb::edge::v1::{Restriction, VaultReader};
use wcdn_site::{HEADERS, REDIRECTS};

use super::{
    Row,
    model::{Vault, VaultAccessPolicy},
    select_where,
};
use crate::{
    Store, StoreError,
    db::statement::Statement,
    members::model::Role,
    number,
    signed_urls::model::{UrlSigningKey, UrlSigningKeys},
    tenants::restriction::{decode_restriction, restriction_of_vault},
};

/// A vault, with the data that edges need to authorize requests for it.
#[derive(Debug)]
pub struct VaultRecord {
    pub vault: Vault,
    pub link_keys: Vec<UrlSigningKey>,
    pub restriction: Restriction,
    /// Empty unless edges accept API keys for the vault. Memberships may have expired.
    pub readers: Vec<VaultReader>,
    /// Empty unless the vault is a website.
    pub absent_rule_files: Vec<String>,
}

/// Records by vault ID.
type VaultRecords = BTreeMap<String, VaultRecord>;

impl Store {
    /// Returns the vault IDs that follow `after`, oldest first.
    pub async fn vault_ids_after(
        &self,
        after: &str,
        limit: u32,
    ) -> Result<Vec<String>, StoreError> {
        let select = sqlx::query_scalar("SELECT id FROM vaults WHERE id > $1 ORDER BY id LIMIT $2");
        Ok(select.bind(after).bind(i64::from(limit)).fetch_all(&self.readers).await?)
    }

    /// Returns the records of those vaults that exist. Members with at least `reader_role` count as readers.
    pub async fn vault_records(
        &self,
        ids: &[String],
        reader_role: Role,
    ) -> Result<Vec<VaultRecord>, StoreError> {
        if ids.is_empty() {
            return Ok(Vec::new());
        }
        let mut connection = self.readers.acquire().await?;
        let mut records = select_records(&mut connection, ids).await?;
        add_readers(&mut connection, &mut records, reader_role).await?;
        add_absent_rule_files(&mut connection, &mut records).await?;
        Ok(records.into_values().collect())
    }
}

async fn select_records(
    connection: &mut AnyConnection,
    ids: &[String],
) -> Result<VaultRecords, StoreError> {
    let mut settings = select_where(connection, "v.id IN ");
    settings.list(ids.iter().cloned());
    let rows: Vec<Row> = settings.build_as().fetch_all(&mut *connection).await?;
    let mut rows: BTreeMap<String, Row> =
        rows.into_iter().map(|row| (row.id.clone(), row)).collect();

    let mut details = Statement::new(
        connection,
        concat!(
            "SELECT v.id, v.link_keys, ",
            restriction_of_vault!(),
            " FROM vaults v WHERE v.id IN "
        ),
    );
    details.list(ids.iter().cloned());
    let details: Vec<(String, String, i64)> =
        details.build_as().fetch_all(&mut *connection).await?;

    let mut records = VaultRecords::new();
    for (id, link_keys, restriction) in details {
        // A damaged vault must not keep the others from edges. Its own lookups report the damage.
        let Some(Ok(vault)) = rows.remove(&id).map(Row::into_vault) else { continue };
        let Ok(link_keys) = link_keys.parse::<UrlSigningKeys>() else { continue };
        let record = VaultRecord {
            vault,
            link_keys: link_keys.into_vec(),
            restriction: decode_restriction(restriction),
            readers: Vec::new(),
            absent_rule_files: Vec::new(),
        };
        records.insert(id, record);
    }
    Ok(records)
}

async fn add_readers(
    connection: &mut AnyConnection,
    records: &mut VaultRecords,
    reader_role: Role,
) -> Result<(), StoreError> {
    let ids = matching_ids(records, |vault| vault.settings.access == VaultAccessPolicy::Key);
    if ids.is_empty() {
        return Ok(());
    }
    let mut members = Statement::new(
        connection,
        "SELECT m.vault, m.member, m.role, m.until_ms FROM members m \
         JOIN api_keys k ON k.id = m.member AND k.revoked_at_ms = 0 WHERE m.vault IN ",
    );
    members.list(ids).push(" ORDER BY m.vault, m.member");
    let rows: Vec<(String, String, i64, i64)> =
        members.build_as().fetch_all(&mut *connection).await?;
    for (vault, key_id, role, until_ms) in rows {
        if Role::from_number(role).is_some_and(|role| role >= reader_role)
            && let Some(record) = records.get_mut(&vault)
        {
            record.readers.push(VaultReader { key_id, until_ms: number(until_ms) });
        }
    }
    Ok(())
}

async fn add_absent_rule_files(
    connection: &mut AnyConnection,
    records: &mut VaultRecords,
) -> Result<(), StoreError> {
    let ids = matching_ids(records, |vault| vault.settings.is_site);
    if ids.is_empty() {
        return Ok(());
    }
    for name in [REDIRECTS, HEADERS] {
        let mut absent = Statement::new(
            connection,
            "SELECT v.id FROM vaults v WHERE NOT EXISTS (SELECT 1 FROM files f \
             WHERE f.vault = v.id AND f.trashed_at_ms = 0 AND f.name = ",
        );
        absent.bind(name.as_bytes()).push(") AND v.id IN ").list(ids.iter().cloned());
        for id in absent.build_scalar::<String>().fetch_all(&mut *connection).await? {
            records.entry(id).and_modify(|record| record.absent_rule_files.push(name.to_owned()));
        }
    }
    Ok(())
}

fn matching_ids(records: &VaultRecords, matches: impl Fn(&Vault) -> bool) -> Vec<String> {
    records.iter().filter(|(_, record)| matches(&record.vault)).map(|(id, _)| id.clone()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{Backend, StoreExt as _, add_vault, on_both};

    on_both!(vault_records_are_paged_and_name_absent_rule_files);

    async fn vault_records_are_paged_and_name_absent_rule_files(on: Backend) {
        let (_fresh, store) = on.store().await;
        add_vault(&store, "docs").await;
        add_vault(&store, "photos").await;
        store.run("UPDATE vaults SET site = 1, access = 2 WHERE name = 'docs'").await;

        let mut ids = store.vault_ids_after("", 1).await.unwrap();
        assert_eq!(ids.len(), 1);
        let rest = store.vault_ids_after(&ids[0], 9).await.unwrap();
        ids.extend(rest);
        assert_eq!(ids.len(), 2);

        ids.push("vlt_deleted".to_owned());
        let mut records = store.vault_records(&ids, Role::Viewer).await.unwrap();
        records.sort_by(|a, b| a.vault.name.cmp(&b.vault.name));
        let [docs, photos] = &records[..] else { panic!("{records:?}") };
        assert_eq!(docs.vault.settings.access, VaultAccessPolicy::Key);
        assert_eq!(docs.absent_rule_files, [REDIRECTS, HEADERS]);
        assert!(photos.absent_rule_files.is_empty());
        assert_eq!(photos.link_keys, store.url_signing_keys(&photos.vault.id).await.unwrap());
        assert!(store.unrevoked_keys(&ids).await.unwrap().is_empty());
    }
}
