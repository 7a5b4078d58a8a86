//! Validated file names that are safe to use in URLs.

use std::fmt;

/// A file name: segments separated by "/", none of which is "." or "..".
#[derive(Debug, Clone, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct FileName(String);

/// The reason why a string is not a valid file name.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum InvalidFileName {
    #[error("the file name must not be empty")]
    Empty,
    #[error("the file name is {length} bytes long; the maximum is {MAX_LEN}")]
    TooLong { length: usize },
    #[error("the file name has a path segment of {length} bytes; the maximum is {MAX_SEGMENT_LEN}")]
    SegmentTooLong { length: usize },
    #[error("the file name has the path segment {part:?}, which URLs cannot contain")]
    DotSegment { part: String },
    #[error(
        "the file name has an empty path segment; remove any leading, trailing or repeated \"/\""
    )]
    EmptySegment,
    #[error("the file name contains the control character {character:?}")]
    Control { character: char },
}

/// Maximum length in bytes of a name, and of one segment.
const MAX_LEN: usize = 1_024;
const MAX_SEGMENT_LEN: usize = 255;

impl FileName {
    /// Parses a name and normalizes it to NFC, so that the decomposed form used by macOS names the same file.
    ///
    /// # Errors
    /// `InvalidFileName` if the name cannot be used in a URL.
    pub fn parse(text: &str) -> Result<Self, InvalidFileName> {
        use unicode_normalization::UnicodeNormalization as _;

        let name: String = text.nfc().collect();
        if name.is_empty() {
            return Err(InvalidFileName::Empty);
        }
        if name.len() > MAX_LEN {
            return Err(InvalidFileName::TooLong { length: name.len() });
        }
        if let Some(character) = name.chars().find(|c| c.is_control()) {
            return Err(InvalidFileName::Control { character });
        }
        for part in name.split('/') {
            match part {
                "" => return Err(InvalidFileName::EmptySegment),
                "." | ".." => return Err(InvalidFileName::DotSegment { part: part.to_owned() }),
                _ if part.len() > MAX_SEGMENT_LEN => {
                    return Err(InvalidFileName::SegmentTooLong { length: part.len() });
                }
                _ => {}
            }
        }
        Ok(Self(name))
    }

    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// Returns the lowercase form used for searching.
    pub fn to_search_form(&self) -> String {
        self.0.to_lowercase()
    }
}

impl fmt::Display for FileName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unicode_and_special_characters_are_valid_in_names() {
        for name in [
            "a.txt",
            "Größe/日本語/Прод.png",
            "it's \"quoted\" & 100%.svg",
            "..hidden",
            "a\\b",
            " a ",
            "🐋",
        ] {
            assert_eq!(FileName::parse(name).unwrap().as_str(), name);
        }
        assert_eq!(FileName::parse(&"x".repeat(255)).unwrap().as_str().len(), 255);
    }

    #[test]
    fn names_are_unicode_normalized() {
        assert_eq!(FileName::parse("u\u{308}.txt"), FileName::parse("\u{fc}.txt"));
    }

    #[test]
    fn name_invalid_in_a_url_is_rejected_with_the_cause() {
        let told = |name: &str| FileName::parse(name).unwrap_err().to_string();
        assert_eq!(
            told("a/../b"),
            "the file name has the path segment \"..\", which URLs cannot contain"
        );
        assert_eq!(told("a\nb"), "the file name contains the control character '\\n'");
        assert!(
            told("/a").contains("empty path segment")
                && told("a//b").contains("empty path segment")
        );
        assert!(told(&"x".repeat(256)).contains("256 bytes"));
        assert!(told("").contains("the file name must not be empty"));
    }
}
