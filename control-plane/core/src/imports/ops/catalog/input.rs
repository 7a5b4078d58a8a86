//! Parsing and validation of a catalog. Does no I/O.

use std::collections::BTreeMap;

use http::HeaderName;
use serde::Deserialize;
use wcdn_crypto::{
    content::{ContentKey, ciphertext_len, export_sealer},
    sealing::Sealer,
};
use wcdn_ipfs::Cid;
use wcdn_proto::{BlobId, ContentId, stored_headers::STORED_HEADERS};
use wcdn_site::media_type::MediaType;
use wcdn_store::{
    catalog::{
        record::{FileRecord, Header, Record, VaultRecord, VersionRecord},
        rows::VersionRow,
    },
    files::{media_type, model::MAX_TAGS},
    imports::split::linked_split_id,
    s3::model::{ObjectAttributes, ObjectChecksum, ObjectDetails, ObjectKey},
    vaults::export::{END_TO_END_FORMAT, MAX_PARTS, MAX_VERSIONS},
};

use crate::{ops::parse, refusal::Refusal};

const MAX_CATALOG_BYTES: usize = 4 << 20;

/// The limits of the S3 API, which are wider than those of other uploads. A tag's key is percent-encoded.
const MAX_S3_TAG_CHARS: usize = 3 * 128 + 1 + 256;
const MAX_S3_METADATA_BYTES: usize = 2 << 10;
const MAX_HEADER_BYTES: usize = 8 << 10;

/// Maximum length of an ETag or a checksum.
const MAX_HASH_CHARS: usize = 64;

/// The part of a catalog in one request.
pub(super) struct Catalog {
    /// Opens the wrapped keys.
    pub(super) sealer: Sealer,
    pub(super) vault: Box<VaultRecord>,
    pub(super) files: Vec<FileRecord>,
}

pub(super) struct CatalogFile {
    pub(super) key: ObjectKey,
    pub(super) tags: Vec<String>,
    pub(super) metadata: BTreeMap<String, String>,
    /// Each has different content. The current version is last.
    pub(super) versions: Vec<CatalogVersion>,
}

pub(super) struct CatalogVersion {
    pub(super) number: i64,
    /// For a split file, the ID that is derived from `parts`.
    pub(super) content: ContentId,
    pub(super) parts: Vec<BlobId>,
    /// The size that the content must have on Walrus.
    pub(super) length: u64,
    /// The value to store.
    pub(super) media_type: String,
    /// The ETag is empty unless the version was written through S3.
    pub(super) details: ObjectDetails,
    pub(super) encryption: Option<ClaimedEncryption>,
}

/// A key, and the properties of the plaintext according to the catalog.
pub(super) struct ClaimedEncryption {
    pub(super) key: ContentKey,
    pub(super) size: u64,
    pub(super) digest: [u8; 32],
    pub(super) cid: Option<Cid>,
}

/// The imported fields of `s3_details`.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Details {
    attributes: ObjectAttributes,
    checksum: Option<ObjectChecksum>,
}

impl Catalog {
    /// Parses the lines of a request. Errors never quote them, because they contain keys.
    pub(super) fn parse(text: &str, network: &str) -> Result<Self, Refusal> {
        if text.len() > MAX_CATALOG_BYTES {
            return Err(invalid("is larger than 4 MiB; send fewer files in each request"));
        }
        parse::entries::check_json(text.as_bytes())?;
        let mut records = text.lines().map(serde_json::from_str::<Record>);
        let Some(Ok(Record::Catalog(header))) = records.next() else {
            return Err(invalid(
                "does not start with a header; create it with `wcdn vaults export --catalog`",
            ));
        };
        let sealer = check_header(&header, network)?;
        let Some(Ok(Record::Vault(vault))) = records.next() else {
            return Err(damaged("vault record"));
        };
        let mut files: Vec<FileRecord> = Vec::new();
        let mut versions = 0;
        for record in records {
            let Ok(Record::File(file)) = record else { return Err(damaged("file record")) };
            versions += file.versions.len().max(1);
            if versions > MAX_VERSIONS {
                return Err(invalid(&format!(
                    "has more than {MAX_VERSIONS} versions; send fewer files in each request"
                )));
            }
            files.push(*file);
        }
        let parts: usize =
            files.iter().flat_map(|file| &file.versions).map(|it| it.parts.len()).sum();
        if parts > MAX_PARTS {
            return Err(invalid(&format!(
                "has more than {MAX_PARTS} parts; send fewer files in each request"
            )));
        }
        Ok(Self { sealer, vault, files })
    }

    pub(super) fn has_keys(&self) -> bool {
        self.files.iter().flat_map(|file| &file.versions).any(|it| is_encrypted(&it.version))
    }
}

fn check_header(header: &Header, network: &str) -> Result<Sealer, Refusal> {
    if header.format > END_TO_END_FORMAT {
        return Err(invalid(&format!(
            "has format {}, but this control plane reads formats up to {END_TO_END_FORMAT}; the operator must upgrade it",
            header.format
        )));
    }
    let (Some(source), Some(key)) = (&header.network, &header.export_key) else {
        return Err(invalid(
            "is not a vault export; create one with `wcdn vaults export --catalog`",
        ));
    };
    if source != network {
        let source: String = source.chars().take(40).collect();
        return Err(invalid(&format!(
            "is for the Walrus network {source:?}, but this deployment uses {network:?}; download the files with \
             `wcdn vaults export --to`, and upload them"
        )));
    }
    let key: [u8; 32] = key.0[..].try_into().map_err(|_| damaged("export key"))?;
    Ok(export_sealer(&key))
}

impl CatalogFile {
    pub(super) fn parse(record: &FileRecord, sealer: &Sealer) -> Result<Self, Refusal> {
        let entry = &record.entry;
        let name = parse::file_name(&entry.name.0)?;
        let key = ObjectKey::parse(&entry.spelling.as_ref().unwrap_or(&entry.name).0).ok();
        let key = key.filter(|key| key.file_name() == Some(&name));
        let metadata: BTreeMap<String, String> =
            parse_nested_json(&entry.metadata).ok_or_else(|| damaged("metadata field"))?;
        let mut ordered = Vec::from_iter(&record.versions);
        ordered.sort_by_key(|it| (it.version.number == entry.current, it.version.number));
        if ordered.last().is_none_or(|it| it.version.number != entry.current) {
            return Err(damaged("current version"));
        }
        let mut versions: Vec<CatalogVersion> = Vec::new();
        for record in ordered {
            let version = CatalogVersion::parse(record, name.as_str(), sealer)?;
            // The content identifies the version at which an interrupted import resumes.
            versions.retain(|earlier| earlier.content != version.content);
            versions.push(version);
        }
        Ok(Self {
            key: key.ok_or_else(|| damaged("S3 key"))?,
            tags: parse_tags(&entry.tags)?,
            metadata: parse::metadata(metadata)?,
            versions,
        })
    }
}

impl CatalogVersion {
    fn parse(record: &VersionRecord, name: &str, sealer: &Sealer) -> Result<Self, Refusal> {
        let VersionRecord { version, blob, .. } = record;
        let encryption = match is_encrypted(version) {
            true => Some(parse_encryption(version, sealer).ok_or_else(|| damaged("file key"))?),
            false => None,
        };
        let length = match &encryption {
            Some(encryption) => ciphertext_len(encryption.size),
            None => u64::try_from(blob.length).map_err(|_| damaged("length"))?,
        };
        let parts = record.parts.iter().map(|part| BlobId::try_from(&part.content.0[..]));
        let parts = parts.collect::<Result<Vec<_>, _>>().map_err(|_| damaged("part"))?;
        let content = if parts.is_empty() {
            ContentId::try_from(&blob.content.0[..]).map_err(|_| damaged("blob ID"))?
        } else {
            ContentId::Blob(linked_split_id(parts.iter().copied()))
        };
        let served = MediaType::declared(&media_type::for_name(&version.media_type, name));
        Ok(Self {
            number: version.number,
            content,
            parts,
            length,
            media_type: served
                .map(|it| media_type::to_exact_type(it.as_str(), name))
                .unwrap_or_default(),
            details: parse_details(version).ok_or_else(|| damaged("ETag or header"))?,
            encryption,
        })
    }
}

/// Any sign of encryption counts, so that a version that has lost its key is not imported as plain text.
fn is_encrypted(version: &VersionRow) -> bool {
    version.key_id.is_some() || version.wrapped_key.is_some() || version.plain_size.is_some()
}

fn parse_encryption(version: &VersionRow, sealer: &Sealer) -> Option<ClaimedEncryption> {
    let wrapped = &version.wrapped_key.as_ref()?.0;
    Some(ClaimedEncryption {
        key: ContentKey::from_wrapped(sealer, version.key_id.as_deref()?, wrapped)?,
        size: u64::try_from(version.plain_size?).ok()?,
        digest: version.plain_digest.as_ref()?.0[..].try_into().ok()?,
        cid: version.plain_cid.as_deref().map(str::parse::<Cid>).transpose().ok()?,
    })
}

fn parse_tags(text: &str) -> Result<Vec<String>, Refusal> {
    let tags = Vec::from_iter(text.lines().take(MAX_TAGS + 1).map(str::to_owned));
    parse::check_tag_count(tags.len(), 0)?;
    let mut s3_tags = tags.clone();
    s3_tags.retain(|tag| {
        tag.contains('=') && tag.chars().count() <= MAX_S3_TAG_CHARS && is_one_line(tag)
    });
    parse::replaced_tags(tags, &s3_tags)
}

fn parse_details(version: &VersionRow) -> Option<ObjectDetails> {
    let Details { mut attributes, checksum } = parse_nested_json(&version.s3_details)?;
    let is_from_s3 = !version.etag.is_empty();
    attributes.headers.retain(|name, _| {
        STORED_HEADERS.contains(&name.as_str()) || (is_from_s3 && name == "content-type")
    });
    let ObjectAttributes { headers, metadata, .. } = &attributes;
    let is_hash = |text: &str| {
        text.len() <= MAX_HASH_CHARS
            && text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"+/=-".contains(&byte))
    };
    let metadata_bytes: usize = metadata.iter().map(|(name, value)| name.len() + value.len()).sum();
    let is_valid = is_hash(&version.etag)
        && checksum.as_ref().is_none_or(|checksum| is_hash(&checksum.value))
        && headers.values().map(String::len).sum::<usize>() <= MAX_HEADER_BYTES
        && metadata_bytes <= MAX_S3_METADATA_BYTES
        && metadata.keys().all(|name| HeaderName::try_from(format!("x-amz-meta-{name}")).is_ok())
        && headers.values().chain(metadata.values()).all(|value| is_one_line(value));
    is_valid.then(|| ObjectDetails {
        etag: version.etag.clone(),
        attributes,
        checksum,
        parts: Vec::new(),
    })
}

/// Parses a column that holds JSON, or is empty.
fn parse_nested_json<T: serde::de::DeserializeOwned>(text: &str) -> Option<T> {
    parse::entries::check_json(text.as_bytes()).ok()?;
    serde_json::from_str(if text.is_empty() { "{}" } else { text }).ok()
}

fn is_one_line(text: &str) -> bool {
    !text.contains(|c: char| c.is_ascii_control() && c != '\t')
}

fn invalid(problem: &str) -> Refusal {
    Refusal::invalid("catalog", problem)
}

fn damaged(part: &str) -> Refusal {
    invalid(&format!("has an invalid {part}; export it again"))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use serde_json::{Value, json};
    use wcdn_store::catalog::column::Binary;

    use super::*;

    /// Parses a file whose versions are each given with a byte that stands for their content.
    fn parse_file(current: i64, versions: &[(u8, Value)]) -> Result<CatalogFile, Refusal> {
        let versions = Vec::from_iter(versions.iter().map(|(content, version)| {
            json!({"version": version, "blob": {"content": Binary(vec![*content; 32])}})
        }));
        let record = json!({"entry": {"name": "a", "current": current}, "versions": versions});
        let record: FileRecord = serde_json::from_value(record).unwrap();
        CatalogFile::parse(&record, &export_sealer(&[1; 32]))
    }

    /// Users keep their exports, so the fixture must never change.
    #[test]
    fn a_stored_export_of_format_1_is_read_with_its_keys() {
        let catalog = Catalog::parse(include_str!("format-1.jsonl"), "local").unwrap();
        let vault = &catalog.vault.settings;
        assert_eq!(
            [vault.epochs, vault.renews, vault.access, vault.server_side_encryption],
            [5, 1, 3, 1]
        );
        let file = CatalogFile::parse(&catalog.files[0], &catalog.sealer).unwrap();
        assert_eq!(file.key.name().as_str(), "a.pdf");
        assert_eq!(file.tags, ["tax"]);
        assert_eq!(file.metadata["year"], "2026");

        let [plain, encrypted] = &file.versions[..] else { panic!("expected two versions") };
        assert_eq!((plain.content.to_vec(), plain.length), (vec![7; 32], 11));
        assert_eq!(plain.media_type, "application/pdf");
        assert_eq!(plain.details.etag, "0f".repeat(16));
        assert_eq!(plain.details.attributes.headers["expires"], "0");
        assert_eq!(plain.details.attributes.metadata["mtime"], "17");
        assert!(matches!(encrypted.content, ContentId::Patch(_)));
        let claimed = encrypted.encryption.as_ref().unwrap();
        assert_eq!((encrypted.length, claimed.size, claimed.digest), (205, 5, [6; 32]));
        assert!(claimed.cid.is_some());
        assert!(claimed.key.expose_identity().contains("GFPYYSJZGFPYYSJZ"));
    }

    #[test]
    fn the_current_version_is_last_and_each_content_appears_once() {
        let versions = [(7, 1), (8, 2), (9, 3), (7, 4)]
            .map(|(content, number): (u8, i64)| (content, json!({"number": number})));
        let file = parse_file(2, &versions).unwrap();
        assert_eq!(Vec::from_iter(file.versions.iter().map(|it| it.number)), [3, 4, 2]);
        assert!(parse_file(5, &versions).is_err());
    }

    #[test]
    fn a_missing_key_or_an_invalid_header_is_rejected() {
        let details = |attributes: Value| json!({"s3_details": json!({"attributes": attributes}).to_string()});
        assert!(parse_file(0, &[(1, details(json!({"headers": {"expires": "0"}})))]).is_ok());
        for version in [
            json!({"plain_size": 5}),
            json!({"key_id": "a", "wrapped_key": "AAAA", "plain_size": 5}),
            json!({"etag": "a\"b"}),
            details(json!({"headers": {"expires": "0\nset-cookie: a"}})),
            details(json!({"metadata": {"a b": "c"}})),
        ] {
            assert!(parse_file(0, &[(1, version.clone())]).is_err(), "{version}");
        }
    }

    proptest! {
        #[test]
        fn arbitrary_text_is_rejected_without_a_panic(text: String) {
            prop_assert!(Catalog::parse(&text, "local").is_err());
            for field in ["media_type", "etag", "s3_details", "key_id"] {
                drop(parse_file(0, &[(1, json!({field: text}))]));
            }
        }
    }
}
