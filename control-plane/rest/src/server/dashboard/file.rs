//! Embedded dashboard files, served with gzip negotiation and conditional requests.

use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use http::{
    HeaderMap, HeaderValue,
    header::{ACCEPT_ENCODING, CACHE_CONTROL, CONTENT_ENCODING, CONTENT_TYPE, VARY},
};

use crate::server::{assets::EmbeddedFile, etags::unless_known};

/// A static file that is ready to serve.
#[derive(Debug)]
pub(super) struct StaticFile {
    /// The path, without a leading "/".
    pub(super) name: &'static str,
    content_type: String,
    plain: EncodedBody,
    gzipped: Option<EncodedBody>,
}

/// One encoding of a file, and the hash used as its ETag.
#[derive(Debug)]
struct EncodedBody {
    bytes: Bytes,
    etag: u64,
}

impl StaticFile {
    pub(super) fn from_embedded(&(name, plain, gzipped): &EmbeddedFile) -> Self {
        let content_type = mime_guess::from_path(name).first_or_octet_stream();
        let content_type = match content_type.type_() == mime_guess::mime::TEXT {
            true => format!("{content_type}; charset=utf-8"),
            false => content_type.to_string(),
        };
        let gzipped = (!gzipped.is_empty()).then(|| EncodedBody::from_bytes(gzipped));
        Self { name, content_type, plain: EncodedBody::from_bytes(plain), gzipped }
    }

    /// Returns the file, or 304 if the client's copy is current.
    pub(super) fn respond(&self, request_headers: &HeaderMap) -> Response {
        let gzipped = self.gzipped.as_ref().filter(|_| accepts_gzip(request_headers));
        let EncodedBody { bytes, etag } = gzipped.unwrap_or(&self.plain);
        let content_type = [(CONTENT_TYPE, self.content_type.as_str())];
        let mut response =
            unless_known(request_headers, *etag, (content_type, bytes.clone()).into_response());
        let headers = response.headers_mut();
        if gzipped.is_some() {
            headers.insert(CONTENT_ENCODING, HeaderValue::from_static("gzip"));
        }
        headers.insert(VARY, HeaderValue::from_static("accept-encoding"));
        // Asset names contain a content hash.
        let cache_control = match self.name.starts_with("assets/") {
            true => "public, max-age=31536000, immutable",
            false => "no-cache",
        };
        headers.insert(CACHE_CONTROL, HeaderValue::from_static(cache_control));
        response
    }
}

impl EncodedBody {
    fn from_bytes(bytes: &'static [u8]) -> Self {
        let hash = blake3::hash(bytes);
        let (first, _) = hash.as_bytes().split_first_chunk().expect("a hash has 32 bytes");
        Self { bytes: Bytes::from_static(bytes), etag: u64::from_be_bytes(*first) }
    }
}

/// Whether the client accepts gzip (RFC 9110 §12.5.3).
fn accepts_gzip(request_headers: &HeaderMap) -> bool {
    let lines =
        request_headers.get_all(ACCEPT_ENCODING).iter().filter_map(|line| line.to_str().ok());
    lines.flat_map(|line| line.split(',')).any(|coding| {
        let (name, weight) = coding.split_once(';').unwrap_or((coding, ""));
        let weight = weight.trim().strip_prefix("q=").and_then(|weight| weight.parse::<f32>().ok());
        name.trim().eq_ignore_ascii_case("gzip") && weight.is_none_or(|weight| weight > 0.0)
    })
}

#[cfg(test)]
mod tests {
    use http::{
        StatusCode,
        header::{ETAG, IF_NONE_MATCH},
    };

    use super::*;

    const SCRIPT: EmbeddedFile = ("assets/a-1.js", b"let a = 1", b"packed");

    fn asked(name: http::HeaderName, value: &str) -> HeaderMap {
        HeaderMap::from_iter([(name, value.parse().unwrap())])
    }

    #[test]
    fn response_is_compressed_when_the_client_accepts_it() {
        let file = StaticFile::from_embedded(&SCRIPT);
        for (codings, is_packed) in [
            ("gzip, deflate", true),
            ("br;q=1, GZIP;q=0.5", true),
            ("gzip;q=0", false),
            ("br", false),
        ] {
            let response = file.respond(&asked(ACCEPT_ENCODING, codings));
            assert_eq!(response.headers().contains_key(CONTENT_ENCODING), is_packed, "{codings}");
        }
        let plain = file.respond(&HeaderMap::new());
        assert_eq!(plain.headers()[CONTENT_TYPE], "text/javascript; charset=utf-8");
    }

    #[test]
    fn cached_file_is_not_sent_again() {
        let file = StaticFile::from_embedded(&SCRIPT);
        let first = file.respond(&HeaderMap::new());
        let tag = first.headers()[ETAG].to_str().unwrap().to_owned();
        let again = file.respond(&asked(IF_NONE_MATCH, &tag));
        assert_eq!(again.status(), StatusCode::NOT_MODIFIED);
        let packed = file.respond(&asked(ACCEPT_ENCODING, "gzip"));
        assert_ne!(packed.headers()[ETAG], tag.as_str(), "other bytes have another tag");
    }
}
