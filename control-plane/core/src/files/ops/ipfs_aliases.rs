//! Mapping between Walrus blob IDs and IPFS CIDs of the same content, so that edges can fall back from one network to
//! the other.
//!
//! The mapping covers files uploaded since CIDs were first recorded, once Walrus stores them as standalone blobs.

use wcdn_ipfs::Cid;
use wcdn_proto::{
    BlobId, ContentId, ipfs,
    pb::edge::v1::{self as edge, find_copy_request::Content},
};
use wcdn_store::publishing::aliases::BlobWithCid;

use crate::{records::Records, refusal::Refusal};

/// Returns the blob ID and CID of some content, given either. Blocked content is not found, so it cannot be served
/// under its other ID.
///
/// # Errors
/// [`Refusal::NoCopy`] if no mapping is known.
#[wcdn_boxed::boxed]
pub async fn find_alias(
    records: &Records,
    request: edge::FindCopyRequest,
) -> Result<edge::FindCopyResponse, Refusal> {
    let store = &records.store;
    let found = match request.content {
        Some(Content::Blob(id)) => {
            let id = BlobId::try_from(&id[..]);
            let id =
                id.map_err(|_| Refusal::invalid("blob", "is not a blob ID; expected 32 bytes"))?;
            store.in_time(store.cid_for_blob(&id)).await?
        }
        Some(Content::Cid(cid)) => {
            let cid = Cid::try_from(&cid[..]);
            let cid =
                cid.map_err(|error| Refusal::invalid("cid", format!("is invalid: {error}")))?;
            store.in_time(store.blob_for_cid(&cid)).await?
        }
        None => return Err(Refusal::invalid("content", "is missing; specify a blob ID or a CID")),
    };
    let is_blocked = |id| records.log.state().read().blocks().contains(&ContentId::Blob(id));
    let is_allowed = |found: &BlobWithCid| {
        !is_blocked(found.blob) && !ipfs::blocking_ids(&found.cid).into_iter().any(is_blocked)
    };
    let found = found.filter(is_allowed).ok_or(Refusal::NoCopy)?;
    let BlobWithCid { blob, cid, length } = found;
    Ok(edge::FindCopyResponse {
        blob: blob.as_bytes().to_vec().into(),
        cid: cid.to_bytes().into(),
        length,
    })
}
