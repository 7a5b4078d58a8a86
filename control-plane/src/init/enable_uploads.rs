//! `wcdn-control-plane enable-uploads`: adds a publisher to a server that `init --no-uploads` configured.
//!
//! The operator's text in the configuration is kept: one value changes, and new sections are appended. That file is
//! written last, so a second run completes an interrupted one.

use std::{
    fs,
    ops::Range,
    path::{Path, PathBuf},
};

use anyhow::{Context as _, Result, ensure};
use toml::de::DeTable;
use wcdn_config::{Config, WalrusNetwork};

use super::{
    CONTROL_PLANE_FILE, SYSTEM_DIR, existing, files, find_group, next_steps, parse_dir,
    publisher::{self, PublisherArgs},
    rehearsal,
};

#[derive(Debug, clap::Args)]
pub(crate) struct EnableUploadsArgs {
    #[command(flatten)]
    publisher: PublisherArgs,
    /// Directory that `init` wrote to.
    #[arg(long, default_value = SYSTEM_DIR, value_parser = parse_dir)]
    dir: PathBuf,
}

/// Validates the new configuration, creates the publisher's files, and then saves the configuration.
pub(crate) fn run(args: &EnableUploadsArgs) -> Result<()> {
    let dir = args.dir.as_path();
    let path = dir.join(CONTROL_PLANE_FILE);
    let name = path.display();
    let mut text = fs::read_to_string(&path).with_context(|| {
        format!("cannot read {name}; run `wcdn-control-plane init` first, or pass --dir")
    })?;
    let old = parse(&text).with_context(|| format!("{name} is invalid, so nothing was changed"))?;
    if old.uploads.enabled && !old.publishers.is_empty() {
        println!("{name} already has a publisher and accepts uploads, so nothing was changed");
        return Ok(());
    }
    let table: toml::Table = text.parse()?;
    ensure!(
        !table.contains_key("publisher") && !table.contains_key("storing"),
        "{name} already has a [[publisher]] or [storing] section, so nothing was changed; to use \
         those settings, set uploads.enabled = true yourself, or else remove them and run this again"
    );

    let network = match old.walrus.network {
        WalrusNetwork::Mainnet => "mainnet",
        WalrusNetwork::Testnet => "testnet",
        WalrusNetwork::Local => rehearsal::NETWORK,
    };
    if let Some(value) = find_enabled_value(&text) {
        text.replace_range(value, "true");
    }
    text = text.replace(publisher::DISABLED_COMMENT, "");
    text += &args.publisher.render_settings(dir, network)?;
    let config = parse(&text).with_context(|| {
        format!("{name} would be invalid with a publisher, so nothing was changed")
    })?;
    let env_file = publisher::env_file(dir, network);
    if let Some((env_path, env)) = env_file.as_ref().filter(|(path, _)| path.exists()) {
        existing::check(env_path, env)?;
    }
    let group = (dir == Path::new(SYSTEM_DIR)).then(find_group).transpose()?;

    files::create_key(&dir.join(publisher::SECRET_FILE), &rand::random::<[u8; 32]>())?;
    publisher::share_secret(dir, group)?;
    if let Some((env_path, env)) = &env_file {
        files::create_config(env_path, env)?;
    }
    files::replace(&path, &text)?;
    next_steps::print_after_enable_uploads(dir, network, &config);
    Ok(())
}

fn parse(text: &str) -> Result<Config> {
    let config: Config = toml::from_str(text)?;
    config.check()?;
    Ok(config)
}

/// Returns the position of the value of `uploads.enabled`, however the operator has formatted it.
fn find_enabled_value(text: &str) -> Option<Range<usize>> {
    let document = DeTable::parse(text).ok()?;
    let uploads = document.get_ref().get("uploads")?;
    Some(uploads.get_ref().get("enabled")?.span())
}
