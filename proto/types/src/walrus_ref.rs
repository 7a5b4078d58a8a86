//! References to content on Walrus, in the forms that publishers, aggregators and Sui explorers use.

use std::{fmt, str::FromStr};

use percent_encoding::{NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};

use crate::{
    BlobId, ContentId, InvalidContentId, InvalidObjectId, ObjectId, QuiltPatchId,
    written::{is_invisible, trim_pasted_text},
};

/// An ID, or the path or URL of an aggregator or edge, as an import accepts it. The host of a URL is ignored.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub enum WalrusRef {
    /// A blob. Only its content shows whether it is a quilt.
    Blob(BlobId),
    /// A file in a quilt, by its patch ID.
    Patch(QuiltPatchId),
    /// A file in a quilt, by its name.
    QuiltFile {
        /// The quilt's blob ID.
        quilt: BlobId,
        /// The file's name in the quilt's index.
        identifier: String,
    },
    /// The Sui object that holds a blob.
    Object(ObjectId),
}

/// Error for text that is not a [`WalrusRef`].
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum InvalidWalrusRef {
    /// A malformed blob or patch ID.
    #[error(transparent)]
    Id(#[from] InvalidContentId),
    /// A malformed object ID in a URL.
    #[error(transparent)]
    Object(#[from] InvalidObjectId),
    /// A hexadecimal number that is not a full object ID.
    #[error("a Sui object ID must be 0x followed by all of its 64 hexadecimal digits")]
    ShortObject,
    /// A URL whose content has no ID of its own.
    #[error(
        "a byte range or a concatenation of blobs cannot be imported; list the ID of each whole blob"
    )]
    NotOneBlob,
    /// The URL of a file in a vault.
    #[error(
        "a named or signed URL cannot be imported; use the blob ID, which `wcdn files show VAULT/NAME` prints"
    )]
    NamedUrl,
    /// Any other path or URL.
    #[error(
        "unrecognized path or URL; use a blob, patch or object ID, or the URL of an aggregator or edge"
    )]
    UnknownUrl,
}

/// Length of an object ID with all of its digits. A shorter number, such as `0x2a`, is more likely a name or an index.
const OBJECT_ID_LEN: usize = 66;

impl WalrusRef {
    /// Returns the blob that holds the content, unless that needs a lookup on Sui.
    pub fn blob(&self) -> Option<BlobId> {
        match self {
            Self::Blob(blob) | Self::QuiltFile { quilt: blob, .. } => Some(*blob),
            Self::Patch(patch) => Some(patch.quilt()),
            Self::Object(_) => None,
        }
    }
}

impl FromStr for WalrusRef {
    type Err = InvalidWalrusRef;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        // Web pages and chat apps insert invisible characters into long words.
        let visible: String = text.chars().filter(|c| !is_invisible(*c)).collect();
        // Base64 may end with `=`, and spreadsheets wrap literal text in `="…"`.
        let text = trim_pasted_text(trim_pasted_text(&visible).trim_matches('='));
        if !text.contains('/') {
            return parse_id(text);
        }
        let url = text.split(['?', '#']).next().unwrap_or_default();
        let address = match url.split_once("://") {
            Some((scheme, address)) if scheme.bytes().all(|it| it.is_ascii_alphabetic()) => address,
            _ => url,
        };
        let (host, path) = address.split_once('/').ok_or(InvalidWalrusRef::UnknownUrl)?;
        if !host.bytes().all(|byte| byte.is_ascii_alphanumeric() || b".-:[]_@%".contains(&byte)) {
            return Err(InvalidWalrusRef::UnknownUrl);
        }
        parse_path(&Vec::from_iter(path.trim_end_matches('/').split('/')))
    }
}

/// Prints an ID, or an aggregator's path, which parses to the same reference.
impl fmt::Display for WalrusRef {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Blob(blob) => write!(f, "{blob}"),
            Self::Patch(patch) => write!(f, "{patch}"),
            Self::Object(object) => write!(f, "{object}"),
            Self::QuiltFile { quilt, identifier } => {
                let identifier = utf8_percent_encode(identifier, NON_ALPHANUMERIC);
                write!(f, "/v1/blobs/by-quilt-id/{quilt}/{identifier}")
            }
        }
    }
}

fn parse_id(text: &str) -> Result<WalrusRef, InvalidWalrusRef> {
    let is_hexadecimal = text.parse::<ObjectId>().is_ok();
    match ContentId::parse_any(text) {
        Ok(ContentId::Blob(blob)) => Ok(WalrusRef::Blob(blob)),
        Ok(ContentId::Patch(patch)) => Ok(WalrusRef::Patch(patch)),
        Err(error) if !is_hexadecimal => Err(error.into()),
        Err(_) if text.len() == OBJECT_ID_LEN => Ok(WalrusRef::Object(text.parse()?)),
        Err(_) => Err(InvalidWalrusRef::ShortObject),
    }
}

fn parse_path(segments: &[&str]) -> Result<WalrusRef, InvalidWalrusRef> {
    match segments {
        ["cdn", "n" | "l", ..] => Err(InvalidWalrusRef::NamedUrl),
        ["cdn" | "walrus", id] | ["cdn" | "walrus", id, "*"] => parse_id(&decode(id)),
        ["cdn", quilt, name @ ..] => parse_quilt_file(quilt, name),
        _ => {
            // A proxy may serve an aggregator below a path of its own.
            let api = segments.iter().position(|segment| matches!(*segment, "v1" | "v1alpha"));
            parse_aggregator_route(&segments[api.ok_or(InvalidWalrusRef::UnknownUrl)? + 1..])
        }
    }
}

/// Parses the segments that follow the API's version.
fn parse_aggregator_route(segments: &[&str]) -> Result<WalrusRef, InvalidWalrusRef> {
    match segments {
        ["blobs", "by-object-id", object] => Ok(WalrusRef::Object(decode(object).parse()?)),
        ["blobs", "by-quilt-id", quilt, name @ ..] => parse_quilt_file(quilt, name),
        ["blobs", "concat"] | ["blobs", _, "byte-range"] => Err(InvalidWalrusRef::NotOneBlob),
        ["blobs", "by-quilt-patch-id", id]
        | ["blobs", id]
        | ["blobs", id, "stream"]
        | ["quilts", id, "patches"] => parse_id(&decode(id)),
        _ => Err(InvalidWalrusRef::UnknownUrl),
    }
}

fn parse_quilt_file(quilt: &str, name: &[&str]) -> Result<WalrusRef, InvalidWalrusRef> {
    let quilt = BlobId::parse_any(&decode(quilt)).map_err(InvalidContentId::Blob)?;
    if name.is_empty() {
        return Ok(WalrusRef::Blob(quilt));
    }
    Ok(WalrusRef::QuiltFile { quilt, identifier: decode(&name.join("/")) })
}

fn decode(segment: &str) -> String {
    percent_decode_str(segment).decode_utf8_lossy().into_owned()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const BLOB: &str = "3GPQL3HZNnFhN_F7l5Aa-X1VOtAKwIsg9zuWk8R81v4";
    const DECIMAL: &str =
        "115266429928251495341554418733506437537355316002977678939293217155078572499932";

    #[test]
    fn every_id_and_aggregator_url_is_recognized() {
        let id: BlobId = BLOB.parse().unwrap();
        let patch = QuiltPatchId::new(id, 1, 2).unwrap();
        let object: ObjectId = "0x2a".parse().unwrap();
        let blob = || WalrusRef::Blob(id);
        let file = |name: &str| WalrusRef::QuiltFile { quilt: id, identifier: name.to_owned() };
        for (text, expected) in [
            (BLOB.to_owned(), blob()),
            (DECIMAL.to_owned(), blob()),
            (format!(" =\"{BLOB}\"\u{200b}"), blob()),
            (format!("/walrus/{BLOB}/*"), blob()),
            (format!("a.example/cdn/{BLOB}?width=9"), blob()),
            (format!("https://a.example/v1/blobs/{DECIMAL}/"), blob()),
            (format!("https://a.example/token/v1/blobs/{BLOB}"), blob()),
            (format!("http://[::1]:80/v1alpha/blobs/{BLOB}/stream"), blob()),
            (format!("/v1/quilts/{BLOB}/patches"), blob()),
            (patch.to_string(), WalrusRef::Patch(patch)),
            (format!("/v1/blobs/by-quilt-patch-id/{patch}"), WalrusRef::Patch(patch)),
            (object.to_string(), WalrusRef::Object(object)),
            ("/v1/blobs/by-object-id/0x2a".to_owned(), WalrusRef::Object(object)),
            (format!("/v1/blobs/by-quilt-id/{BLOB}/%2Fa%20b.txt"), file("/a b.txt")),
            (format!("https://a.example/cdn/{BLOB}/img/a.png#top"), file("img/a.png")),
        ] {
            assert_eq!(text.parse::<WalrusRef>(), Ok(expected), "{text}");
        }
    }

    #[test]
    fn text_that_is_not_one_blob_or_file_is_rejected_with_its_cause() {
        for (text, expected) in [
            ("0x2a".to_owned(), InvalidWalrusRef::ShortObject),
            (format!("/v1/blobs/{BLOB}/byte-range?start=0&length=1"), InvalidWalrusRef::NotOneBlob),
            (format!("/v1alpha/blobs/concat?ids={BLOB},{BLOB}"), InvalidWalrusRef::NotOneBlob),
            ("https://a.example/cdn/n/photos/a.jpg".to_owned(), InvalidWalrusRef::NamedUrl),
            (format!("a.png,https://a.example/v1/blobs/{BLOB}"), InvalidWalrusRef::UnknownUrl),
            ("img/a.png".to_owned(), InvalidWalrusRef::UnknownUrl),
        ] {
            assert_eq!(text.parse::<WalrusRef>(), Err(expected), "{text}");
        }
    }

    proptest! {
        #[test]
        fn a_file_in_a_quilt_survives_printing(bytes: [u8; 32], identifier in "\\PC{1,40}") {
            let file = WalrusRef::QuiltFile { quilt: BlobId::from_bytes(bytes), identifier };
            prop_assert_eq!(file.to_string().parse::<WalrusRef>(), Ok(file));
        }

        #[test]
        fn any_accepted_text_has_a_canonical_form(
            text in "(/|v1|cdn|blobs|/v1/blobs/by-object-id/0x|[0-9a-f%?:=é]){0,12}",
        ) {
            if let Ok(parsed) = text.parse::<WalrusRef>() {
                prop_assert_eq!(parsed.to_string().parse::<WalrusRef>(), Ok(parsed));
            }
        }
    }
}
