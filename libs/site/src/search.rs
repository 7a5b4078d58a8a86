//! Resolves a website path to the file to serve.

use std::{iter, marker::PhantomData, vec};

use http::StatusCode;

use super::{
    RequestUrl, Rules,
    destination::{encode_path, with_query},
    file_name_of_key,
    redirects::RuleAction,
};

/// A state machine that resolves a path, using the result of each lookup to choose the next step.
///
/// Only the first matching rule counts. If it is forced, it applies at once. Otherwise it applies if the file itself,
/// `path.html` and `path/index.html` are all missing. The nearest `404.html` comes last. The target of a rule is not
/// matched against other rules, so every search ends.
#[derive(Debug, Clone)]
pub struct PathResolution<'r> {
    rules: PhantomData<&'r Rules>,
    path: String,
    query: Option<String>,
    /// The result of the first matching rule, until it is applied.
    rule: Option<RuleAction>,
    /// The stage to enter once `candidates` is exhausted.
    stage: SearchStage,
    /// Candidate file names, each with the action to take if the file exists.
    candidates: vec::IntoIter<(String, FileFoundAction)>,
    /// The action to take if the last candidate exists.
    on_match: Option<FileFoundAction>,
    /// Whether the candidates are fallbacks or rewrite targets, rather than the path's own files.
    is_fallback: bool,
    /// Whether a path that ends in a slash can select the S3 object with that key.
    has_folder_objects: bool,
}

#[doc(hidden)]
#[deprecated(note = "renamed to `PathResolution`")]
pub type Search<'r> = PathResolution<'r>;

/// The caller's next action.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Step {
    /// Check whether a file with this name exists, then continue the search.
    Look(String),
    /// Serve the last file looked up, with this status.
    Serve(StatusCode),
    /// Redirect the client.
    Redirect {
        /// The encoded target: `https://…`, `http://…`, or a path with one leading `/` to append to the site's base
        /// URL.
        to: String,
        /// The redirect status.
        status: StatusCode,
    },
    /// No file matches, and there is no 404 page or the path has an [unsupported rule](Rules::unsupported_rule).
    Nothing,
}

/// The action to take if a candidate file exists.
#[derive(Debug, Clone, Copy)]
enum FileFoundAction {
    /// Serve the file.
    Serve(StatusCode),
    /// Redirect to the same path with the trailing slash added or removed.
    ToggleSlash,
}

#[derive(Debug, Clone, Copy)]
enum SearchStage {
    Files,
    Rule,
    NotFound,
    End,
}

/// Maximum number of folders, starting at the root, that are checked for a `404.html`.
const MAX_404_PAGE_SEARCH_DEPTH: usize = 8;

impl<'r> PathResolution<'r> {
    /// Starts a search. `path` must be decoded and [composed](wcdn_types::composed), without a leading slash. `query`
    /// is the raw query string.
    pub fn new<'u>(rules: &'r Rules, path: impl Into<RequestUrl<'u>>, query: Option<&str>) -> Self {
        let url = path.into();
        let (rule, is_forced) = rules.redirects.first_match(url, query).unzip();
        Self {
            rules: PhantomData,
            path: url.path.to_owned(),
            query: query.map(str::to_owned),
            rule,
            stage: if is_forced == Some(true) { SearchStage::Rule } else { SearchStage::Files },
            candidates: Vec::new().into_iter(),
            on_match: None,
            is_fallback: false,
            has_folder_objects: false,
        }
    }

    /// Lets a folder without an `index.html` serve the S3 object whose key is the folder's path. Deploys have no such objects.
    #[must_use]
    pub fn with_folder_objects(self) -> Self {
        Self { has_folder_objects: true, ..self }
    }

    /// Returns the next step. `exists` is the result of the previous [`Step::Look`], and is ignored on the first
    /// call.
    pub fn next(&mut self, exists: bool) -> Step {
        if let Some(on_match) = self.on_match.take().filter(|_| exists) {
            (self.stage, self.candidates) = (SearchStage::End, Vec::new().into_iter());
            return match on_match {
                FileFoundAction::Serve(status) => Step::Serve(status),
                FileFoundAction::ToggleSlash => self.trailing_slash_redirect(),
            };
        }
        loop {
            if let Some((name, on_match)) = self.candidates.next() {
                self.on_match = Some(on_match);
                return Step::Look(name);
            }
            match self.stage {
                SearchStage::Files => {
                    self.stage = SearchStage::Rule;
                    self.candidates = self.candidate_files().into_iter();
                }
                SearchStage::Rule => {
                    self.stage = SearchStage::NotFound;
                    if let Some(step) = self.apply_rule() {
                        return step;
                    }
                }
                SearchStage::NotFound => {
                    (self.stage, self.is_fallback) = (SearchStage::End, true);
                    self.candidates =
                        serve_candidates(self.not_found_pages(), StatusCode::NOT_FOUND).into_iter();
                }
                SearchStage::End => return Step::Nothing,
            }
        }
    }

    /// Returns whether the result is a substitute page, because the path has no file or a rule rewrote it.
    pub fn is_fallback(&self) -> bool {
        self.is_fallback
    }

    #[doc(hidden)]
    #[deprecated(note = "renamed to `is_fallback`")]
    pub fn stands_in(&self) -> bool {
        self.is_fallback()
    }

    /// Returns all remaining candidate names, at most 14, so that the caller can look them up in one request.
    pub fn names(&self) -> Vec<String> {
        let mut search = self.clone();
        let names = iter::from_fn(|| match search.next(false) {
            Step::Look(name) => Some(name),
            _ => None,
        });
        names.collect()
    }

    /// Applies the first matching rule, if there is one.
    fn apply_rule(&mut self) -> Option<Step> {
        match self.rule.take()? {
            RuleAction::Redirect { to, status } => {
                self.stage = SearchStage::End;
                Some(Step::Redirect { to, status })
            }
            RuleAction::Rewrite { path, status } => {
                (self.stage, self.is_fallback) = (SearchStage::NotFound, true);
                self.candidates = serve_candidates(candidate_names(&path), status).into_iter();
                None
            }
            RuleAction::Unsupported(_) => {
                self.stage = SearchStage::End;
                None
            }
        }
    }

    /// Returns the candidate files for the path itself.
    fn candidate_files(&self) -> Vec<(String, FileFoundAction)> {
        let mut names = candidate_names(&self.path);
        if self.has_folder_objects && self.path.ends_with('/') {
            names.insert(1, file_name_of_key(&self.path).into_owned());
        }
        let mut files = serve_candidates(names, StatusCode::OK);
        if let [_, .., (_, on_match)] = files.as_mut_slice() {
            *on_match = FileFoundAction::ToggleSlash;
        }
        files
    }

    /// Redirects to add or remove the trailing slash, so that relative links resolve correctly. The redirect is
    /// temporary, because the next upload may reverse it.
    fn trailing_slash_redirect(&self) -> Step {
        let to = match self.path.strip_suffix('/') {
            Some(file) => encode_path(file),
            None => format!("{}/", encode_path(&self.path)),
        };
        let to = with_query(to, self.query.as_deref());
        Step::Redirect { to, status: StatusCode::TEMPORARY_REDIRECT }
    }

    /// Returns the `404.html` names of the ancestor folders, nearest first.
    fn not_found_pages(&self) -> Vec<String> {
        let folders = self.path.match_indices('/').filter_map(|(at, _)| self.path.get(..=at));
        let folders = iter::once("").chain(folders).take(MAX_404_PAGE_SEARCH_DEPTH);
        let mut pages: Vec<_> = folders.map(|folder| format!("{folder}404.html")).collect();
        pages.reverse();
        pages
    }
}

/// Returns the candidate file names for a path. If there are several, the last one belongs to the path with its
/// trailing slash added or removed.
pub fn candidate_names(path: &str) -> Vec<String> {
    match path.strip_suffix('/') {
        Some(folder) => vec![format!("{path}index.html"), format!("{folder}.html")],
        None if path.is_empty() => vec!["index.html".to_owned()],
        None => vec![path.to_owned(), format!("{path}.html"), format!("{path}/index.html")],
    }
}

fn serve_candidates(names: Vec<String>, status: StatusCode) -> Vec<(String, FileFoundAction)> {
    names.into_iter().map(|name| (name, FileFoundAction::Serve(status))).collect()
}
