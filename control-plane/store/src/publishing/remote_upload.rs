//! The encoding of `blobs.remote`: an endpoint's name, a space, and a file ID.

use crate::db::statement::Statement;

/// An upload that was started at a Tusky endpoint.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RemoteUpload<'a> {
    /// The endpoint's configured name.
    pub endpoint: &'a str,
    /// The file's ID at that endpoint.
    pub file_id: &'a str,
}

impl<'a> RemoteUpload<'a> {
    /// Decodes the `remote` column. Returns `None` if no upload was started.
    pub fn from_db_value(value: &'a str) -> Option<Self> {
        let (endpoint, file_id) = value.split_once(' ')?;
        Some(Self { endpoint, file_id })
    }

    pub(super) fn to_db_value(self) -> String {
        format!("{} {}", self.endpoint, self.file_id)
    }
}

/// Appends the condition that a row's upload was started at this endpoint.
pub(super) fn push_is_at_endpoint(statement: &mut Statement, endpoint: &str) {
    let prefix = RemoteUpload { endpoint, file_id: "" }.to_db_value();
    statement.push("SUBSTR(remote, 1, LENGTH(").bind(prefix.clone()).push(")) = ").bind(prefix);
}
