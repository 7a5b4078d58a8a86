//! `wcdn-control-plane`: the control plane as a program.

use std::{
    io::{self, IsTerminal},
    path::{Path, PathBuf},
    process::ExitCode,
};

use clap::{Parser, Subcommand};
use wcdn_control_plane::{
    ApiKey, Config, Listeners, Secrets, StartError, commands, config as settings, start,
};
use wcdn_daemon::{
    Failure, Signals,
    args::{Common, HasCommon},
    config, listen, probe,
    supervisor::Supervisor,
};
use wcdn_proto::{Scope, Scopes};
use wcdn_store::{Location, db::backup};

mod allocator;
mod init;
mod recovery;
mod removed_settings;

/// The file name that means standard input or output.
const STDIO: &str = "-";

/// Run the WCDN control plane, which serves the API and dashboard and distributes changes to the edges.
///
/// Without a command, it starts the server. Without --config, it uses the default settings. You can also set any
/// setting with an environment variable, such as WCDN_LOG__RETENTION for log.retention.
#[derive(Debug, Parser)]
#[command(name = "wcdn-control-plane")]
#[command(after_help = "Examples:\n  wcdn-control-plane --config wcdn.toml\n  \
    wcdn-control-plane --config wcdn.toml --check-config\n  \
    wcdn-control-plane --config wcdn.toml --probe")]
struct Args {
    #[command(flatten)]
    common: Common,
    /// Check whether the control plane running with this configuration is ready. Exits with status 0 if it is.
    #[arg(long, conflicts_with = "check_config")]
    probe: bool,
    /// With --check-config, do not read key, password and certificate files. Use it to validate a
    /// configuration before its secrets exist.
    #[arg(long, env = "WCDN_SKIP_SECRETS")]
    skip_secrets: bool,
    /// With --skip-secrets, still check the master key, which must exist before an upgrade.
    #[arg(long, env = "WCDN_CHECK_MASTER_KEY")]
    check_master_key: bool,
    #[command(subcommand)]
    command: Option<Command>,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Create the keys and configuration files for a single server with a control plane, an edge and, optionally, a publisher.
    ///
    /// Run it as root. It starts no service and never overwrites a file. If it is interrupted, run it again.
    #[command(
        after_help = "Examples:\n  wcdn-control-plane init --network testnet --host cdn.example.com --agree-to-acme-terms \
        --backup-to /var/backups/wcdn\n  \
        wcdn-control-plane init --network mainnet --host cdn.example.com --agree-to-acme-terms \
        --backup-to none --no-uploads"
    )]
    Init(init::InitArgs),
    /// Add a publisher to a single server that was configured with `init --no-uploads`.
    ///
    /// Run it as root. It creates the publisher's files, sets uploads.enabled, and appends the publisher's settings to
    /// control-plane.toml. The keys, the database and all other settings stay as they are. It starts no service.
    #[command(after_help = "Examples:\n  wcdn-control-plane enable-uploads --daily-budget 5")]
    EnableUploads(init::enable_uploads::EnableUploadsArgs),
    /// Create an API key and print its secret once. A running control plane accepts the key immediately.
    #[command(
        after_help = "Examples:\n  wcdn-control-plane --config wcdn.toml create-key admin\n  \
        wcdn-control-plane --config wcdn.toml create-key ci --scope cache:purge"
    )]
    CreateKey {
        /// Name of the key, shown in change history, key lists and the audit log.
        name: String,
        /// Scope to grant, such as cache:purge. Repeat for several scopes. Default: all scopes.
        #[arg(long = "scope", value_name = "SCOPE")]
        scopes: Vec<Scope>,
    },
    /// Create the recovery file, which opens automatic backups and holds the deployment's keys.
    ///
    /// Backups start once it exists. After a key rotation, update it with --from. The control plane may be running.
    #[command(
        after_help = "Examples:\n  wcdn-control-plane --config wcdn.toml recovery-file wcdn-recovery.txt\n  \
        wcdn-control-plane --config wcdn.toml recovery-file new.txt --from wcdn-recovery.txt"
    )]
    RecoveryFile(recovery::RecoveryFileArgs),
    /// Recover the database, pending uploads and key files from automatic backups.
    ///
    /// Stop the control plane first. With PostgreSQL, run it after pg_restore. An existing SQLite database or key file
    /// is set aside, not deleted. If the command is interrupted, run it again.
    ///
    /// With --vault, the command restores one vault beside the live data, and the control plane can keep running.
    #[command(
        after_help = "Examples:\n  wcdn-control-plane --config wcdn.toml recover --recovery-file wcdn-recovery.txt --dry-run\n  \
        wcdn-control-plane --config wcdn.toml recover --recovery-file wcdn-recovery.txt --from /mnt/backups\n  \
        wcdn-control-plane --config wcdn.toml recover --recovery-file wcdn-recovery.txt --vault photos \
        --at 2027-01-31T09:30:00Z --output photos.catalog"
    )]
    Recover(recovery::RecoverArgs),
    /// Make edges follow this database, although they hold the sites and names of another.
    ///
    /// The edges stop serving those sites and names. Use it only to start over; otherwise, recover the original database.
    #[command(after_help = "Examples:\n  wcdn-control-plane --config wcdn.toml adopt-edges")]
    AdoptEdges,
    /// Copy the SQLite database and its pending uploads to one file. The control plane may be running. Key files are not included.
    #[command(
        after_help = "Examples:\n  wcdn-control-plane --config wcdn.toml backup backup.db\n  \
        wcdn-control-plane --config wcdn.toml backup - | gzip > backup.db.gz"
    )]
    Backup {
        /// The file to create, or - for standard output.
        file: PathBuf,
    },
    /// Replace the SQLite database with a file from `backup`, and set the old one aside. Stop the control plane first.
    /// Do not copy a backup into place by hand, because edges may not notice it.
    #[command(
        after_help = "Examples:\n  wcdn-control-plane --config wcdn.toml restore backup.db\n  \
        gunzip < backup.db.gz | wcdn-control-plane --config wcdn.toml restore -"
    )]
    Restore {
        /// The backup file, or - for standard input.
        file: PathBuf,
    },
    /// Copy the SQLite store, with its pending uploads and audit log, to an empty PostgreSQL database.
    ///
    /// Stop the control plane first. Edges keep their caches. If the command fails or is interrupted, the SQLite store
    /// still works and you can run it again.
    #[command(
        after_help = "Examples:\n  wcdn-control-plane --config wcdn.toml migrate --to postgres://wcdn@db.example.com/wcdn"
    )]
    Migrate {
        /// The database, such as `postgres://wcdn@db.example.com/wcdn`. To include the password, use the
        /// environment variable.
        // Not a `StoreUrl`, because clap would print an invalid value with its password.
        #[arg(long, value_name = "URL", env = "WCDN_MIGRATE_TO", hide_env_values = true)]
        to: String,
        /// The file that contains the database password.
        #[arg(long, value_name = "FILE")]
        password_file: Option<PathBuf>,
    },
    /// Start a new log epoch after a PostgreSQL restore or a failover that lost data.
    ///
    /// Run this after promoting a standby that was lagging, or after pg_restore if there are no automatic backups to
    /// `recover` from. Running control planes switch to the new log epoch automatically. Uploads that are missing from
    /// uploads.spool_dir are marked as failed, unless they may be on Walrus.
    #[command(after_help = "Examples:\n  wcdn-control-plane --config wcdn.toml raise-epoch")]
    RaiseEpoch {
        /// Minimum value for the new log epoch. If this host's clock is behind, pass a value greater than the
        /// previous log epoch.
        #[arg(long, default_value_t = 0)]
        least: u64,
    },
    /// Print the public key of cluster.signing_key_file, for the gossip.issuer_keys setting on the edges.
    #[command(after_help = "Examples:\n  wcdn-control-plane --config wcdn.toml issuer-key")]
    IssuerKey,
    /// Wait for SIGTERM without opening the store. This keeps a container running, so that you can run
    /// `recover` or `restore` in it.
    #[command(after_help = "Examples:\n  wcdn-control-plane --config wcdn.toml idle")]
    Idle,
}

impl HasCommon for Args {
    fn common(&self) -> &Common {
        &self.common
    }
}

fn main() -> ExitCode {
    wcdn_daemon::run("wcdn-control-plane", |args: Args, signals| async move {
        let path = args.common.config.as_deref();
        let loaded = config::load::<Config>(path, config::variables());
        if loaded.is_err() {
            removed_settings::check(path)?;
        }
        let config = loaded?;
        config.check()?;
        match args.command {
            _ if args.common.check_config && args.skip_secrets => match args.check_master_key {
                true => Ok(Secrets::check_master_key(&config)?),
                false => Ok(()),
            },
            _ if args.common.check_config => Ok(Secrets::check(&config)?),
            _ if args.probe => probe::ready(config.listen.admin).await.map_err(Failure::other),
            Some(command) => perform(command, &config, signals).await,
            None => serve(config, signals).await,
        }
    })
}

async fn serve(config: Config, signals: Signals) -> Result<(), Failure> {
    let Signals { shutdown, .. } = signals;
    let binding = listen::when_free(|| Listeners::bind(&config.listen));
    let listeners = binding.await.map_err(Failure::other)?;
    let store = config.store.clone();
    let plane = start(config, listeners, shutdown.clone()).await.map_err(|error| match error {
        StartError::Config(problems) => Failure::Problems(problems),
        other => Failure::other(other),
    })?;
    if let Some(key) = plane.first_key() {
        show_first(key, &store);
    }
    // After the key is saved, so that its file exists when `systemctl start` returns.
    let supervisor = Supervisor::start(plane.health(), &shutdown);
    plane.join().await;
    supervisor.join().await;
    Ok(())
}

async fn perform(command: Command, config: &Config, signals: Signals) -> Result<(), Failure> {
    let store = &config.store;
    match command {
        Command::Init(args) => init::run(&args)?,
        Command::EnableUploads(args) => init::enable_uploads::run(&args)?,
        Command::CreateKey { name, scopes } => {
            let scopes = if scopes.is_empty() { Scopes::ALL } else { scopes.into_iter().collect() };
            let key = commands::create_key(store, &name, scopes).await.map_err(Failure::other)?;
            println!("{}", key.expose());
            if io::stdout().is_terminal() {
                let place = store
                    .url
                    .as_ref()
                    .map_or_else(|| store.path.display().to_string(), ToString::to_string);
                eprintln!(
                    "the API key is valid for the control plane that uses the database {place}"
                );
            }
        }
        Command::Idle => {
            tracing::info!("idle for maintenance; the store is not open");
            signals.shutdown.cancelled().await;
        }
        Command::IssuerKey => println!("{}", Secrets::issuer_key(config)?),
        Command::Backup { file } if file == Path::new(STDIO) => {
            refuse_terminal(&io::stdout(), "standard output", "backup - > FILE")?;
            interruptible(commands::backup_to(store, io::stdout()), &signals).await?;
            eprintln!("copied {} to standard output", store.path.display());
        }
        Command::Backup { file } => {
            commands::backup(store, &file).await.map_err(Failure::other)?;
            println!("copied {} to {}", store.path.display(), file.display());
        }
        Command::Restore { file } => restore(&file, config, &signals).await?,
        Command::RecoveryFile(args) => recovery::write_recovery_file(args, config).await?,
        Command::Recover(args) => recovery::recover(args, config, &signals).await?,
        Command::AdoptEdges => recovery::adopt_edges(config).await?,
        Command::Migrate { to, password_file } => {
            let invalid = |error| Failure::other(io::Error::other(format!("--to: {error}")));
            let to = to.parse::<settings::StoreUrl>().map_err(invalid)?;
            let migrating = commands::migrate(store, &to, password_file.as_deref());
            let report = interruptible(migrating, &signals).await?;
            show_migration(&report, config, &to, password_file.as_deref());
        }
        Command::RaiseEpoch { least } => {
            let head = commands::raise_epoch(store, least).await.map_err(Failure::other)?;
            println!("started log epoch {}", head.epoch);
            match commands::fail_lost_uploads(config).await {
                Ok(0) => {}
                Ok(count) => {
                    eprintln!("files missing from the spool, now marked as failed: {count}")
                }
                // The epoch has been raised, and the publishing worker also detects lost uploads.
                Err(error) => {
                    eprintln!("warning: cannot check the spool for lost uploads: {error}")
                }
            }
        }
    }
    Ok(())
}

async fn restore(file: &Path, config: &Config, signals: &Signals) -> Result<(), Failure> {
    let location = Location::of(&config.store).map_err(Failure::other)?;
    let database = location.file().map_err(Failure::other)?;
    let spool_dir = config.uploads.spool_dir.as_deref();
    let (restored, source) = if file == Path::new(STDIO) {
        refuse_terminal(&io::stdin(), "standard input", "restore - < FILE")?;
        let restoring = backup::restore_from(io::stdin(), database, spool_dir);
        (interruptible(restoring, signals).await?, "standard input".to_owned())
    } else {
        let restored = backup::restore(file, database, spool_dir).await.map_err(Failure::other)?;
        (restored, file.display().to_string())
    };
    println!("restored {} from {source}", database.display());
    if let Some(replaced) = restored.replaced {
        println!("the previous store was moved to {}", replaced.display());
    }
    if !restored.dropped.is_empty() {
        println!("review before you start:\n  {}", restored.dropped.join("\n  "));
    }
    if config.backup.location().is_some() {
        println!(
            "automatic backups may have newer files; check with `recover --dry-run` before you start the control plane"
        );
    }
    Ok(())
}

/// Prints the result of a migration and the next steps.
fn show_migration(
    report: &commands::MigrationReport,
    config: &Config,
    to: &settings::StoreUrl,
    password_file: Option<&Path>,
) {
    let commands::MigrationReport { tables, rows, uploads, upload_bytes, adjusted, .. } = report;
    let source = config.store.path.display();
    println!(
        "copied {rows} rows of {tables} tables and {uploads} uploads ({upload_bytes} bytes) from {source} to {to}"
    );
    if *adjusted > 0 {
        println!(
            "adjusted {adjusted} values that PostgreSQL cannot store; the warnings name the columns"
        );
    }
    let password = password_file.map_or_else(
        || "if the database needs a password, set store.password_file".to_owned(),
        |file| format!("password_file = {:?}", file.display().to_string()),
    );
    let caches = match report.keeps_epoch {
        true => "Edges keep their caches.",
        false => "Edges will refetch their cached content, because this store was migrated before.",
    };
    println!(
        "\nNext steps:\n\
         1. Add the database to [store] in the configuration (Helm: controlPlane.postgres):\n     \
         url = \"{to}\"\n     {password}\n\
         2. Keep these key files, and copy them to every control plane. They are not in the database:\n     \
         {}\n     {}\n   \
         Do the same for other files that the configuration names, such as certificates and publisher tokens.\n\
         3. Start the control plane and run `wcdn status`. {caches}\n\
         4. When you no longer need to roll back, delete {source} and {source}.spool.",
        config.cluster.key_file.display(),
        config.cluster.signing_key_file.display(),
    );
}

/// Fails if a stream is a terminal, which would corrupt binary data.
fn refuse_terminal(stream: &impl IsTerminal, name: &str, example: &str) -> Result<(), Failure> {
    if !stream.is_terminal() {
        return Ok(());
    }
    Err(Failure::other(io::Error::other(format!(
        "{name} is a terminal, and a backup is binary; run `wcdn-control-plane {example}`, and do not \
         pass -t to kubectl or docker"
    ))))
}

/// Runs a transfer until SIGINT or SIGTERM. Cancelling it deletes its temporary files.
async fn interruptible<T, E: std::error::Error + Send + Sync + 'static>(
    transfer: impl Future<Output = Result<T, E>>,
    signals: &Signals,
) -> Result<T, Failure> {
    match signals.shutdown.run_until_cancelled(Box::pin(transfer)).await {
        Some(result) => result.map_err(Failure::other),
        None => Err(Failure::other(io::Error::other("interrupted; the store is unchanged"))),
    }
}

/// Tells whoever sits at a terminal. Elsewhere output ends up in journals, which many read, so that the key goes
/// to a file of the owner's.
fn show_first(key: &ApiKey, store: &settings::Store) {
    if !io::stdout().is_terminal() {
        match commands::keep_first_key(store, key) {
            Ok(path) => tracing::info!(
                path = %path.display(),
                "the first API key is in this file; delete the file after you have saved the key"
            ),
            Err(error) => tracing::warn!(
                error = &error as &dyn std::error::Error,
                "cannot save the first API key; create another with `wcdn-control-plane create-key NAME`"
            ),
        }
        return;
    }
    println!(
        "\n\
         =====================================================================================\n\
         This is the first API key. Save it now: only its hash is stored, so it is shown once.\n\n  \
         {}\n\n\
         To use it with the CLI, run `wcdn login URL` or set WCDN_API_KEY.\n\
         =====================================================================================\n",
        key.expose()
    );
}
