//! Fetches single rows and columns of a blob from the storage nodes that hold them.

use bytes::Bytes;
use wcdn_types::BlobId;
use wcdn_walrus::{SliverHashes, shard_of};

use super::{MAX_NODES_TRIED_PER_BLOB, StorageNodes};

/// A row or column of a blob, held by one storage node.
#[derive(Debug, Clone, Copy)]
enum Sliver {
    Row(u16),
    Column(u16),
}

impl StorageNodes {
    /// Fetches a row of a blob's extended matrix, if a storage node serves it.
    ///
    /// # Cancel safety
    /// Cancel safe.
    pub async fn row(&self, id: &BlobId, hashes: &SliverHashes, row: u16) -> Option<Bytes> {
        self.fetch_sliver(id, hashes, Sliver::Row(row)).await
    }

    /// Fetches a column of a blob from its storage node. The caller must verify it.
    ///
    /// # Cancel safety
    /// Cancel safe.
    pub async fn column(&self, id: &BlobId, hashes: &SliverHashes, column: u16) -> Option<Bytes> {
        self.fetch_sliver(id, hashes, Sliver::Column(column)).await
    }

    /// Requests a sliver from each owner of its shard in turn, or from a few random nodes if the owners are unknown.
    async fn fetch_sliver(
        &self,
        id: &BlobId,
        hashes: &SliverHashes,
        sliver: Sliver,
    ) -> Option<Bytes> {
        if self.contact.is_lost() {
            return None;
        }
        let n = self.encoding.n_shards();
        let (pair, length) = match sliver {
            Sliver::Row(row) => (row, hashes.row_len()),
            Sliver::Column(column) => (n - 1 - column, hashes.column_len()),
        };
        let mut nodes = self.nodes.shard_owners(shard_of(id, pair, n));
        if nodes.is_empty() {
            nodes = self.nodes.pick_healthiest(MAX_NODES_TRIED_PER_BLOB);
        }
        for node in nodes {
            let request = async {
                match sliver {
                    Sliver::Row(row) => node.client.row(id, hashes, row).await,
                    Sliver::Column(column) => node.client.column(hashes, id, column).await,
                }
            };
            if let Some(bytes) = self.run_tracked_request(&node, id, length, request).await {
                return Some(bytes);
            }
        }
        None
    }
}
