//! Finds and reads the rule files of a deploy. The control plane converts and merges them.

use std::{
    collections::{BTreeMap, BTreeSet, HashSet},
    path::Path,
};

use wcdn_proto::pb::admin::v1::{self as admin, CreateDeployRequest};
use wcdn_site::{
    HEADERS, Problem, REDIRECTS, Rules, Severity, checks::HOST_CONFIG_FILES,
    passwords::first_rule_line, review::hints::intended_rule_file,
};

use super::{
    rule_file::{RuleFile, content, describe, merge, name_local_file, native_name},
    unapplied::UnappliedFiles,
};
use crate::{
    args::sites::DeployArgs,
    commands::upload::{LocalFile, review::Review},
    failure::{Failure, SiteError, UploadError},
    output::complain,
};

/// Maximum number of errors that are printed.
const MAX_PRINTED_ERRORS: usize = 20;

/// The rules of a deploy.
#[derive(Debug)]
pub(super) struct SiteRules {
    applied: Vec<RuleFile>,
    /// The files of the folder that hold rules. They are not published.
    pub(super) sources: Vec<LocalFile>,
    /// The merged rules, for hints about flags.
    pub(super) merged: Rules,
    pub(super) has_passwords: bool,
    /// Whether the control plane may warn about the rules.
    pub(super) may_warn: bool,
    /// Messages about the rules that are not warnings.
    pub(super) notices: Vec<String>,
}

/// Reads the configuration files in the folder, and those named with `--rules`.
pub(super) fn read_host_configs(args: &DeployArgs) -> Result<Vec<RuleFile>, UploadError> {
    let mut configs: Vec<RuleFile> = Vec::new();
    let in_folder =
        HOST_CONFIG_FILES.iter().map(|name| args.folder.join(name)).filter(|path| path.is_file());
    let named = args.rules.iter().filter(|path| native_name(path).is_none());
    for path in in_folder.chain(named.cloned()) {
        if configs.iter().any(|other| is_same_file(&other.path, &path)) {
            continue;
        }
        let mut name = path.file_name().unwrap_or_default().to_string_lossy().into_owned();
        // Names must be unique, and the control plane omits a file whose path is the name of a configuration.
        if !HOST_CONFIG_FILES.contains(&name.as_str()) || configs.iter().any(|it| it.name == name) {
            name = format!("./{}/{name}", configs.len());
        }
        configs.push(RuleFile::read(&name, path)?);
    }
    Ok(configs)
}

impl SiteRules {
    /// Takes the rule files out of `files`, and checks those that do not apply.
    ///
    /// # Errors
    /// [`SiteError::InvalidRules`], after printing the mistakes that no flag overrides.
    pub(super) fn collect(
        args: &DeployArgs,
        configs: Vec<RuleFile>,
        files: &mut BTreeMap<String, LocalFile>,
        review: &mut Review,
    ) -> Result<Self, Failure> {
        let mut applied = Vec::new();
        let mut excluded = Vec::new();
        let mut sources = Vec::new();
        let mut notices = Vec::new();
        for name in [REDIRECTS, HEADERS] {
            let path = args.folder.join(name);
            if let Some(file) = files.remove(name) {
                applied.push(RuleFile::read(name, path)?);
                sources.push(file);
            } else if path.is_file() {
                excluded.push(RuleFile::read(name, path)?);
            }
        }
        for config in configs {
            let found = sources.len();
            let is_config = |_: &String, file: &mut LocalFile| {
                file.path.file_name() == config.path.file_name()
                    && is_same_file(&file.path, &config.path)
            };
            sources.extend(files.extract_if(.., is_config).map(|(_, file)| file));
            let path = config.path.display();
            if sources.len() == found && !args.rules.iter().any(|it| is_same_file(it, &config.path))
            {
                notices.push(format!("{path} is excluded, so its rules do not apply"));
                excluded.push(config);
                continue;
            }
            let is_known = HOST_CONFIG_FILES.iter().any(|name| config.path.ends_with(name));
            if !is_known && config.convert().rules.is_empty() {
                let formats = HOST_CONFIG_FILES.join(", ");
                review.warn(&format!("{path} has no usable rules; --rules reads only {formats}"));
            }
            notices.push(format!("using the rules of {path}"));
            applied.push(config);
        }

        let names: BTreeSet<&str> = files.keys().map(String::as_str).collect();
        let merged = merge(&applied, args.spa, &names);
        let is_error =
            |it: &&Problem| matches!(it.severity, Severity::Invalid | Severity::RestrictsAccess);
        let errors = merged.problems.iter().filter(is_error);
        let mut errors: Vec<String> = errors.map(|it| describe(&applied, it)).collect();
        errors.extend(UnappliedFiles::new(args, files, review).check(&excluded, &applied)?);
        check_errors(errors)?;
        Ok(Self {
            applied,
            sources,
            merged: Rules::parse_for_site(&merged.redirects, &merged.headers),
            has_passwords: first_rule_line(&merged.headers).is_some(),
            may_warn: merged.problems.iter().any(|it| it.severity == Severity::Warning)
                || names.iter().any(|name| intended_rule_file(name).is_some()),
            notices,
        })
    }

    /// Returns a request that has only the rule files.
    pub(super) fn to_request(&self) -> CreateDeployRequest {
        let configs = self.applied.iter().filter(|file| file.is_config()).map(|file| {
            admin::RuleFile { name: file.name.clone(), content: file.content.clone().into() }
        });
        CreateDeployRequest {
            redirects: content(&self.applied, REDIRECTS).to_vec().into(),
            headers: content(&self.applied, HEADERS).to_vec().into(),
            configs: configs.collect(),
            ..CreateDeployRequest::default()
        }
    }

    /// Replaces the name of a rule file in one of the control plane's messages with its local path.
    pub(super) fn name_local_file(&self, message: &str) -> String {
        name_local_file(&self.applied, message)
    }
}

fn is_same_file(one: &Path, other: &Path) -> bool {
    one.canonicalize().is_ok_and(|one| other.canonicalize().is_ok_and(|other| one == other))
}

/// Prints the errors, and fails if there are any.
fn check_errors(mut errors: Vec<String>) -> Result<(), SiteError> {
    let mut seen = HashSet::new();
    errors.retain(|error| seen.insert(error.clone()));
    for error in errors.iter().take(MAX_PRINTED_ERRORS) {
        complain(error);
    }
    if errors.len() > MAX_PRINTED_ERRORS {
        complain(&format!("and {} more", errors.len() - MAX_PRINTED_ERRORS));
    }
    match errors.len() {
        0 => Ok(()),
        errors => Err(SiteError::InvalidRules { errors }),
    }
}
