//! The journal of downloaded files, which lets an export resume.
//!
//! Each line has two hex BLAKE3 digests: one of the file's name and content ID, and one of its local bytes. A resumed
//! export hashes the local file again instead of trusting the line.

use std::{
    collections::{HashMap, HashSet},
    fs::{File, OpenOptions},
    io::{self, Read as _, Write as _},
    path::Path,
};

use blake3::Hash;
use wcdn_proto::pb::admin::v1 as admin;

/// The download journal of one export folder.
pub(super) struct ExportJournal {
    digest_by_key: HashMap<Hash, Hash>,
    /// Content digests of all recorded files.
    digests: HashSet<Hash>,
    file: File,
}

/// The journal's file name in the export folder.
const JOURNAL_FILE: &str = ".wcdn-export";

impl ExportJournal {
    /// Loads the journal and opens it for appending. Truncated lines are ignored.
    pub(super) fn open(folder: &Path) -> io::Result<Self> {
        let mut file = OpenOptions::new()
            .read(true)
            .append(true)
            .create(true)
            .open(folder.join(JOURNAL_FILE))?;
        let mut text = String::new();
        file.read_to_string(&mut text)?;
        let parse_line = |line: &str| {
            let (key, digest) = line.split_once(' ')?;
            Some((Hash::from_hex(key).ok()?, Hash::from_hex(digest).ok()?))
        };
        if !text.is_empty() && !text.ends_with('\n') {
            file.write_all(b"\n")?;
        }
        let digest_by_key: HashMap<Hash, Hash> = text.lines().filter_map(parse_line).collect();
        Ok(Self { digests: digest_by_key.values().copied().collect(), digest_by_key, file })
    }

    /// Returns the digest recorded for a file, if it was downloaded and its content ID has not changed.
    pub(super) fn recorded_digest(&self, file: &admin::File) -> Option<Hash> {
        self.digest_by_key.get(&entry_key(file)).copied()
    }

    /// Returns whether any downloaded file had this digest.
    pub(super) fn contains_digest(&self, digest: Hash) -> bool {
        self.digests.contains(&digest)
    }

    /// Records a file that is about to be moved into place.
    pub(super) fn append(&mut self, file: &admin::File, digest: Hash) -> io::Result<()> {
        let key = entry_key(file);
        self.digest_by_key.insert(key, digest);
        self.digests.insert(digest);
        self.file.write_all(format!("{key} {digest}\n").as_bytes())
    }
}

fn entry_key(file: &admin::File) -> Hash {
    let content = match &file.current {
        // A split file has no content ID.
        Some(current) if current.split => format!("{}@{}", file.id, current.number),
        Some(current) => current.content_id.clone(),
        None => String::new(),
    };
    blake3::hash(format!("{content} {}", file.name).as_bytes())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn journal_is_reloaded_except_for_a_truncated_line() {
        let folder = tempfile::tempdir().unwrap();
        let file = |name: &str| admin::File { name: name.to_owned(), ..admin::File::default() };
        let digest = blake3::hash(b"its bytes");
        let mut record = ExportJournal::open(folder.path()).unwrap();
        record.append(&file("a"), digest).unwrap();
        record.file.write_all(b"1234").unwrap();
        let mut record = ExportJournal::open(folder.path()).unwrap();
        record.append(&file("b"), digest).unwrap();
        let record = ExportJournal::open(folder.path()).unwrap();
        let known = ["a", "b", "c"].map(|name| record.recorded_digest(&file(name)));
        assert_eq!(known, [Some(digest), Some(digest), None]);
        assert!(record.contains_digest(digest) && !record.contains_digest(blake3::hash(b"others")));
    }
}
