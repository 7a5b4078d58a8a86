//! The pool follows a list of public operators.

use std::time::Duration;

use tokio::time::sleep;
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

/// Backoff after a failed refresh. The refresh interval also caps it.
const BACKOFF: Backoff = Backoff::new(Duration::from_secs(60), Duration::from_secs(1_024 * 60));

impl Monitor {
    /// Brings the pool up to date with a list, if there is one, again and again.
    pub(super) async fn refresh(&self, from: &str, every: Duration) {
        let mut failures = 0;
        while !from.is_empty() {
            let done = self.refresh_once(from).await;
            let pause = match &done {
                Ok(_) => every,
                Err(_) => every.min(BACKOFF.delay(failures)),
            };
            failures = if done.is_ok() { 0 } else { failures.saturating_add(1) };
            match done {
                Ok(None) => {}
                Ok(Some(change)) => {
                    tracing::info!(
                        from,
                        change = change.id,
                        "origin pool updated from the operator list"
                    );
                }
                Err(error) => {
                    let error: &dyn std::error::Error = &error;
                    tracing::warn!(
                        from,
                        error,
                        "cannot update the origin pool from the operator list"
                    );
                }
            }
            sleep(pause).await;
        }
    }

    async fn refresh_once(&self, from: &str) -> Result<Option<CommittedChange>, RefreshError> {
        let operators = self.lists.read(from).await?;
        let merge =
            |pool: &mut OriginPool| Ok(!self.lists.merge(pool, &operators, false)?.is_empty());
        self.pools.edit(&Author::internal(BY), merge).await
    }
}
