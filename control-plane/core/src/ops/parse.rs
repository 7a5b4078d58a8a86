//! What requests say, as domain types; whatever is wrong with one is told at once.

pub mod entries;
mod files;

use std::{collections::BTreeSet, time::Duration};

use wcdn_proto::{
    BlobId, ContentId, InvalidLine, InvalidName, OriginName, Position, Region, RemovalTarget,
    pb::{admin::v1 as admin, edge::v1 as edge},
};
use wcdn_store::{
    fleet::model::NodeRegistration,
    keys::model::{is_legible, unfit_name},
};
use wcdn_tusky::Dialect;
use wcdn_walrus::BaseUrl;

pub use self::files::{
    check_tag_count, content_filter, epochs, file_name, metadata, portable_path, replaced_metadata,
    replaced_tags, search_terms, selector, tags,
};
use crate::refusal::{Refusal, Violation};

/// Ids of one purge.
const MAX_PURGED: usize = 100_000;

/// Ids of one block.
pub(crate) const MAX_BLOCKED: usize = 10_000;

/// Ids of one pin, or watched at once.
const MAX_PINNED: usize = 10_000;

/// Regions of one preload.
const MAX_REGIONS: usize = 100;

/// Origins of a pool.
const MAX_ORIGINS: usize = 1_000;

/// The weight of an origin among others.
const MAX_WEIGHT: u32 = 1_000;

/// Characters of what is said of an origin.
const MAX_WORDS: usize = 200;

/// Characters of a reason, a version, a URL.
const MAX_TEXT: usize = 500;

/// Characters of a name.
const MAX_NAME: usize = 100;

/// Characters of a token.
const MAX_TOKEN: usize = 128;

/// The longest lease of a node, as nodes limit it.
const MAX_LEASE: Duration = Duration::from_secs(5 * 60);

/// Violations that are told of one request.
const MAX_TOLD: usize = 100;

#[derive(Default)]
struct Problems(Vec<Violation>);

impl Problems {
    fn push(&mut self, field: impl Into<String>, problem: impl Into<String>) {
        if self.0.len() < MAX_TOLD {
            self.0.push(Violation { field: field.into(), problem: problem.into() });
        }
    }

    fn none(self) -> Result<(), Refusal> {
        match self.0.is_empty() {
            true => Ok(()),
            false => Err(Refusal::Invalid { violations: self.0 }),
        }
    }
}

/// What a purge removes; `None` for everything.
pub fn purge(request: &admin::PurgeRequest) -> Result<Option<Vec<RemovalTarget>>, Refusal> {
    match (request.all, request.ids.is_empty()) {
        (true, true) => Ok(None),
        (true, false) => Err(Refusal::invalid("all", "cannot be combined with ids")),
        (false, _) => {
            let named = several(&request.ids, MAX_PURGED, RemovalTarget::named)?;
            Ok(Some(named.into_iter().collect()))
        }
    }
}

/// Blobs to keep ready, or no longer to.
pub fn pinned(ids: &[String]) -> Result<Vec<BlobId>, Refusal> {
    let blobs = several(ids, MAX_PINNED, ContentId::named)?;
    // Each once, in order. Patches of one quilt are one blob.
    let blobs: BTreeSet<BlobId> = blobs.iter().map(ContentId::blob).collect();
    Ok(blobs.into_iter().collect())
}

/// Regions; none stands for all.
pub fn regions(names: &[String]) -> Result<Vec<Region>, Refusal> {
    if names.len() > MAX_REGIONS {
        let problem = format!("has {} entries; the maximum is {MAX_REGIONS}", names.len());
        return Err(Refusal::invalid("regions", problem));
    }
    let region = |(n, name): (usize, &String)| {
        let wrong = |error: InvalidName| {
            Refusal::invalid(format!("regions[{n}]"), format!("is invalid: {error}"))
        };
        name.parse().map_err(wrong)
    };
    names.iter().enumerate().map(region).collect()
}

/// Ids and CIDs to withhold, or no longer to.
pub fn blocked(ids: &[String]) -> Result<Vec<RemovalTarget>, Refusal> {
    Ok(several(ids, MAX_BLOCKED, RemovalTarget::named)?.into_iter().collect())
}

/// One id or CID.
pub fn content(field: &str, text: &str) -> Result<RemovalTarget, Refusal> {
    RemovalTarget::named(text).map_err(|error| Refusal::invalid(field, unreadable(text, &error)))
}

/// Each once, in order: so the same ids are the same request.
fn several<T: Ord>(
    ids: &[String],
    most: usize,
    named: impl Fn(&str) -> Result<T, InvalidLine>,
) -> Result<BTreeSet<T>, Refusal> {
    if ids.is_empty() {
        return Err(Refusal::invalid("ids", "is empty; specify at least one ID"));
    }
    if ids.len() > most {
        let problem = format!("has {} entries; the maximum is {most}", ids.len());
        return Err(Refusal::invalid("ids", problem));
    }
    let (mut contents, mut problems) = (BTreeSet::new(), Problems::default());
    for (n, text) in ids.iter().enumerate() {
        match named(text) {
            Ok(content) => {
                contents.insert(content);
            }
            Err(error) => problems.push(format!("ids[{n}]"), unreadable(text, &error)),
        }
    }
    problems.none().map(|()| contents)
}

fn unreadable(text: &str, error: &dyn std::error::Error) -> String {
    let shown: String = text.chars().take(80).collect();
    format!("is {shown:?}: {error}")
}

/// A token of the caller; none if it is empty.
pub fn token(text: String) -> Result<Option<String>, Refusal> {
    let field = "idempotency_token";
    if text.len() > MAX_TOKEN {
        let problem = format!("has {} bytes; the maximum is {MAX_TOKEN}", text.len());
        return Err(Refusal::invalid(field, problem));
    }
    if text.contains('\0') {
        return Err(Refusal::invalid(field, "contains a NUL character"));
    }
    Ok(Some(text).filter(|text| !text.is_empty()))
}

/// Validates the name of a tenant, a key or a hook.
pub fn name(text: String) -> Result<String, Refusal> {
    name_in("name", text)
}

/// Validates such a name in the request field `field`.
pub(crate) fn name_in(field: &str, text: String) -> Result<String, Refusal> {
    // URL normalization removes these segments even when they are encoded, so no REST path could address them.
    if text == "." || text == ".." {
        let problem = format!("is {text:?}, which cannot be part of a URL; choose another name");
        return Err(Refusal::invalid(field, problem));
    }
    if is_legible(&text) {
        return Ok(text);
    }
    let shown: String = text.chars().take(MAX_NAME).collect();
    let problem = format!(
        "is {shown:?}; use 1 to {MAX_NAME} printable characters, and do not mix scripts (such as Latin and \
         Cyrillic) within a word"
    );
    Err(Refusal::invalid(field, problem))
}

/// The name of a key.
pub(crate) fn key_name(text: String) -> Result<String, Refusal> {
    let name = name(text)?;
    match unfit_name(&name) {
        Some(problem) => Err(Refusal::invalid("name", format!("is {name:?}, which {problem}"))),
        None => Ok(name),
    }
}

/// A text for people.
pub fn text(field: &str, text: String) -> Result<String, Refusal> {
    if text.chars().count() > MAX_TEXT {
        let problem = format!("has {} characters; the maximum is {MAX_TEXT}", text.chars().count());
        return Err(Refusal::invalid(field, problem));
    }
    if text.contains(|c: char| c.is_control()) {
        return Err(Refusal::invalid(field, "must be a single line without control characters"));
    }
    Ok(text)
}

/// An origin pool to set.
pub fn pool(pool: Option<edge::OriginPool>) -> Result<edge::OriginPool, Refusal> {
    let pool = pool.ok_or_else(|| Refusal::invalid("pool", "is missing"))?;
    let mut problems = Problems::default();
    if pool.origins.is_empty() {
        let problem = format!("has 0 entries; expected 1 to {MAX_ORIGINS}");
        problems.push("pool.origins", problem);
    } else if pool.origins.iter().all(|origin| origin.ejected) {
        problems.push("pool.origins", "are all ejected; keep at least one origin in service");
    }
    origins(&mut problems, "pool.origins", &pool.origins);
    origins(&mut problems, "pool.publishers", &pool.publishers);
    problems.none().map(|()| pool)
}

fn origins(problems: &mut Problems, list: &str, origins: &[edge::Origin]) {
    if origins.len() > MAX_ORIGINS {
        let problem = format!("has {} entries; expected 1 to {MAX_ORIGINS}", origins.len());
        problems.push(list, problem);
    }
    let mut names = BTreeSet::new();
    for (n, origin) in origins.iter().enumerate().take(MAX_ORIGINS) {
        let field = |name| format!("{list}[{n}].{name}");
        if let Err(error) = origin.name.parse::<OriginName>() {
            problems.push(field("name"), format!("is invalid: {error}"));
        }
        if !names.insert(origin.name.as_str()) {
            problems.push(field("name"), format!("is {:?}, which is a duplicate", origin.name));
        }
        match origin.url.parse::<BaseUrl>() {
            Ok(url) if url.is_of_blobs() => {
                problems.push(field("url"), "must not include /v1/blobs, which edges append");
            }
            Ok(_) => {}
            Err(error) => problems.push(field("url"), format!("is invalid: {error}")),
        }
        if !origin.dialect.is_empty() {
            match origin.dialect.parse::<Dialect>() {
                Ok(_) if list == "pool.origins" => {
                    problems.push(field("dialect"), "only applies to publishers");
                }
                Ok(_) => {}
                Err(error) => problems.push(field("dialect"), format!("is invalid: {error}")),
            }
        }
        if !origin.cdn.is_empty()
            && let Err(error) = origin.cdn.parse::<BaseUrl>()
        {
            problems.push(field("cdn"), format!("is invalid: {error}"));
        }
        if origin.weight > MAX_WEIGHT {
            let problem = format!("is {}; the maximum is {MAX_WEIGHT}", origin.weight);
            problems.push(field("weight"), problem);
        }
        for (name, words) in [("reason", &origin.reason), ("operator", &origin.operator)] {
            if words.chars().count() > MAX_WORDS || words.contains(char::is_control) {
                let problem = format!("must be one line of at most {MAX_WORDS} characters");
                problems.push(field(name), problem);
            }
        }
    }
}

/// A node, and how far it has applied the log.
pub fn register(register: edge::Register) -> Result<(NodeRegistration, Position), Refusal> {
    let lease = Duration::from_millis(register.lease_ms);
    let mut problems = Problems::default();
    let node = register.node.parse();
    let region = register.region.parse();
    if let Err(error) = &node {
        problems.push("register.node", format!("is invalid: {error}"));
    }
    if let Err(error) = &region {
        problems.push("register.region", format!("is invalid: {error}"));
    }
    if lease > MAX_LEASE {
        // Receipts wait for so long.
        let problem = format!("is {}; the maximum is {}", register.lease_ms, MAX_LEASE.as_millis());
        problems.push("register.lease_ms", problem);
    }
    let applied = Position::from(register.applied);
    let (version, edge_url) = (
        text("register.version", register.version)?,
        text("register.edge_url", register.edge_url)?,
    );
    problems.none()?;
    let who = NodeRegistration {
        node: node.expect("a wrong one is a problem"),
        region: region.expect("a wrong one is a problem"),
        incarnation: register.incarnation,
        version,
        edge_url,
        strict: register.strict,
        lease,
        checks_signers: register.checks_signers,
    };
    Ok((who, applied))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn id(n: u8) -> String {
        BlobId::from_bytes([n; 32]).to_string()
    }

    #[test]
    fn every_invalid_id_is_reported_with_its_index_and_value() {
        let ids = vec![id(1), "nope".to_owned(), id(2), "no:pe".to_owned()];
        let request = admin::PurgeRequest { ids, ..Default::default() };
        let Err(Refusal::Invalid { violations }) = purge(&request) else { panic!("accepted") };
        let fields: Vec<_> = violations.iter().map(|it| it.field.as_str()).collect();
        assert_eq!(fields, ["ids[1]", "ids[3]"]);
        assert!(violations[0].problem.starts_with("is \"nope\": "), "{violations:?}");
    }

    #[test]
    fn the_same_ids_in_another_order_are_the_same_purge() {
        let some = |ids| purge(&admin::PurgeRequest { ids, ..Default::default() }).unwrap();
        assert_eq!(some(vec![id(2), id(1), id(2)]), some(vec![id(1), id(2)]));
    }

    #[test]
    fn a_purge_names_ids_or_everything() {
        let both = admin::PurgeRequest { ids: vec![id(1)], all: true, ..Default::default() };
        assert!(purge(&both).is_err());
        assert!(purge(&admin::PurgeRequest::default()).is_err());
        let all = admin::PurgeRequest { all: true, ..Default::default() };
        assert_eq!(purge(&all).unwrap(), None);
    }

    #[test]
    fn ipfs_content_can_be_purged_and_blocked_but_not_pinned() {
        let cid = "bafybeie6kgqpk4q4vlixjedvpcp5jr7bzfhhe6ni3m2y75kkmpvjd563pu";
        let old = "ipfs://QmYzfKSE55XCjD1MW128RfciAf2DViABhEiXfgVFMabSjN";
        let ids = vec![cid.to_owned(), old.to_owned()];
        let named = RemovalTarget::Ipfs(cid.parse().unwrap());
        assert_eq!(blocked(&ids).unwrap(), std::slice::from_ref(&named));
        let request = admin::PurgeRequest { ids: ids.clone(), ..Default::default() };
        assert_eq!(purge(&request).unwrap(), Some(vec![named]));
        let Err(Refusal::Invalid { violations }) = pinned(&ids) else { panic!("accepted") };
        assert!(violations[1].problem.contains("upload the file"), "{violations:?}");
        let below = blocked(&[format!("/ipfs/{cid}/a.txt")]);
        let Err(Refusal::Invalid { violations }) = below else { panic!("accepted") };
        assert!(violations[0].problem.contains("X-Ipfs-Roots"), "{violations:?}");
    }

    #[test]
    fn pool_requires_unique_names_and_valid_urls() {
        let origin = |name: &str, url: &str| edge::Origin {
            name: name.to_owned(),
            url: url.to_owned(),
            ..edge::Origin::default()
        };
        let wrong = edge::OriginPool {
            origins: vec![
                origin("a", "http://a"),
                origin("a", "ftp://b"),
                origin("B", "http://c"),
                origin("d", "http://d/v1/blobs/"),
            ],
            ..edge::OriginPool::default()
        };
        let Err(Refusal::Invalid { violations }) = pool(Some(wrong)) else { panic!("accepted") };
        let fields: Vec<_> = violations.iter().map(|it| it.field.as_str()).collect();
        let (name, url) =
            (|n| format!("pool.origins[{n}].name"), |n| format!("pool.origins[{n}].url"));
        assert_eq!(fields, [name(1), url(1), name(2), url(3)]);
        assert!(pool(Some(edge::OriginPool::default())).is_err());
    }

    #[test]
    fn pool_needs_an_active_origin_and_valid_weights_and_reasons() {
        let origin = |weight, ejected, reason: &str| edge::Origin {
            name: "a".to_owned(),
            url: "http://a".to_owned(),
            weight,
            ejected,
            reason: reason.to_owned(),
            ..edge::Origin::default()
        };
        let told = |origin: edge::Origin| {
            let publishers = vec![origin.clone()];
            let wrong = edge::OriginPool { revision: 0, origins: vec![origin], publishers };
            let Err(Refusal::Invalid { violations }) = pool(Some(wrong)) else { return vec![] };
            violations.into_iter().map(|it| it.field).collect::<Vec<_>>()
        };
        assert_eq!(told(origin(0, false, "")), Vec::<String>::new());
        assert_eq!(told(origin(0, true, "")), ["pool.origins"]);
        let both = ["pool.origins[0].weight", "pool.publishers[0].weight"];
        assert_eq!(told(origin(1_001, false, "")), both);
        let both = ["pool.origins[0].reason", "pool.publishers[0].reason"];
        assert_eq!(told(origin(0, false, "two\nlines")), both);
    }
}
