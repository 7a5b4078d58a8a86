//! The deployment's keys, which are in the recovery file and never in a backup.

use std::path::{Path, PathBuf};

use anyhow::Result;
use data_encoding::HEXLOWER;
use wcdn_config::Config;
use wcdn_core::master_key::key_id;
use wcdn_daemon::secret::Key;
use wcdn_store::backups::KeyFingerprint;

pub(crate) const MASTER_KEY: &str = "master.key";
pub(crate) const CLUSTER_KEY: &str = "cluster.key";

/// A key, and the usual name of its file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NamedKey {
    pub name: String,
    pub key: Key,
}

/// The configured files of one kind of key.
pub(crate) struct KeyFiles<'a> {
    pub(crate) name: &'static str,
    pub(crate) setting: &'static str,
    pub(crate) current: Option<PathBuf>,
    pub(crate) previous: Option<&'a Path>,
}

impl NamedKey {
    pub(crate) fn fingerprint(&self) -> KeyFingerprint {
        KeyFingerprint { name: self.name.clone(), id: key_id(&self.key) }
    }

    pub(crate) fn expose_hex(&self) -> String {
        HEXLOWER.encode(self.key.expose())
    }
}

impl KeyFiles<'_> {
    pub(crate) fn read(&self, path: &Path) -> Result<NamedKey> {
        Ok(NamedKey { name: self.name.to_owned(), key: Key::read(path)? })
    }
}

pub(crate) fn key_files(config: &Config) -> [KeyFiles<'_>; 4] {
    let Config { cluster, encryption, s3, .. } = config;
    [
        KeyFiles {
            name: CLUSTER_KEY,
            setting: "cluster.key_file",
            current: Some(cluster.key_file.clone()),
            previous: cluster.previous_key_file.as_deref(),
        },
        KeyFiles {
            name: "signing.key",
            setting: "cluster.signing_key_file",
            current: Some(cluster.signing_key_file.clone()),
            previous: None,
        },
        KeyFiles {
            name: MASTER_KEY,
            setting: "encryption.master_key_file",
            current: Some(config.master_key_file()),
            previous: encryption.previous_master_key_file.as_deref(),
        },
        KeyFiles {
            name: "s3.key",
            setting: "s3.key_file",
            current: s3.key_file.clone(),
            previous: None,
        },
    ]
}

/// Reads each configured key, the current one before the previous one.
pub(crate) fn read_configured(config: &Config) -> Vec<Result<NamedKey>> {
    let mut keys = Vec::new();
    for files in key_files(config) {
        keys.extend(
            files.current.as_deref().into_iter().chain(files.previous).map(|path| files.read(path)),
        );
    }
    keys
}
