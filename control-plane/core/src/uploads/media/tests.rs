use wcdn_site::media_type::UNKNOWN_TYPE as BINARY_MEDIA_TYPE;

use super::*;

fn rules(allow: &[&str], deny: &[&str]) -> MediaRules {
    let ranges = |texts: &[&str]| texts.iter().map(ToString::to_string).collect();
    MediaRules { allow: ranges(allow), deny: ranges(deny) }
}

impl MediaRules {
    fn stored(&self, bytes: &[u8], declared: &str, name: &str) -> Result<String, Refusal> {
        Ok(self.choose_type(bytes, declared, name)?.media_type_to_store(
            bytes,
            TextEncoding::of([bytes]),
            name,
        ))
    }

    fn served(&self, bytes: &[u8], declared: &str, name: &str) -> String {
        media_type::for_name(&self.stored(bytes, declared, name).unwrap(), name)
    }
}

const PNG: &[u8] = b"\x89PNG\r\n\x1a\n\0\0\0\rIHDR";

#[test]
fn the_rules_never_replace_the_type_of_an_upload_url_with_one_that_runs_scripts() {
    let apk = "application/vnd.android.package-archive";
    let (fragment, zip): (&[u8], &[u8]) = (b"<p>text</p>\n# Title", b"PK\x03\x04\x14\0");
    for (rules, bytes, selected, name, is_accepted) in [
        (rules(&[], &[]), fragment, "text/markdown", "a", true),
        (rules(&["text/html"], &[]), fragment, "text/markdown", "a", false),
        (rules(&["text/html"], &[]), fragment, "text/markdown", "a.md", false),
        (rules(&["application/zip"], &[]), zip, apk, "a", true),
        (rules(&["application/zip", "text/html"], &[]), zip, apk, "a.html", false),
        (rules(&[], &[apk]), zip, apk, "a", false),
    ] {
        let checked = rules.check_selected_type(bytes, selected, name);
        assert_eq!(checked.is_ok(), is_accepted, "{rules:?} {selected} {name}");
    }
}

#[test]
fn a_wildcard_does_not_admit_xhtml() {
    let page = b"<?xml version='1.0'?><html xmlns='http://www.w3.org/1999/xhtml'><script/>";
    assert!(rules(&["application/*"], &[]).stored(page, "", "a").is_err());
    assert!(rules(&["application/xhtml+xml"], &[]).stored(page, "", "a").is_ok());
}

#[test]
fn the_type_is_the_declared_one_then_that_of_the_extension_then_that_of_the_bytes() {
    let (script, html) = ("text/javascript; charset=utf-8", "text/html; charset=utf-8");
    let cases: [(&[u8], &str, &str, &str); 26] = [
        (b"p {}", "text/css", "a", "text/css; charset=utf-8"),
        (b"{}", "application/geo+json", "a.json", "application/geo+json"),
        (b"{}", APPLICATION_JSON, "a.txt", APPLICATION_JSON),
        (b"<html>", "text/plain", "a.html", TEXT_PLAIN),
        (PNG, "image/x-icon", "a.png", "image/x-icon"),
        (b"caf\xE9", "text/html; charset=iso-8859-1", "a", "text/html; charset=iso-8859-1"),
        (b"p {}", "text/\r\nx: y", "a", TEXT_PLAIN),
        (b"BMI,age", "", "a.csv", "text/csv; charset=utf-8"),
        (b"a,b", "application/vnd.ms-excel", "a.csv", "text/csv; charset=utf-8"),
        (b"\xFF\xFEa\0", "", "a.csv", "text/csv; charset=utf-16"),
        (b"#!/usr/bin/env node\n", BINARY_MEDIA_TYPE, "a.mjs", script),
        (b"let a", "binary/octet-stream", "a.cjs", script),
        (b"<?xml version='1.0'?><!DOCTYPE html>", "", "a.html", html),
        (b"<html>caf\xE9", "", "a.html", "text/html"),
        (b"<p align=center>", "", "README.md", "text/markdown; charset=utf-8"),
        (b"PK\x03\x04\x14\0", "", "a.apk", "application/vnd.android.package-archive"),
        (b"<?xml version='1.0'?><MPD/>", "", "a.mpd", "application/dash+xml"),
        (b"\0\0\0\x18stypmsdh", "", "a.m4s", "video/iso.segment"),
        (b"wOF2\0\x01\0\0", "", "a.woff2", "font/woff2"),
        (b"let a: number", "", "a.ts", TEXT_PLAIN),
        (b"#!/usr/bin/env node\n", "video/mp2t", "a.TS", TEXT_PLAIN),
        (b"// caf\xE9", "video/mp2t", "a.ts", "text/plain"),
        (b"G@\0\x10", "", "a.ts", "video/mp2t"),
        (PNG, BINARY_MEDIA_TYPE, "a.bin", "image/png"),
        (b"<html>", "", "a", html),
        (b"", "", "a", BINARY_MEDIA_TYPE),
    ];
    for (bytes, declared, name, expected) in cases {
        assert_eq!(rules(&[], &[]).served(bytes, declared, name), expected, "{declared} {name}");
    }
}

#[test]
fn the_type_of_a_text_follows_a_rename_unless_it_was_declared() {
    let renamed = |declared| {
        let stored = rules(&[], &[]).stored(b"a {}", declared, "a.css").unwrap();
        media_type::for_name(&stored, "a.js")
    };
    assert_eq!(renamed(""), "text/javascript; charset=utf-8");
    assert_eq!(renamed("text/css"), "text/css; charset=utf-8");
    assert_eq!(renamed("text/plain"), TEXT_PLAIN);
}

#[test]
fn a_declared_type_or_an_extension_never_gets_around_the_rules() {
    for rules in [rules(&["image/*"], &[]), rules(&[], &["text/html"])] {
        assert_eq!(rules.served(PNG, "text/html", "a.html"), "image/png");
        assert!(rules.choose_type(b"<html>", "image/png", "a.png").is_err());
    }
    assert!(rules(&[], &["image/*"]).choose_type(PNG, "text/plain", "a.txt").is_err());
    let tables = rules(&["text/csv"], &[]);
    assert_eq!(tables.served(b"BMI,age", "", "a.csv"), "text/csv; charset=utf-8");
    assert_eq!(tables.stored(b"a,b", "", "a.csv").unwrap(), "text/csv; charset=utf-8");
    assert!(tables.choose_type(PNG, "text/csv", "a.csv").is_err());
}

#[test]
fn denied_media_type_is_rejected_under_any_name() {
    let pictures = rules(&["image/*"], &["image/svg+xml"]);
    assert!(pictures.choose_type(b"GIF89a\x01\0\x01\0", "", "a").is_ok());
    assert!(pictures.choose_type(b"<svg/>", "image/png", "a").is_err());
    assert!(pictures.choose_type(b"words", "image/png", "a").is_err());
    let no_pages = rules(&[], &["text/html"]);
    assert!(no_pages.choose_type(b"<html>", "text/plain", "a").is_err());
    assert!(no_pages.choose_type(b"no tag", "text/html", "a").is_err());
    assert!(no_pages.choose_type(b"no tag", "text/plain", "a").is_ok());
}

#[test]
fn file_name_cannot_give_a_file_a_denied_media_type() {
    let no_pages = rules(&[], &["text/html"]);
    for (media, name, is_taken) in [
        (TEXT_PLAIN, "a.txt", true),
        (TEXT_PLAIN, "a.HTML", false),
        (BINARY_MEDIA_TYPE, "2026/a.htm", false),
        ("image/png", "a.html", true),
    ] {
        assert_eq!(no_pages.check_type_for_name(media, name).is_ok(), is_taken, "{media} {name}");
    }
}

#[test]
fn an_extension_outside_the_allow_list_is_not_served() {
    let rules = rules(&["image/*", "text/plain", BINARY_MEDIA_TYPE], &[]);
    for declared in ["", "text/plain"] {
        assert_eq!(rules.served(b"hi <script>", declared, "x.html"), TEXT_PLAIN);
    }
    assert_eq!(rules.served(b"\0\x01<script>", "", "x.html"), BINARY_MEDIA_TYPE);
}

#[test]
fn a_rename_cannot_change_the_served_type_to_one_outside_the_allow_list() {
    let rules = rules(&["image/*", "text/plain", "text/css"], &[]);
    let exact = rules.stored(b"words", "", "a.html").unwrap();
    for (stored, from, to, is_accepted) in [
        (TEXT_PLAIN, "a.txt", "a.html", false),
        (TEXT_PLAIN, "a.txt", "a.css", true),
        (TEXT_PLAIN, "a.md", "b.md", true),
        (&exact, "a.html", "a.js", true),
        ("video/mp4", "a.mp4", "a.html", true),
        ("", "a.png", "a", true),
    ] {
        assert_eq!(rules.check_renamed_type(stored, from, to).is_ok(), is_accepted, "{from} {to}");
    }
}

#[test]
fn rules_match_woff_fonts_by_their_old_type_too() {
    for (bytes, media) in [(b"wOFF\0\x01\0\0", "font/woff"), (b"wOF2\0\x01\0\0", "font/woff2")] {
        for range in ["application/font-woff", media] {
            assert_eq!(rules(&[range], &[]).served(bytes, "", "a"), media);
            assert!(rules(&[], &[range]).choose_type(bytes, "", "a").is_err());
        }
    }
}

#[test]
fn the_allow_list_accepts_aliases_and_the_types_that_a_format_can_hold() {
    const WORD: &str = "application/vnd.openxmlformats-officedocument.wordprocessingml.document";
    const ZIP: &[u8] = b"PK\x03\x04\x14\0";
    let cases: [(&str, &[u8], &str, Option<&str>); 14] = [
        (WORD, ZIP, "a.docx", Some(WORD)),
        (WORD, ZIP, "a.zip", None),
        (WORD, b"<html>", "a.docx", None),
        (WORD, b"MZ\x90\0", "a.docx", None),
        ("application/zip", ZIP, "a.docx", Some("application/zip")),
        ("image/jpg", b"\xFF\xD8\xFF\xE0\0", "a", Some("image/jpeg")),
        ("application/xml", b"<?xml ?><a/>", "a", Some("text/xml; charset=utf-8")),
        ("font/*", b"OTTO\0", "a.otf", Some("font/otf")),
        ("application/font-sfnt", b"OTTO\0", "a.otf", Some("application/font-sfnt")),
        ("text/csv", b"MZ,1", "a.csv", Some("text/csv; charset=utf-8")),
        ("text/csv", b"caf\xE9,1", "a.csv", Some("text/csv")),
        ("text/markdown", b"<p>", "a.md", Some("text/markdown; charset=utf-8")),
        ("text/markdown", b"<script>", "a.md", None),
        ("image/*", b"\x01\x02", "a.png", None),
    ];
    for (range, bytes, name, expected) in cases {
        let stored = rules(&[range], &[]).stored(bytes, "", name).ok();
        let served = stored.map(|stored| media_type::for_name(&stored, name));
        assert_eq!(served.as_deref(), expected, "{range} {name}");
    }
}

#[test]
fn the_deny_list_applies_to_the_container_and_to_its_content() {
    let cases: [(&str, &[u8], &str); 7] = [
        ("application/zip", b"PK\x03\x04\x14\0", "a.docx"),
        ("application/vnd.microsoft.portable-executable", b"MZ,1", "a.csv"),
        ("text/html", b"<p>", "a.md"),
        ("application/font-sfnt", b"OTTO\0", "a.otf"),
        ("font/*", b"OTTO\0", "a"),
        ("application/xml", b"<?xml ?><gpx/>", "a.gpx"),
        ("application/javascript", b"let a", "a.js"),
    ];
    for (range, bytes, name) in cases {
        assert!(rules(&[], &[range]).choose_type(bytes, "", name).is_err(), "{range}");
    }
    // A type that the content merely could have is no reason to reject it.
    let video = b"\0\0\0\x10ftypisom\0\0\0\0";
    assert_eq!(rules(&[], &["audio/*"]).served(video, "", "a"), "video/mp4");
    assert_eq!(rules(&[], &["image/apng"]).served(PNG, "", "a"), "image/png");
}
