//! Request routing for Walrus Sites, in the order of the reference portal.
//!
//! - `path`: normalization of request paths
//! - `pattern`: the two pattern syntaxes
//! - `table`: selection of the best matching rule
//! - `headers`: the on-chain headers that an edge sends

mod headers;
mod path;
pub(crate) mod pattern;
mod table;
#[cfg(test)]
mod tests;

use http::{HeaderValue, StatusCode};
use percent_encoding::{CONTROLS, utf8_percent_encode};
use wcdn_types::pb::edge::v1::{WalrusRedirect, WalrusSiteManifest};

pub use self::{
    headers::{MAX_HEADER_BYTES, MAX_HEADERS, owner_headers},
    path::{InvalidPath, MAX_PATH_BYTES, RequestPath},
    table::{MAX_RULES, MAX_TWO_STAR_ROUTES},
};
use self::{pattern::Pattern, table::RuleTable};
use crate::destination::{encode_path, with_query};

const NOT_FOUND_PAGE: &str = "/404.html";

/// The routes and redirects of one site.
#[derive(Debug)]
pub struct Router {
    routes: RuleTable<Box<str>>,
    redirects: RuleTable<Redirect>,
    ignored_count: usize,
    size: usize,
}

/// The response for a path.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Resolution<T> {
    /// Serve a file.
    File {
        /// The result of the lookup function.
        file: T,
        /// 200, or 404 for the site's own error page.
        status: StatusCode,
    },
    /// Redirect the client.
    Redirect {
        /// The `Location` header.
        location: HeaderValue,
        /// The redirect status.
        status: StatusCode,
    },
    /// A redirect points to the requested path.
    RedirectLoop,
    /// Nothing matches, and the site has no error page.
    NotFound,
}

#[derive(Debug)]
struct Redirect {
    /// The location as stored on chain.
    target: Box<str>,
    location: HeaderValue,
    status: StatusCode,
}

impl Router {
    /// Compiles a site's rules. Rules that are invalid or exceed a limit are ignored.
    pub fn new(manifest: &WalrusSiteManifest) -> Self {
        let parse_route =
            if manifest.glob_routing { Pattern::glob_route } else { Pattern::legacy_route };
        let routes = RuleTable::<Box<str>>::new(
            manifest
                .routes
                .iter()
                .filter_map(|it| Some((parse_route(&it.pattern)?, it.target.as_str().into()))),
        );
        let redirects = RuleTable::new(
            manifest
                .redirects
                .iter()
                .filter_map(|it| Some((Pattern::glob(&it.pattern)?, Redirect::parse(it)?))),
        );
        let rule_count = manifest.routes.len() + manifest.redirects.len();
        let ignored_count = rule_count - routes.len() - redirects.len();
        let size = routes.size(|target| target.len())
            + redirects.size(|redirect| redirect.target.len() + redirect.location.len());
        Self { routes, redirects, ignored_count, size }
    }

    /// Returns the number of ignored routes and redirects.
    pub fn ignored_count(&self) -> usize {
        self.ignored_count
    }

    /// Estimates the memory usage in bytes.
    pub fn size(&self) -> usize {
        self.size
    }

    /// Resolves a path to its file, a redirect, a route, a clean URL or the error page, in that order.
    ///
    /// The reference portal has no clean URLs. They apply only where it would return 404. `find` looks up a file by its
    /// path, including the leading slash.
    pub fn resolve<T>(
        &self,
        request: &RequestPath<'_>,
        query: Option<&str>,
        find: impl Fn(&str) -> Option<T>,
    ) -> Resolution<T> {
        let path = request.resource_path();
        let serve = |path: &str| {
            let status =
                if path == NOT_FOUND_PAGE { StatusCode::NOT_FOUND } else { StatusCode::OK };
            Some(Resolution::File { file: find(path)?, status })
        };
        serve(path)
            .or_else(|| Some(self.redirects.best_match(path)?.apply(path)))
            .or_else(|| serve(self.routes.best_match(path)?))
            // The error page must not hide a folder named `404`.
            .or_else(|| serve(&format!("{path}.html")).filter(|_| path != "/404"))
            .or_else(|| {
                let index = serve(&format!("{path}/index.html"))?;
                if request.has_trailing_slash() { Some(index) } else { add_slash(path, query) }
            })
            .or_else(|| serve(NOT_FOUND_PAGE))
            .unwrap_or(Resolution::NotFound)
    }
}

impl Redirect {
    fn parse(wire: &WalrusRedirect) -> Option<Self> {
        let target = wire.location.as_str();
        let is_valid = matches!(wire.status, 301 | 302 | 303 | 307 | 308)
            && (1..=MAX_PATH_BYTES).contains(&target.len())
            && !target.contains(char::is_control);
        if !is_valid {
            return None;
        }
        Some(Self {
            target: target.into(),
            location: utf8_percent_encode(target, CONTROLS).to_string().try_into().ok()?,
            status: StatusCode::from_u16(wire.status.try_into().ok()?).ok()?,
        })
    }

    fn apply<T>(&self, path: &str) -> Resolution<T> {
        if *self.target == *path {
            return Resolution::RedirectLoop;
        }
        Resolution::Redirect { location: self.location.clone(), status: self.status }
    }
}

/// Redirects a folder to its URL with a trailing slash, so that the relative links of its index page work.
fn add_slash<T>(path: &str, query: Option<&str>) -> Option<Resolution<T>> {
    // Browsers read a location that starts with two slashes as another host.
    let folder = path.strip_prefix('/').filter(|it| !it.is_empty() && !it.starts_with('/'))?;
    let location = with_query(format!("{}/", encode_path(folder)), query);
    let location = location.into_bytes().try_into().ok()?;
    Some(Resolution::Redirect { location, status: StatusCode::PERMANENT_REDIRECT })
}
