//! The `[encryption]` configuration section.

use std::path::PathBuf;

use serde::{Deserialize, Serialize};

use crate::Config;

/// The master key of server-side encryption.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Encryption {
    /// File with the key that wraps the keys of encrypted files. [`Config::master_key_file`] applies its default.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub master_key_file: Option<PathBuf>,
    /// File with the other master key during a rotation.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub previous_master_key_file: Option<PathBuf>,
}

impl Config {
    /// Returns the file of the master key. By default it is next to the signing key, which edges must not have either.
    pub fn master_key_file(&self) -> PathBuf {
        let default = || self.cluster.signing_key_file.with_file_name("master.key");
        self.encryption.master_key_file.clone().unwrap_or_else(default)
    }

    /// Returns whether a missing master key may be generated, provided that no vault or file is encrypted yet.
    ///
    /// Replicas on PostgreSQL would each generate a different key at the default path.
    pub fn creates_master_key(&self) -> bool {
        self.cluster.create_keys
            && (self.store.url.is_none() || self.encryption.master_key_file.is_some())
    }
}
