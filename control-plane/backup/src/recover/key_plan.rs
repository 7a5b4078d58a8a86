//! Putting the keys of the recovery file in place.

use std::{
    fs::File,
    io::Write as _,
    path::{self, Path, PathBuf},
};

use anyhow::{Context as _, Result};
use tempfile::NamedTempFile;
use wcdn_config::Config;
use wcdn_core::master_key::MasterKey;
use wcdn_store::{
    backups::KeyFingerprint,
    create_folder,
    db::backup::{inherit_owner, set_aside},
    files::model::WrappedKey,
};

use super::report::Report;
use crate::{
    keys::{KeyFiles, MASTER_KEY, NamedKey, key_files},
    recovery_file::RecoveryFile,
};

/// The keys of the recovered deployment.
pub(super) struct KeyPlan {
    /// Every key at hand. The first of each name is the current one.
    keys: Vec<NamedKey>,
    /// The keys that the database has recorded or uses.
    known: Vec<KeyFingerprint>,
    /// The keys that the backup needs, but that the recovery file lacks.
    unsaved: Vec<KeyFingerprint>,
    writes: Vec<(PathBuf, NamedKey)>,
    /// The settings that the operator must add.
    advice: Vec<String>,
}

impl KeyPlan {
    /// Decides which files to write. `known` is the database's record, and `samples` has a key for each master key in use.
    pub(super) fn new(
        config: &Config,
        recovery_file: &RecoveryFile,
        mut known: Vec<KeyFingerprint>,
        samples: &[WrappedKey],
    ) -> Self {
        for sample in samples {
            let master =
                KeyFingerprint { name: MASTER_KEY.to_owned(), id: sample.master_key_id.clone() };
            if !known.contains(&master) {
                known.push(master);
            }
        }
        let mut unsaved = known.clone();
        unsaved.retain(|needed| recovery_file.keys.iter().all(|key| key.fingerprint() != *needed));
        let mut plan =
            Self { keys: Vec::new(), known, unsaved, writes: Vec::new(), advice: Vec::new() };
        for files in key_files(config) {
            let fallback = config.store.path.with_file_name(files.name);
            if files.current.is_none() && recovery_file.keys_named(files.name).next().is_some() {
                plan.advice.push(format!(
                    "Set {} to {} before you start the control plane.",
                    files.setting,
                    fallback.display()
                ));
            }
            plan.add_file(&files, files.current.as_deref().unwrap_or(&fallback), recovery_file);
            if let Some(previous) = files.previous {
                plan.add_file(&files, previous, recovery_file);
            }
        }
        plan.keys.extend(recovery_file.keys.iter().cloned());
        plan
    }

    /// Keeps a file that has one of the deployment's keys, and otherwise assigns it the newest key that is left.
    fn add_file(&mut self, files: &KeyFiles<'_>, path: &Path, recovery_file: &RecoveryFile) {
        let is_own = |key: &NamedKey| {
            recovery_file.keys.contains(key) || self.unsaved.contains(&key.fingerprint())
        };
        if let Some(key) = files.read(path).ok().filter(is_own) {
            self.keys.push(key);
        } else if let Some(key) =
            recovery_file.keys_named(files.name).find(|key| !self.keys.contains(key))
        {
            self.keys.push(key.clone());
            self.writes.push((path.to_owned(), key.clone()));
        }
    }

    /// Returns whether the recovery file or a configured key file has this key.
    pub(super) fn has(&self, fingerprint: &KeyFingerprint) -> bool {
        self.keys.iter().any(|key| key.fingerprint() == *fingerprint)
    }

    pub(super) fn master_key(&self) -> MasterKey {
        let keys = self.keys.iter().filter(|key| key.name == MASTER_KEY);
        MasterKey::for_recovery(keys.map(|key| key.key.clone()).collect())
    }

    /// Returns whether the current master key may be a damaged copy: the database does not know it, and a known one is missing.
    pub(super) fn is_master_key_suspect(&self) -> bool {
        let current = self.keys.iter().find(|key| key.name == MASTER_KEY);
        let is_known = current.is_some_and(|key| self.known.contains(&key.fingerprint()));
        !is_known && self.unsaved.iter().any(|key| key.name == MASTER_KEY && !self.has(key))
    }

    /// Unwraps the sample keys, and reports the keys that are missing.
    pub(super) fn check(&self, report: &mut Report) {
        for KeyFingerprint { name, id } in &self.unsaved {
            report.problems.push(format!(
                "The recovery file lacks the {name} with ID {id}: the key is damaged or missing, \
                 or the file is outdated. Use an intact or newer file, or update it with \
                 `recovery-file --from`."
            ));
        }
        let master_key = self.master_key();
        for sample in &report.catalog.sample_keys {
            match master_key.unwrap_key(sample) {
                Ok(_) => report.unwrapped_keys += 1,
                Err(_) => report.problems.push(format!(
                    "The files that use master key {} cannot be decrypted.",
                    sample.master_key_id
                )),
            }
        }
        report.key_files = self.writes.iter().map(|(path, _)| path.clone()).collect();
        report.advice.extend_from_slice(&self.advice);
    }

    pub(super) fn write_files(&self, report: &mut Report) -> Result<()> {
        for (path, key) in &self.writes {
            let replaced = write_key(path, key).with_context(|| {
                format!(
                    "cannot write {}; if it is read-only, \
                     give it the recovery file's {} and run this again",
                    path.display(),
                    key.name
                )
            })?;
            report.replaced_keys.extend(replaced);
        }
        if !report.replaced_keys.is_empty() {
            let advice = "Edges that use the replaced keys need the recovered cluster.key, and the output of \
                `wcdn-control-plane issuer-key` in gossip.issuer_keys.";
            report.advice.push(advice.to_owned());
        }
        Ok(())
    }
}

/// Returns the new name of the file that was there.
fn write_key(path: &Path, key: &NamedKey) -> Result<Option<PathBuf>> {
    create_folder(path)?;
    let folder = path::absolute(path)?.with_file_name("");
    let mut file = NamedTempFile::new_in(&folder)?;
    writeln!(file, "{}", key.expose_hex())?;
    inherit_owner(file.path(), path)?;
    file.as_file().sync_all()?;
    let replaced = path.exists().then(|| set_aside(path)).transpose()?;
    file.persist(path)?;
    File::open(folder)?.sync_all()?;
    Ok(replaced)
}

#[cfg(test)]
mod tests {
    use wcdn_daemon::secret::Key;

    use super::*;
    use crate::keys::CLUSTER_KEY;

    /// Returns a key for each digit. The key 9 is the cluster key, and the others are master keys.
    fn keys(digits: &str) -> impl Iterator<Item = NamedKey> {
        digits.chars().map(|digit| NamedKey {
            name: if digit == '9' { CLUSTER_KEY } else { MASTER_KEY }.to_owned(),
            key: Key::parse(&digit.to_string().repeat(64)).unwrap(),
        })
    }

    #[test]
    fn only_a_master_key_that_may_be_damaged_is_kept_from_wrapping_file_keys() {
        let home = tempfile::tempdir().unwrap();
        let mut config = Config::default();
        config.store.path = home.path().join("store.db");
        config.cluster.key_file = home.path().join("cluster.key");
        config.cluster.signing_key_file = home.path().join("signing.key");
        // The master key 2 replaced 1. A damaged key reads as 7.
        for (case, in_file, recorded, used, is_suspect) in [
            ("intact", "921", "921", "21", false),
            ("rotated after the dump", "921", "91", "1", false),
            ("cluster key lost", "21", "921", "1", false),
            ("earlier key damaged", "927", "921", "21", false),
            ("current key damaged", "971", "921", "1", true),
            ("current key damaged, and only in the catalog", "971", "91", "21", true),
        ] {
            let file = RecoveryFile::generate(keys(in_file).collect());
            let recorded = keys(recorded).map(|key| key.fingerprint()).collect();
            let samples = Vec::from_iter(keys(used).map(|key| WrappedKey {
                id: String::new(),
                master_key_id: key.fingerprint().id,
                bytes: Vec::new(),
            }));
            let plan = KeyPlan::new(&config, &file, recorded, &samples);
            assert_eq!(plan.is_master_key_suspect(), is_suspect, "{case}");
        }
    }
}
