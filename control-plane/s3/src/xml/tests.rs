use proptest::{prelude::*, test_runner::RngSeed};
use wcdn_core::s3::error::S3Code;

use super::*;

#[test]
fn the_reader_keeps_whitespace_and_accepts_a_bom_and_namespaces() {
    let document = "\u{feff}<?xml version='1.0'?>\n<s:D xmlns:s='urn:s'><!-- c -->\
                    <K> a&amp;&#x9;<![CDATA[<b>]]> </K><K/></s:D>\n";
    let root = parse(document.as_bytes(), "D").unwrap();
    let keys: Vec<_> = root.all("K").map(|key| key.text.as_str()).collect();
    assert_eq!(keys, [" a&\t<b> ", ""]);
}

#[test]
fn the_reader_rejects_invalid_and_oversized_documents() {
    let deep = format!("<D>{}{}</D>", "<a>".repeat(8), "</a>".repeat(8));
    let wide = format!("<D>{}</D>", "<a/>".repeat(50_000));
    for document in [
        "",
        "<E/>",
        "<D>",
        "<D/><D/>",
        "<D/>text",
        "<D><a></b></D>",
        "<D>a & b</D>",
        "<D>&e;</D>",
        "<D>&#0;</D>",
        "<!DOCTYPE D [<!ENTITY e 'text'>]><D/>",
        &deep,
        &wide,
    ] {
        let error = parse(document.as_bytes(), "D").unwrap_err();
        assert_eq!(error.code, S3Code::MalformedXML, "{document:.40}");
    }
    assert_eq!(parse(b"<D>\xff</D>", "D").unwrap_err().code, S3Code::MalformedXML);
    let error = parse(&vec![b' '; MAX_DOCUMENT + 1], "D").unwrap_err();
    assert_eq!(error.code, S3Code::MaxMessageLengthExceeded);
}

#[test]
fn the_writer_formats_times_and_encodes_keys() {
    let mut writer = XmlWriter::without_namespace("R");
    writer.time("T", 1000).key("K", "a+b c/é", KeyEncoding::Url).open("O").etag("e");
    assert_eq!(
        writer.finish().strip_prefix(DECLARATION).unwrap(),
        "<R><T>1970-01-01T00:00:01.000Z</T><K>a%2Bb%20c/%C3%A9</K><O><ETag>\"e\"</ETag></O></R>"
    );
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn text_survives_a_round_trip_unless_xml_forbids_it(text in "(?s)(.|[\\x00-\\x20<>&\\]\\x{fffe}\\x{ffff}]){0,40}") {
        let mut writer = XmlWriter::new("R");
        writer.element("K", &text);
        let root = parse(writer.finish().as_bytes(), "R").unwrap();
        let is_forbidden = |c| matches!(c, '\0'..='\x08' | '\x0b' | '\x0c' | '\x0e'..='\x1f' | '\u{fffe}' | '\u{ffff}');
        prop_assert_eq!(root.require("K").unwrap(), text.replace(is_forbidden, "\u{fffd}"));
    }

    #[test]
    fn any_markup_is_parsed_or_rejected_as_malformed(
        inner in "(<a>|</a>|<a/>|</D>|<!\\[CDATA\\[|\\]\\]>|<!--|-->|<\\?|&#|&lt;|[<>&;:='x9é ]){0,12}"
    ) {
        match parse(format!("<D>{inner}</D>").as_bytes(), "D") {
            Ok(root) => prop_assert!(root.text.len() <= inner.len()),
            Err(error) => prop_assert_eq!(error.code, S3Code::MalformedXML),
        }
    }
}
