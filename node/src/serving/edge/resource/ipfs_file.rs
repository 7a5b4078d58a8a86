//! A file or a raw block on IPFS.

use std::{sync::Arc, time::Duration};

use http::{
    HeaderMap, HeaderName, HeaderValue,
    header::{CACHE_CONTROL, VARY},
};
use wcdn_ipfs::Cid;
use wcdn_types::ContentId;

use crate::{
    content::{
        OwnerMetadata, etag,
        media_type::{self, MediaType},
        owner_headers::OwnerHeaders,
    },
    edge::{
        error::ServeError,
        response::{About, Facts},
    },
};

/// The media type of a single block.
pub(in crate::edge) const RAW_BLOCK_MEDIA_TYPE: &str = "application/vnd.ipld.raw";

/// Headers with the requested path and the CID of each of its segments.
const X_IPFS_PATH: HeaderName = HeaderName::from_static("x-ipfs-path");
const X_IPFS_ROOTS: HeaderName = HeaderName::from_static("x-ipfs-roots");

/// The file or block that an IPFS path resolves to.
#[derive(Clone)]
pub(in crate::edge) struct IpfsFile {
    pub(in crate::edge) cid: Cid,
    /// The CID at the end of the path: `cid` itself, or the folder whose index page it is.
    pub(in crate::edge) target: Cid,
    /// The file name that determines the media type.
    pub(in crate::edge) name: String,
    pub(in crate::edge) is_raw_block: bool,
    pub(in crate::edge) disposition: Option<HeaderValue>,
    pub(in crate::edge) sources: IpfsSources,
    pub(in crate::edge) path_headers: IpfsPathHeaders,
}

/// The networks from which an IPFS file may be fetched.
#[derive(Clone)]
pub(in crate::edge) enum IpfsSources {
    /// The request has `Cache-Control: only-if-cached`.
    CacheOnly,
    Gateways,
    /// Gateways, and after this delay also a replica on Walrus.
    GatewaysFirst(Duration),
    WalrusFirst,
    /// Gateways have already failed with this error.
    WalrusOnly(ServeError),
}

/// The headers of every successful response for an IPFS path.
#[derive(Clone)]
pub(in crate::edge) struct IpfsPathHeaders {
    pub(in crate::edge) path: String,
    pub(in crate::edge) roots: String,
    /// Whether `Accept` chose the format.
    pub(in crate::edge) is_negotiated: bool,
    pub(in crate::edge) is_raw_block: bool,
}

impl IpfsPathHeaders {
    pub(in crate::edge) fn add_to(&self, headers: &mut HeaderMap) {
        for (name, text) in [(X_IPFS_PATH, &self.path), (X_IPFS_ROOTS, &self.roots)] {
            headers
                .extend(HeaderValue::from_bytes(text.as_bytes()).ok().map(|value| (name, value)));
        }
        if !self.is_negotiated {
            return;
        }
        // Shared caches must not give one client the format that another chose, and some of them ignore `Vary`.
        headers.append(VARY, HeaderValue::from_static("accept"));
        if self.is_raw_block {
            let private = HeaderValue::from_static("private, max-age=31536000, immutable");
            headers.insert(CACHE_CONTROL, private);
        }
    }
}

impl IpfsFile {
    /// Returns the ID under which responses are counted and blocked.
    pub(in crate::edge) fn content_id(&self) -> ContentId {
        ContentId::Blob(crate::ipfs::id(&self.cid))
    }

    /// Leaves gateways as the only source.
    ///
    /// # Errors
    /// The error of the gateways, if they have already failed.
    pub(in crate::edge) fn exclude_walrus(&mut self) -> Result<(), ServeError> {
        match &self.sources {
            IpfsSources::CacheOnly => {}
            IpfsSources::WalrusOnly(error) => return Err(error.clone()),
            _ => self.sources = IpfsSources::Gateways,
        }
        Ok(())
    }

    /// Returns the `ETag`, which is the CID because it identifies the bytes exactly.
    pub(in crate::edge) fn etag(&self) -> HeaderValue {
        let suffix = if self.is_raw_block { ".raw" } else { "" };
        etag::etag(&format_args!("{}{suffix}", self.target))
    }

    pub(super) fn metadata(&self, facts: &Facts) -> OwnerMetadata {
        let media = match self.is_raw_block {
            true => MediaType::declared(RAW_BLOCK_MEDIA_TYPE),
            false => detect_media_type(&self.name, &facts.about),
        };
        OwnerMetadata {
            etag: if facts.result.level().is_verified() { self.etag() } else { etag::NONE },
            media,
            owner_headers: Arc::new(OwnerHeaders::of_disposition(self.disposition.clone())),
            age: Duration::from_secs(facts.about.age()),
        }
    }
}

/// Returns the type of a file by its extension, else by its first bytes.
fn detect_media_type(name: &str, about: &About) -> Option<MediaType> {
    let About::Entry(entry) = about else {
        return about.media().map(|sniffed| media_type::of_seen_file(name, sniffed));
    };
    let media = media_type::of_file(name, entry.beginning(), None);
    Some(if entry.contradicts(&media) { media.without_charset() } else { media })
}
