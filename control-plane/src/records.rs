//! The control plane's persistent state: the database, the event log and the audit log.

use std::sync::Arc;

use crate::{audit::AuditLog, log::Log, store::Store};

/// Handles to the database, the event log and the audit log. Clones share them.
#[derive(Debug, Clone)]
pub(crate) struct Records {
    pub(crate) store: Store,
    pub(crate) log: Log,
    pub(crate) audit: Arc<AuditLog>,
}
