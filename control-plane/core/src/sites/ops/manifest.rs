//! Validation of the manifest and rules of a new deploy.

use std::collections::{BTreeSet, HashSet};

use wcdn_config::Uploads;
use wcdn_crypto::content::ciphertext_len;
use wcdn_proto::pb::admin::v1 as admin;
use wcdn_site::{
    HEADERS, Ignored, REDIRECTS, Rules, Severity, checks, immutable::GeneratedRules, passwords,
};
use wcdn_store::{
    files::model::FileName,
    sites::model::{MAX_DEPLOY_FILES, MAX_DEPLOY_PARTS, NewDeploy, NewDeployFile},
};

use crate::{
    ops::parse,
    refusal::{Refusal, Violation},
};

/// Maximum number of problems in one error.
const MAX_VIOLATIONS: usize = 20;

/// Maximum number of warnings in a response, and of allowed paths in a request.
const MAX_WARNINGS: usize = 100;
const MAX_ALLOWED_PATHS: usize = 1_000;

/// Returns the deploy of a site with these hosts, and its warnings. Its passwords are not hashed yet.
pub(super) fn parse(
    request: admin::CreateDeployRequest,
    hosts: &[String],
) -> Result<(NewDeploy, Vec<String>), Refusal> {
    if request.allow.len() > MAX_ALLOWED_PATHS {
        return Err(Refusal::invalid(
            "allow",
            format!("has more than {MAX_ALLOWED_PATHS} entries"),
        ));
    }
    if !request.branch.is_empty() && !request.preview {
        return Err(Refusal::invalid("branch", "applies only to previews; also set `preview`"));
    }
    let count = request.files.len();
    if count > MAX_DEPLOY_FILES {
        let problem = format!("has {count} entries; the maximum is {MAX_DEPLOY_FILES}");
        return Err(Refusal::invalid("files", problem));
    }
    let (mut files, mut paths, mut violations) = (Vec::new(), HashSet::new(), Vec::new());
    let mut report = |field: String, problem| violations.push(Violation { field, problem });
    for (index, file) in request.files.iter().enumerate() {
        match parse_file(file, &mut paths) {
            Ok(file) => files.push(file),
            Err((field, problem)) => report(format!("files[{index}].{field}"), problem),
        }
    }
    let names: HashSet<&str> = paths.iter().map(FileName::as_str).collect();
    let has_file = |name: &str| names.contains(name);
    if !checks::has_home_page(&Rules::parse_for_site(&request.redirects, b""), has_file) {
        let problem = match count {
            0 => "is empty; deploy the folder that contains index.html",
            _ => {
                "has no index.html at its root, and no rule covers /; deploy the build output, such as dist or public"
            }
        };
        report("files".to_owned(), problem.to_owned());
    }
    let bundles = names.iter().filter_map(|name| {
        checks::server_bundle(name).filter(|_| !checks::is_allowed(name, &request.allow))
    });
    for bundle in bundles.collect::<BTreeSet<_>>() {
        report(
            "files".to_owned(),
            format!(
                "has server code in {bundle:?}, which would become public; omit it, or list it in `allow`"
            ),
        );
    }
    let configs = checks::HOST_CONFIG_FILES.into_iter().filter(|name| has_file(name));
    let mut warnings: Vec<_> = configs
        .map(|name| format!("{name} is published as a file; to apply its rules, use `wcdn deploy`"))
        .collect();
    let rule_files =
        [("redirects", REDIRECTS, &request.redirects), ("headers", HEADERS, &request.headers)];
    for (field, name, text) in rule_files {
        let ineffective = checks::ineffective_rules(name, text, hosts, has_file);
        for Ignored { line, reason } in
            checks::ignored_rules(name, text).into_iter().chain(ineffective)
        {
            match (reason.severity(), line) {
                (Severity::Unsupported, Some(line)) => {
                    warnings.push(format!("{name} line {line}: {reason}"))
                }
                (_, Some(line)) => {
                    report(field.to_owned(), format!("has an error in line {line}: {reason}"))
                }
                (_, None) => report(field.to_owned(), format!("has an error: {reason}")),
            }
        }
    }
    if warnings.len() > MAX_WARNINGS {
        let omitted = warnings.split_off(MAX_WARNINGS).len();
        warnings.push(format!("and {omitted} more"));
    }
    if !violations.is_empty() {
        violations.truncate(MAX_VIOLATIONS);
        return Err(Refusal::Invalid { violations });
    }
    // A commit message may have a body.
    let subject = request.message.trim().lines().next().unwrap_or_default();
    // Rules that were generated for another deploy may cover a name that this one reuses.
    let (own_headers, _) = GeneratedRules::split(&request.headers);
    let deploy = NewDeploy {
        files,
        redirects: request.redirects.to_vec(),
        headers: own_headers.to_vec(),
        has_passwords: passwords::first_rule_line(&request.headers).is_some(),
        message: parse::text("message", subject.to_owned())?,
        is_preview: request.preview,
        branch: parse::text("branch", request.branch.trim().to_owned())?,
    };
    Ok((deploy, warnings))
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

/// Parses one entry, and adds its path to `paths`. An error names the field and its problem.
fn parse_file(
    file: &admin::DeployFile,
    paths: &mut HashSet<FileName>,
) -> Result<NewDeployFile, (&'static str, String)> {
    let invalid_path = |cause: &str| {
        let quoted: String = file.path.chars().take(100).collect();
        ("path", format!("is {quoted:?}; {cause}"))
    };
    let path = FileName::parse(&file.path).map_err(|error| invalid_path(&error.to_string()))?;
    if [REDIRECTS, HEADERS].contains(&path.as_str()) {
        return Err(invalid_path("send rule files in the redirects and headers fields"));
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
