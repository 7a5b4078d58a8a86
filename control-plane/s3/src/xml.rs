//! XML documents of requests and responses.

mod reader;
#[cfg(test)]
mod tests;
mod writer;

pub use reader::{Element, MAX_DOCUMENT, parse};
pub(crate) use reader::{MAX_SETTINGS, malformed, read, read_bytes};
pub(crate) use writer::{DECLARATION, KeyEncoding, XmlWriter};
