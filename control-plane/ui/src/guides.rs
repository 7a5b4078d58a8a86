//! What people read beside the description of the API: the guides of the repository, as pages.

use pulldown_cmark::{Event, Options, Parser, Tag, TagEnd, html};

/// A guide.
#[derive(Debug, Clone, Copy)]
pub struct Guide {
    /// Its path, below `/docs`.
    pub name: &'static str,
    title: &'static str,
    markdown: &'static str,
}

/// All of them.
pub const GUIDES: [Guide; 5] = [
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

impl Guide {
    /// As a page. Rows of tables that begin with a code can be linked to by it.
    pub fn page(self) -> String {
        let mut body = String::new();
        html::push_html(&mut body, with_served_links(self.markdown));
        let title = self.title;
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

#[cfg(test)]
mod tests {
    use super::*;

    fn page(name: &str) -> String {
        GUIDES.iter().find(|guide| guide.name == name).unwrap().page()
    }

    #[test]
    fn every_code_of_the_reference_can_be_linked_to() {
        let page = page("errors");
        assert!(page.contains("<tr id=\"SCOPE_MISSING\"><td><code>SCOPE_MISSING</code></td>"));
        assert!(page.contains("<h1>Error codes</h1>"));
        assert_eq!(page.matches("<table>").count(), page.matches("</table>").count());
    }

    #[test]
    fn links_between_guides_lead_to_pages() {
        let page = page("troubleshooting");
        assert!(page.contains("<a href=\"/docs/errors\">error reference</a>"));
        for guide in GUIDES {
            let page = guide.page();
            assert!(!page.contains(".md\"") && !page.contains(".md#"), "{}", guide.name);
            assert_eq!(page.matches("<a ").count(), page.matches("</a>").count());
        }
    }
}
