//! Reads the start of each file before anything is sent, to find the pages and the risks that only the CLI can see.

use std::{collections::BTreeMap, path::Path};

use wcdn_site::review::{RiskKind, exclusions::is_litter, sensitive::detect};

use super::{
    allowed::AllowedFiles,
    links,
    local_file::LocalFile,
    review::Risk,
    sensitive::{INSPECTED_BYTES, detect_by_content},
};
use crate::args::UploadArgs;

/// The files in upload order, and the local findings about them.
#[derive(Debug)]
pub(super) struct Inspection {
    /// Everything but the pages.
    pub(super) assets: Vec<LocalFile>,
    /// HTML and rule files, which may refer to the assets.
    pub(super) pages: Vec<LocalFile>,
    pub(super) allowed: AllowedFiles,
    /// The risks that apply if anyone can read the vault's files.
    pub(super) risks: Vec<Risk>,
}

pub(super) fn inspect_files(files: &BTreeMap<String, LocalFile>, args: &UploadArgs) -> Inspection {
    let allowed = AllowedFiles::new(&args.allow);
    // A link that is the only source was chosen on purpose. Several sources may come from a wildcard.
    let is_only_source = |file: &LocalFile| args.paths == std::slice::from_ref(&file.path);
    let risks = links::outside_links(files, |file| is_only_source(file) || allowed.contains(file));
    let mut inspection = Inspection { assets: Vec::new(), pages: Vec::new(), allowed, risks };
    for file in files.values() {
        let head = file.read_start(INSPECTED_BYTES);
        if !inspection.allowed.contains(file) {
            inspection.risks.extend(sensitive_file_risk(file, &head));
        }
        if is_html_page(&file.name, &head) {
            inspection.pages.push(file.clone());
        } else {
            inspection.assets.push(file.clone());
        }
    }
    inspection
}

/// Returns whether a name in the vault is that of a website's rule file.
pub(super) fn is_site_rules_file(name: &str) -> bool {
    [wcdn_site::REDIRECTS, wcdn_site::HEADERS].contains(&name)
}

/// Checks the local path, the targets of symbolic links, and the content.
fn sensitive_file_risk(file: &LocalFile, head: &[u8]) -> Option<Risk> {
    let size = file.stamp.map(|stamp| stamp.size);
    let by_name = detect(&file.name, size);
    // The control plane reports such a name. It gets no litter, which it would skip.
    if by_name.is_some() && !is_litter(&file.name) {
        return None;
    }
    let path = file.path.to_string_lossy();
    let path = if size.is_some() { &*path } else { file.name.as_str() };
    let by_target = || {
        let targets = links::target_names(&file.path);
        targets.iter().find_map(|target| Some(detect(target, size)?.1))
    };
    let (subject, reason) = by_name
        .or_else(|| detect(path, size))
        .or_else(|| Some((path, by_target().or_else(|| detect_by_content(head))?)))?;
    Some(wcdn_site::review::Risk::of_path(RiskKind::SensitiveFile, subject, reason).into())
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
