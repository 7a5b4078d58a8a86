//! Entity tags: which revision a caller has read, and may replace.

use axum::response::{IntoResponse, Response};
use http::{
    HeaderMap, HeaderName, StatusCode,
    header::{ETAG, IF_MATCH, IF_NONE_MATCH},
};
use wcdn_core::refusal::Refusal;
use wcdn_store::revision::RevisionPrecondition;

use super::error::Problem;

/// A tag as it is listed: weak or not, without its quotes.
type Listed<'a> = (bool, &'a str);

/// The tag of a revision.
pub(crate) fn tag(revision: u64) -> String {
    format!("\"{}\"", inner(revision))
}

/// Adds the ETag of a resource's settings. Its status changes without a new revision, so this never returns 304.
pub(crate) fn tagged(revision: u64, response: impl IntoResponse) -> Response {
    ([(ETAG, tag(revision))], response).into_response()
}

/// What a caller reads who has this revision not yet; 304 if they have.
pub(crate) fn unless_known(
    headers: &HeaderMap,
    revision: u64,
    response: impl IntoResponse,
) -> Response {
    let tag = [(ETAG, tag(revision))];
    match is_known(headers, revision) {
        true => (StatusCode::NOT_MODIFIED, tag).into_response(),
        false => (tag, response).into_response(),
    }
}

/// Which revisions `If-Match` allows to be replaced.
///
/// # Errors
/// [`Problem::PreconditionMissing`], or what it is not.
pub(crate) fn if_match(headers: &HeaderMap) -> Result<RevisionPrecondition, Problem> {
    if headers.contains_key(IF_MATCH) {
        allowed(headers)
    } else {
        Err(Problem::PreconditionMissing)
    }
}

/// The same, where the header may be left out: then it is whichever is there.
///
/// # Errors
/// What it is not.
pub(crate) fn if_match_is_sent(headers: &HeaderMap) -> Result<RevisionPrecondition, Problem> {
    if headers.contains_key(IF_MATCH) { allowed(headers) } else { Ok(RevisionPrecondition::Any) }
}

fn allowed(headers: &HeaderMap) -> Result<RevisionPrecondition, Problem> {
    let text = whole(headers, &IF_MATCH);
    if text.trim() == "*" {
        return Ok(RevisionPrecondition::Any);
    }
    let Some(tags) = listed(&text) else {
        let shown: String = text.chars().take(60).collect();
        let problem = format!("is {shown:?}; expected a quoted ETag, a list of ETags, or *");
        return Err(Refusal::invalid("If-Match", problem).into());
    };
    let revision = |(is_weak, inner): &Listed<'_>| {
        let digits = inner.strip_prefix('r').filter(|_| !is_weak)?;
        let is_number = digits.bytes().all(|byte| byte.is_ascii_digit());
        is_number.then(|| digits.parse().ok()).flatten()
    };
    let revisions: Vec<u64> = tags.iter().filter_map(revision).collect();
    // A tag of something else fits nothing.
    match revisions.is_empty() {
        true => Err(Problem::PreconditionFailed {
            message:
                "If-Match does not match the resource's ETag; fetch the resource again and retry"
                    .to_owned(),
        }),
        false => Ok(RevisionPrecondition::OneOf(revisions)),
    }
}

/// Whether the caller has this revision: a header that is none says nothing.
fn is_known(headers: &HeaderMap, revision: u64) -> bool {
    let text = whole(headers, &IF_NONE_MATCH);
    let known = inner(revision);
    let names_it = || listed(&text).is_some_and(|tags| tags.iter().any(|(_, tag)| *tag == known));
    text.trim() == "*" || names_it()
}

fn inner(revision: u64) -> String {
    format!("r{revision}")
}

/// A header that may come in several lines.
fn whole(headers: &HeaderMap, name: &HeaderName) -> String {
    let lines: Vec<&str> =
        headers.get_all(name).iter().map(|line| line.to_str().unwrap_or("?")).collect();
    lines.join(", ")
}

/// The tags of a list (RFC 9110 §8.8.3, §5.6.1); none if it is no list of tags, or empty.
fn listed(text: &str) -> Option<Vec<Listed<'_>>> {
    const BETWEEN: [char; 3] = [' ', '\t', ','];
    let mut tags = Vec::new();
    let mut rest = text.trim_start_matches(BETWEEN);
    while !rest.is_empty() {
        let strong = rest.strip_prefix("W/");
        let quoted = strong.unwrap_or(rest).strip_prefix('"')?;
        let (tag, after) = quoted.split_once('"')?;
        tags.push((strong.is_some(), tag));
        rest = after.trim_start_matches(BETWEEN);
        let is_apart = after.trim_start_matches([' ', '\t']).starts_with(',');
        if !rest.is_empty() && !is_apart {
            return None;
        }
    }
    (!tags.is_empty()).then_some(tags)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn headers(name: HeaderName, text: &str) -> HeaderMap {
        HeaderMap::from_iter([(name, text.parse().unwrap())])
    }

    fn allows(text: &str) -> Result<RevisionPrecondition, Problem> {
        if_match(&headers(IF_MATCH, text))
    }

    #[test]
    fn revision_round_trips_through_the_etag() {
        let these = |revisions: &[u64]| RevisionPrecondition::OneOf(revisions.to_vec());
        assert_eq!(allows(&tag(7)).unwrap(), these(&[7]));
        assert_eq!(allows("\"r0\"").unwrap(), these(&[0]), "it is a revision as others are");
        assert_eq!(allows(" * ").unwrap(), RevisionPrecondition::Any);
        assert_eq!(allows("\"r1\", W/\"r2\" ,\"x,y\",\"r3\"").unwrap(), these(&[1, 3]));
        for other in ["\"7\"", "W/\"r7\"", "\"r\"", "\"\"", "\"r99999999999999999999\""] {
            assert!(matches!(allows(other), Err(Problem::PreconditionFailed { .. })), "{other}");
        }
        for none in ["7", "\"r7", "\"r7\"\"r8\"", "\"r7\" *", ","] {
            assert!(matches!(allows(none), Err(Problem::Refused(_))), "{none}");
        }
        assert!(matches!(if_match(&HeaderMap::new()), Err(Problem::PreconditionMissing)));
        assert_eq!(if_match_is_sent(&HeaderMap::new()).unwrap(), RevisionPrecondition::Any);
    }

    #[test]
    fn lines_of_a_header_are_one_list() {
        let lines = [(IF_MATCH, "\"r1\"".parse().unwrap()), (IF_MATCH, "\"r2\"".parse().unwrap())];
        let mut headers = HeaderMap::new();
        for (name, line) in lines {
            headers.append(name, line);
        }
        assert_eq!(if_match(&headers).unwrap(), RevisionPrecondition::OneOf(vec![1, 2]));
    }

    #[test]
    fn matching_etag_is_not_modified() {
        let status =
            |text: &str| unless_known(&headers(IF_NONE_MATCH, text), 7, "it").status().as_u16();
        for known in ["\"r7\"", "W/\"r7\"", "\"r1\", \"r7\"", "*"] {
            assert_eq!(status(known), 304, "{known}");
        }
        for other in ["\"r8\"", "r7", ""] {
            assert_eq!(status(other), 200, "{other}");
        }
    }

    proptest! {
        #[test]
        fn etag_list_is_parsed(
            tags in prop::collection::vec((any::<bool>(), "[!#-~]{0,8}"), 1..6),
            between in "[ \t]{0,2},[ \t,]{0,2}",
        ) {
            let told = |(is_weak, tag): &(bool, String)| {
                format!("{}\"{tag}\"", if *is_weak { "W/" } else { "" })
            };
            let text = tags.iter().map(told).collect::<Vec<_>>().join(&between);
            let read: Vec<(bool, String)> =
                listed(&text).unwrap().iter().map(|(weak, tag)| (*weak, (*tag).to_owned())).collect();
            prop_assert_eq!(read, tags);
        }

        #[test]
        fn etag_parsing_never_panics(text in "[ -~\t]{0,60}", revision: u64) {
            let _read_or_refused = allows(&text).is_ok();
            let _known_or_not = is_known(&headers(IF_NONE_MATCH, &text), revision);
        }
    }
}
