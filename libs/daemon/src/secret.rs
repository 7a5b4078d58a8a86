//! Secrets that lie in files.

use std::{
    borrow::Cow,
    fmt,
    fs::File,
    io::{self, Read},
    os::unix::fs::PermissionsExt,
    path::{Path, PathBuf},
};

use base64::{
    Engine, alphabet,
    engine::{DecodePaddingMode, GeneralPurpose, GeneralPurposeConfig},
};
use data_encoding::HEXLOWER_PERMISSIVE;
use wcdn_types::written;

/// 256 bits that nobody else knows.
///
/// It is compared in constant time. `Debug` does not show it, and there is no `Display`.
#[derive(Clone)]
pub struct Key([u8; 32]);

/// Text that nobody else knows, such as a password.
///
/// `Debug` does not show it, and there is no `Display`.
#[derive(Clone)]
pub struct Secret(String);

/// Why a secret cannot be read.
#[derive(Debug, thiserror::Error)]
pub enum SecretError {
    /// The file is not there or not readable.
    #[error("cannot read {}; check that the file exists and that this user can read it", path.display())]
    Read {
        /// The file.
        path: PathBuf,
        /// What the system said.
        #[source]
        cause: io::Error,
    },
    /// The file is open to every user of the machine.
    #[error(
        "{} is accessible to all users (mode {mode:04o}); restrict it with chmod o= {}",
        path.display(),
        path.display()
    )]
    Open {
        /// The file.
        path: PathBuf,
        /// Its permissions.
        mode: u32,
    },
    /// The file does not hold what it should.
    #[error("{} {problem}", path.display())]
    Unusable {
        /// The file.
        path: PathBuf,
        /// What is wrong with it, in words that follow its name, and the remedy.
        problem: &'static str,
    },
}

/// Passwords and tokens are shorter; a file that is not is the wrong one.
const MAX_FILE: usize = 4096;

/// The bits of a mode that let others do anything with a file.
const OTHERS: u32 = 0o007;

impl Key {
    /// Reads one line: 64 hexadecimal digits, or 32 bytes in base64 of either alphabet.
    ///
    /// # Errors
    /// [`SecretError`] names the file and the remedy, never what the file holds.
    pub fn read(path: &Path) -> Result<Self, SecretError> {
        let text = read(path)?;
        Self::parse(&text).ok_or_else(|| {
            unusable(
                path,
                "does not contain a valid key; it must be one line of 64 hexadecimal digits, such as the \
                 output of openssl rand -hex 32",
            )
        })
    }

    /// Reads another key than `present`, as is needed while keys are changed.
    ///
    /// # Errors
    /// As of [`Self::read`], and if it is the same.
    pub fn read_other(path: &Path, present: &Self) -> Result<Self, SecretError> {
        let other = Self::read(path)?;
        if other == *present {
            return Err(unusable(
                path,
                "contains the current key; it must contain the previous or the next key",
            ));
        }
        Ok(other)
    }

    /// The bytes, for whatever is keyed by them.
    pub fn expose(&self) -> &[u8; 32] {
        &self.0
    }

    /// Parses the text of a key file.
    pub fn parse(text: &str) -> Option<Self> {
        let text = written::trim_pasted_text(text);
        match text.len() {
            64 => HEXLOWER_PERMISSIVE.decode(text.as_bytes()).ok()?.try_into().ok(),
            43 | 44 => [alphabet::URL_SAFE, alphabet::STANDARD].iter().find_map(|alphabet| {
                let engine = GeneralPurpose::new(alphabet, UNPADDED_OR_PADDED);
                engine.decode(text).ok()?.try_into().ok()
            }),
            _ => None,
        }
        .map(Self)
    }
}

const UNPADDED_OR_PADDED: GeneralPurposeConfig =
    GeneralPurposeConfig::new().with_decode_padding_mode(DecodePaddingMode::Indifferent);

impl From<[u8; 32]> for Key {
    fn from(bytes: [u8; 32]) -> Self {
        Self(bytes)
    }
}

impl PartialEq for Key {
    fn eq(&self, other: &Self) -> bool {
        // The comparison of hashes takes the same time wherever they differ.
        blake3::Hash::from_bytes(self.0) == blake3::Hash::from_bytes(other.0)
    }
}

impl Eq for Key {}

impl fmt::Debug for Key {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Key(…)")
    }
}

impl Secret {
    /// Reads one line of at most 4 KiB; white space around it does not count.
    ///
    /// # Errors
    /// [`SecretError`] names the file and the remedy, never what the file holds.
    pub fn read(path: &Path) -> Result<Self, SecretError> {
        let text = read(path)?;
        Self::parse(&text).ok_or_else(|| unusable(path, "must contain one line of text"))
    }

    /// Reads a text of several lines, at most 4 KiB, such as a private key in PEM.
    ///
    /// # Errors
    /// As of [`Self::read`].
    pub fn read_text(path: &Path) -> Result<Self, SecretError> {
        let text = read(path)?;
        let is_empty = text.trim().is_empty();
        if is_empty { Err(unusable(path, "is empty")) } else { Ok(Self(text)) }
    }

    /// The text, for whoever asks for it.
    pub fn expose(&self) -> &str {
        &self.0
    }

    fn parse(text: &str) -> Option<Self> {
        let text = text.trim();
        let is_line = !text.is_empty() && !text.contains(char::is_control);
        is_line.then(|| Self(text.to_owned()))
    }
}

impl fmt::Debug for Secret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Secret(…)")
    }
}

/// The text of a file that is closed to others. Kubernetes opens the files of secrets to all unless
/// `defaultMode` says otherwise.
fn read(path: &Path) -> Result<String, SecretError> {
    let failed = |cause| SecretError::Read { path: path.to_owned(), cause };
    let file = File::open(path).map_err(failed)?;
    let mode = file.metadata().map_err(failed)?.permissions().mode() & 0o7777;
    if mode & OTHERS != 0 {
        return Err(SecretError::Open { path: path.to_owned(), mode });
    }
    let mut bytes = Vec::new();
    file.take(MAX_FILE as u64 + 1).read_to_end(&mut bytes).map_err(failed)?;
    if bytes.len() > MAX_FILE {
        return Err(unusable(path, "is larger than 4 KiB; it must contain one line of text"));
    }
    let text = written::text(&bytes);
    text.map(Cow::into_owned).map_err(|_| unusable(path, "must contain one line of UTF-8 text"))
}

fn unusable(path: &Path, problem: &'static str) -> SecretError {
    SecretError::Unusable { path: path.to_owned(), problem }
}

#[cfg(test)]
mod tests;
