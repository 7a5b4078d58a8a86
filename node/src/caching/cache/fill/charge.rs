//! The cost of a cache fill to the client that started it.

use std::{sync::OnceLock, time::Duration};

use super::{Fills, error::FillError, metrics::FillMetrics};
use crate::{
    clients::{Account, Charge, Refusal},
    overload::ShedReason,
};

/// A charge on a client's miss budget. A fill from disk takes it only if the read fails.
#[derive(Debug)]
pub(super) struct FillCharge {
    account: Account,
    charge: OnceLock<Charge>,
}

/// The retry delay for a client that has too many fills running. One of them will end soon.
const CLIENT_BUSY: Duration = Duration::from_millis(50);

impl FillCharge {
    /// Creates a charge that has not been taken yet.
    pub(super) fn new(account: &Account) -> Self {
        Self { account: account.clone(), charge: OnceLock::new() }
    }

    pub(super) fn account(&self) -> &Account {
        &self.account
    }

    /// Takes the charge, once.
    ///
    /// # Errors
    /// As [`take`].
    pub(super) fn take(&self, metrics: &FillMetrics) -> Result<(), FillError> {
        if self.charge.get().is_none() {
            let charge = take(&self.account, metrics)?;
            self.charge.get_or_init(|| charge);
        }
        Ok(())
    }

    /// Records that an origin was queried, so the charge is not refunded.
    pub(super) fn spend(&self) {
        self.charge.get().inspect(|charge| charge.spend());
    }
}

impl Fills {
    /// Charges a client for a lookup of file names.
    ///
    /// # Errors
    /// As [`Self::charge`].
    pub(crate) fn charge_lookup(&self, account: &Account) -> Result<Charge, FillError> {
        account.charge_lookup().map_err(|refusal| reject(refusal, &self.shared.metrics))
    }
}

/// Charges a client for a miss.
///
/// # Errors
/// [`FillError::Throttled`] if the client is over its limits, or [`FillError::Shed`] if the edge is.
pub(super) fn take(account: &Account, metrics: &FillMetrics) -> Result<Charge, FillError> {
    account.charge().map_err(|refusal| reject(refusal, metrics))
}

/// Counts a rejected charge, and returns its error.
fn reject(refusal: Refusal, metrics: &FillMetrics) -> FillError {
    match refusal {
        Refusal::Client(retry_after) => {
            metrics.shed(ShedReason::ClientMisses);
            FillError::Throttled { retry_after }
        }
        Refusal::Busy => {
            metrics.shed(ShedReason::ClientFills);
            FillError::Throttled { retry_after: CLIENT_BUSY }
        }
        Refusal::Node(_) => {
            metrics.shed(ShedReason::Misses);
            FillError::Shed(ShedReason::Misses)
        }
    }
}
