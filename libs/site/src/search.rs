//! The way from a path of a website to the file that answers it.

use std::{iter, vec};

use http::StatusCode;

use super::{
    Rules,
    destination::{address_of, with_query},
    redirects::Found,
};

/// A search whose steps are taken with the answer to the last one.
///
/// Only the first matching rule counts. If it is forced, it applies at once. Otherwise it applies if the file itself,
/// `path.html` and `path/index.html` are all missing. The nearest `404.html` comes last. The target of a rule is not
/// matched against other rules, so every search ends.
#[derive(Debug, Clone)]
pub struct Search<'r> {
    rules: &'r Rules,
    path: String,
    query: Option<String>,
    /// The result of the first matching rule, until it is applied.
    rule: Option<Found>,
    /// Where it goes on when there is no name left to look for.
    stage: Stage,
    /// Names to look for, each with what to do if there is such a file.
    tries: vec::IntoIter<(String, Then)>,
    /// What to do if there is the file last looked for.
    then: Option<Then>,
    /// Whether what it looks for answers in the place of the files that the path itself means.
    stands_in: bool,
}

/// What to do next.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Step {
    /// Find out whether there is a file of this name, and come back.
    Look(String),
    /// The file last looked for answers, with this status.
    Serve(StatusCode),
    /// The browser is to ask elsewhere.
    Redirect {
        /// `https://…`, `http://…`, or a path with one `/` at its beginning, before which the address of the site goes.
        /// It is encoded.
        to: String,
        /// With which status.
        status: StatusCode,
    },
    /// There is nothing, not even a page that says so.
    Nothing,
}

/// What follows if there is a file.
#[derive(Debug, Clone, Copy)]
enum Then {
    /// It answers.
    Serve(StatusCode),
    /// It is at the same path with a slash at its end, or without.
    Move,
}

#[derive(Debug, Clone, Copy)]
enum Stage {
    ForcedRules,
    Files,
    OtherRules,
    NotFound,
    End,
}

/// Folders in which a `404.html` is looked for, from the top of the site on.
const MAX_FOLDERS: usize = 8;

impl<'r> Search<'r> {
    /// The search for a path, decoded and [composed](wcdn_proto::composed), without a slash at its beginning. The query
    /// is as it was sent.
    pub fn new(rules: &'r Rules, path: &str, query: Option<&str>) -> Self {
        Self {
            rules,
            path: path.to_owned(),
            query: query.map(str::to_owned),
            rule: None,
            stage: Stage::ForcedRules,
            tries: Vec::new().into_iter(),
            then: None,
            stands_in: false,
        }
    }

    /// The next step; `is_there` answers [`Step::Look`], and says nothing the first time.
    pub fn next(&mut self, is_there: bool) -> Step {
        if let Some(then) = self.then.take().filter(|_| is_there) {
            (self.stage, self.tries) = (Stage::End, Vec::new().into_iter());
            return match then {
                Then::Serve(status) => Step::Serve(status),
                Then::Move => self.moved(),
            };
        }
        loop {
            if let Some((name, then)) = self.tries.next() {
                self.then = Some(then);
                return Step::Look(name);
            }
            match self.stage {
                Stage::ForcedRules => {
                    self.stage = Stage::Files;
                    let rule = self.rules.redirects.find(&self.path, self.query.as_deref());
                    let is_forced = rule.as_ref().is_some_and(|(_, is_forced)| *is_forced);
                    self.rule = rule.map(|(found, _)| found);
                    if is_forced && let Some(step) = self.obey() {
                        return step;
                    }
                }
                Stage::Files => {
                    self.stage = Stage::OtherRules;
                    self.tries = self.files().into_iter();
                }
                Stage::OtherRules => {
                    self.stage = Stage::NotFound;
                    if let Some(step) = self.obey() {
                        return step;
                    }
                }
                Stage::NotFound => {
                    (self.stage, self.stands_in) = (Stage::End, true);
                    self.tries = served(self.pages_above(), StatusCode::NOT_FOUND).into_iter();
                }
                Stage::End => return Step::Nothing,
            }
        }
    }

    /// Whether the page that answers stands in for a file: there is none at the path, or a rule says so.
    pub fn stands_in(&self) -> bool {
        self.stands_in
    }

    /// Every name that it has still to look for if there is none of them, 14 at most: so one question can answer all.
    pub fn names(&self) -> Vec<String> {
        let mut search = self.clone();
        let names = iter::from_fn(|| match search.next(false) {
            Step::Look(name) => Some(name),
            _ => None,
        });
        names.collect()
    }

    /// Does what the first rule says that is for the path, if there is one.
    fn obey(&mut self) -> Option<Step> {
        match self.rule.take()? {
            Found::Elsewhere { to, status } => {
                self.stage = Stage::End;
                Some(Step::Redirect { to, status })
            }
            Found::Page { path, status } => {
                (self.stage, self.stands_in) = (Stage::NotFound, true);
                self.tries = served(names_of(&path), status).into_iter();
                None
            }
        }
    }

    /// The files that the path itself may mean.
    fn files(&self) -> Vec<(String, Then)> {
        let mut files = served(names_of(&self.path), StatusCode::OK);
        if let [_, .., (_, then)] = files.as_mut_slice() {
            *then = Then::Move;
        }
        files
    }

    /// To the same path with a slash at its end, or without: the links of what is there are meant from there. With the next
    /// upload it may be the other way round, so browsers are not to remember it.
    fn moved(&self) -> Step {
        let to = match self.path.strip_suffix('/') {
            Some(file) => address_of(file),
            None => format!("{}/", address_of(&self.path)),
        };
        let to = with_query(to, self.query.as_deref());
        Step::Redirect { to, status: StatusCode::TEMPORARY_REDIRECT }
    }

    /// The pages of folders above that say that something is not there, the nearest first.
    fn pages_above(&self) -> Vec<String> {
        let folders = self.path.match_indices('/').filter_map(|(at, _)| self.path.get(..=at));
        let folders = iter::once("").chain(folders).take(MAX_FOLDERS);
        let mut pages: Vec<_> = folders.map(|folder| format!("{folder}404.html")).collect();
        pages.reverse();
        pages
    }
}

/// The names of files that a path may mean. The last of several is at the path with a slash at its end, or without.
fn names_of(path: &str) -> Vec<String> {
    match path.strip_suffix('/') {
        Some(folder) => vec![format!("{path}index.html"), format!("{folder}.html")],
        None if path.is_empty() => vec!["index.html".to_owned()],
        None => vec![path.to_owned(), format!("{path}.html"), format!("{path}/index.html")],
    }
}

fn served(names: Vec<String>, status: StatusCode) -> Vec<(String, Then)> {
    names.into_iter().map(|name| (name, Then::Serve(status))).collect()
}
