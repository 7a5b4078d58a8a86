use proptest::prelude::*;

use super::*;
use crate::{ChangedRoute, KeySecret, NameKey, NameTarget, NamedFile};

fn blob() -> impl Strategy<Value = BlobId> {
    any::<[u8; 32]>().prop_map(BlobId::from_bytes)
}

fn content() -> impl Strategy<Value = ContentId> {
    (blob(), any::<Option<(u16, u16)>>()).prop_map(|(blob, columns)| {
        columns
            .and_then(|(start, end)| crate::QuiltPatchId::new(blob, start, end).ok())
            .map_or(ContentId::Blob(blob), ContentId::Patch)
    })
}

fn key() -> impl Strategy<Value = KeyState> {
    let secret = any::<([u8; 32], u64)>();
    let secret = secret.prop_map(|(hash, until_ms)| KeySecret { hash, until_ms });
    let secrets = proptest::collection::vec(secret, 0..3);
    let parts = ("[0-9a-hjkmnp-tv-z]{10}", secrets, any::<u32>(), any::<bool>());
    parts.prop_map(|(id, secrets, per_minute, is_revoked)| KeyState {
        id: id.parse().unwrap(),
        secrets,
        per_minute,
        is_revoked,
    })
}

fn certified() -> impl Strategy<Value = CertifiedBlob> {
    let parts = (blob(), any::<u64>(), any::<[u8; 32]>());
    parts.prop_map(|(id, length, digest)| CertifiedBlob { id, length, digest })
}

fn name() -> impl Strategy<Value = Name> {
    let file = (content(), "[a-z_0-9]{0,30}", any::<u32>(), "[a-z/]{0,127}");
    let file = file.prop_map(|(content, file, version, media_type)| NamedFile {
        content,
        file: file.into(),
        version,
        media_type: media_type.into(),
    });
    let vault = crate::pb::edge::v1::NamedVault { id: "vlt_1".to_owned(), ..Default::default() };
    let leads_to = prop_oneof![
        Just(None),
        Just(Some(NameTarget::ChangedVault)),
        Just(Some(NameTarget::Route(ChangedRoute::of_vault("vlt_1".to_owned())))),
        Just(Some(NameTarget::Route(ChangedRoute::with_settings(&vault)))),
        file.prop_map(|file| Some(NameTarget::File(file))),
    ];
    (any::<String>(), leads_to)
        .prop_map(|(text, leads_to)| Name { key: NameKey::of_vault(&text), leads_to })
}

fn id_entry() -> impl Strategy<Value = event::IdEntry> {
    let file = ("[a-z_0-9]{0,30}", any::<u32>()).prop_map(|(file, version)| event::IdFile {
        file,
        version,
        ..event::IdFile::default()
    });
    let parts = (content(), "[a-z_0-9]{0,30}", proptest::option::of(file), any::<bool>());
    parts.prop_map(|(id, vault, file, first_stored)| event::IdEntry {
        id: id.to_vec().into(),
        vault,
        file,
        first_stored,
    })
}

fn change() -> impl Strategy<Value = Change> {
    prop_oneof![
        proptest::collection::vec(blob(), 1..4).prop_map(|ids| Change::Purge(Purge::Ids(ids))),
        Just(Change::Purge(Purge::All)),
        proptest::collection::vec(content(), 1..4).prop_map(Change::Block),
        proptest::collection::vec(content(), 1..4).prop_map(Change::Unblock),
        any::<u64>().prop_map(|revision| Change::Origins { revision }),
        Just(Change::Barrier),
        proptest::collection::vec(blob(), 1..4).prop_map(Change::Pin),
        proptest::collection::vec(blob(), 1..4).prop_map(Change::Unpin),
        key().prop_map(Change::Key),
        proptest::collection::vec(certified(), 1..4).prop_map(Change::Certified),
        proptest::collection::vec(name(), 1..4).prop_map(Change::Names),
        proptest::collection::vec(id_entry(), 1..4).prop_map(Change::Ids),
        any::<bool>().prop_map(|is_ignorable| Change::Unknown { is_ignorable }),
    ]
}

proptest! {
    #[test]
    fn encode_then_decode_gives_the_same_events(
        epoch: u64,
        seq in 1..u64::MAX - 10,
        committed_at_ms: u64,
        changes in proptest::collection::vec(change(), 1..6),
    ) {
        let events = Events { first: Position { epoch, seq }, committed_at_ms, changes };
        prop_assert_eq!(Events::decode(&events.encode()).unwrap(), events);
    }

    #[test]
    fn any_bytes_decode_or_are_refused(bytes: Vec<u8>) {
        if let Ok(events) = Events::decode(&bytes) {
            prop_assert!(!events.changes.is_empty());
            prop_assert!(events.last() >= events.first);
        }
    }
}

#[test]
fn a_change_of_a_newer_version_is_unknown_and_says_whether_it_may_be_ignored() {
    for is_ignorable in [true, false] {
        let known = event::Event { change: None, ignorable: is_ignorable };
        let mut newer = known.encode_to_vec();
        // Field 14, three bytes: a change that this version does not have.
        newer.extend_from_slice(&[14 << 3 | 2, 3, 7, 7, 7]);
        let wire = event::Event::decode(&newer[..]).unwrap();
        assert_eq!(Change::from_wire(wire).unwrap(), Change::Unknown { is_ignorable });
    }
}

#[test]
fn an_event_that_makes_no_sense_is_unknown_and_spares_the_others_of_its_frame() {
    let purge = |ids: Vec<Bytes>, all, ignorable| event::Event {
        change: Some(Wire::Purge(event::Purge { ids, all })),
        ignorable,
    };
    let body = event::FrameBody {
        epoch: 1,
        first_seq: 4,
        committed_at_ms: 0,
        events: vec![
            purge(vec![vec![7; 40].into()], false, false),
            purge(vec![], false, true),
            purge(vec![], true, false),
        ],
    };
    let expected = [
        Change::Unknown { is_ignorable: false },
        Change::Unknown { is_ignorable: true },
        Change::Purge(Purge::All),
    ];
    assert_eq!(Events::decode(&body.encode_to_vec()).unwrap().changes, expected);
}

#[test]
fn a_purge_names_ids_or_everything_and_never_both_or_neither() {
    for (ids, all) in [(vec![], false), (vec![vec![7; 32].into()], true)] {
        let wire =
            event::Event { change: Some(Wire::Purge(event::Purge { ids, all })), ignorable: false };
        assert!(matches!(Change::from_wire(wire), Err(InvalidEvents::Selector)));
    }
}
