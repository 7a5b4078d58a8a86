use proptest::prelude::*;

use super::*;

#[test]
fn well_known_files_are_detected_by_magic_bytes() {
    let mp4 = b"\0\0\0\x20ftypisom\0\0\x02\0isomiso2avc1mp41";
    let webp = b"RIFF\x24\0\0\0WEBPVP8 ";
    let samples: [(&[u8], &str); 16] = [
        (b"\x89PNG\r\n\x1a\n\0\0\0\rIHDR", "image/png"),
        (b"\xFF\xD8\xFF\xE0\0\x10JFIF\0", "image/jpeg"),
        (b"GIF89a\x01\0\x01\0", "image/gif"),
        (webp, "image/webp"),
        (mp4, "video/mp4"),
        (b"ID3\x03\0\0\0\0\0\0", "audio/mpeg"),
        (b"%PDF-1.7\n", "application/pdf"),
        (b"\x1f\x8b\x08\0\0\0\0\0", "application/gzip"),
        (b"PK\x03\x04\x14\0\0\0", "application/zip"),
        (b"wOF2\0\x01\0\0", "font/woff2"),
        (b"\0asm\x01\0\0\0", "application/wasm"),
        (b"{\"a\": 1}", "application/json"),
        (b"[1, 2]", "application/json"),
        (b"plain words", "text/plain; charset=utf-8"),
        (b"\x00\x01\x02\x03\x04\x05", "application/octet-stream"),
        (b"", "application/octet-stream"),
    ];
    for (bytes, expected) in samples {
        assert_eq!(sniff(bytes, None).as_str(), expected);
    }
}

#[test]
fn whatever_a_browser_would_run_is_active() {
    for page in [
        "<!DOCTYPE html><p>",
        " \n<html>",
        "\u{feff}<script>alert(1)</script>",
        "<svg onload=x>",
        "<?xml version='1.0'?><svg/>",
        "<!-- x --><b>",
        "<?xml version='1.0'?><a/>",
        "%PDF-1.7",
        "<a href=x>",
        "<BODY onload=x>",
    ] {
        assert!(sniff(page.as_bytes(), None).is_active(), "{page}");
    }
    for text in ["<apple>", "< html>", "a <script>", "<pre", "GIF89a<script>"] {
        assert!(!sniff(text.as_bytes(), None).is_active(), "{text}");
    }
    for declared in [
        "text/html; charset=utf-8",
        "Image/SVG+xml",
        "application/atom+xml",
        "text/xsl",
        "text/rdf",
        "application/unheard-of",
    ] {
        assert!(sniff(b"x", Some(declared)).is_active(), "{declared}");
    }
}

#[test]
fn declared_type_is_used_only_if_valid() {
    assert_eq!(sniff(b"{}", Some("text/css")).as_str(), "text/css");
    let charset = sniff(b"{}", Some("Text/Plain;x=y; Charset=\"utf-8\""));
    assert_eq!(charset.as_str(), "text/plain; charset=utf-8");
    let long = format!("text/{}", "x".repeat(200));
    for declared in ["", "css", "/", "text/", "text/c ss", "text/css\r\nx: y", "text/ä", &long] {
        assert_eq!(sniff(b"{}", Some(declared)).as_str(), "application/json", "{declared}");
    }
}

#[test]
fn extension_decides_the_type_if_none_is_declared() {
    let media = |name: &str, text: &str, declared| {
        of_file(name, text.as_bytes(), declared).as_str().to_owned()
    };
    assert_eq!(media("a/style.css", "p {}", None), "text/css; charset=utf-8");
    assert_eq!(media("app.JS", "let x", None), "text/javascript; charset=utf-8");
    assert_eq!(media("mod.mjs", "let x", None), "text/javascript; charset=utf-8");
    assert_eq!(media("data.json", "{}", None), "application/json");
    assert_eq!(media("style.css", "p {}", Some("text/plain")), "text/plain");
    assert_eq!(media("style.css", "p {}", Some("nonsense")), "text/css; charset=utf-8");
    assert_eq!(media("README", "# Hello", None), "text/plain; charset=utf-8");
    assert!(of_file("page.xhtml", b"<a/>", None).is_active());
    let seen =
        |name, text: &str| of_seen_file(name, &sniff(text.as_bytes(), None)).as_str().to_owned();
    assert_eq!(seen("a/style.css", "p {}"), "text/css; charset=utf-8");
    assert_eq!(seen("style.css", "\0"), "text/css");
    assert_eq!(seen("README", "# Hello"), "text/plain; charset=utf-8");
    let packed = |name, declared| of_packed_file(name, declared).as_str().to_owned();
    assert_eq!(packed("a/app.js", None), "text/javascript");
    assert_eq!(packed("app", None), "application/octet-stream");
    assert_eq!(packed("app.js", Some("text/css")), "text/css");
}

#[test]
fn sniffing_is_idempotent() {
    for length in MAX_DECLARED - 2..MAX_DECLARED + 2 {
        let declared = format!("text/{};charset=utf-8", "x".repeat(length - 19));
        let media = sniff(b"{}", Some(&declared));
        assert_eq!(sniff(b"{}", Some(media.as_str())), media, "{length}");
    }
}

#[test]
fn declared_type_cannot_smuggle_a_second_type() {
    for declared in ["text/plain; x=x, text/html", "text/plain;charset=a,text/html"] {
        let media = sniff(b"<script>", Some(declared));
        assert_eq!(media.as_str(), "text/plain", "{declared}");
    }
    assert!(sniff(b"<script>", Some("text/plain, text/html")).is_active());
}

#[test]
fn text_that_is_cut_within_a_character_is_text() {
    let text = "grüße".as_bytes();
    assert_eq!(sniff(&text[..3], None).as_str(), "text/plain; charset=utf-8");
    assert_eq!(sniff(b"gr\xfc\xdfe", None).as_str(), "application/octet-stream");
}

proptest! {
    #[test]
    fn no_bytes_make_the_sniffer_panic(bytes: Vec<u8>, declared in "\\PC{0,40}") {
        prop_assert!(sniff(&bytes, Some(&declared)).as_str().contains('/'));
        prop_assert!(sniff(&bytes, None).as_str().contains('/'));
    }
}
