//! One file of a Walrus Site, and the results of checking its SHA-256 digest.

use std::{
    ops::Range,
    sync::{
        OnceLock,
        atomic::{AtomicBool, Ordering::Relaxed},
    },
};

use wcdn_types::{ContentId, pb::edge::v1::WalrusResource};

use super::WalrusHeaders;
use crate::content::media_type::{self, MediaType};

/// Estimated bytes for a file's reference counts and its detected media type.
const OVERHEAD_BYTES: usize = 80;

/// A file in a Walrus Site's manifest.
#[derive(Debug)]
pub(crate) struct WalrusFile {
    pub(crate) source: FileSource,
    pub(crate) headers: WalrusHeaders,
    /// The path, kept only if the media type must be detected.
    path: Box<str>,
    /// The declared media type, or the one detected by the first successful check.
    media: OnceLock<MediaType>,
    /// The BLAKE3 digest of content that passed the check.
    matching_digest: OnceLock<blake3::Hash>,
    /// Whether the content that Walrus stores under the ID passed the check.
    verified_content_matches: OnceLock<bool>,
    /// Whether the blob was missing although the site had no newer version.
    is_expired: AtomicBool,
}

/// The location of a file's bytes, and the digest that they must have.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) struct FileSource {
    pub(crate) content: ContentId,
    pub(crate) sha256: [u8; 32],
    range_start: Option<u64>,
    /// Inclusive.
    range_end: Option<u64>,
}

/// The result of comparing content with a [`FileSource`].
#[derive(Debug, Clone)]
pub(crate) struct HashCheck {
    pub(crate) is_match: bool,
    /// Whether the content was verified against its ID, so that fetching it again gives the same result.
    pub(crate) is_verified: bool,
    /// The BLAKE3 digest of the whole content, if it was in memory.
    pub(crate) digest: Option<blake3::Hash>,
    /// The media type that the file's first bytes indicate.
    pub(crate) sniffed: MediaType,
}

impl FileSource {
    /// Returns whether the file is a byte range of the content.
    pub(crate) fn is_range(&self) -> bool {
        self.range_start.is_some() || self.range_end.is_some()
    }

    /// Returns the file's position in content of `total` bytes, or `None` if it is not inside.
    pub(crate) fn window(&self, total: u64) -> Option<Range<u64>> {
        let start = self.range_start.unwrap_or(0);
        let end = self.range_end.map_or(Some(total), |last| last.checked_add(1))?;
        (!self.is_range() || (start < end && end <= total)).then_some(start..end)
    }
}

impl WalrusFile {
    /// Parses a resource. Returns `None` if its content ID or digest is malformed.
    pub(crate) fn parse(resource: &WalrusResource) -> Option<Self> {
        let source = FileSource {
            content: ContentId::try_from(&resource.content[..]).ok()?,
            sha256: resource.sha256[..].try_into().ok()?,
            range_start: resource.range_start,
            range_end: resource.range_end,
        };
        let (headers, declared) = WalrusHeaders::parse(&resource.headers, &source.sha256);
        // Compressed bytes do not show the type of the original.
        let by_extension = || media_type::of_packed_file(&resource.path, None);
        let media = declared.or_else(|| headers.is_encoded().then(by_extension));
        Some(Self {
            source,
            headers,
            path: if media.is_some() { Box::default() } else { resource.path.as_str().into() },
            media: media.map_or_else(OnceLock::new, OnceLock::from),
            matching_digest: OnceLock::new(),
            verified_content_matches: OnceLock::new(),
            is_expired: AtomicBool::new(false),
        })
    }

    /// Returns the media type. It is known once the file has passed a check.
    pub(crate) fn media(&self) -> Option<&MediaType> {
        self.media.get()
    }

    /// Returns whether the edge may compress the file. Compressed variants always cover the whole content.
    pub(crate) fn allows_compression(&self) -> bool {
        self.headers.allow_compression() && !self.source.is_range()
    }

    /// Returns whether content with this BLAKE3 digest has passed the check.
    pub(crate) fn matches_digest(&self, digest: &blake3::Hash) -> bool {
        // Digests are public, so this avoids the slower constant-time comparison.
        self.matching_digest.get().is_some_and(|known| known.as_bytes() == digest.as_bytes())
    }

    /// Returns whether content that is verified against its ID passes the check, if that is known.
    pub(crate) fn verified_content_matches(&self) -> Option<bool> {
        self.verified_content_matches.get().copied()
    }

    /// Returns whether a missing blob is known not to be the result of an update.
    pub(crate) fn is_expired(&self) -> bool {
        self.is_expired.load(Relaxed)
    }

    pub(crate) fn set_expired(&self, is_expired: bool) {
        self.is_expired.store(is_expired, Relaxed);
    }

    /// Remembers the result of a check. A mismatch of unverified content says nothing about the file.
    pub(crate) fn record(&self, check: &HashCheck) {
        if check.is_match {
            // Set first, because other requests serve the file as soon as the result is visible.
            self.media.get_or_init(|| media_type::of_seen_file(&self.path, &check.sniffed));
            if let Some(digest) = check.digest {
                self.matching_digest.get_or_init(|| digest);
            }
        }
        if check.is_verified {
            self.verified_content_matches.get_or_init(|| check.is_match);
        }
    }

    /// Returns the estimated memory usage in bytes.
    pub(super) fn size(&self) -> usize {
        size_of::<Self>() + OVERHEAD_BYTES + self.path.len() + self.headers.heap_size()
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn file(range_start: Option<u64>, range_end: Option<u64>) -> WalrusFile {
        let (content, sha256) = (vec![1; 32].into(), vec![2; 32].into());
        let path = "/site.css".to_owned();
        let resource =
            WalrusResource { path, content, sha256, range_start, range_end, headers: Vec::new() };
        WalrusFile::parse(&resource).unwrap()
    }

    fn check(is_match: bool, is_verified: bool, body: &[u8]) -> HashCheck {
        let (digest, sniffed) = (Some(blake3::hash(body)), media_type::sniff(body, None));
        HashCheck { is_match, is_verified, digest, sniffed }
    }

    #[test]
    fn a_range_is_inclusive_and_must_be_inside_the_content() {
        for (start, end, total, expected) in [
            (None, None, 0, Some(0..0)),
            (Some(4), Some(9), 10, Some(4..10)),
            (Some(4), None, 10, Some(4..10)),
            (None, Some(0), 10, Some(0..1)),
            (Some(4), Some(10), 10, None),
            (Some(10), None, 10, None),
            (Some(5), Some(4), 10, None),
            (None, Some(u64::MAX), u64::MAX, None),
        ] {
            assert_eq!(file(start, end).source.window(total), expected, "{start:?} {end:?}");
        }
    }

    #[test]
    fn only_verified_content_decides_for_the_content_id() {
        let file = file(None, None);
        file.record(&check(false, false, b"wrong"));
        file.record(&check(true, false, b"a {}"));
        assert_eq!(file.verified_content_matches(), None);
        assert!(file.matches_digest(&blake3::hash(b"a {}")));
        assert!(!file.matches_digest(&blake3::hash(b"wrong")));
        assert_eq!(file.media().unwrap().essence(), "text/css");
        file.record(&check(false, true, b"other"));
        assert_eq!(file.verified_content_matches(), Some(false));
    }

    proptest! {
        #[test]
        fn a_window_never_leaves_the_content(start: Option<u64>, end: Option<u64>, total: u64) {
            let window = file(start, end).source.window(total);
            prop_assert!(window.is_none_or(|it| it.start <= it.end && it.end <= total));
        }
    }
}
