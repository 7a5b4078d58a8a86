//! `wcdn-control-plane init`: the keys and configuration files of a single server.
//!
//! Each file appears atomically, and keys are written before configuration. A second run therefore completes an
//! interrupted one, and a key that is missing next to a configuration file was lost.

mod backups;
pub(crate) mod enable_uploads;
mod existing;
mod files;
mod next_steps;
mod public_api;
mod publisher;
mod rehearsal;

use std::{
    fs::{self, Permissions},
    os::unix::fs::PermissionsExt as _,
    path::{self, Path, PathBuf},
};

use anyhow::{Context as _, Result, ensure};
use wcdn_backup::{keys::NamedKey, recovery_file::RecoveryFile};
use wcdn_config::{Config, is_host_name};
use wcdn_daemon::secret::Key;
use wcdn_gossip::frame::SigningKey;

/// The directory that the systemd units read.
const SYSTEM_DIR: &str = "/etc/wcdn";

/// The group of the control plane's service.
const GROUP: &str = "wcdn-control-plane";

const CONTROL_PLANE_FILE: &str = "control-plane.toml";

/// The file that records the database's network, even after the configuration has been edited or moved away.
const NETWORK_FILE: &str = "network";

const NETWORK_ADVICE: &str =
    "to change networks, see \"Move from testnet to mainnet\" in the single-server guide";

const REHEARSAL_ADVICE: &str = "a rehearsal needs a directory of its own, so pass another --dir";

/// Where systemd keeps the database. `store.path` reaches it through a symbolic link, which systemd recreates.
const PRIVATE_DATABASE: &str = "/var/lib/private/wcdn-control-plane/control-plane.db";

const CONTROL_PLANE_TEMPLATE: &str = include_str!("init/control-plane.toml");
const EDGE_TEMPLATE: &str = include_str!("init/edge.toml");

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
    /// Only serve files that are already on Walrus, without a publisher, a wallet or the walrus program. To accept uploads
    /// later, run `enable-uploads`.
    #[arg(long, conflicts_with = "daily_budget")]
    no_uploads: bool,
    #[command(flatten)]
    publisher: publisher::PublisherArgs,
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
    let mut keys = vec![key("cluster.key")?, signing, key("master.key")?];
    if !args.no_uploads {
        keys.push(key(publisher::SECRET_FILE)?);
    }
    let issuer_key = SigningKey::from_seed(&signing.1).public().to_string();
    let (mut control_plane, edge) = args.render_configs(&issuer_key)?;
    let config_path = dir.join(CONTROL_PLANE_FILE);
    // After a complete run, the recovery file may have been moved off the server.
    let recipient =
        saved.as_ref().map(RecoveryFile::recipient).or_else(|| configured_recipient(&config_path));
    let new_file_path = args.backups.recovery_path().filter(|_| recipient.is_none());
    let new_file = generate_recovery_file(&keys);
    let recipient =
        args.backups.recovery_path().map(|_| recipient.unwrap_or_else(|| new_file.recipient()));
    control_plane += &args.backups.render(dir, recipient);
    if !config_path.exists() {
        args.backups.require_choice()?;
    }
    let config: Config = toml::from_str(&control_plane)?;
    config.check()?;
    let mut configs = vec![(config_path, control_plane), (dir.join("edge.toml"), edge)];
    if !args.no_uploads {
        configs.extend(publisher::env_file(dir, &args.network));
    }
    configs.push((dir.join(NETWORK_FILE), format!("{}\n", args.network)));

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
    for (name, _) in keys.iter().filter(|(name, _)| is_installed && *name != publisher::SECRET_FILE)
    {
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
        files::create_key(&dir.join(name), &bytes)?;
    }
    if !args.no_uploads {
        publisher::share_secret(dir, group)?;
    }
    if let Some(path) = new_file_path {
        new_file.write(path)?;
        println!("created {}", path.display());
    }
    args.backups.prepare_destination(dir, group)?;
    for (path, text) in &configs {
        files::create_config(path, text)?;
    }
    if is_rehearsal {
        rehearsal::create_state_dir(dir)?;
    }
    let is_replacement = saved.is_some() && !has_keys;
    next_steps::print_after_init(args, &config, is_replacement);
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

    /// Returns the control plane's configuration without its `[backup]` section, and the edge's.
    fn render_configs(&self, issuer_key: &str) -> Result<(String, String)> {
        let mut control_plane = self.render(CONTROL_PLANE_TEMPLATE, issuer_key);
        let mut edge = self.render(EDGE_TEMPLATE, issuer_key);
        if self.no_uploads {
            let disabled = format!("\n[uploads]\n{}enabled = false\n", publisher::DISABLED_COMMENT);
            control_plane = control_plane.replace("\n[uploads]\n", &disabled);
        }
        if self.public_api {
            public_api::configure(self.host(), &mut control_plane, &mut edge);
        }
        if self.network == rehearsal::NETWORK {
            rehearsal::configure(&self.dir, &mut control_plane, &mut edge)?;
        }
        if !self.no_uploads {
            control_plane += &self.publisher.render_settings(&self.dir, &self.network)?;
        }
        Ok((control_plane, edge))
    }

    fn render(&self, template: &str, issuer_key: &str) -> String {
        template
            .replace("{network}", &self.network)
            .replace("{host}", self.host())
            .replace("{agree_to_terms}", &self.agree_to_acme_terms.to_string())
            .replace("{issuer_key}", issuer_key)
            .replace("{dir}", &self.dir.to_string_lossy())
    }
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
    let keys = keys.iter().filter(|(name, _)| *name != publisher::SECRET_FILE);
    RecoveryFile::generate(
        keys.map(|&(name, bytes)| NamedKey { name: name.to_owned(), key: bytes.into() }).collect(),
    )
}

fn configured_recipient(path: &Path) -> Option<String> {
    // Not a `Config`, because the file may have settings that this version rejects.
    let settings: toml::Table = fs::read_to_string(path).ok()?.parse().ok()?;
    Some(settings.get("backup")?.get("initial_recipient")?.as_str()?.to_owned())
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

/// Returns an absolute path that needs no escaping in TOML.
fn parse_dir(text: &str) -> Result<PathBuf, &'static str> {
    let is_plain = |dir: &str| !dir.contains(['"', '\\']) && !dir.contains(char::is_control);
    path::absolute(text)
        .ok()
        .map(|dir| dir.components().collect::<PathBuf>())
        .filter(|dir| dir.to_str().is_some_and(is_plain))
        .ok_or("expected a directory path without quotes, backslashes or control characters")
}
