//! What viewers ask an edge for.

use std::ops::Range;

use bytes::BytesMut;
use http::{HeaderMap, HeaderValue, Version, header};
use wcdn_node::edge::{
    http1::request::{Heads, Refusal, Request},
    media::{self as media_types, SNIFFED},
    path::{self as paths, Target},
    range::{self as ranges, Resolved},
    validator::{self, Match},
};

use wcdn_node::site::{PathResolution, RuleSources, Rules, Severity, Step, merge};

use crate::cut;

/// What a viewer sends by HTTP/1.1: however the network cuts it, the same requests are taken from it and
/// the same is refused, and each request that is written down again asks for the same.
///
/// # Panics
/// If a promise is broken.
pub fn heads(data: &[u8]) {
    let (requests, refusal) = taken(data, data.len().max(1));
    let (bytewise, refusal_bytewise) = taken(data, 1);
    assert_eq!(refusal, refusal_bytewise);
    let said =
        |requests: &[Request]| requests.iter().map(|it| format!("{it:?}")).collect::<Vec<_>>();
    assert_eq!(said(&requests), said(&bytewise));
    for request in &requests {
        let (again, refusal) = taken(&written(request), usize::MAX);
        assert_eq!((said(&again), refusal), (said(std::slice::from_ref(request)), None));
    }
}

fn taken(data: &[u8], at_once: usize) -> (Vec<Request>, Option<Refusal>) {
    let (mut heads, mut bytes, mut requests) =
        (Heads::new(2 << 10, 16), BytesMut::new(), Vec::new());
    for piece in data.chunks(at_once) {
        bytes.extend_from_slice(piece);
        loop {
            match heads.take(&mut bytes) {
                Ok(Some(request)) => requests.push(request),
                Ok(None) => break,
                Err(refusal) => return (requests, Some(refusal)),
            }
        }
    }
    (requests, None)
}

fn written(request: &Request) -> Vec<u8> {
    let head = &request.head;
    let version = if head.version == Version::HTTP_10 { "1.0" } else { "1.1" };
    let mut text = format!("{} {} HTTP/{version}\r\n", head.method, head.uri).into_bytes();
    for (name, value) in &head.headers {
        text.extend([name.as_str().as_bytes(), b":", value.as_bytes(), b"\r\n"].concat());
    }
    text.extend(b"\r\n");
    text
}

/// A path and a query: a path that asks for something is one of those that ask for it.
///
/// # Panics
/// If a promise is broken.
pub fn path(data: &[u8]) {
    let Ok(text) = std::str::from_utf8(data) else { return };
    let (path, query) = text.split_once('?').unwrap_or((text, ""));
    if let Ok(target) = paths::parse(path) {
        for written in forms(&target) {
            assert_eq!(paths::parse(&written).as_ref(), Ok(&target), "{written}");
        }
    }
    if let Ok(Range { start, end }) = paths::byte_range_query(query) {
        assert!(start <= end);
        let written = format!("start={start}&length={}", end - start);
        assert_eq!(paths::byte_range_query(&written), Ok(start..end));
    }
}

/// The paths of both families that ask for the same.
fn forms(target: &Target) -> Vec<String> {
    match target {
        Target::Blob(id) => vec![format!("/cdn/{id}"), format!("/v1/blobs/{id}")],
        Target::ByteRange(id) => vec![format!("/v1/blobs/{id}/byte-range")],
        Target::Object(id) => vec![format!("/v1/blobs/by-object-id/{id}")],
        Target::Patch(id) => {
            vec![format!("/cdn/{id}"), format!("/v1/blobs/by-quilt-patch-id/{id}")]
        }
        Target::QuiltFile { quilt, identifier } => {
            let name: String = identifier.bytes().map(|byte| format!("%{byte:02X}")).collect();
            vec![format!("/cdn/{quilt}/{name}"), format!("/v1/blobs/by-quilt-id/{quilt}/{name}")]
        }
        Target::QuiltPatches(id) => vec![format!("/v1/quilts/{id}/patches")],
        // What is behind it is read later.
        Target::Named | Target::Ipfs => Vec::new(),
        Target::Status => vec!["/status".to_owned()],
    }
}

/// The length of a body, then a head with `Range`: what is sent lies within the body, no byte twice, and
/// never more bytes than the body has.
///
/// # Panics
/// If a promise is broken.
pub fn range(data: &[u8]) {
    let Some((length, rest)) = cut::first_text(data) else { return };
    let Ok(length) = length.trim().parse() else { return };
    let (headers, _) = cut::head(rest);
    let resolved = ranges::of(&headers).resolve(length);
    let parts = match &resolved {
        Resolved::Whole => return,
        Resolved::Unsatisfiable => {
            let told = ranges::unsatisfied(length);
            assert_eq!(told.as_bytes(), format!("bytes */{length}").as_bytes());
            return;
        }
        Resolved::Single(one) => vec![one.clone()],
        Resolved::Multi(many) => many.clone(),
    };
    for part in &parts {
        assert!(part.start < part.end && part.end <= length, "{part:?} of {length}");
        let told = ranges::content_range(part, length);
        let heard = told.to_str().ok().and_then(wcdn_walrus::content_range);
        assert_eq!(heard, Some((part.clone(), length)), "an edge may read from an edge");
    }
    if parts.len() > 1 {
        let asked: u64 = parts.iter().map(|part| part.end - part.start).sum();
        assert!(asked < length, "many parts are less than the whole");
        assert!(are_apart(parts.clone()), "no byte is sent twice");
    }
    let specs: Vec<String> =
        parts.iter().map(|part| format!("{}-{}", part.start, part.end - 1)).collect();
    let again = HeaderValue::try_from(format!("bytes={}", specs.join(", ")));
    let again = HeaderMap::from_iter([(header::RANGE, again.expect("digits are visible ASCII"))]);
    assert_eq!(ranges::of(&again).resolve(length), resolved);
}

fn are_apart(mut parts: Vec<Range<u64>>) -> bool {
    parts.sort_by_key(|part| part.start);
    parts.windows(2).all(|pair| pair[0].end < pair[1].start)
}

/// An id, then a head with conditions: strong comparison is no laxer than weak comparison, and who lists
/// a validator has it.
///
/// # Panics
/// If a promise is broken.
pub fn validators(data: &[u8]) {
    let Some((id, rest)) = cut::first_text(data) else { return };
    if id.is_empty() || !id.bytes().all(|byte| byte.is_ascii_alphanumeric()) {
        return;
    }
    let etag = validator::etag(&id);
    let other = validator::etag(&format_args!("{id}.other"));
    let (headers, _) = cut::head(rest);
    assert_ne!(validator::if_none_match(&headers, None), Match::Listed);
    let if_match = headers.get_all(header::IF_MATCH).iter().cloned();
    let weak: HeaderMap = if_match.map(|value| (header::IF_NONE_MATCH, value)).collect();
    if headers.contains_key(header::IF_MATCH) && validator::if_match_holds(&headers, Some(&etag)) {
        assert_ne!(validator::if_none_match(&weak, Some(&etag)), Match::No);
    }
    if let Some(one) = headers.get(header::IF_RANGE)
        && validator::if_range_holds(&headers, Some(&etag))
    {
        assert!(!validator::if_range_holds(&headers, Some(&other)), "other bytes are not resumed");
        let strong = HeaderMap::from_iter([(header::IF_MATCH, one.clone())]);
        assert!(validator::if_match_holds(&strong, Some(&etag)));
    }
    let mut listed = headers;
    listed.append(header::IF_NONE_MATCH, etag.clone());
    assert_ne!(validator::if_none_match(&listed, Some(&etag)), Match::No);
}

/// A declared type, then the beginning of a body: what comes out is one media type, which declared comes
/// out again, and no more than the beginning decides.
///
/// # Panics
/// If a promise is broken.
pub fn media(data: &[u8]) {
    let (declared, beginning) = cut::first_line(data);
    let declared = std::str::from_utf8(declared).ok().filter(|text| !text.is_empty());
    let found = media_types::sniff(beginning, declared);
    assert!(!found.as_str().contains([',', '\r', '\n']), "{}", found.as_str());
    assert_eq!(found.header_value().as_bytes(), found.as_str().as_bytes());
    assert_eq!(media_types::sniff(&[], Some(found.as_str())), found);
    let cut_off = &beginning[..beginning.len().min(SNIFFED)];
    assert_eq!(media_types::sniff(cut_off, declared), found);
    let is_script = beginning.trim_ascii_start().starts_with(b"<script>");
    assert!(found.is_active() || !is_script || declared.is_some(), "{found:?}");
}

/// A path with its query, then a file that is taken for `_redirects` and for `_headers`: whichever file a site has, the
/// search for it ends soon, and leads to a path of the site or to the web.
///
/// # Panics
/// If a promise is broken.
pub fn site(data: &[u8]) {
    let Some((asked, file)) = cut::first_text(data) else { return };
    let (path, query) = match asked.split_once('?') {
        Some((path, query)) => (path, Some(query)),
        None => (asked, None),
    };
    check_merged_rules(file);
    let rules = Rules::parse(file, file);
    assert!(!rules.headers(path).contains_key(header::SET_COOKIE));
    let names = PathResolution::new(&rules, path, query).names();
    assert!(names.len() <= 14, "one question answers all");
    for there in 0..=names.len() {
        let mut search = PathResolution::new(&rules, path, query);
        for name in names.iter().take(there + 1) {
            assert_eq!(search.next(false), Step::Look(name.clone()));
        }
        match search.next(there < names.len()) {
            Step::Look(name) => panic!("{name} is one too many"),
            Step::Redirect { to, .. } => {
                let is_here = to.starts_with('/') && !to.starts_with("//");
                assert!(is_here || to.starts_with("https://") || to.starts_with("http://"), "{to}");
                assert!(to.bytes().all(|byte| (b'!'..=b'~').contains(&byte)), "{to:?}");
            }
            Step::Serve(_) | Step::Nothing => {}
        }
    }
}

/// Reads a file in each format of rules. Unless it stops a deploy, the stored rules must be valid and supported.
fn check_merged_rules(file: &[u8]) {
    let files = ["index.html", "a.html"].into();
    let is_valid = |sources: RuleSources<'_>, allowed: &[Severity]| {
        let merged = merge(sources, &files, &[]);
        merged.problems.iter().all(|it| allowed.contains(&it.severity)).then_some(merged)
    };
    let configs = ["netlify.toml", "vercel.json", "ws-resources.json"].map(|name| (name, file));
    let empty = RuleSources::default();
    let own = [RuleSources { redirects: file, ..empty }, RuleSources { headers: file, ..empty }];
    let converted = configs.chunks(1).map(|configs| RuleSources { configs, ..empty });
    for sources in own.into_iter().chain(converted) {
        if let Some(merged) = is_valid(sources, &[Severity::Warning, Severity::Unsupported]) {
            let stored =
                RuleSources { redirects: &merged.redirects, headers: &merged.headers, ..empty };
            assert!(is_valid(stored, &[Severity::Warning]).is_some(), "{merged:?}");
        }
    }
}
