//! Checks of the files before anything is sent: which are pages, which look sensitive, and which rules edges will ignore.

use std::{collections::BTreeMap, io::Read as _, path::Path};

use wcdn_proto::normalize_nfc;
use wcdn_site::checks;

use super::{
    links,
    review::{Review, Risk, RiskKind},
    scan::LocalFile,
    sensitive, site_rules,
};
use crate::args::UploadArgs;

/// Bytes at the start of a file that are inspected.
const INSPECTED_HEAD_BYTES: u64 = 64 << 10;

/// The files in upload order, and the warnings about them.
#[derive(Debug, Default)]
pub(super) struct UploadOrderAndWarnings {
    /// Everything but the pages.
    pub(super) assets: Vec<LocalFile>,
    /// HTML and rule files, which may refer to the assets.
    pub(super) pages: Vec<LocalFile>,
    /// The risks of making the files public.
    pub(super) risks: Review,
    /// A warning for each ignored line of a rule file.
    pub(super) ignored_rules: Vec<String>,
}

pub(super) fn inspect_files(
    files: &BTreeMap<String, LocalFile>,
    args: &UploadArgs,
) -> UploadOrderAndWarnings {
    let normalize = |path: &str| normalize_nfc(path.trim_start_matches("./")).into_owned();
    let allowed: Vec<String> = args.allow.iter().map(|path| normalize(path)).collect();
    let is_allowed = |file: &LocalFile| {
        checks::is_allowed(&normalize(&file.name), &allowed)
            || checks::is_allowed(&normalize(&file.path.to_string_lossy()), &allowed)
    };
    let mut inspection = UploadOrderAndWarnings::default();
    // A link that is the only source was chosen on purpose. Several sources may come from a wildcard.
    let is_only_source = |file: &LocalFile| args.paths == std::slice::from_ref(&file.path);
    inspection
        .risks
        .extend(links::outside_links(files, |file| is_only_source(file) || is_allowed(file)));
    for local_file in files.values() {
        let is_rules = is_site_rules_file(&local_file.name);
        let head = read_file_head(
            local_file,
            if is_rules { 16 * wcdn_site::MAX_FILE as u64 } else { INSPECTED_HEAD_BYTES },
        );
        let warnings =
            site_rules::ignored_rule_warnings(&local_file.name, &head, local_file.size());
        inspection.ignored_rules.extend(warnings);
        if local_file.name.rsplit_once('/').is_some_and(|(_, name)| is_site_rules_file(name)) {
            let problem = "ignored: rule files apply only at the top level of the vault";
            inspection.ignored_rules.push(format!("{}: {problem}", local_file.name));
        }
        if !is_allowed(local_file) {
            inspection.risks.extend(sensitive_file_risk(local_file, &head));
            inspection.risks.extend(ignored_access_rules_risk(local_file, &head));
        }
        match is_html_page(&local_file.name, &head) {
            true => inspection.pages.push(local_file.clone()),
            false => inspection.assets.push(local_file.clone()),
        }
    }
    inspection
}

/// Reads the start of a file, and returns a risk if the file looks like a secret.
pub(crate) fn inspect_for_secrets(local_file: &LocalFile) -> Option<Risk> {
    sensitive_file_risk(local_file, &read_file_head(local_file, INSPECTED_HEAD_BYTES))
}

/// Reads the start of a file. An unreadable file is reported when it is uploaded.
fn read_file_head(local_file: &LocalFile, limit: u64) -> Vec<u8> {
    let mut head = Vec::new();
    if let Ok(file) = local_file.open(0) {
        drop(file.take(limit).read_to_end(&mut head));
    }
    head
}

/// Checks the local path, the name in the vault, the targets of symbolic links, and the content.
fn sensitive_file_risk(local_file: &LocalFile, head: &[u8]) -> Option<Risk> {
    let path = local_file.path.to_string_lossy();
    let targets = links::target_names(&local_file.path);
    let by_target = targets.iter().find_map(|target| sensitive::detect_by_name(target, head));
    let (location, reason) = sensitive::detect_by_name(&path, head)
        .or_else(|| sensitive::detect_by_name(&local_file.name, head))
        .or_else(|| Some((&*path, by_target?.1)))
        .or_else(|| Some((&*path, sensitive::detect_by_content(head)?)))?;
    let location = if location == "-" { local_file.name.as_str() } else { location };
    Some(Risk::of_path(RiskKind::SensitiveFile, location, reason))
}

fn ignored_access_rules_risk(local_file: &LocalFile, head: &[u8]) -> Option<Risk> {
    let ignored = wcdn_site::ignored(&local_file.name, head);
    let restricts =
        ignored.iter().any(|it| it.reason.severity() == wcdn_site::Severity::RestrictsAccess);
    let path = local_file.path.to_string_lossy();
    restricts
        .then(|| Risk::of_path(RiskKind::SensitiveFile, &path, "access rules that edges ignore"))
}

fn is_site_rules_file(name: &str) -> bool {
    [wcdn_site::REDIRECTS, wcdn_site::HEADERS].contains(&name)
}

fn is_html_page(name: &str, head: &[u8]) -> bool {
    let Some(extension) = Path::new(name).extension() else {
        let text = head.strip_prefix(b"\xef\xbb\xbf").unwrap_or(head).trim_ascii_start();
        let starts =
            |tag: &[u8]| text.get(..tag.len()).is_some_and(|it| it.eq_ignore_ascii_case(tag));
        return is_site_rules_file(name) || starts(b"<!doctype html") || starts(b"<html");
    };
    ["html", "htm", "xhtml", "shtml"].iter().any(|it| extension.eq_ignore_ascii_case(it))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pages_are_html_files_and_rule_files() {
        for name in ["index.html", "a/B.HTM", "c.xhtml", "_redirects", "_headers"] {
            assert!(is_html_page(name, b""), "{name}");
        }
        assert!(is_html_page("about", b"\xef\xbb\xbf\n<!DOCTYPE html>"));
        for name in ["app.js", "html", "a.html.map", "docs/_headers"] {
            assert!(!is_html_page(name, b"text"), "{name}");
        }
    }
}
