//! Disk budget for the temporary files used to compute the IDs of large uploads.

use std::sync::Arc;

use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// Number of maximum-size files that fit the budget. Each needs up to 1.5 times its size. The Helm chart sizes `/tmp`
/// from this.
const MAX_CONCURRENT_FILES: u64 = 4;

/// A semaphore that counts file sizes in MiB.
#[derive(Debug, Clone)]
pub(super) struct DiskBudget {
    free_mib: Arc<Semaphore>,
    total_mib: u32,
}

impl DiskBudget {
    pub(super) fn new(max_file: u64) -> Self {
        let total_mib = mebibytes(max_file).saturating_mul(MAX_CONCURRENT_FILES);
        // The cap is effectively unlimited, and fits a semaphore on every platform.
        let total_mib = u32::try_from(total_mib).unwrap_or(u32::MAX).clamp(1, 1 << 28);
        Self { free_mib: Arc::new(Semaphore::new(total_mib as usize)), total_mib }
    }

    /// Waits for space. A file larger than the whole budget, which a key's own limit may allow, takes all of it.
    pub(super) async fn reserve(&self, length: u64) -> OwnedSemaphorePermit {
        let needed_mib = u32::try_from(mebibytes(length)).unwrap_or(u32::MAX).min(self.total_mib);
        Arc::clone(&self.free_mib).acquire_many_owned(needed_mib).await.expect("nobody closes it")
    }

    /// Reserves space if enough is free now.
    pub(super) fn try_reserve(&self, length: u64) -> Option<OwnedSemaphorePermit> {
        let needed_mib = u32::try_from(mebibytes(length))
            .ok()
            .filter(|needed_mib| *needed_mib <= self.total_mib)?;
        Arc::clone(&self.free_mib).try_acquire_many_owned(needed_mib).ok()
    }
}

fn mebibytes(bytes: u64) -> u64 {
    bytes.div_ceil(1 << 20)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn budget_fits_four_maximum_size_files_or_one_oversized_file() {
        let (largest, disk) = (100_000_000, DiskBudget::new(100_000_000));
        assert!(disk.try_reserve(5 * largest).is_none());
        let four: Vec<_> = (0..5).filter_map(|_| disk.try_reserve(largest)).collect();
        assert_eq!(four.len(), 4);
        drop(four);
        let _huge = disk.reserve(u64::MAX).await;
        assert!(disk.try_reserve(1).is_none());
    }
}
