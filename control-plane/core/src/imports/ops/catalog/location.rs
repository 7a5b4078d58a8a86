//! Lookup of a catalog version's blobs on Walrus.

use futures_util::future::try_join_all;
use wcdn_proto::ContentId;
use wcdn_store::{imports::split::LinkedPart, vaults::model::Vault};

use super::input::CatalogVersion;
use crate::{
    imports::{ExistingWalrusContent, Importer},
    refusal::Refusal,
};

/// Number of one version's parts that are looked up at once.
const CONCURRENT_PARTS: usize = 32;

/// The blobs of a version, as Walrus describes them.
pub(super) struct Location {
    /// For a split file, the total size and cost. Its parts have the end epochs.
    pub(super) whole: ExistingWalrusContent,
    /// The content that has the first bytes.
    pub(super) first: ExistingWalrusContent,
    /// Empty unless the file is split.
    pub(super) parts: Vec<LinkedPart>,
}

/// Looks up a version, and fails if any of its blobs is missing.
pub(super) async fn locate(
    importer: &Importer,
    vault: &Vault,
    version: &CatalogVersion,
    renews: bool,
) -> Result<Location, Refusal> {
    let mut found: Vec<ExistingWalrusContent> = Vec::new();
    for ids in version.parts.chunks(CONCURRENT_PARTS) {
        let mut lookups = Vec::new();
        for id in ids {
            lookups.push(Box::pin(importer.resolve_content(
                vault,
                ContentId::Blob(*id),
                None,
                renews,
            )));
        }
        found.extend(try_join_all(lookups).await?);
    }
    let Some(&first) = found.first() else {
        let whole =
            Box::pin(importer.resolve_content(vault, version.content, None, renews)).await?;
        return Ok(Location { whole, first: whole, parts: Vec::new() });
    };
    if found.iter().any(|part| part.bytes == 0) {
        return Err(Refusal::invalid("catalog", "has an empty part; export it again"));
    }
    let whole = ExistingWalrusContent {
        content: version.content,
        bytes: found.iter().map(|part| part.bytes).fold(0, u64::saturating_add),
        end_epoch: 0,
        renews,
        renewal_cost_frost: found
            .iter()
            .map(|part| part.renewal_cost_frost)
            .fold(0, u64::saturating_add),
    };
    let parts = found.iter().map(|part| LinkedPart {
        blob: part.content.blob(),
        length: part.bytes,
        end_epoch: part.end_epoch,
    });
    Ok(Location { whole, first, parts: parts.collect() })
}
