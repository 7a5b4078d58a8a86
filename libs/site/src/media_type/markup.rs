//! Detects markup and its type from the first bytes, as browsers do, and from the root element.

use super::of_extension;

/// First elements that make browsers treat text as HTML (WHATWG MIME Sniffing §7.1), and that Markdown can start with.
const FRAGMENT_TAGS: [&str; 8] = ["h1", "div", "font", "table", "a", "b", "br", "p"];

/// The other such elements, which belong to a whole page or run code.
const PAGE_TAGS: [&str; 7] = ["html", "head", "script", "iframe", "style", "title", "body"];

/// Returns the media type of HTML, SVG or XML.
pub(super) fn sniff_markup(beginning: &[u8]) -> Option<&'static str> {
    let markup = trim(beginning);
    let doctype = doctype_name(markup);
    let root = root_element_name(markup);
    let is_html = |name: &[u8]| {
        let mut tags = FRAGMENT_TAGS.iter().chain(&PAGE_TAGS);
        tags.any(|tag| name.eq_ignore_ascii_case(tag.as_bytes()))
    };
    if doctype.is_some_and(is_svg) || root.is_some_and(is_svg) {
        Some("image/svg+xml")
    } else if markup.get(..5).is_some_and(|start| start.eq_ignore_ascii_case(b"<?xml")) {
        Some("text/xml")
    } else if doctype.is_some_and(is_html)
        || root.map_or_else(|| starts_with_comment(markup), is_html)
    {
        Some("text/html")
    } else {
        None
    }
}

/// Returns whether a file starts with an HTML comment.
pub(super) fn starts_with_comment(beginning: &[u8]) -> bool {
    trim(beginning).starts_with(b"<!--")
}

/// Returns whether HTML has neither the elements of a whole page nor scripts, apart from examples between backticks.
pub(super) fn is_passive_fragment(beginning: &[u8]) -> bool {
    let text = String::from_utf8_lossy(beginning).to_ascii_lowercase();
    let is_active = |tag: &str| {
        let tag = tag.split('>').next().unwrap_or_default();
        let mut words = tag.split(|c: char| c.is_ascii_whitespace() || c == '/');
        let name = words.next().unwrap_or_default();
        PAGE_TAGS.contains(&name)
            || ["!doctype", "object", "embed"].contains(&name)
            || tag.contains("javascript:")
            || words.any(|word| word.starts_with("on") && word.contains('='))
    };
    let mut prose = text.split('`').step_by(2);
    !prose.any(|part| part.split('<').skip(1).any(is_active))
}

/// Returns whether text has a Markdown heading, code block or link.
pub(super) fn has_markdown_syntax(beginning: &[u8]) -> bool {
    let text = String::from_utf8_lossy(beginning);
    let starts_block =
        |line: &str| ["# ", "## ", "### ", "```"].iter().any(|it| line.starts_with(it));
    text.contains("](") || text.lines().any(starts_block)
}

/// Returns the type of XML whose root element is named after the format's extension, as in GPX, KML and RSS.
pub(super) fn xml_vocabulary(beginning: &[u8]) -> Option<&'static str> {
    let root = String::from_utf8_lossy(root_element_name(trim(beginning))?);
    let extension = if root.eq_ignore_ascii_case("html") { "xhtml" } else { &root };
    of_extension(&format!("root.{extension}"), true).filter(|media| media.ends_with("+xml"))
}

fn trim(beginning: &[u8]) -> &[u8] {
    beginning.strip_prefix(b"\xEF\xBB\xBF").unwrap_or(beginning).trim_ascii_start()
}

/// Returns whether an element name is `svg`, with any namespace prefix.
fn is_svg(name: &[u8]) -> bool {
    let local = name.rsplit(|byte| *byte == b':').next().unwrap_or_default();
    local.eq_ignore_ascii_case(b"svg")
}

/// Returns the name that the `DOCTYPE` declares.
fn doctype_name(markup: &[u8]) -> Option<&[u8]> {
    strip_doctype(next_tag(markup)?).map(element_name)
}

/// Returns the name of the root element. An HTML `DOCTYPE` implies the element `html`.
fn root_element_name(markup: &[u8]) -> Option<&[u8]> {
    let tag = next_tag(markup)?;
    let Some(doctype) = strip_doctype(tag) else { return Some(element_name(tag)) };
    if element_name(doctype).eq_ignore_ascii_case(b"html") {
        return Some(element_name(doctype));
    }
    next_tag(skip_doctype(doctype)?).map(element_name)
}

/// Skips comments and declarations such as `<?xml`, and returns the text after the next `<`.
fn next_tag(mut rest: &[u8]) -> Option<&[u8]> {
    loop {
        rest = rest.trim_ascii_start().strip_prefix(b"<")?;
        rest = match rest {
            [b'!', b'-', b'-', comment @ ..] => skip_past(comment, b"-->")?,
            [b'?', ..] => skip_past(rest, b"?>")?,
            _ => return Some(rest),
        };
    }
}

fn strip_doctype(tag: &[u8]) -> Option<&[u8]> {
    let (word, rest) = tag.split_at_checked(8)?;
    word.eq_ignore_ascii_case(b"!doctype").then(|| rest.trim_ascii_start())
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
