//! What Walrus and IPFS call the same bytes.

use wcdn_ipfs::{Cid, import};

use super::*;

on_both!(certified_standalone_blob_maps_between_cid_and_blob_id);

/// That of a file with this byte.
pub(super) fn cid(n: u8) -> Cid {
    import::file(&[n], &mut |_, _| {})
}

async fn certified_standalone_blob_maps_between_cid_and_blob_id(on: Backend) {
    let scene = scene(on, false, false).await;
    let store = &scene.store;
    scene.upload("a", 1, 0).await;
    scene.upload("b", 2, 0).await;
    assert_eq!(scene.version("a").await.cid, Some(cid(1)));
    assert_eq!(store.blob_for_cid(&cid(1)).await.unwrap(), None, "Walrus does not have them yet");
    let patch = QuiltPatchId::new(blob(9), 1, 2).unwrap();
    scene.certify(1, &[(1, ContentId::Blob(blob(1)))], 40, 0).await;
    scene.certify(9, &[(2, ContentId::Patch(patch))], 40, 0).await;
    let found = store.blob_for_cid(&cid(1)).await.unwrap().unwrap();
    assert_eq!((found.blob, found.cid.clone(), found.length), (blob(1), cid(1), 100));
    assert_eq!(store.cid_for_blob(&blob(1)).await.unwrap(), Some(found));
    assert_eq!(store.cid_for_blob(&blob(2)).await.unwrap(), None, "it is in a quilt");
    assert_eq!(store.blob_for_cid(&cid(2)).await.unwrap(), None);
}
