//! The `ws-resources.json` of site-builder, the tool that publishes Walrus Sites.
//!
//! The result routes as a portal does, which [`crate::walrus`] describes: the file with the exact name, then the best redirect,
//! then the best route. Headers belong to the file that is served.

mod patterns;
#[cfg(test)]
mod tests;

use std::{
    cell::OnceCell,
    collections::{BTreeMap, BTreeSet, HashMap},
};

use serde_json::Value;

use self::patterns::{Sources, literal};
use super::{
    Conversion,
    fields::{FieldType, Schema, check_fields},
    text::{list, plain, rooted, string},
};
use crate::{
    HEADERS, Reason, headers::MATCH_FILE, ignored::excerpt, redirects::NOT_FOUND_TARGET,
    walrus::pattern::Pattern,
};

const CONFIG: &Schema = &[
    (FieldType::Table, "redirects routes headers"),
    (FieldType::TextList, "ignore"),
    (FieldType::Any, "$schema metadata object_id site_name site-name site_object_id"),
];

const REDIRECT: &Schema = &[(FieldType::Any, "location status_code")];

const NOT_FOUND_PAGE: &str = "/404.html";

/// Maximum number of clean URLs that get a rule of their own.
const MAX_CLEAN_URL_RULES: usize = 1_000;

/// Maximum number of bytes that are scanned to match the clean URLs against the patterns.
const MAX_SCANNED_BYTES: usize = 256 << 20;

/// A redirect or a route.
struct Entry {
    /// Its name in messages.
    name: String,
    pattern: Pattern,
    sources: Vec<String>,
    target: String,
    status: String,
}

/// Returns whether JSON has this format. Vercel's sections are lists.
pub(super) fn is_format(config: &Value) -> bool {
    ["routes", "headers", "redirects"].iter().any(|section| config[section].is_object())
        || config["ignore"].is_array()
}

pub(super) fn convert(config: &Value, files: &BTreeSet<&str>, out: &mut Conversion) {
    check_fields(config, CONFIG, out);
    let mut entries = read_redirects(config, out);
    entries.extend(read_routes(config, files, out));
    if files.contains("404.html") {
        out.redirect([NOT_FOUND_PAGE, NOT_FOUND_PAGE, "404!"]);
    }
    add_entries(&entries, files, out);
    add_headers(config, out);
    // In these globs, `*` also matches slashes.
    let ignored = list(&config["ignore"]).iter().filter_map(Value::as_str).map(rooted);
    out.guarded = ignored.clone().collect();
    out.private = ignored
        .map(|glob| if glob.contains("**") { glob } else { glob.replace("/*", "/**/*") })
        .collect();
}

/// Returns the redirects in order of precedence.
fn read_redirects(config: &Value, out: &mut Conversion) -> Vec<Entry> {
    let mut entries = Vec::new();
    out.for_each(config, "redirects", |out, glob, rule| {
        check_fields(rule, REDIRECT, out);
        let target = patterns::escape_placeholders(string(rule, &["location"])?);
        let status = plain(&rule["status_code"]);
        if matches!(status.as_str(), "301" | "302" | "303" | "307" | "308") {
            entries.extend(Entry::new(Pattern::glob(glob), target, &status, out));
        } else {
            let reason = "a portal needs the status_code 301, 302, 303, 307 or 308";
            out.ignore(&format!("status={status}"), reason);
        }
        Ok(())
    });
    entries.sort_by_key(|entry| entry.pattern.precedence());
    entries
}

/// Returns the routes in order of precedence.
fn read_routes(config: &Value, files: &BTreeSet<&str>, out: &mut Conversion) -> Vec<Entry> {
    let mut entries = Vec::new();
    out.for_each(config, "routes", |out, pattern, target| {
        let target = target.as_str().ok_or("its target is not a string")?;
        let (target, status) = if target.strip_prefix('/').is_some_and(|it| files.contains(it)) {
            (literal(target), if target == NOT_FOUND_PAGE { "404" } else { "200" })
        } else {
            out.warn(&Reason::MissingTarget(excerpt(target)).to_string());
            (NOT_FOUND_TARGET.to_owned(), "404")
        };
        entries.extend(Entry::new(Pattern::legacy_route(pattern), target, status, out));
        Ok(())
    });
    entries.sort_by_key(|entry| entry.pattern.precedence());
    entries
}

impl Entry {
    fn new(
        pattern: Option<Pattern>,
        target: String,
        status: &str,
        out: &mut Conversion,
    ) -> Option<Self> {
        let Some((Sources { paths, is_widened }, pattern)) =
            pattern.and_then(|pattern| Some((Sources::of(&pattern)?, pattern)))
        else {
            out.warn("not converted: the pattern matches no path on a portal either");
            return None;
        };
        if is_widened {
            out.warn("a * inside a segment also matches slashes here");
        }
        let name = out.entry.clone();
        Some(Self { name, pattern, sources: paths, target, status: status.to_owned() })
    }

    fn add(&self, source: &str, force: &str, out: &mut Conversion) {
        out.entry.clone_from(&self.name);
        out.redirect([source, self.target.as_str(), format!("{}{force}", self.status).as_str()]);
        out.entry.clear();
    }
}

fn add_entries(entries: &[Entry], files: &BTreeSet<&str>, out: &mut Conversion) {
    let overrides = clean_url_overrides(entries, files).unwrap_or_else(|| {
        let reason = "the precedence of patterns over clean URLs, because the site has too many \
                      pages, so /a serves a.html even if a pattern matches";
        out.unsupported(reason.into());
        BTreeMap::new()
    });
    for (path, entry) in &overrides {
        entry.add(&literal(path), "!", out);
    }
    for entry in entries {
        // The forced rule would leave this one without effect.
        if overrides.contains_key(entry.pattern.text()) {
            continue;
        }
        for source in &entry.sources {
            entry.add(source, "", out);
        }
    }
}

/// Returns the paths that need a forced rule, each with its entry, or `None` if there are too many.
///
/// A deploy serves `a.html` at `/a` before it applies a rule that is not forced. A portal applies the entry.
fn clean_url_overrides<'e>(
    entries: &'e [Entry],
    files: &BTreeSet<&str>,
) -> Option<BTreeMap<String, &'e Entry>> {
    let mut exact = HashMap::new();
    let mut wildcards = Vec::new();
    for (position, entry) in entries.iter().enumerate() {
        if entry.pattern.text().contains('*') {
            wildcards.push((position, &entry.pattern));
        } else {
            exact.entry(entry.pattern.text()).or_insert(position);
        }
    }
    let best_match = |path: &str| {
        let segments = OnceCell::new();
        let wildcard = wildcards.iter().find(|(_, pattern)| pattern.matches(path, &segments));
        let positions = wildcard.map(|(at, _)| *at).into_iter().chain(exact.get(path).copied());
        positions.min().map(|at| &entries[at])
    };
    let pages = files.iter().filter_map(|file| Some((*file, file.strip_suffix(".html")?)));
    let passes: usize = wildcards.iter().map(|(_, pattern)| 1 + pattern.search_cost()).sum();
    let page_bytes: usize = pages.clone().map(|(file, _)| file.len()).sum();
    if passes.saturating_mul(page_bytes) > MAX_SCANNED_BYTES {
        return None;
    }
    let mut overrides = BTreeMap::new();
    // A portal matches the root as its index page.
    if !files.contains("index.html") {
        overrides.extend(best_match("/index.html").map(|entry| ("/".to_owned(), entry)));
    }
    for (file, page) in pages {
        let own_target = literal(&format!("/{file}"));
        let clean_urls = [Some(page), page.strip_suffix("/index")].into_iter().flatten();
        for clean_url in clean_urls.filter(|it| !it.is_empty() && !files.contains(*it)) {
            let path = format!("/{clean_url}");
            if let Some(entry) = best_match(&path)
                && entry.target != NOT_FOUND_TARGET
                && (entry.status != "200" || entry.target != own_target)
            {
                overrides.insert(path, entry);
            }
        }
    }
    (overrides.len() <= MAX_CLEAN_URL_RULES).then_some(overrides)
}

/// Adds a block for each entry that matches the served file.
fn add_headers(config: &Value, out: &mut Conversion) {
    let mut entries = Vec::new();
    out.for_each(config, "headers", |out, glob, values| {
        let values = values.as_object().ok_or("it has no map of headers")?;
        entries.push((out.entry.clone(), glob, values));
        Ok(())
    });
    // A file gets only the entry with the most slashes, and edges apply the last block.
    entries.sort_by_key(|(_, glob, _)| glob.matches('/').count());
    for (name, glob, values) in entries {
        out.entry = name;
        for path in patterns::file_patterns(glob) {
            out.add(HEADERS, format!("{path}\n  {MATCH_FILE}"));
            for (name, value) in values {
                // site-builder's default would prevent compression.
                if !name.eq_ignore_ascii_case("content-encoding") || value != "identity" {
                    out.header(&path, name, value);
                }
            }
        }
    }
    out.entry.clear();
}
