//! The lineage of the followed event log. It survives a restart as the pepper in the saved names.

use std::sync::Arc;

use tokio::sync::watch;
use wcdn_types::{
    Position,
    lineage::log_lineage,
    pb::edge::v1::{FollowedLog, Welcome},
};

/// The lineage that all of this edge's sessions share.
#[derive(Debug, Default)]
pub(crate) struct Lineage {
    state: watch::Sender<State>,
    /// Cloned by every [`Rejection`].
    rejections: Arc<()>,
}

/// A guard that exists while the edge rejects one control plane's log.
#[derive(Debug)]
pub(crate) struct Rejection {
    _count: Arc<()>,
}

#[derive(Debug, Default)]
struct State {
    /// Empty if unknown.
    id: String,
    /// Positions in lower epochs belong to another lineage.
    first_epoch: u64,
    /// The highest epoch of an accepted session, whose snapshot may still be loading.
    last_epoch: u64,
}

impl Lineage {
    /// Describes the followed log for a registration. `pepper` identifies it until a session does.
    pub(crate) fn describe(
        &self,
        pepper: Option<[u8; 32]>,
        known: Position,
        in_use: bool,
    ) -> FollowedLog {
        self.state.send_modify(|state| {
            if let Some(pepper) = pepper.filter(|_| state.id.is_empty()) {
                state.id = log_lineage(&pepper);
            }
        });
        let state = self.state.borrow();
        FollowedLog { lineage: state.id.clone(), epoch: known.epoch.max(state.last_epoch), in_use }
    }

    /// Follows the log of a control plane that accepted `registered`. Returns false if another session has changed the
    /// lineage since, so that the edge must register again.
    pub(crate) fn follow(&self, registered: &FollowedLog, welcome: &Welcome) -> bool {
        let epoch = Position::from(welcome.head).epoch;
        self.state.send_if_modified(|state| {
            if differs(&state.id, welcome) {
                if state.id != registered.lineage {
                    return false;
                }
                state.id.clone_from(&welcome.lineage);
                state.first_epoch = epoch;
            }
            state.last_epoch = state.last_epoch.max(epoch);
            true
        })
    }

    /// Returns the lineage, or that of `pepper` before the first session. Empty if unknown.
    pub(crate) fn id(&self, pepper: Option<[u8; 32]>) -> String {
        let id = self.state.borrow().id.clone();
        pepper.filter(|_| id.is_empty()).map_or(id, |pepper| log_lineage(&pepper))
    }

    /// Follows the log of a peer's state. Returns false if the edge already follows another lineage.
    pub(crate) fn follow_peer(&self, id: &str, epoch: u64) -> bool {
        self.state.send_if_modified(|state| {
            if state.id.is_empty() {
                id.clone_into(&mut state.id);
                state.first_epoch = epoch;
            } else if state.id != id {
                return false;
            }
            state.last_epoch = state.last_epoch.max(epoch);
            true
        })
    }

    /// Waits until the edge follows another lineage than that of `welcome`.
    ///
    /// # Cancel safety
    /// Cancel safe.
    pub(crate) async fn left(&self, welcome: &Welcome) {
        let mut state = self.state.subscribe();
        drop(state.wait_for(|state| differs(&state.id, welcome)).await);
    }

    /// Returns whether a position that this edge applied belongs to the current lineage.
    pub(crate) fn contains(&self, position: Position) -> bool {
        position.epoch >= self.state.borrow().first_epoch
    }

    pub(crate) fn reject(&self) -> Rejection {
        Rejection { _count: Arc::clone(&self.rejections) }
    }

    pub(crate) fn has_rejections(&self) -> bool {
        Arc::strong_count(&self.rejections) > 1
    }
}

/// Older control planes send no lineage, and match any.
fn differs(id: &str, welcome: &Welcome) -> bool {
    !welcome.lineage.is_empty() && welcome.lineage != id
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt as _;

    use super::*;

    fn at(epoch: u64) -> Position {
        Position { epoch, seq: 0 }
    }

    fn welcome(lineage: &str, epoch: u64) -> Welcome {
        Welcome { lineage: lineage.to_owned(), head: Some(at(epoch).into()), ..Welcome::default() }
    }

    #[tokio::test]
    async fn sessions_of_two_lineages_never_stay_open_together() {
        let lineage = Lineage::default();
        let registered = lineage.describe(None, Position::ORIGIN, false);
        assert!(lineage.follow(&registered, &welcome("a", 1)));
        assert!(!lineage.follow(&registered, &welcome("b", 2)));
        for replica in [welcome("a", 1), welcome("", 1)] {
            assert!(lineage.follow(&registered, &replica));
            assert!(lineage.left(&replica).now_or_never().is_none());
        }

        let registered = lineage.describe(None, Position::ORIGIN, true);
        assert_eq!((registered.lineage.as_str(), registered.epoch), ("a", 1));
        assert!(lineage.follow(&registered, &welcome("b", 2)));
        assert!(lineage.left(&welcome("a", 1)).now_or_never().is_some());
        assert!(!lineage.contains(at(1)) && lineage.contains(at(2)));
    }
}
