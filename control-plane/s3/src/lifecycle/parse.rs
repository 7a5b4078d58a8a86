//! Validation of a `LifecycleConfiguration`. No element is ignored, because a missed filter would delete too much.

use jiff::Timestamp;
use wcdn_core::s3::error::{S3Code, S3Error, S3Result};
use wcdn_store::{
    now_ms,
    s3::lifecycle::{DAY_MS, Expiration, LifecycleRule},
};

use crate::{
    headers::invalid,
    xml::{self, Element, malformed},
};

/// S3's limit for a rule's ID.
const MAX_ID_CHARS: usize = 255;

/// Parses a configuration, and generates the missing IDs.
pub(super) fn rules(document: &[u8]) -> S3Result<Vec<LifecycleRule>> {
    let root = xml::parse(document, "LifecycleConfiguration")?;
    if root.children.is_empty() || root.children.iter().any(|child| child.name != "Rule") {
        return Err(malformed("it must consist of one or more Rule elements"));
    }
    let mut rules: Vec<LifecycleRule> = Vec::new();
    for rule in &root.children {
        check_children(rule, &["ID", "Prefix", "Filter", "Status", "Expiration"])?;
        let id = match rule.get("ID") {
            None | Some("") => format!("rule-{}-{}", now_ms(), rules.len() + 1),
            Some(id) => id.to_owned(),
        };
        if id.chars().count() > MAX_ID_CHARS || rules.iter().any(|other| other.id == id) {
            let expected = format!("a unique ID of at most {MAX_ID_CHARS} characters");
            return Err(invalid("ID", &id, &expected));
        }
        let is_enabled = match rule.require("Status")?.trim() {
            "Enabled" => true,
            "Disabled" => false,
            other => {
                return Err(malformed(format!("Status is {other:?}; use Enabled or Disabled")));
            }
        };
        let (prefix, is_legacy) = (parse_prefix(rule)?, rule.get("Prefix").is_some());
        let expiration = parse_expiration(rule)?;
        rules.push(LifecycleRule { id, prefix, is_legacy, is_enabled, expiration });
    }
    Ok(rules)
}

/// Returns the prefix in a `Rule`, a `Filter` or an `And`.
fn parse_prefix(parent: &Element) -> S3Result<String> {
    let nested = parent.all("Filter").chain(parent.all("And")).next();
    match (parent.all("Prefix").next(), nested) {
        (None, None) => Ok(String::new()),
        (Some(prefix), None) if prefix.children.is_empty() => Ok(prefix.text.clone()),
        (None, Some(filter)) => {
            check_children(filter, &["Prefix", "And"])?;
            parse_prefix(filter)
        }
        _ => Err(malformed("a rule can have either one Prefix or one Filter")),
    }
}

fn parse_expiration(rule: &Element) -> S3Result<Expiration> {
    let missing = || S3Code::InvalidRequest.error("each rule needs an Expiration");
    let expiration = rule.all("Expiration").next().ok_or_else(missing)?;
    check_children(expiration, &["Days", "Date", "ExpiredObjectDeleteMarker"])?;
    if expiration.value::<bool>("ExpiredObjectDeleteMarker")? == Some(true) {
        return Err(unsupported("ExpiredObjectDeleteMarker"));
    }
    match (expiration.value::<i32>("Days")?, expiration.value::<Timestamp>("Date")?) {
        (Some(days @ 1..), None) => Ok(Expiration::Days(days.unsigned_abs())),
        (Some(days), None) => Err(invalid("Days", &days.to_string(), "a positive integer")),
        (None, Some(date)) => match u64::try_from(date.as_millisecond()) {
            Ok(at_ms) if at_ms.is_multiple_of(DAY_MS) => Ok(Expiration::Date(at_ms)),
            _ => Err(invalid("Date", &date.to_string(), "midnight UTC, in 1970 or later")),
        },
        _ => Err(malformed("Expiration needs either Days or Date")),
    }
}

/// Rejects an element that has text, a repeated child, or a child that is not `supported`.
fn check_children(element: &Element, supported: &[&str]) -> S3Result<()> {
    if let Some(child) = element.children.iter().find(|it| !supported.contains(&it.name.as_str())) {
        return Err(unsupported(&child.name));
    }
    let has_repeats = supported.iter().any(|name| element.all(name).count() > 1);
    if has_repeats || !element.text.trim().is_empty() {
        return Err(malformed(format!("{} has text or a repeated element", element.name)));
    }
    Ok(())
}

fn unsupported(name: &str) -> S3Error {
    S3Code::NotImplemented.error(format!(
        "{name:.100} is not supported; a rule can only expire objects by Prefix, with Days or Date"
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(fields: &str, expiration: &str) -> Result<LifecycleRule, S3Code> {
        let document = format!(
            "<LifecycleConfiguration><Rule>{fields}<Status>Enabled</Status>\
             <Expiration>{expiration}</Expiration></Rule></LifecycleConfiguration>"
        );
        rules(document.as_bytes()).map(|mut rules| rules.remove(0)).map_err(|error| error.code)
    }

    #[test]
    fn a_filter_that_is_not_one_prefix_is_rejected() {
        for (fields, expected) in [
            ("<Filter/>", Ok("")),
            ("<Prefix> a</Prefix>", Ok(" a")),
            ("<Filter><And><Prefix>a</Prefix></And></Filter>", Ok("a")),
            ("<Filter><And><Prefix>a</Prefix><Tag/></And></Filter>", Err(S3Code::NotImplemented)),
            ("<prefix>a</prefix>", Err(S3Code::NotImplemented)),
            ("<Filter>a</Filter>", Err(S3Code::MalformedXML)),
            ("<Prefix/><Prefix>a</Prefix>", Err(S3Code::MalformedXML)),
            ("<Prefix/><Filter><Prefix>a</Prefix></Filter>", Err(S3Code::MalformedXML)),
        ] {
            let prefix = parse(fields, "<Days>1</Days>").map(|rule| rule.prefix);
            assert_eq!(prefix, expected.map(str::to_owned), "{fields}");
        }
    }

    #[test]
    fn an_expiration_is_a_positive_age_or_a_midnight() {
        for (fields, expected) in [
            ("<Days>7</Days>", Ok(Expiration::Days(7))),
            ("<Date>1970-01-02T00:00:00.000Z</Date>", Ok(Expiration::Date(DAY_MS))),
            ("<Days>0</Days>", Err(S3Code::InvalidArgument)),
            ("<Date>2030-01-01T12:00:00Z</Date>", Err(S3Code::InvalidArgument)),
            ("<Days>1</Days><Date>2030-01-01T00:00:00Z</Date>", Err(S3Code::MalformedXML)),
            ("", Err(S3Code::MalformedXML)),
        ] {
            assert_eq!(parse("", fields).map(|rule| rule.expiration), expected, "{fields}");
        }
    }
}
