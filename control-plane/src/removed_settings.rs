//! Explains why a configuration from an earlier release no longer loads.
//!
//! `deploy/debian/preinst` and the chart's `_removed.tpl` have the same list, because they run before this program does.

use std::{fs, path::Path};

use toml::Table;
use wcdn_daemon::config::{self, Problems};

/// The removed settings, as section and key. A section without a key was removed as a whole.
const REMOVED: [(&str, Option<&str>); 5] = [
    ("api", None),
    ("tenants", None),
    ("uploads", Some("encrypt_private")),
    ("storing", Some("renew_by_default")),
    ("storing", Some("batch_by_default")),
];

const ADVICE: &str = "was removed, because its safe value now always applies; delete it, and do not \
    restart the previous version without it";

/// Fails with every removed setting in the file or the environment.
pub(crate) fn check(path: Option<&Path>) -> Result<(), Problems> {
    let text = path.and_then(|path| fs::read_to_string(path).ok());
    let file: Table = text.and_then(|text| text.parse().ok()).unwrap_or_default();
    let mut problems = Problems::default();
    for (section, key) in REMOVED {
        match (file.get(section), key) {
            (Some(_), None) => problems.push(&format!("the section [{section}]"), ADVICE),
            (Some(table), Some(key)) if table.get(key).is_some() => {
                problems.push(&format!("{section}.{key}"), ADVICE);
            }
            _ => {}
        }
        let prefix = format!("WCDN_{section}__{}", key.unwrap_or_default()).to_uppercase();
        for (name, _) in config::variables().filter(|(name, _)| name.starts_with(&prefix)) {
            problems.push(&name, ADVICE);
        }
    }
    problems.into_result()
}
