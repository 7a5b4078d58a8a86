//! The export manifest: one row per version, as CSV or JSON.

use std::{
    collections::BTreeMap,
    fs::{self, File},
    io::{self, BufWriter, Write},
    path::{Path, PathBuf},
};

use serde::Serialize;
use wcdn_proto::{
    pb::admin::v1::{self as admin, Version},
    written::{escape_spreadsheet_formulas, visible_json},
};

use crate::{
    commands::files::print::{has_complete_part_list, state_label},
    files, output, text,
};

/// A manifest being written. It has a temporary name until it is complete.
pub(super) struct ManifestWriter {
    format: ManifestFormatWriter,
    /// The temporary path and the final path.
    paths: Option<[PathBuf; 2]>,
    /// Number of rows whose blob ID refers to ciphertext.
    encrypted_rows: u64,
    /// Whether the vault has end-to-end encryption.
    pub(super) is_end_to_end_encrypted: bool,
}

enum ManifestFormatWriter {
    Csv(Box<csv::Writer<Box<dyn Write>>>),
    Json { writer: Box<dyn Write>, is_empty: bool },
}

/// One file version in the manifest.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
struct ManifestRow<'a> {
    vault: String,
    name: String,
    version: u32,
    current: bool,
    status: &'a str,
    blob_id: &'a str,
    size: u64,
    content_type: String,
    /// Comma-separated.
    tags: String,
    /// JSON-encoded, also in CSV output.
    metadata: String,
    uploaded_at: Option<String>,
    uploaded_by: String,
    end_epoch: Option<u32>,
    ends_at: Option<String>,
    file_id: &'a str,
    /// Set if the blob is ciphertext.
    encryption: Option<&'static str>,
    /// The space-separated blob IDs of a split version, in order.
    parts: Option<String>,
}

impl ManifestWriter {
    /// Starts a manifest at `path`, or on standard output. A path's extension selects the format.
    pub(super) fn create(path: Option<&Path>, is_json: bool) -> io::Result<Self> {
        let is_json = path.map_or(is_json, |path| path.extension().is_some_and(|it| it == "json"));
        let paths = path.map(|path| [files::temp_path_with_suffix(path, ".part"), path.to_owned()]);
        let mut writer: Box<dyn Write> = match &paths {
            Some([part, _]) => Box::new(BufWriter::new(File::create(part)?)),
            None => output::data(),
        };
        let format = if is_json {
            writer.write_all(b"{\"versions\": [")?;
            ManifestFormatWriter::Json { writer, is_empty: true }
        } else {
            // Quote fields with `#`, which readers would otherwise parse as a comment.
            ManifestFormatWriter::Csv(Box::new(
                csv::WriterBuilder::new().comment(Some(b'#')).from_writer(writer),
            ))
        };
        Ok(Self { format, paths, encrypted_rows: 0, is_end_to_end_encrypted: false })
    }

    pub(super) fn add(&mut self, file: &admin::File, version: &Version) -> io::Result<()> {
        let current = file.current.as_ref().map(|current| current.number);
        let metadata: BTreeMap<_, _> = file.metadata.iter().collect();
        let is_csv = matches!(self.format, ManifestFormatWriter::Csv(_));
        // Escape user-supplied text against formula injection. `wcdn vaults import blobs` reverses this.
        let escape =
            |text: &str| if is_csv { escape_spreadsheet_formulas(text) } else { text.to_owned() };
        let encryption = match self.is_end_to_end_encrypted {
            true => Some("end-to-end"),
            false => version.server_side_encryption.then_some("server-side"),
        };
        self.encrypted_rows += u64::from(encryption.is_some());
        let row = ManifestRow {
            vault: escape(&file.vault),
            name: escape(&file.name),
            version: version.number,
            current: current == Some(version.number),
            status: state_label(version.state()),
            blob_id: &version.content_id,
            size: version.size,
            content_type: escape(&version.media_type),
            tags: escape(&file.tags.join(", ")),
            metadata: escape(&serde_json::to_string(&metadata)?),
            uploaded_at: text::time(version.created_at_ms),
            uploaded_by: escape(&version.created_by),
            end_epoch: Some(version.end_epoch).filter(|epoch| *epoch > 0),
            ends_at: text::time(version.ends_at_ms).filter(|_| version.ends_at_ms > 0),
            file_id: &file.id,
            encryption,
            parts: part_ids(version),
        };
        match &mut self.format {
            ManifestFormatWriter::Csv(table) => table.serialize(row).map_err(io::Error::from),
            ManifestFormatWriter::Json { writer, is_empty } => {
                let separator = if std::mem::take(is_empty) { "\n" } else { ",\n" };
                write!(writer, "{separator}{}", visible_json(serde_json::to_string(&row)?))
            }
        }
    }

    /// Flushes the manifest and renames it to its final path.
    pub(super) fn finish(self) -> io::Result<()> {
        match self.format {
            ManifestFormatWriter::Csv(mut table) => table.flush()?,
            ManifestFormatWriter::Json { mut writer, .. } => {
                writer.write_all(b"\n]}\n")?;
                writer.flush()?;
            }
        }
        if self.encrypted_rows > 0 {
            output::print_warning(&format!(
                "the list has {} and no keys, so `wcdn vaults import blobs` rejects those rows; download the files \
                 with --to, or export their keys with --catalog",
                text::count(self.encrypted_rows, "encrypted version")
            ));
        }
        match self.paths {
            Some([part, name]) => fs::rename(part, name),
            None => Ok(()),
        }
    }
}

/// Joins the blob IDs of a split version. An incomplete list is omitted.
fn part_ids(version: &Version) -> Option<String> {
    let ids: Vec<&str> = version.parts.iter().map(|part| part.blob_id.as_str()).collect();
    has_complete_part_list(version).then(|| ids.join(" "))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn written(name: &str) -> String {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join(name);
        let version = Version { number: 1, content_id: "id".to_owned(), ..Version::default() };
        let file = admin::File {
            vault: "photos".to_owned(),
            name: "a, \"b\".txt".to_owned(),
            current: Some(version.clone()),
            ..admin::File::default()
        };
        let mut list = ManifestWriter::create(Some(&path), false).unwrap();
        list.add(&file, &version).unwrap();
        list.add(&file, &Version { number: 2, ..version }).unwrap();
        assert!(!path.exists(), "it is there once it is whole");
        list.finish().unwrap();
        fs::read_to_string(path).unwrap()
    }

    #[test]
    fn csv_has_one_row_per_version_and_quotes_names() {
        let text = written("photos.csv");
        let lines: Vec<&str> = text.lines().collect();
        assert!(lines[0].starts_with("vault,name,version,current,status,blobId,size,"), "{text}");
        assert!(lines[1].starts_with("photos,\"a, \"\"b\"\".txt\",1,true,unknown,id,0,"), "{text}");
        assert_eq!(lines.len(), 3);
    }

    #[test]
    fn csv_escapes_names_that_look_like_formulas() {
        let folder = tempfile::tempdir().unwrap();
        let file = admin::File { name: "=1+1;@a".to_owned(), ..admin::File::default() };
        for (name, expected) in [("a.csv", ",'=1+1;'@a,"), ("a.json", "\"=1+1;@a\"")] {
            let path = folder.path().join(name);
            let mut list = ManifestWriter::create(Some(&path), false).unwrap();
            list.add(&file, &Version::default()).unwrap();
            list.finish().unwrap();
            let text = fs::read_to_string(path).unwrap();
            assert!(text.contains(expected), "{text}");
        }
    }

    #[test]
    fn a_list_can_have_the_longest_file_name() {
        assert_eq!(written(&"é".repeat(127)).lines().count(), 3);
    }

    #[test]
    fn json_manifest_parses_and_lists_every_version() {
        let list: serde_json::Value = serde_json::from_str(&written("photos.json")).unwrap();
        assert_eq!(list["versions"][1]["name"], "a, \"b\".txt");
        assert_eq!(list["versions"][1]["current"], false);
    }
}
