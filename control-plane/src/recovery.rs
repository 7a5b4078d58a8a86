//! The commands `recovery-file`, `recover` and `adopt-edges`.

use std::{
    io::{self, IsTerminal as _, Write as _},
    path::{Path, PathBuf},
};

use anyhow::{Context as _, Result, ensure};
use wcdn_backup::{
    recover::{self, vault::VaultRequest},
    recovery_file::RecoveryFile,
};
use wcdn_config::{BackupDestination, Config};
use wcdn_control_plane::commands::CommandError;
use wcdn_daemon::{Signals, secret::Key, with_causes};
use wcdn_proto::parse_time_ms;
use wcdn_store::{Location, Store};

#[derive(Debug, clap::Args)]
pub(crate) struct RecoveryFileArgs {
    /// The file to create, or - for standard output.
    file: PathBuf,
    /// The existing recovery file, or - for standard input. The new file has its keys and the current ones, and opens the same backups.
    #[arg(long, value_name = "FILE")]
    from: Option<PathBuf>,
    /// Replace a recovery file that is lost or exposed. The new file opens only backups that are written from now on.
    #[arg(long, conflicts_with = "from")]
    replace: bool,
}

#[derive(Debug, clap::Args)]
pub(crate) struct RecoverArgs {
    /// The recovery file, or - for standard input.
    #[arg(long, value_name = "FILE")]
    recovery_file: PathBuf,
    /// The backup destination: a directory or an S3 URL. Default: backup.destination.
    // Not a `BackupDestination`, because clap would print an invalid value with any password in it.
    #[arg(long, value_name = "DESTINATION")]
    from: Option<String>,
    /// The database to recover, if the destination has backups of several. Without it, the command lists them.
    #[arg(long, value_name = "ID")]
    lineage: Option<String>,
    /// Ignore backups after this time, such as 2027-01-31T09:30:00Z. Default: use the latest.
    #[arg(long, value_name = "TIME", value_parser = parse_time_ms)]
    at: Option<u64>,
    /// Check the backup and the recovery file, and report the result without changing anything. The control plane may be running.
    /// Exits with status 1 if a part is missing or damaged.
    #[arg(long)]
    dry_run: bool,
    /// Restore only this vault, given by its ID or the name that it had at --at. The command writes a catalog, and prints the command
    /// that imports it into a new vault. The control plane may be running. Exits with status 1 if a file cannot be restored.
    #[arg(long, value_name = "VAULT", requires_all = ["at", "output"], conflicts_with = "dry_run")]
    vault: Option<String>,
    /// With --vault, the catalog to create, or - for standard output. An existing file is never overwritten.
    #[arg(long, value_name = "FILE", requires = "vault", conflicts_with = "dry_run")]
    output: Option<PathBuf>,
    /// With --vault, a public age key (age1…) that can decrypt the catalog; can be repeated. Default: the recovery file's key.
    #[arg(long = "recipient", value_name = "KEY", requires = "vault", conflicts_with = "dry_run")]
    recipients: Vec<String>,
    /// With --vault and PostgreSQL, the URL of a spare database into which you restored a dump from before --at. If the URL has no
    /// password, store.password_file is used.
    // Not a `StoreUrl`, for the same reason as `from`.
    #[arg(long, value_name = "URL", requires = "vault", conflicts_with = "dry_run")]
    dump_url: Option<String>,
}

pub(crate) async fn write_recovery_file(args: RecoveryFileArgs, config: &Config) -> Result<()> {
    let uses_stdout = args.file == Path::new("-");
    ensure!(
        !uses_stdout || !io::stdout().is_terminal(),
        "standard output is a terminal, and the recovery file is secret; redirect it to a new file, and do not pass -t to kubectl or docker"
    );
    let old = args.from.as_deref().map(RecoveryFile::read).transpose()?;
    let store = open_existing(config).await?;
    let file =
        RecoveryFile::for_deployment(&with_previous_master_key(config), &store, old, args.replace)
            .await?;
    if uses_stdout {
        io::stdout().write_all(file.expose_text().as_bytes())?;
        io::stdout().flush()?;
    } else {
        file.write(&args.file)?;
    }
    file.register(&store)
        .await
        .context("the file was written, but is not in use; delete it and run this again")?;
    store.close().await;
    eprintln!(
        "Created the recovery file. Keep it secret, away from this server and from the backups."
    );
    match config.backup.location() {
        Some(destination) => eprintln!(
            "Backups go to {destination}. After a minute, test them with `recover --dry-run`."
        ),
        None => eprintln!(
            "The database is not backed up. To back it up, set backup.destination to a directory or a \
             bucket, and restart the control plane."
        ),
    }
    Ok(())
}

pub(crate) async fn recover(args: RecoverArgs, config: &Config, signals: &Signals) -> Result<()> {
    let destination = match &args.from {
        Some(text) if Path::new(text).is_dir() => {
            BackupDestination::Directory(std::path::absolute(text)?)
        }
        Some(text) => text.parse().map_err(anyhow::Error::msg).context("--from is invalid")?,
        None => config.backup.location().cloned().context(
            "backup.destination names no backups; pass --from, or the configuration with --config",
        )?,
    };
    let config = &with_previous_master_key(config);
    let request = recover::Request {
        destination,
        recovery_file: RecoveryFile::read(&args.recovery_file)?,
        lineage: args.lineage.clone(),
        until_ms: args.at,
        is_dry_run: args.dry_run,
    };
    if let (Some(vault), Some(output)) = (&args.vault, &args.output) {
        return interruptible(restore_vault(&args, config, &request, vault, output), signals).await;
    }
    let report = interruptible(recover::run(config, &request), signals).await?;
    println!("{report}");
    ensure!(!args.dry_run || !report.has_problems(), "the backup has problems; see the report");
    Ok(())
}

async fn restore_vault(
    args: &RecoverArgs,
    config: &Config,
    request: &recover::Request,
    vault: &str,
    output: &Path,
) -> Result<()> {
    let output = as_file(output);
    ensure!(
        output.is_some() || !io::stdout().is_terminal(),
        "standard output is a terminal; redirect the catalog to a new file, and do not pass -t to \
         kubectl or docker"
    );
    let dump_url = args.dump_url.as_deref().map(str::parse).transpose();
    let target = VaultRequest {
        vault: vault.to_owned(),
        output: output.map(Path::to_owned),
        recipients: args.recipients.clone(),
        dump_url: dump_url.context("--dump-url is invalid")?,
    };
    let report = recover::vault::restore(config, request, &target).await?;

    // The names of redirected files are not known here.
    let catalog = output.map_or("CATALOG".into(), Path::to_string_lossy);
    let recovery_file =
        as_file(&args.recovery_file).map_or("RECOVERY_FILE".into(), Path::to_string_lossy);
    let identity = args.recipients.is_empty().then_some(&*recovery_file);
    let command = report.import_command(&catalog, identity);
    let text =
        format!("{report}\nNothing else was changed. To import the files, run:\n  {command}");
    match output {
        Some(_) => println!("{text}"),
        None => eprintln!("{text}"),
    }
    ensure!(report.is_complete(), "the catalog was written, but may lack files; see the report");
    Ok(())
}

/// Returns the path, unless it stands for standard input or output.
fn as_file(path: &Path) -> Option<&Path> {
    Some(path).filter(|path| *path != Path::new("-"))
}

async fn interruptible<T>(work: impl Future<Output = Result<T>>, signals: &Signals) -> Result<T> {
    let result = signals.shutdown.run_until_cancelled(Box::pin(work)).await;
    // The S3 client repeats each cause in the message above it.
    result
        .context("interrupted; run the command again")?
        .map_err(|error| anyhow::Error::msg(with_causes(&*error)))
}

pub(crate) async fn adopt_edges(config: &Config) -> Result<()> {
    let store = open_existing(config).await?;
    store.adopt_edges().await?;
    store.close().await;
    println!(
        "Edges will follow this database's event log, and stop serving the sites and names of any other."
    );
    Ok(())
}

/// Adds the key that the systemd unit passes to the service during a rotation. The configuration file does not name it.
fn with_previous_master_key(config: &Config) -> Config {
    let mut config = config.clone();
    if config.encryption.previous_master_key_file.is_none() {
        let beside = config.master_key_file().with_file_name("previous-master.key");
        config.encryption.previous_master_key_file = Key::read(&beside).is_ok().then_some(beside);
    }
    config
}

async fn open_existing(config: &Config) -> Result<Store> {
    let location = Location::of(&config.store)?;
    let path = config.store.path.clone();
    ensure!(location.is_shared() || path.exists(), CommandError::NoStore { path });
    Ok(Store::open(&location).await?)
}
