//! Resolves a row of a list to the files that it stands for: one blob, one file of a quilt, or all files of a quilt.

use wcdn_proto::{BlobId, ContentId, ObjectId, WalrusRef};
use wcdn_site::media_type::MediaType;
use wcdn_walrus::quilt::QuiltPatch;

use super::{Importer, quilts::BlobKind};
use crate::refusal::Refusal;

/// A file that a row stands for.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct ResolvedFile {
    /// The name in the vault, which is not validated yet.
    pub(super) name: String,
    pub(super) content: ContentId,
    /// The size, if resolving the row has revealed it.
    pub(super) bytes: Option<u64>,
    /// The media type that the quilt or the Sui object records. It may be empty or invalid.
    pub(super) recorded_type: String,
    /// Whether the row describes this file alone, so that the row's type and size apply to it.
    pub(super) is_whole_row: bool,
}

/// The row's name and ID.
pub(super) struct Row<'a> {
    /// Empty if the row has no name.
    pub(super) name: &'a str,
    pub(super) reference: WalrusRef,
}

impl Importer {
    /// Returns the files of a row, in a stable order.
    ///
    /// # Errors
    /// [`Refusal::NoContent`] and [`Refusal::NoSource`]; [`Refusal::Invalid`] if the row does not identify a file.
    pub(super) async fn resolve_row(&self, row: &Row<'_>) -> Result<Vec<ResolvedFile>, Refusal> {
        let (blob, recorded_type) = match &row.reference {
            WalrusRef::Patch(patch) if !row.name.is_empty() => {
                return Ok(vec![ResolvedFile::new(row.name, ContentId::Patch(*patch))]);
            }
            WalrusRef::Patch(patch) => {
                let index = self.0.quilts.index(&self.0.sources, patch.quilt()).await;
                let index =
                    index.map_err(|failure| failure.into_refusal(ContentId::Patch(*patch)))?;
                return select_files(row, patch.quilt(), index.patches());
            }
            WalrusRef::Blob(blob) | WalrusRef::QuiltFile { quilt: blob, .. } => {
                (*blob, String::new())
            }
            WalrusRef::Object(object) => self.resolve_object(*object).await?,
        };
        match self.0.quilts.inspect(&self.0.sources, blob, None).await? {
            BlobKind::Quilt(index) => select_files(row, blob, index.patches()),
            BlobKind::Plain { .. } if matches!(row.reference, WalrusRef::QuiltFile { .. }) => {
                let problem = format!("is a file in {blob}, which is not a quilt; check the URL");
                Err(Refusal::invalid("content", problem))
            }
            BlobKind::Plain { bytes } => {
                let id = row.reference.to_string();
                let name = if row.name.is_empty() { id.as_str() } else { row.name };
                let file = ResolvedFile::new(name, ContentId::Blob(blob));
                Ok(vec![ResolvedFile { bytes: Some(bytes), recorded_type, ..file }])
            }
        }
    }

    /// Returns an object's blob, and the media type among its attributes.
    async fn resolve_object(&self, object: ObjectId) -> Result<(BlobId, String), Refusal> {
        // Aggregators return 500 for an object that is missing or has another type, so that looks like an outage.
        let resolved = self.0.sources.resolve_object(object).await.map_err(|_| {
            let problem = format!(
                "is the Sui object {object}, for which no aggregator returned a blob; check that it \
                 is a Walrus blob object on this network, and try again or list its blob ID"
            );
            Refusal::invalid("content", problem)
        })?;
        Ok((resolved.blob, resolved.content_type.unwrap_or_default()))
    }
}

impl ResolvedFile {
    fn new(name: &str, content: ContentId) -> Self {
        let name = relative_name(name).to_owned();
        Self { name, content, bytes: None, recorded_type: String::new(), is_whole_row: true }
    }

    fn in_quilt(name: &str, quilt: BlobId, file: &QuiltPatch) -> Self {
        let tag = file.tags.iter().find(|(key, _)| key.eq_ignore_ascii_case("content-type"));
        let recorded_type = tag.map(|(_, value)| value.clone()).unwrap_or_default();
        Self { recorded_type, ..Self::new(name, ContentId::Patch(file.id(quilt))) }
    }
}

/// Removes the leading `/` that Walrus Sites and many quilts put before a path.
pub(super) fn relative_name(name: &str) -> &str {
    name.trim_start_matches('/')
}

/// Returns a media type that Walrus records, unless it is invalid or generic. The result is then empty.
pub(crate) fn specific_media_type(recorded: &str) -> String {
    let media = MediaType::declared(recorded).filter(|media| !media.is_generic());
    media.map(|media| media.as_str().to_owned()).unwrap_or_default()
}

/// Selects the files of a quilt that a row stands for.
fn select_files(
    row: &Row<'_>,
    quilt: BlobId,
    files: &[QuiltPatch],
) -> Result<Vec<ResolvedFile>, Refusal> {
    let file = match &row.reference {
        WalrusRef::Patch(patch) => {
            let file = files.iter().find(|file| file.id(quilt) == *patch);
            file.ok_or(Refusal::NoContent { id: ContentId::Patch(*patch) })?
        }
        WalrusRef::QuiltFile { identifier, .. } => find(files, identifier).ok_or_else(|| {
            let shown: String = identifier.chars().take(100).collect();
            let problem = format!(
                "is the file {shown:?}, which the quilt {quilt} does not contain; \
                 /v1/quilts/{quilt}/patches lists its files"
            );
            Refusal::invalid("content", problem)
        })?,
        _ if row.name.is_empty() || row.name.ends_with('/') => {
            return Ok(all_files(row.name, quilt, files));
        }
        WalrusRef::Blob(_) | WalrusRef::Object(_) => match (find(files, row.name), files) {
            (Some(file), _) => file,
            (None, [only]) => only,
            (None, _) => {
                let problem = format!(
                    "is not one of the {} files in the quilt {quilt}; list the file's patch ID, or \
                     end the name with \"/\" to import all of them into that folder",
                    files.len()
                );
                return Err(Refusal::invalid("name", problem));
            }
        },
    };
    let name = if row.name.is_empty() { file.identifier.as_str() } else { row.name };
    Ok(vec![ResolvedFile::in_quilt(name, quilt, file)])
}

pub(super) fn all_files(folder: &str, quilt: BlobId, files: &[QuiltPatch]) -> Vec<ResolvedFile> {
    let folder = folder.trim_matches('/');
    let resolve = |file: &QuiltPatch| {
        let name = format!("{folder}/{}", relative_name(&file.identifier));
        ResolvedFile { is_whole_row: false, ..ResolvedFile::in_quilt(&name, quilt, file) }
    };
    files.iter().map(resolve).collect()
}

/// Finds a file by its name, with or without a leading `/`.
fn find<'a>(files: &'a [QuiltPatch], name: &str) -> Option<&'a QuiltPatch> {
    let exact = files.iter().find(|file| file.identifier == name);
    let name = relative_name(name);
    let relative = || files.iter().find(|file| relative_name(&file.identifier) == name);
    exact.or_else(relative)
}

#[cfg(test)]
mod tests {
    use wcdn_walrus::quilt::Tags;

    use super::*;

    const QUILT: BlobId = BlobId::from_bytes([7; 32]);

    fn files() -> [QuiltPatch; 2] {
        let file = |identifier: &str, start: u16| QuiltPatch {
            identifier: identifier.to_owned(),
            start,
            end: start + 1,
            tags: Tags::from([("Content-Type".to_owned(), format!("image/x-{start}"))]),
        };
        [file("/img/a.png", 1), file("b", 2)]
    }

    /// Returns each selected file as its name and its recorded type, or the error message.
    fn select(name: &str, reference: WalrusRef, files: &[QuiltPatch]) -> String {
        match select_files(&Row { name, reference }, QUILT, files) {
            Ok(files) => {
                let describe =
                    |file: &ResolvedFile| format!("{}={}", file.name, file.recorded_type);
                Vec::from_iter(files.iter().map(describe)).join(" ")
            }
            Err(refusal) => refusal.message(),
        }
    }

    #[test]
    fn a_row_selects_one_file_of_a_quilt_or_all_of_them() {
        let files = files();
        let blob = || WalrusRef::Blob(QUILT);
        let by_name = |name: &str| WalrusRef::QuiltFile { quilt: QUILT, identifier: name.into() };
        for (name, reference, expected) in [
            ("", blob(), "img/a.png=image/x-1 b=image/x-2"),
            ("/", blob(), "img/a.png=image/x-1 b=image/x-2"),
            ("b/", blob(), "b/img/a.png=image/x-1 b/b=image/x-2"),
            ("img/a.png", blob(), "img/a.png=image/x-1"),
            ("/b", blob(), "b=image/x-2"),
            ("", by_name("/img/a.png"), "img/a.png=image/x-1"),
            ("c.png", by_name("b"), "c.png=image/x-2"),
            ("", WalrusRef::Patch(files[1].id(QUILT)), "b=image/x-2"),
        ] {
            assert_eq!(select(name, reference, &files), expected, "{name}");
        }
        assert_eq!(select("17", blob(), &files[1..]), "17=image/x-2");
    }

    #[test]
    fn a_file_that_the_quilt_lacks_is_an_error() {
        let files = files();
        let missing = WalrusRef::QuiltFile { quilt: QUILT, identifier: "c".into() };
        for (name, reference, expected) in [
            ("c.png", WalrusRef::Blob(QUILT), "is not one of the 2 files"),
            ("17", WalrusRef::Blob(QUILT), "is not one of the 2 files"),
            ("b", missing, "does not contain"),
            ("", WalrusRef::Patch(files[1].id(QUILT)), "was not found"),
        ] {
            let is_patch = matches!(reference, WalrusRef::Patch(_));
            let files = if is_patch { &files[..1] } else { &files[..] };
            let message = select(name, reference, files);
            assert!(message.contains(expected), "{message}");
        }
    }
}
