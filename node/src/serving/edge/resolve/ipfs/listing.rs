//! HTML listing for a folder without an index page.
//!
//! Names are untrusted. HTML special characters are escaped and links start with "./", so that a link cannot leave the
//! folder or run a script.

use std::{fmt::Write as _, sync::Arc};

use http::{
    HeaderValue, Response,
    header::{CONTENT_SECURITY_POLICY, CONTENT_TYPE, X_CONTENT_TYPE_OPTIONS},
};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use wcdn_ipfs::{Cid, Codec, Entry, Node};

use crate::{
    cache::{fill::error::FillError, payload::PayloadSource},
    content::etag,
    edge::{
        body::Body, context::Edge, error::ServeError, html::escape_html, reply::Page, response,
    },
    overload::ShedReason,
};

/// Characters that are percent-encoded in links.
const LINK_ENCODE_SET: &AsciiSet =
    &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');

/// Maximum page size in bytes.
const MAX_PAGE_BYTES: usize = 256 << 10;

/// Upper bounds on an entry's line: bytes per byte of its name, and fixed overhead.
const MAX_HTML_BYTES_PER_NAME_BYTE: usize = 10;
const HTML_BYTES_PER_ENTRY: usize = 100;

/// Returns the listing of a folder, or `None` if the folder is sharded.
pub(super) fn page(cid: &Cid, folder: &Arc<Node>) -> Option<Page> {
    entries(folder)?;
    let head = response_head(cid).into();
    let cid = cid.clone();
    let folder = Arc::clone(folder);
    let render = move |edge: &Edge| render_body(edge, &cid, entries(&folder).unwrap_or_default());
    Some(Page { head, render_body: Box::new(render) })
}

fn entries(folder: &Node) -> Option<&[Entry]> {
    let Node::Folder(entries) = folder else { return None };
    Some(entries)
}

/// Renders the listing. Fails if the cache has no memory for it.
fn render_body(edge: &Edge, folder: &Cid, entries: &[Entry]) -> Result<Body, ServeError> {
    let page = render_page(folder, entries);
    let length = page.len() as u64;
    let reservation = edge.cache.reserve(length).ok_or(FillError::Shed(ShedReason::Memory));
    let reservation = reservation.map_err(|error| ServeError::from(&error))?;
    let content = PayloadSource::Reserved(page.into(), Arc::new(reservation));
    Ok(Body::new(content, length))
}

fn response_head(folder: &Cid) -> Response<Body> {
    // The CID does not cover the page's markup, so the `ETag` includes a format version.
    let etag = etag::etag(&format_args!("DirIndex-1_CID-{folder}"));
    let mut response = Response::new(Body::empty());
    let headers = response.headers_mut();
    for (name, value) in [
        (CONTENT_TYPE, "text/html; charset=utf-8"),
        (CONTENT_SECURITY_POLICY, "default-src 'none'; sandbox"),
        (X_CONTENT_TYPE_OPTIONS, "nosniff"),
    ] {
        headers.insert(name, HeaderValue::from_static(value));
    }
    response::validators(headers, Some(etag), false);
    response
}

fn render_page(folder: &Cid, entries: &[Entry]) -> String {
    let mut page = format!(
        "<!doctype html><meta charset=\"utf-8\"><title>{folder}</title><h1>{folder}</h1><ul>\n"
    );
    let mut remaining = entries.len();
    for entry in entries {
        if page.len() + MAX_HTML_BYTES_PER_NAME_BYTE * entry.name.len() + HTML_BYTES_PER_ENTRY
            > MAX_PAGE_BYTES
        {
            break;
        }
        let link = utf8_percent_encode(&entry.name, LINK_ENCODE_SET);
        let name = escape_html(&entry.name);
        // A block with the raw codec is always a file.
        let size = match entry.cid.codec() {
            Codec::Raw => format!(" ({} bytes)", entry.size),
            _ => String::new(),
        };
        writeln!(page, "<li><a href=\"./{link}\">{name}</a>{size}").expect("a string grows");
        remaining -= 1;
    }
    if remaining > 0 {
        writeln!(page, "<li>and {remaining} more").expect("a string grows");
    }
    page + "</ul>\n"
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const CID: &str = "bafkreiguaique6a6jkf4ixouilf3rix5nidkp2ttqjmcge2dbzjb5qheaq";

    fn entry(name: &str) -> Entry {
        Entry { name: name.into(), cid: CID.parse().unwrap(), size: 7 }
    }

    #[test]
    fn a_folder_is_a_list_of_links() {
        let page = render_page(&CID.parse().unwrap(), &[entry("a b.txt"), entry("javascript:x")]);
        assert!(page.contains("<li><a href=\"./a%20b.txt\">a b.txt</a> (7 bytes)\n"), "{page}");
        assert!(page.contains("href=\"./javascript%3Ax\""), "{page}");
    }

    #[test]
    fn a_page_has_an_end_however_much_there_is() {
        let name = |n| format!("{n}{}", "<".repeat(100));
        let entries: Vec<_> = (0..20_000).map(|n| entry(&name(n))).collect();
        let page = render_page(&CID.parse().unwrap(), &entries);
        assert!(
            page.len() < MAX_PAGE_BYTES + HTML_BYTES_PER_ENTRY && page.contains(" more\n"),
            "{}",
            page.len()
        );
        let page = self::render_page(&CID.parse().unwrap(), &[entry(&"x".repeat(1 << 20))]);
        assert!(page.contains("and 1 more"));
    }

    proptest! {
        #[test]
        fn entry_names_cannot_inject_html(name in "\\PC{1,40}") {
            let page = render_page(&CID.parse().unwrap(), &[entry(&name)]);
            prop_assert_eq!(page.matches('<').count(), 11, "{}", page);
        }
    }
}
