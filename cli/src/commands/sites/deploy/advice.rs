//! Checks of a deploy that need the content of its files.

use std::{collections::BTreeMap, io::Read as _};

use wcdn_site::{Rules, checks};

use super::report::Report;
use crate::commands::upload::{
    LocalFile,
    review::{Risk, RiskKind},
};

type Files = BTreeMap<String, LocalFile>;

/// Returns the middleware that may have required a login on the previous host.
pub(super) fn lost_logins(report: &Report) -> Vec<Risk> {
    let risk = |path: &String| Risk {
        kind: RiskKind::PrivateFile,
        subject: path.clone(),
        message: format!(
            "pages may lose their login: {path} (may protect the site, but will not run)"
        ),
    };
    report.gates.iter().map(risk).collect()
}

/// Returns whether a file in `functions/` has the code of a request handler.
pub(super) fn is_handler(name: &str, file: &LocalFile) -> bool {
    let is_code = [".js", ".mjs", ".cjs", ".ts", ".mts", ".py", ".go", ".rb", ".php"]
        .iter()
        .any(|end| name.ends_with(end));
    is_code
        && name.starts_with("functions/")
        && ["onRequest", "exports.handler"].iter().any(|it| read_start(file).contains(it))
}

/// Suggests rules that the site probably needs.
pub(super) fn hints(files: &Files, rules: &Rules) -> Vec<String> {
    let (mut hints, has_file) = (Vec::new(), |name: &str| files.contains_key(name));
    if !checks::responds(rules, "any/client-side/route", has_file) && is_single_page_app(files) {
        hints.push(
            "this looks like a single-page app; to serve it at every path, add --spa".to_owned(),
        );
    }
    hints
}

/// Returns whether the site's only page is the empty shell that a framework fills.
fn is_single_page_app(files: &Files) -> bool {
    const SHELLS: [&str; 5] = ["id=root", "id=app", "<app-root", "flutter", "sveltekit"];
    let has_one_page = files.keys().filter(|name| name.ends_with(".html")).count() == 1;
    let mut page =
        files.get("index.html").filter(|_| has_one_page).map(read_start).unwrap_or_default();
    page.retain(|c| c != '"' && c != '\'');
    files.contains_key("200.html")
        || page.contains("<script") && SHELLS.iter().any(|shell| page.contains(shell))
}

/// Reads the start of a text file. An unreadable file is reported when it is hashed.
fn read_start(file: &LocalFile) -> String {
    let mut bytes = Vec::new();
    drop(file.open(0).map(|content| content.take(1 << 20).read_to_end(&mut bytes)));
    String::from_utf8_lossy(&bytes).into_owned()
}
