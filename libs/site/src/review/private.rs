//! Recognizes the files of a deploy that other hosts would not serve.

use std::collections::BTreeSet;

use super::{PathSet, Risk, RiskKind, folders};
use crate::{
    Rules,
    deploy::{Selection, select},
};

const SCRIPT_EXTENSIONS: [&str; 5] = [".js", ".mjs", ".cjs", ".ts", ".mts"];

/// Extensions of the other languages in which hosts run functions.
const FUNCTION_EXTENSIONS: [&str; 4] = [".py", ".go", ".rb", ".php"];

/// What a site's previous host kept private.
#[derive(Debug)]
pub(super) struct PrivatePaths {
    function_folders: PathSet,
    /// A forced rule for each pattern that was hidden there, and that the deploy does not hide.
    guards: Rules,
}

impl PrivatePaths {
    pub(super) fn new(function_folders: &[String], guarded: &[String]) -> Self {
        let guards: Vec<_> = guarded.iter().map(|path| format!("{path} / 403!")).collect();
        Self {
            function_folders: PathSet::new(function_folders),
            guards: Rules::parse_for_site(guards.join("\n").as_bytes(), b""),
        }
    }

    /// Returns the risk of serving a file.
    pub(super) fn risk(&self, path: &str) -> Option<Risk> {
        let (subject, reason) = if let Some(bundle) = server_bundle(path) {
            (bundle, "server code")
        } else if self.function_folders.contains(path)
            && (ends_with_any(path, &SCRIPT_EXTENSIONS)
                || ends_with_any(path, &FUNCTION_EXTENSIONS))
        {
            (path, "server code")
        } else if self.guards.is_forced(path, None) {
            (path, "hidden by a rule that this deploy does not apply")
        } else {
            return None;
        };
        Some(Risk::of_path(RiskKind::PrivateFile, subject, reason))
    }
}

/// Returns whether a forced rule with a client error status serves another page in place of a file.
pub(super) fn is_hidden(rules: &Rules, path: &str) -> bool {
    // Every error page counts as present here, so that the result has the rule's status.
    rules.is_forced(path, None)
        && matches!(
            select(rules, path, None, |_| Some(())),
            Selection::File { status, name: Some(page), .. }
                if status.is_client_error() && page != path
        )
}

/// Returns whether the `live` rules hide a file and the `new` ones do not, so that it would be served for the first time.
pub fn is_revealed(live: &Rules, new: &Rules, path: &str) -> bool {
    is_hidden(live, path) && !is_hidden(new, path)
}

/// Returns the risk of storing a file without encryption although a rule hides it.
pub(super) fn hidden_file_risk(path: &str) -> Risk {
    let reason = "a rule hides it, but it would be public on Walrus";
    Risk::of_path(RiskKind::PrivateFile, path, reason)
}

/// Returns the entry that marks a folder as a project's source code instead of its build output.
pub(super) fn source_code_marker(files: &BTreeSet<&str>) -> Option<&'static str> {
    let has_folder = |folder: &str| files.iter().any(|path| path.starts_with(folder));
    if has_folder("node_modules/") {
        return Some("node_modules/");
    }
    (files.contains("package.json") && ["src/", "dist/", "build/"].into_iter().any(has_folder))
        .then_some("package.json")
}

/// Returns the file or folder with server code that `path` reveals. Other hosts run such code, and never publish it.
fn server_bundle(path: &str) -> Option<&str> {
    if matches!(path, "_worker.js" | "_worker.js.map" | "_worker.bundle") {
        return Some(path);
    }
    let is_script = || ends_with_any(path, &SCRIPT_EXTENSIONS);
    folders(path).find(|folder| {
        let rest = path.get(folder.len() + 1..).unwrap_or_default();
        match (*folder, super::base_name(folder)) {
            (_, "_worker.js") => true,
            ("netlify/functions" | "netlify/edge-functions", _) => is_script(),
            ("functions", _) => {
                is_script()
                    && (rest.starts_with("api/")
                        || rest.contains("_middleware.")
                        || rest.contains('['))
            }
            // Astro, Nitro, Angular and Next.js.
            ("server", _) => matches!(
                rest,
                "entry.mjs" | "index.mjs" | "main.server.mjs" | "pages-manifest.json"
            ),
            // Vercel's build output.
            (_, name) => name.ends_with(".func") && is_script(),
        }
    })
}

fn ends_with_any(path: &str, endings: &[&str]) -> bool {
    endings.iter().any(|ending| path.ends_with(ending))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn server_bundles_are_distinguished_from_pages_and_web_workers() {
        for (path, expected) in [
            ("_worker.js", Some("_worker.js")),
            ("app/_worker.js/pages/a.mjs", Some("app/_worker.js")),
            ("functions/[[path]].ts", Some("functions")),
            ("server/entry.mjs", Some("server")),
            ("functions/ssr.func/index.js", Some("functions/ssr.func")),
            ("js/_worker.js", None),
            ("server/index.html", None),
            ("functions/api/index.html", None),
        ] {
            assert_eq!(server_bundle(path), expected, "{path}");
        }
    }
}
