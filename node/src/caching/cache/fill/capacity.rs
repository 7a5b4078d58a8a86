//! Miss budgets, and the capacity for fills that no request needs yet.

use std::sync::atomic::Ordering::Relaxed;

use super::{Fills, charge, error::FillError, request::FillSource};
use crate::{
    clients::{Account, Charge, ReadAheadShare},
    entry::budget::Reservation,
};

impl Fills {
    /// Returns whether a client may start a fill that none of its requests needs yet.
    pub(crate) fn may_fetch_ahead(&self, account: &Account) -> bool {
        account.may_charge_ahead() && self.has_room_behind()
    }

    /// Returns whether there is memory for `bytes` that no request needs yet.
    pub(crate) fn has_spare_memory(&self, bytes: u64) -> bool {
        self.shared.cache.has_spare_memory(bytes)
    }

    /// Reserves `bytes` of the share for unread content. A client gets no more than it leaves free, so that the share
    /// is divided among clients.
    pub(crate) fn reserve_read_ahead(
        &self,
        account: &Account,
        bytes: u64,
    ) -> Option<(ReadAheadShare, Reservation)> {
        if !matches!(self.way, FillSource::Walrus) || !self.may_fetch_ahead(account) {
            return None;
        }
        let share = account.read_ahead(bytes, self.shared.unread.free())?;
        Some((share, self.shared.unread.reserve(bytes)?))
    }

    /// Has a client pay for asking origins.
    ///
    /// # Errors
    /// As [`Self::join`].
    pub(crate) fn charge(&self, account: &Account) -> Result<Charge, FillError> {
        charge::take(account, &self.shared.metrics)
    }

    /// Whether viewers would find half of the room for fills.
    pub(super) fn has_room_behind(&self) -> bool {
        self.shared.running.load(Relaxed) < self.shared.limits.fills_behind()
    }
}
