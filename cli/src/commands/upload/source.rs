//! The bytes to upload for a file: its content, encrypted on the fly if the vault is encrypted.

use std::{
    fmt,
    io::{self, Read},
    path::{Path, PathBuf},
    sync::Arc,
};

use blake3::{Hash, Hasher};
use tokio::task::spawn_blocking;

use super::{pool::Pool, scan::LocalFile};
use crate::{
    args::UploadArgs,
    client::Client,
    encryption::{FileEncryptor, Identity, Recipients, Seed, fetch_recipients},
    failure::{EncryptionError, Failure, UploadError},
};

/// The keys for encrypting uploads to a vault.
pub(super) struct EncryptionKeys {
    to: Recipients,
    /// The secret from which per-file seeds are derived.
    root: [u8; 32],
}

/// A file with its upload token and encryption state.
#[derive(Debug)]
pub(super) struct Source<'a> {
    pub(super) found: &'a LocalFile,
    /// Token for resuming the upload; empty if it restarts from the beginning.
    pub(super) token: String,
    sealing: Option<FileEncryption>,
}

/// Encryption state of one file.
#[derive(Debug)]
struct FileEncryption {
    sealer: Arc<FileEncryptor>,
    /// The content hash from which the seed was derived; `None` for standard input.
    content: Option<Hash>,
}

/// A plaintext reader that fails at the end unless the bytes match the hash from which the seed was derived. Writes
/// through shared memory change neither a file's length nor its timestamps.
struct VerifyingReader {
    file: Box<dyn Read + Send>,
    path: PathBuf,
    /// The running hash, and its expected final value.
    check: Option<(Hasher, Hash)>,
}

impl EncryptionKeys {
    /// Loads the encryption keys; `None` if the vault is not encrypted.
    ///
    /// # Errors
    /// [`EncryptionError::NotEncrypted`] if `--encrypt` was given for an unencrypted vault.
    pub(super) async fn load(
        client: &mut Client,
        args: &UploadArgs,
    ) -> Result<Option<Self>, Failure> {
        match Self::recipients(client, args).await? {
            Some(to) => Ok(Some(Self { to, root: Identity::open()?.upload_seed_root() })),
            None => Ok(None),
        }
    }

    /// Returns the vault's public keys, with the errors of [`Self::load`]. It does not create an identity.
    pub(super) async fn recipients(
        client: &mut Client,
        args: &UploadArgs,
    ) -> Result<Option<Recipients>, Failure> {
        let to = match fetch_recipients(client, &args.vault).await {
            // The upload itself reports the unknown vault, and sends nothing.
            Err(failure) if failure.is_unknown() && !args.encrypt && !args.dry_run => None,
            to => to?,
        };
        match to {
            None if args.encrypt => {
                Err(EncryptionError::NotEncrypted { vault: args.vault.clone() }.into())
            }
            to => Ok(to),
        }
    }

    /// Fetches the vault's current keys. A member who holds the previous ones may have been removed since.
    ///
    /// # Errors
    /// [`EncryptionError::NotEncrypted`] if the request reaches a control plane that predates encrypted vaults.
    async fn refresh(&self, client: &mut Client, vault: &str) -> Result<Self, Failure> {
        let to = fetch_recipients(client, vault).await?;
        let to = to.ok_or_else(|| EncryptionError::NotEncrypted { vault: vault.to_owned() })?;
        Ok(Self { to, root: self.root })
    }
}

impl fmt::Debug for EncryptionKeys {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Target({})", self.to.vault)
    }
}

impl<'a> Source<'a> {
    /// Prepares a file for upload. A file to be encrypted is hashed first, because its seed is derived from its
    /// content.
    pub(super) async fn new(
        client: &mut Client,
        found: &'a LocalFile,
        pool: &Pool<'_>,
    ) -> Result<Self, Failure> {
        let Pool { target, args, needs_tokens, .. } = *pool;
        let is_small = found.is_small() && (!needs_tokens || found.stamp.is_none());
        let Some(target) = target else {
            let token = if is_small { String::new() } else { found.token(args) };
            return Ok(Self { found, token, sealing: None });
        };
        let EncryptionKeys { to, root } = target.refresh(client, &args.vault).await?;
        let content = match found.stamp {
            Some(_) => Some(found.hash().await?),
            None => None,
        };
        let seed = match &content {
            Some(content) => Seed::from_content(&root, &to, &found.name, content),
            None => Seed::random(),
        };
        let token = if is_small {
            String::new()
        } else {
            found.token_for_content(args, &[&seed.public_id()])
        };
        let sealer = FileEncryptor::new(&to, seed).map(Arc::new);
        let sealer =
            sealer.ok_or_else(|| EncryptionError::Unusable { vault: args.vault.clone() })?;
        Ok(Self { found, token, sealing: Some(FileEncryption { sealer, content }) })
    }

    /// Returns the number of bytes to upload; `None` for standard input.
    pub(super) fn size(&self) -> Option<u64> {
        let plain = self.found.stamp?.size;
        Some(if self.sealing.is_some() { FileEncryptor::length(plain) } else { plain })
    }

    /// Opens the bytes to upload at offset `from`. For an encrypted file, the preceding plaintext is read again.
    pub(super) async fn open(&self, from: u64) -> Result<Box<dyn Read + Send>, UploadError> {
        let Some(FileEncryption { sealer, content }) = &self.sealing else {
            return self.found.open(from);
        };
        let (found, sealer, content) = (self.found.clone(), Arc::clone(sealer), *content);
        let opening = spawn_blocking(move || {
            sealer.read(from, |at| {
                let checked = VerifyingReader::new(found.open(0)?, &found.path, at, content);
                checked.map_err(|cause| found.unreadable(cause))
            })
        });
        let sealed = opening.await.expect("reading a file does not panic, and is not aborted")?;
        Ok(Box::new(sealed))
    }

    /// Checks that the file is unchanged, after reading a chunk and before sending it. A plain file is checked only at
    /// its last chunk; an encrypted one at every chunk, because one seed must never encrypt two different contents.
    ///
    /// # Errors
    /// [`UploadError::Changed`].
    pub(super) fn may_send(&self, is_last: bool) -> Result<(), UploadError> {
        if is_last || self.sealing.is_some() { self.found.check_unchanged() } else { Ok(()) }
    }
}

impl VerifyingReader {
    /// Wraps `file`, which must be at its start, and hashes the first `at` bytes to skip them.
    fn new(
        mut file: Box<dyn Read + Send>,
        path: &Path,
        at: u64,
        content: Option<Hash>,
    ) -> io::Result<Self> {
        let mut check = content.map(|content| (Hasher::new(), content));
        if let Some((hasher, _)) = &mut check {
            hasher.update_reader(file.by_ref().take(at))?;
        }
        Ok(Self { file, path: path.to_owned(), check })
    }
}

impl Read for VerifyingReader {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        let read = self.file.read(into)?;
        let Some((hasher, content)) = &mut self.check else { return Ok(read) };
        hasher.update(&into[..read]);
        match read == 0 && !into.is_empty() && hasher.finalize() != *content {
            true => Err(io::Error::other(UploadError::Changed { path: self.path.clone() })),
            false => Ok(read),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_was_changed_unseen_is_not_read_to_its_end() {
        let read = |file: &'static str| {
            let (path, content) = (Path::new("film"), blake3::hash(b"the same words"));
            let file = Box::new(file.as_bytes());
            let mut checked = VerifyingReader::new(file, path, 9, Some(content)).unwrap();
            let mut text = String::new();
            checked.read_to_string(&mut text).map(|_length| text)
        };
        assert_eq!(read("the same words").unwrap(), "words");
        for changed in ["THE same words", "the same WORDS", "the same word"] {
            let error = read(changed).unwrap_err().downcast::<UploadError>().unwrap();
            assert!(matches!(error, UploadError::Changed { .. }), "{error}");
        }
    }
}
