//! Detects markup and its type from the first bytes, as browsers do, and from the root element.

/// Returns the media type of markup: HTML by the patterns of WHATWG MIME Sniffing §7.1, or SVG or XML.
pub(crate) fn sniff_markup(beginning: &[u8]) -> Option<&'static str> {
    const PAGE: [&[u8]; 17] = [
        b"<!doctype html",
        b"<html",
        b"<head",
        b"<script",
        b"<iframe",
        b"<h1",
        b"<div",
        b"<font",
        b"<table",
        b"<a",
        b"<style",
        b"<title",
        b"<b",
        b"<body",
        b"<br",
        b"<p",
        b"<!--",
    ];
    let trimmed = beginning.strip_prefix(b"\xEF\xBB\xBF").unwrap_or(beginning).trim_ascii_start();
    let begins =
        |tag: &[u8]| trimmed.get(..tag.len()).is_some_and(|start| start.eq_ignore_ascii_case(tag));
    let is_tag_end = |tag: &[u8]| {
        matches!(trimmed.get(tag.len()), None | Some(b' ' | b'>' | b'\t' | b'\n' | b'\r' | b'/'))
    };
    if root_element_name(trimmed).is_some_and(is_svg) {
        Some("image/svg+xml")
    } else if begins(b"<?xml") {
        Some("text/xml")
    } else if PAGE.into_iter().any(|tag| begins(tag) && (tag == b"<!--" || is_tag_end(tag))) {
        Some("text/html")
    } else {
        None
    }
}

/// Returns whether an element name is `svg`, with any namespace prefix.
fn is_svg(name: &[u8]) -> bool {
    let local = name.rsplit(|byte| *byte == b':').next().unwrap_or_default();
    local.eq_ignore_ascii_case(b"svg")
}

/// Returns the name of the root element, skipping declarations, comments and entities. If the input ends within those,
/// returns the name from the `DOCTYPE`.
fn root_element_name(markup: &[u8]) -> Option<&[u8]> {
    let (mut rest, mut doctype) = (markup, None);
    loop {
        rest = rest.trim_ascii_start().strip_prefix(b"<")?;
        rest = if let Some(comment) = rest.strip_prefix(b"!--") {
            match skip_past(comment, b"-->") {
                Some(rest) => rest,
                None => return doctype,
            }
        } else if rest.starts_with(b"?") {
            match skip_past(rest, b"?>") {
                Some(rest) => rest,
                None => return doctype,
            }
        } else if rest.get(..8).is_some_and(|word| word.eq_ignore_ascii_case(b"!doctype")) {
            let name = rest[8..].trim_ascii_start();
            doctype = Some(element_name(name));
            if doctype.is_some_and(|doctype| doctype.eq_ignore_ascii_case(b"html")) {
                return doctype;
            }
            match skip_doctype(name) {
                Some(rest) => rest,
                None => return doctype,
            }
        } else {
            return Some(element_name(rest));
        };
    }
}

fn element_name(text: &[u8]) -> &[u8] {
    let is_end = |byte: &u8| byte.is_ascii_whitespace() || b"/>[<".contains(byte);
    &text[..text.iter().position(is_end).unwrap_or(text.len())]
}

fn skip_past<'a>(text: &'a [u8], end: &[u8]) -> Option<&'a [u8]> {
    let at = text.windows(end.len()).position(|part| part == end)?;
    Some(&text[at + end.len()..])
}

/// Returns the text after a `DOCTYPE`, whose quoted strings and internal subset may contain `>`.
fn skip_doctype(text: &[u8]) -> Option<&[u8]> {
    let (mut quote, mut is_inside) = (None, false);
    for (at, byte) in text.iter().enumerate() {
        match (quote, byte) {
            (Some(open), byte) if open == byte => quote = None,
            (Some(_), _) => {}
            (None, b'"' | b'\'') => quote = Some(byte),
            (None, b'[') => is_inside = true,
            (None, b']') => is_inside = false,
            (None, b'>') if !is_inside => return Some(&text[at + 1..]),
            (None, _) => {}
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use crate::media_type::sniff;

    #[test]
    fn svg_is_detected_by_its_root_element_after_any_prolog() {
        let svg = r#"<svg xmlns="http://www.w3.org/2000/svg"/>"#;
        let public = r#"<!DOCTYPE svg PUBLIC "-//W3C//DTD SVG 1.1//EN" "http://x/svg11.dtd""#;
        let entities = r#" [<!ENTITY a "x > y"> <!ENTITY b 'z]'>]>"#;
        let licence = format!("<!-- {} -->", "licence > ".repeat(200));
        for text in [
            format!("{public}>\n{svg}"),
            format!("<?xml version=\"1.0\"?>\r\n{public}{entities}{svg}"),
            format!("\u{feff}{licence}{licence}\n{svg}"),
            format!("{public} [{}", "<!ENTITY a \"x\">".repeat(300)),
            "<svg:svg xmlns:svg='http://www.w3.org/2000/svg'>".into(),
        ] {
            assert_eq!(sniff(text.as_bytes(), None).as_str(), "image/svg+xml", "{text}");
        }
        let page = format!("<!-- {svg} --><html>{svg}</html>");
        assert_eq!(sniff(page.as_bytes(), None).as_str(), "text/html; charset=utf-8");
        let page = format!("<!DOCTYPE html>{svg}<p>");
        assert_eq!(sniff(page.as_bytes(), None).as_str(), "text/html; charset=utf-8");
        let data = format!("<?xml version='1.0'?><a>{svg}</a>");
        assert_eq!(sniff(data.as_bytes(), None).as_str(), "text/xml; charset=utf-8");
    }
}
