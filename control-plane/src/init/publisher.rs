//! The settings and files of a server that accepts uploads. Both `init` and `enable-uploads` write them.

use std::{
    fs::{self, Permissions},
    os::unix::fs::{PermissionsExt as _, chown},
    path::{Path, PathBuf},
};

use anyhow::{Context as _, Result};
use wcdn_proto::billing::parse_wal;

use super::{GROUP, rehearsal};

/// The secret with which the control plane signs its requests to the publisher.
pub(super) const SECRET_FILE: &str = "publisher.jwt";

/// The comment above `uploads.enabled` on a server without a publisher.
pub(super) const DISABLED_COMMENT: &str = "# This server has no publisher. To add one and accept uploads, \
    run `wcdn-control-plane enable-uploads`.\n";

const SETTINGS_TEMPLATE: &str = include_str!("publisher.toml");
const ENV_TEMPLATE: &str = include_str!("publisher.env");

#[derive(Debug, clap::Args)]
pub(super) struct PublisherArgs {
    /// Maximum amount to spend on storage in any 24 hours.
    #[arg(long, value_name = "WAL", default_value = "20", value_parser = parse_budget)]
    daily_budget: u64,
}

impl PublisherArgs {
    /// Returns the sections to append to the control plane's configuration.
    pub(super) fn render_settings(&self, dir: &Path, network: &str) -> Result<String> {
        let mut settings = SETTINGS_TEMPLATE
            .replace("{daily_budget}", &self.daily_budget.to_string())
            .replace("{balance}", balance(network))
            .replace("{dir}", &dir.to_string_lossy());
        if network == rehearsal::NETWORK {
            settings = rehearsal::configure_publisher(&settings)?;
        }
        Ok(format!("\n{settings}"))
    }
}

/// Returns the path and content of the service's environment file. A rehearsal has none, because its publisher is the simulator.
pub(super) fn env_file(dir: &Path, network: &str) -> Option<(PathBuf, String)> {
    let text = ENV_TEMPLATE.replace("{network}", network).replace("{balance}", balance(network));
    (network != rehearsal::NETWORK).then(|| (dir.join("publisher.env"), text))
}

/// Lets the control plane's `group` read the secret. systemd passes the other keys as credentials.
pub(super) fn share_secret(dir: &Path, group: Option<u32>) -> Result<()> {
    if group.is_none() {
        return Ok(());
    }
    let path = dir.join(SECRET_FILE);
    chown(&path, None, group)
        .and_then(|()| fs::set_permissions(&path, Permissions::from_mode(0o640)))
        .with_context(|| format!("cannot let the group {GROUP} read {}", path.display()))
}

/// Returns the WAL and SUI to keep in the wallet that pays.
fn balance(network: &str) -> &'static str {
    // The testnet faucet gives out only small amounts.
    if network == "testnet" { "1" } else { "6" }
}

/// Returns the budget in FROST. Rejects zero, which the configuration reads as unlimited.
fn parse_budget(text: &str) -> Result<u64, &'static str> {
    parse_wal(text)
        .filter(|frost| *frost > 0 && i64::try_from(*frost).is_ok())
        .ok_or("expected an amount of WAL above zero, such as 20 or 0.5")
}
