//! The recovery file: the private key that opens the backups, and the deployment's keys.
//!
//! It is an age identity file, so `age --decrypt --identity` accepts it. The other keys are in comments.

use std::{
    fmt::Write as _,
    fs::File,
    io::{self, Read, Write as _},
    path::{self, Path},
};

use age::{secrecy::ExposeSecret as _, x25519::Identity};
use anyhow::{Context as _, Result, bail, ensure};
use tempfile::NamedTempFile;
use wcdn_config::Config;
use wcdn_daemon::secret::Key;
use wcdn_proto::written;
use wcdn_store::Store;

use crate::keys::{CLUSTER_KEY, NamedKey, read_configured};

/// Enough for about 12,000 keys.
const MAX_BYTES: u64 = 1 << 20;

const INTRODUCTION: &str = "# WCDN recovery file. It opens the backups, and holds the keys of the deployment.\n\
    # Keep it secret, away from the server and the backups. Use it with `wcdn-control-plane recover`.\n";

pub struct RecoveryFile {
    pub(crate) identity: Identity,
    /// The newest key of each name comes first.
    pub(crate) keys: Vec<NamedKey>,
}

#[wcdn_boxed::boxed]
impl RecoveryFile {
    /// Generates a new identity.
    pub fn generate(keys: Vec<NamedKey>) -> Self {
        Self { identity: Identity::generate(), keys }
    }

    /// Builds the file for a deployment's configured keys. It keeps the identity and the keys of `old`.
    ///
    /// # Errors
    /// If a key cannot be read, or if this would change the key of existing backups without `may_replace`.
    pub async fn for_deployment(
        config: &Config,
        store: &Store,
        old: Option<Self>,
        may_replace: bool,
    ) -> Result<Self> {
        let recorded =
            store.backup_state().await?.recipient.or(config.backup.initial_recipient.clone());
        match (recorded.filter(|_| !may_replace), &old) {
            (Some(_), None) => bail!(
                "this deployment already has a recovery file; to add the current keys to it, pass it with --from. If it is lost \
                 or exposed, pass --replace; the new file does not open earlier backups"
            ),
            (Some(recorded), Some(old)) if old.recipient() != recorded => bail!(
                "--from is not this deployment's recovery file, whose public key is {recorded}"
            ),
            _ => {}
        }
        let mut file = old.unwrap_or_else(|| Self::generate(Vec::new()));
        let current: Vec<NamedKey> = read_configured(config).into_iter().collect::<Result<_>>()?;
        file.keys.retain(|key| !current.contains(key));
        file.keys.splice(..0, current);
        Ok(file)
    }

    /// Reads a file, or standard input for "-".
    pub fn read(path: &Path) -> Result<Self> {
        let read = || {
            let input: Box<dyn Read> = if path == Path::new("-") {
                Box::new(io::stdin())
            } else {
                Box::new(File::open(path)?)
            };
            let mut bytes = Vec::new();
            input.take(MAX_BYTES + 1).read_to_end(&mut bytes)?;
            ensure!(bytes.len() as u64 <= MAX_BYTES, "it is larger than 1 MiB");
            Self::parse(&bytes)
        };
        read().with_context(|| format!("cannot read the recovery file {}", path.display()))
    }

    /// Creates a file that only its owner can read. It never overwrites one.
    pub fn write(&self, path: &Path) -> Result<()> {
        let write = || {
            ensure!(!path.exists(), "it already exists; choose another name");
            let folder = path::absolute(path)?.with_file_name("");
            let mut file = NamedTempFile::new_in(&folder)?;
            file.write_all(self.expose_text().as_bytes())?;
            file.as_file().sync_all()?;
            file.persist_noclobber(path)?;
            Ok(File::open(folder)?.sync_all()?)
        };
        write().with_context(|| format!("cannot create the recovery file {}", path.display()))
    }

    /// Makes the database's backups use this file. Call it only after the file has been saved.
    pub async fn register(&self, store: &Store) -> Result<()> {
        let keys = Vec::from_iter(self.keys.iter().map(NamedKey::fingerprint));
        Ok(store.record_recovery_file(&self.recipient(), &keys).await?)
    }

    /// Returns the public key.
    pub fn recipient(&self) -> String {
        self.identity.to_public().to_string()
    }

    /// Returns the keys with this name, the newest first.
    pub fn keys_named(&self, name: &str) -> impl Iterator<Item = &NamedKey> {
        self.keys.iter().filter(move |key| key.name == name)
    }

    pub fn expose_text(&self) -> String {
        let mut text = format!("{INTRODUCTION}# public key: {}\n", self.recipient());
        for key in &self.keys {
            writeln!(text, "# {}: {}", key.name, key.expose_hex())
                .expect("a string can be written");
        }
        // The identity has a checksum. As the last line, it reveals a truncated file.
        text + self.identity.to_string().expose_secret() + "\n"
    }

    /// Reads words instead of lines, because password managers and mail programs join or wrap lines.
    fn parse(bytes: &[u8]) -> Result<Self> {
        let text = written::text(bytes).ok().context("it is not a text file")?;
        let mut words = text.split_whitespace().map(written::trim_pasted_text);
        let mut identities = Vec::new();
        let mut keys = Vec::new();
        while let Some(word) = words.next() {
            if word.starts_with("AGE-SECRET-KEY-") {
                identities.push(
                    word.parse::<Identity>().ok().context("its AGE-SECRET-KEY line is damaged")?,
                );
            } else if let Some(name) =
                word.trim_start_matches('#').strip_suffix(':').filter(|name| name.ends_with(".key"))
            {
                let key = words.next().and_then(Key::parse);
                let key = key.with_context(|| {
                    format!("its key {name:?} does not have 64 hexadecimal digits")
                })?;
                keys.push(NamedKey { name: name.to_owned(), key });
            }
        }
        let identity = identities
            .pop()
            .context("it has no AGE-SECRET-KEY line, so it is incomplete or not a recovery file")?;
        ensure!(
            identities.is_empty(),
            "it has several AGE-SECRET-KEY lines; keep one recovery file in it"
        );
        ensure!(
            keys.iter().any(|key| key.name == CLUSTER_KEY),
            "it has no cluster.key; the lines that start with # are needed too"
        );
        Ok(Self { identity, keys })
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn text() -> String {
        let key = |name: &str, digit: &str| NamedKey {
            name: name.to_owned(),
            key: Key::parse(&digit.repeat(64)).unwrap(),
        };
        RecoveryFile::generate(vec![
            key("cluster.key", "1"),
            key("master.key", "2"),
            key("master.key", "3"),
        ])
        .expose_text()
    }

    #[test]
    fn the_file_is_read_as_editors_and_shells_save_it() {
        let text = text();
        let marked = format!("\u{feff}{}", text.replace('\n', "\r\n"));
        let utf16 = marked.encode_utf16().flat_map(u16::to_le_bytes).collect();
        for bytes in [
            utf16,
            marked.into_bytes(),
            text.replace('\n', " ").into_bytes(),
            text.replace(": ", ":\n  ").into_bytes(),
        ] {
            assert!(RecoveryFile::parse(&bytes).unwrap().expose_text() == text);
        }
    }

    #[test]
    fn an_incomplete_file_is_rejected() {
        let text = text();
        for length in 0..text.len() - 1 {
            assert!(RecoveryFile::parse(&text.as_bytes()[..length]).is_err(), "{length}");
        }
        assert!(RecoveryFile::parse(text.lines().last().unwrap().as_bytes()).is_err());
    }

    proptest! {
        #[test]
        fn arbitrary_bytes_are_rejected(bytes: Vec<u8>) {
            prop_assert!(RecoveryFile::parse(&bytes).is_err());
        }
    }
}
