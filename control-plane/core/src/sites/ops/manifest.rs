//! Validation of the manifest and rules of a new deploy.

use std::collections::HashSet;

use wcdn_proto::pb::admin::v1 as admin;
use wcdn_site::{HEADERS, REDIRECTS};
use wcdn_store::{
    files::model::FileName,
    sites::model::{MAX_DEPLOY_FILES, NewDeploy, NewDeployFile},
};

use crate::{
    ops::parse,
    refusal::{Refusal, Violation},
};

/// Maximum number of problems in one error.
const MAX_VIOLATIONS: usize = 20;

const INDEX_PAGE: &str = "index.html";

pub(super) fn parse(request: admin::CreateDeployRequest) -> Result<NewDeploy, Refusal> {
    let count = request.files.len();
    if count == 0 {
        return Err(Refusal::invalid(
            "files",
            "is empty; deploy the folder that contains index.html",
        ));
    }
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
    if !request.files.iter().any(|file| file.path == INDEX_PAGE) {
        let problem =
            "has no index.html at its root; deploy the build output, such as dist or public";
        report("files".to_owned(), problem.to_owned());
    }
    let rule_files =
        [("redirects", REDIRECTS, &request.redirects), ("headers", HEADERS, &request.headers)];
    for (field, name, text) in rule_files {
        for ignored in wcdn_site::ignored(name, text) {
            let line = ignored.line.map_or_else(String::new, |line| format!(" in line {line}"));
            report(field.to_owned(), format!("has an error{line}: {}", ignored.reason));
        }
    }
    if !violations.is_empty() {
        violations.truncate(MAX_VIOLATIONS);
        return Err(Refusal::Invalid { violations });
    }
    // A commit message may have a body.
    let subject = request.message.trim().lines().next().unwrap_or_default();
    Ok(NewDeploy {
        files,
        redirects: request.redirects.to_vec(),
        headers: request.headers.to_vec(),
        message: parse::text("message", subject.to_owned())?,
        is_preview: request.preview,
    })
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
