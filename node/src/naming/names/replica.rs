//! The replica of all vaults' settings and all API keys' permissions, which replaces lookups during an outage.
//!
//! An event removes the records that it supersedes before it is confirmed, and queues their IDs for
//! `control::vault_replica`. Every record is therefore valid at least up to the applied position.
//!
//! While a control plane responds, requests use lookups instead. A lookup also sees a write whose event has not arrived
//! yet, so the first request after creating a member or a bucket policy succeeds. Warm vaults (`warm`) and requests
//! by ID are the exceptions.

mod checkpoint;
mod record;
mod table;

use std::sync::{
    Arc,
    atomic::{AtomicBool, Ordering::Relaxed},
};

use parking_lot::{RwLock, RwLockReadGuard};
use tokio::sync::Notify;
use wcdn_types::{
    KeyId, Name, NameKey, NameTarget, Position,
    pb::edge::v1::{
        KeyReads, ListReplicaRecordsRequest, ListReplicaRecordsResponse, NamedVault, ReplicaRecord,
    },
    vault_replica::MAX_RECORD_IDS,
};

use self::{
    record::{Record, event_key},
    table::{Listing, Table},
};
use super::{NameCache, ReadPermission, VaultSettings, VaultSource, recent::RecentlyUsedCache};

/// Number of changed vaults whose settings are kept from their events.
const MAX_ANNOUNCED_VAULTS: usize = 4_096;

#[derive(Debug)]
pub(super) struct VaultReplica {
    table: RwLock<Table>,
    /// The settings in the latest event of each vault, by ID. Requests by ID use them until the record is loaded again.
    announced: RecentlyUsedCache<Box<str>, (Position, Arc<VaultSettings>)>,
    has_work: Notify,
    /// Whether there are records or API keys that are not saved to disk yet.
    pub(super) is_dirty: AtomicBool,
}

/// The part of a lookup result that the replica knows.
#[derive(Debug)]
pub(super) struct VaultAccess {
    pub(super) vault: NamedVault,
    pub(super) absent_rule_files: Vec<String>,
    /// `None` if the API key is unknown.
    pub(super) reads: Option<KeyReads>,
}

impl VaultReplica {
    pub(super) fn new(memory: u64) -> Self {
        Self {
            table: RwLock::new(Table::new(memory)),
            announced: RecentlyUsedCache::new(MAX_ANNOUNCED_VAULTS),
            has_work: Notify::new(),
            is_dirty: AtomicBool::new(false),
        }
    }

    /// Keeps the vault settings in an event. Call it before the event removes the earlier ones.
    pub(super) fn keep_announced(&self, names: &[Name], at: Position) {
        for name in names {
            if let Some(NameTarget::Route(change)) = &name.leads_to
                && let Some(vault) = change.settings().and_then(VaultSettings::new)
            {
                let id = Box::<str>::from(vault.id());
                self.announced.insert_if(id, (at, Arc::new(vault)), |existing| {
                    existing.is_none_or(|(earlier, _)| *earlier <= at)
                });
            }
        }
    }

    /// Applies the names of an event, after their watermarks are set.
    pub(super) fn apply_event(&self, names: &[Name], at: Position) {
        let mut table = self.table.write();
        for name in names {
            table.invalidate(name.key, at);
            if let Some(NameTarget::Route(change)) = &name.leads_to
                && let Some(id) = change.vault_id()
            {
                table.enqueue_if_missing(id);
            }
        }
        if !table.queued.is_empty() {
            self.has_work.notify_one();
        }
    }

    /// Removes all records from before `at`, and requests them again.
    pub(super) fn remove_before(&self, at: Position) {
        self.table.write().remove_before(at);
        self.request_listing();
    }

    pub(super) fn request_listing(&self) {
        self.table.write().listing = Listing::START;
        self.has_work.notify_one();
    }

    /// Returns whether every record has been listed, and no change is waiting to be loaded.
    pub(super) fn is_complete(&self) -> bool {
        let table = self.table.read();
        table.listing == Listing::Complete && table.queued.is_empty()
    }
}

impl NameCache {
    /// Applies a change to an API key. Must be called before the event is marked as applied.
    pub(crate) fn apply_key_event(&self, id: &KeyId, at: Position) {
        let key = event_key(id.as_str());
        self.files.invalidate(&key, at);
        let mut table = self.replica.table.write();
        table.invalidate(key, at);
        table.enqueue_if_missing(id.as_str());
        self.replica.has_work.notify_one();
    }

    /// Returns a signal that is notified when there may be new [requests](Self::replica_requests). It has one listener.
    pub(crate) fn replica_work_queued(&self) -> &Notify {
        &self.replica.has_work
    }

    /// Returns the requests for the next changed records and the next page, if there are any.
    pub(crate) fn replica_requests(&self) -> Vec<ListReplicaRecordsRequest> {
        let mut requests = Vec::new();
        // The first log snapshot would discard the records.
        if self.fresh_from().epoch == 0 {
            return requests;
        }
        let table = self.replica.table.read();
        if !table.queued.is_empty() {
            let ids = table.queued.iter().take(MAX_RECORD_IDS).map(ToString::to_string).collect();
            requests.push(ListReplicaRecordsRequest { ids, page_token: String::new() });
        }
        if let Listing::Running { page_token } = &table.listing {
            requests.push(ListReplicaRecordsRequest {
                ids: Vec::new(),
                page_token: page_token.clone(),
            });
        }
        requests
    }

    /// Stores the response to such a request. Returns false if it predates this edge's log snapshot.
    pub(crate) fn insert_replica_response(
        &self,
        request: &ListReplicaRecordsRequest,
        response: ListReplicaRecordsResponse,
    ) -> bool {
        let at = Position::from(response.position);
        let mut table = self.replica.table.write();
        if at < self.fresh_from() {
            return false;
        }
        for id in &request.ids {
            // Otherwise the record may have been created after the response.
            if self.files.is_unchanged_since(&event_key(id), at) {
                table.queued.remove(id.as_str());
            }
        }
        // The listing may have restarted while the request was in flight.
        let expected = Listing::Running { page_token: request.page_token.clone() };
        if request.ids.is_empty() && table.listing == expected {
            table.listing = match response.next_page_token.is_empty() {
                true => Listing::Complete,
                false => Listing::Running { page_token: response.next_page_token },
            };
        }
        for record in response.records {
            self.insert_record(&mut table, record, at);
        }
        true
    }

    /// Returns a vault's settings by ID or name, during an outage.
    pub(super) fn replicated_vault(&self, name: &str) -> Option<Arc<VaultSettings>> {
        self.table_in_outage()?.find_vault(name)?.settings()
    }

    /// Returns a vault's settings by ID, even while a control plane responds, and caches them.
    pub(super) fn cache_replicated_vault(&self, id: &str) -> Option<Arc<VaultSettings>> {
        // Read the position first: whatever is read afterwards is valid at least up to it.
        let applied = self.log.positions.applied();
        let vault = self.replica.table.read().get(id)?.settings()?;
        self.insert_vault(id, Arc::clone(&vault), applied, VaultSource::Request);
        Some(vault)
    }

    /// Returns the settings in a vault's latest event. They cannot verify signed URLs.
    pub(super) fn announced_vault(&self, id: &str) -> Option<Arc<VaultSettings>> {
        let (at, vault) = self.replica.announced.find(id)?;
        let is_latest = self.files.is_unchanged_since(&NameKey::of_vault(id), at);
        (is_latest && self.is_fresh(at)).then_some(vault)
    }

    /// Returns an API key's permission to read a vault, during an outage.
    pub(super) fn replicated_permission(
        &self,
        vault_id: &str,
        key_id: &KeyId,
    ) -> Option<ReadPermission> {
        let at = self.log.positions.applied();
        let table = self.table_in_outage()?;
        let access = read_access(&table, vault_id, key_id.as_str())?;
        Some(ReadPermission::new(&access, at))
    }

    /// Returns a vault by ID or name, and an API key's access to it, even while a control plane responds.
    pub(super) fn replicated_access(&self, name: &str, key_id: &str) -> Option<VaultAccess> {
        let table = self.replica.table.read();
        let record = table.find_vault(name)?;
        let vault = record.vault()?;
        Some(VaultAccess {
            vault: vault.settings.clone()?,
            absent_rule_files: vault.absent_rule_files.clone(),
            reads: read_access(&table, &record.id, key_id),
        })
    }

    /// Returns whether `path` is a rule file that the vault is known not to have, during an outage.
    pub(super) fn is_absent_rule_file(&self, vault_id: &str, path: &str) -> bool {
        let Some(table) = self.table_in_outage() else { return false };
        let vault = table.get(vault_id).and_then(Record::vault);
        vault.is_some_and(|vault| vault.absent_rule_files.iter().any(|name| name == path))
    }

    fn table_in_outage(&self) -> Option<RwLockReadGuard<'_, Table>> {
        let is_outage = !self.connectivity.has_session() || self.lookups.is_unreachable();
        (is_outage && self.log.positions.trusts_caches()).then(|| self.replica.table.read())
    }

    /// Inserts a record, or queues it if an event supersedes it. An event sets its watermark before it locks the table, so
    /// it either rejects the record here or removes it later.
    fn insert_record(&self, table: &mut Table, record: ReplicaRecord, at: Position) {
        let Some(record) = Record::new(record) else { return };
        let is_unchanged = |key: &NameKey| self.files.is_unchanged_since(key, at);
        if at < self.fresh_from() || !record.event_keys.iter().all(is_unchanged) {
            table.enqueue_if_missing(&record.id);
        } else if table.insert(record, at) {
            self.replica.is_dirty.store(true, Relaxed);
        }
    }
}

fn read_access(table: &Table, vault_id: &str, key_id: &str) -> Option<KeyReads> {
    let vault = table.get(vault_id)?.vault()?;
    let key = table.get(key_id)?.key()?;
    let member = vault.readers.iter().find(|reader| reader.key_id == key.id);
    Some(key.read_access(vault_id, &vault.owner, member.map(|it| it.until_ms)))
}
