//! Everything that the simulated Walrus has stored, for tests that search it for plain text.

use std::collections::HashSet;

use bytes::Bytes;
use wcdn_tests::Fleet;
use wcdn_walrus::quilt::{self, QuiltIndex};

#[derive(Default)]
pub(crate) struct WalrusContents {
    /// IDs of the blobs whose content is in `contents`.
    scanned: HashSet<String>,
    /// Every blob and quilt patch, including those that have expired since.
    contents: Vec<Bytes>,
}

impl WalrusContents {
    /// Downloads the blobs that were stored since the last call. Call it before they expire.
    pub(crate) async fn scan(&mut self, fleet: &Fleet) {
        for id in purchased_blobs(fleet).await {
            let url = format!("{}/v1/blobs/{id}", fleet.aggregator(0));
            // A request that is interrupted after the payment stores nothing.
            let end_epoch = fleet.cluster.standin().unwrap().end_epoch(&id.parse().unwrap());
            if end_epoch.is_none() || !self.scanned.insert(id) {
                continue;
            }
            let reply = fleet.client.get(&url).await;
            assert_eq!(reply.status, 200, "{url}");
            let blob = [reply.body];
            // A quilt interleaves its files, so a search of the whole blob would miss them.
            let Ok(index) = QuiltIndex::read(fleet.encoding, &blob) else {
                self.contents.extend(blob);
                continue;
            };
            for patch in index.patches() {
                let file = quilt::read_patch(fleet.encoding, &blob, patch.start, patch.end);
                self.contents.push(file.unwrap().data);
            }
        }
    }

    /// Counts the blobs that were bought since the last scan.
    pub(crate) async fn count_new_blobs(&self, fleet: &Fleet) -> usize {
        purchased_blobs(fleet).await.len() - self.scanned.len()
    }

    pub(crate) fn contains(&self, content: &[u8]) -> bool {
        self.contents.iter().any(|it| memchr::memmem::find(it, content).is_some())
    }
}

/// Lists blob IDs from the publisher's own records, which include blobs that the control plane has discarded.
async fn purchased_blobs(fleet: &Fleet) -> Vec<String> {
    let stats = fleet.client.get(&format!("{}/_stats", fleet.publisher())).await;
    stats.json()["purchases"].as_object().unwrap().keys().cloned().collect()
}
