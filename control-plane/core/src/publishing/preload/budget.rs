//! Limits how much of one owner's uploads is preloaded, so that a bulk upload does not evict what other tenants have cached.

use std::{collections::HashMap, time::Duration};

use tokio::time::Instant;

const HOUR: Duration = Duration::from_secs(3_600);

/// A token bucket for each owner. It holds one hour's allowance, and refills continuously.
#[derive(Debug)]
pub(super) struct PreloadBudget {
    /// 0 for no limit.
    bytes_per_hour: u64,
    /// When each bucket will be full again. Full buckets are dropped.
    full_at: HashMap<String, Instant>,
}

impl PreloadBudget {
    pub(super) fn new(bytes_per_hour: u64) -> Self {
        Self { bytes_per_hour, full_at: HashMap::new() }
    }

    /// Takes `bytes` from the owner's bucket. Returns false, and takes nothing, if it has less.
    pub(super) fn try_consume(&mut self, owner: &str, bytes: u64, now: Instant) -> bool {
        if self.bytes_per_hour == 0 {
            return true;
        }
        if bytes > self.bytes_per_hour {
            return false;
        }
        self.full_at.retain(|_, full_at| *full_at > now);
        let refill = HOUR.mul_f64(bytes as f64 / self.bytes_per_hour as f64);
        let full_at = self.full_at.get(owner).copied().unwrap_or(now) + refill;
        let fits = full_at <= now + HOUR;
        if fits {
            self.full_at.insert(owner.to_owned(), full_at);
        }
        fits
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_owner_has_its_own_allowance_and_it_refills() {
        let (mut budget, now) = (PreloadBudget::new(100), Instant::now());
        assert!(!budget.try_consume("ann", u64::MAX, now));
        assert!(budget.try_consume("ann", 75, now));
        assert!(!budget.try_consume("ann", 50, now));
        assert!(budget.try_consume("ann", 25, now), "a rejected blob costs nothing");
        assert!(budget.try_consume("ben", 100, now));
        assert!(!budget.try_consume("ann", 75, now + HOUR / 2));
        assert!(budget.try_consume("ann", 50, now + HOUR / 2));
    }

    #[test]
    fn zero_is_no_limit() {
        assert!(PreloadBudget::new(0).try_consume("ann", u64::MAX, Instant::now()));
    }
}
