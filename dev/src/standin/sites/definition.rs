//! The description of a Walrus Site to publish.

use aws_lc_rs::digest::{SHA256, digest};
use bytes::Bytes;
use wcdn_proto::ObjectId;

/// The files and rules of a site. Nothing is validated, so that tests can publish malformed sites.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SiteDefinition {
    /// The name in the site object.
    pub name: String,
    /// The address that owns the site and its `Blob` objects.
    pub owner: ObjectId,
    /// The files. Each path may occur once.
    pub files: Vec<SiteFile>,
    /// Pairs of a pattern and the path of a file, in on-chain order.
    pub routes: Vec<(String, String)>,
    /// The redirects, in on-chain order.
    pub redirects: Vec<SiteRedirect>,
    /// Whether new files are stored in quilts, instead of one blob each.
    pub uses_quilts: bool,
    /// Number of epochs for which new blobs are stored.
    pub epochs: u32,
}

/// A file of a site.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SiteFile {
    /// The path, with its leading `/`.
    pub path: String,
    /// The content of the blob or quilt patch.
    pub body: Bytes,
    /// The on-chain response headers. Publishing adds the header that locates a quilt patch.
    pub headers: Vec<(String, String)>,
    /// The inclusive offsets of the first and the last byte, if the file is only a part of `body`.
    pub range: Option<(Option<u64>, Option<u64>)>,
    /// Whether the on-chain hash is that of other bytes.
    pub has_wrong_hash: bool,
    /// Whether the file refers to a blob that is not stored, as if it had expired.
    pub is_blob_missing: bool,
}

/// A redirect rule of a site.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SiteRedirect {
    /// The glob that the request path must match.
    pub pattern: String,
    /// The value of the `Location` header.
    pub location: String,
    /// The HTTP status code.
    pub status: u16,
}

const DEFAULT_OWNER: ObjectId = ObjectId::from_bytes([0x0a; 32]);

/// The longest storage period that Walrus sells.
const DEFAULT_EPOCHS: u32 = 53;

impl SiteDefinition {
    /// Creates an empty site that stores its files in quilts for 53 epochs.
    pub fn new(name: impl Into<String>) -> Self {
        Self {
            name: name.into(),
            owner: DEFAULT_OWNER,
            files: Vec::new(),
            routes: Vec::new(),
            redirects: Vec::new(),
            uses_quilts: true,
            epochs: DEFAULT_EPOCHS,
        }
    }

    /// Adds a file, or replaces the file with the same path.
    pub fn with_file(mut self, file: SiteFile) -> Self {
        match self.files.iter_mut().find(|other| other.path == file.path) {
            Some(other) => *other = file,
            None => self.files.push(file),
        }
        self
    }

    /// Adds a route.
    pub fn with_route(mut self, pattern: impl Into<String>, target: impl Into<String>) -> Self {
        self.routes.push((pattern.into(), target.into()));
        self
    }

    /// Adds a redirect.
    pub fn with_redirect(
        mut self,
        pattern: impl Into<String>,
        location: impl Into<String>,
        status: u16,
    ) -> Self {
        let (pattern, location) = (pattern.into(), location.into());
        self.redirects.push(SiteRedirect { pattern, location, status });
        self
    }

    /// Stores each new file as its own blob, as older versions of `site-builder` did.
    pub fn with_plain_blobs(self) -> Self {
        Self { uses_quilts: false, ..self }
    }

    /// Sets the number of epochs for which new blobs are stored.
    pub fn with_epochs(self, epochs: u32) -> Self {
        Self { epochs, ..self }
    }
}

impl SiteFile {
    /// Creates a file with the default headers of `site-builder`: `content-encoding` and `content-type`.
    pub fn new(path: impl Into<String>, body: impl Into<Bytes>) -> Self {
        let path = path.into();
        let content_type = content_type(&path);
        let file = Self {
            path,
            body: body.into(),
            headers: Vec::new(),
            range: None,
            has_wrong_hash: false,
            is_blob_missing: false,
        };
        file.with_header("content-encoding", "identity").with_header("content-type", content_type)
    }

    /// Adds or replaces a header. Headers are ordered by name, as `site-builder` writes them.
    pub fn with_header(mut self, name: impl Into<String>, value: impl Into<String>) -> Self {
        let name = name.into();
        self.headers.retain(|(other, _)| *other != name);
        self.headers.push((name, value.into()));
        self.headers.sort();
        self
    }

    /// Limits the file to the bytes of its body from `start` to `end`, both inclusive.
    pub fn with_range(self, start: Option<u64>, end: Option<u64>) -> Self {
        Self { range: Some((start, end)), ..self }
    }

    /// Records the hash of other bytes on chain.
    pub fn with_wrong_hash(self) -> Self {
        Self { has_wrong_hash: true, ..self }
    }

    /// Refers to a blob that is not stored. Its `Blob` object has the usual end epoch, so the site is not expiring.
    pub fn with_missing_blob(self) -> Self {
        Self { is_blob_missing: true, ..self }
    }

    /// Returns the SHA-256 digest to record on chain. A range is clamped to the body.
    pub(super) fn on_chain_hash(&self) -> [u8; 32] {
        let (first, last) = self.range.unwrap_or_default();
        let clamp =
            |offset: u64| usize::try_from(offset).unwrap_or(usize::MAX).min(self.body.len());
        let end = last.map_or(self.body.len(), |last| clamp(last.saturating_add(1)));
        let part = self.body.get(first.map_or(0, clamp)..end).unwrap_or_default();
        if self.has_wrong_hash { sha256(&[part, b"other"].concat()) } else { sha256(part) }
    }
}

pub(super) fn sha256(bytes: &[u8]) -> [u8; 32] {
    digest(&SHA256, bytes).as_ref().try_into().expect("the digest has 32 bytes")
}

fn content_type(path: &str) -> &'static str {
    match path.rsplit_once('.').map_or("", |(_, extension)| extension) {
        "html" => "text/html",
        "css" => "text/css",
        "js" => "text/javascript",
        "json" => "application/json",
        "png" => "image/png",
        "svg" => "image/svg+xml",
        "txt" => "text/plain",
        _ => "application/octet-stream",
    }
}
