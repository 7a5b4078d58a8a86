//! Storing content for a caller that keeps accounts, and so must know whether the publisher bought a whole term.

use serde_json::Value;

use super::{Publisher, PublisherError, QuiltPart, StoreOptions, Stored, StoredQuilt};
use crate::http::StreamingBody;

/// The content of a [`Publisher::purchase`].
#[derive(Debug)]
pub enum PurchaseContent {
    /// One blob.
    Blob(StreamingBody),
    /// The files of a quilt.
    Quilt(Vec<QuiltPart>),
}

/// A stored blob or quilt, and how it was paid for.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Purchase {
    /// The blob, with its cost.
    pub stored: Stored,
    /// Whether the cost is that of the whole requested term. If not, the publisher used storage that already existed, and the
    /// cost covers at most the epochs that it had to add.
    pub is_new: bool,
}

impl Publisher {
    /// Stores a blob or a quilt, and reports how it was paid for.
    ///
    /// # Errors
    /// [`PublisherError`].
    pub async fn purchase(
        &self,
        content: PurchaseContent,
        options: StoreOptions,
    ) -> Result<Purchase, PublisherError> {
        match content {
            PurchaseContent::Blob(blob) => {
                let size = blob.remaining();
                let response = self.put_blob(blob.into(), size, &options).await?;
                Ok(Purchase::new(Stored::parse(&response)?, &response))
            }
            PurchaseContent::Quilt(parts) => {
                let response = self.put_quilt(&parts, &options).await?;
                Ok(Purchase::new(StoredQuilt::parse(&response)?.stored, &response))
            }
        }
    }
}

impl Purchase {
    fn new(stored: Stored, response: &[u8]) -> Self {
        let has_cost = matches!(stored, Stored::NewlyCreated { cost: 1.., .. });
        Self { is_new: has_cost && !names_reuse(response), stored }
    }
}

/// Checks for a `resourceOperation` such as `reuseStorage`, `reuseRegistration` or `reuseAndExtend`.
fn names_reuse(response: &[u8]) -> bool {
    let response: Value = serde_json::from_slice(response).unwrap_or_default();
    let result = response.get("blobStoreResult").unwrap_or(&response);
    let operation = result["newlyCreated"]["resourceOperation"].as_object();
    operation.is_some_and(|operation| operation.keys().any(|name| name.starts_with("reuse")))
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use wcdn_types::BlobId;

    use super::*;

    #[test]
    fn the_operation_decides_whether_a_purchase_is_new_whatever_it_cost() {
        let blob = BlobId::from_bytes([1; 32]);
        for (operation, cost, is_new) in [
            ("registerFromScratch", 1, true),
            ("registerFromScratch", 0, false),
            ("reuseRegistration", 0, false),
            ("reuseStorage", 11_340_000, false),
            ("reuseAndExtend", u64::MAX, false),
        ] {
            let result = json!({"newlyCreated": {"resourceOperation": {operation: {}}}});
            for response in [json!({"blobStoreResult": result}), result] {
                let stored =
                    Stored::NewlyCreated { blob, object: String::new(), end_epoch: 1, cost };
                let purchase = Purchase::new(stored, response.to_string().as_bytes());
                assert_eq!(purchase.is_new, is_new, "{response}");
            }
        }
    }
}
