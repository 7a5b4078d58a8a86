//! Methods of the generated `Change` message.

use crate::pb::admin::v1::Change;

impl Change {
    /// Whether this is the provisional change of a bulk job that is still running.
    pub fn is_running(&self) -> bool {
        self.committed_at_ms == 0
    }
}
