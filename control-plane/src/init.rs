//! `wcdn-control-plane init`: the keys and configuration files of a single server.
//!
//! Each file appears atomically, and keys are written before configuration. A second run therefore completes an
//! interrupted one, and a key that is missing next to a configuration file was lost.

mod backups;
mod existing;
mod public_api;
mod rehearsal;

use std::{
    fs::{self, File, Permissions},
    io::{self, Write as _},
    os::unix::fs::{PermissionsExt as _, chown},
    path::{self, Path, PathBuf},
};

use anyhow::{Context as _, Result, ensure};
use data_encoding::HEXLOWER;
use tempfile::NamedTempFile;
use wcdn_backup::{keys::NamedKey, recovery_file::RecoveryFile};
use wcdn_config::{Config, is_host_name};
use wcdn_daemon::secret::Key;
use wcdn_gossip::frame::SigningKey;
use wcdn_proto::billing::parse_wal;

/// The directory that the systemd units read.
const SYSTEM_DIR: &str = "/etc/wcdn";

/// The control plane's group, which may read the publisher's secret. systemd passes the other keys as credentials.
const GROUP: &str = "wcdn-control-plane";

const PUBLISHER_SECRET: &str = "publisher.jwt";

/// The file that records the database's network, even after the configuration has been edited or moved away.
const NETWORK_FILE: &str = "network";

const NETWORK_ADVICE: &str =
    "to change networks, see \"Move from testnet to mainnet\" in the single-server guide";

const REHEARSAL_ADVICE: &str = "a rehearsal needs a directory of its own, so pass another --dir";

const PUBLISHER_FILE: &str = "publisher.env";

/// Where systemd keeps the database. `store.path` reaches it through a symbolic link, which systemd recreates.
const PRIVATE_DATABASE: &str = "/var/lib/private/wcdn-control-plane/control-plane.db";

const TEMPLATES: [(&str, &str); 4] = [
    ("control-plane.toml", include_str!("init/control-plane.toml")),
    ("edge.toml", include_str!("init/edge.toml")),
    (PUBLISHER_FILE, include_str!("init/publisher.env")),
    (NETWORK_FILE, "{network}\n"),
];

const IF_PUBLIC_NETWORK: [(&str, &str); 2] = [("network", "testnet"), ("network", "mainnet")];

#[derive(Debug, clap::Args)]
pub(crate) struct InitArgs {
    /// Walrus network. Storage on mainnet costs real money, and testnet can be wiped at any time. Use local with --dir
    /// to rehearse against `wcdn-dev walrus`, without root, a host name or TLS.
    #[arg(long, value_parser = ["testnet", "mainnet", rehearsal::NETWORK])]
    network: String,
    /// Public host name of this server, such as cdn.example.com. Sites cannot use it or its subdomains. Required for
    /// testnet and mainnet.
    #[arg(long, value_parser = parse_host, required_if_eq_any = IF_PUBLIC_NETWORK)]
    host: Option<String>,
    /// Accept the terms of Let's Encrypt (letsencrypt.org/repository), which issues the TLS certificates. Required for testnet
    /// and mainnet.
    #[arg(long, required_if_eq_any = IF_PUBLIC_NETWORK)]
    agree_to_acme_terms: bool,
    /// Serve the API, the dashboard and upload URLs at port 8443 of the host name, over TLS. By default, they are reachable only
    /// from this server.
    #[arg(long)]
    public_api: bool,
    /// Maximum amount to spend on storage in any 24 hours.
    #[arg(long, value_name = "WAL", default_value = "20", value_parser = parse_budget)]
    daily_budget: u64,
    /// Directory to write to. The systemd units read only the default one.
    #[arg(long, default_value = SYSTEM_DIR, value_parser = parse_dir)]
    dir: PathBuf,
    #[command(flatten)]
    backups: backups::BackupArgs,
}

/// Validates the flags and the existing files, and then creates the missing files.
pub(crate) fn run(args: &InitArgs) -> Result<()> {
    let dir = args.dir.as_path();
    let is_system = dir == Path::new(SYSTEM_DIR);
    let is_rehearsal = args.network == rehearsal::NETWORK;
    if is_rehearsal {
        rehearsal::check_flags(args)?;
    }
    let group = is_system.then(find_group).transpose()?;
    if is_system {
        args.backups.check_for_service()?;
    }
    let has_keys = dir.join("cluster.key").exists();
    let saved = args.backups.read_recovery_file(has_keys)?;
    let key = |name: &'static str| choose_key(dir, name, saved.as_ref()).map(|bytes| (name, bytes));
    let signing = key("signing.key")?;
    let keys = [key("cluster.key")?, signing, key("master.key")?, key(PUBLISHER_SECRET)?];
    let issuer_key = SigningKey::from_seed(&signing.1).public().to_string();
    let mut configs =
        TEMPLATES.map(|(name, text)| (dir.join(name), args.render(text, &issuer_key)));
    let [(config_path, control_plane), (_, edge), ..] = &mut configs;
    if args.public_api {
        public_api::configure(args.host(), control_plane, edge);
    }
    if is_rehearsal {
        rehearsal::configure(dir, control_plane, edge)?;
    }
    // After a complete run, the recovery file may have been moved off the server.
    let recipient =
        saved.as_ref().map(RecoveryFile::recipient).or_else(|| configured_recipient(config_path));
    let new_file_path = args.backups.recovery_path().filter(|_| recipient.is_none());
    let new_file = generate_recovery_file(&keys);
    let recipient =
        args.backups.recovery_path().map(|_| recipient.unwrap_or_else(|| new_file.recipient()));
    *control_plane += &args.backups.render(dir, recipient);
    if !config_path.exists() {
        args.backups.require_choice()?;
    }
    let config: Config = toml::from_str(control_plane)?;
    config.check()?;
    let mut configs = Vec::from(configs);
    // The simulator is a rehearsal's publisher.
    configs.retain(|(path, _)| !(is_rehearsal && path.ends_with(PUBLISHER_FILE)));

    let private_database = is_system.then_some(Path::new(PRIVATE_DATABASE));
    // With any other --dir, `store.path` is the database of the system's installation.
    let own_database = (is_system || is_rehearsal).then_some(config.store.path.as_path());
    let database = private_database.into_iter().chain(own_database).find(|path| path.exists());
    match database {
        Some(database) => args.check_database_network(database)?,
        None => args.check_recorded_network()?,
    }
    let is_installed = database.is_some() || configs.iter().any(|(path, _)| path.exists());
    // No stored data depends on the publisher's secret, so a new one is harmless.
    for (name, _) in keys.iter().filter(|(name, _)| is_installed && *name != PUBLISHER_SECRET) {
        let path = dir.join(name);
        ensure!(
            path.exists()
                || saved.as_ref().is_some_and(|file| file.keys_named(name).next().is_some()),
            "this server is already configured, but {} is missing; restore it from a backup, because a new key \
             would not match the existing data",
            path.display()
        );
    }
    for (path, text) in configs.iter().filter(|(path, _)| path.exists()) {
        existing::check(path, text)?;
    }

    if !dir.exists() {
        fs::create_dir_all(dir)
            .and_then(|()| fs::set_permissions(dir, Permissions::from_mode(0o755)))
            .with_context(|| format!("cannot create {}", dir.display()))?;
    }
    for (name, bytes) in keys {
        create(dir, &dir.join(name), &format!("{}\n", HEXLOWER.encode(&bytes)), 0o600)?;
    }
    if group.is_some() {
        let path = dir.join(PUBLISHER_SECRET);
        chown(&path, None, group)
            .and_then(|()| fs::set_permissions(&path, Permissions::from_mode(0o640)))
            .with_context(|| format!("cannot let the group {GROUP} read {}", path.display()))?;
    }
    if let Some(path) = new_file_path {
        new_file.write(path)?;
        println!("created {}", path.display());
    }
    args.backups.prepare_destination(dir, group)?;
    for (path, text) in &configs {
        create(dir, path, text, 0o644)?;
    }
    let is_replacement = saved.is_some() && !has_keys;
    if is_rehearsal {
        rehearsal::create_state_dir(dir)?;
        let recover_from = args.backups.recovery_path().filter(|_| is_replacement);
        rehearsal::print_next_steps(dir, &config, recover_from);
    } else {
        args.print_next_steps(&config, is_replacement);
    }
    Ok(())
}

impl InitArgs {
    /// Returns the public host name. Only a rehearsal has none, and it overrides every setting that uses the name.
    fn host(&self) -> &str {
        self.host.as_deref().unwrap_or("localhost")
    }

    /// Rejects a directory that was configured for another network.
    fn check_recorded_network(&self) -> Result<()> {
        let path = self.dir.join(NETWORK_FILE);
        if !path.exists() {
            return Ok(());
        }
        let recorded =
            fs::read_to_string(&path).with_context(|| format!("cannot read {}", path.display()))?;
        let recorded = recorded.trim();
        ensure!(
            recorded == self.network,
            "{} is configured for {recorded}, not {}, so nothing was changed; {}",
            self.dir.display(),
            self.network,
            self.network_advice(recorded)
        );
        Ok(())
    }

    fn network_advice(&self, recorded: &str) -> &'static str {
        let has_rehearsal = self.network == rehearsal::NETWORK || recorded == rehearsal::NETWORK;
        if has_rehearsal { REHEARSAL_ADVICE } else { NETWORK_ADVICE }
    }

    /// Rejects a database of another network, whose pending test uploads could be bought with real WAL.
    fn check_database_network(&self, database: &Path) -> Result<()> {
        let path = self.dir.join(NETWORK_FILE);
        let (database, file) = (database.display(), path.display());
        let recorded = fs::read_to_string(&path).with_context(|| {
            let advice = self.network_advice(&self.network);
            format!("the network of {database} is unknown ({advice}): cannot read {file}")
        })?;
        let recorded = recorded.trim();
        ensure!(
            recorded == self.network,
            "the database {database} belongs to {recorded}, so nothing was changed; {}",
            self.network_advice(recorded)
        );
        Ok(())
    }

    fn render(&self, template: &str, issuer_key: &str) -> String {
        template
            .replace("{network}", &self.network)
            .replace("{host}", self.host())
            .replace("{agree_to_terms}", &self.agree_to_acme_terms.to_string())
            .replace("{daily_budget}", &self.daily_budget.to_string())
            // The testnet faucet gives out only small amounts.
            .replace("{balance}", if self.network == "testnet" { "1" } else { "6" })
            .replace("{issuer_key}", issuer_key)
            .replace("{dir}", &self.dir.to_string_lossy())
    }

    fn print_next_steps(&self, config: &Config, is_replacement: bool) {
        let host = self.host();
        let dir = &self.dir;
        let last_steps = match is_replacement {
            true => replacement_steps(config),
            false => new_server_steps(config, &self.network),
        };
        println!(
            "\nNext steps:\n\
             1. {}\n\
             2. Point {host} at this server, and open TCP ports 80 and 443.\n   \
             Sites cannot use this name or its subdomains.\n\
             3. With walrus installed in /usr/local/bin, start the services:\n     \
             systemctl enable --now wcdn-publisher wcdn-control-plane wcdn-node\n\
             {last_steps}",
            self.backups.next_step(dir, is_replacement),
        );
        if self.public_api {
            public_api::print_next_step(host);
        }
        if dir.as_path() != Path::new(SYSTEM_DIR) {
            println!(
                "\nThe systemd units in step 3 read only {SYSTEM_DIR}. To use them, run init without --dir."
            );
        }
    }
}

/// Returns the steps after the first start of a new server.
fn new_server_steps(config: &Config, network: &str) -> String {
    let (funding, exchange) = if network == "testnet" {
        (
            "Request 8 SUI at https://faucet.sui.io for",
            "   Then exchange half of it for WAL:\n     wcdn-publisher get-wal\n",
        )
    } else {
        ("Send at least 20 WAL and 15 SUI to", "")
    };
    format!(
        "4. {funding} the first address that this command prints:\n     \
         wcdn-publisher wallets\n{exchange}\
         5. Log in:\n     \
         wcdn login http://{} --api-key-file {}",
        config.listen.http,
        config.store.path.with_file_name("first.key").display(),
    )
}

/// Returns the steps after the first start of a replacement, which has the wallets and API keys of the lost server.
fn replacement_steps(config: &Config) -> String {
    format!(
        "4. Log in with one of your existing API keys, and check the server:\n     \
         wcdn login http://{} --api-key-file FILE\n     \
         wcdn doctor\n\
         5. Only if you could not restore the wallets, fund the first address that this \
         command prints:\n     \
         wcdn-publisher wallets",
        config.listen.http,
    )
}

/// Returns the key from its file, or else from the recovery file, or else a new one.
fn choose_key(dir: &Path, name: &str, recovery_file: Option<&RecoveryFile>) -> Result<[u8; 32]> {
    let path = dir.join(name);
    let saved = recovery_file.and_then(|file| file.keys_named(name).next());
    if !path.exists() {
        return Ok(saved.map_or_else(rand::random, |saved| *saved.key.expose()));
    }
    let key = Key::read(&path)?;
    ensure!(
        saved.is_none_or(|saved| saved.key == key),
        "{} differs from the key in the recovery file, so nothing was changed; to replace that file's server, stop the services, move {} \
         and their state directories in /var/lib/private away, and run init again",
        path.display(),
        dir.display()
    );
    Ok(*key.expose())
}

fn generate_recovery_file(keys: &[(&str, [u8; 32])]) -> RecoveryFile {
    let keys = keys.iter().filter(|(name, _)| *name != PUBLISHER_SECRET);
    RecoveryFile::generate(
        keys.map(|&(name, bytes)| NamedKey { name: name.to_owned(), key: bytes.into() }).collect(),
    )
}

fn configured_recipient(path: &Path) -> Option<String> {
    // Not a `Config`, because the file may have settings that this version rejects.
    let settings: toml::Table = fs::read_to_string(path).ok()?.parse().ok()?;
    Some(settings.get("backup")?.get("initial_recipient")?.as_str()?.to_owned())
}

/// Creates a file in `dir` atomically, unless it exists.
fn create(dir: &Path, path: &Path, text: &str, mode: u32) -> Result<()> {
    if path.exists() {
        println!("kept    {}", path.display());
        return Ok(());
    }
    let write = || -> io::Result<()> {
        let mut file = NamedTempFile::new_in(dir)?;
        file.write_all(text.as_bytes())?;
        file.as_file().set_permissions(Permissions::from_mode(mode))?;
        file.as_file().sync_all()?;
        file.persist_noclobber(path)?;
        File::open(dir)?.sync_all()
    };
    write().with_context(|| format!("cannot create {}", path.display()))?;
    println!("created {}", path.display());
    Ok(())
}

fn find_group() -> Result<u32> {
    let groups = fs::read_to_string("/etc/group").context("cannot read /etc/group")?;
    let entry = groups.lines().find_map(|line| line.strip_prefix(GROUP)?.strip_prefix(':'));
    entry.and_then(|entry| entry.split(':').nth(1)?.parse::<u32>().ok()).with_context(|| {
        format!(
            "the group {GROUP} does not exist; \
             install the package, or run systemd-sysusers on the archive's systemd/sysusers.conf"
        )
    })
}

fn parse_host(text: &str) -> Result<String, &'static str> {
    let host = text.to_ascii_lowercase();
    (is_host_name(&host) && host.contains('.'))
        .then_some(host)
        .ok_or("expected a public host name such as cdn.example.com, not a URL or an IP address")
}

/// Returns the budget in FROST. Rejects zero, which the configuration reads as unlimited.
fn parse_budget(text: &str) -> Result<u64, &'static str> {
    parse_wal(text)
        .filter(|frost| *frost > 0 && i64::try_from(*frost).is_ok())
        .ok_or("expected an amount of WAL above zero, such as 20 or 0.5")
}

/// Returns an absolute path that needs no escaping in TOML.
fn parse_dir(text: &str) -> Result<PathBuf, &'static str> {
    let is_plain = |dir: &str| !dir.contains(['"', '\\']) && !dir.contains(char::is_control);
    path::absolute(text)
        .ok()
        .map(|dir| dir.components().collect::<PathBuf>())
        .filter(|dir| dir.to_str().is_some_and(is_plain))
        .ok_or("expected a directory path without quotes, backslashes or control characters")
}
