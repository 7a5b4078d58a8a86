//! Rules that a deploy probably needs, or has in the wrong file.

use std::collections::{BTreeMap, BTreeSet};

use http::header::CONTENT_ENCODING;

use super::base_name;
use crate::{HEADERS, REDIRECTS, Rules, checks::RULE_FILES, deploy::implied_encoding, is_blank};

/// Returns the rule file that a misspelled or misplaced file was meant to be.
pub fn intended_rule_file(path: &str) -> Option<&'static str> {
    let name = base_name(path).trim_matches(is_blank).to_ascii_lowercase();
    let stem = name.strip_suffix(".txt").unwrap_or(&name);
    match stem {
        "_redirect" | "__redirects" | "_redirects.file" | "redirects" if !path.contains('/') => {
            Some(REDIRECTS)
        }
        "_header" | "__headers" | "headers" if !path.contains('/') => Some(HEADERS),
        // A name such as `_headers.html` or `_headers-D4x8kQ1z.js` is content.
        _ => RULE_FILES.into_iter().find(|it| {
            *it == stem || (stem.starts_with(it) && mime_guess::from_path(stem).is_empty())
        }),
    }
}

/// Suggests one `Content-Encoding` rule for each kind of compressed file in `paths` that browsers could not use.
pub(super) fn missing_encodings<'a>(
    paths: impl Iterator<Item = &'a str>,
    files: &BTreeSet<&str>,
    rules: &Rules,
) -> Vec<String> {
    let has_file = |name: &str| files.contains(name);
    let undecodable = paths.filter_map(|name| {
        let (plain, extension) =
            name.rsplit_once('.').filter(|(_, extension)| ["gz", "br"].contains(extension))?;
        let kind = [".js", ".css", ".wasm"].into_iter().find(|kind| plain.ends_with(kind))?;
        let is_usable = has_file(plain)
            || implied_encoding(name, has_file).is_some()
            || rules.headers(name).contains_key(CONTENT_ENCODING);
        (!is_usable).then_some(((kind, extension), name))
    });
    let mut hints = Vec::new();
    for ((kind, extension), name) in undecodable.collect::<BTreeMap<_, _>>() {
        let coding = if extension == "gz" { "gzip" } else { "br" };
        hints.push(format!(
            "if browsers must decompress {name}, add the lines \"/*{kind}.{extension}\" and \
             \"Content-Encoding: {coding}\" to _headers"
        ));
    }
    hints
}
