//! Validation of request fields that describe files and vaults.

use std::collections::BTreeMap;

use wcdn_proto::{ContentId, pb::admin::v1 as admin};
use wcdn_store::{
    files::{
        log_change::Selector,
        model::{FileName, MAX_FIELDS},
    },
    validate,
    vaults::{model::VaultScope, normalize_nfc},
};

use super::unreadable;
use crate::refusal::Refusal;

/// Maximum lengths of a metadata field's name and value, in characters.
const MAX_FIELD_NAME_CHARS: usize = 100;
const MAX_FIELD_VALUE_CHARS: usize = 1_000;

/// Maximum size of a search term in bytes, equal to the longest file name. A database rejects a much longer pattern,
/// which also fails any writes batched with it.
const MAX_SEARCH_BYTES: usize = 1_024;

/// Checks the number of tags. A file that already has more than the limit (`existing`) may keep that many.
pub fn check_tag_count(count: usize, existing: usize) -> Result<(), Refusal> {
    Ok(validate::tag_count(count, existing)?)
}

/// Validates and deduplicates tags, keeping their order.
pub fn tags(requested: Vec<String>) -> Result<Vec<String>, Refusal> {
    replaced_tags(requested, &[])
}

/// Parses tags that replace `existing` ones. Those stay valid as they are, because S3 allows longer tags.
pub fn replaced_tags(requested: Vec<String>, existing: &[String]) -> Result<Vec<String>, Refusal> {
    Ok(validate::tags(requested, existing)?)
}

/// Validates a file's user-defined metadata.
pub fn metadata(
    requested: impl IntoIterator<Item = (String, String)>,
) -> Result<BTreeMap<String, String>, Refusal> {
    replaced_metadata(requested, 0)
}

/// Parses metadata that replaces `existing` fields. A file that already has more than the limit may keep that many.
pub fn replaced_metadata(
    requested: impl IntoIterator<Item = (String, String)>,
    existing: usize,
) -> Result<BTreeMap<String, String>, Refusal> {
    let metadata: BTreeMap<String, String> = requested.into_iter().collect();
    if metadata.len() > MAX_FIELDS.max(existing) {
        let problem = format!("has {} fields; the maximum is {MAX_FIELDS}", metadata.len());
        return Err(Refusal::invalid("metadata", problem));
    }
    for (name, value) in &metadata {
        let is_name_valid = (1..=MAX_FIELD_NAME_CHARS).contains(&name.chars().count());
        let has_nul = name.contains('\0') || value.contains('\0');
        if !is_name_valid || has_nul || value.chars().count() > MAX_FIELD_VALUE_CHARS {
            let quoted: String = name.chars().take(MAX_FIELD_NAME_CHARS).collect();
            let problem = format!(
                "has an invalid field {quoted:?}; names must be 1 to {MAX_FIELD_NAME_CHARS} characters, and values at \
                 most {MAX_FIELD_VALUE_CHARS}"
            );
            return Err(Refusal::invalid("metadata", problem));
        }
    }
    Ok(metadata)
}

/// Validates a storage term in epochs; 0 selects the default.
pub fn epochs(count: u32) -> Result<u32, Refusal> {
    Ok(validate::epochs(count)?)
}

/// Parses a file name.
pub fn file_name(text: &str) -> Result<FileName, Refusal> {
    FileName::parse(text).map_err(|error| Refusal::invalid("name", format!("is invalid: {error}")))
}

/// Parses a path from a manifest or a list of files. Returns the problem with it, as the text of a violation.
///
/// Unlike a single file's name or an S3 key, it cannot have a backslash, which there is almost always a Windows separator.
pub fn portable_path(text: &str) -> Result<FileName, String> {
    let invalid = |cause: &str| {
        let quoted: String = text.chars().take(100).collect();
        format!("is {quoted:?}; {cause}")
    };
    if text.contains('\\') {
        return Err(invalid(
            "a backslash does not separate folders, so the file would not be found at its URL; \
             use \"/\", or extract the archive with a tool that converts Windows paths",
        ));
    }
    FileName::parse(text).map_err(|error| invalid(&error.to_string()))
}

/// Validates search terms, given as pairs of field name and value.
pub fn search_terms<'a>(
    terms: impl IntoIterator<Item = (&'a str, &'a String)>,
) -> Result<(), Refusal> {
    for (field, text) in terms {
        if text.contains('\0') {
            return Err(Refusal::invalid(field, "contains a NUL character"));
        }
        if text.len() > MAX_SEARCH_BYTES {
            let problem = format!("has {} bytes; the maximum is {MAX_SEARCH_BYTES}", text.len());
            return Err(Refusal::invalid(field, problem));
        }
    }
    Ok(())
}

/// Parses the content ID filter of a file list. An empty string means no filter.
pub fn content_filter(text: &str) -> Result<Option<ContentId>, Refusal> {
    if text.is_empty() {
        return Ok(None);
    }
    ContentId::named(text)
        .map(Some)
        .map_err(|error| Refusal::invalid("content_id", unreadable(text, &error)))
}

/// Validates a file selector and limits it to `scope`.
pub fn selector(requested: admin::FileSelector, scope: VaultScope) -> Result<Selector, Refusal> {
    let admin::FileSelector { vault, owner, tag, prefix, pattern } = &requested;
    let filters = [
        ("vault", vault),
        ("owner", owner),
        ("tag", tag),
        ("prefix", prefix),
        ("pattern", pattern),
    ];
    if filters.iter().all(|(_, text)| text.is_empty()) {
        let problem = "has no filter; specify a vault, owner, tag, prefix or pattern";
        return Err(Refusal::invalid("files", problem));
    }
    search_terms(filters)?;
    let non_empty = |text: &str| Some(text.to_owned()).filter(|text| !text.is_empty());
    Ok(Selector {
        vault: non_empty(vault),
        owner: non_empty(owner),
        tag: non_empty(tag),
        prefix: non_empty(&normalize_nfc(prefix)),
        pattern: non_empty(&normalize_nfc(pattern)),
        reach: scope,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_update_can_keep_tags_that_only_s3_accepts() {
        let existing = vec![format!(" key={} ", "v".repeat(100))];
        assert_eq!(replaced_tags(existing.clone(), &existing).unwrap(), existing);
        assert!(tags(existing).is_err());
    }

    #[test]
    fn pattern_is_length_limited_and_unicode_normalized() {
        let named = |pattern: String| {
            let given = admin::FileSelector { pattern, ..admin::FileSelector::default() };
            selector(given, VaultScope::All)
        };
        let longest = "*".repeat(MAX_SEARCH_BYTES);
        assert_eq!(named(longest.clone()).unwrap().pattern, Some(longest.clone()));
        for wrong in [longest + "*", "a\0".to_owned()] {
            let Err(Refusal::Invalid { violations }) = named(wrong) else { panic!("accepted") };
            assert_eq!(violations[0].field, "pattern");
        }
        assert_eq!(named("u\u{308}*".to_owned()).unwrap().pattern.as_deref(), Some("\u{fc}*"));
        assert!(named(String::new()).is_err());
    }
}
