//! The version of a WCDN program.

use std::sync::LazyLock;

/// The version shown by `--version` and in panics, with the commit if `WCDN_COMMIT` was set at build time. All WCDN
/// crates share one version.
pub(crate) static VERSION: LazyLock<String> = LazyLock::new(|| {
    let version = env!("CARGO_PKG_VERSION");
    match option_env!("WCDN_COMMIT") {
        None | Some("") => version.to_owned(),
        Some(commit) => format!("{version} ({commit})"),
    }
});
