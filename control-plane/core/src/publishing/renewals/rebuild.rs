//! Builds a new quilt from the files of old ones. The same files of the same quilts always give the same ID.

use std::collections::{BTreeMap, BTreeSet};

use wcdn_proto::{BlobId, CertifiedBlob};
use wcdn_store::{files::log_change::PatchMove, publishing::repack::QuiltFile};
use wcdn_walrus::{Encoding, QuiltPart};

use crate::publishing::{
    columns::SpooledQuilt,
    quilts::{SALT_TAG, lay_out, salt},
};

/// The verified files for a new quilt.
#[derive(Debug, Default)]
pub(super) struct KeptFiles {
    /// Each row of `blobs`, with its bytes.
    pub(super) files: Vec<(QuiltFile, QuiltPart)>,
    /// The quilts that earlier attempts ordered for these files.
    pub(super) ordered: BTreeSet<BlobId>,
    /// Whether files were read from such a quilt, which may be their only copy.
    pub(super) is_from_ordered: bool,
}

/// A new quilt that is ready to be stored.
#[derive(Debug)]
pub(super) struct RebuiltQuilt {
    pub(super) blob: CertifiedBlob,
    pub(super) parts: Vec<QuiltPart>,
    pub(super) moves: Vec<PatchMove>,
}

/// Reads `files` from a downloaded quilt, and verifies those that have a digest. The quilt's ID covers the others.
///
/// An imported patch ID that the quilt does not have is skipped.
pub(super) fn extract_files(
    mut quilt: SpooledQuilt,
    mut files: Vec<QuiltFile>,
) -> Result<Vec<(QuiltFile, QuiltPart)>, String> {
    files.sort_by_key(|file| file.patch.start());
    let mut extracted = Vec::new();
    for file in files {
        let part = quilt.extract_file(&file.patch).map_err(|error| error.to_string())?;
        let actual = part.as_ref().map(|part| *blake3::hash(&part.content).as_bytes());
        if file.digest.is_some() && actual != file.digest {
            return Err(format!("patch {} does not match its digest", file.patch));
        }
        extracted.extend(part.map(|part| (file, part)));
    }
    Ok(extracted)
}

/// Reads `files` from the quilt that a repack built of them, and skips those that it does not have with the right digest.
pub(super) fn extract_repacked_files(
    mut quilt: SpooledQuilt,
    mut files: Vec<QuiltFile>,
) -> Result<Vec<(QuiltFile, QuiltPart)>, String> {
    // A quilt stores its files in the order of their identifiers.
    files.sort_by_cached_key(|file| file.key.to_string());
    let mut extracted = Vec::new();
    for file in files {
        let part = quilt.extract_named(&file.key.to_string()).map_err(|error| error.to_string())?;
        let part = part.filter(|part| file.digest == Some(*blake3::hash(&part.content).as_bytes()));
        extracted.extend(part.map(|part| (file, part)));
    }
    Ok(extracted)
}

/// Builds the quilt. `payer` is the ID of the vault that orders it.
pub(super) fn rebuild(
    encoding: Encoding,
    files: &[(QuiltFile, QuiltPart)],
    payer: &str,
) -> Result<RebuiltQuilt, String> {
    let mut parts = BTreeMap::<&str, QuiltPart>::new();
    for (_, part) in files {
        let kept = parts.entry(part.identifier.as_str()).or_insert_with(|| part.clone());
        if kept.content != part.content {
            return Err(format!("two files have the identifier {:?}", part.identifier));
        }
        kept.tags.remove(SALT_TAG);
    }
    let mut parts = Vec::from_iter(parts.into_values());
    // With an old quilt's ID in the salt, the new quilt differs from every earlier one.
    let seed = files.iter().map(|(file, _)| file.patch.quilt()).min();
    let (first, seed) = parts.first_mut().zip(seed).ok_or("no file can be moved")?;
    first.tags.insert(SALT_TAG.to_owned(), salt(&seed, payer));

    let (blob, index) = lay_out(encoding, parts.clone())?;
    let mut moves = Vec::new();
    for (file, part) in files {
        let patch = index.find(&part.identifier).ok_or("a file is missing from its quilt")?;
        let to = patch.id(blob.id);
        moves.push(PatchMove { key: file.key, vault: file.vault.clone(), from: file.patch, to });
    }
    Ok(RebuiltQuilt { blob, parts, moves })
}

#[cfg(test)]
mod tests {
    use std::io::Write as _;

    use wcdn_walrus::quilt::{self, NewPatch};

    use super::*;

    fn encoding() -> Encoding {
        Encoding::new(100).unwrap()
    }

    fn spool(quilt: &[u8]) -> SpooledQuilt {
        let mut file = tempfile::tempfile().unwrap();
        file.write_all(quilt).unwrap();
        SpooledQuilt::open(encoding(), file, quilt.len() as u64).unwrap().unwrap()
    }

    /// Builds a quilt with these contents, and extracts all but the first, after `change` has seen their rows.
    fn extract(
        number: u8,
        contents: &[&'static str],
        change: impl Fn(&mut QuiltFile),
    ) -> Result<Vec<(QuiltFile, QuiltPart)>, String> {
        let patches = contents.iter().map(|content| NewPatch {
            identifier: (*content).to_owned(),
            tags: BTreeMap::new(),
            data: content.as_bytes().to_vec().into(),
        });
        let built = quilt::build(encoding(), patches.collect()).unwrap();
        let files = contents[1..].iter().map(|content| {
            let digest = *blake3::hash(content.as_bytes()).as_bytes();
            let mut file = QuiltFile {
                key: BlobId::from_bytes(digest).into(),
                vault: "vault".to_owned(),
                patch: built.index.find(content).unwrap().id(BlobId::from_bytes([number; 32])),
                length: content.len() as u64,
                digest: Some(digest),
                media_type: String::new(),
                is_private_plain: false,
            };
            change(&mut file);
            file
        });
        extract_files(spool(&built.blob), files.collect())
    }

    #[test]
    fn a_rebuilt_quilt_has_only_the_kept_files_and_the_same_id_every_time() {
        let mut files = extract(1, &["deleted", "a", "b"], |_| {}).unwrap();
        files.extend(extract(2, &["replaced", "b", "c"], |_| {}).unwrap());
        let rebuilt = rebuild(encoding(), &files, "vault").unwrap();
        let contents = Vec::from_iter(rebuilt.parts.iter().map(|part| part.content.clone()));
        assert_eq!(contents, ["a", "b", "c"]);
        assert_eq!(rebuilt.moves.len(), 4);
        assert_eq!(rebuilt.moves[1].to, rebuilt.moves[2].to, "identical files share a patch");

        files.reverse();
        assert_eq!(rebuild(encoding(), &files, "vault").unwrap().blob, rebuilt.blob);
        assert_ne!(rebuild(encoding(), &files, "other").unwrap().blob, rebuilt.blob);
    }

    #[test]
    fn files_are_recovered_from_a_repacked_quilt_only_with_their_digest() {
        let extracted = extract(1, &["deleted", "a", "b", "c"], |_| {}).unwrap();
        let patches = extracted[..2].iter().map(|(file, part)| NewPatch {
            identifier: file.key.to_string(),
            tags: BTreeMap::new(),
            data: part.content.clone(),
        });
        let built = quilt::build(encoding(), patches.collect()).unwrap();

        let mut files = Vec::from_iter(extracted.into_iter().map(|(file, _)| file));
        files[1].digest = Some([0; 32]);
        let found = extract_repacked_files(spool(&built.blob), files).unwrap();
        assert_eq!(Vec::from_iter(found.into_iter().map(|(_, part)| part.content)), ["a"]);
    }

    #[test]
    fn a_file_that_does_not_match_its_digest_is_rejected() {
        let error = extract(1, &["deleted", "a"], |file| file.digest = Some([0; 32])).unwrap_err();
        assert!(error.contains("does not match its digest"), "{error}");
    }
}
