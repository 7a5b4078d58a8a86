//! Parsing of the ways users refer to content: by ID, CID, path or URL.

use wcdn_ipfs::{Cid, InvalidCid};

use crate::{ContentId, InvalidBlobId, InvalidContentId, InvalidLine, RemovalTarget, written};

/// A parsed reference to content.
pub(crate) enum ContentRef {
    Content(RemovalTarget),
    Unsupported(UnsupportedRef),
}

/// The kind of a reference that does not identify content on an edge.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum UnsupportedRef {
    /// A path inside an IPFS folder, whose target has its own CID.
    IpfsPath,
    /// A well-formed CID whose hash cannot be verified.
    Cid(InvalidCid),
    Ipns,
    Hashed,
}

/// Lengths of a word that may be an ID damaged in copying. A valid ID in base64url has 43 or 50 characters.
const MALFORMED_ID_LENGTHS: std::ops::RangeInclusive<usize> = 30..=60;

impl RemovalTarget {
    /// Parses an ID, a CID, `/walrus/ID`, `/ipfs/CID`, or a path or URL of an edge, aggregator or gateway. A blob ID can be
    /// decimal. Surrounding whitespace and quotes are ignored.
    ///
    /// # Errors
    /// [`InvalidLine`], which explains how to fix the input.
    pub fn named(text: &str) -> Result<Self, InvalidLine> {
        match parse_ref(written::trim_pasted_text(text))? {
            ContentRef::Content(content) => Ok(content),
            ContentRef::Unsupported(UnsupportedRef::IpfsPath) => Err(InvalidLine::IpfsPath),
            ContentRef::Unsupported(UnsupportedRef::Cid(problem)) => Err(InvalidLine::Cid(problem)),
            ContentRef::Unsupported(UnsupportedRef::Ipns | UnsupportedRef::Hashed) => {
                Err(InvalidLine::Elsewhere)
            }
        }
    }

    /// Parses one or more references separated by whitespace, commas or semicolons. Returns `None` if the text contains
    /// anything else.
    pub fn all_named(text: &str) -> Option<Vec<Self>> {
        if let Ok(one) = Self::named(text) {
            return Some(vec![one]);
        }
        split_words(text)
            .map(|word| Self::named(word).ok())
            .collect::<Option<Vec<_>>>()
            .filter(|all| !all.is_empty())
    }

    /// Finds the references in free text. Yields `None` for a word that looks like a damaged ID.
    pub fn within(text: &str) -> impl Iterator<Item = Option<Self>> {
        let is_punctuation = |c: char| !c.is_ascii_alphanumeric() && !matches!(c, '-' | '_' | '/');
        split_words(text).map(move |word| word.trim_matches(is_punctuation)).flat_map(|word| {
            match Self::named(word) {
                Ok(content) => vec![Some(content)],
                Err(InvalidLine::Id(InvalidContentId::Blob(InvalidBlobId::Rounded))) => vec![None],
                Err(_) if looks_like_malformed_id(word) => vec![None],
                Err(_) => embedded_refs(word).map(Some).collect(),
            }
        })
    }
}

impl ContentId {
    /// Parses a reference to Walrus content.
    ///
    /// # Errors
    /// The same as [`RemovalTarget::named`], and [`InvalidLine::Ipfs`].
    pub fn named(text: &str) -> Result<Self, InvalidLine> {
        match RemovalTarget::named(text)? {
            RemovalTarget::Walrus(content) => Ok(content),
            RemovalTarget::Ipfs(_) => Err(InvalidLine::Ipfs),
        }
    }

    /// Like [`RemovalTarget::all_named`], but returns `None` if any reference is to IPFS.
    pub fn all_named(text: &str) -> Option<Vec<Self>> {
        let all = RemovalTarget::all_named(text)?.into_iter();
        all.map(|content| match content {
            RemovalTarget::Walrus(content) => Some(content),
            RemovalTarget::Ipfs(_) => None,
        })
        .collect()
    }

    /// Like [`RemovalTarget::within`], but skips IPFS references.
    pub fn within(text: &str) -> impl Iterator<Item = Option<Self>> {
        RemovalTarget::within(text).filter_map(|content| match content {
            Some(RemovalTarget::Walrus(content)) => Some(Some(content)),
            Some(RemovalTarget::Ipfs(_)) => None,
            None => Some(None),
        })
    }
}

pub(crate) fn split_words(text: &str) -> impl Iterator<Item = &str> {
    text.split(is_separator).filter(|word| !word.is_empty())
}

/// Returns whether `c` is a separator, which never occurs in an ID, path or URL of content.
fn is_separator(c: char) -> bool {
    c.is_whitespace() || matches!(c, ',' | ';' | '|' | '\0')
}

/// Finds references inside a longer word, such as `id=ID`, `ID.jpg` or `[why](https://a.example/cdn/ID)`.
fn embedded_refs(word: &str) -> impl Iterator<Item = RemovalTarget> {
    let is_id_char = |c: char| c.is_ascii_alphanumeric() || matches!(c, '-' | '_');
    // A page's slug can be as long as an ID, but is lowercase.
    word.split(move |c: char| !is_id_char(c))
        .filter(|part| has_mixed_case(part) || part.starts_with("baf"))
        .filter_map(|part| RemovalTarget::named(part).ok())
}

/// Returns whether a word looks like a damaged ID: 30 or more characters in mixed case.
fn looks_like_malformed_id(word: &str) -> bool {
    let is_id_char = |byte: u8| byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'_');
    MALFORMED_ID_LENGTHS.contains(&word.len())
        && word.bytes().all(is_id_char)
        && has_mixed_case(word)
        && !is_cid(word)
}

/// Returns whether an uppercase letter follows a lowercase one.
fn has_mixed_case(word: &str) -> bool {
    let is_lower_then_upper =
        |pair: &[u8]| matches!(pair, [a, b] if a.is_ascii_lowercase() && b.is_ascii_uppercase());
    word.as_bytes().windows(2).any(is_lower_then_upper)
}

/// Parses one list item.
pub(crate) fn parse_ref(item: &str) -> Result<ContentRef, InvalidLine> {
    // Web pages and chat apps insert invisible characters into long words.
    if !item.is_ascii() && item.contains(written::is_invisible) {
        let visible: String = item.chars().filter(|c| !written::is_invisible(*c)).collect();
        return parse_ref(&visible);
    }
    if item.contains(is_separator) {
        return parse_id(item);
    }
    // Base64 may end with `=`, and spreadsheets wrap literal text in `="…"`.
    let item = written::trim_pasted_text(item.trim_matches('='));
    if let Some(hash) = item.strip_prefix("//") {
        let is_hash = !hash.is_empty() && hash.bytes().all(|byte| byte.is_ascii_alphanumeric());
        return if is_hash {
            Ok(ContentRef::Unsupported(UnsupportedRef::Hashed))
        } else {
            Err(InvalidLine::Unknown)
        };
    }
    if item.starts_with('/') {
        return parse_path(item);
    }
    let parse_address = |rest: &str| match rest.split_once('/') {
        Some((host, path)) if is_host(host) => match host.split_once(".ipfs.") {
            // Subdomain gateways put the CID in the host, but a host such as gateway.ipfs.io has none.
            Some((cid, _)) if cid.parse::<Cid>().is_ok() || is_cid(cid) => {
                parse_ipfs_path(&format!("{cid}/{path}"))
            }
            _ => parse_path(rest.get(host.len()..).unwrap_or_default()),
        },
        _ => Err(InvalidLine::Unknown),
    };
    match item.split_once("://") {
        // A URL without a scheme, as browsers display it.
        None if item.contains('/') => parse_address(item),
        None => parse_id(item),
        Some(("ipfs", name)) if !name.is_empty() => parse_ipfs_path(name),
        Some(("ipns", name)) if !name.is_empty() => {
            Ok(ContentRef::Unsupported(UnsupportedRef::Ipns))
        }
        Some((scheme, rest))
            if scheme.eq_ignore_ascii_case("http") || scheme.eq_ignore_ascii_case("https") =>
        {
            parse_address(rest)
        }
        Some(_) => Err(InvalidLine::Unknown),
    }
}

/// Returns whether `text` can be a host with an optional port. Any other prefix of a path means something else.
fn is_host(text: &str) -> bool {
    let is_host_byte = |byte: u8| byte.is_ascii_alphanumeric() || b".-:[]_@%".contains(&byte);
    !text.is_empty() && text.bytes().all(is_host_byte)
}

fn parse_path(path: &str) -> Result<ContentRef, InvalidLine> {
    let is_non_empty = |rest: &&str| !rest.is_empty();
    if let Some(rest) = path.strip_prefix("/ipfs/").filter(is_non_empty) {
        return parse_ipfs_path(rest);
    }
    if path.strip_prefix("/ipns/").filter(is_non_empty).is_some() {
        return Ok(ContentRef::Unsupported(UnsupportedRef::Ipns));
    }
    let path = without_query(path);
    if let Some(rest) = path.strip_prefix("/cdn/")
        && rest.split('/').next().is_some_and(Cid::is_cid_path_segment)
    {
        return parse_ipfs_path(rest);
    }
    if path.starts_with("/v1/blobs/by-object-id/") {
        return Err(InvalidLine::Object);
    }
    if path.starts_with("/v1/blobs/by-quilt-id/") {
        return Err(InvalidLine::FileName);
    }
    if path.starts_with("/cdn/n/") || path.starts_with("/cdn/l/") {
        return Err(InvalidLine::VaultName);
    }
    let prefixes = ["/walrus/", "/cdn/", "/v1/blobs/by-quilt-patch-id/", "/v1/blobs/"];
    let id = prefixes.iter().find_map(|prefix| path.strip_prefix(prefix));
    let id = id.ok_or(InvalidLine::Unknown)?;
    // A trailing wildcard is redundant: blocking a quilt also blocks its files.
    let id = id.strip_suffix('*').unwrap_or(id);
    let id = id.strip_suffix('/').unwrap_or(id);
    match id.split_once('/') {
        None => Ok(ContentRef::Content(RemovalTarget::Walrus(ContentId::parse_any(id)?))),
        Some(_) if path.starts_with("/v1/") => Err(InvalidLine::Unknown),
        Some(_) => Err(InvalidLine::FileName),
    }
}

fn without_query(path: &str) -> &str {
    path.split(['?', '#']).next().unwrap_or_default()
}

fn parse_id(id: &str) -> Result<ContentRef, InvalidLine> {
    match ContentId::parse_any(id) {
        Ok(content) => Ok(ContentRef::Content(RemovalTarget::Walrus(content))),
        Err(_) if Cid::is_cid_path_segment(id) || is_cid(id) => parse_cid(id),
        Err(error) => Err(InvalidLine::Id(error)),
    }
}

/// Parses the text after `/ipfs/`: a CID and an optional path.
fn parse_ipfs_path(path: &str) -> Result<ContentRef, InvalidLine> {
    let path = without_query(path);
    // A trailing wildcard is redundant: blocking a folder also blocks every path through it.
    let path = path.strip_suffix('*').unwrap_or(path);
    let (cid, names) = path.split_once('/').unwrap_or((path, ""));
    match parse_cid(cid)? {
        ContentRef::Content(_) if !names.trim_matches('/').is_empty() => {
            Ok(ContentRef::Unsupported(UnsupportedRef::IpfsPath))
        }
        named => Ok(named),
    }
}

fn parse_cid(cid: &str) -> Result<ContentRef, InvalidLine> {
    match cid.parse() {
        Ok(cid) => Ok(ContentRef::Content(RemovalTarget::Ipfs(cid))),
        Err(problem @ (InvalidCid::Function(_) | InvalidCid::Digest { .. })) => {
            Ok(ContentRef::Unsupported(UnsupportedRef::Cid(problem)))
        }
        Err(problem) => Err(InvalidLine::Cid(problem)),
    }
}

/// Returns whether a text looks like a CID. CIDs are longer than Walrus IDs, or start with `Qm`.
fn is_cid(text: &str) -> bool {
    let is_base58 = |byte: u8| byte.is_ascii_alphanumeric() && !b"0OIl".contains(&byte);
    if text.len() == 46 && text.starts_with("Qm") {
        return text.bytes().all(is_base58);
    }
    (52..=200).contains(&text.len())
        && match text.as_bytes().first() {
            Some(b'b') => text.bytes().all(|byte| matches!(byte, b'a'..=b'z' | b'2'..=b'7')),
            Some(b'k') => text.bytes().all(|byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9')),
            Some(b'f') => text.bytes().all(|byte| matches!(byte, b'a'..=b'f' | b'0'..=b'9')),
            Some(b'z') => text.bytes().all(is_base58),
            _ => false,
        }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::BlobId;

    #[test]
    fn id_parses_despite_invisible_characters_padding_and_quotes() {
        let content = ContentId::Blob(BlobId::from_bytes([2; 32]));
        let id = content.to_string();
        let (begin, end) = id.split_at(20);
        for text in [
            format!("{begin}\u{200b}{end}"),
            format!("https://a.example/cdn/{begin}\u{ad}{end}"),
            format!("{id}="),
            format!("=\"{id}\""),
        ] {
            assert_eq!(ContentId::named(&text), Ok(content), "{text:?}");
        }
    }

    #[test]
    fn named_url_is_rejected_with_its_own_error() {
        for text in ["https://a.example/cdn/n/photos/a.jpg", "/cdn/l/abc/photos/a.jpg"] {
            assert_eq!(ContentId::named(text), Err(InvalidLine::VaultName), "{text}");
        }
    }

    #[test]
    fn id_is_found_inside_other_text_and_slugs_are_not_mistaken_for_ids() {
        let content = ContentId::Blob(BlobId::from_bytes([2; 32]));
        for text in [
            format!("see {content}.jpg"),
            format!("id={content}"),
            format!("[why](https://a.example/cdn/{content}/a.txt)"),
            format!("C:\\lists\\{content}"),
        ] {
            let found: Vec<_> = ContentId::within(&text).collect();
            assert_eq!(found, [Some(content)], "{text}");
        }
        let title = "a-court-orders-the-removal-of-a-blob-caches";
        assert!(title.parse::<BlobId>().is_ok());
        let document = "1BxiMVs0XRA5nFMdKvBdBZjgmUUqptlbs74OgvE2upms";
        let text = format!("https://a.example/{title}.html https://a.example/d/{document}/edit");
        assert_eq!(ContentId::within(&text).next(), None);
    }
}
