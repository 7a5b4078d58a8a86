//! The pool follows a list of public operators.

use std::time::Duration;

use wcdn_proto::{Backoff, pb::edge::v1::OriginPool};
use wcdn_store::{audit::author::Author, log::model::CommittedChange};

use super::{BY, Monitor, operators::ListError};
use crate::log::LogError;

/// Why the pool does not follow a list.
#[derive(Debug, thiserror::Error)]
pub(crate) enum RefreshError {
    /// The list is the reason.
    #[error(transparent)]
    List(#[from] ListError),
    /// The pool cannot be changed.
    #[error(transparent)]
    Log(#[from] LogError),
}

/// Returns the backoff after a failed refresh, which is never longer than the refresh interval.
pub(super) fn refresh_backoff(interval: Duration) -> Backoff {
    Backoff::new(Duration::from_secs(60), interval.min(Duration::from_secs(1_024 * 60)))
}

impl Monitor {
    /// Updates the pool from the list at `from`.
    pub(super) async fn refresh(&self, from: &str) -> Result<(), RefreshError> {
        if let Some(change) = self.refresh_once(from).await? {
            tracing::info!(from, change = change.id, "origin pool updated from the operator list");
        }
        Ok(())
    }

    async fn refresh_once(&self, from: &str) -> Result<Option<CommittedChange>, RefreshError> {
        let operators = self.lists.read(from).await?;
        let merge =
            |pool: &mut OriginPool| Ok(!self.lists.merge(pool, &operators, false)?.is_empty());
        self.pools.edit(&Author::internal(BY), merge).await
    }
}
