//! The part of `init` that sets up backups, or takes the keys of a lost server from its recovery file.

use std::{
    fs::{self, OpenOptions, Permissions},
    os::unix::fs::{OpenOptionsExt as _, PermissionsExt as _, chown},
    path::{Path, PathBuf},
};

use anyhow::{Context as _, Result, ensure};
use wcdn_backup::recovery_file::RecoveryFile;
use wcdn_config::{BackupChoice, BackupDestination};

const DEFAULT_RECOVERY_FILE: &str = "wcdn-recovery.txt";
const CREDENTIALS_FILE: &str = "backup.credentials";
const DROP_IN_DIR: &str = "/etc/systemd/system/wcdn-control-plane.service.d";

/// Directories that the service's sandbox hides.
const HIDDEN_DIRS: [&str; 4] = ["/home", "/root", "/tmp", "/var/tmp"];

#[derive(Debug, clap::Args)]
pub(super) struct BackupArgs {
    /// Where to store automatic backups: an absolute directory, `s3://BUCKET/PREFIX?endpoint=URL&region=REGION`, or none
    /// for no backups. Required, unless the server is already configured.
    #[arg(long, value_name = "DESTINATION")]
    backup_to: Option<BackupChoice>,
    /// The recovery file to create. If it exists, the server gets its keys, as a replacement needs before `recover`.
    /// Default: wcdn-recovery.txt if --backup-to is a directory or a bucket.
    #[arg(long, value_name = "FILE")]
    recovery_file: Option<PathBuf>,
}

impl BackupArgs {
    /// Rejects a new configuration without a choice about backups.
    pub(super) fn require_choice(&self) -> Result<()> {
        ensure!(
            self.backup_to.is_some(),
            "--backup-to is missing, so nothing was changed. Only the database has the names and keys of your files; \
             pass a directory on remote storage or an S3 URL for its backups, or pass --backup-to none"
        );
        Ok(())
    }

    fn location(&self) -> Option<&BackupDestination> {
        self.backup_to.as_ref()?.location()
    }

    /// Returns the path of the recovery file, if backups are wanted.
    pub(super) fn recovery_path(&self) -> Option<&Path> {
        let default = self.location().map(|_| Path::new(DEFAULT_RECOVERY_FILE));
        self.recovery_file.as_deref().or(default)
    }

    /// Reads the recovery file if it exists. `has_keys` is true if this run repeats an earlier one.
    pub(super) fn read_recovery_file(&self, has_keys: bool) -> Result<Option<RecoveryFile>> {
        let Some(path) =
            self.recovery_path().filter(|path| path.exists() || *path == Path::new("-"))
        else {
            return Ok(None);
        };
        ensure!(
            has_keys || self.recovery_file.is_some(),
            "{DEFAULT_RECOVERY_FILE} already exists, so nothing was changed; pass it with --recovery-file to replace its server, or \
             pass another name for a new server"
        );
        RecoveryFile::read(path).map(Some)
    }

    /// Rejects a directory that the systemd unit cannot use.
    pub(super) fn check_for_service(&self) -> Result<()> {
        if let Some(BackupDestination::Directory(path)) = self.location() {
            let is_plain =
                !path.to_string_lossy().contains(|c: char| c.is_control() || "\"\\%".contains(c));
            ensure!(
                is_plain,
                "--backup-to must not contain quotes, backslashes, % or control characters"
            );
            ensure!(
                !HIDDEN_DIRS.iter().any(|hidden| path.starts_with(hidden)),
                "the service cannot write to {}; use a directory on another disk, such as /mnt/backups/wcdn",
                path.display()
            );
        }
        Ok(())
    }

    /// Returns the `[backup]` section of the configuration.
    pub(super) fn render(&self, dir: &Path, recipient: Option<String>) -> String {
        let mut settings = toml::Table::new();
        if let Some(recipient) = recipient {
            settings.insert("initial_recipient".to_owned(), recipient.into());
        }
        if let Some(destination) = &self.backup_to {
            settings.insert("destination".to_owned(), destination.to_string().into());
        }
        if let Some(path) = self.credentials_path(dir) {
            settings.insert("credentials_file".to_owned(), path.display().to_string().into());
        }
        format!("\n[backup]\n{settings}")
    }

    /// Creates the credentials file or the directory, and gives the service's `group` access to it.
    pub(super) fn prepare_destination(&self, dir: &Path, group: Option<u32>) -> Result<()> {
        let share = |path: &Path, mode| {
            chown(path, None, group)?;
            fs::set_permissions(path, Permissions::from_mode(mode))
        };
        if let Some(path) = self.credentials_path(dir) {
            let created = OpenOptions::new().append(true).create(true).mode(0o600).open(&path);
            created
                .and_then(|_| share(&path, 0o640))
                .with_context(|| format!("cannot create {}", path.display()))?;
        }
        if let (Some(BackupDestination::Directory(path)), Some(_)) = (self.location(), group) {
            let allow_writes = || {
                create_public_directory(path)?;
                // A directory with other contents keeps its permissions.
                if path.read_dir()?.next().is_none() {
                    share(path, 0o2770)?;
                } else {
                    println!(
                        "kept    {0}; if the service cannot write to it, run: chown -R wcdn-control-plane: {0}",
                        path.display()
                    );
                }
                create_public_directory(Path::new(DROP_IN_DIR))?;
                let unit = format!("[Service]\nReadWritePaths=\"-{}\"\n", path.display());
                fs::write(Path::new(DROP_IN_DIR).join("backup.conf"), unit)
            };
            allow_writes()
                .with_context(|| format!("cannot let the service write to {}", path.display()))?;
        }
        Ok(())
    }

    /// Returns the first of the next steps.
    pub(super) fn next_step(&self, dir: &Path, is_replacement: bool, has_wallets: bool) -> String {
        let (restored, restore_wallets) = match has_wallets {
            true => (", the database and the wallets", "\n     tar -C / -xf wallets.tar"),
            false => (" and the database", ""),
        };
        let mut lines = Vec::new();
        lines.extend(self.credentials_path(dir).map(|path| {
            format!(
                "Put the lines AWS_ACCESS_KEY_ID=ID and AWS_SECRET_ACCESS_KEY=SECRET in {}.",
                path.display()
            )
        }));
        lines.push(match self.recovery_path() {
            Some(path) if is_replacement => format!(
                "Restore your saved configuration{restored}:\n     \
                 tar -C {0} -xf config.tar\n     \
                 wcdn-control-plane --config {0}/control-plane.toml recover --recovery-file {1}\
                 {restore_wallets}\n   \
                 Without config.tar, repeat your changes to the configuration, including any \
                 daily budget.",
                dir.display(),
                path.display()
            ),
            Some(path) => format!(
                "Move {} off this server, and keep it secret. Backups cannot be opened without it.",
                path.display()
            ),
            None => format!(
                "Keep a copy of {} off this server. Encrypted files cannot be read without master.key and the database.",
                dir.display()
            ),
        });
        lines.join("\n   ")
    }

    pub(super) fn uses_bucket(&self) -> bool {
        matches!(self.location(), Some(BackupDestination::S3(_)))
    }

    fn credentials_path(&self, dir: &Path) -> Option<PathBuf> {
        self.uses_bucket().then(|| dir.join(CREDENTIALS_FILE))
    }
}

/// Creates a directory and its parents, which the service can traverse whatever the umask is.
fn create_public_directory(path: &Path) -> std::io::Result<()> {
    let missing = Vec::from_iter(path.ancestors().take_while(|folder| !folder.exists()));
    fs::create_dir_all(path)?;
    missing
        .into_iter()
        .try_for_each(|folder| fs::set_permissions(folder, Permissions::from_mode(0o755)))
}
