//! Object tags. Each is stored as the file tag `key=value`, with "%" and "=" in the key percent-encoded.

use std::collections::BTreeMap;

use wcdn_core::s3::error::{S3Code, S3Result};

use crate::xml;

/// S3's limits.
const MAX_TAGS: usize = 10;
const MAX_KEY_CHARS: usize = 128;
const MAX_VALUE_CHARS: usize = 256;

/// Tags that are within S3's limits, by key.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct TagSet(pub(crate) BTreeMap<String, String>);

impl TagSet {
    /// Parses a `Tagging` document.
    pub(crate) fn from_document(document: &[u8]) -> S3Result<Self> {
        let (root, mut tags) = (xml::parse(document, "Tagging")?, Self::default());
        root.require("TagSet")?;
        for tag in root.all("TagSet").flat_map(|set| set.all("Tag")) {
            tags.add(tag.require("Key")?, tag.require("Value")?)?;
        }
        Ok(tags)
    }

    /// Decodes a file's tags. Skips those beyond S3's limits, because clients write the result back when they copy.
    pub(crate) fn from_file_tags(file_tags: &[String]) -> Self {
        let mut tags = Self::default();
        for (key, value) in file_tags.iter().filter_map(|tag| tag.split_once('=')) {
            tags.add(&key.replace("%3D", "=").replace("%25", "%"), value).ok();
        }
        tags
    }

    pub(crate) fn to_file_tags(&self) -> Vec<String> {
        let escape = |key: &str| key.replace('%', "%25").replace('=', "%3D");
        self.0.iter().map(|(key, value)| format!("{}={value}", escape(key))).collect()
    }

    pub(crate) fn count(&self) -> usize {
        self.0.len()
    }

    pub(crate) fn add(&mut self, key: &str, value: &str) -> S3Result<()> {
        let problem = if self.count() == MAX_TAGS {
            format!("exceeds the limit of {MAX_TAGS} tags")
        } else if !(1..=MAX_KEY_CHARS).contains(&key.chars().count()) {
            format!("needs a key of 1 to {MAX_KEY_CHARS} characters")
        } else if value.chars().count() > MAX_VALUE_CHARS {
            format!("needs a value of at most {MAX_VALUE_CHARS} characters")
        } else if key.contains(char::is_control) || value.contains(char::is_control) {
            "contains a control character".to_owned()
        } else if self.0.contains_key(key) {
            "appears twice".to_owned()
        } else {
            self.0.insert(key.to_owned(), value.to_owned());
            return Ok(());
        };
        Err(S3Code::InvalidTag.error(format!("the tag {key:?} {problem}")))
    }
}

#[cfg(test)]
mod tests {
    use proptest::{collection::btree_map, prelude::*};

    use super::*;

    #[test]
    fn file_tags_that_s3_cannot_express_are_skipped() {
        let file_tags = ["plain", "=1", "a=1=2", "a=3"].map(str::to_owned);
        assert_eq!(TagSet::from_file_tags(&file_tags).to_file_tags(), ["a=1=2"]);
    }

    proptest! {
        #[test]
        fn tags_round_trip_through_file_tags(
            pairs in btree_map("(%|=|3D|25| |é){1,6}", "(%|=|3D| ){0,6}", 0..=MAX_TAGS),
        ) {
            let tags = TagSet(pairs);
            let decoded = TagSet::from_file_tags(&tags.to_file_tags());
            prop_assert_eq!(decoded, tags);
        }
    }
}
