//! Parser for the tus `Upload-Metadata` header: comma-separated pairs of a name and a base64 value.

use std::collections::BTreeMap;

use base64::{
    Engine as _, alphabet,
    engine::{DecodePaddingMode, GeneralPurpose, GeneralPurposeConfig},
};
use wcdn_core::refusal::Refusal;
use wcdn_proto::pb::admin::v1 as admin;

const METADATA_HEADER: &str = "Upload-Metadata";

/// Some clients omit the padding.
const BASE64: GeneralPurpose = GeneralPurpose::new(
    &alphabet::STANDARD,
    GeneralPurposeConfig::new().with_decode_padding_mode(DecodePaddingMode::Indifferent),
);

/// Aliases that clients use for each field. The first non-empty one wins, except that all tags are merged. Other names
/// become file metadata.
const VAULT_KEYS: [&str; 2] = ["vault", "vaultId"];
const FILE_NAME_KEYS: [&str; 2] = ["filename", "name"];
const FOLDER_KEYS: [&str; 1] = ["relativePath"];
const MEDIA_TYPE_KEYS: [&str; 3] = ["filetype", "contentType", "type"];
const TAG_KEYS: [&str; 2] = ["tags", "tag"];
const EPOCHS_KEYS: [&str; 1] = ["epochs"];
const REMAINING_FILES_KEYS: [&str; 1] = ["wcdn-remaining-files"];
const FORCE_KEYS: [&str; 1] = ["wcdn-force"];

/// Prefix of the names that set a response header.
const HEADER_PREFIX: &str = "wcdn-header-";

/// Parses the header.
///
/// # Errors
/// If the header is malformed.
pub(super) fn parse_upload_metadata(header: &str) -> Result<admin::UploadHead, Refusal> {
    let mut fields = parse_pairs(header)?;
    // Uppy sends "null" for missing values.
    let is_present = |value: &String| !["", "null", "undefined"].contains(&value.as_str());
    let tags = TAG_KEYS.iter().filter_map(|name| fields.remove(*name)).filter(is_present);
    let tags = tags.collect::<Vec<_>>().join(",");
    let mut first = |names: &[&str]| {
        let found = names.iter().filter_map(|name| fields.remove(*name)).collect::<Vec<_>>();
        found.into_iter().find(is_present)
    };
    let (name, folder) = (first(&FILE_NAME_KEYS).unwrap_or_default(), first(&FOLDER_KEYS));
    let mut number = |names: [&'static str; 1]| {
        let parse = |text: String| {
            text.trim().parse().map_err(|_| {
                Refusal::invalid(names[0], format!("is {text:?}; expected a whole number"))
            })
        };
        first(&names).map(parse).transpose()
    };
    let (epochs, remaining_files) =
        (number(EPOCHS_KEYS)?.unwrap_or(0), number(REMAINING_FILES_KEYS)?);
    Ok(admin::UploadHead {
        vault: first(&VAULT_KEYS).unwrap_or_default(),
        name: prepend_folders(folder.as_deref(), name),
        media_type: first(&MEDIA_TYPE_KEYS).unwrap_or_default(),
        tags: tags
            .split(',')
            .map(str::trim)
            .filter(|it| !it.is_empty())
            .map(str::to_owned)
            .collect(),
        epochs,
        remaining_files,
        force: first(&FORCE_KEYS).is_some_and(|value| value == "true"),
        headers: fields
            .extract_if(.., |name, _| name.starts_with(HEADER_PREFIX))
            .map(|(name, value)| (name.replacen(HEADER_PREFIX, "", 1), value))
            .collect(),
        metadata: fields.into_iter().collect(),
        ..admin::UploadHead::default()
    })
}

/// Prefixes `name` with the folders of `path`. The last segment of `path` is the file's name, which may be outdated.
fn prepend_folders(path: Option<&str>, name: String) -> String {
    let Some(path) = path.map(|path| path.trim_start_matches('/')) else { return name };
    match path.rsplit_once('/') {
        _ if name.is_empty() => path.to_owned(),
        Some((folder, _)) => format!("{folder}/{name}"),
        None => name,
    }
}

fn parse_pairs(header: &str) -> Result<BTreeMap<String, String>, Refusal> {
    let mut pairs = BTreeMap::new();
    for pair in header.split(',').map(str::trim).filter(|pair| !pair.is_empty()) {
        let (name, value) = pair.split_once(' ').unwrap_or((pair, ""));
        let truncated: String = name.chars().take(80).collect();
        let invalid = |problem: &str| {
            Refusal::invalid(METADATA_HEADER, format!("has {truncated:?}, {problem}"))
        };
        let bytes =
            BASE64.decode(value.trim()).map_err(|_| invalid("whose value is not valid base64"))?;
        let value =
            String::from_utf8(bytes).map_err(|_| invalid("whose value is not valid UTF-8"))?;
        if pairs.insert(name.to_owned(), value).is_some() {
            return Err(invalid("which appears twice"));
        }
    }
    Ok(pairs)
}

#[cfg(test)]
mod tests {
    use base64::engine::general_purpose::STANDARD;
    use proptest::prelude::*;

    use super::*;

    fn written(pairs: &[(&str, &str)]) -> String {
        let pair = |(name, value): &(&str, &str)| format!("{name} {}", STANDARD.encode(value));
        pairs.iter().map(pair).collect::<Vec<_>>().join(",")
    }

    #[test]
    fn client_metadata_aliases_are_equivalent() {
        let head = |pairs: &[(&str, &str)]| parse_upload_metadata(&written(pairs)).unwrap();
        let of_tusky =
            head(&[("vaultId", "photos"), ("filename", "a.png"), ("filetype", "image/png")]);
        assert_eq!((of_tusky.vault.as_str(), of_tusky.name.as_str()), ("photos", "a.png"));
        assert_eq!(of_tusky.media_type, "image/png");
        let of_uppy = head(&[
            ("name", "a.png"),
            ("type", "image/png"),
            ("relativePath", "null"),
            ("by", "Ann"),
        ]);
        assert_eq!((of_uppy.name.as_str(), of_uppy.metadata.len()), ("a.png", 1));
        let ours = head(&[("tags", "summer, 2026"), ("tag", "new"), ("epochs", "5")]);
        assert_eq!(ours.tags, ["summer", "2026", "new"]);
        assert_eq!(ours.epochs, 5);
        assert!(parse_upload_metadata(&written(&[("epochs", "many")])).is_err());
    }

    #[test]
    fn folders_come_from_the_path_and_the_name_from_the_name() {
        for (path, name, expected) in [
            ("/summer/a.png", "a.png", "summer/a.png"),
            ("summer/day/a.png", "renamed.png", "summer/day/renamed.png"),
            ("a.png", "b.png", "b.png"),
            ("summer/a.png", "", "summer/a.png"),
        ] {
            let head =
                parse_upload_metadata(&written(&[("relativePath", path), ("name", name)])).unwrap();
            assert_eq!(head.name, expected);
        }
    }

    #[test]
    fn invalid_metadata_is_rejected() {
        for wrong in ["name !", "name YQ==,name YQ==", "name /w=="] {
            assert!(parse_upload_metadata(wrong).is_err(), "{wrong}");
        }
        assert_eq!(parse_upload_metadata("").unwrap(), admin::UploadHead::default());
        assert_eq!(parse_upload_metadata("name YQ, is_private").unwrap().name, "a");
    }

    proptest! {
        #[test]
        fn values_come_out_as_they_were_put_in(
            pairs in prop::collection::btree_map("x-[a-z]{1,9}", "\\PC{0,40}", 0..6),
        ) {
            let listed: Vec<_> = pairs.iter().map(|(a, b)| (a.as_str(), b.as_str())).collect();
            let read: BTreeMap<_, _> = parse_upload_metadata(&written(&listed)).unwrap().metadata.into_iter().collect();
            prop_assert_eq!(read, pairs);
        }

        #[test]
        fn metadata_parser_never_panics(
            text in "[ -~]{0,80}", pair in "([a-z]{1,8} [A-Za-z0-9+/=]{0,9},?)*",
        ) {
            let _read_or_refused = (parse_upload_metadata(&text).is_ok(), parse_upload_metadata(&pair).is_ok());
        }
    }
}
