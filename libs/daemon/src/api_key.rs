//! How a request shows an API key: as every program that takes one reads it.

use http::{HeaderMap, header::AUTHORIZATION};

/// Longer texts are not looked at.
pub const MOST: usize = 256;

/// The header that is for nothing else.
pub const HEADER: &str = "x-api-key";

/// The key that a request shows.
pub fn shown(headers: &HeaderMap) -> Option<&str> {
    let own = headers.get(HEADER).and_then(|value| value.to_str().ok());
    own.or_else(|| bearer(headers)).filter(|key| !key.is_empty() && key.len() <= MOST)
}

/// What stands behind "Bearer".
pub fn bearer(headers: &HeaderMap) -> Option<&str> {
    let value = headers.get(AUTHORIZATION)?.to_str().ok()?;
    let (scheme, rest) = value.split_once(' ')?;
    scheme.eq_ignore_ascii_case("bearer").then(|| rest.trim())
}

#[cfg(test)]
mod tests {
    use http::HeaderValue;
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn a_key_comes_in_either_header() {
        let mut headers = HeaderMap::new();
        assert_eq!(shown(&headers), None);
        headers.insert("authorization", "bearer  abc ".parse().unwrap());
        assert_eq!(shown(&headers), Some("abc"));
        headers.insert("x-api-key", "own".parse().unwrap());
        assert_eq!(shown(&headers), Some("own"));
    }

    proptest! {
        #[test]
        fn extracted_key_has_a_bounded_length_for_any_headers(
            own in prop::option::of(prop::collection::vec(any::<u8>(), 0..300)),
            bearer in prop::option::of("(?i:bearer|basic) [ -~]{0,300}"),
        ) {
            let mut headers = HeaderMap::new();
            let given = [(HEADER, own), ("authorization", bearer.map(String::into_bytes))];
            for (name, value) in given {
                let value = value.and_then(|value| HeaderValue::from_bytes(&value).ok());
                value.map(|value| headers.insert(name, value));
            }
            if let Some(key) = shown(&headers) {
                prop_assert!((1..=MOST).contains(&key.len()));
            }
        }
    }
}
