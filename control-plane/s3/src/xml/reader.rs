//! A bounded reader for request documents.

use std::{fmt::Display, str::FromStr, time::Duration};

use bytes::Bytes;
use quick_xml::{Reader, escape::resolve_xml_entity, events::Event};
use tokio::time::timeout;
use wcdn_core::s3::{
    error::{S3Code, S3Error, S3Result},
    payload::Payload,
};

/// Maximum size of a document in bytes. It fits 10,000 parts with checksums, or 1,000 keys of 1,024 bytes.
pub const MAX_DOCUMENT: usize = 4 << 20;

/// Maximum size of an ACL, a tag set or a bucket's rules, in bytes.
pub(crate) const MAX_SETTINGS: usize = 64 << 10;

/// Maximum nesting. The documents of the supported operations have up to six levels.
const MAX_DEPTH: usize = 8;

/// Maximum number of elements. It bounds the memory for a document of empty elements.
const MAX_ELEMENTS: usize = 50_000;

/// How long a client may take to send a document.
const READ_TIMEOUT: Duration = Duration::from_secs(120);

/// An element of a request document. Attributes and namespaces are dropped.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Element {
    /// Without a namespace prefix.
    pub name: String,
    /// The text directly inside the element, including whitespace.
    pub text: String,
    pub children: Vec<Element>,
}

/// Parses a UTF-8 document whose root element is named `root`.
///
/// # Errors
/// `MaxMessageLengthExceeded` above [`MAX_DOCUMENT`]. `MalformedXML` for invalid syntax, another root, a DTD, an entity that XML
/// does not predefine, too many elements or too many levels.
pub fn parse(document: &[u8], root: &str) -> S3Result<Element> {
    if document.len() > MAX_DOCUMENT {
        let message = format!("the XML document is larger than {MAX_DOCUMENT} bytes");
        return Err(S3Code::MaxMessageLengthExceeded.error(message));
    }
    let document = str::from_utf8(document).map_err(|_| malformed("it is not UTF-8"))?;
    match parse_elements(document.strip_prefix('\u{feff}').unwrap_or(document))?.as_mut_slice() {
        [element] if element.name == root => Ok(std::mem::take(element)),
        _ => Err(malformed(format!("it must consist of one {root} element"))),
    }
}

/// Reads and verifies a request body, then parses it like [`parse`].
pub(crate) async fn read(payload: Payload, root: &str) -> S3Result<Element> {
    parse(&read_bytes(payload, MAX_DOCUMENT).await?, root)
}

/// Reads and verifies a request body of at most `limit` bytes.
pub(crate) async fn read_bytes(payload: Payload, limit: usize) -> S3Result<Bytes> {
    timeout(READ_TIMEOUT, payload.read_all(limit)).await.map_err(|_| {
        S3Code::RequestTimeout.error(format!("the XML document did not arrive in {READ_TIMEOUT:?}"))
    })?
}

/// Returns a `MalformedXML` error.
pub(crate) fn malformed(cause: impl Display) -> S3Error {
    S3Code::MalformedXML.error(format!("the XML document is invalid: {cause:.200}"))
}

impl Element {
    /// Returns the children named `name`, in document order.
    pub(crate) fn all<'a>(&'a self, name: &'a str) -> impl Iterator<Item = &'a Self> {
        self.children.iter().filter(move |child| child.name == name)
    }

    /// Returns the untrimmed text of the first child named `name`.
    pub(crate) fn get(&self, name: &str) -> Option<&str> {
        self.children.iter().find(|child| child.name == name).map(|child| child.text.as_str())
    }

    /// Returns the same as [`Self::get`], or `MalformedXML` if there is no such child.
    pub(crate) fn require(&self, name: &str) -> S3Result<&str> {
        self.get(name).ok_or_else(|| malformed(format!("{} has no {name}", self.name)))
    }

    /// Parses the trimmed text of the first child named `name`, if there is one.
    pub(crate) fn value<T: FromStr>(&self, name: &str) -> S3Result<Option<T>> {
        let invalid = |text: &str| malformed(format!("{name} cannot be {text:?}"));
        self.get(name).map(|text| text.trim().parse().map_err(|_| invalid(text))).transpose()
    }
}

/// Returns the top-level elements.
fn parse_elements(document: &str) -> S3Result<Vec<Element>> {
    let mut reader = Reader::from_str(document);
    reader.config_mut().expand_empty_elements = true;
    let mut ancestors: Vec<Element> = Vec::new();
    let mut current = Element::default();
    let mut count = 0;
    loop {
        match reader.read_event().map_err(|error| malformed(error.to_string()))? {
            Event::Start(start) => {
                count += 1;
                if ancestors.len() == MAX_DEPTH || count > MAX_ELEMENTS {
                    let limits = format!("{MAX_DEPTH} levels or {MAX_ELEMENTS} elements");
                    return Err(malformed(format!("it has more than {limits}")));
                }
                let name = start.local_name().into_inner().to_owned();
                let child = Element { name, ..Element::default() };
                ancestors.push(std::mem::replace(&mut current, child));
            }
            Event::End(_) => {
                let parent = ancestors.pop().ok_or_else(|| malformed("an end tag has no start"))?;
                let child = std::mem::replace(&mut current, parent);
                current.children.push(child);
            }
            Event::Text(text) => current.text.push_str(&text.xml10_content()),
            Event::CData(text) => current.text.push_str(&text.xml10_content()),
            Event::GeneralRef(entity) => {
                match (entity.resolve_char_ref(), resolve_xml_entity(&entity)) {
                    (Ok(Some(character)), _) => current.text.push(character),
                    (_, Some(text)) => current.text.push_str(text),
                    _ => return Err(malformed(format!("unknown entity &{};", &*entity))),
                }
            }
            Event::DocType(_) => return Err(malformed("a DTD is not allowed")),
            Event::Eof if !ancestors.is_empty() => {
                return Err(malformed(format!("{} is not closed", current.name)));
            }
            Event::Eof if current.text.trim_ascii().is_empty() => return Ok(current.children),
            Event::Eof => return Err(malformed("it has text outside the root element")),
            Event::Empty(_) | Event::Comment(_) | Event::Decl(_) | Event::PI(_) => {}
        }
    }
}
