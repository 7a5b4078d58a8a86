//! The bytes to upload for a file: its content, encrypted on the fly if the vault is encrypted.

use std::{
    fmt,
    io::{self, Read},
    path::{Path, PathBuf},
    sync::Arc,
};

use blake3::{Hash, Hasher};
use tokio::task::spawn_blocking;

use super::local_file::LocalFile;
use crate::{
    args::UploadArgs,
    client::Client,
    encryption::{EncryptionSeed, FileEncryptor, Identity, Recipients, fetch_recipients},
    failure::{EncryptionError, Failure, UploadError},
};

/// The keys for encrypting uploads to a vault.
pub(super) struct EncryptionKeys {
    recipients: Recipients,
    /// The secret from which per-file seeds are derived.
    seed_root: [u8; 32],
}

/// The settings that determine how each file is sent.
#[derive(Debug, Clone, Copy)]
pub(super) struct UploadSettings<'a> {
    pub(super) args: &'a UploadArgs,
    /// The keys to encrypt for, if the vault is encrypted.
    pub(super) keys: Option<&'a EncryptionKeys>,
    /// Whether small files get an upload token too.
    pub(super) needs_tokens: bool,
}

/// A file with its upload token and encryption state.
#[derive(Debug)]
pub(super) struct UploadSource<'a> {
    pub(super) local_file: &'a LocalFile,
    /// Token for resuming the upload; empty if it restarts from the beginning.
    pub(super) token: String,
    encryption: Option<FileEncryptionState>,
}

/// Encryption state of one file.
#[derive(Debug)]
struct FileEncryptionState {
    encryptor: Arc<FileEncryptor>,
    /// The content hash from which the seed was derived; `None` for standard input.
    content_hash: Option<Hash>,
}

/// A plaintext reader that fails at the end unless the bytes match the hash from which the seed was derived. Writes
/// through shared memory change neither a file's length nor its timestamps.
struct HashVerifyingReader {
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
        match Self::load_recipients(client, args).await? {
            Some(recipients) => Ok(Some(Self {
                recipients,
                seed_root: Identity::load_or_create()?.derive_upload_root_secret(),
            })),
            None => Ok(None),
        }
    }

    /// Returns the vault's public keys, with the errors of [`Self::load`]. It does not create an identity.
    pub(super) async fn load_recipients(
        client: &mut Client,
        args: &UploadArgs,
    ) -> Result<Option<Recipients>, Failure> {
        let recipients = match fetch_recipients(client, &args.vault).await {
            // The review reports the unknown vault.
            Err(failure) if failure.is_unknown() && !args.encrypt && !args.dry_run => None,
            recipients => recipients?,
        };
        match recipients {
            None if args.encrypt => {
                Err(EncryptionError::NotEncrypted { vault: args.vault.clone() }.into())
            }
            recipients => Ok(recipients),
        }
    }

    /// Fetches the vault's current keys. A member who holds the previous ones may have been removed since.
    async fn refresh(&self, client: &mut Client, vault: &str) -> Result<Self, Failure> {
        let recipients = fetch_recipients(client, vault).await?;
        let recipients =
            recipients.ok_or_else(|| EncryptionError::NotEncrypted { vault: vault.to_owned() })?;
        Ok(Self { recipients, seed_root: self.seed_root })
    }
}

impl fmt::Debug for EncryptionKeys {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Target({})", self.recipients.vault)
    }
}

impl<'a> UploadSource<'a> {
    /// Prepares a file for upload. A file to be encrypted is hashed first, because its seed is derived from its
    /// content.
    pub(super) async fn new(
        client: &mut Client,
        local_file: &'a LocalFile,
        settings: UploadSettings<'_>,
    ) -> Result<Self, Failure> {
        let UploadSettings { args, keys, needs_tokens } = settings;
        let is_small =
            local_file.should_skip_resume() && (!needs_tokens || local_file.stamp.is_none());
        let Some(keys) = keys else {
            let token = if is_small { String::new() } else { local_file.upload_token(args) };
            return Ok(Self { local_file, token, encryption: None });
        };
        let EncryptionKeys { recipients, seed_root } = keys.refresh(client, &args.vault).await?;
        let content_hash = match local_file.stamp {
            Some(_) => Some(local_file.hash().await?),
            None => None,
        };
        let seed = match &content_hash {
            Some(content_hash) => EncryptionSeed::from_content(
                &seed_root,
                &recipients,
                &local_file.name,
                content_hash,
            ),
            None => EncryptionSeed::random(),
        };
        let token = if is_small {
            String::new()
        } else {
            local_file.upload_token_for_content(args, &[&seed.public_id()])
        };
        let encryptor = FileEncryptor::new(&recipients, seed).map(Arc::new);
        let encryptor = encryptor
            .ok_or_else(|| EncryptionError::InvalidVaultKey { vault: args.vault.clone() })?;
        Ok(Self {
            local_file,
            token,
            encryption: Some(FileEncryptionState { encryptor, content_hash }),
        })
    }

    /// Returns the number of bytes to upload; `None` for standard input.
    pub(super) fn size(&self) -> Option<u64> {
        let plaintext_len = self.local_file.stamp?.size;
        Some(if self.encryption.is_some() {
            FileEncryptor::ciphertext_len(plaintext_len)
        } else {
            plaintext_len
        })
    }

    /// Opens the bytes to upload at `offset`. For an encrypted file, the preceding plaintext is read again.
    pub(super) async fn open(&self, offset: u64) -> Result<Box<dyn Read + Send>, UploadError> {
        let Some(FileEncryptionState { encryptor, content_hash }) = &self.encryption else {
            return self.local_file.open(offset);
        };
        let (local_file, encryptor, content_hash) =
            (self.local_file.clone(), Arc::clone(encryptor), *content_hash);
        let task = spawn_blocking(move || {
            encryptor.ciphertext_reader(offset, |skip| {
                let checked = HashVerifyingReader::new(
                    local_file.open(0)?,
                    &local_file.path,
                    skip,
                    content_hash,
                );
                checked.map_err(|cause| local_file.to_upload_read_error(cause))
            })
        });
        let sealed = task.await.expect("reading a file does not panic, and is not aborted")?;
        Ok(Box::new(sealed))
    }

    /// Checks that the file is unchanged, after reading a chunk and before sending it. A plain file is checked only at
    /// its last chunk; an encrypted one at every chunk, because one seed must never encrypt two different contents.
    ///
    /// # Errors
    /// [`UploadError::Changed`].
    pub(super) fn check_unchanged_before_send(&self, is_last: bool) -> Result<(), UploadError> {
        if is_last || self.encryption.is_some() {
            self.local_file.check_unchanged()
        } else {
            Ok(())
        }
    }
}

impl HashVerifyingReader {
    /// Wraps `file`, which must be at its start, and hashes the first `skip` bytes to skip them.
    fn new(
        mut file: Box<dyn Read + Send>,
        path: &Path,
        skip: u64,
        content_hash: Option<Hash>,
    ) -> io::Result<Self> {
        let mut check = content_hash.map(|content_hash| (Hasher::new(), content_hash));
        if let Some((hasher, _)) = &mut check {
            hasher.update_reader(file.by_ref().take(skip))?;
        }
        Ok(Self { file, path: path.to_owned(), check })
    }
}

impl Read for HashVerifyingReader {
    fn read(&mut self, buf: &mut [u8]) -> io::Result<usize> {
        let read = self.file.read(buf)?;
        let Some((hasher, content_hash)) = &mut self.check else { return Ok(read) };
        hasher.update(&buf[..read]);
        match read == 0 && !buf.is_empty() && hasher.finalize() != *content_hash {
            true => Err(io::Error::other(UploadError::Changed { path: self.path.clone() })),
            false => Ok(read),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn file_modified_after_hashing_fails_the_read() {
        let read = |file: &'static str| {
            let (path, content) = (Path::new("film"), blake3::hash(b"the same words"));
            let file = Box::new(file.as_bytes());
            let mut checked = HashVerifyingReader::new(file, path, 9, Some(content)).unwrap();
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
