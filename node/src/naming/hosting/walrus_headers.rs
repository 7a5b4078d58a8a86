//! The response headers of a Walrus Site's file, prepared when the manifest is parsed.

use std::sync::OnceLock;

use bytes::Bytes;
use http::{
    HeaderMap, HeaderName, HeaderValue,
    header::{CACHE_CONTROL, CONTENT_ENCODING, CONTENT_TYPE, STRICT_TRANSPORT_SECURITY, VARY},
};
use wcdn_site::walrus::owner_headers;
use wcdn_types::pb::edge::v1::WalrusHeader;

use crate::content::{coding::Coding, etag, media_type::MediaType};

/// The header that every file in a quilt has. All files share this copy of its name.
static PATCH_ID: HeaderName = HeaderName::from_static("x-wal-quilt-patch-internal-id");

/// Estimated bytes for the `ETag` values of a file and its variants, and for the bookkeeping of shared buffers.
const OVERHEAD_BYTES: usize = 400;

/// The headers that a site's owner set for one file, and the file's `ETag`.
#[derive(Debug)]
pub(crate) struct WalrusHeaders {
    /// All headers that have no field of their own, as HTTP/1.1 lines. A `HeaderMap` is many times larger.
    lines: Bytes,
    /// The name in each line, because parsing a non-standard name allocates.
    names: Box<[HeaderName]>,
    etag: HeaderValue,
    variant_etags: OnceLock<Box<[HeaderValue; Coding::ALL.len()]>>,
    cache_control: Option<HeaderValue>,
    hsts: Option<Box<HeaderValue>>,
    is_encoded: bool,
    is_no_transform: bool,
    replaces_edge_headers: bool,
}

impl WalrusHeaders {
    /// Filters on-chain headers. Also returns the media type, if they declare one.
    pub(super) fn parse(wire: &[WalrusHeader], sha256: &[u8; 32]) -> (Self, Option<MediaType>) {
        let mut headers = owner_headers(wire);
        let etag = build_etag(sha256, &to_lines(&headers));
        let media = take_media_type(&mut headers);
        let cache_control = headers.remove(CACHE_CONTROL).filter(|value| !value.is_empty());
        let directives = cache_control.as_ref().map_or(&[][..], HeaderValue::as_bytes);
        let hsts = headers.remove(STRICT_TRANSPORT_SECURITY).map(Box::new);
        let is_set_by_edge = |name: &HeaderName| {
            [CONTENT_TYPE, VARY].contains(name)
                || is_cors_header(name)
                || name.as_str() == "cross-origin-resource-policy"
        };
        let parsed = Self {
            lines: to_lines(&headers).into_boxed_slice().into(),
            names: headers
                .iter()
                .map(|(name, _)| if *name == PATCH_ID { &PATCH_ID } else { name })
                .cloned()
                .collect(),
            etag,
            variant_etags: OnceLock::new(),
            hsts,
            is_encoded: headers.contains_key(CONTENT_ENCODING),
            is_no_transform: directives
                .split(|byte| *byte == b',')
                .any(|directive| directive.trim_ascii().eq_ignore_ascii_case(b"no-transform")),
            cache_control,
            replaces_edge_headers: headers.keys().any(is_set_by_edge),
        };
        (parsed, media)
    }

    /// Returns the `ETag` of the file, or of the variant that the edge compressed with `coding`.
    pub(crate) fn etag(&self, coding: Option<Coding>) -> &HeaderValue {
        let Some(coding) = coding else { return &self.etag };
        let build = || Box::new(Coding::ALL.map(|coding| etag::variant_etag(&self.etag, coding)));
        &self.variant_etags.get_or_init(build)[coding as usize]
    }

    /// Returns the owner's `Cache-Control`.
    pub(crate) fn cache_control(&self) -> Option<&HeaderValue> {
        self.cache_control.as_ref()
    }

    /// Returns the owner's `Strict-Transport-Security`, which only a custom domain may send.
    pub(crate) fn hsts(&self) -> Option<&HeaderValue> {
        self.hsts.as_deref()
    }

    /// Returns whether the owner set a `Content-Encoding`.
    pub(crate) fn is_encoded(&self) -> bool {
        self.is_encoded
    }

    pub(super) fn allow_compression(&self) -> bool {
        !self.is_encoded && !self.is_no_transform
    }

    /// Returns whether [`Self::lines`] conflict with the edge's own headers, and so cannot be appended to them.
    pub(crate) fn replaces_edge_headers(&self) -> bool {
        self.replaces_edge_headers
    }

    /// Returns the remaining headers as HTTP/1.1 lines.
    pub(crate) fn lines(&self) -> &[u8] {
        &self.lines
    }

    /// Sets the headers of [`Self::lines`].
    pub(crate) fn apply(&self, headers: &mut HeaderMap) {
        if self.replaces_edge_headers {
            self.names.iter().for_each(|name| drop(headers.remove(name)));
        }
        for (name, value) in self.iter() {
            headers.append(name, value);
        }
    }

    /// Returns the estimated size of all allocations in bytes.
    pub(super) fn heap_size(&self) -> usize {
        let values = self.cache_control().into_iter().chain(self.hsts());
        let names = self.names.iter().filter(|name| **name != PATCH_ID);
        let name_bytes =
            size_of_val(&*self.names) + names.map(|name| name.as_str().len()).sum::<usize>();
        OVERHEAD_BYTES + self.lines.len() + name_bytes + values.map(HeaderValue::len).sum::<usize>()
    }

    fn iter(&self) -> impl Iterator<Item = (HeaderName, HeaderValue)> {
        let mut start = 0;
        self.names.iter().zip(memchr::memchr_iter(b'\n', &self.lines)).filter_map(
            move |(name, end)| {
                let value_start =
                    std::mem::replace(&mut start, end + 1) + name.as_str().len() + ": ".len();
                let value = HeaderValue::from_maybe_shared(self.lines.slice(value_start..end - 1));
                Some((name.clone(), value.ok()?))
            },
        )
    }
}

/// Returns whether a header belongs to CORS.
pub(crate) fn is_cors_header(name: &HeaderName) -> bool {
    name.as_str().starts_with("access-control-")
}

/// Parses `Content-Type`. The header stays in the map unless the parsed type is sent with the same spelling.
fn take_media_type(headers: &mut HeaderMap) -> Option<MediaType> {
    let value = headers.remove(CONTENT_TYPE)?;
    let media = value.to_str().ok().and_then(MediaType::declared);
    let media = media.unwrap_or(MediaType::OCTET_STREAM);
    if media.as_bytes() != value.as_bytes() {
        headers.insert(CONTENT_TYPE, value);
    }
    Some(media)
}

fn to_lines(headers: &HeaderMap) -> Vec<u8> {
    let mut lines = Vec::new();
    for (name, value) in headers {
        for part in [name.as_ref(), &b": "[..], value.as_bytes(), b"\r\n"] {
            lines.extend_from_slice(part);
        }
    }
    lines
}

/// Builds an `ETag` that also depends on the headers, so that browsers that revalidate receive changes to them.
fn build_etag(sha256: &[u8; 32], lines: &[u8]) -> HeaderValue {
    let (body, headers) =
        (blake3::Hash::from_bytes(*sha256).to_hex(), blake3::hash(lines).to_hex());
    etag::etag(&format_args!("{:.32}_{:.8}", body.as_str(), headers.as_str()))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn to_wire(headers: &[(impl ToString, impl ToString)]) -> Vec<WalrusHeader> {
        let headers = headers.iter().map(|(name, value)| (name.to_string(), value.to_string()));
        headers.map(|(name, value)| WalrusHeader { name, value }).collect()
    }

    fn parse(headers: &[(&str, &str)]) -> (WalrusHeaders, Option<MediaType>) {
        WalrusHeaders::parse(&to_wire(headers), &[0xab; 32])
    }

    #[test]
    fn the_default_headers_of_site_builder_can_be_appended_to_a_prebuilt_head() {
        let (headers, media) = parse(&[
            ("cache-control", "max-age=60"),
            ("content-encoding", "identity"),
            ("content-type", "text/html"),
            (PATCH_ID.as_str(), "0x0101000200"),
        ]);
        assert_eq!(headers.lines(), b"x-wal-quilt-patch-internal-id: 0x0101000200\r\n");
        assert_eq!(headers.cache_control().unwrap(), "max-age=60");
        assert_eq!(media.unwrap().as_str(), "text/html");
        assert!(headers.allow_compression() && !headers.replaces_edge_headers());
    }

    #[test]
    fn a_content_type_keeps_its_spelling() {
        for declared in ["video/mp4; codecs=avc1", "Text/HTML", "nonsense"] {
            let mut sent = HeaderMap::from_iter([(CONTENT_TYPE, HeaderValue::from_static("a/b"))]);
            parse(&[("content-type", declared)]).0.apply(&mut sent);
            assert_eq!(sent.get_all(CONTENT_TYPE).iter().collect::<Vec<_>>(), [declared]);
        }
    }

    #[test]
    fn an_encoding_or_no_transform_disables_compression() {
        for header in [("content-encoding", "gzip"), ("cache-control", "public, No-Transform")] {
            assert!(!parse(&[header]).0.allow_compression(), "{header:?}");
        }
    }

    #[test]
    fn the_etag_changes_with_the_digest_and_the_headers() {
        let (plain, framed) = (parse(&[]).0, parse(&[("x-frame-options", "DENY")]).0);
        let expected = format!("{}_af1349b9", "ab".repeat(16));
        assert_eq!(plain.etag(None), &format!("\"{expected}\""));
        assert_eq!(plain.etag(Some(Coding::Gzip)), &format!("W/\"{expected}.gzip\""));
        assert_ne!(plain.etag(None), framed.etag(None));
    }

    proptest! {
        #[test]
        fn lines_and_fields_are_the_same_headers(
            wire in prop::collection::vec(("x-[a-c:]{1,2}|link|vary", "[ -~é\t\r\n]{0,8}"), 0..6),
        ) {
            let wire = to_wire(&wire);
            let (headers, mut fields) = (WalrusHeaders::parse(&wire, &[0; 32]).0, HeaderMap::new());
            headers.apply(&mut fields);
            prop_assert_eq!(to_lines(&fields), headers.lines());
            prop_assert_eq!(fields, owner_headers(&wire));
        }
    }
}
