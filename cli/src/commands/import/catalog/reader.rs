//! Reading an encrypted catalog in bounded memory.

use std::{
    fs::File,
    io::{BufRead as _, BufReader, Read},
    path::{Path, PathBuf},
};

use age::{DecryptError, Decryptor};
use serde_json::Value;

use crate::{encryption::PrivateKey, failure::CatalogError, files};

/// File versions per request; the API's limit.
const BATCH_VERSIONS: usize = 50;

/// A batch ends at this size. With one more line, it stays within the API's 4 MiB.
const BATCH_BYTES: usize = 1 << 20;
const MAX_LINE_BYTES: u64 = 3 << 20;

pub(super) struct CatalogReader {
    path: PathBuf,
    plaintext: BufReader<Box<dyn Read>>,
    head: String,
    /// The line that the next batch starts with; `None` at the end.
    next: Option<String>,
}

impl CatalogReader {
    pub(super) fn open(path: &Path, keys: &[PrivateKey]) -> Result<Self, CatalogError> {
        if files::is_special(path) {
            return Err(CatalogError::NotAFile);
        }
        let path = path.to_owned();
        let file = File::open(&path)
            .map_err(|cause| CatalogError::Unreadable { path: path.clone(), cause })?;
        let decrypted = Decryptor::new_buffered(BufReader::new(file))
            .and_then(|decryptor| decryptor.decrypt(keys.iter().map(PrivateKey::as_age_identity)));
        let plaintext: Box<dyn Read> = match decrypted {
            Ok(reader) => Box::new(reader),
            Err(DecryptError::NoMatchingKeys) => {
                let public = Vec::from_iter(keys.iter().map(|key| key.to_public_key().to_string()));
                return Err(CatalogError::WrongIdentity { path, tried: public.join(", ") });
            }
            Err(DecryptError::InvalidHeader | DecryptError::UnknownFormat) => {
                return Err(CatalogError::NotACatalog { path });
            }
            Err(_) => return Err(CatalogError::Damaged { path }),
        };
        let mut reader =
            Self { path, plaintext: BufReader::new(plaintext), head: String::new(), next: None };
        // The plaintext of any other age file must not reach the control plane.
        let header = reader.read_line()?.filter(|line| parse_json(line)["catalog"].is_object());
        let (Some(header), Some(vault)) = (header, reader.read_line()?) else {
            return Err(CatalogError::NotACatalog { path: reader.path });
        };
        reader.head = format!("{header}{vault}");
        reader.next = reader.read_line()?;
        Ok(reader)
    }

    /// Returns the lines of the header and the vault, with which every request starts.
    pub(super) fn head(&self) -> &str {
        &self.head
    }

    /// Reads to the end, which authenticates the whole file.
    pub(super) fn count_files(mut self) -> Result<usize, CatalogError> {
        let mut files = 0;
        while self.next.is_some() {
            files += 1;
            self.next = self.read_line()?;
        }
        Ok(files)
    }

    /// Returns the text of the next request, which has at least one file.
    pub(super) fn next_batch(&mut self) -> Result<Option<String>, CatalogError> {
        let mut batch = self.head.clone();
        let mut versions = 0;
        while let Some(line) = &self.next {
            let more = count_blobs(&parse_json(line)).max(1);
            if versions > 0 && (versions + more > BATCH_VERSIONS || batch.len() > BATCH_BYTES) {
                break;
            }
            batch.push_str(line);
            versions += more;
            self.next = self.read_line()?;
        }
        Ok((versions > 0).then_some(batch))
    }

    fn read_line(&mut self) -> Result<Option<String>, CatalogError> {
        let mut line = String::new();
        match self.plaintext.by_ref().take(MAX_LINE_BYTES).read_line(&mut line) {
            Ok(0) => Ok(None),
            Ok(_) if line.ends_with('\n') => Ok(Some(line)),
            _ => Err(CatalogError::Damaged { path: self.path.clone() }),
        }
    }
}

/// Counts the versions of a file record. Each part of a split version counts, because the control plane looks it up.
fn count_blobs(record: &Value) -> usize {
    let versions = record["file"]["versions"].as_array().into_iter().flatten();
    versions.map(|version| version["parts"].as_array().map_or(1, Vec::len)).sum()
}

fn parse_json(line: &str) -> Value {
    serde_json::from_str(line).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use std::{fs, iter};

    use serde_json::json;

    use super::*;

    #[test]
    fn batches_repeat_the_head_and_a_truncated_file_is_detected_first() {
        let keys = [PrivateKey::generate()];
        let head = "{\"catalog\":{}}\n{\"vault\":{}}\n";
        // Five of these lines fill more than one age chunk.
        let line = format!("{}\n", json!({"file": {"versions": vec!["v".repeat(1_000); 20]}}));
        let text = format!("{head}{}", line.repeat(5));
        let recipient = keys[0].to_public_key().to_age_recipient();
        let encrypted = age::encrypt(&recipient, text.as_bytes()).unwrap();
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("catalog.age");
        let open = |bytes: &[u8]| {
            fs::write(&path, bytes).unwrap();
            CatalogReader::open(&path, &keys)
        };

        let mut reader = open(&encrypted).unwrap();
        let batches = Vec::from_iter(iter::from_fn(|| reader.next_batch().unwrap()));
        assert!(batches == [2, 2, 1].map(|files| format!("{head}{}", line.repeat(files))));
        assert_eq!(open(&encrypted).unwrap().count_files().unwrap(), 5);

        let wrong = [PrivateKey::generate()];
        let files = CatalogReader::open(&path, &wrong).and_then(CatalogReader::count_files);
        let message = files.unwrap_err().to_string();
        assert!(message.contains(wrong[0].to_public_key().as_str()), "{message}");

        let last_chunk = text.len() - (64 << 10) + 16;
        for missing in [1, last_chunk] {
            let files =
                open(&encrypted[..encrypted.len() - missing]).and_then(CatalogReader::count_files);
            assert!(matches!(files, Err(CatalogError::Damaged { .. })), "{files:?}");
        }
        let other = age::encrypt(&recipient, b"my\ndiary\n").unwrap();
        for bytes in [text.as_bytes(), &other[..]] {
            assert!(matches!(open(bytes), Err(CatalogError::NotACatalog { .. })));
        }
    }
}
