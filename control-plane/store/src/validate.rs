//! Validation of the values that files, vaults and sites share.

mod referrers;

pub(crate) use self::referrers::referrers;
use crate::keys::model::is_legible;

/// Maximum number of tags of one file or vault.
pub const MAX_TAGS: usize = 50;

/// Maximum length of a tag or a display name, in characters.
const MAX_CHARS: usize = 100;

/// Maximum number of epochs for which Walrus stores a file.
const MAX_EPOCHS: u32 = 53;

/// A request field whose value is rejected.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct InvalidField {
    /// The field's name in gRPC.
    pub field: String,
    /// The rest of a sentence that starts with the field's name.
    pub problem: String,
}

impl InvalidField {
    pub(crate) fn new(field: impl Into<String>, problem: impl Into<String>) -> Self {
        Self { field: field.into(), problem: problem.into() }
    }
}

/// Checks the number of tags. A file that already has more than the limit (`existing`) may keep that many.
pub fn tag_count(count: usize, existing: usize) -> Result<(), InvalidField> {
    if count > MAX_TAGS.max(existing) {
        let problem = format!("has {count} entries; the maximum is {MAX_TAGS}");
        return Err(InvalidField::new("tags", problem));
    }
    Ok(())
}

/// Trims and deduplicates tags, keeping their order. The `existing` ones stay valid as they are, because S3 allows longer tags.
pub fn tags(requested: Vec<String>, existing: &[String]) -> Result<Vec<String>, InvalidField> {
    tag_count(requested.len(), existing.len())?;
    let mut tags = Vec::new();
    for (n, tag) in requested.into_iter().enumerate() {
        let tag = if existing.contains(&tag) { tag } else { tag.trim().to_owned() };
        let is_valid =
            (1..=MAX_CHARS).contains(&tag.chars().count()) && !tag.contains(char::is_control);
        if !is_valid && !existing.contains(&tag) {
            let quoted: String = tag.chars().take(MAX_CHARS).collect();
            let problem =
                format!("is {quoted:?}; use 1 to {MAX_CHARS} characters on a single line");
            return Err(InvalidField::new(format!("tags[{n}]"), problem));
        }
        if !tags.contains(&tag) {
            tags.push(tag);
        }
    }
    Ok(tags)
}

/// Validates a storage term in epochs; 0 selects the default.
pub fn epochs(count: u32) -> Result<u32, InvalidField> {
    if count <= MAX_EPOCHS {
        return Ok(count);
    }
    let problem = format!("is {count}; Walrus stores files for at most {MAX_EPOCHS} epochs");
    Err(InvalidField::new("epochs", problem))
}

/// Validates a display name, such as an owner's.
pub fn display_name(field: &str, name: String) -> Result<String, InvalidField> {
    if is_legible(&name) {
        return Ok(name);
    }
    let quoted: String = name.chars().take(MAX_CHARS).collect();
    let problem = format!("is {quoted:?}; use 1 to {MAX_CHARS} printable characters");
    Err(InvalidField::new(field, problem))
}
