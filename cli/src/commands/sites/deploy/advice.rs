//! Checks of a deploy's files against its rules: what should stay private, and what would not work.

use std::{collections::BTreeMap, io::Read as _};

use http::header::CONTENT_ENCODING;
use wcdn_site::{
    Rules, checks,
    deploy::{self, Selection},
};

use super::report::Report;
use crate::{
    args::sites::DeployArgs,
    commands::upload::{
        LocalFile, links,
        review::{Review, Risk, RiskKind},
    },
};

type Files = BTreeMap<String, LocalFile>;

/// Returns the paths that the site's previous host did not serve, each with the reason.
pub(super) fn private_paths(
    files: &Files,
    rules: &Rules,
    function_folders: &[String],
    args: &DeployArgs,
    report: &mut Report,
) -> Review {
    let mut private = Review::default();
    let mut add =
        |path: &str, reason: &str| private.add(Risk::of_path(RiskKind::PrivateFile, path, reason));
    let guards: Vec<_> = report.guarded.iter().map(|path| format!("{path} / 403!")).collect();
    let guards = Rules::parse_for_site(guards.join("\n").as_bytes(), b"");
    let find_reason = |name: &str, file: &LocalFile| {
        if is_server_code(name, file, function_folders) {
            Some("server code")
        } else if guards.is_forced(name, None) {
            Some("hidden by a rule that this deploy does not apply")
        } else {
            matches!(forced_status(rules, name), Some(401 | 403))
                .then_some("a rule denies access to it")
        }
    };
    let root = args.folder.canonicalize().unwrap_or_default();
    let mut hidden = Vec::new();
    for (name, file) in files.iter().filter(|(name, _)| !checks::is_allowed(name, &args.allow)) {
        if let Some(reason) = find_reason(name, file) {
            add(checks::server_bundle(name).unwrap_or(name), reason);
        } else if file.path.is_symlink()
            && let Some(target) = links::final_target(&file.path, &root)
            && !checks::is_allowed(&target, &args.allow)
            && let Some(reason) = find_reason(&target, file)
        {
            add(name, &format!("links to {target}: {reason}"));
        }
        if matches!(forced_status(rules, name), Some(400 | 402 | 404..500)) {
            hidden.push(name);
        }
    }
    if let [first, others @ ..] = &hidden[..] {
        let others =
            if others.is_empty() { String::new() } else { format!(" and {} more", others.len()) };
        report.warn(format!("a rule hides {first}{others}, but every deployed file is public on Walrus; list private files in .wcdnignore"));
    }
    private
}

/// Returns the files that may have required a login on the previous host.
pub(super) fn lost_logins(report: &Report, allowed: &[String]) -> Vec<Risk> {
    let risk = |subject: String, reason: &str| Risk {
        kind: RiskKind::PrivateFile,
        message: format!("pages may lose their login: {subject} ({reason})"),
        subject,
    };
    let mut risks = Vec::new();
    for path in &report.gates {
        risks.push(risk(path.clone(), "may protect the site, but will not run"));
    }
    for path in &report.login_configs {
        if !allowed.iter().any(|name| !name.is_empty() && path.ends_with(name)) {
            let reason =
                "possible access rule: an invalid or misspelled part looks like a login redirect";
            risks.push(risk(path.display().to_string(), reason));
        }
    }
    risks
}

fn is_server_code(name: &str, file: &LocalFile, function_folders: &[String]) -> bool {
    let is_handler = || {
        name.starts_with("functions/")
            && ["onRequest", "exports.handler"].iter().any(|it| read_start(file).contains(it))
    };
    let is_code = [".js", ".mjs", ".cjs", ".ts", ".mts", ".py", ".go", ".rb", ".php"]
        .iter()
        .any(|end| name.ends_with(end));
    checks::server_bundle(name).is_some()
        || (is_code && (checks::is_allowed(name, function_folders) || is_handler()))
}

/// Returns the status of a forced rule that serves another page in place of a file.
fn forced_status(rules: &Rules, name: &str) -> Option<u16> {
    if !rules.is_forced(name, None) {
        return None;
    }
    // Every error page counts as present here, so that the result has the rule's status.
    match deploy::select(rules, name, None, |_| Some(())) {
        Selection::File { status, name: Some(page), .. } if page != name => Some(status.as_u16()),
        _ => None,
    }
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
