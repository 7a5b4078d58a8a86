//! Static content that the HTTP port serves. The caller supplies it, so that changing it does not recompile this crate.

use bytes::Bytes;

/// A file's name, its bytes and its gzipped bytes. The last is empty if compression saves nothing.
pub type EmbeddedFile = (&'static str, &'static [u8], &'static [u8]);

/// The dashboard and the guides.
#[derive(Debug)]
pub struct Assets {
    /// Files of the dashboard; empty if it was not built.
    pub dashboard: &'static [EmbeddedFile],
    /// HTML pages under `/docs`, by name.
    pub guides: Vec<(&'static str, Bytes)>,
}
