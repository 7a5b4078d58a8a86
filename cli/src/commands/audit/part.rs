//! A file that is there once it is whole.
//!
//! It grows under another name, with `.part` at its end. What broke off stays there, and the next try begins
//! it anew.

use std::{
    fs::{self, File, OpenOptions, TryLockError},
    io,
    os::unix::fs::OpenOptionsExt as _,
    path::{Path, PathBuf},
};

use crate::files;

/// A file that is being written, which only its owner may read.
#[derive(Debug)]
pub(super) struct Part {
    pub(super) file: File,
    path: PathBuf,
    to: PathBuf,
}

impl Part {
    /// The beginning of a file that does not exist yet: an export is evidence, and replaces none.
    pub(super) fn open(to: PathBuf) -> io::Result<Self> {
        is_free(&to)?;
        let path = files::temp_path_with_suffix(&to, ".part");
        let mut options = OpenOptions::new();
        options.write(true).create(true).truncate(false).mode(0o600);
        let file = options.open(&path).map_err(|error| cannot("create", &path, &error))?;
        file.try_lock().map_err(|error| match error {
            TryLockError::WouldBlock => {
                let taken = io::Error::new(
                    io::ErrorKind::ResourceBusy,
                    "another export is writing to this file",
                );
                cannot("create", &path, &taken)
            }
            TryLockError::Error(error) => cannot("lock", &path, &error),
        })?;
        file.set_len(0).map_err(|error| cannot("truncate", &path, &error))?;
        Ok(Self { file, path, to })
    }

    /// It is whole.
    pub(super) fn finish(self) -> io::Result<PathBuf> {
        self.file.sync_all().map_err(|error| cannot("write", &self.path, &error))?;
        is_free(&self.to)?;
        fs::rename(&self.path, &self.to).map_err(|error| cannot("create", &self.to, &error))?;
        Ok(self.to)
    }
}

fn is_free(path: &Path) -> io::Result<()> {
    match fs::symlink_metadata(path) {
        Ok(_) => {
            let told = format!(
                "{} already exists, and an export never overwrites a file; choose another path with --output",
                path.display()
            );
            Err(io::Error::new(io::ErrorKind::AlreadyExists, told))
        }
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        Err(error) => Err(cannot("create", path, &error)),
    }
}

fn cannot(what: &str, path: &Path, error: &io::Error) -> io::Error {
    io::Error::new(error.kind(), format!("cannot {what} {}: {error}", path.display()))
}

#[cfg(test)]
mod tests {
    use std::io::Write as _;

    use super::*;

    #[test]
    fn a_file_is_there_once_it_is_whole_and_what_broke_off_is_begun_anew() {
        let folder = tempfile::tempdir().unwrap();
        let to = folder.path().join("audit.jsonl");
        let mut broken = Part::open(to.clone()).unwrap();
        broken.file.write_all(b"the beginning of a long file").unwrap();
        let busy = Part::open(to.clone()).unwrap_err();
        assert!(
            busy.to_string().contains("audit.jsonl.part: another export is writing to this file"),
            "{busy}"
        );
        drop(broken);
        assert!(!to.exists());
        let mut whole = Part::open(to.clone()).unwrap();
        whole.file.write_all(b"whole").unwrap();
        whole.finish().unwrap();
        assert_eq!(fs::read(&to).unwrap(), b"whole");
        assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 1);
        let taken = Part::open(to.clone()).unwrap_err();
        assert!(taken.to_string().contains("already exists"), "{taken}");
        assert_eq!(fs::read(&to).unwrap(), b"whole");
    }
}
