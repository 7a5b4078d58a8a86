//! The records of vaults and API keys that every edge holds for an outage.

use wcdn_daemon::fair::OwnerKey;
use wcdn_proto::{pb::edge::v1 as edge, vault_replica::MAX_RECORD_IDS};
use wcdn_store::{Store, StoreError, keys::model::Key, now_ms, vaults::replica::VaultRecord};

use crate::{
    files::ops::names::{READ_ACCESS_OPERATION, key_to_edge_wire, vault_to_edge_wire},
    records::Records,
    refusal::Refusal,
};

/// Maximum number of API keys, and of vaults, in one page.
const PAGE_SIZE: u32 = 500;

/// The prefix that tells the ID of a vault from that of an API key.
const VAULT_ID_PREFIX: &str = "vlt_";

/// The queue for read connections that all edges share, so that a reconnecting fleet cannot crowd out tenants.
const READ_QUEUE: OwnerKey = OwnerKey(1);

/// Returns the requested records, or one page of all records.
///
/// # Errors
/// [`Refusal::Invalid`], and database errors.
#[wcdn_boxed::boxed]
pub async fn list_records(
    records: &Records,
    request: edge::ListReplicaRecordsRequest,
) -> Result<edge::ListReplicaRecordsResponse, Refusal> {
    let edge::ListReplicaRecordsRequest { ids, page_token } = request;
    if ids.len() > MAX_RECORD_IDS || ids.iter().any(|id| id.contains('\0')) {
        let problem = format!("must contain at most {MAX_RECORD_IDS} IDs of vaults or API keys");
        return Err(Refusal::invalid("ids", problem));
    }
    if page_token.contains('\0') {
        return Err(Refusal::invalid("page_token", "is not the token of a previous page"));
    }
    // Take the position before reading the database, so that no later event is older than the response.
    let position = Some(records.log.state().read().position().into());
    let store = &records.store;
    let reading = if ids.is_empty() {
        store.in_time(read_page(store, page_token, PAGE_SIZE))
    } else {
        store.in_time(read_by_id(store, ids))
    };
    let response = store.in_turn(READ_QUEUE, reading).await?;
    Ok(edge::ListReplicaRecordsResponse { position, ..response })
}

async fn read_by_id(
    store: &Store,
    ids: Vec<String>,
) -> Result<edge::ListReplicaRecordsResponse, StoreError> {
    let (vault_ids, key_ids): (Vec<String>, Vec<String>) =
        ids.into_iter().partition(|id| id.starts_with(VAULT_ID_PREFIX));
    let keys = store.unrevoked_keys(&key_ids).await?;
    let vaults = store.vault_records(&vault_ids, READ_ACCESS_OPERATION.role()).await?;
    Ok(to_response(&keys, vaults, String::new()))
}

/// Reads the records that follow the ID `after`. The last page of keys also has the first page of vaults.
async fn read_page(
    store: &Store,
    mut after: String,
    size: u32,
) -> Result<edge::ListReplicaRecordsResponse, StoreError> {
    let last_index = size as usize - 1;
    let mut keys = Vec::new();
    if !after.starts_with(VAULT_ID_PREFIX) {
        keys = store.list_keys(&after, now_ms(), size).await?;
        if let Some(last) = keys.get(last_index) {
            return Ok(to_response(&keys, Vec::new(), last.id.to_string()));
        }
        after.clear();
    }
    let ids = store.vault_ids_after(&after, size).await?;
    let vaults = store.vault_records(&ids, READ_ACCESS_OPERATION.role()).await?;
    Ok(to_response(&keys, vaults, ids.get(last_index).cloned().unwrap_or_default()))
}

fn to_response(
    keys: &[Key],
    vaults: Vec<VaultRecord>,
    next_page_token: String,
) -> edge::ListReplicaRecordsResponse {
    let records = keys.iter().map(key_record).chain(vaults.into_iter().map(vault_record)).collect();
    edge::ListReplicaRecordsResponse { position: None, records, next_page_token }
}

fn key_record(key: &Key) -> edge::ReplicaRecord {
    edge::ReplicaRecord { vault: None, key: Some(key_to_edge_wire(key, now_ms())) }
}

fn vault_record(record: VaultRecord) -> edge::ReplicaRecord {
    let VaultRecord { vault, link_keys, restriction, readers, absent_rule_files } = record;
    let vault = edge::ReplicatedVault {
        settings: Some(vault_to_edge_wire(&vault, &link_keys).restricted(restriction)),
        name: vault.name,
        owner: vault.settings.owner,
        readers,
        absent_rule_files,
    };
    edge::ReplicaRecord { vault: Some(vault), key: None }
}

#[cfg(test)]
mod tests {
    use wcdn_proto::Scopes;
    use wcdn_store::{audit::author::Author, keys::api_key::ApiKey};

    use super::*;
    use crate::testing::{Backend, add_vault, on_both};

    on_both!(pages_contain_every_key_and_vault_once);

    async fn pages_contain_every_key_and_vault_once(on: Backend) {
        let (_fresh, store) = on.store().await;
        let author = Author::internal("control-plane");
        for name in ["a", "b", "c"] {
            add_vault(&store, name).await;
            store.add_key(name, &ApiKey::generate(), Scopes::NONE, &author).await.unwrap();
        }
        let all = read_page(&store, String::new(), PAGE_SIZE).await.unwrap();
        assert_eq!((all.records.len(), all.next_page_token.as_str()), (6, ""));
        for size in 1..=3 {
            let mut page = read_page(&store, String::new(), size).await.unwrap();
            let mut listed = page.records;
            while !page.next_page_token.is_empty() {
                page = read_page(&store, page.next_page_token, size).await.unwrap();
                listed.extend(page.records);
            }
            assert_eq!(listed.len(), all.records.len(), "pages of {size}");
            assert!(all.records.iter().all(|record| listed.contains(record)), "pages of {size}");
        }
    }
}
