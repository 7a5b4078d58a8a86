use aws_lc_rs::signature::{Ed25519KeyPair, KeyPair as _};
use proptest::prelude::*;
use wcdn_proto::audit::AuditEntry;

use super::*;

fn hex(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect()
}

fn log(count: u64) -> String {
    let mut previous = AuditHash::default();
    let mut text = String::new();
    for seq in 1..=count {
        let detail = serde_json::value::RawValue::from_string("{}".to_owned()).unwrap();
        let mut entry = AuditEntry {
            seq,
            at_ms: seq,
            class: "system".to_owned(),
            action: "a".to_owned(),
            outcome: "done".to_owned(),
            key_id: String::new(),
            key_name: String::new(),
            address: String::new(),
            request_id: String::new(),
            target: String::new(),
            count: 1,
            detail,
            previous,
            hash: AuditHash::default(),
        };
        entry.hash = entry.digest();
        previous = entry.hash;
        text += &(serde_json::to_string(&AuditLine::Entry(entry)).unwrap() + "\n");
    }
    let floor = Some(AuditLink::default());
    text + &signed_head(AuditLink { seq: count, hash: previous }, floor)
}

/// The last line, signed at 9 ms.
fn signed_head(last: AuditLink, floor: Option<AuditLink>) -> String {
    let pair = Ed25519KeyPair::from_seed_unchecked(&[7; 32]).unwrap();
    let AuditLink { seq, hash } = last;
    let issuer = hex(pair.public_key().as_ref());
    let mut head = AuditHead { seq, at_ms: 9, hash, floor, issuer, signature: String::new() };
    head.signature = hex(pair.sign(&head.message()).as_ref());
    serde_json::to_string(&AuditLine::Head { head }).unwrap() + "\n"
}

fn told_if(text: &str, expected: &Expected) -> Result<(u64, u64), String> {
    let found = verify("f", text.as_bytes(), expected, Moment::now());
    found.map(|(head, first)| (first, head.seq)).map_err(|error| error.to_string())
}

fn told(text: &str, key: Option<&str>) -> Result<(u64, u64), String> {
    told_if(text, &Expected { issuer_key: key.map(str::to_owned), ..Expected::default() })
}

/// The entry of a line.
fn link(text: &str, line: usize) -> AuditLink {
    match AuditLine::parse(text.lines().nth(line).unwrap()).unwrap() {
        AuditLine::Entry(entry) => AuditLink { seq: entry.seq, hash: entry.hash },
        AuditLine::Head { .. } => panic!("a head"),
    }
}

#[test]
fn a_log_that_nobody_touched_is_whole_and_whatever_is_done_to_it_shows() {
    let text = log(5);
    assert_eq!(told(&text, None), Ok((1, 5)));
    let lines: Vec<&str> = text.lines().collect();
    let without = |n: usize| {
        let mut lines = lines.clone();
        lines.remove(n);
        told(&lines.join("\n"), None).unwrap_err()
    };
    assert!(without(2).contains("line 3: audit entry 4 follows entry 2"), "{}", without(2));
    assert!(without(4).contains("signed up to entry 5 but ends at 4"), "{}", without(4));
    assert!(without(5).contains("has no signature line"), "{}", without(5));
    let changed = text.replacen("\"count\":1", "\"count\":2", 1);
    assert!(told(&changed, None).unwrap_err().contains("entry 1 was modified"));
    let other = "00".repeat(32);
    assert!(told(&text, Some(&other)).unwrap_err().contains("was not signed by"));
    assert!(told(&text, Some("x")).unwrap_err().contains("invalid public key"));
    let twice = format!("{text}{text}");
    assert!(told(&twice, None).unwrap_err().contains("line 7 of f follows the signature"));
    assert!(told("nonsense", None).unwrap_err().contains("line 1 of f is not a valid"));
}

#[test]
fn a_later_file_goes_on_where_an_earlier_one_ended() {
    let text = log(5);
    let rest: String = text.lines().skip(3).map(|line| format!("{line}\n")).collect();
    let after = |after| Expected { after: Some(after), ..Expected::default() };
    let other = AuditLink { seq: 3, hash: link(&text, 1).hash };
    for text in [&rest, &text] {
        assert_eq!(told_if(text, &after(link(&log(5), 2))).unwrap().1, 5);
        assert!(told_if(text, &after(other)).is_err());
    }
    let later = link(&log(7), 6);
    assert!(
        told_if(&text, &after(later)).unwrap_err().contains("is known to have reached entry 7")
    );
}

#[test]
fn entries_that_are_missing_at_the_beginning_show_unless_they_were_forgotten() {
    let text = log(5);
    let rest: String = text.lines().skip(3).map(|line| format!("{line}\n")).collect();
    let told_of = |rest: &str| told(rest, None);
    assert!(told_of(&rest).unwrap_err().contains("starts at entry 4 instead of 1"));
    let entries: String = text.lines().skip(3).take(2).map(|line| format!("{line}\n")).collect();
    let last = link(&text, 4);
    let with = |floor| entries.clone() + &signed_head(last, floor);
    assert_eq!(told_of(&with(Some(link(&text, 2)))), Ok((4, 5)));
    let other = AuditLink { seq: 3, hash: last.hash };
    assert!(told_of(&with(Some(other))).unwrap_err().contains("last expired entry"));
    assert!(told_of(&with(Some(link(&text, 1)))).unwrap_err().contains("instead of 3"));
    // Who signed the former head did not know either.
    assert_eq!(told_of(&with(None)), Ok((4, 5)));
    // A signed floor cannot be taken out of the head.
    let (before, after) = text.split_once("\"floor\":").unwrap();
    let without = format!("{before}{}", after.split_once("},").unwrap().1);
    assert!(told_of(&without).unwrap_err().contains("was not signed by"));
}

#[test]
fn a_file_that_was_signed_too_long_ago_is_refused() {
    let (text, now) = (log(2), Moment::now().unix_ms());
    let most =
        |most: &str| Expected { max_age: Some(most.parse().unwrap()), ..Expected::default() };
    let old = told_if(&text, &most("24h")).unwrap_err();
    assert_eq!(
        old,
        "f was signed at 1970-01-01T00:00:00.009Z, more than 1d ago; export the log again"
    );
    let ever = format!("{}ms", now + 3_600_000);
    assert_eq!(told_if(&text, &most(&ever)), Ok((1, 2)));
}

proptest! {
    #[test]
    fn any_bytes_are_a_log_or_not(bytes: Vec<u8>) {
        prop_assert!(verify("f", &bytes[..], &Expected::default(), Moment::now()).is_err());
    }
}
