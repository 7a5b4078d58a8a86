//! Requests that name a repacked file by one of its former patch IDs.

use wcdn_proto::QuiltPatchId;

use crate::{records::Records, refusal::Refusal};

/// Replaces each former patch ID in `ids` with the current ID of its file.
pub(crate) async fn replace_former_patches(
    records: &Records,
    ids: &mut [String],
) -> Result<(), Refusal> {
    let patches: Vec<QuiltPatchId> = ids.iter().filter_map(|id| id.parse().ok()).collect();
    if patches.is_empty() {
        return Ok(());
    }
    let store = &records.store;
    let current = store.in_time(store.current_patches(&patches)).await?;
    for id in ids {
        if let Some(patch) = id.parse::<QuiltPatchId>().ok().and_then(|it| current.get(&it)) {
            *id = patch.to_string();
        }
    }
    Ok(())
}
