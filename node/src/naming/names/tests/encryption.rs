use wcdn_crypto::content::ContentKey;
use wcdn_types::pb::edge::v1::{Access, SealedContentKey};

use super::*;

const KEY_ID: &str = "key_1";

fn transport() -> KeyTransport {
    KeyTransport::new([&[1; 32]])
}

fn edge() -> NameCache {
    let mut edge = Arc::into_inner(names(at(4))).unwrap();
    edge.key_transport = Some(transport());
    edge
}

fn target() -> NameTarget {
    let NameTarget::File(file) = file(1) else { unreachable!() };
    let encryption = Some(event::Encryption { key_id: KEY_ID.into(), size: 9 });
    NameTarget::Detailed(
        Some(file),
        Box::new(event::FileDetails { encryption, ..Default::default() }),
    )
}

fn sealed_key() -> Vec<u8> {
    transport().seal(KEY_ID, &ContentKey::random())
}

fn wire_response(seq: u64, sealed: Option<Vec<u8>>) -> FindNamesResponse {
    let vault =
        NamedVault { id: VAULT.into(), access: Access::Private.into(), ..Default::default() };
    let key =
        sealed.map(|sealed| SealedContentKey { key_id: KEY_ID.into(), sealed: sealed.into() });
    FindNamesResponse {
        position: Some(at(seq).into()),
        vault: Some(vault.encrypted(true)),
        names: vec![moved("a", Some(target())).to_wire()],
        content_keys: key.into_iter().collect(),
        ..Default::default()
    }
}

/// Completes a lookup, and returns the view of the request that made it.
fn look_up(
    edge: &NameCache,
    request: FindNamesRequest,
    response: FindNamesResponse,
) -> NameCacheView<'_> {
    let response = LookupResponse::new(request, response).unwrap();
    edge.cache_response(&response);
    let mut view = NameCacheView::new(edge);
    view.add_response(Arc::new(response));
    view
}

fn find_key(view: &NameCacheView<'_>) -> Result<Option<Arc<DecryptionKey>>, ContentKeyError> {
    let file = FileVersion::from_target(&target()).unwrap();
    view.find_content_key(file.encryption.as_ref().unwrap())
}

/// Registers a decrypted copy, and returns a flag that is set when it is removed.
fn add_copy(key: &DecryptionKey) -> Arc<AtomicBool> {
    let is_removed = Arc::new(AtomicBool::new(false));
    let flag = Arc::clone(&is_removed);
    let content = ContentId::Blob(BlobId::from_bytes([1; 32]));
    key.on_discard(DecryptedData::Body(content), move || flag.store(true, SeqCst));
    is_removed
}

#[tokio::test]
async fn a_dropped_key_loses_its_copies_and_an_earlier_lookup_cannot_restore_it() {
    for is_snapshot in [false, true] {
        let edge = edge();
        let key_at = |seq| {
            find_key(&look_up(&edge, question("a"), wire_response(seq, Some(sealed_key()))))
                .unwrap()
        };
        let key = key_at(5).unwrap();
        let is_removed = add_copy(&key);
        assert!(key_at(5).is_some() && !is_removed.load(SeqCst));
        match is_snapshot {
            true => edge.mark_stale_before(at(6)),
            false => edge.apply_event(
                &[Name { key: NameKey::of_content_key(KEY_ID), leads_to: None }],
                at(6),
            ),
        }
        assert!(is_removed.load(SeqCst));
        assert!(add_copy(&key).load(SeqCst), "a running request cannot add a copy");
        assert!(key_at(5).is_none());
        assert_eq!(edge.content_keys.count(), 0);
        assert!(key_at(6).is_some(), "another version still uses the key");
    }
}

#[tokio::test]
async fn an_unusable_key_reports_its_cause_and_is_not_cached() {
    let edge = edge();
    for (sealed, error) in [
        (None, ContentKeyError::Destroyed),
        (Some(vec![]), ContentKeyError::MasterKeyUnavailable),
        (Some(vec![0; 80]), ContentKeyError::ClusterKeyMismatch),
    ] {
        let request = FindNamesRequest { content_keys: vec![KEY_ID.into()], ..question("a") };
        assert_eq!(find_key(&look_up(&edge, request, wire_response(5, sealed))).err(), Some(error));
        assert!(find_key(&NameCacheView::new(&edge)).unwrap().is_none());
    }
}

#[tokio::test]
async fn saved_and_shared_names_stay_encrypted_and_have_no_keys() {
    let (dir, before, sealed) = (tempfile::tempdir().unwrap(), edge(), sealed_key());
    before.log.keys.replace([7; 32], vec![], at(1));
    look_up(&before, question("a"), wire_response(4, Some(sealed.clone())));
    before.save_all(dir.path()).unwrap();
    let saved = std::fs::read(dir.path().join("names")).unwrap();
    assert!(memchr::memmem::find(&saved, &sealed).is_none());
    let restarted = edge();
    restarted.restore(dir.path(), &History::default());
    assert_eq!(restarted.content_keys.count(), 0);
    for edge in [before, restarted] {
        assert_eq!(edge.respond_to_peer(&question("a")), Some(wire_response(4, None)));
    }
    let from_peer = edge().accept_from_peer(&question("a"), wire_response(4, Some(sealed)));
    assert!(from_peer.unwrap().content_keys.is_empty());
}
