//! Pages of the manual that the control plane serves beside the API description. `build/guides.rs` renders them.

/// A guide.
#[derive(Debug, Clone, Copy)]
pub struct Guide {
    /// Its path, below `/docs`.
    pub name: &'static str,
    html: &'static str,
}

/// All of them.
pub const GUIDES: [Guide; 5] = include!(concat!(env!("OUT_DIR"), "/guides.rs"));

impl Guide {
    /// Returns the guide as an HTML page. A table row that starts with an error code has that code as its ID.
    pub fn page(self) -> String {
        self.html.to_owned()
    }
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
