//! The `[encryption]` configuration section.

use std::path::PathBuf;

use serde::{Deserialize, Serialize};
use wcdn_daemon::config::Problems;

use crate::uploads::Uploads;

/// The master key of server-side encryption.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Encryption {
    /// File with the key that wraps the keys of encrypted files.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub master_key_file: Option<PathBuf>,
    /// File with the other master key during a rotation.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub previous_master_key_file: Option<PathBuf>,
}

impl Encryption {
    pub(crate) fn check(&self, uploads: &Uploads, problems: &mut Problems) {
        for (key, is_set) in [
            ("encryption.previous_master_key_file", self.previous_master_key_file.is_some()),
            ("uploads.encrypt_private", uploads.encrypt_private),
        ] {
            if is_set && self.master_key_file.is_none() {
                problems.push(key, "needs a master key; set encryption.master_key_file");
            }
        }
    }
}
