//! `wcdn team trust`: the rules under which CI jobs get a session.

use serde_json::json;
use wcdn_json::team::TrustRule;
use wcdn_proto::pb::admin::v1::{
    self as admin, CreateTrustRuleRequest, DeleteTrustRuleRequest, KeySettings,
    ListTrustRulesRequest, TrustedClaim,
};

use super::workflow::{self, Job};
use crate::{
    args::team::{GITHUB_ISSUER, NewTrustRuleArgs},
    client::{Admin, Client},
    commands::{
        keys::describe_access,
        login::split_login_url,
        pages::{PAGE_SIZE, fetch_pages},
        sites::fetch_site,
    },
    failure::Failure,
    output::{Output, complain, print_warning},
    table::Table,
    text::Moment,
};

const LIST_LABEL: &str = "the list of trust rules";
const RULE_LABEL: &str = "the trust rule";

/// Ends the name of the rule for previews that accompanies a rule for the live branch.
const PREVIEW_SUFFIX: &str = "-preview";

/// The rules that one command creates, and the workflow's job for each. A rule that a workflow cannot use has none.
type Plan = Vec<(CreateTrustRuleRequest, Option<Job>)>;

async fn fetch_all(client: &mut Client) -> Result<Vec<admin::TrustRule>, Failure> {
    fetch_pages(client, LIST_LABEL, async |client, page_token| {
        let request = ListTrustRulesRequest { page_size: PAGE_SIZE, page_token };
        let rpc = async |admin: &mut Admin, request| admin.team.list_trust_rules(request).await;
        let page = client.call(LIST_LABEL, request, rpc).await?;
        Ok((page.rules, page.next_page_token))
    })
    .await
}

pub(super) async fn list(client: &mut Client, output: &Output) -> Result<(), Failure> {
    let rules: Vec<TrustRule> = fetch_all(client).await?.into_iter().map(TrustRule::from).collect();
    if output.is_json() {
        return Ok(output.document(&json!({ "rules": rules }))?);
    }
    let mut table = Table::new(["NAME", "ISSUER", "AUDIENCE", "ACCESS", "SCOPES", "CLAIMS"]);
    table.set_secondary(&["ISSUER"]);
    for rule in &rules {
        table.row([
            (&rule.name).into(),
            (&rule.issuer).into(),
            (&rule.audience).into(),
            describe_access(&rule.key).into(),
            rule.key.scopes.join(" ").into(),
            describe_claims(rule).into(),
        ]);
    }
    Ok(output.uncut_table(&table)?)
}

pub(super) async fn create(
    client: &mut Client,
    output: &Output,
    mut args: NewTrustRuleArgs,
) -> Result<(), Failure> {
    for site in &args.sites {
        args.vaults.push(fetch_site(client, site).await?.vault_id);
    }
    // A job's login requests a token for its URL in this form.
    let audience = split_login_url(args.audience.as_deref().unwrap_or(client.address())).0;
    let (requests, jobs): (Vec<_>, Vec<_>) = plan(&args, &audience).into_iter().unzip();
    let rules = create_all(client, requests).await?;
    let rules: Vec<TrustRule> = rules.into_iter().map(TrustRule::from).collect();
    let jobs: Option<Vec<Job>> = jobs.into_iter().collect();
    let site = args.sites.first().map_or("SITE", String::as_str);
    let workflow = jobs.map(|jobs| workflow::render(&audience, site, &jobs));
    if output.is_json() {
        return Ok(output.document(&json!({ "rules": rules, "workflow": workflow }))?);
    }
    // Standard output has only the workflow, so that it can be redirected to a file.
    for rule in rules.iter().filter(|_| !output.is_quiet()) {
        let scopes = rule.key.scopes.join(" ");
        let claims = describe_claims(rule);
        complain(&format!("created trust rule {:?}: {scopes} for tokens with {claims}", rule.name));
    }
    match workflow {
        Some(workflow) => output.write(&workflow)?,
        None => output.remark(&format!(
            "in the job, request a token for the audience {audience}, and run: wcdn login {audience} --trust-rule {}",
            args.name
        ))?,
    }
    Ok(())
}

pub(super) async fn delete(
    client: &mut Client,
    output: &Output,
    rule: String,
) -> Result<(), Failure> {
    request_deletion(client, rule.clone()).await?;
    let companion = format!("{rule}{PREVIEW_SUFFIX}");
    if fetch_all(client).await.is_ok_and(|rules| rules.iter().any(|it| it.name == companion)) {
        complain(&format!("note: the trust rule {companion:?} still lets jobs log in"));
    }
    if output.is_json() {
        return Ok(output.document(&json!({ "deleted": rule }))?);
    }
    Ok(output.remark(&format!("deleted trust rule {rule:?}"))?)
}

fn plan(args: &NewTrustRuleArgs, audience: &str) -> Plan {
    let has = |claim: &str| args.claims.iter().any(|(name, _)| name == claim);
    let is_github = args.issuer == GITHUB_ISSUER || has("repository_id");
    let ref_claim = if is_github { "ref" } else { "ref_path" };
    let rule = |name: String, scopes: Vec<String>, git_ref: Option<&str>| {
        let claims = args.claims.iter().cloned();
        let claims = claims.chain(git_ref.map(|value| (ref_claim.to_owned(), value.to_owned())));
        CreateTrustRuleRequest {
            name,
            issuer: args.issuer.clone(),
            audience: audience.to_owned(),
            claims: claims.map(|(name, value)| TrustedClaim { name, value }).collect(),
            settings: Some(KeySettings {
                scopes,
                vaults: args.vaults.clone(),
                owners: args.tenants.clone(),
                expires_at_ms: args.expires.map_or(0, Moment::unix_ms),
                ..KeySettings::default()
            }),
            all_tenants: args.all_tenants,
            any_branch: args.any_branch,
        }
    };
    let previews = |name: String| {
        let job = is_github.then(|| Job::Preview { rule: name.clone() });
        (rule(name, vec!["sites:preview".to_owned()], None), job)
    };
    if args.previews_only {
        return vec![previews(args.name.clone())];
    }
    let defaults_to_main = is_github && !has("ref") && !args.any_branch;
    let branch = args.branch.as_deref().or(defaults_to_main.then_some("main"));
    let git_ref = branch.map(|branch| format!("refs/heads/{branch}"));
    if !args.scopes.is_empty() {
        return vec![(rule(args.name.clone(), args.scopes.clone(), git_ref.as_deref()), None)];
    }
    let live = rule(args.name.clone(), vec!["sites:deploy".to_owned()], git_ref.as_deref());
    // The printed workflow names no environment.
    match git_ref.filter(|_| defaults_to_main && !has("environment")) {
        Some(git_ref) => vec![
            (live, Some(Job::Live { rule: args.name.clone(), git_ref })),
            previews(format!("{}{PREVIEW_SUFFIX}", args.name)),
        ],
        None => vec![(live, None)],
    }
}

/// Creates all of the rules or none, so that a failed command can be repeated.
async fn create_all(
    client: &mut Client,
    requests: Vec<CreateTrustRuleRequest>,
) -> Result<Vec<admin::TrustRule>, Failure> {
    let mut rules: Vec<admin::TrustRule> = Vec::new();
    for request in requests {
        let rpc = async |admin: &mut Admin, request| admin.team.create_trust_rule(request).await;
        match client.call(RULE_LABEL, request, rpc).await {
            Ok(response) => {
                rules.push(client.present(RULE_LABEL, response.rule, "no rule")?);
            }
            Err(failure) => {
                for rule in rules {
                    if request_deletion(client, rule.name.clone()).await.is_err() {
                        print_warning(&format!("the trust rule {:?} was created", rule.name));
                    }
                }
                return Err(failure);
            }
        }
    }
    Ok(rules)
}

async fn request_deletion(client: &mut Client, rule: String) -> Result<(), Failure> {
    let rpc = async |admin: &mut Admin, request| admin.team.delete_trust_rule(request).await;
    client.call(RULE_LABEL, DeleteTrustRuleRequest { rule }, rpc).await.map(drop)
}

fn describe_claims(rule: &TrustRule) -> String {
    Vec::from_iter(rule.claims.iter().map(|(name, value)| format!("{name}={value}"))).join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::args::{
        Args, Command,
        team::{TeamCommand, TrustCommand},
    };

    #[test]
    fn only_one_branch_gets_more_than_previews() {
        let github = "--claim repository_id=1";
        let gitlab = "--issuer https://gitlab.test --claim project_id=1";
        for (issuer, options, expected) in [
            (github, "", "a sites:deploy refs/heads/main, a-preview sites:preview -"),
            (github, "--branch prod", "a sites:deploy refs/heads/prod, a-preview sites:preview -"),
            (github, "--previews-only", "a sites:preview -"),
            (github, "--scope cache:purge", "a cache:purge refs/heads/main"),
            (github, "--claim ref=refs/tags/v1", "a sites:deploy refs/tags/v1"),
            (github, "--claim environment=live", "a sites:deploy refs/heads/main"),
            (github, "--claim environment=live --any-branch", "a sites:deploy -"),
            (gitlab, "--branch main", "a sites:deploy refs/heads/main"),
        ] {
            let line = format!("wcdn team trust create a --site a {issuer} {options}");
            let args = Args::read(line.split_whitespace().map(Into::into)).unwrap();
            let Command::Team(team) = args.command else { panic!("{line}") };
            let TeamCommand::Trust { command: Some(TrustCommand::Create(args)) } = *team else {
                panic!("{line}")
            };
            let rules = plan(&args, "https://cp.test").into_iter().map(|(rule, _)| {
                let git_ref = rule.claims.iter().find(|claim| claim.name.starts_with("ref"));
                let git_ref = git_ref.map_or("-", |claim| &claim.value);
                format!("{} {} {git_ref}", rule.name, rule.settings.unwrap().scopes.join(" "))
            });
            assert_eq!(Vec::from_iter(rules).join(", "), expected, "{line}");
        }
    }
}
