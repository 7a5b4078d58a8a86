//! Finds, validates and merges the rule files of a deploy.

mod source;

use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
};

use wcdn_site::{
    HEADERS, Ignored, REDIRECTS, Reason, Rules, Severity,
    checks::{self, HOST_CONFIG_FILES, RULE_FILES},
    passwords::first_rule_line,
};

use self::source::{decode, intended_name, is_same_file, native_name, read};
use super::{
    convert::{Conversion, ConvertedRule},
    middleware,
    report::Report,
    settings::project_folders,
};
use crate::{
    args::sites::DeployArgs, commands::upload::LocalFile, failure::UploadError, text::count,
};

/// The configuration files of other hosts that apply to a deploy.
pub(super) type HostConfigs = Vec<(PathBuf, Conversion)>;

/// The content of `_redirects` or `_headers`, followed by converted rules.
#[derive(Debug)]
pub(super) struct RuleFile {
    name: &'static str,
    path: PathBuf,
    pub(super) content: Vec<u8>,
    /// The source of each converted line, by line number.
    places: BTreeMap<usize, String>,
}

#[derive(Debug)]
pub(super) struct SiteRules {
    pub(super) redirects: RuleFile,
    pub(super) headers: RuleFile,
    /// The files of the folder that hold rules. They are not published.
    pub(super) sources: Vec<LocalFile>,
    /// Messages about the rules that are not warnings.
    pub(super) notices: Vec<String>,
}

/// Converts the configuration files in the folder, and those named with `--rules`.
pub(super) fn read_host_configs(args: &DeployArgs) -> Result<HostConfigs, UploadError> {
    let mut configs = HostConfigs::new();
    let in_folder =
        HOST_CONFIG_FILES.iter().map(|name| args.folder.join(name)).filter(|path| path.is_file());
    let named = args.rules.iter().filter(|path| native_name(path).is_none());
    for path in in_folder.chain(named.cloned()) {
        if !configs.iter().any(|(other, _)| is_same_file(other, &path)) {
            configs.push((path.clone(), convert(&path)?));
        }
    }
    Ok(configs)
}

impl SiteRules {
    /// Takes the rule files out of `files`, and merges them.
    pub(super) fn collect(
        args: &DeployArgs,
        configs: HostConfigs,
        files: &mut BTreeMap<String, LocalFile>,
        report: &mut Report,
    ) -> Result<Self, UploadError> {
        let mut sources = Vec::new();
        let [redirects, headers] = [REDIRECTS, HEADERS].map(|name| {
            let mut rules = RuleFile::new(name, args.folder.join(name));
            if let Some(file) = files.remove(name) {
                report.problems.extend(rules.load()?);
                sources.push(file);
            } else if rules.path.is_file() {
                // Excluding the file must not publish what it protects.
                report_restrictions(name, &rules.path, report)?;
            }
            Ok::<_, UploadError>(rules)
        });
        let mut rules =
            Self { redirects: redirects?, headers: headers?, sources, notices: Vec::new() };
        for path in &args.rules {
            if let Some(name) = native_name(path)
                && Some(read(path)?) != read(&args.folder.join(name)).ok()
            {
                report.warn(copy_advice(path, &args.folder));
                report_restrictions(name, path, report)?;
            }
        }
        for project in project_folders(&args.folder) {
            report_project(&project, args, &configs, report)?;
        }
        for (path, mut config) in configs {
            let found = rules.sources.len();
            let is_config = |_: &String, file: &mut LocalFile| {
                file.path.file_name() == path.file_name() && is_same_file(&file.path, &path)
            };
            rules.sources.extend(files.extract_if(.., is_config).map(|(_, file)| file));
            if rules.sources.len() == found
                && !args.rules.iter().any(|named| is_same_file(named, &path))
            {
                report_restrictions(HOST_CONFIG_FILES[0], &path, report)?;
                config.problems.clear();
                rules
                    .notices
                    .push(format!("{} is excluded, so its rules do not apply", path.display()));
            } else {
                if config.rules.is_empty() && rules.sources.len() == found {
                    report.warn(format!(
                        "{} has no usable rules; --rules reads only {}",
                        path.display(),
                        HOST_CONFIG_FILES.join(", ")
                    ));
                }
                let applied = rules.redirects.append(&config.rules, report)
                    + rules.headers.append(&config.rules, report);
                rules.notices.push(format!(
                    "converted {} to {}",
                    path.display(),
                    count(applied as u64, "rule")
                ));
            }
            report.problems.append(&mut config.problems);
            report.guarded.append(&mut config.guarded);
            report.login_configs.extend(config.may_require_login.then_some(path));
        }
        if args.spa {
            let text = format!(
                "/* /{} 200",
                if files.contains_key("200.html") { "200.html" } else { "index.html" }
            );
            rules.redirects.append(
                &[ConvertedRule { place: "--spa".into(), rule_file: REDIRECTS, text }],
                report,
            );
        }
        if args.spa
            && !checks::responds(&rules.parse(), "any/route", |name| files.contains_key(name))
        {
            report.warn("--spa has no effect, because its page is missing or an earlier rule matches every path".into());
        }
        for (name, file) in files.iter() {
            if let Some(expected) = intended_name(name) {
                report.warn(format!(
                    "{} is published as an ordinary file; rules apply only in {}",
                    file.path.display(),
                    args.folder.join(expected).display()
                ));
                report_restrictions(expected, &file.path, report)?;
            }
        }
        Ok(rules)
    }

    pub(super) fn parse(&self) -> Rules {
        Rules::parse_for_site(&self.redirects.content, &self.headers.content)
    }

    pub(super) fn has_passwords(&self) -> bool {
        has_password(&decode(&self.headers.content))
    }

    /// Reports the rules for a host or a file that the site does not have.
    pub(super) fn check_targets(
        &self,
        hosts: &[String],
        has_file: impl Fn(&str) -> bool,
        is_reported: fn(&Reason) -> bool,
    ) -> Report {
        let check = |file: &RuleFile| {
            let mut rules = checks::ineffective_rules(file.name, &file.content, hosts, &has_file);
            rules.retain(|rule| is_reported(&rule.reason));
            file.describe(rules)
        };
        Report {
            problems: [check(&self.redirects), check(&self.headers)].concat(),
            ..Report::default()
        }
    }
}

impl RuleFile {
    fn new(name: &'static str, path: PathBuf) -> Self {
        Self { name, path, content: Vec::new(), places: BTreeMap::new() }
    }

    /// Reads the file, and returns its problems.
    fn load(&mut self) -> Result<Vec<(Severity, String)>, UploadError> {
        self.content = read(&self.path)?;
        // Only the start of a very large file was read.
        let size = self.path.metadata().map_or(0, |metadata| metadata.len());
        let ignored = checks::ignored_rules(self.name, &self.content).into_iter();
        Ok(self.describe(ignored.map(|it| it.with_file_size(size)).collect()))
    }

    fn describe(&self, ignored: Vec<Ignored>) -> Vec<(Severity, String)> {
        let describe = |Ignored { line, reason }| {
            let number = line.map(|n| format!(" line {n}")).unwrap_or_default();
            let place = line.and_then(|line| self.places.get(&line)).cloned();
            let place = place.unwrap_or_else(|| format!("{}{number}", self.path.display()));
            (reason.severity(), format!("{place}: {reason}"))
        };
        ignored.into_iter().map(describe).collect()
    }

    /// Appends the valid rules that belong in this file, unless they exceed a limit, and returns their number.
    fn append(&mut self, rules: &[ConvertedRule], report: &mut Report) -> usize {
        let rules: Vec<_> = rules.iter().filter(|rule| rule.rule_file == self.name).collect();
        let Some(first) = rules.first() else { return 0 };
        let text = decode(&self.content);
        let mut lines: Vec<&str> = text.lines().flat_map(|line| line.split('\r')).collect();
        let mut open_block = None;
        for rule in &rules {
            // The headers of one entry share their path line.
            let block = rule.text.split_once('\n').map(|(path, _)| (path, &rule.place));
            for line in rule.text.lines().skip(usize::from(block.is_some() && block == open_block))
            {
                lines.push(line);
                self.places.insert(lines.len(), rule.place.clone());
            }
            open_block = block;
        }
        let content = (lines.join("\n") + "\n").into_bytes();
        let Some(error) = checks::ignored_rules(self.name, &content)
            .into_iter()
            .find(|it| it.reason.severity() != Severity::Unsupported)
        else {
            self.content = content;
            return rules.len();
        };
        let denies =
            rules.iter().any(|rule| denied_path(&rule.text).is_some() || has_password(&rule.text));
        let message = format!(
            "{} and {} more: not added to {}: {}",
            first.place,
            rules.len() - 1,
            self.name,
            error.reason
        );
        report.problems.push((
            if denies { Severity::RestrictsAccess } else { Severity::Unsupported },
            message,
        ));
        0
    }
}

/// Converts a configuration file, and moves the rules that edges would ignore to its problems.
fn convert(path: &Path) -> Result<Conversion, UploadError> {
    let mut config = Conversion::new(&path.display().to_string(), &decode(&read(path)?));
    config.rules.retain(|rule| {
        let reasons = checks::ignored_rules(rule.rule_file, rule.text.as_bytes())
            .into_iter()
            .map(|it| it.reason);
        let Some(reason) = reasons.min_by_key(|it| it.severity() != Severity::RestrictsAccess)
        else {
            return true;
        };
        let severity = if reason.severity() == Severity::Invalid {
            Severity::Unsupported
        } else {
            reason.severity()
        };
        config.problems.push((severity, format!("{}: not converted: {reason}", rule.place)));
        false
    });
    Ok(config)
}

/// Points out the rule files and middleware in a project's folder, which do not apply. Their access rules count if they are for this build.
fn report_project(
    project: &Path,
    args: &DeployArgs,
    applied: &HostConfigs,
    report: &mut Report,
) -> Result<(), UploadError> {
    let folder = &args.folder;
    let contains_folder = |parent: &Path| {
        Some(folder.canonicalize().ok()?.starts_with(project.join(parent).canonicalize().ok()?))
    };
    let is_inside = contains_folder(Path::new(".")) == Some(true);
    for name in RULE_FILES {
        let (path, mut output_folder) = (project.join(name), None);
        if !path.is_file() || applied.iter().any(|(other, _)| read(other).ok() == read(&path).ok())
        {
            continue;
        }
        if HOST_CONFIG_FILES.contains(&name) {
            let config = convert(&path)?;
            if config.rules.len() + config.problems.len() + config.private.len() > 0 {
                report.warn(format!(
                    "{0} is outside the deployed folder; to apply its rules, add --rules {0}",
                    path.display()
                ));
            }
            output_folder = config.output_folder;
        } else if folder.join(name).exists() {
            continue;
        } else {
            report.warn(copy_advice(&path, folder));
        }
        if output_folder.and_then(|it| contains_folder(&it)).unwrap_or(is_inside) {
            report_restrictions(name, &path, report)?;
        }
    }
    for path in middleware::find(project, &args.allow).into_iter().filter(|_| is_inside) {
        match middleware::may_check_login(&decode(&read(&path)?)) {
            true => report.gates.push(path.display().to_string()),
            false => report
                .warn(format!("{} has no effect, because WCDN runs no functions", path.display())),
        }
    }
    Ok(())
}

/// Reports the access rules in a file that does not apply. It has the format of the rule file `name`.
fn report_restrictions(
    name: &'static str,
    path: &Path,
    report: &mut Report,
) -> Result<(), UploadError> {
    let (problems, text): (_, String) = if HOST_CONFIG_FILES.contains(&name) {
        let config = convert(path)?;
        report.guarded.extend(config.guarded);
        report.login_configs.extend(config.may_require_login.then(|| path.to_owned()));
        (config.problems, config.rules.into_iter().map(|rule| rule.text + "\n").collect())
    } else {
        let mut file = RuleFile::new(name, path.to_owned());
        (file.load()?, decode(&file.content))
    };
    report.problems.extend(
        problems.into_iter().filter(|(severity, _)| *severity == Severity::RestrictsAccess),
    );
    if has_password(&text) {
        let flag = if HOST_CONFIG_FILES.contains(&name) { "pass it to --rules, or " } else { "" };
        let message = format!(
            "{}: Basic-Auth restricts access, but this file does not apply; \
             {flag}move the rule to {HEADERS} in the deployed folder, and do not exclude that file",
            path.display()
        );
        report.problems.push((Severity::RestrictsAccess, message));
    }
    report.guarded.extend(text.split(['\r', '\n']).filter_map(denied_path).map(str::to_owned));
    Ok(())
}

fn copy_advice(path: &Path, folder: &Path) -> String {
    format!("{} does not apply; copy it to {}", path.display(), folder.display())
}

fn has_password(rules: &str) -> bool {
    rules.lines().any(|line| first_rule_line(line.as_bytes()).is_some())
}

/// Returns the path of a redirect rule with a forced error status.
fn denied_path(line: &str) -> Option<&str> {
    let mut words = line.split_whitespace();
    words.next().filter(|_| {
        words.nth(1).is_some_and(|status| status.starts_with('4') && status.ends_with('!'))
    })
}
