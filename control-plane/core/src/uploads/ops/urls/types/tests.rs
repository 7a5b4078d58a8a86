use super::*;

#[test]
fn content_decides_the_type_and_scripts_need_an_exact_entry() {
    const PNG: &[u8] = b"\x89PNG\r\n\x1a\n\0\0\0\rIHDR";
    let cases: [(&str, &[u8], &str, Option<&str>); 11] = [
        ("image/*", PNG, "a.html", Some("image/png")),
        ("image/jpeg", PNG, "a.jpg", None),
        ("image/*", b"\x01\x02\x03", "a.jpg", None),
        ("image/*", b"hello", "a.jpg", None),
        ("image/*", b"", "a.jpg", None),
        ("image/*", b"<svg/>", "a.jpg", None),
        ("image/svg+xml", b"<svg/>", "a", Some("image/svg+xml")),
        ("", b"<html>", "a.txt", None),
        ("", b"hello", "a.html", None),
        ("", b"\x01\x02\x03", "a", Some(UNKNOWN_TYPE)),
        ("text/csv", b"caf\xe9,1\n", "a.csv", Some("text/csv")),
    ];
    for (ranges, content, name, expected) in cases {
        let ranges = Vec::from_iter(ranges.split_whitespace().map(str::to_owned));
        let served = served_type(&ranges, content, None, name).ok();
        assert_eq!(served.as_deref(), expected, "{ranges:?} {content:?} {name}");
    }
}

#[test]
fn aliases_and_containers_match_their_standard_types() {
    let ogg = |codec: &[u8]| [b"OggS".as_slice(), &[0; 24], codec].concat();
    let webm = |codec: &[u8]| [b"\x1aE\xdf\xa3\x9fB\x82\x84webm".as_slice(), codec].concat();
    let iso = |brands: &[u8]| [b"\0\0\0\x14ftyp".as_slice(), brands].concat();
    let packets = |start: &[u8]| [start, &[0; 187]].concat().repeat(4);
    for (range, mut content, expected) in [
        ("image/jpg", b"\xff\xd8\xff\xe0".to_vec(), Some("image/jpeg")),
        ("image/heic", iso(b"heix\0\0\0\0mif1"), Some("image/heif")),
        ("audio/wav", b"RIFF\0\0\0\0WAVE".to_vec(), Some("audio/wav")),
        ("audio/flac", b"fLaC".to_vec(), Some("audio/flac")),
        ("audio/mp3", b"\xff\xe3".to_vec(), Some("audio/mpeg")),
        ("audio/x-m4a", iso(b"M4A "), Some("audio/mp4")),
        ("audio/ogg", ogg(b"OpusHead"), Some("audio/ogg")),
        ("audio/*", webm(b"\x86\x86A_OPUS"), Some("audio/webm")),
        ("audio/*", webm(b"\x86\x85V_VP9"), None),
        ("audio/*", iso(b"isom"), Some("audio/mp4")),
        ("audio/*", iso(b"isom\0\0\0\0iso2hdlr\0\0\0\0\0\0\0\0vide"), None),
        ("video/*", ogg(b"\x80theora"), Some("video/ogg")),
        ("video/*", iso(b"3gp4\0\0\0\0isom"), Some("video/3gpp")),
        ("video/*", iso(b"XAVC"), Some("video/mp4")),
        ("video/*", iso(b"abcd\0\0\0\0iso8"), Some("video/mp4")),
        ("video/*", iso(b"crx \0\0\0\0isom"), None),
        ("video/*", packets(b"G"), Some("video/mp2t")),
        ("video/*", packets(b"\0\0\0\0G"), Some("video/mp2t")),
        ("video/*", packets(b"<br>G"), None),
        ("video/*", vec![b'G'; 600], None),
    ] {
        content.resize(600, 0);
        let served = served_type(&[range.to_owned()], &content, None, "a.html").ok();
        assert_eq!(served.as_deref(), expected, "{range} {:?}", &content[..40]);
    }
}

#[test]
fn a_rejection_gives_the_cause_and_the_allowed_types() {
    let ranges = ["image/*", "video/mp4"].map(str::to_owned);
    let message = served_type(&ranges, b"", None, "a").unwrap_err().message();
    assert_eq!(message, "the file is empty; this upload URL allows image/*, video/mp4");
}

const DOCX: &str = "application/vnd.openxmlformats-officedocument.wordprocessingml.document";
const XLSX: &str = "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet";
const PPTX: &str = "application/vnd.openxmlformats-officedocument.presentationml.presentation";
const DOC: &str = "application/msword";
const XLS: &str = "application/vnd.ms-excel";
const PPT: &str = "application/vnd.ms-powerpoint";
const APK: &str = "application/vnd.android.package-archive";
const ZIP: &str = "application/zip";

/// Returns the type of a complete upload. `ranges` are separated by spaces.
fn served(ranges: &str, content: &[u8], name: &str) -> Option<String> {
    let ranges = Vec::from_iter(ranges.split_whitespace().map(str::to_owned));
    let prefix = &content[..content.len().min(SNIFF_LEN)];
    let index = |offset| usize::try_from(offset).unwrap();
    let directory = directory_range(prefix, content.len() as u64);
    let directory = directory.map(|range| &content[index(range.start)..index(range.end)]);
    let served = served_type(&ranges, prefix, directory, name).ok();
    if served.is_some() {
        assert!(
            served_type(&ranges, prefix, None, name).is_ok(),
            "rejected while unfinished: {name}"
        );
    }
    served
}

/// Builds an archive whose entries each have `entry_len` bytes. Fields that detection ignores are zero.
fn zip(names: &[&str], entry_len: usize) -> Vec<u8> {
    let mut archive = Vec::new();
    let mut directory = Vec::new();
    for name in names {
        let length = u16::try_from(name.len()).unwrap().to_le_bytes();
        let name = name.as_bytes();
        archive.extend([b"PK\x03\x04".as_slice(), &[0; 22], &length, &[0; 2], name].concat());
        archive.resize(archive.len() + entry_len, 1);
        directory.extend([b"PK\x01\x02".as_slice(), &[0; 24], &length, &[0; 16], name].concat());
    }
    let size = u32::try_from(directory.len()).unwrap().to_le_bytes();
    [archive.as_slice(), &directory, b"PK\x05\x06", &[0; 8], &size, &[0; 6]].concat()
}

/// Adds the end record and the locator of ZIP64 to an archive.
fn as_zip64(archive: &[u8]) -> Vec<u8> {
    let (entries, end) = archive.split_at(archive.len() - 22);
    let size = &end[12..16];
    [entries, b"PK\x06\x06", &[0; 36], size, &[0; 12], b"PK\x06\x07", &[0; 16], end].concat()
}

fn open_xml(part: &str, entry_len: usize) -> Vec<u8> {
    zip(&["[Content_Types].xml", "_rels/.rels", "docProps/thumbnail.jpeg", part], entry_len)
}

/// Builds a compound file with one stream, and with its directory after the first 4 KiB.
fn ole(class: u32, stream: &str) -> Vec<u8> {
    const DIRECTORY: usize = 21 * 512;
    let mut file = vec![0; DIRECTORY + 512];
    file[..8].copy_from_slice(b"\xD0\xCF\x11\xE0\xA1\xB1\x1A\xE1");
    file[30] = 9;
    file[48] = 20;
    file[DIRECTORY + 80..][..4].copy_from_slice(&class.to_le_bytes());
    for (n, byte) in stream.bytes().enumerate() {
        file[DIRECTORY + 128 + 2 * n] = byte;
    }
    file
}

#[test]
fn an_installer_does_not_pass_as_an_office_document() {
    let file = ole(0x000C_1084, "Tables");
    let prefix = &file[..SNIFF_LEN];
    let range = directory_range(prefix, file.len() as u64).unwrap();
    let directory = Some(&file[usize::try_from(range.start).unwrap()..]);
    for (allowed, is_accepted) in [(DOC, false), (DOCX, false), ("application/x-msi", true)] {
        let served = served_type(&[allowed.to_owned()], prefix, directory, "a");
        assert_eq!(served.is_ok(), is_accepted, "{allowed}");
    }
}

#[test]
fn a_document_gets_its_own_type_under_any_name() {
    let documents = [
        (open_xml("word/document.xml", 100), DOCX),
        (open_xml("word/document.xml", 100_000), DOCX),
        (open_xml("xl/workbook.xml", 5_000), XLSX),
        (as_zip64(&open_xml("xl/workbook.xml", 5_000)), XLSX),
        (open_xml("ppt/presentation.xml", 5_000), PPTX),
        (ole(0x0002_0906, "1Table"), DOC),
        (ole(0, "Workbook"), XLS),
        (ole(0x6481_8D10, "Workbook"), PPT),
        (zip(&["classes.dex", "AndroidManifest.xml"], 5_000), APK),
    ];
    let all = ["image/*", PPT, XLS, DOC, PPTX, XLSX, DOCX, APK];
    for (content, media) in documents {
        for ranges in [all.join(" ").as_str(), media, "application/*", ""] {
            for name in ["3f2a", "a.jpg", "a.docx", "a.xls"] {
                assert_eq!(
                    served(ranges, &content, name).as_deref(),
                    Some(media),
                    "{ranges} {name}"
                );
            }
        }
        let others = Vec::from_iter(all.into_iter().filter(|it| *it != media)).join(" ");
        assert_eq!(served(&others, &content, "a"), None, "{media}");
    }
}

#[test]
fn a_container_passes_only_as_a_type_that_it_can_hold() {
    const DOCM: &str = "application/vnd.ms-word.document.macroenabled.12";
    const KMZ: &str = "application/vnd.google-earth.kmz";
    let word = open_xml("word/document.xml", 100);
    let archive = zip(&["a.txt", "word/list.txt"], 100);
    let zip64 = as_zip64(&archive);
    let long_archive = zip(&["node_modules/a/index.js"; 5_000], 0);
    let long_word =
        zip(&[&["[Content_Types].xml"][..], &["word/media/image.png"; 5_000]].concat(), 0);
    let with_password = ole(0, "EncryptedPackage");
    for (ranges, content, name, expected) in [
        (ZIP, &word, "a.docx", Some(ZIP)),
        (DOCM, &word, "a", Some(DOCM)),
        ("", &word, "a.docm", Some(DOCM)),
        ("", &archive, "a.docx", Some(ZIP)),
        (DOCX, &archive, "a.docx", None),
        (DOCX, &zip64, "a.docx", None),
        (DOCX, &long_archive, "a.docx", None),
        (DOCX, &long_word, "a", Some(DOCX)),
        (KMZ, &archive, "a", Some(KMZ)),
        ("image/* text/html", &archive, "a.html", None),
        (DOCX, &with_password, "a", Some(DOCX)),
    ] {
        assert_eq!(served(ranges, content, name).as_deref(), expected, "{ranges} {name}");
    }
}

#[test]
fn an_allowed_type_is_accepted_with_and_without_its_extension() {
    let stl =
        [[0; 80].as_slice(), &[1, 0, 0, 0], &1.5_f32.to_le_bytes().repeat(12), &[0; 2]].concat();
    let dae = "model/vnd.collada+xml";
    let gpx = "application/gpx+xml";
    let cases: [(&str, &[u8], &str, &str); 29] = [
        ("text/x-ruby", b"puts 1\n", "rb", "text/x-ruby"),
        ("text/x-shellscript", b"ls\n", "sh", "text/x-shellscript"),
        ("application/toml", b"a = 1\n", "toml", "application/toml"),
        (dae, b"<?xml version='1.0'?><COLLADA/>", "dae", dae),
        ("application/xml", b"<?xml version='1.0'?><a/>", "xml", "application/xml"),
        ("text/xml", b"<?xml version='1.0'?><gpx/>", "gpx", "text/xml"),
        ("application/rss+xml application/gpx+xml", b"<?xml version='1.0'?><gpx/>", "gpx", gpx),
        (gpx, b"<gpx/>", "gpx", gpx),
        ("font/*", b"\0\x01\0\0\0\x0c", "ttf", "font/ttf"),
        ("font/*", b"OTTO\0\x0c", "otf", "font/otf"),
        ("application/font-sfnt", b"OTTO\0\x0c", "otf", "application/font-sfnt"),
        ("text/vcard", b"BEGIN:VCARD\r\n", "vcf", "text/vcard"),
        ("model/stl", b"solid cube\n", "stl", "model/stl"),
        ("model/*", &stl, "stl", "model/stl"),
        ("text/markdown", b"<p align=center>Logo</p>", "md", "text/markdown"),
        ("", b"<!-- toc -->\n# Title", "md", "text/markdown"),
        ("", b"<p>Logo</p>\n```html\n<script src=a></script>\n```", "md", "text/markdown"),
        ("text/csv", b"ID3,name\n", "csv", "text/csv"),
        ("text/csv", b"MZ,Mozambique\n", "csv", "text/csv"),
        ("image/* text/csv", b"a,b\n", "csv", "text/csv"),
        ("text/javascript", b"let a", "js", "text/javascript"),
        ("image/*", b"IIRO\x08\0\0\0\x15\0", "orf", "image/x-olympus-orf"),
        ("image/*", b"FUJIFILMCCD-RAW 0201\0", "raf", "image/x-fuji-raf"),
        ("image/*", b"IIU\0\x18\0\0\0\x88\xE7", "rw2", "image/x-panasonic-rw2"),
        ("image/x-adobe-dng", b"II*\0\x08\0\0\0\x01\0\0", "dng", "image/x-adobe-dng"),
        ("audio/*", b"\x0B\x77\x01\x02", "ac3", "audio/ac3"),
        ("audio/*", b"\xFF\xFD\x90\x04", "mp2", "audio/mpeg"),
        ("audio/*", b"FORM\0\0\0\x10AIFC", "aif", "audio/aiff"),
        ("audio/*", b"\x30\x26\xB2\x75\x8E\x66\xCF\x11\xA6\xD9\0", "wma", "audio/x-ms-wma"),
    ];
    for (ranges, content, extension, expected) in cases {
        for name in [format!("a.{extension}").as_str(), "3f2a"] {
            assert_eq!(served(ranges, content, name).as_deref(), Some(expected), "{ranges} {name}");
        }
    }
}

#[test]
fn disguised_pages_and_scripts_are_rejected() {
    let lists = ["", "text/*", "text/markdown text/csv text/plain", "image/* application/*", DOCX];
    for content in [
        "<!DOCTYPE html>\n# Title",
        "<html>",
        "<script>alert(1)</script>",
        "<!-- a --><script>alert(1)</script>",
        "<p>\n# Title\n<SCRIPT>alert(1)</SCRIPT>",
        "<p onclick=alert(1)>\n# Title",
        "<a href='javascript:alert(1)'>\n# Title",
        "<svg onload=alert(1)>",
        "<?xml version='1.0'?><html/>",
    ] {
        for ranges in lists {
            for name in ["a", "a.md", "a.csv", "a.docx", "a.jpg"] {
                assert_eq!(
                    served(ranges, content.as_bytes(), name),
                    None,
                    "{content} {ranges} {name}"
                );
            }
        }
    }
    for (ranges, content, name) in [
        ("", "<p>Hello</p>", "a"),
        ("", "<p>\n# Title", "a.html"),
        ("text/plain text/csv", "alert(1)", "a.js"),
        ("text/plain text/csv", "#!/bin/sh\n", "a.csv"),
        ("text/plain text/csv", "del *", "a.bat"),
        ("text/plain text/csv", "rm *", "a.sh"),
        ("text/plain text/csv", "alert(1)", "a.hta"),
        ("text/csv", "Remove-Item *", "a.ps1"),
        ("text/csv", "MZ\0\0", "a.csv"),
        ("application/gpx+xml", "<?xml version='1.0'?><html/>", "a.gpx"),
        ("application/xml", "<?xml version='1.0'?><svg/>", "a.xml"),
        ("image/svg+xml", "<?xml version='1.0'?><a/>", "a.svg"),
    ] {
        assert_eq!(served(ranges, content.as_bytes(), name), None, "{content} {ranges} {name}");
    }
}
