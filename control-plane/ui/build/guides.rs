//! Renders pages of the manual as HTML, so that the control plane does not parse Markdown when it starts.

use std::fmt::Write as _;

use pulldown_cmark::{Event, Options, Parser, Tag, TagEnd, html};

/// A page of the manual.
struct Guide {
    /// Its path, below `/docs`.
    name: &'static str,
    title: &'static str,
    markdown: &'static str,
}

const GUIDES: [Guide; 5] = [
    Guide {
        name: "alerts",
        title: "Alerts",
        markdown: include_str!("../../../docs/guides/alerts.md"),
    },
    Guide {
        name: "errors",
        title: "Errors",
        markdown: include_str!("../../../docs/reference/errors.md"),
    },
    Guide {
        name: "limits",
        title: "Limits",
        markdown: include_str!("../../../docs/reference/limits.md"),
    },
    Guide {
        name: "troubleshooting",
        title: "Troubleshooting",
        markdown: include_str!("../../../docs/operations/troubleshooting.md"),
    },
    Guide {
        name: "uploads",
        title: "Uploads",
        markdown: include_str!("../../../docs/guides/uploads.md"),
    },
];

const STYLE: &str = "body{font:16px/1.5 system-ui;max-width:70rem;margin:2rem auto;padding:0 1rem}\
    table{border-collapse:collapse}td,th{border-top:1px solid #8886;padding:.3rem .6rem;text-align:left;\
    vertical-align:top}tr:target{background:#fd03}pre{overflow:auto;padding:.6rem;background:#8882}\
    :root{color-scheme:light dark}";

/// Generates a Rust array with the name and the HTML of each guide.
pub(crate) fn generate_table() -> String {
    let mut table = "[".to_owned();
    for guide in &GUIDES {
        write!(table, "Guide {{ name: {:?}, html: {:?} }},", guide.name, render(guide))
            .expect("writing to a string succeeds");
    }
    table.push(']');
    table
}

fn render(guide: &Guide) -> String {
    let mut body = String::new();
    html::push_html(&mut body, with_served_links(guide.markdown));
    let title = guide.title;
    let others: String = GUIDES
        .iter()
        .map(|guide| format!("<a href=\"/docs/{}\">{}</a> · ", guide.name, guide.title))
        .collect();
    let body = linked(&body);
    format!(
        "<!doctype html><html lang=\"en\"><meta charset=\"utf-8\"><title>WCDN: {title}</title>\
         <meta name=\"viewport\" content=\"width=device-width\"><style>{STYLE}</style>\
         <nav>{others}<a href=\"/docs/\">API</a></nav>{body}</html>"
    )
}

/// Parses a page and points its links at the served guides. A link to any other page of the manual becomes plain text.
fn with_served_links(markdown: &str) -> impl Iterator<Item = Event<'_>> {
    let mut in_removed_link = false;
    Parser::new_ext(markdown, Options::ENABLE_TABLES).filter_map(move |mut event| {
        match &mut event {
            Event::Start(Tag::Link { dest_url, .. }) if !dest_url.contains("://") => {
                let Some(url) = served_url(dest_url) else {
                    in_removed_link = true;
                    return None;
                };
                *dest_url = url.into();
            }
            Event::End(TagEnd::Link) if std::mem::take(&mut in_removed_link) => return None,
            _ => {}
        }
        Some(event)
    })
}

/// Returns the URL for a relative link in the manual, if the control plane serves its target.
fn served_url(link: &str) -> Option<String> {
    if link.starts_with('#') {
        return Some(link.to_owned());
    }
    let (name, fragment) = link.rsplit('/').next()?.split_once(".md")?;
    GUIDES.iter().any(|guide| guide.name == name).then(|| format!("/docs/{name}{fragment}"))
}

/// Gives each table row that starts with an error code that code as its ID.
fn linked(html: &str) -> String {
    const ROW: &str = "<tr><td><code>";
    let mut linked = String::with_capacity(html.len() + (html.len() >> 3));
    let mut rest = html;
    while let Some((before, row)) = rest.split_once(ROW) {
        linked.push_str(before);
        let code = row.split('<').next().unwrap_or_default();
        let is_code = code.bytes().all(|c| c.is_ascii_uppercase() || c == b'_');
        match is_code {
            true => linked.push_str(&format!("<tr id=\"{code}\"><td><code>")),
            false => linked.push_str(ROW),
        }
        rest = row;
    }
    linked.push_str(rest);
    linked
}
