//! Validation and review of the manifest and rules of a new deploy, without I/O.

use std::collections::{BTreeMap, HashSet};

use wcdn_config::Uploads;
use wcdn_crypto::content::ciphertext_len;
use wcdn_proto::pb::admin::v1 as admin;
use wcdn_site::{
    HEADERS, REDIRECTS,
    merge::{MAX_CONFIGS, Problem, RuleSources},
    passwords,
    review::{
        Acceptance, Review, Risk, RiskKind,
        deploy::{LiveRules, PlannedDeploy, ReviewedDeploy},
        first_of_each_kind,
    },
};
use wcdn_store::{
    files::model::FileName,
    sites::model::{
        AcceptedRisk, DeployReview, MAX_DEPLOY_FILES, MAX_DEPLOY_PARTS, NewDeploy, NewDeployFile,
    },
};

use crate::{
    ops::{parse, review::with_time_limit},
    refusal::{Refusal, Violation},
};

/// Maximum number of problems in one error.
const MAX_VIOLATIONS: usize = 20;

/// Maximum number of accepted risks of one kind in an audit entry.
const MAX_AUDITED_RISKS: usize = 20;

const OWN_FIELDS: &str = "send rule files in the redirects and headers fields";

/// What the review needs to know about a deploy's site.
#[derive(Debug, Default)]
pub(super) struct Target {
    pub(super) hosts: Vec<String>,
    /// Whether the site's vault has server-side encryption.
    pub(super) is_encrypted: bool,
    /// ID of the live deploy; empty if there is none.
    pub(super) live: String,
    /// Its `_redirects` and `_headers`.
    pub(super) live_rules: (Vec<u8>, Vec<u8>),
    /// Whether the caller may read those.
    pub(super) can_read_live: bool,
    /// The risk of creating the site, if it does not exist.
    pub(super) name_risk: Option<Risk>,
}

/// A valid deploy and its review.
#[derive(Debug)]
pub(super) struct ParsedDeploy {
    /// Its passwords are not hashed yet.
    pub(super) deploy: NewDeploy,
    pub(super) review: Review,
    /// Further risks by path, which apply unless the live deploy has the same content at that path.
    pub(super) new_content_risks: BTreeMap<String, Risk>,
}

/// Validates and reviews a deploy. The time grows with the number of files, so call it on a blocking thread.
pub(super) fn parse(
    request: &admin::CreateDeployRequest,
    target: &Target,
    acceptance: &Acceptance,
) -> Result<ParsedDeploy, Refusal> {
    check_limits(request)?;
    let (mut files, mut violations) = parse_files(&request.files);
    let configs = request.configs.iter().map(|file| (file.name.as_str(), &file.content[..]));
    let configs: Vec<_> = configs.collect();
    let (live_redirects, live_headers) = &target.live_rules;
    let planned = PlannedDeploy {
        site: &request.site,
        hosts: &target.hosts,
        is_site_encrypted: target.is_encrypted,
        live: LiveRules {
            redirects: live_redirects,
            headers: live_headers,
            is_readable: target.can_read_live,
        },
        files: files.iter().map(|file| (file.path.as_str(), file.size)).collect(),
        rules: RuleSources {
            redirects: &request.redirects,
            headers: &request.headers,
            configs: &configs,
            spa: request.spa,
        },
    };
    let ReviewedDeploy {
        mut review,
        omitted,
        new_content_risks,
        errors,
        has_home_page,
        redirects,
        headers,
    } = with_time_limit(|has_time| planned.review(acceptance, has_time))?;
    violations.extend((!has_home_page).then(|| missing_home_page(request.files.is_empty())));
    violations.extend(errors.into_iter().map(rule_violation));
    if !violations.is_empty() {
        violations.truncate(MAX_VIOLATIONS);
        return Err(Refusal::Invalid { violations });
    }
    files.retain(|file| !omitted.contains(file.path.as_str()));
    if let Some(risk) = &target.name_risk {
        review.add(risk.clone(), acceptance);
    }
    // A commit message may have a body.
    let subject = request.message.trim().lines().next().unwrap_or_default();
    let deploy = NewDeploy {
        files,
        has_passwords: passwords::first_rule_line(&headers).is_some(),
        redirects,
        headers,
        message: parse::text("message", subject.to_owned())?,
        is_preview: request.preview,
        branch: parse::text("branch", request.branch.trim().to_owned())?,
        review: stored_review(&review, target, acceptance),
    };
    Ok(ParsedDeploy { deploy, review, new_content_risks })
}

/// Rejects a deploy whose split files have more parts than a manifest can list.
pub(super) fn check_parts(
    files: &[NewDeployFile],
    uploads: &Uploads,
    is_encrypted: bool,
) -> Result<(), Refusal> {
    let count_parts = |file: &NewDeployFile| {
        // The size comes from the request, and must not overflow.
        let size = file.size.min(u64::MAX / 2);
        let stored = if is_encrypted { ciphertext_len(size) } else { size };
        if uploads.splits(stored) { stored.div_ceil(uploads.part_bytes(stored)) } else { 0 }
    };
    let parts: u64 = files.iter().map(count_parts).sum();
    if parts > MAX_DEPLOY_PARTS as u64 {
        let problem = format!(
            "has large files that are split into {parts} parts; the maximum is \
             {MAX_DEPLOY_PARTS}, so move some of them to a vault"
        );
        return Err(Refusal::invalid("files", problem));
    }
    Ok(())
}

fn check_limits(request: &admin::CreateDeployRequest) -> Result<(), Refusal> {
    if !request.branch.is_empty() && !request.preview {
        return Err(Refusal::invalid("branch", "applies only to previews; also set `preview`"));
    }
    for (field, count, limit) in [
        ("files", request.files.len(), MAX_DEPLOY_FILES),
        ("configs", request.configs.len(), MAX_CONFIGS),
    ] {
        if count > limit {
            let problem = format!("has {count} entries; the maximum is {limit}");
            return Err(Refusal::invalid(field, problem));
        }
    }
    let mut names = HashSet::new();
    for (index, config) in request.configs.iter().enumerate() {
        let field = format!("configs[{index}].name");
        let name = parse::text(&field, config.name.clone())?;
        if [REDIRECTS, HEADERS].contains(&name.as_str()) {
            return Err(Refusal::invalid(field, format!("is {name:?}; {OWN_FIELDS}")));
        }
        if !names.insert(config.name.as_str()) {
            return Err(Refusal::invalid(field, format!("is {name:?}, which is listed twice")));
        }
    }
    Ok(())
}

fn stored_review(review: &Review, target: &Target, acceptance: &Acceptance) -> DeployReview {
    let accepted = first_of_each_kind(&review.accepted, MAX_AUDITED_RISKS).into_iter();
    let convert =
        |risk: Risk| AcceptedRisk { kind: risk.kind.as_str().to_owned(), subject: risk.subject };
    DeployReview {
        live: target.live.clone(),
        may_drop_passwords: acceptance.kinds.contains(&RiskKind::DroppedPasswords),
        accepted: accepted.map(convert).collect(),
    }
}

fn missing_home_page(has_no_files: bool) -> Violation {
    let problem = if has_no_files {
        "is empty; deploy the folder that contains index.html"
    } else {
        "has no index.html at its root, and no rule covers /; deploy the build output, such as \
         dist or public"
    };
    Violation { field: "files".to_owned(), problem: problem.to_owned() }
}

fn rule_violation(Problem { place, message, .. }: Problem) -> Violation {
    let field = match place.split([' ', ':']).next() {
        Some(REDIRECTS) => "redirects",
        Some(HEADERS) => "headers",
        _ => "configs",
    };
    Violation { field: field.to_owned(), problem: format!("has an error in {place}: {message}") }
}

/// Returns the valid entries, and a violation for each other one.
fn parse_files(entries: &[admin::DeployFile]) -> (Vec<NewDeployFile>, Vec<Violation>) {
    let mut files = Vec::with_capacity(entries.len());
    let mut paths = HashSet::with_capacity(entries.len());
    let mut violations = Vec::new();
    for (index, entry) in entries.iter().enumerate() {
        match parse_file(entry, &mut paths) {
            Ok(file) => files.push(file),
            Err((field, problem)) => {
                violations.push(Violation { field: format!("files[{index}].{field}"), problem });
            }
        }
    }
    (files, violations)
}

/// Parses one entry, and adds its path to `paths`. An error names the field and its problem.
fn parse_file(
    file: &admin::DeployFile,
    paths: &mut HashSet<FileName>,
) -> Result<NewDeployFile, (&'static str, String)> {
    let invalid_path = |cause: &str| {
        let quoted: String = file.path.chars().take(100).collect();
        ("path", format!("is {quoted:?}; {cause}"))
    };
    let path = parse::portable_path(&file.path).map_err(|problem| ("path", problem))?;
    if [REDIRECTS, HEADERS].contains(&path.as_str()) {
        return Err(invalid_path(OWN_FIELDS));
    }
    if !paths.insert(path.clone()) {
        return Err(invalid_path("the manifest lists this path twice"));
    }
    let digest = file.digest[..].try_into().map_err(|_| {
        ("digest", format!("has {} bytes; a BLAKE3 hash has 32", file.digest.len()))
    })?;
    Ok(NewDeployFile { path, digest, size: file.size })
}

#[cfg(test)]
mod tests {
    use wcdn_proto::ByteSize;

    use super::*;

    #[test]
    fn a_deploy_may_reach_the_limit_of_parts_but_not_exceed_it() {
        let uploads = Uploads { part_size: ByteSize::mib(1), ..Uploads::default() };
        let file = |n: usize| NewDeployFile {
            path: FileName::parse(&format!("{n}.mp4")).unwrap(),
            digest: [0; 32],
            size: 512 << 20,
        };
        let files: Vec<_> = (0..=MAX_DEPLOY_PARTS / 512).map(file).collect();
        assert!(check_parts(&files[1..], &uploads, false).is_ok());
        assert!(check_parts(&files[1..], &uploads, true).is_err());
        assert!(check_parts(&files, &uploads, false).is_err());
        assert!(check_parts(&files, &Uploads::default(), false).is_ok());
    }
}
