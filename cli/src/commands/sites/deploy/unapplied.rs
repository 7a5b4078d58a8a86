//! Checks the rule files and middleware that do not apply to a deploy, because they are excluded, misnamed or outside its folder.
//!
//! The control plane never sees their content, and the deploy must not publish what they protected.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::Path,
    slice,
};

use wcdn_proto::written;
use wcdn_site::{
    HEADERS, REDIRECTS, Rules, Severity,
    checks::RULE_FILES,
    passwords::first_rule_line,
    review::{PathSet, RiskKind, hints::intended_rule_file},
};

use super::{
    middleware,
    rule_file::{self, RuleFile},
    settings::project_folders,
};
use crate::{
    args::sites::DeployArgs,
    commands::upload::{
        LocalFile,
        review::{Review, Risk},
    },
    failure::UploadError,
};

#[derive(Debug)]
pub(super) struct UnappliedFiles<'a> {
    args: &'a DeployArgs,
    allowed: PathSet,
    /// The files that the deploy publishes.
    files: &'a BTreeMap<String, LocalFile>,
    review: &'a mut Review,
    errors: Vec<String>,
}

impl<'a> UnappliedFiles<'a> {
    pub(super) fn new(
        args: &'a DeployArgs,
        files: &'a BTreeMap<String, LocalFile>,
        review: &'a mut Review,
    ) -> Self {
        Self { args, allowed: PathSet::new(&args.allow), files, review, errors: Vec::new() }
    }

    /// Adds the warnings and risks to the review, and returns the errors.
    pub(super) fn check(
        mut self,
        excluded: &[RuleFile],
        applied: &[RuleFile],
    ) -> Result<Vec<String>, UploadError> {
        let args = self.args;
        let files = self.files;
        for file in excluded {
            self.check_restrictions(file);
        }
        for path in &args.rules {
            let Some(name) = rule_file::native_name(path) else { continue };
            let file = RuleFile::read(name, path.clone())?;
            if !rule_file::read(&args.folder.join(name)).is_ok_and(|own| own == file.content) {
                self.advise_copy(path);
                self.check_restrictions(&file);
            }
        }
        for (path, file) in files {
            if let Some(name) = intended_rule_file(path) {
                self.check_restrictions(&RuleFile::read(name, file.path.clone())?);
            }
        }
        let configs: Vec<_> = applied.iter().chain(excluded).filter(|it| it.is_config()).collect();
        for project in project_folders(&args.folder) {
            self.check_project(&project, &configs)?;
        }
        Ok(self.errors)
    }

    /// Points out the files in a project's folder, except for copies of `known` ones. Their access rules count if they are
    /// for this build.
    fn check_project(&mut self, project: &Path, known: &[&RuleFile]) -> Result<(), UploadError> {
        let args = self.args;
        let contains_folder = |parent: &Path| {
            let parent = project.join(parent).canonicalize().ok()?;
            Some(args.folder.canonicalize().ok()?.starts_with(parent))
        };
        let is_inside = contains_folder(Path::new(".")) == Some(true);
        for name in RULE_FILES.into_iter().filter(|name| project.join(name).is_file()) {
            let file = RuleFile::read(name, project.join(name))?;
            let mut output_folder = None;
            if known.iter().any(|other| other.content == file.content) {
                continue;
            } else if file.is_config() {
                let config = file.convert();
                if config.rules.len() + config.problems.len() + config.private.len() > 0 {
                    self.review.warn(&format!(
                        "{0} is outside the deployed folder; to apply its rules, add --rules {0}",
                        file.path.display()
                    ));
                }
                output_folder = config.output_folder;
            } else if args.folder.join(name).exists() {
                continue;
            } else {
                self.advise_copy(&file.path);
            }
            if output_folder.and_then(|it| contains_folder(&it)).unwrap_or(is_inside) {
                self.check_restrictions(&file);
            }
        }
        if is_inside {
            self.check_middleware(project)?;
        }
        Ok(())
    }

    fn check_middleware(&mut self, project: &Path) -> Result<(), UploadError> {
        for path in middleware::find(project) {
            let shown = path.to_string_lossy();
            let in_project = path.strip_prefix(project).unwrap_or(&path).to_string_lossy();
            let as_flag = shown.trim_start_matches('/').trim_start_matches("./");
            if self.allowed.contains(&in_project) || self.allowed.contains(as_flag) {
                continue;
            }
            if middleware::may_check_login(&decode(&rule_file::read(&path)?)) {
                let problem = "may protect the site, but will not run";
                self.add_lost_login(&path, &in_project, problem);
            } else {
                self.review.warn(&format!("{shown} has no effect, because WCDN runs no functions"));
            }
        }
        Ok(())
    }

    /// Reports the access rules and unsupported rules in a file, and the published files that it would hide.
    fn check_restrictions(&mut self, file: &RuleFile) {
        let sources = slice::from_ref(file);
        let merged = rule_file::merge(sources, false, &BTreeSet::new());
        // A whole configuration is invalid if it is too large to convert, and then its access rules are unknown.
        let restrictions = merged.problems.iter().filter(|problem| {
            problem.severity == Severity::RestrictsAccess
                || (problem.severity == Severity::Invalid
                    && file.is_config()
                    && problem.place == file.name)
        });
        self.errors.extend(restrictions.map(|problem| rule_file::describe(sources, problem)));
        let text = decode(&merged.redirects) + "\n" + &decode(&merged.headers);
        if text.lines().any(|line| first_rule_line(line.as_bytes()).is_some()) {
            let flag = if file.is_config() { "pass it to --rules, or " } else { "" };
            self.errors.push(format!(
                "{}: Basic-Auth restricts access, but this file does not apply; {flag}move the \
                 rule to {HEADERS} in the deployed folder, and do not exclude that file",
                file.path.display()
            ));
        }
        let name = file.path.file_name().unwrap_or_default().to_string_lossy();
        if !merged.login_configs.is_empty() && !self.allowed.contains(&name) {
            let problem =
                "possible access rule: an invalid or misspelled part looks like a login redirect";
            self.add_lost_login(&file.path, &name, problem);
        }
        // Otherwise the paths of a proxy rule would silently get the page of a single-page fallback.
        let has_unsupported = merged.problems.iter().any(|it| it.severity == Severity::Unsupported);
        if has_unsupported && file.name != HEADERS && !self.allowed.contains(&name) {
            self.add_unsupported_rule(file, &name);
        }
        let denied = text.split(['\r', '\n']).filter_map(denied_path);
        let guards = denied.chain(merged.guarded.iter().map(String::as_str));
        let guards: Vec<String> = guards.map(|path| format!("{path} / 403!")).collect();
        let guards = Rules::parse_for_site(guards.join("\n").as_bytes(), b"");
        for path in self.files.keys().map(String::as_str) {
            if guards.is_forced(path, None) && !self.allowed.contains(path) {
                let reason =
                    format!("hidden by a rule of {}, which does not apply", file.path.display());
                let risk = wcdn_site::review::Risk::of_path(RiskKind::PrivateFile, path, &reason);
                self.review.extend([Risk::from(risk)]);
            }
        }
    }

    /// Adds the risk of a file that `--allow` knows as `name`.
    fn add_lost_login(&mut self, path: &Path, name: &str, problem: &str) {
        let message = format!(
            "pages may lose their login: {} ({problem}); protect them with a Basic-Auth rule in \
             {HEADERS}, or remove them from the build",
            path.display()
        );
        self.review.extend([Risk::of_path(RiskKind::PrivateFile.as_str(), name, message)]);
    }

    /// Adds the risk of an unsupported rule in a file that `--allow` knows as `name`.
    fn add_unsupported_rule(&mut self, file: &RuleFile, name: &str) {
        let path = file.path.display();
        let step = if file.is_config() {
            format!("add --rules {path}")
        } else {
            format!("move them to {REDIRECTS} in the deployed folder, and do not exclude that file")
        };
        let message = format!(
            "{path} has an unsupported rule, such as a proxy, and does not apply, so its paths \
             would get the single-page fallback, another rule's response or a 404; to review its \
             rules, {step}"
        );
        self.review.extend([Risk::of_path(RiskKind::PrivateFile.as_str(), name, message)]);
    }

    fn advise_copy(&mut self, path: &Path) {
        let folder = self.args.folder.display();
        self.review.warn(&format!("{} does not apply; copy it to {folder}", path.display()));
    }
}

fn decode(bytes: &[u8]) -> String {
    written::text(bytes).unwrap_or_else(|_| String::from_utf8_lossy(bytes)).into_owned()
}

/// Returns the path of a redirect rule with a forced client error status.
fn denied_path(line: &str) -> Option<&str> {
    let mut words = line.split_whitespace();
    words.next().filter(|_| {
        words.nth(1).is_some_and(|status| status.starts_with('4') && status.ends_with('!'))
    })
}
