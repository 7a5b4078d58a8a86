//! Single rows and columns of blobs, from the storage nodes that have them.

use bytes::Bytes;
use wcdn_proto::BlobId;
use wcdn_walrus::{SliverHashes, shard_of};

use super::{StorageNodes, TRIES};

/// A part of a blob that one storage node has.
#[derive(Debug, Clone, Copy)]
enum Sliver {
    Row(u16),
    Column(u16),
}

impl StorageNodes {
    /// A row of a blob's extended matrix, if a storage node gives it.
    ///
    /// # Cancel safety
    /// Cancel safe.
    pub async fn row(&self, id: &BlobId, hashes: &SliverHashes, row: u16) -> Option<Bytes> {
        self.sliver(id, hashes, Sliver::Row(row)).await
    }

    /// A column of a blob, as a storage node sends it that should have it. It is to be proved.
    ///
    /// # Cancel safety
    /// Cancel safe.
    pub async fn column(&self, id: &BlobId, hashes: &SliverHashes, column: u16) -> Option<Bytes> {
        self.sliver(id, hashes, Sliver::Column(column)).await
    }

    /// Requests a sliver from each owner of its shard in turn, or from a few random nodes if the owners are unknown.
    async fn sliver(&self, id: &BlobId, hashes: &SliverHashes, sliver: Sliver) -> Option<Bytes> {
        let n = self.encoding.n_shards();
        let (pair, length) = match sliver {
            Sliver::Row(row) => (row, hashes.row_len()),
            Sliver::Column(column) => (n - 1 - column, hashes.column_len()),
        };
        let mut nodes = self.nodes.owners(shard_of(id, pair, n));
        if nodes.is_empty() {
            nodes = self.nodes.some(TRIES);
        }
        for node in nodes {
            let asked = async {
                match sliver {
                    Sliver::Row(row) => node.client.row(id, hashes, row).await,
                    Sliver::Column(column) => node.client.column(hashes, id, column).await,
                }
            };
            if let Some(bytes) = self.request(&node, id, length, asked).await {
                return Some(bytes);
            }
        }
        None
    }
}
