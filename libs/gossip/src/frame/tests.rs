use proptest::prelude::*;
use wcdn_types::{
    BlobId, CertifiedBlob, ContentId, Name, NameKey, NameTarget, NamedFile, QuiltPatchId,
};

use super::*;

fn key(n: u8) -> SigningKey {
    SigningKey::from_seed(&[n; 32])
}

fn keys(key: &SigningKey) -> IssuerKeys {
    IssuerKeys::new(vec![key.public()])
}

fn purge(ids: usize) -> Change {
    Change::Purge(Purge::Ids(vec![BlobId::from_bytes([7; 32]); ids]))
}

fn certified(blobs: usize) -> Change {
    let id = BlobId::from_bytes([7; 32]);
    Change::Certified(vec![CertifiedBlob { id, length: u64::MAX, digest: [8; 32] }; blobs])
}

/// Names of the largest size at which [`MAX_NAMES`] fit in one event.
fn names(count: usize) -> Change {
    let patch = QuiltPatchId::new(BlobId::from_bytes([9; 32]), 1, u16::MAX).unwrap();
    let file = NamedFile {
        content: ContentId::Patch(patch),
        file: format!("fil_{}", "x".repeat(24)).into(),
        version: u32::MAX,
        media_type: "x".repeat(64).into(),
    };
    let leads_to = Some(NameTarget::File(file));
    Change::Names(vec![Name { key: NameKey::of_vault("photos"), leads_to }; count])
}

fn change() -> impl Strategy<Value = Change> {
    prop_oneof![
        (1..=MAX_IDS).prop_map(purge),
        (1..=MAX_CERTIFIED).prop_map(certified),
        (1..=MAX_NAMES).prop_map(names),
        Just(Change::Barrier),
        Just(Change::Purge(Purge::All)),
        (1..=MAX_IDS).prop_map(|ids| {
            let patch = QuiltPatchId::new(BlobId::from_bytes([9; 32]), 1, u16::MAX).unwrap();
            Change::Block(vec![ContentId::Patch(patch); ids])
        }),
    ]
}

proptest! {
    #[test]
    fn packed_changes_come_out_in_order_without_a_gap_from_frames_that_fit(
        epoch: u64,
        seq in u64::from(u32::MAX)..u64::MAX / 2,
        changes in proptest::collection::vec(change(), 1..60),
    ) {
        let first = Position { epoch, seq };
        let signer = key(1);
        let frames = Frame::pack(&signer, first, u64::MAX, changes.clone());
        let mut next = first;
        let mut out = Vec::new();
        for frame in frames {
            prop_assert!(frame.encoded().len() <= MAX_FRAME);
            let opened = Frame::open(frame.encoded().clone(), &keys(&signer)).unwrap();
            prop_assert_eq!(opened.first(), next);
            next.seq = opened.last().seq + 1;
            out.extend(opened.events().changes.clone());
        }
        prop_assert_eq!(out, changes);
    }

    #[test]
    fn any_bytes_are_refused_as_a_frame(bytes: Vec<u8>) {
        prop_assert!(Frame::open(bytes.into(), &keys(&key(1))).is_err());
    }

    #[test]
    fn a_frame_with_any_bit_changed_is_refused_or_the_same(at: prop::sample::Index, bit in 0..8) {
        let signer = key(1);
        let frame = Frame::pack(&signer, Position { epoch: 1, seq: 1 }, 5, vec![purge(3)]).remove(0);
        let mut bytes = frame.encoded().to_vec();
        let at = at.index(bytes.len());
        bytes[at] ^= 1u8 << bit;
        if let Ok(opened) = Frame::open(bytes.into(), &keys(&signer)) {
            prop_assert_eq!(opened.events(), frame.events());
        }
    }
}

#[test]
fn a_frame_of_another_key_is_refused() {
    let frame = Frame::pack(&key(2), Position { epoch: 1, seq: 1 }, 0, vec![Change::Barrier]);
    let opened = Frame::open(frame[0].encoded().clone(), &keys(&key(1)));
    assert!(matches!(opened, Err(InvalidFrame::Signature)));
}

#[test]
fn both_keys_verify_during_rotation() {
    let both = IssuerKeys::new(vec![key(1).public(), key(2).public()]);
    for n in [1, 2] {
        let frame = Frame::pack(&key(n), Position { epoch: 1, seq: 1 }, 0, vec![Change::Barrier]);
        Frame::open(frame[0].encoded().clone(), &both).unwrap();
    }
}

#[test]
fn lease_signature_binds_the_nonce_head_and_key() {
    let head = Position { epoch: 3, seq: 9 };
    let signature = key(1).sign_lease(5, head);
    let hint = key(1).public().hint();
    assert!(keys(&key(1)).verify_lease(5, head, &hint, &signature));
    assert!(!keys(&key(1)).verify_lease(6, head, &hint, &signature));
    assert!(!keys(&key(1)).verify_lease(5, Position { epoch: 3, seq: 8 }, &hint, &signature));
    assert!(!keys(&key(2)).verify_lease(5, head, &key(2).public().hint(), &signature));
}

#[test]
fn a_change_of_many_ids_becomes_several_that_fit() {
    let parts = split(purge(MAX_IDS * 2 + 1));
    let sizes: Vec<usize> = parts
        .iter()
        .map(|part| match part {
            Change::Purge(Purge::Ids(ids)) => ids.len(),
            other => panic!("{other:?} is no purge of ids"),
        })
        .collect();
    assert_eq!(sizes, [MAX_IDS, MAX_IDS, 1]);
    assert_eq!(split(certified(MAX_CERTIFIED + 1)), [certified(MAX_CERTIFIED), certified(1)]);
    assert_eq!(split(names(MAX_NAMES + 1)), [names(MAX_NAMES), names(1)]);
}

#[test]
fn one_more_of_the_longest_names_would_not_fit() {
    let room = MAX_FRAME - FRAME_OVERHEAD - 3;
    assert!(names(MAX_NAMES).to_wire().encoded_len() <= room);
    assert!(names(MAX_NAMES + 1).to_wire().encoded_len() > room);
}

#[test]
fn a_public_key_is_read_as_it_is_printed() {
    let public = key(4).public();
    assert_eq!(public.to_string().parse::<IssuerKey>().unwrap(), public);
    for wrong in ["", "ab", &"g".repeat(64), &"é".repeat(32)] {
        assert!(wrong.parse::<IssuerKey>().is_err(), "{wrong:?}");
    }
}

#[test]
fn the_longest_routes_are_split_into_frames_that_fit_and_keep_their_order() {
    use wcdn_types::{
        ChangedRoute,
        pb::edge::v1::{NamedVault, SiteRoute},
    };
    let id = || "m".repeat(64);
    let route = Some(SiteRoute {
        manifest: id(),
        fallback_manifest: id(),
        redirect_host: "h".repeat(253),
        force_https: true,
        last_modified_s: u64::MAX,
        password_hash: "h".repeat(88),
        ..SiteRoute::default()
    });
    let vault = NamedVault {
        id: id(),
        max_age_s: u32::MAX,
        encrypted_access: 1,
        route,
        owner_key: u64::MAX,
        restriction: 4,
        ..NamedVault::default()
    };
    let name = |length| ChangedRoute::new("/".repeat(length), Some(&vault)).into();
    let sent: Vec<Name> = (2..=254).step_by(9).map(name).collect();
    let first = Position { epoch: u64::MAX, seq: 1 << 62 };
    let mut received = Vec::new();
    for frame in Frame::pack(&key(1), first, u64::MAX, split(Change::Names(sent.clone()))) {
        for change in Frame::open(frame.encoded().clone(), &keys(&key(1))).unwrap().events.changes {
            let Change::Names(names) = change else { panic!("{change:?}") };
            received.extend(names);
        }
    }
    assert_eq!(received, sent);
}

#[test]
fn the_largest_names_fit_in_frames_with_their_media_types() {
    use wcdn_types::pb::event::v1 as event;

    let file = NamedFile {
        content: ContentId::Patch(
            QuiltPatchId::new(BlobId::from_bytes([9; 32]), 1, u16::MAX).unwrap(),
        ),
        file: format!("fil_{}", "x".repeat(24)).into(),
        version: u32::MAX,
        media_type: "x".repeat(NamedFile::MAX_MEDIA_TYPE_BYTES).into(),
    };
    let id = || Bytes::from(vec![1; 32]);
    // The control plane omits longer headers and longer lists of parts.
    let details = event::FileDetails {
        revision: u64::MAX,
        upload: Some(event::UploadedBytes {
            id: id(),
            size: u64::MAX,
            digest: id(),
            entry: "e".repeat(64),
        }),
        headers_digest: vec![1; 16].into(),
        headers: "h".repeat(160),
        encryption: Some(event::Encryption { key_id: "k".repeat(40), size: u64::MAX }),
        etag_id: vec![1; 37].into(),
        etag_suffix: u32::MAX,
        last_modified_s: u64::MAX,
        ..Default::default()
    };
    let pending =
        event::FileDetails { pending: Some(file.to_wire()), alias: id(), ..details.clone() };
    let parts = vec![event::SplitPart { id: id(), size: 1 << 40 }; 6];
    let in_parts = event::FileDetails { split: Some(event::SplitFile { parts }), ..details };
    for target in [
        NameTarget::Detailed(Some(file.clone()), pending.into()),
        NameTarget::Detailed(Some(file.clone()), in_parts.into()),
        NameTarget::File(file),
    ] {
        let names = vec![Name { key: NameKey::of_vault("a"), leads_to: Some(target) }; MAX_NAMES];
        let changes = split(Change::Names(names));
        let first = Position { epoch: u64::MAX, seq: u64::MAX / 2 };
        let mut received = Vec::new();
        for frame in Frame::pack(&key(1), first, u64::MAX, changes.clone()) {
            let opened = Frame::open(frame.encoded().clone(), &keys(&key(1))).unwrap();
            received.extend(opened.events().changes.clone());
        }
        assert_eq!(received, changes);
    }
}

#[test]
fn the_largest_id_entries_are_split_into_frames_that_fit() {
    use wcdn_types::pb::event::v1::{IdEntry, IdFile};

    let file = IdFile {
        file: "f".repeat(28),
        version: u32::MAX,
        created_at_ms: u64::MAX,
        media_type: "m".repeat(NamedFile::MAX_MEDIA_TYPE_BYTES),
        kind: 1,
        content: vec![2; 37].into(),
    };
    let removal = IdEntry { id: vec![1; 37].into(), vault: "v".repeat(28), ..IdEntry::default() };
    for entry in [IdEntry { file: Some(file), ..removal.clone() }, removal] {
        let changes = split(Change::Ids(vec![entry; 100]));
        let first = Position { epoch: u64::MAX, seq: u64::MAX / 2 };
        let mut received = Vec::new();
        for frame in Frame::pack(&key(1), first, u64::MAX, changes.clone()) {
            let opened = Frame::open(frame.encoded().clone(), &keys(&key(1))).unwrap();
            received.extend(opened.events().changes.clone());
        }
        assert_eq!(received, changes);
    }
}
