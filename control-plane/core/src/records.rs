//! The control plane's persistent state: the database, the event log and the audit log.

use std::sync::Arc;

use wcdn_store::Store;

use crate::{audit::AuditLog, log::Log, master_key::MasterKey};

/// Handles to the database, the event log, the audit log and the master key. Clones share them.
#[derive(Debug, Clone)]
pub struct Records {
    pub store: Store,
    pub log: Log,
    pub audit: Arc<AuditLog>,
    pub master_key: MasterKey,
}

impl Records {
    /// Returns handles that read through the connections that are reserved for edges' lookups.
    pub fn for_edges(&self) -> Self {
        Self { store: self.store.for_edges(), ..self.clone() }
    }
}
