//! Decides whether a second run of `init` conflicts with the files of the first.
//!
//! Only the settings that come from flags and keys are compared. Provisioning scripts run `init` again after an
//! upgrade, which must succeed even if the templates have changed.

use std::{fs, path::Path};

use anyhow::{Context as _, Result, bail, ensure};
use toml::{Table, Value};

/// The settings of both TOML files that depend on a flag or a key. A new flag needs an entry.
const FLAG_SETTINGS: [(&str, &str); 11] = [
    ("walrus", "network"),
    ("node", "url"),
    ("sites", "reserved_hosts"),
    ("storing", "max_frost_per_day"),
    ("uploads", "public_url"),
    ("api_proxy", "listen"),
    ("cluster", "key_file"),
    ("gossip", "issuer_keys"),
    ("backup", "destination"),
    ("backup", "credentials_file"),
    ("backup", "initial_recipient"),
];

const NETWORK_VARIABLE: &str = "PUBLISHER_NETWORK";

/// Fails if the file at `path` disagrees with `rendered` about a setting that comes from a flag or a key.
pub(super) fn check(path: &Path, rendered: &str) -> Result<()> {
    let name = path.display();
    let existing = fs::read_to_string(path).with_context(|| format!("cannot read {name}"))?;
    let conflict = if path.extension().is_some_and(|extension| extension == "toml") {
        let existing = existing.parse::<Table>().with_context(|| {
            format!("{name} already exists and is not valid TOML, so nothing was changed")
        })?;
        let rendered: Table = rendered.parse()?;
        check_uploads(path, &existing, &rendered)?;
        conflicting_setting(&existing, &rendered)
    } else {
        // This is publisher.env, or the network file, which the caller has checked.
        (network_line(&existing) != network_line(rendered)).then(|| NETWORK_VARIABLE.to_owned())
    };
    if let Some(setting) = conflict {
        bail!(
            "{name} already exists with another value of {setting}, so nothing was changed; edit \
             it, or move it away and run init again"
        );
    }
    Ok(())
}

/// Fails if `--no-uploads` disagrees with the existing file.
fn check_uploads(path: &Path, existing: &Table, rendered: &Table) -> Result<()> {
    let (state, advice) = match accepts_uploads(existing) {
        true => ("accepts", "omit --no-uploads, or set uploads.enabled = false there"),
        false => ("rejects", "pass --no-uploads, or run `wcdn-control-plane enable-uploads`"),
    };
    ensure!(
        accepts_uploads(existing) == accepts_uploads(rendered),
        "{} already exists and {state} uploads, so nothing was changed; {advice}",
        path.display()
    );
    Ok(())
}

fn accepts_uploads(settings: &Table) -> bool {
    lookup(settings, "uploads", "enabled").and_then(Value::as_bool).unwrap_or(true)
}

fn conflicting_setting(existing: &Table, rendered: &Table) -> Option<String> {
    FLAG_SETTINGS
        .into_iter()
        // An operator may have chosen backups after a first run without the flags, or kept a publisher for renewals.
        .filter(|(section, key)| {
            !matches!(*section, "backup" | "storing") || lookup(rendered, section, key).is_some()
        })
        .find(|(section, key)| lookup(existing, section, key) != lookup(rendered, section, key))
        .map(|(section, key)| format!("{section}.{key}"))
}

fn lookup<'a>(table: &'a Table, section: &str, key: &str) -> Option<&'a Value> {
    table.get(section)?.get(key)
}

fn network_line(text: &str) -> Option<&str> {
    text.lines().rfind(|line| line.starts_with(NETWORK_VARIABLE))
}
