//! The review of a deploy.

use std::collections::{BTreeMap, BTreeSet};

use wcdn_types::written;

use super::{
    Acceptance, Review, Risk, RiskKind, dropped,
    exclusions::{ASSETS_IGNORE, Exclusions, PROJECT_FILE, is_litter},
    hints,
    private::{self, PrivatePaths},
    sensitive,
};
use crate::{
    MAX_FILE, Rules, Severity,
    checks::{self, HOST_CONFIG_FILES},
    merge::{MergedRules, Problem, RuleSources, merge},
};

/// A deploy to review.
#[derive(Debug)]
pub struct PlannedDeploy<'a> {
    /// The site's name.
    pub site: &'a str,
    /// The site's host names.
    pub hosts: &'a [String],
    /// Whether the site stores every new deploy encrypted.
    pub is_site_encrypted: bool,
    /// The rules of the live deploy. They are empty if the site has none.
    pub live: LiveRules<'a>,
    /// The size of each file in bytes, by its path in NFC.
    pub files: BTreeMap<&'a str, u64>,
    /// The rule files. `configs` may also have `.assetsignore`.
    pub rules: RuleSources<'a>,
}

/// The stored rule files of the live deploy.
#[derive(Debug, Clone, Copy, Default)]
pub struct LiveRules<'a> {
    /// The content of `_redirects`.
    pub redirects: &'a [u8],
    /// The content of `_headers`.
    pub headers: &'a [u8],
    /// Whether the caller may read them. Otherwise no message quotes them.
    pub is_readable: bool,
}

/// A reviewed deploy.
#[derive(Debug)]
pub struct ReviewedDeploy {
    /// The findings, without those in `new_content_risks`.
    pub review: Review,
    /// The listed paths that the deploy does not have: the skipped files, and the configurations.
    pub omitted: BTreeSet<String>,
    /// Risks by path that apply unless the live deploy has the same content at that path.
    pub new_content_risks: BTreeMap<String, Risk>,
    /// The mistakes that no acceptance overrides.
    pub errors: Vec<Problem>,
    /// Whether a file or a rule covers `/`.
    pub has_home_page: bool,
    /// The `_redirects` file to store.
    pub redirects: Vec<u8>,
    /// The `_headers` file to store, once its passwords are hashed.
    pub headers: Vec<u8>,
}

impl<'a> PlannedDeploy<'a> {
    /// Merges the rules, selects the files to publish, and finds the risks.
    ///
    /// Every file is matched against every pattern, which can take minutes. Once `has_time` returns false, the remaining files are
    /// skipped, and the caller must discard the result.
    pub fn review(&self, acceptance: &Acceptance, has_time: &dyn Fn() -> bool) -> ReviewedDeploy {
        let (files, merged) = self.select_files(has_time);
        let paths = || files.iter().copied().take_while(|_| has_time());
        let rules = dropped::parse_unhashed(&merged.redirects, &merged.headers);
        let live = Rules::parse_for_site(self.live.redirects, self.live.headers);
        let mut review = Review {
            is_encrypted: self.is_site_encrypted || rules.has_passwords(),
            hints: hints::missing_encodings(paths(), &files, &rules),
            ..Review::default()
        };
        let omitted = self.files.keys().filter(|path| !files.contains(*path));
        let omitted: BTreeSet<String> = omitted.map(|&path| path.to_owned()).collect();
        review.set_skipped(omitted.iter().filter(|path| !self.has_config(path)).cloned().collect());

        let private = PrivatePaths::new(&merged.function_folders, &merged.guarded);
        let mut new_content_risks = BTreeMap::new();
        for path in paths() {
            if let Some(name) = hints::intended_rule_file(path).filter(|name| *name != path) {
                review.warnings.push(format!(
                    "{path} is published as an ordinary file; rules apply only in {name} at the \
                     site's root"
                ));
            }
            let is_hidden = private::is_hidden(&rules, path);
            let risk = self.file_risk(path, &private).or_else(|| {
                (is_hidden && !review.is_encrypted).then(|| private::hidden_file_risk(path))
            });
            let Some(risk) = risk else { continue };
            let is_allowed = acceptance.paths.contains(path);
            if is_allowed || private::is_revealed(&live, &rules, path) {
                review.insert(risk, is_allowed);
            } else {
                new_content_risks.insert(path.to_owned(), risk);
            }
        }
        let folder_risks = folder_risks(&files, &merged.login_configs);
        let dropped_rules = self.dropped_rules(&live, &rules, paths(), &files);
        for risk in folder_risks.into_iter().chain(dropped_rules) {
            review.add(risk, acceptance);
        }

        let mut errors = Vec::new();
        for problem in merged.problems {
            let message = format!("{}: {}", problem.place, problem.message);
            match problem.severity {
                Severity::Warning => review.warnings.push(message),
                Severity::Unsupported => {
                    let kind = RiskKind::UnsupportedRule;
                    review.add(Risk { kind, subject: problem.place, message }, acceptance);
                }
                Severity::Invalid | Severity::RestrictsAccess => errors.push(problem),
            }
        }
        if rules.has_passwords() {
            for path in rules.unmatched_password_paths(&Vec::from_iter(files.iter().copied())) {
                review.warnings.push(format!(
                    "the Basic-Auth rule for {path:?} matches no file of this deploy; check its \
                     spelling and case"
                ));
            }
        }
        ReviewedDeploy {
            review,
            omitted,
            new_content_risks,
            errors,
            has_home_page: checks::has_home_page(&rules, |name| files.contains(name)),
            redirects: merged.redirects,
            headers: merged.headers,
        }
    }

    /// Returns the files to publish, and the rules for them.
    fn select_files(&self, has_time: &dyn Fn() -> bool) -> (BTreeSet<&'a str>, MergedRules) {
        let mut configs = self.rules.configs.to_vec();
        let assets_ignore = configs.iter().copied().find(|(name, _)| *name == ASSETS_IGNORE);
        configs.retain(|(name, _)| *name != ASSETS_IGNORE);
        let merge_for = |files: &BTreeSet<&str>| {
            merge(RuleSources { configs: &configs, ..self.rules }, files, self.hosts)
        };
        let is_content =
            |path: &&str| !is_litter(path) && *path != PROJECT_FILE && !self.has_config(path);
        let mut files: BTreeSet<&str> = self.files.keys().copied().filter(is_content).collect();
        let mut merged = merge_for(&files);
        let patterns =
            decode_patterns(assets_ignore.map(|(_, content)| content).unwrap_or_default());
        match patterns.and_then(|patterns| Exclusions::new(&patterns, &merged.private)) {
            Ok(exclusions) => {
                let listed = files.len();
                // Adapters list the configuration in `.assetsignore`, which must not hide that its rules are missing.
                files.retain(|path| is_config_name(path) || !exclusions.contains(path, has_time));
                if files.len() < listed {
                    merged = merge_for(&files);
                }
            }
            Err(message) => {
                let place = "the exclusion patterns".to_owned();
                merged.problems.push(Problem { severity: Severity::Invalid, place, message });
            }
        }
        (files, merged)
    }

    /// Returns whether the request has the content of the configuration file at this path.
    fn has_config(&self, path: &str) -> bool {
        self.rules.configs.iter().any(|(name, _)| *name == path)
    }

    /// Returns the risk of serving a file.
    fn file_risk(&self, path: &str, private: &PrivatePaths) -> Option<Risk> {
        let sensitive = sensitive::detect(path, self.files.get(path).copied());
        sensitive
            .map(|(subject, reason)| Risk::of_path(RiskKind::SensitiveFile, subject, reason))
            .or_else(|| private.risk(path))
    }

    /// Returns the risks of the live rules that this deploy lacks.
    fn dropped_rules<'p>(
        &self,
        live: &Rules,
        new: &Rules,
        paths: impl Iterator<Item = &'p str>,
        files: &BTreeSet<&str>,
    ) -> Vec<Risk> {
        let risk = |kind, message| Risk { kind, subject: self.site.to_owned(), message };
        let quote = |path: String, otherwise: &str| {
            if self.live.is_readable { path } else { otherwise.to_owned() }
        };
        let mut risks = Vec::new();
        if let Some(path) = dropped::password_path(live, new, paths) {
            let message = format!(
                "a Basic-Auth rule protects {} in the live deploy, but this deploy has none for \
                 that path",
                quote(path, "a path")
            );
            risks.push(risk(RiskKind::DroppedPasswords, message));
        }
        let has_file = |name: &str| files.contains(name);
        if let Some(pattern) = dropped::fallback_pattern(self.live.redirects, live, new, has_file) {
            let message = format!(
                "this deploy drops the live single-page fallback, so routes in {} will return 404",
                quote(pattern, "the app")
            );
            risks.push(risk(RiskKind::DroppedFallback, message));
        }
        risks
    }
}

/// Returns the risks of the folder as a whole. They apply even if the live deploy has the same files.
fn folder_risks(files: &BTreeSet<&str>, login_configs: &[String]) -> Vec<Risk> {
    let risk = |kind, subject: &str, message| Risk { kind, subject: subject.to_owned(), message };
    let mut risks = Vec::new();
    if let Some(marker) = private::source_code_marker(files) {
        let message = format!(
            "the folder has {marker}, so it looks like source code; deploy the build output, such \
             as dist or public"
        );
        risks.push(risk(RiskKind::SourceCode, marker, message));
    }
    for name in files.iter().filter(|path| is_config_name(path)) {
        let message = format!(
            "{name} would be published as a file, and its rules would not apply; send its content \
             in `configs`"
        );
        risks.push(risk(RiskKind::PrivateFile, name, message));
    }
    for name in login_configs {
        let message = format!(
            "pages may lose their login: {name} (possible access rule: an invalid or misspelled \
             part looks like a login redirect)"
        );
        risks.push(risk(RiskKind::PrivateFile, super::base_name(name), message));
    }
    risks
}

fn is_config_name(path: &str) -> bool {
    path == ASSETS_IGNORE || HOST_CONFIG_FILES.contains(&path)
}

fn decode_patterns(file: &[u8]) -> Result<String, String> {
    if file.len() > MAX_FILE {
        return Err(format!("{ASSETS_IGNORE} has more than {MAX_FILE} bytes; use wildcards"));
    }
    let not_text = |_| format!("{ASSETS_IGNORE} is not valid text; save it as UTF-8");
    Ok(written::text(file).map_err(not_text)?.into_owned())
}
