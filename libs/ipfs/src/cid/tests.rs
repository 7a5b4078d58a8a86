use proptest::prelude::*;

use super::*;

/// The block "hello world", raw, as `multiformats` of npm writes its CID in each base.
const HELLO: [&str; 11] = [
    "bafkreifzjut3te2nhyekklss27nh3k72ysco7y32koao5eei66wof36n5e",
    "BAFKREIFZJUT3TE2NHYEKKLSS27NH3K72YSCO7Y32KOAO5EEI66WOF36N5E",
    "v05ah485p9kjrj4qd7o4aabiiqvd7ravqoi2evorqae0et448uume5rudt4",
    "V05AH485P9KJRJ4QD7O4AABIIQVD7RAVQOI2EVORQAE0ET448UUME5RUDT4",
    "k2cwued9o1pvrt3q271rrqbo49x30tbxwpoeaq75z14e5ui2rzygpbe1",
    "K2CWUED9O1PVRT3Q271RRQBO49X30TBXWPOEAQ75Z14E5UI2RZYGPBE1",
    "zb2rhj7crUKTQYRGCRATFaQ6YFLTde2YzdqbbhAASkL9uRDXn",
    "uAVUSILlNJ7mTTT4IpS5S19p9q_rEhO_jelOA7pCI96zi783p",
    "mAVUSILlNJ7mTTT4IpS5S19p9q/rEhO/jelOA7pCI96zi783p",
    "f01551220b94d27b9934d3e08a52e52d7da7dabfac484efe37a5380ee9088f7ace2efcde9",
    "F01551220B94D27B9934D3E08A52E52D7DA7DABFAC484EFE37A5380EE9088F7ACE2EFCDE9",
];

/// The same text as a file of dag-pb, in version 0 and 1.
const VERSION_0: &str = "Qmf412jQZiuVUtdgnB36FXFX7xg5V6KEbSJ4dpQuhkLyfD";
const VERSION_1: &str = "bafybeihykld7uyxzogax6vgyvag42y7464eywpf55gxi5qpoisibh3c5wa";

fn cid(text: &str) -> Cid {
    text.parse().unwrap_or_else(|error| panic!("{text}: {error}"))
}

#[test]
fn cid_parses_the_same_in_every_base() {
    for text in HELLO {
        assert_eq!(cid(text).to_string(), HELLO[0], "{text}");
        assert!(Cid::is_cid_path_segment(text), "{text}");
        assert!(cid(text).verifies(b"hello world") && !cid(text).verifies(b"hello worlds"));
    }
    assert_eq!(cid(HELLO[0]).codec(), Codec::Raw);
}

#[test]
fn both_versions_are_equal_and_are_written_as_they_were() {
    let (old, new) = (cid(VERSION_0), cid(VERSION_1));
    assert_eq!(
        (&old, old.to_string(), old.to_bytes()),
        (&new, VERSION_1.to_owned(), new.to_bytes())
    );
    assert_eq!(old.codec(), Codec::DagPb);
    assert_eq!(new.to_original_bytes(), new.to_bytes());
    assert_eq!(
        (old.to_original_bytes().len(), &old.to_original_bytes()[..2]),
        (34, &[0x12, 0x20][..])
    );
    assert_eq!(Cid::try_from(&old.to_original_bytes()[..]), Ok(new));
}

#[test]
fn other_hash_functions_verify_and_identity_cids_inline_content() {
    let by_others = [
        "bafkr4igxjga67jykbseaxdmmdgc5a5o3zp3htom2l6mrjznk7fvyggu6eq",
        "bafk2bzaceaswza5ss4iu2ia3galz6pyo6dfm5f4dmiw2lf2de22dmf4k533ba",
        "bafkqac3imvwgy3zao5xxe3de",
    ];
    for text in by_others {
        assert!(cid(text).verifies(b"hello world") && !cid(text).verifies(b"hello"), "{text}");
        assert_eq!(cid(text).to_string(), text);
    }
    assert_eq!(cid(by_others[2]).inline(), Some(Bytes::from_static(b"hello world")));
    assert_eq!(cid("bafkqaaa").inline(), Some(Bytes::new()));
    assert_eq!(cid(HELLO[0]).inline(), None);
}

#[test]
fn malformed_cid_is_rejected() {
    let sha2_512 = format!("bafkrgq{}", "a".repeat(103));
    let short = format!("bafkref{}", "a".repeat(33));
    let inline = |bytes: usize| Multihash::new(IDENTITY_HASH_CODE, &vec![0; bytes]).err();
    let cases = [
        ("", InvalidCid::Text),
        ("b", InvalidCid::Length),
        ("hello", InvalidCid::Text),
        // Version 0 with a letter for its base.
        ("zQmf412jQZiuVUtdgnB36FXFX7xg5V6KEbSJ4dpQuhkLyfD", InvalidCid::Text),
        ("/ipfs/bafkreifzjut3te2nhyekklss27nh3k72ysco7y32koao5eei66wof36n5e", InvalidCid::Text),
        // Base36 with one letter of the other case.
        ("k2Cwued9o1pvrt3q271rrqbo49x30tbxwpoeaq75z14e5ui2rzygpbe1", InvalidCid::Text),
        // A byte too many, and a codec in more bytes than it needs.
        ("bafkreifzjut3te2nhyekklss27nh3k72ysco7y32koao5eei66wof36n5eaa", InvalidCid::Length),
        ("bahkqaeraxfgspomtju7arjjokll5u7nl7lcij37dpjjyb3uqrd32zyxpzxuq", InvalidCid::Length),
        ("bajkreifzjut3te2nhyekklss27nh3k72ysco7y32koao5eei66wof36n5e", InvalidCid::Version(2)),
        (sha2_512.as_str(), InvalidCid::Function(0x13)),
        (short.as_str(), InvalidCid::Digest { bytes: 20 }),
    ];
    for (text, expected) in cases {
        assert_eq!(text.parse::<Cid>(), Err(expected), "{text}");
        assert!(!Cid::is_cid_path_segment(text), "{text}");
    }
    assert_eq!([inline(128), inline(129)], [None, Some(InvalidCid::Digest { bytes: 129 })]);
    assert_eq!("b".repeat(MAX_TEXT_LEN + 1).parse::<Cid>(), Err(InvalidCid::Text));
}

#[test]
fn other_identifiers_do_not_parse_as_cids() {
    let others = [
        "wXZPZKidoGyM9Bn0sjQw0jeHb6hoFFGiCGEnhwCX0b8",
        "6XUOE-Q5-nAXHRifN6n9nomVDtHZQbGuAkW3PjlBuKoBAQDQAA",
        "0xf01551220b94d27b9934d3e08a52e52d7da7dabfac484efe37a5380ee9088f7ac",
        "f0155122-0b94-4d27-b993-4d3e08a52e52",
        "index.html",
    ];
    for text in others {
        assert!(!Cid::is_cid_path_segment(text), "{text}");
    }
    // An identity CID that is a blob id, too: it is read as one only where nothing else may stand.
    let both = format!("uAVUAGw{}", "A".repeat(36));
    assert!(both.parse::<Cid>().is_ok() && !Cid::is_cid_path_segment(&both));
}

proptest! {
    #[test]
    fn no_id_of_walrus_is_taken_for_a_cid(
        blob in "[A-Za-z0-9_-]{42}[AEIMQUYcgkosw048]",
        patch in "[A-Za-z0-9_-]{42}[AEIMQUYcgkosw048]B[A-Za-z0-9_-]{5}[AQgw]",
    ) {
        prop_assert!(!Cid::is_cid_path_segment(&blob) && !Cid::is_cid_path_segment(&patch));
    }

    #[test]
    fn any_accepted_cid_bytes_round_trip(
        digest in prop::collection::vec(any::<u8>(), 0..40),
        codec in prop_oneof![Just(0x55_u8), Just(0x70), 0..0x80_u8],
        function in prop_oneof![Just(0_u8), Just(0x12), Just(0x1e)],
    ) {
        let length = u8::try_from(digest.len()).unwrap();
        let whole = [&[1, codec, function, length][..], &digest].concat();
        for bytes in [&whole[..], &digest] {
            if let Ok(cid) = Cid::try_from(bytes) {
                prop_assert_eq!(cid.to_original_bytes(), bytes);
                prop_assert_eq!(cid.to_string().parse::<Cid>(), Ok(cid));
            }
        }
    }

    #[test]
    fn any_accepted_cid_text_round_trips(
        text in "[bzkfumvBKFVQ]?[0-9A-Za-z_/+-]{0,80}|\\PC{0,40}",
    ) {
        if let Ok(cid) = text.parse::<Cid>() {
            prop_assert_eq!(cid.to_string().parse::<Cid>(), Ok(cid));
        }
    }
}
