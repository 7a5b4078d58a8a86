//! The conditions of requests (RFC 9110 §13).

use http::{HeaderMap, HeaderName, HeaderValue, header};

/// How a list of validators relates to one.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Match {
    /// It is not in it, or there is no list.
    No,
    /// It is in it.
    Listed,
    /// The list is `*`: it matches whatever exists.
    Any,
}

/// Whether the viewer has what `etag` names. Weak validators count (§13.1.2).
pub fn if_none_match(headers: &HeaderMap, etag: Option<&HeaderValue>) -> Match {
    listed(headers, &header::IF_NONE_MATCH, etag, Weak::Counts)
}

/// Whether an `If-Match`, if there is one, permits the request. Weak validators do not count.
pub fn if_match_holds(headers: &HeaderMap, etag: Option<&HeaderValue>) -> bool {
    !headers.contains_key(header::IF_MATCH)
        || listed(headers, &header::IF_MATCH, etag, Weak::DoesNotCount) != Match::No
}

/// Whether a `Range` is to be honoured: there is no `If-Range`, or it names this very body. A date
/// is compared by the caller (§13.1.5).
pub fn if_range_holds(headers: &HeaderMap, etag: Option<&HeaderValue>) -> bool {
    match headers.get(header::IF_RANGE) {
        None => true,
        Some(value) => etag.is_some_and(|etag| value.as_bytes().trim_ascii() == etag.as_bytes()),
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Weak {
    Counts,
    DoesNotCount,
}

impl Weak {
    /// Removes the `W/` prefix if the comparison ignores it.
    fn opaque_tag(self, etag: &[u8]) -> &[u8] {
        etag.strip_prefix(b"W/").filter(|_| self == Self::Counts).unwrap_or(etag)
    }
}

fn listed(headers: &HeaderMap, name: &HeaderName, etag: Option<&HeaderValue>, weak: Weak) -> Match {
    let etag = etag.map(|etag| weak.opaque_tag(etag.as_bytes()));
    for line in headers.get_all(name) {
        for one in line.as_bytes().split(|byte| *byte == b',').map(<[u8]>::trim_ascii) {
            if one == b"*" {
                return Match::Any;
            }
            // Ids have no commas, so splitting at each one loses nothing that could match.
            if etag == Some(weak.opaque_tag(one)) {
                return Match::Listed;
            }
        }
    }
    Match::No
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::content::etag::etag;

    fn with(name: HeaderName, values: &[&str]) -> HeaderMap {
        let values =
            values.iter().map(|value| (name.clone(), HeaderValue::from_str(value).unwrap()));
        values.collect()
    }

    fn none_match(values: &[&str]) -> Match {
        if_none_match(&with(header::IF_NONE_MATCH, values), Some(&etag(&"abc")))
    }

    #[test]
    fn if_none_match_uses_weak_comparison() {
        for values in
            [&["\"abc\""][..], &["W/\"abc\""], &["\"x\", \"abc\""], &["\"x\"", "\"y\",W/\"abc\" "]]
        {
            assert_eq!(none_match(values), Match::Listed, "{values:?}");
        }
        assert_eq!(none_match(&["*"]), Match::Any);
        for values in [&[][..], &["\"ab\""], &["abc"], &["w/\"abc\""], &["\"abc"], &["", ","]] {
            assert_eq!(none_match(values), Match::No, "{values:?}");
        }
    }

    #[test]
    fn if_match_wants_a_strong_validator() {
        let holds = |value| if_match_holds(&with(header::IF_MATCH, &[value]), Some(&etag(&"abc")));
        assert!(holds("\"abc\"") && holds("*") && holds("\"x\",\"abc\""));
        assert!(!holds("W/\"abc\"") && !holds("\"x\""));
        assert!(if_match_holds(&HeaderMap::new(), None));
    }

    #[test]
    fn if_range_requires_a_strong_etag_match() {
        let holds = |value| if_range_holds(&with(header::IF_RANGE, &[value]), Some(&etag(&"abc")));
        assert!(holds("\"abc\""));
        assert!(!holds("W/\"abc\"") && !holds("\"x\""));
        assert!(!holds("Tue, 24 Nov 2026 00:00:00 GMT"));
        assert!(if_range_holds(&HeaderMap::new(), None));
    }

    proptest! {
        #[test]
        fn if_none_match_matches_exactly_the_listed_etags(
            list in prop::collection::vec("[a-c]{1,3}", 0..5), id in "[a-c]{1,3}",
        ) {
            let line = list.iter().map(|one| format!("\"{one}\"")).collect::<Vec<_>>().join(" , ");
            let found = if_none_match(&with(header::IF_NONE_MATCH, &[&line]), Some(&etag(&id)));
            prop_assert_eq!(found == Match::Listed, list.contains(&id));
        }
    }
}
