//! The user's identity for encrypted vaults: a private key in the configuration folder, created on first use.

use std::{
    env,
    fs::{self, DirBuilder, OpenOptions},
    io::{self, Write as _},
    os::unix::fs::{DirBuilderExt as _, OpenOptionsExt as _},
    path::{Path, PathBuf},
};

use super::{PrivateKey, PublicKey};
use crate::{failure::EncryptionError, files, output::complain};

/// Key derivation context for the root of upload seeds.
const UPLOAD_SEED_KDF_CONTEXT: &str = "wcdn 2026 encrypted uploads";

/// Maximum number of bytes to read from an identity file.
const MAX_IDENTITY_FILE_BYTES: u64 = 1 << 16;

/// The user's private key and the path of its file.
#[derive(Debug)]
pub(crate) struct Identity {
    pub(crate) key: PrivateKey,
    pub(crate) path: PathBuf,
}

impl Identity {
    /// Loads the identity, creating it if it does not exist.
    ///
    /// # Errors
    /// If the file cannot be located, created or read, or contains no key.
    pub(crate) fn load_or_create() -> Result<Self, EncryptionError> {
        let path = identity_path().ok_or(EncryptionError::NoHome)?;
        if !path.exists() {
            create_identity_file(&path)
                .map_err(|cause| EncryptionError::Identity { path: path.clone(), cause })?;
        }
        let key = Self::read_keys(Some(path.clone()))?.swap_remove(0);
        Ok(Self { key, path })
    }

    /// Reads the keys in an age identity file, by default the user's own. Returns at least one.
    pub(crate) fn read_keys(path: Option<PathBuf>) -> Result<Vec<PrivateKey>, EncryptionError> {
        let path = path.or_else(identity_path).ok_or(EncryptionError::NoHome)?;
        if files::is_world_readable(&path) {
            complain(&format!(
                "warning: {0} is accessible to all users; restrict it with: chmod o= {0}",
                path.display()
            ));
        }
        let text = files::read_text(&path, MAX_IDENTITY_FILE_BYTES);
        let text = text.map_err(|cause| EncryptionError::Identity { path: path.clone(), cause })?;
        let keys: Vec<PrivateKey> = text.lines().filter_map(|line| line.parse().ok()).collect();
        if keys.is_empty() { Err(EncryptionError::InvalidIdentity { path }) } else { Ok(keys) }
    }

    pub(crate) fn to_public_key(&self) -> PublicKey {
        self.key.to_public_key()
    }

    /// Derives this identity's root secret for upload seeds.
    pub(crate) fn derive_upload_root_secret(&self) -> [u8; 32] {
        blake3::derive_key(UPLOAD_SEED_KDF_CONTEXT, self.key.expose_secret_text().as_bytes())
    }
}

/// Returns the identity file's path, next to the configuration file.
fn identity_path() -> Option<PathBuf> {
    let env_path = |name| env::var_os(name).filter(|value| !value.is_empty()).map(PathBuf::from);
    let folder = env_path("XDG_CONFIG_HOME").or_else(|| Some(env_path("HOME")?.join(".config")))?;
    Some(folder.join("wcdn/identity"))
}

/// Creates an identity file atomically. If two processes race, both use the one that was created first.
fn create_identity_file(path: &Path) -> io::Result<()> {
    let folder = path.parent().unwrap_or(path);
    DirBuilder::new().recursive(true).mode(0o700).create(folder)?;
    let key = PrivateKey::generate();
    let temp_path = folder.join(format!(".identity-{:016x}", rand::random::<u64>()));
    let mut file = OpenOptions::new().write(true).create_new(true).mode(0o600).open(&temp_path)?;
    let text = format!(
        "# This private key decrypts the vaults that are shared with you. Back it up in a safe place.\n# \
         public key: {}\n{}\n",
        key.to_public_key(),
        key.expose_secret_text()
    );
    let result = file.write_all(text.as_bytes()).and_then(|()| file.sync_all());
    let result = result.and_then(|()| match fs::hard_link(&temp_path, path) {
        Err(error) if error.kind() == io::ErrorKind::AlreadyExists => Ok(()),
        linked => linked,
    });
    fs::remove_file(&temp_path)?;
    result
}
