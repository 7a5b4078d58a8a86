//! One vault or API key in the replica.

use std::sync::Arc;

use prost::Message as _;
use wcdn_types::{
    KeyId, NameKey, normalize_nfc,
    pb::edge::v1::{ReplicaRecord, ReplicatedKey, ReplicatedVault},
};

use crate::{
    names::VaultSettings,
    site::{HEADERS, REDIRECTS},
};

/// Estimated memory of a record and its index entries, without its strings.
const RECORD_OVERHEAD_BYTES: usize = 1_024;

/// Estimated memory of one member, owner or vault in a record's lists, without its text.
const LIST_ITEM_OVERHEAD_BYTES: usize = 64;

/// The vault ID under which API keys get their watermarks, like file names. No vault has it.
const API_KEYS_VAULT: &str = "/api-keys";

#[derive(Debug, PartialEq)]
pub(super) struct Record {
    pub(super) id: Arc<str>,
    /// The keys of the events that supersede the record.
    pub(super) event_keys: Vec<NameKey>,
    /// Estimated memory usage.
    pub(super) bytes: u64,
    pub(super) wire: ReplicaRecord,
}

impl Record {
    /// Returns `None` if the record is malformed, or of a kind that this version does not know.
    pub(super) fn new(wire: ReplicaRecord) -> Option<Self> {
        let id: Arc<str> = match &wire.vault {
            Some(vault) => vault.settings.as_ref()?.id.as_str().into(),
            None => wire.key.as_ref()?.id.as_str().into(),
        };
        let mut event_keys = vec![event_key(&id)];
        let mut list_items = wire.key.as_ref().map_or(0, |key| key.owners.len() + key.vaults.len());
        if let Some(vault) = &wire.vault {
            list_items += vault.readers.len();
            event_keys.push(NameKey::of_vault(&normalize_nfc(&vault.name)));
            if vault.settings.as_ref()?.site {
                event_keys.extend([REDIRECTS, HEADERS].map(|name| NameKey::of_file(&id, name)));
            }
        }
        let bytes =
            RECORD_OVERHEAD_BYTES + list_items * LIST_ITEM_OVERHEAD_BYTES + wire.encoded_len();
        Some(Self { id, event_keys, bytes: bytes as u64, wire })
    }

    pub(super) fn vault(&self) -> Option<&ReplicatedVault> {
        self.wire.vault.as_ref()
    }

    pub(super) fn key(&self) -> Option<&ReplicatedKey> {
        self.wire.key.as_ref()
    }

    /// Builds the vault's settings. They are not kept, because most records are never used.
    pub(super) fn settings(&self) -> Option<Arc<VaultSettings>> {
        VaultSettings::new(self.vault()?.settings.clone()?).map(Arc::new)
    }
}

/// Returns the key of the watermark that every change to a vault or an API key advances.
pub(super) fn event_key(id: &str) -> NameKey {
    match id.parse::<KeyId>() {
        Ok(_) => NameKey::of_file(API_KEYS_VAULT, id),
        Err(_) => NameKey::of_vault(id),
    }
}
