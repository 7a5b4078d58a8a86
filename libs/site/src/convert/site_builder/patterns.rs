//! Translates the patterns of `ws-resources.json` into those of `_redirects` and `_headers`.

use percent_encoding::{AsciiSet, CONTROLS, NON_ALPHANUMERIC, utf8_percent_encode};

use crate::walrus::pattern::Pattern;

/// Characters that are literal for a portal, but not in a rule.
const SPECIAL: &AsciiSet = &CONTROLS.add(b' ').add(b'%').add(b'?').add(b'#').add(b':');

/// A placeholder for one segment.
const SEGMENT: &str = "/:any";

/// The sources of `_redirects` that together match the paths of a redirect or a route.
pub(super) struct Sources {
    pub(super) paths: Vec<String>,
    /// Whether a `*` that matches within one segment now also matches slashes.
    pub(super) is_widened: bool,
}

impl Sources {
    /// Returns `None` for a pattern that matches nothing. A portal removes the trailing slash of a path before it matches.
    pub(super) fn of(pattern: &Pattern) -> Option<Self> {
        let text = pattern.text();
        let any_start = if pattern.is_glob() { "**" } else { "*" };
        if text.ends_with('/') || !(text.starts_with('/') || text.starts_with(any_start)) {
            return None;
        }
        let path = text.strip_prefix('/').unwrap_or(text);
        let mut sources =
            if pattern.is_glob() { Self::of_glob(path) } else { Self::of_route(path) };
        // The text after a `*` must match the end of the path, including a trailing slash.
        let with_suffix = sources.paths.iter().filter(|it| it.contains('*') && !it.ends_with('*'));
        let with_slash: Vec<_> = with_suffix.map(|it| format!("{it}/")).collect();
        sources.paths.extend(with_slash);
        Some(sources)
    }

    /// Translates a route, in which `*` matches any text.
    fn of_route(path: &str) -> Self {
        let path = format!("/{}", escape(path).replace("**", "*"));
        let folder = path.trim_end_matches("/*");
        let depth = (path.len() - folder.len()) / "/*".len();
        let path =
            if depth == 0 || folder.contains('*') { path.clone() } else { below(folder, depth) };
        Self { paths: vec![path], is_widened: false }
    }

    /// Translates a glob, in which `*` matches within one segment, and `**` any number of segments.
    fn of_glob(path: &str) -> Self {
        let segments: Vec<&str> = path.split('/').collect();
        let mut parts = segments.split(|segment| *segment == "**");
        let mut start = String::new();
        let mut is_widened = false;
        for segment in parts.next().unwrap_or_default() {
            match segment.split_once('*') {
                // A percent-encoded character ends the name of a placeholder.
                Some(("", end))
                    if !is_widened && !end.starts_with(|c: char| c.is_ascii_alphanumeric()) =>
                {
                    start += &format!("{SEGMENT}{}", utf8_percent_encode(end, NON_ALPHANUMERIC));
                }
                star => {
                    is_widened |= star.is_some();
                    start += &format!("/{}", escape(segment));
                }
            }
        }
        let paths = match parts.next() {
            None => vec![start],
            Some([]) => vec![format!("{start}/*")],
            Some(["*"]) if !is_widened => vec![below(&start, 1)],
            Some([name]) if name.starts_with('*') => vec![format!("{start}/{}", escape(name))],
            Some(rest) => {
                let rest = escape(&rest.join("/"));
                is_widened |= rest.contains('*');
                vec![format!("{start}/{rest}"), format!("{start}/*/{rest}")]
            }
        };
        Self { paths, is_widened }
    }
}

/// Returns the patterns for the file names that a glob under `headers` matches. Its `*` also matches slashes.
pub(super) fn file_patterns(glob: &str) -> Vec<String> {
    let path = format!("/{}", escape(glob.trim_start_matches('/'))).replace("**/*", "*");
    let mut paths = vec![path.replace("/**/", "/"), path];
    paths.dedup();
    paths
}

/// Encodes a path so that it matches only itself, and has no placeholder as a target.
pub(super) fn literal(path: &str) -> String {
    escape(path).replace('*', "%2A")
}

/// Encodes the text in a location that a rule would replace with a part of the path.
pub(super) fn escape_placeholders(location: &str) -> String {
    location.replace(":any", "%3Aany").replace(":splat", "%3Asplat")
}

fn escape(text: &str) -> String {
    utf8_percent_encode(text, SPECIAL).to_string()
}

/// Returns a pattern for the paths that have at least `depth` more segments than `folder`. `/a/*` would also match `/a`.
fn below(folder: &str, depth: usize) -> String {
    // A portal matches the root as `/index.html`, which is one segment.
    let depth = if folder.is_empty() && depth == 1 { 0 } else { depth };
    format!("{folder}{}/*", SEGMENT.repeat(depth))
}
