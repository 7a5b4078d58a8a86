//! `init --network local`: a single server that uses `wcdn-dev walrus` and contacts no other host.
//!
//! The files are those of production with a few overrides, so a rehearsal follows every change to the templates.

use std::{
    fs::DirBuilder,
    os::unix::fs::DirBuilderExt as _,
    path::{Path, PathBuf},
};

use anyhow::{Context as _, Result, ensure};
use toml::{Table, Value};

use super::{InitArgs, SYSTEM_DIR};

pub(super) const NETWORK: &str = "local";

/// The value of `node.url` in the edge's overrides.
pub(super) const EDGE_URL: &str = "http://127.0.0.1:4510";

const CONTROL_PLANE_OVERRIDES: &str = include_str!("rehearsal/control-plane.toml");
const EDGE_OVERRIDES: &str = include_str!("rehearsal/edge.toml");
const PUBLISHER_OVERRIDES: &str = include_str!("rehearsal/publisher.toml");

/// The settings of production that need a certificate authority.
const TLS_SETTINGS: [(&str, &str); 3] = [("listen", "tls"), ("tls", "acme"), ("sites", "acme")];

const HEADER: &str = "\
    # Rehearsal against the Walrus simulator, created by `wcdn-control-plane init --network local`.\n\
    # Never use this file or its database in production. See docs/production/rehearsal.md.\n\n";

/// Rejects the flags that would expose a rehearsal, contact another host, or mix it with a real installation.
pub(super) fn check_flags(args: &InitArgs) -> Result<()> {
    ensure!(
        args.dir != Path::new(SYSTEM_DIR),
        "--network local needs a directory of its own, because {SYSTEM_DIR} is for testnet and \
         mainnet; add --dir rehearsal"
    );
    for (flag, is_used) in [
        ("--host", args.host.is_some()),
        ("--public-api", args.public_api),
        ("an S3 URL in --backup-to", args.backups.uses_bucket()),
    ] {
        ensure!(!is_used, "--network local uses only this host, so it does not accept {flag}");
    }
    Ok(())
}

/// Applies the overrides to the rendered configuration files.
pub(super) fn configure(dir: &Path, control_plane: &mut String, edge: &mut String) -> Result<()> {
    for (text, overrides) in [(control_plane, CONTROL_PLANE_OVERRIDES), (edge, EDGE_OVERRIDES)] {
        let mut settings: Table = text.parse()?;
        for (section, key) in TLS_SETTINGS {
            if let Some(Value::Table(section)) = settings.get_mut(section) {
                section.remove(key);
            }
        }
        settings.retain(|_, section| !section.as_table().is_some_and(Table::is_empty));
        let overrides = overrides.replace("{state}", &state_dir(dir).to_string_lossy());
        merge(&mut settings, overrides.parse()?);
        *text = format!("{HEADER}{settings}");
    }
    Ok(())
}

/// Returns the publisher's rendered settings with the overrides applied.
pub(super) fn configure_publisher(text: &str) -> Result<String> {
    let mut settings: Table = text.parse()?;
    merge(&mut settings, PUBLISHER_OVERRIDES.parse()?);
    Ok(settings.to_string())
}

/// Creates the private directory for the database and the cache, as systemd does in production.
pub(super) fn create_state_dir(dir: &Path) -> Result<()> {
    let path = state_dir(dir);
    let created = DirBuilder::new().recursive(true).mode(0o700).create(&path);
    created.with_context(|| format!("cannot create {}", path.display()))
}

fn state_dir(dir: &Path) -> PathBuf {
    dir.join("state")
}

/// Merges tables key by key, and replaces all other values.
fn merge(settings: &mut Table, overrides: Table) {
    for (key, value) in overrides {
        match (settings.get_mut(&key), value) {
            (Some(Value::Table(section)), Value::Table(values)) => merge(section, values),
            (_, value) => {
                settings.insert(key, value);
            }
        }
    }
}
