//! Chooses a row's content among its IDs. Publishers and SDKs list a file's patch, quilt and Sui object side by side.

use wcdn_proto::{InvalidWalrusRef, ObjectId, WalrusRef};

/// The reason why a row has no usable ID.
#[derive(Debug, thiserror::Error)]
pub(super) enum InvalidRowId {
    #[error(transparent)]
    Malformed(#[from] InvalidWalrusRef),
    #[error(
        "the row has the IDs of different content; remove the other columns, or title only the \
         one to import \"id\""
    )]
    Ambiguous,
}

/// Returns the most specific of `listed`, or `None` if it is empty. A quilt gives way to one of its files among `others`.
pub(super) fn choose(
    listed: &[WalrusRef],
    others: &[WalrusRef],
) -> Result<Option<WalrusRef>, InvalidRowId> {
    let chosen = most_specific(listed)?;
    let Some(WalrusRef::Blob(quilt)) = chosen else { return Ok(chosen) };
    let related = listed.iter().chain(others).filter(|id| id.blob() == Some(quilt));
    most_specific(&Vec::from_iter(related.cloned()))
}

/// Returns the Sui object that a cell names, if it names one.
pub(super) fn parse_object(cell: &str) -> Option<ObjectId> {
    match cell.parse::<WalrusRef>() {
        Ok(WalrusRef::Object(object)) => Some(object),
        _ => None,
    }
}

fn most_specific(ids: &[WalrusRef]) -> Result<Option<WalrusRef>, InvalidRowId> {
    let Some(best) = ids.iter().max_by_key(|id| specificity(id)) else { return Ok(None) };
    // An object can only be compared after a lookup, and may just as well be the owner or an NFT.
    let agrees = |id: &WalrusRef| {
        id == best
            || specificity(id) < specificity(best)
                && id.blob().is_none_or(|blob| Some(blob) == best.blob())
    };
    if ids.iter().all(agrees) { Ok(Some(best.clone())) } else { Err(InvalidRowId::Ambiguous) }
}

fn specificity(id: &WalrusRef) -> u8 {
    match id {
        WalrusRef::Object(_) => 0,
        WalrusRef::Blob(_) => 1,
        WalrusRef::QuiltFile { .. } => 2,
        WalrusRef::Patch(_) => 3,
    }
}
