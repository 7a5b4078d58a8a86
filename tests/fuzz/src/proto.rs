//! The words that programs share.

use std::{
    fmt::{Debug, Display},
    str::FromStr,
};

use wcdn_gossip::frame::IssuerKey;
use wcdn_proto::{
    BlobId, ByteSize, ContentId, Events, KeyId, NodeId, ObjectId, OriginName, QuiltPatchId, Region,
    Scopes, Span, WalrusRef,
    audit::{AuditChain, AuditEntry, AuditHash, AuditLine},
    link::{Link, LinkToken},
};

/// A text is an id, a name, a size, a span or scopes, and printed reads as the same, or it is none.
///
/// # Panics
/// If a promise is broken.
pub fn ids(data: &[u8]) {
    if let Ok(id) = ContentId::try_from(data) {
        assert_eq!(id.to_vec(), data, "an id has one form in bytes");
        assert_eq!(id.to_string().parse(), Ok(id));
    }
    let Ok(text) = std::str::from_utf8(data) else { return };
    only_form::<BlobId>(text);
    only_form::<QuiltPatchId>(text);
    only_form::<ContentId>(text);
    only_form::<KeyId>(text);
    only_form::<Region>(text);
    only_form::<NodeId>(text);
    only_form::<OriginName>(text);
    only_form::<AuditHash>(text);
    only_form::<Link>(text);
    only_form::<LinkToken>(text);
    some_form::<ObjectId>(text);
    some_form::<WalrusRef>(text);
    some_form::<IssuerKey>(text);
    some_form::<ByteSize>(text);
    some_form::<Span>(text);
    some_form::<Scopes>(text);
}

/// Parses, and prints as it was written: equal ones have equal texts.
fn only_form<T: FromStr + Display>(text: &str) {
    if let Ok(value) = text.parse::<T>() {
        assert_eq!(value.to_string(), text, "there is one text for each");
    }
}

/// Parses, and printed parses as the same.
fn some_form<T: FromStr<Err: Debug> + Display + Debug + PartialEq>(text: &str) {
    if let Ok(value) = text.parse::<T>() {
        let again = value.to_string().parse::<T>().expect("what was printed is read");
        assert_eq!(again, value);
    }
}

/// A body of a frame is events, which written anew are read as the same, or it is none.
///
/// # Panics
/// If a promise is broken.
pub fn events(data: &[u8]) {
    let Ok(events) = Events::decode(data) else { return };
    assert_eq!(events.iter().count(), events.changes.len());
    assert_eq!(events.iter().last().map(|(at, _)| at), Some(events.last()));
    for change in &events.changes {
        assert!(change.ids().iter().all(|id| id.parse::<ContentId>().is_ok()), "{change:?}");
    }
    let again = Events::decode(&events.encode()).expect("what was written is read");
    assert_eq!(again, events);
}

/// A line of an exported audit log is an entry or a head, which written anew is the same, and a chain
/// goes on with it or says where it is broken.
///
/// # Panics
/// If a promise is broken.
pub fn audit(data: &[u8]) {
    let Ok(text) = std::str::from_utf8(data) else { return };
    let mut chain = AuditChain::default();
    for line in text.lines() {
        let Ok(parsed) = AuditLine::parse(line) else { continue };
        let written = serde_json::to_string(&parsed).expect("a line is JSON");
        let again = AuditLine::parse(&written).expect("what was written is read");
        match (parsed, again) {
            (AuditLine::Head { head }, AuditLine::Head { head: again }) => {
                assert_eq!(head, again);
                let reached = chain.reaches(&head).is_ok();
                assert!(!reached || chain.last() == head.seq, "a head is reached by its entry");
            }
            (AuditLine::Entry(entry), AuditLine::Entry(again)) => {
                assert_eq!(entry.digest(), again.digest(), "an entry has one hash");
                follows(&mut chain, entry);
            }
            (parsed, again) => panic!("{parsed:?} was read as {again:?}"),
        }
    }
}

/// The entry as it is, and as it would be if its writer had not lied: a fuzzer finds no hashes.
fn follows(chain: &mut AuditChain, entry: AuditEntry) {
    let honest = AuditEntry { hash: entry.digest(), ..entry };
    let before = chain.clone();
    match chain.follow(&honest) {
        Ok(()) => assert_eq!(chain.last(), honest.seq),
        Err(_broken) => assert_eq!(*chain, before, "what is broken changes nothing"),
    }
    let lie = AuditEntry { count: honest.count ^ 1, ..honest };
    assert!(chain.clone().follow(&lie).is_err(), "what was changed does not follow");
}
