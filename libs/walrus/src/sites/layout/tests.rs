//! Tests of the BCS formats.

use aws_lc_rs::digest::{SHA256, digest};
use proptest::prelude::*;

use super::*;
use crate::bcs::{put_length, put_string};

/// A whole dynamic field for `/index.html`: its ID, its key and its value.
const INDEX_FIELD: &str = "
    51f251be8e86cd070d3828b52d1fa189d8ec3adf222048fc552ea1afab89e6e0
    0b2f696e6465782e68746d6c 0b2f696e6465782e68746d6c 04
    0d63616368652d636f6e74726f6c 0a6d61782d6167653d3630
    10636f6e74656e742d656e636f64696e67 086964656e74697479
    0c636f6e74656e742d74797065 09746578742f68746d6c
    1d782d77616c2d7175696c742d70617463682d696e7465726e616c2d6964 0c307830313031303030323030
    1111111111111111111111111111111111111111111111111111111111111111
    f9bef723008d153bc838a592fbe10d247f845176faaaa78b3a88f8f4a81491c1 00";

pub(crate) fn hex(text: &str) -> Vec<u8> {
    HEXLOWER_PERMISSIVE.decode(text.split_whitespace().collect::<String>().as_bytes()).unwrap()
}

pub(crate) fn string(text: &str) -> Vec<u8> {
    let mut bytes = Vec::new();
    put_string(&mut bytes, text);
    bytes
}

/// Encodes a resource with the path `/value`. `range` is hexadecimal.
pub(crate) fn resource_value(headers: &[(&str, &str)], range: &str) -> Vec<u8> {
    let mut bytes = string("/value");
    put_length(&mut bytes, headers.len());
    bytes.extend(headers.iter().flat_map(|(name, value)| [string(name), string(value)].concat()));
    [bytes, vec![0x11; 32], vec![0x22; 32], hex(range)].concat()
}

/// Encodes a blob of 1,000 bytes that is stored in epochs 3 to 8. `certification` is hexadecimal.
pub(crate) fn blob_contents(certification: &str) -> Vec<u8> {
    let (object, id, storage) = ("aa".repeat(32), "11".repeat(32), "bb".repeat(32));
    hex(&format!(
        "{object} 03000000 {id} e803000000000000 01 {certification} \
         {storage} 03000000 09000000 0000000400000000 01"
    ))
}

#[test]
fn a_file_in_a_quilt_is_parsed() {
    let field = hex(INDEX_FIELD);
    assert_eq!(field.len(), 239);
    let (key, value) = field[32..].split_at(12);
    let headers = [
        ("cache-control", "max-age=60"),
        ("content-encoding", "identity"),
        ("content-type", "text/html"),
        (PATCH_HEADER, "0x0101000200"),
    ];
    let patch = QuiltPatchId::new(BlobId::from_bytes([0x11; 32]), 1, 2).unwrap();
    let expected = WalrusResource {
        path: "/index.html".into(),
        content: patch.to_bytes().to_vec().into(),
        sha256: digest(&SHA256, b"A home\n").as_ref().to_vec().into(),
        headers: headers
            .map(|(name, value)| WalrusHeader { name: name.into(), value: value.into() })
            .into(),
        range_start: None,
        range_end: None,
    };
    assert_eq!(resource(key, value), Some(expected));
    for end in 0..value.len() {
        assert_eq!(resource(key, &value[..end]), None, "truncated to {end} bytes");
    }
    assert_eq!(resource(key, &[value, &[0]].concat()), None);
}

#[test]
fn the_patch_header_selects_the_content() {
    let content = |headers: &[(&str, &str)]| {
        resource(&string("/a"), &resource_value(headers, "00")).map(|file| file.content.to_vec())
    };
    assert_eq!(content(&[]), Some(vec![0x11; 32]));
    assert_eq!(
        content(&[("X-Wal-Quilt-Patch-Internal-ID", "0x010A000b01")]),
        Some([&[0x11; 32][..], &[1, 10, 0, 11, 1]].concat())
    );
    for valid in ["0x0101000200", "0X0101000200", "0101000200"] {
        let expected = [&[0x11; 32][..], &[1, 1, 0, 2, 0]].concat();
        assert_eq!(content(&[(PATCH_HEADER, valid)]), Some(expected), "{valid}");
    }
    for invalid in ["", "0x", "0x0x0101000200", "0x01010002", "0x0201000200", "0x0102000200", "0xü"]
    {
        assert_eq!(content(&[(PATCH_HEADER, invalid)]), None, "{invalid}");
    }
}

#[test]
fn ranges_are_inclusive_and_may_be_open() {
    let (four, nine) = ("01 0400000000000000", "01 0900000000000000");
    for (start, end, expected) in [
        (four, nine, Some((Some(4), Some(9)))),
        (four, four, Some((Some(4), Some(4)))),
        (four, "00", Some((Some(4), None))),
        ("00", nine, Some((None, Some(9)))),
        (nine, four, None),
    ] {
        let file = resource(&string("/a"), &resource_value(&[], &format!("01 {start} {end}")));
        assert_eq!(file.map(|file| (file.range_start, file.range_end)), expected);
    }
}

#[test]
fn the_path_comes_from_the_key_and_is_limited() {
    let path = |key: &[u8]| resource(key, &resource_value(&[], "00")).map(|file| file.path);
    let longest = "/".repeat(MAX_PATH_BYTES);
    assert_eq!(path(&string(&longest)).as_ref(), Some(&longest));
    for key in [string(&format!("{longest}a")), string(""), string("a"), hex("022fff")] {
        assert_eq!(path(&key), None);
    }
}

#[test]
fn blobs_have_an_end_epoch() {
    let id = BlobId::from_bytes([0x11; 32]);
    for (certification, is_certified) in [("01 04000000", true), ("00", false)] {
        let expected = OwnedBlob { id, size: 1_000, end_epoch: 9, is_certified };
        assert_eq!(blob(&blob_contents(certification)), Some(expected));
    }
}

#[test]
fn attributes_follow_the_id_and_the_name_of_their_field() {
    let field = [vec![0xaa; 32], string("metadata"), vec![1], string("k"), string("v")].concat();
    assert_eq!(attributes(&field), Some(BTreeMap::from([("k".to_owned(), "v".to_owned())])));
    assert_eq!(attributes(&field[..field.len() - 1]), None);
}

#[test]
fn huge_lengths_are_rejected_without_allocating() {
    let huge = hex("ffffffff0f 0000");
    assert_eq!((routes(&huge), redirects(&huge)), (None, None));
    assert_eq!(resource(&string("/a"), &[&[0], &huge[..]].concat()), None);
    assert_eq!(site_name(&[&[0; 32], &huge[..]].concat()), None);
}

proptest! {
    #[test]
    fn results_are_no_larger_than_their_input(
        // Small bytes are plausible lengths, so that many inputs parse.
        bytes in prop_oneof![any::<Vec<u8>>(), prop::collection::vec(0..3_u8, 0..12)],
    ) {
        let routes = routes(&bytes).unwrap_or_default();
        let size: usize = routes.iter().map(|it| 2 + it.pattern.len() + it.target.len()).sum();
        prop_assert!(size <= bytes.len() && routes.capacity() <= 4 + bytes.len());
        let redirects = redirects(&bytes).unwrap_or_default();
        let size: usize = redirects.iter().map(|it| 4 + it.pattern.len() + it.location.len()).sum();
        prop_assert!(size <= bytes.len() && redirects.capacity() <= 4 + bytes.len());
        prop_assert!(site_name(&bytes).is_none_or(|name| name.capacity() < bytes.len()));
        prop_assert!(blob(&bytes).is_none() || bytes.len() >= 118);
        let pairs = attributes(&[&[0; 33], &bytes[..]].concat()).unwrap_or_default();
        let size: usize = pairs.iter().map(|(key, value)| 2 + key.len() + value.len()).sum();
        prop_assert!(size <= bytes.len());
    }

    #[test]
    fn a_corrupted_resource_is_rejected_or_well_formed(changes in prop::collection::vec((0..207_usize, any::<u8>()), 1..4)) {
        let mut field = hex(INDEX_FIELD).split_off(32);
        for (at, byte) in changes {
            field[at] = byte;
        }
        if let Some(file) = resource(&field[..12], &field[12..]) {
            prop_assert!(file.path.starts_with('/') && file.sha256.len() == 32);
            prop_assert!(file.content.len() == 32 || QuiltPatchId::try_from(&file.content[..]).is_ok());
            prop_assert!(file.headers.capacity() <= field.len());
        }
    }
}
