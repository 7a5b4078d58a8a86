//! Checks of a deploy that need the content of its files.

use std::collections::BTreeMap;

use wcdn_site::{
    Rules, checks,
    review::{Risk, RiskKind, sensitive},
};

use crate::commands::upload::{
    LocalFile,
    sensitive::{INSPECTED_BYTES, detect_by_content},
};

/// Bytes of a script or a page that are searched.
const MAX_SEARCHED_BYTES: u64 = 1 << 20;

/// Returns the risk of publishing a file whose name is harmless, but whose content is a secret or a request handler.
pub(super) fn content_risk(name: &str, file: &LocalFile) -> Option<Risk> {
    // The control plane reports such a name.
    if sensitive::detect(name, Some(file.size())).is_some() {
        return None;
    }
    match detect_by_content(&file.read_start(INSPECTED_BYTES)) {
        Some(reason) => Some(Risk::of_path(RiskKind::SensitiveFile, name, reason)),
        None => is_handler(name, file)
            .then(|| Risk::of_path(RiskKind::PrivateFile, name, "server code")),
    }
}

/// Suggests `--spa` if the site's only page is the empty shell that a framework fills.
pub(super) fn spa_hint(files: &BTreeMap<String, LocalFile>, rules: &Rules) -> Option<String> {
    const SHELLS: [&str; 5] = ["id=root", "id=app", "<app-root", "flutter", "sveltekit"];
    if checks::responds(rules, "any/client-side/route", |name| files.contains_key(name)) {
        return None;
    }
    let has_one_page = files.keys().filter(|name| name.ends_with(".html")).count() == 1;
    let mut page =
        files.get("index.html").filter(|_| has_one_page).map(read_text).unwrap_or_default();
    page.retain(|c| c != '"' && c != '\'');
    let is_shell = page.contains("<script") && SHELLS.iter().any(|shell| page.contains(shell));
    (is_shell || files.contains_key("200.html")).then(|| {
        "this looks like a single-page app; to serve it at every path, add --spa".to_owned()
    })
}

/// Returns whether a file in `functions/` has the code of a request handler.
fn is_handler(name: &str, file: &LocalFile) -> bool {
    let is_code = [".js", ".mjs", ".cjs", ".ts", ".mts", ".py", ".go", ".rb", ".php"]
        .iter()
        .any(|end| name.ends_with(end));
    is_code
        && name.starts_with("functions/")
        && ["onRequest", "exports.handler"].iter().any(|it| read_text(file).contains(it))
}

fn read_text(file: &LocalFile) -> String {
    String::from_utf8_lossy(&file.read_start(MAX_SEARCHED_BYTES)).into_owned()
}
