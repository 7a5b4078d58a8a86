//! Passing the first request for a blob that turns out to be too large to hold to the fill of its first slice.

use std::time::Duration;

use tokio::time::sleep;

use super::{
    origin_request::{Handover, PendingRequest},
    request::FillRequest,
    task::Task,
};
use crate::entry::{Key, Part};

/// Time for the readers of the whole blob to join the fill of its first slice.
const JOIN_TIMEOUT: Duration = Duration::from_secs(1);

impl Task {
    /// Starts the fill of the first slice with `request`, unless another edge owns that slice. Without this, the first
    /// byte of a large blob would wait for the metadata and then for a new request.
    pub(super) fn hand_over_to_first_slice(&self, total: u64, request: PendingRequest) {
        let key = Key { part: Part::Slice(0), ..self.fill.key };
        if !self.shared.peers_for(key).is_empty() {
            return;
        }
        let fills = self.fills();
        let slice = FillRequest {
            min_position: self.least,
            priority: self.fill.priority(),
            ..FillRequest::for_viewer(key, Some(total), &self.way)
        };
        let handover = Handover { request, position: self.token() };
        if let Ok(joined) = fills.join_for(&slice, self.charge.account(), Some(handover)) {
            fills.spawn(async move {
                sleep(JOIN_TIMEOUT).await;
                drop(joined);
            });
        }
    }
}
