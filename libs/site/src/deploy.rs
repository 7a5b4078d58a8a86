//! Selection of a deploy's file for a path. Edges serve by it, and control planes resolve URLs by it.
//!
//! Each function takes `find`, which returns the deploy's file with exactly the given path.

use http::StatusCode;
use wcdn_types::site::is_asset_path;

use crate::{PathResolution, RequestUrl, Rules, Step};

/// The outcome for a path in one deploy.
#[derive(Debug, PartialEq, Eq)]
pub enum Selection<T> {
    /// Serve a file.
    File {
        /// The result of `find`.
        file: T,
        /// The file's path, if that matters and may differ from the requested one.
        name: Option<String>,
        /// The response status.
        status: StatusCode,
        /// Whether the file is the target of a rewrite, or an error page.
        is_substitute: bool,
    },
    /// Redirect the client.
    Redirect {
        /// A path or a URL.
        to: String,
        /// The response status.
        status: StatusCode,
    },
    /// Neither a file nor a rule applies.
    NotFound,
}

impl<T> Selection<T> {
    /// Selects the requested path's own file.
    pub fn own_file(file: T) -> Self {
        Self::File { file, name: None, status: StatusCode::OK, is_substitute: false }
    }
}

/// Returns whether another deploy may supply the path: it names an asset, and neither a file nor a forced rule applies.
pub fn is_missing_asset<'u, T>(
    rules: &Rules,
    path: impl Into<RequestUrl<'u>>,
    query: Option<&str>,
    find: impl Fn(&str) -> Option<T>,
) -> bool {
    let url = path.into();
    let path = url.path;
    let is_missing = |suffix: &str| find(&format!("{path}{suffix}")).is_none();
    is_asset_path(path)
        && ["", ".html", "/index.html"].into_iter().all(is_missing)
        && !rules.is_forced(url, query)
}

/// Applies the deploy's files and rules to a decoded path without its leading slash.
pub fn select<'u, T>(
    rules: &Rules,
    path: impl Into<RequestUrl<'u>>,
    query: Option<&str>,
    find: impl Fn(&str) -> Option<T>,
) -> Selection<T> {
    let (mut search, mut last) = (PathResolution::new(rules, path, query), None);
    loop {
        match search.next(last.is_some()) {
            Step::Look(name) => last = find(&name).map(|file| (file, name)),
            Step::Serve(status) => {
                return last.map_or(Selection::NotFound, |(file, name)| Selection::File {
                    file,
                    name: Some(name),
                    status,
                    is_substitute: search.is_fallback(),
                });
            }
            Step::Redirect { to, status } => return Selection::Redirect { to, status },
            Step::Nothing => return Selection::NotFound,
        }
    }
}

/// Returns the `Content-Encoding` and the media type of a file that only works if browsers decompress it: an SVGZ image, or a part of a
/// Unity build. Other compressed files are downloads, or a script may decompress them.
pub fn implied_encoding(
    name: &str,
    has_file: impl Fn(&str) -> bool,
) -> Option<(&'static str, &'static str)> {
    const UNITY_PARTS: [(&str, &str); 5] = [
        (".framework.js", "text/javascript"),
        (".worker.js", "text/javascript"),
        (".wasm", "application/wasm"),
        (".data", "application/octet-stream"),
        (".symbols.json", "application/json"),
    ];
    let (plain, extension) = name.rsplit_once('.')?;
    let encoding = match extension {
        "gz" => "gzip",
        "br" => "br",
        _ => return extension.eq_ignore_ascii_case("svgz").then_some(("gzip", "image/svg+xml")),
    };
    let (stem, media) =
        UNITY_PARTS.into_iter().find_map(|(end, media)| Some((plain.strip_suffix(end)?, media)))?;
    let is_unity = stem.rsplit('/').nth(1) == Some("Build")
        || has_file(&format!("{stem}.framework.js.{extension}"));
    is_unity.then_some((encoding, media))
}
