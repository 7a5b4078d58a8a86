//! Signals between uploads and the task that publishes their names.
//!
//! An edge finds a new name by a lookup, so most uploads do not wait for their event. An overwrite does, because edges have the
//! old version cached.

use std::{
    sync::atomic::{AtomicU64, Ordering::SeqCst},
    time::Duration,
};

use tokio::{
    sync::{Notify, watch},
    time::{sleep, timeout},
};
use wcdn_store::files::model::NameChange;

/// Longest wait for an event. The upload has succeeded either way.
const MAX_WAIT: Duration = Duration::from_secs(1);

/// Pause between two rounds that no upload waits for, so that a burst shares few transactions.
const ROUND_PAUSE: Duration = Duration::from_millis(20);

/// Number of unpublished names above which uploads wait, so that the backlog stays short.
const MAX_BACKLOG: u64 = 200;

/// Counts the names that this control plane's uploads have queued, and those that are published.
#[derive(Debug, Default)]
pub struct NameAnnouncer {
    announced: AtomicU64,
    /// The count after the last file that was not a page.
    last_asset: AtomicU64,
    published: watch::Sender<u64>,
    queued: Notify,
    awaited: Notify,
}

impl NameAnnouncer {
    /// Has the name of a committed write published.
    pub(crate) async fn announce(&self, change: NameChange, is_page: bool) {
        if change == NameChange::None {
            return;
        }
        let count = self.announced.fetch_add(1, SeqCst) + 1;
        if !is_page {
            self.last_asset.fetch_max(count, SeqCst);
        }
        self.queued.notify_one();
        self.wait_until_published(if change == NameChange::Replaced {
            count
        } else {
            count.saturating_sub(MAX_BACKLOG)
        })
        .await;
    }

    /// Has queued names published soon.
    pub(crate) fn wake(&self) {
        self.queued.notify_one();
    }

    /// Waits for the events of all files other than pages, which a new page may need.
    pub(crate) async fn wait_for_assets(&self) {
        self.wait_until_published(self.last_asset.load(SeqCst)).await;
    }

    async fn wait_until_published(&self, count: u64) {
        if *self.published.borrow() < count {
            self.awaited.notify_one();
            drop(
                timeout(
                    MAX_WAIT,
                    self.published.subscribe().wait_for(|published| *published >= count),
                )
                .await,
            );
        }
    }

    /// Returns when the next round is due.
    ///
    /// # Cancel safety
    /// Cancel safe.
    pub(super) async fn wait_for_uploads(&self) {
        let queued = async {
            sleep(ROUND_PAUSE).await;
            self.queued.notified().await
        };
        tokio::select! {
            () = queued => {}
            () = self.awaited.notified() => {}
        }
    }

    pub(super) fn announced(&self) -> u64 {
        self.announced.load(SeqCst)
    }

    pub(super) fn mark_published(&self, count: u64) {
        self.published.send_replace(count);
    }
}
