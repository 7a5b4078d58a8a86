//! The file and the rule that a path selects in a deploy.

use std::collections::BTreeMap;

use http::StatusCode;
use wcdn_proto::VaultUrl;
use wcdn_site::{
    MatchedRule, REDIRECTS, RequestUrl, Rules, candidate_names,
    deploy::{Selection, may_be_kept, select_on_site},
    fingerprint::HashedNames,
    media_type::is_subresource,
    merge_slashes, remove_dot_segments,
};
use wcdn_store::sites::model::{Deploy, Site};

use super::{Explainer, file, near_miss, report::Report, shell::quote};
use crate::{purge::ops::urls::address, refusal::Refusal};

/// The name in the site's vault for each path of a deploy.
type DeployFiles = BTreeMap<String, String>;

impl Explainer<'_> {
    pub(super) async fn explain_page(
        &self,
        report: &mut Report,
        site: &Site,
        deploy: &Deploy,
        is_deploy_host: bool,
    ) -> Result<(), Refusal> {
        let store = self.store;
        let requested = report.url.clone();
        let Ok(path) = address::decoded_path(&requested) else { return Ok(()) };
        let path = merge_slashes(remove_dot_segments(path.into())).into_owned();
        let url = RequestUrl {
            path: &path,
            raw_path: requested.path(),
            host: address::host(&requested),
            is_https: requested.scheme() == "https",
        };
        let (redirects, headers) = store.in_time(store.deploy_rules(deploy)).await?;
        let rules = Rules::parse_for_site(&redirects, &headers);
        let rule = rules.matching_rule(url, requested.query());
        if report.redirect_target().is_some() {
            let is_forced = record_redirect(report, rule, &redirects);
            for name in candidate_names(&path) {
                if is_forced && store.in_time(store.deploy_has_path(&deploy.id, &name)).await? {
                    report.shadowed_file = Some(name);
                    break;
                }
            }
            return Ok(());
        }
        if report.routed.code == "PASSWORD_REQUIRED" {
            explain_password(report, site, is_deploy_host, rules.credentials(url).is_some());
        }
        let read = store.in_time(store.list_deploy_files(deploy, b"", deploy.files));
        let listed = store.in_turn(self.caller.owner_key(), read).await?;
        let files: DeployFiles = listed.into_iter().map(|it| (it.path, it.file_name)).collect();
        let has_own_file = has_file(&files, &path);
        let rule = rule.filter(|rule| rule.is_forced || !has_own_file);
        let hashed = HashedNames::new(files.keys().map(String::as_str));
        let query = requested.query();
        let selected = match select_on_site(&rules, &hashed, url, query, |name| files.get(name)) {
            Selection::File { file, name, status, .. } if status.is_success() => {
                name.zip(Some(file))
            }
            _ => None,
        };
        let found = match &selected {
            Some((_, name)) => self.find_file(&site.vault, name).await?,
            None => None,
        };
        let is_selected = found.as_ref().is_some_and(|it| it.id.as_str() == report.routed.file);
        let may_be_kept = may_be_kept(&rules, url, query, |name| files.get(name));
        if report.is_served() && may_be_kept && !is_selected {
            report.note(
                "This deploy lacks the file. A recent deploy supplies it for a limited time, \
                 because its name has a content hash. To remove it now, purge its URL.",
            );
            return Ok(());
        }
        let skips_rule = may_be_kept
            && selected.is_none()
            && rule
                .as_ref()
                .is_some_and(|it| it.status.is_success() && has_file(&files, &it.target));
        if skips_rule {
            report.note("The name has a content hash, so a catch-all rule serves no page for it.");
        }
        let rule = rule.filter(|_| !skips_rule);
        if let Some(rule) = &rule {
            let similar = similar_paths(&files, &rule.target).into_iter().next();
            explain_rewrite(report, rule, &redirects, has_file(&files, &rule.target), similar);
        }
        let Some((selected_path, _)) = selected else {
            // A rule such as `/* /404.html 404` only replaces the error page.
            if !has_own_file && rule.is_none_or(|rule| rule.status == StatusCode::NOT_FOUND) {
                Box::pin(self.explain_missing_page(report, site, &files, &path)).await?;
            }
            return Ok(());
        };
        if let Some(found) = &found {
            file::explain_state(report, found, &found.current);
        } else {
            report.cause("FILE_NOT_FOUND", "The deploy's file was deleted from the site's vault.");
            report.suggest_deploy("To store the file again,", "");
        }
        if !has_own_file && is_subresource(&path) && selected_path.ends_with(".html") {
            report.note("Viewers get a page instead of the asset.");
            Box::pin(self.explain_missing_page(report, site, &files, &path)).await?;
        }
        report.response.file = selected_path;
        Ok(())
    }

    async fn explain_missing_page(
        &self,
        report: &mut Report,
        site: &Site,
        files: &DeployFiles,
        path: &str,
    ) -> Result<(), Refusal> {
        let store = self.store;
        for name in candidate_names(path) {
            if let Some(id) =
                store.in_time(store.last_deploy_with_path(&site.vault.id, &name)).await?
                && let Some(other) = store.in_time(store.deploy(site, &id)).await?
            {
                let text = format!("This deploy has no file {name:?}, but deploy {id} has it.");
                report.cause("FILE_IN_OTHER_DEPLOY", text);
                if report.response.deploy == site.live {
                    suggest_switch(report, &other);
                }
                report.note("Return the file to the site's source folder, or the next deploy will lack it too.");
                report.suggest_command(
                    "To get a copy of the file, download that deploy",
                    format!("wcdn sites download {} --deploy {id} --to deploy-{id}", site.name),
                );
                let step = "To keep this deploy's changes, copy the file into DIR and";
                report.suggest_deploy(step, "");
                return Ok(());
            }
        }
        let text = format!("The deploy has none of the files {:?}.", candidate_names(path));
        report.cause("PAGE_NOT_FOUND", text);
        for similar in similar_paths(files, path) {
            let url = report.with_path(similar);
            report.suggest_url(near_miss::describe(path, similar), url);
        }
        let has_extension = path.rsplit('/').next().is_some_and(|name| name.contains('.'));
        if !has_extension && files.contains_key("index.html") {
            report.note(describe_spa_evidence(files));
            let step = "If this is a route of a single-page app, it needs a fallback to index.html. To add one,";
            report.suggest_deploy(step, " --spa");
        }
        report.suggest_deploy("If the file should exist, add it and", "");
        Ok(())
    }
}

/// Describes whether a deploy that has an `index.html` resembles a single-page app.
fn describe_spa_evidence(files: &DeployFiles) -> String {
    let pages = files.keys().filter(|name| name.ends_with(".html") && *name != "404.html").count();
    if pages > 1 {
        return format!("The deploy has {pages} pages, so it may not be a single-page app.");
    }
    let exception = if files.contains_key("404.html") { " besides 404.html" } else { "" };
    format!(
        "index.html is the deploy's only page{exception}, and the path has no extension. This suggests a single-page app."
    )
}

fn has_file(files: &DeployFiles, path: &str) -> bool {
    candidate_names(path).iter().any(|name| files.contains_key(name))
}

/// Returns the paths of files, with or without `.html`, that resemble `path`.
fn similar_paths<'a>(files: &'a DeployFiles, path: &str) -> Vec<&'a str> {
    let mut paths = Vec::new();
    for name in files.keys() {
        let folder = name.strip_suffix("index.html").filter(|it| it.ends_with('/'));
        let clean = folder.or(name.strip_suffix(".html")).filter(|_| !path.ends_with(".html"));
        paths.push(clean.unwrap_or(name));
    }
    near_miss::closest(path, paths, |path| path)
}

/// Suggests making a deploy live. A protected deploy is never suggested, because that could publish it.
pub(super) fn suggest_switch(report: &mut Report, deploy: &Deploy) {
    let Deploy { id, is_preview, is_protected, .. } = deploy;
    if !is_protected {
        let kind = if *is_preview { "preview" } else { "deploy" };
        let command = format!("wcdn promote {id} --site {}", report.response.site);
        let effect = match report.response.deploy.is_empty() {
            true => "",
            false => ". This replaces the whole live deploy, not only this file",
        };
        report.suggest_command(format!("Make {kind} {id} live{effect}"), command);
    }
}

/// Records the rule that causes the edge's redirect. A trailing slash or a site's settings can cause one too.
/// Returns whether a forced rule causes it.
pub(super) fn record_redirect(
    report: &mut Report,
    rule: Option<MatchedRule>,
    redirects: &[u8],
) -> bool {
    if let Some(rule) = rule
        && u32::from(rule.status.as_u16()) == report.routed.status
        && report.routed.location.ends_with(&rule.target)
    {
        record_rule(report, &rule, redirects);
        return rule.is_forced;
    }
    false
}

/// Explains a rule that applies to a request which the edge does not redirect.
pub(super) fn explain_rewrite(
    report: &mut Report,
    rule: &MatchedRule,
    redirects: &[u8],
    has_target: bool,
    similar_target: Option<&str>,
) {
    record_rule(report, rule, redirects);
    let MatchedRule { line, target, status, is_forced } = rule;
    if status.is_redirection() || (*status == StatusCode::NOT_FOUND && !is_forced) {
        return;
    }
    if !status.is_success() {
        match report.routed.code.as_str() {
            "UNSUPPORTED_RULE" => report.cause_from_edge("RULE_STATUS"),
            _ => report
                .cause("RULE_STATUS", format!("A rule returns status {status} for this path.")),
        }
        suggest_rule_change(report, &format!("Remove line {line} of {REDIRECTS}"));
    } else if !has_target {
        let text = format!("A rule rewrites the path to {target:?}, which does not exist.");
        report.cause("RULE_TARGET_MISSING", text);
        let new = similar_target.map_or("an existing file".to_owned(), |path| format!("/{path}"));
        let step = format!("Change the target on line {line} of {REDIRECTS} to {new}");
        suggest_rule_change(report, &step);
    }
}

/// Explains a redirect loop. `hops` has the redirects of one round.
pub(super) fn explain_loop(report: &mut Report, hops: &[Report]) {
    report.cause("REDIRECT_LOOP", "The redirects form a loop, and never reach a file.");
    for hop in hops.iter().filter(|hop| !hop.response.rule.is_empty()) {
        let rule = &hop.response.rule;
        let site = &hop.response.site;
        let note = match site.is_empty() || *site == report.response.site {
            true => format!("In the loop: {rule}"),
            false => format!("In the loop, on site {site}: {rule}"),
        };
        if !report.response.notes.contains(&note) {
            report.note(note);
        }
    }
    let shadowing = hops.iter().find_map(|hop| Some((hop, hop.shadowed_file.as_ref()?)));
    let Some((hop, file)) = shadowing else {
        suggest_rule_change(report, &format!("Remove one of the loop's rules from {REDIRECTS}"));
        return;
    };
    let rule = &hop.response.rule;
    let line = rule.split_once(':').map_or(rule.as_str(), |(line, _)| line);
    report.note(format!(
"The rule in {line} hides the file {file:?}. A `!` after the status applies a rule even if the path has a file."
));
    // The rule can belong to another site or vault than the loop's first URL.
    let mut owner = Report::new(hop.url.clone());
    owner.response.site.clone_from(&hop.response.site);
    owner.response.vault.clone_from(&hop.response.vault);
    suggest_rule_change(&mut owner, &format!("Remove {line}, or its `!`"));
    report.response.fixes.append(&mut owner.response.fixes);
}

/// Records a rule, with its text if the caller has the file.
fn record_rule(report: &mut Report, rule: &MatchedRule, redirects: &[u8]) {
    let text = rule.text(redirects).map(|text| format!(": {text}")).unwrap_or_default();
    report.response.rule = format!("{REDIRECTS} line {}{text}", rule.line);
}

fn suggest_rule_change(report: &mut Report, step: &str) {
    if !report.response.site.is_empty() {
        report.suggest_deploy(&format!("{step}, then"), "");
    } else if !report.response.vault.is_empty() {
        let vault = quote(&report.response.vault);
        let command = format!("wcdn upload {REDIRECTS} --vault={vault} --wait");
        report.suggest_command(format!("{step}, then upload that file"), command);
    }
}

fn explain_password(report: &mut Report, site: &Site, is_deploy_host: bool, has_rule: bool) {
    let has_password = !site.password_hash.is_empty() && (is_deploy_host || !site.previews_only);
    let url = quote(&VaultUrl::redact(report.url.as_str()));
    if has_rule || !has_password {
        report.cause("BASIC_AUTH_RULE", "A Basic-Auth rule in _headers protects this path.");
        let command = format!("curl --globoff --user USER {url}");
        report.suggest_command("Sign in as one of the rule's users, USER", command);
        report.suggest_deploy("Only if the path should be public, remove the rule and", "");
        return;
    }
    let subject = if site.previews_only { "previews of the site" } else { "the site" };
    report.cause("SITE_PASSWORD", format!("A password protects {subject}."));
    let command = format!("curl --globoff --user viewer {url}");
    report.suggest_command("Sign in with any user name and the site's password", command);
    if !is_deploy_host {
        let command = format!("wcdn sites unprotect {} --wait", site.name);
        report.suggest_command("Only if the site should be public, remove the password", command);
    }
}
