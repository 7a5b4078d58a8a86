use wcdn_types::link::LinkRefused;

use super::*;
use crate::edge::authorize::vault::AccessDenied;

#[test]
fn the_error_reference_lists_every_code_with_its_status() {
    let reference = include_str!("../../../../../docs/reference/errors.md");
    for code in Code::ALL {
        let row = format!("| `{}` | {} |", code.as_str(), code.status().as_u16());
        assert!(reference.contains(&row), "docs/reference/errors.md lacks {row}");
    }
}

#[test]
fn each_family_gets_the_shape_its_clients_parse() {
    let error = ServeError::from(UnavailableReason::NotFound);
    let parse = |family| -> serde_json::Value {
        serde_json::from_slice(&error.body(family, "r-1")).unwrap()
    };
    let own_content = parse(Family::Cdn);
    assert_eq!(own_content["error"]["code"], "BLOB_NOT_FOUND");
    assert_eq!(own_content["error"]["requestId"], "r-1");
    let theirs = parse(Family::Aggregator);
    assert_eq!(theirs["error"]["code"], 404);
    assert_eq!(theirs["error"]["status"], "NOT_FOUND");
    assert_eq!(theirs["error"]["details"][0]["reason"], "BLOB_NOT_FOUND");
    assert_eq!(theirs["error"]["details"][0]["metadata"]["requestId"], "r-1");
}

#[test]
fn busy_answers_say_when_to_come_back() {
    let shed = ServeError::from(&FillError::Abandoned);
    assert_eq!(shed.retry_after().unwrap(), "1");
    assert_eq!(ServeError::from(UnavailableReason::Blocked).retry_after(), None);
}

#[test]
fn access_denied_error_includes_a_remedy() {
    let told = |refused| {
        let error = ServeError::from(refused);
        (error.code().status().as_u16(), error.body(Family::Cdn, "r-1"))
    };
    for (refused, status, words) in [
        (AccessDenied::NoKey, 401, "x-api-key"),
        (AccessDenied::NoLink, 403, "requires a signed URL"),
        (AccessDenied::Key, 403, "does not have read access"),
        (
            AccessDenied::Link(LinkRefused::Ended),
            403,
            "the signed URL has expired; request a new one",
        ),
        (
            AccessDenied::Expired(jiff::Timestamp::UNIX_EPOCH),
            403,
            "expired at 1970-01-01T00:00:00Z",
        ),
        (AccessDenied::Link(LinkRefused::Network), 403, "not valid from your IP address"),
    ] {
        let (code, body) = told(refused);
        let body = std::str::from_utf8(&body).unwrap().to_owned();
        assert!(code == status && body.contains(words), "{status}: {body}");
    }
}
