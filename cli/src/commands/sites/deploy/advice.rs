//! Checks of a deploy's files against its rules: what should stay private, and what would not work.

use std::{
    collections::{BTreeMap, BTreeSet},
    io::Read as _,
};

use http::header::CONTENT_ENCODING;
use wcdn_site::{
    Rules, checks,
    deploy::{self, Selection},
};

use super::report::Report;
use crate::commands::upload::LocalFile;

type Files = BTreeMap<String, LocalFile>;

/// Returns the paths that the site's previous host did not serve, each with the reason.
pub(super) fn private_paths(
    files: &Files,
    rules: &Rules,
    function_folders: &[String],
    allowed: &[String],
    report: &mut Report,
) -> BTreeSet<String> {
    let (mut private, mut hidden) = (BTreeSet::new(), Vec::new());
    let gates = report.gates.iter().filter(|path| {
        !checks::is_allowed(path.trim_start_matches('/').trim_start_matches("./"), allowed)
    });
    private.extend(gates.map(|path| format!("{path} (may protect the site, but will not run)")));
    let guards: Vec<_> = report.guarded.iter().map(|path| format!("{path} / 403!")).collect();
    let guards = Rules::parse_for_site(guards.join("\n").as_bytes(), b"");
    for (name, file) in files.iter().filter(|(name, _)| !checks::is_allowed(name, allowed)) {
        if guards.is_forced(name, None) {
            private.insert(format!("{name} (hidden by a rule that this deploy does not apply)"));
        }
        let is_handler = || {
            name.starts_with("functions/")
                && ["onRequest", "exports.handler"].iter().any(|it| read_start(file).contains(it))
        };
        let is_code = [".js", ".mjs", ".cjs", ".ts", ".mts", ".py", ".go", ".rb", ".php"]
            .iter()
            .any(|end| name.ends_with(end));
        let function = (is_code && (checks::is_allowed(name, function_folders) || is_handler()))
            .then_some(&**name);
        private.extend(
            checks::server_bundle(name).or(function).map(|path| format!("{path} (server code)")),
        );
        // Every error page counts as present here, so that the result has the rule's status.
        if rules.is_forced(name, None)
            && let Selection::File { status, name: Some(page), .. } =
                deploy::select(rules, name, None, |_| Some(()))
            && page != *name
        {
            match status.as_u16() {
                401 | 403 => drop(private.insert(format!("{name} (a rule denies access to it)"))),
                400..500 => hidden.push(name),
                _ => {}
            }
        }
    }
    if let [first, others @ ..] = &hidden[..] {
        let others =
            if others.is_empty() { String::new() } else { format!(" and {} more", others.len()) };
        report.warn(format!("a rule hides {first}{others}, but every deployed file is public on Walrus; list private files in .wcdnignore"));
    }
    private
}

/// Suggests rules that the site probably needs.
pub(super) fn hints(files: &Files, rules: &Rules) -> Vec<String> {
    let (mut hints, has_file) = (Vec::new(), |name: &str| files.contains_key(name));
    if !checks::responds(rules, "any/client-side/route", has_file) && is_single_page_app(files) {
        hints.push(
            "this looks like a single-page app; to serve it at every path, add --spa".to_owned(),
        );
    }
    let undecodable = files.keys().filter_map(|name| {
        let (plain, extension) =
            name.rsplit_once('.').filter(|(_, extension)| ["gz", "br"].contains(extension))?;
        let kind = [".js", ".css", ".wasm"].into_iter().find(|kind| plain.ends_with(kind))?;
        let is_usable = has_file(plain)
            || deploy::implied_encoding(name, has_file).is_some()
            || rules.headers(name).contains_key(CONTENT_ENCODING);
        (!is_usable).then_some(((kind, extension), name))
    });
    for ((kind, extension), name) in undecodable.collect::<BTreeMap<_, _>>() {
        let coding = if extension == "gz" { "gzip" } else { "br" };
        hints.push(format!("if browsers must decompress {name}, add the lines \"/*{kind}.{extension}\" and \"Content-Encoding: {coding}\" to _headers"));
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
