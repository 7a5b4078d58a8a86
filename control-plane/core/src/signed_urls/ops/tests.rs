use percent_encoding::percent_decode_str;
use proptest::prelude::*;
use wcdn_proto::{
    link::{LinkRefused, SignedLink, SignedUrlRequest},
    normalize_nfc,
};

use super::*;

fn secret() -> LinkSecret {
    LinkSecret::new(&[7; 32], "vlt_1", 1)
}

/// Where a link to this leads, which is good until 2,000.
fn made(vault: &str, path: &str) -> String {
    let (path, covers) = parse_path(path).unwrap();
    let link = Link { until_s: 2_000, key: 1, covers, is_head_only: false, network: None };
    signed_url_path(&link.sign(&secret(), &path), vault, &path, covers)
}

/// What an edge finds in a path: its parts are told apart before they are decoded.
fn found(address: &str) -> (&str, String, String) {
    let (link, rest) = address.strip_prefix("/cdn/l/").unwrap().split_once('/').unwrap();
    let (vault, path) = rest.split_once('/').unwrap();
    let decoded = |text| percent_decode_str(text).decode_utf8().unwrap().into_owned();
    (link, decoded(vault), normalize_nfc(&decoded(path)).into_owned())
}

fn check(link: &str, path: &str) -> Result<(), LinkRefused> {
    let asked = SignedUrlRequest { now_s: 1_000, client: [127, 0, 0, 1].into(), is_head: false };
    SignedLink::new(link)?.check(path, asked, |key| (key == 1).then(secret)).map(drop)
}

#[test]
fn signed_url_is_valid_for_any_file_name() {
    for path in [
        "cat.jpg",
        "a b/ c .txt",
        "#1.txt",
        "what?.txt",
        "100%.svg",
        "100%25.svg",
        "~a/b~c",
        "a+b&c=d;e@f:g",
        "it's \"quoted\"\\.txt",
        "..hidden",
        "Größe/日本語/Прод.png",
        "u\u{308}.txt",
        "🐋",
    ] {
        let address = made("Übung #1", path);
        let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"/-._~%".contains(&byte);
        assert!(address.bytes().all(is_plain), "{address}");
        let (link, vault, named) = found(&address);
        assert_eq!((vault.as_str(), named.as_str()), ("Übung #1", &*normalize_nfc(path)));
        assert_eq!(check(link, &named), Ok(()), "{address}");
        assert_eq!(check(link, "another"), Err(LinkRefused::Changed));
    }
}

#[test]
fn signed_folder_url_ends_with_a_slash_and_accepts_appended_paths() {
    for (folder, end) in [("a b/c/", "/v/a%20b/c/"), ("", "/v/"), ("/", "/v/")] {
        let address = made("v", folder);
        assert!(address.ends_with(end), "{address}");
        let address = format!("{address}d%20e/f.txt");
        let (link, _, path) = found(&address);
        assert_eq!(check(link, &path), Ok(()), "{address}");
    }
    let address = made("v", "a/");
    assert_eq!(check(found(&address).0, "ab/c"), Err(LinkRefused::Changed));
}

#[test]
fn invalid_file_or_folder_path_is_rejected() {
    let deep = "a/".repeat(256);
    for wrong in ["//", "a//", "/a", "a/../b", "../", "a\nb", &deep] {
        let Err(Refusal::Invalid { violations }) = parse_path(wrong) else { panic!("{wrong}") };
        assert_eq!(violations[0].field, "path");
    }
    assert!(parse_path(&"a/".repeat(255)).is_ok());
}

#[test]
fn expiry_is_capped_at_ten_years_or_one_day_if_the_signer_cannot_revoke() {
    let (now, hour, day) = (1_000_500, 3_600_000, 86_400_000);
    for own_end in [None, Some(u64::MAX)] {
        assert_eq!(url_expiry(now, 0, own_end).unwrap(), 4_600, "an hour if nothing is said");
        assert_eq!(url_expiry(now, now + day, own_end).unwrap(), 87_400);
        for wrong in [1, now, now + 400, now + 4_000 * day, u64::MAX] {
            let Err(Refusal::Invalid { violations }) = url_expiry(now, wrong, own_end) else {
                panic!("{wrong}")
            };
            assert_eq!(violations[0].problem, "must be within the next ten years");
        }
    }
    assert!(url_expiry(now, now + 3_652 * day, None).is_ok());
    let refused = url_expiry(now, now + day + hour, Some(u64::MAX));
    assert!(matches!(refused, Err(Refusal::BeyondCaller { .. })));
}

#[test]
fn expiry_is_capped_by_the_signers_access_if_the_signer_cannot_revoke() {
    let (now, minute) = (1_000_500, 60_000);
    let own_end = Some(now + minute);
    assert_eq!(url_expiry(now, 0, own_end).unwrap(), 1_060);
    assert_eq!(url_expiry(now, now + minute, own_end).unwrap(), 1_060);
    let refused = url_expiry(now, now + 2 * minute, own_end);
    assert!(matches!(refused, Err(Refusal::BeyondCaller { .. })));
}

proptest! {
    #[test]
    fn every_name_can_be_linked(path in "\\PC{1,20}(/\\PC{1,20}){0,3}/?", vault in "[^/\\pC]{1,20}") {
        if parse_path(&path).is_ok() {
            let address = made(&vault, &path);
            let (link, named, path) = found(&address);
            prop_assert_eq!(named, vault);
            prop_assert_eq!(check(link, &path), Ok(()));
        }
    }
}
