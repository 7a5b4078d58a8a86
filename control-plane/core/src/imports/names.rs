//! Local names for an account's vaults, folders and files. Performs no I/O.
//!
//! Folders become path segments, as with uploads. A file whose name is invalid or encrypted is named by its ID, and the
//! original name goes into its metadata. If the API does not report folders, files that share a name get their IDs
//! added, because they may be different files.

use std::collections::{BTreeMap, HashMap, HashSet};

use wcdn_store::{files::model::FileName, keys::model::is_legible, vaults::model::VaultId};
use wcdn_tusky::{RemoteFile, RemoteFolder, RemoteId, RemoteVault};

/// The folder tree of a remote vault.
#[derive(Debug, Default)]
pub(super) struct RemoteFolderTree(HashMap<RemoteId, (Option<RemoteId>, String)>);

/// Maximum folder depth. Anything deeper is treated as a cycle.
const MAX_FOLDER_DEPTH: usize = 64;

/// Number of ID characters appended to distinguish vaults with the same name.
const ID_SUFFIX_LEN: usize = 8;

impl RemoteFolderTree {
    pub(super) fn add(&mut self, folders: impl IntoIterator<Item = RemoteFolder>) {
        self.0.extend(folders.into_iter().map(|it| (it.id, (it.parent, it.name))));
    }

    pub(super) fn count(&self) -> usize {
        self.0.len()
    }

    /// Returns the names of `folder` and its ancestors, outermost first.
    fn ancestors(&self, folder: Option<&RemoteId>) -> Vec<&str> {
        let (mut names, mut current) = (Vec::new(), folder);
        while let Some((parent, name)) = current.and_then(|id| self.0.get(id))
            && names.len() < MAX_FOLDER_DEPTH
        {
            names.push(name.as_str());
            current = parent.as_ref();
        }
        names.reverse();
        names
    }
}

/// Returns the local name of each vault, in order. Duplicate names get an ID prefix appended.
pub(super) fn local_vault_names(vaults: &[RemoteVault], prefix: &str) -> Vec<String> {
    let mut counts: HashMap<String, usize> = HashMap::new();
    for vault in vaults {
        *counts.entry(sanitized_name(vault)).or_default() += 1;
    }
    let local_name = |vault: &RemoteVault| {
        let (name, id) = (sanitized_name(vault), vault.id.as_str());
        let id_prefix: String = id.chars().take(ID_SUFFIX_LEN).collect();
        let name = match counts[&name] {
            _ if name.is_empty() => id.to_owned(),
            1 => name,
            _ => format!("{name} {id_prefix}"),
        };
        let name = format!("{prefix}{name}");
        if is_valid_vault_name(&name) { name } else { format!("{prefix}{id}") }
    };
    vaults.iter().map(local_name).collect()
}

/// Returns the vault's name with slashes and whitespace normalized, or its ID if it is encrypted.
fn sanitized_name(vault: &RemoteVault) -> String {
    if vault.is_encrypted {
        return vault.id.to_string();
    }
    let words = vault.name.replace('/', "-");
    words.split_whitespace().collect::<Vec<_>>().join(" ")
}

fn is_valid_vault_name(name: &str) -> bool {
    is_legible(name) && name.parse::<VaultId>().is_err()
}

/// Returns the names that occur more than once in `files`.
pub(super) fn duplicate_file_names(files: &[RemoteFile]) -> HashSet<&str> {
    let mut seen = HashSet::new();
    files.iter().map(|file| file.name.as_str()).filter(|name| !seen.insert(*name)).collect()
}

/// Returns the file's name with its ID inserted before the extension.
pub(super) fn name_with_id_suffix(file: &RemoteFile) -> String {
    let RemoteFile { name, id, .. } = file;
    match name.rsplit_once('.') {
        Some((stem, extension)) if !stem.is_empty() => format!("{stem} {id}.{extension}"),
        _ => format!("{name} {id}"),
    }
}

/// Returns the local name and metadata of a file called `name`.
pub(super) fn local_name_and_metadata(
    file: &RemoteFile,
    name: &str,
    folders: &RemoteFolderTree,
) -> (FileName, BTreeMap<String, String>) {
    let ancestors = folders.ancestors(file.folder.as_ref());
    let mut metadata = BTreeMap::from([("tusky-id".to_owned(), file.id.to_string())]);
    let path = ancestors.iter().copied().chain([name]).collect::<Vec<_>>().join("/");
    let is_plain = file.sealing.is_none() && ancestors.len() < MAX_FOLDER_DEPTH;
    let name = FileName::parse(&path).ok().filter(|_| is_plain);
    if let Some(name) = name {
        return (name, metadata);
    }
    metadata.insert("tusky-name".to_owned(), file.name.clone());
    for (n, folder) in ancestors.iter().enumerate() {
        metadata.insert(format!("tusky-folder-{}", n + 1), (*folder).to_owned());
    }
    if let Some(sealing) = &file.sealing {
        metadata.insert("tusky-key".to_owned(), sealing.key.clone());
        metadata.insert("tusky-chunks".to_owned(), sealing.chunks.to_string());
        metadata.insert("tusky-chunk-size".to_owned(), sealing.chunk_size.to_string());
    }
    (FileName::parse(file.id.as_str()).expect("ids are parts of paths"), metadata)
}

#[cfg(test)]
mod tests {
    use wcdn_tusky::{EncryptionParams, Status};

    use super::*;

    fn id(text: &str) -> RemoteId {
        text.parse().unwrap()
    }

    fn vault(of: &str, name: &str) -> RemoteVault {
        RemoteVault { id: id(of), name: name.to_owned(), is_encrypted: false, tags: Vec::new() }
    }

    fn named(name: &str, folder: Option<&str>, sealing: Option<EncryptionParams>) -> RemoteFile {
        RemoteFile {
            id: id("f-1"),
            vault: id("v-1"),
            folder: folder.map(id),
            name: name.to_owned(),
            media_type: None,
            size: 1,
            status: Status::Stored,
            blob: None,
            patch: None,
            sealing,
            created_ms: None,
            expires_ms: None,
            end_epoch: None,
        }
    }

    /// What a file is called that is no other than it seems.
    fn called(of: &RemoteFile, folders: &RemoteFolderTree) -> (FileName, BTreeMap<String, String>) {
        local_name_and_metadata(of, &of.name, folders)
    }

    fn folders(all: &[(&str, Option<&str>, &str)]) -> RemoteFolderTree {
        let folder = |(of, parent, name): &(&str, Option<&str>, &str)| RemoteFolder {
            id: id(of),
            vault: id("v-1"),
            parent: parent.map(id),
            name: (*name).to_owned(),
        };
        let mut folders = RemoteFolderTree::default();
        folders.add(all.iter().map(folder));
        folders
    }

    #[test]
    fn vault_names_are_sanitized_and_made_unique() {
        let sealed = RemoteVault { is_encrypted: true, ..vault("cccc-3", "eyJ9") };
        let all =
            [vault("a-1", "Holiday 2025"), vault("bbbbbbbbb-1", "x"), vault("b-2", "x"), sealed];
        assert_eq!(local_vault_names(&all, ""), ["Holiday 2025", "x bbbbbbbb", "x b-2", "cccc-3"]);
        assert_eq!(
            local_vault_names(&[vault("a-1", "in/out"), vault("a-2", "")], "old-"),
            ["old-in-out", "old-a-2"]
        );
    }

    #[test]
    fn folders_are_parts_of_names() {
        let folders = folders(&[("a", None, "2025"), ("b", Some("a"), "summer")]);
        let (name, metadata) = called(&named("cat.jpg", Some("b"), None), &folders);
        assert_eq!((name.as_str(), metadata.len()), ("2025/summer/cat.jpg", 1));
        assert_eq!(called(&named("cat.jpg", None, None), &folders).0.as_str(), "cat.jpg");
    }

    #[test]
    fn files_of_one_name_are_told_apart_by_their_ids() {
        let files = ["a.txt", "b.txt", "a.txt", "a.txt"].map(|name| named(name, None, None));
        assert_eq!(duplicate_file_names(&files), HashSet::from(["a.txt"]));
        let names = ["a.tar.gz", "README", ".env"]
            .map(|name| name_with_id_suffix(&named(name, None, None)));
        assert_eq!(names, ["a.tar f-1.gz", "README f-1", ".env f-1"]);
    }

    #[test]
    fn invalid_file_name_falls_back_to_the_id_and_is_kept_as_metadata() {
        let folders = folders(&[("a", Some("a"), "round")]);
        for name in ["..", "a\nb", ""] {
            let (called, metadata) = called(&named(name, None, None), &folders);
            assert_eq!((called.as_str(), metadata["tusky-name"].as_str()), ("f-1", name));
        }
        assert_eq!(called(&named("x", Some("a"), None), &folders).0.as_str(), "f-1");
    }

    #[test]
    fn encrypted_file_is_imported_with_its_decryption_metadata() {
        let sealing =
            EncryptionParams { key: "sealed".to_owned(), chunks: 2, chunk_size: 5_000_028 };
        let folders = folders(&[("a", None, "ZW5j")]);
        let (name, metadata) = called(&named("bmFtZQ==", Some("a"), Some(sealing)), &folders);
        assert_eq!(name.as_str(), "f-1");
        let said = ["tusky-name", "tusky-folder-1", "tusky-key", "tusky-chunk-size"];
        assert_eq!(said.map(|it| metadata[it].as_str()), ["bmFtZQ==", "ZW5j", "sealed", "5000028"]);
    }
}
