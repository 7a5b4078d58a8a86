//! Content codings that the edge produces, and their negotiation (RFC 9110 §12.5.3).

use std::ops::RangeInclusive;

use http::{HeaderMap, header::ACCEPT_ENCODING};

use super::media_type::MediaType;

/// Body lengths that are compressed, in bytes.
pub(crate) const COMPRESSED_LENGTHS: RangeInclusive<u64> = 512..=16 << 20;

/// A content coding that the edge compresses with.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Coding {
    Brotli = 0,
    Gzip = 1,
}

impl Coding {
    /// All codings, in discriminant order.
    pub(crate) const ALL: [Self; 2] = [Self::Brotli, Self::Gzip];

    /// Returns the name used in `Content-Encoding` and in `ETag` suffixes.
    pub(crate) const fn as_str(self) -> &'static str {
        match self {
            Self::Brotli => "br",
            Self::Gzip => "gzip",
        }
    }
}

/// The codings that a client accepts, best first.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct AcceptedCodings(&'static [Coding]);

impl AcceptedCodings {
    /// Only the uncompressed body.
    pub(crate) const NONE: Self = Self(&[]);

    /// Parses `Accept-Encoding`. Malformed items are ignored, and Brotli wins a tie.
    pub(crate) fn from_request(headers: &HeaderMap) -> Self {
        let (mut brotli, mut gzip, mut identity, mut any) = (None, None, None, None);
        for line in headers.get_all(ACCEPT_ENCODING) {
            for item in line.as_bytes().split(|byte| *byte == b',') {
                let mut parts = item.splitn(2, |byte| *byte == b';');
                let name = parts.next().unwrap_or_default().trim_ascii();
                let is = |other: &[u8]| name.eq_ignore_ascii_case(other);
                let weight = match name {
                    _ if is(b"br") => &mut brotli,
                    _ if is(b"gzip") || is(b"x-gzip") => &mut gzip,
                    _ if is(b"identity") => &mut identity,
                    b"*" => &mut any,
                    _ => continue,
                };
                *weight = weight.or(parts.next().map_or(Some(1_000), parse_weight));
            }
        }
        let weight = |listed: Option<u16>| listed.or(any).unwrap_or(0);
        let (brotli, gzip, minimum) = (weight(brotli), weight(gzip), weight(identity).max(1));
        Self(match (brotli >= minimum, gzip >= minimum) {
            (true, true) if gzip > brotli => &[Coding::Gzip, Coding::Brotli],
            (true, true) => &[Coding::Brotli, Coding::Gzip],
            (true, false) => &[Coding::Brotli],
            (false, true) => &[Coding::Gzip],
            (false, false) => &[],
        })
    }

    /// Iterates over the codings, best first.
    pub(crate) fn iter(self) -> impl Iterator<Item = Coding> {
        self.0.iter().copied()
    }
}

/// Parses a weight such as `q=0.5` into thousandths.
fn parse_weight(parameter: &[u8]) -> Option<u16> {
    let (units, decimals) = match parameter.trim_ascii() {
        [b'q' | b'Q', b'=', units] => (units, &[][..]),
        [b'q' | b'Q', b'=', units, b'.', decimals @ ..] if decimals.len() <= 3 => (units, decimals),
        _ => return None,
    };
    let mut digits = std::iter::once(units).chain(decimals).zip([1_000, 100, 10, 1]);
    let weight = digits.try_fold(0, |sum, (digit, scale)| {
        digit.is_ascii_digit().then(|| sum + u16::from(digit - b'0') * scale)
    });
    weight.filter(|weight| *weight <= 1_000)
}

/// Returns whether bodies of this type are worth compressing.
pub(crate) fn is_compressible(media: &MediaType) -> bool {
    if media.as_bytes().starts_with(b"text/") {
        return true;
    }
    let essence = media.as_bytes().split(|byte| *byte == b';').next().unwrap_or_default();
    essence.ends_with(b"+json")
        || essence.ends_with(b"+xml")
        || matches!(
            essence,
            b"application/javascript"
                | b"application/x-javascript"
                | b"application/json"
                | b"application/xml"
                | b"application/wasm"
                | b"application/font-sfnt"
                | b"font/ttf"
                | b"font/otf"
                | b"image/x-icon"
                | b"image/vnd.microsoft.icon"
        )
}

#[cfg(test)]
mod tests {
    use http::HeaderValue;
    use proptest::prelude::*;

    use super::*;

    fn accepted(lines: &[&str]) -> String {
        let lines =
            lines.iter().map(|line| (ACCEPT_ENCODING, HeaderValue::from_str(line).unwrap()));
        let codings = AcceptedCodings::from_request(&lines.collect());
        codings.iter().map(Coding::as_str).collect::<Vec<_>>().join(" ")
    }

    #[test]
    fn negotiation_follows_weights_and_wildcards() {
        for (header, expected) in [
            ("gzip, deflate, br, zstd", "br gzip"),
            ("GZIP", "gzip"),
            ("x-gzip", "gzip"),
            ("br;q=0.5, gzip; Q=0.501", "gzip br"),
            ("br;q=0, gzip", "gzip"),
            ("br;q=0.000,gzip;q=0.", ""),
            ("br;q=0.001", "br"),
            ("*", "br gzip"),
            ("*, br;q=0", "gzip"),
            ("*;q=0, gzip", "gzip"),
            ("identity, gzip;q=0.9", ""),
            ("identity;q=0.5, br;q=0.4, gzip;q=1.0", "gzip"),
            ("br;q=2, gzip;q=1.001", ""),
            ("br;q=x, brotli, gzip;q=0.1234", ""),
            ("", ""),
        ] {
            assert_eq!(accepted(&[header]), expected, "{header}");
        }
        assert_eq!(accepted(&[]), "");
        assert_eq!(accepted(&["gzip", "br"]), "br gzip");
    }

    #[test]
    fn only_listed_types_are_compressible() {
        let check = |media| is_compressible(&MediaType::declared(media).unwrap());
        for media in ["text/css", "application/json; charset=utf-8", "image/svg+xml", "font/ttf"] {
            assert!(check(media), "{media}");
        }
        for media in ["application/octet-stream", "image/png", "font/woff2", "application/gzip"] {
            assert!(!check(media), "{media}");
        }
    }

    proptest! {
        #[test]
        fn an_unlisted_coding_is_never_chosen(header in "(gzip|identity|[;,=. q0-9]){0,20}") {
            prop_assert!(!accepted(&[&header]).contains("br"));
        }
    }
}
