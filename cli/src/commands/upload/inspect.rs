//! Checks of the files before anything is sent: which are pages, which look sensitive, and which rules edges will ignore.

use std::{collections::BTreeSet, fs, io::Read as _, path::Path};

use super::{scan::LocalFile, sensitive, site_rules};

/// Bytes at the start of a file that are inspected.
const INSPECTED_HEAD_BYTES: u64 = 64 << 10;

/// The files in upload order, and the warnings about them.
#[derive(Debug, Default)]
pub(super) struct UploadOrderAndWarnings {
    /// Everything but the pages.
    pub(super) assets: Vec<LocalFile>,
    /// HTML and rule files, which may refer to the assets.
    pub(super) pages: Vec<LocalFile>,
    /// A path and a reason for each sensitive file or folder.
    pub(super) sensitive: BTreeSet<String>,
    /// A warning for each ignored line of a rule file.
    pub(super) ignored_rules: Vec<String>,
}

pub(super) fn inspect_files<'a>(
    files: impl Iterator<Item = &'a LocalFile>,
) -> UploadOrderAndWarnings {
    let mut inspection = UploadOrderAndWarnings::default();
    for local_file in files {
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
        inspection.sensitive.extend(sensitive_file_warning(local_file, &head));
        if wcdn_site::ignored(&local_file.name, &head)
            .iter()
            .any(|it| it.reason.severity() == wcdn_site::Severity::RestrictsAccess)
        {
            inspection
                .sensitive
                .insert(format!("{} (access rules that edges ignore)", local_file.path.display()));
        }
        match is_html_page(&local_file.name, &head) {
            true => inspection.pages.push(local_file.clone()),
            false => inspection.assets.push(local_file.clone()),
        }
    }
    inspection
}

/// Reads the start of a file. An unreadable file is reported when it is uploaded.
fn read_file_head(local_file: &LocalFile, limit: u64) -> Vec<u8> {
    let mut head = Vec::new();
    if let Ok(file) = local_file.open(0) {
        drop(file.take(limit).read_to_end(&mut head));
    }
    head
}

/// Checks the local path, the name in the vault, the target of a symbolic link, and the content.
fn sensitive_file_warning(local_file: &LocalFile, head: &[u8]) -> Option<String> {
    let path = local_file.path.to_string_lossy();
    let target = fs::read_link(&local_file.path).unwrap_or_default();
    let (location, reason) = sensitive::detect_by_name(&path, head)
        .or_else(|| sensitive::detect_by_name(&local_file.name, head))
        .or_else(|| Some((&*path, sensitive::detect_by_name(&target.to_string_lossy(), head)?.1)))
        .or_else(|| Some((&*path, sensitive::detect_by_content(head)?)))?;
    Some(format!("{} ({reason})", if location == "-" { &local_file.name } else { location }))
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
