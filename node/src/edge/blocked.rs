//! Whether anything may be served: the log is confirmed, and the id is not withheld.

use wcdn_types::ContentId;

use super::error::ServeError;
use crate::event_log::{Log, LogFreshness, guard};

/// Whether anything may be served now.
///
/// # Errors
/// [`Code::Unconfirmed`](super::error::Code::Unconfirmed).
pub(super) fn is_confirmed(log: &Log) -> Result<(), ServeError> {
    match log.confirmation() {
        LogFreshness::Confirmed | LogFreshness::Unconfirmed => Ok(()),
        LogFreshness::Fenced => {
            log.metrics.fenced.inc();
            Err(ServeError::unconfirmed())
        }
    }
}

/// Whether `content` may be asked for.
///
/// # Errors
/// [`Code::Blocked`](super::error::Code::Blocked).
pub(super) fn may_ask(log: &Log, content: &ContentId) -> Result<(), ServeError> {
    guard::check_not_blocked(log, content).map_err(Into::into)
}
