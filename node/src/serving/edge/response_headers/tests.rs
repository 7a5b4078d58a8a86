use std::time::Duration;

use wcdn_types::Position;

use super::*;
use crate::{
    content::{
        media_type::{self, MediaType},
        owner_headers::OwnerHeaders,
    },
    entry::{Record, budget::Budget, cost},
};

fn response_headers() -> ResponseHeaders {
    ResponseHeaders::new(&"eu-west-1".parse().unwrap(), &Cors::Everybody)
}

/// What a head says, by its lines.
fn said(lines: &[u8]) -> HeaderMap {
    let text = std::str::from_utf8(lines).unwrap();
    let field = |line: &str| {
        let (name, value) = line.split_once(": ").unwrap();
        (name.parse::<HeaderName>().unwrap(), value.parse::<HeaderValue>().unwrap())
    };
    text.split_terminator("\r\n").map(field).collect()
}

#[test]
fn prebuilt_hit_headers_match_the_general_path() {
    let response_headers = response_headers();
    let svg = media_type::sniff(b"", Some("image/svg+xml"));
    let kinds = [MediaType::OCTET_STREAM, svg.clone(), svg];
    for (level, media) in Level::ALL.into_iter().zip(kinds) {
        for log in [LogFreshness::Confirmed, LogFreshness::Unconfirmed] {
            let about = About::Entry(entry(level, media.clone()));
            let facts = Facts::of_id(about, CacheResult::Hit(level), Source::Memory);
            let mut built = response_headers.fields(&facts, log);
            Cors::Everybody.allow_everybody(&mut built);
            let (Some(mut hit), beyond) = response_headers.head(facts, log) else {
                panic!("it is a hit")
            };
            if log == LogFreshness::Confirmed {
                hit.is_embeddable = true;
                built.insert(RESOURCE_POLICY, HeaderValue::from_static(CROSS_ORIGIN));
            }
            assert!(beyond.is_empty());
            let mut fields = response_headers.fields_of(&hit);
            let places =
                [SERVER_TIMING, X_REQUEST_ID, CONTENT_LENGTH].map(|name| fields.remove(name));
            assert_eq!(places, [(); 3].map(|()| Some(HeaderValue::from_static(""))));
            let mut lines = Vec::new();
            response_headers.write(&hit, SystemTime::now(), &mut lines);
            assert_eq!((&fields, said(&lines)), (&built, built.clone()));
        }
    }
}

/// An entry that has lain here for an hour, of a quilt if it is active.
fn entry(level: Level, media: MediaType) -> Arc<Entry> {
    let identifier = media.is_active().then(|| HeaderValue::from_static("name"));
    let owner_headers = OwnerHeaders::from_attributes([("Content-Encoding", "br")].into_iter())
        .with_identifier(identifier);
    let record = Record {
        length: 0,
        total: 0,
        media,
        level,
        digest: blake3::hash(&[]),
        token: Position::ORIGIN,
        inserted: SystemTime::now() - Duration::from_secs(3_600),
    };
    let held = Budget::new(1 << 20).reserve(cost(0)).unwrap();
    Arc::new(
        Entry::new(record, HeaderValue::from_static("\"x\""), vec![], held).with(owner_headers),
    )
}

#[test]
fn cache_status_has_the_node_result_and_verification_level() {
    let response_headers = response_headers();
    let status = |result| {
        let value = response_headers.cache_status(result, LogFreshness::Confirmed);
        value.to_str().unwrap().to_owned()
    };
    assert_eq!(status(CacheResult::Hit(Level::Full)), "\"eu-west-1\"; hit; detail=full");
    assert_eq!(
        status(CacheResult::Miss(Level::Origin)),
        "\"eu-west-1\"; fwd=miss; fwd-status=200; stored; detail=origin"
    );
    assert_eq!(
        status(CacheResult::Collapsed(Level::Attested)),
        "\"eu-west-1\"; fwd=miss; collapsed; detail=attested"
    );
    assert_eq!(
        status(CacheResult::Asked(Level::Full)),
        "\"eu-west-1\"; fwd=miss; fwd-status=200; detail=full"
    );
    let hit = CacheResult::Hit(Level::Full);
    let unconfirmed = response_headers.cache_status(hit, LogFreshness::Unconfirmed);
    assert_eq!(unconfirmed, "\"eu-west-1\"; hit; detail=full; unconfirmed");
}
