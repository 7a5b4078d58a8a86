//! Matching of a token's claims with roles and trust rules.

use std::collections::BTreeMap;

use serde::Deserialize;
use serde_json::Value;
use wcdn_config::{Sso, SsoRole};
use wcdn_store::keys::model::is_legible;

use crate::refusal::Refusal;

/// The events of GitHub Actions that only people with write access to the repository can cause. Others, such as
/// `pull_request_target` and `workflow_run`, can run for a fork's pull request under the default branch's `ref`.
const TRUSTED_GITHUB_EVENTS: [&str; 5] =
    ["push", "release", "repository_dispatch", "schedule", "workflow_dispatch"];

/// The sources of GitLab pipelines that can run a fork's code in the parent project.
const UNTRUSTED_GITLAB_SOURCES: [&str; 2] = ["external_pull_request_event", "merge_request_event"];

/// The claims that the audit log records about a CI job.
const JOB_CLAIMS: [&str; 9] = [
    "sub",
    "repository",
    "ref",
    "sha",
    "run_id",
    "actor",
    "project_path",
    "pipeline_id",
    "user_login",
];

/// Maximum length of a claim's value in a message or an audit entry.
const MAX_SHOWN_CHARS: usize = 200;

/// The claims of a verified token.
#[derive(Debug, Clone, Deserialize)]
#[serde(transparent)]
pub(super) struct Claims(Value);

impl Claims {
    /// Finds a claim by its name, or by a JSON pointer.
    pub(super) fn get(&self, name: &str) -> Option<&Value> {
        self.0.get(name).or_else(|| self.0.pointer(name))
    }

    /// Returns a claim that is text, a number or a boolean, as text. Providers differ in which they use for an ID.
    pub(super) fn text(&self, name: &str) -> Option<String> {
        match self.get(name)? {
            Value::String(text) => Some(text.clone()),
            value @ (Value::Number(_) | Value::Bool(_)) => Some(value.to_string()),
            _ => None,
        }
    }

    /// Adds the claims of `other` that these lack.
    pub(super) fn fill_from(&mut self, other: Self) {
        let (Value::Object(own), Value::Object(other)) = (&mut self.0, other.0) else { return };
        for (name, value) in other {
            own.entry(name).or_insert(value);
        }
    }

    /// Returns the first of the usual names that can be shown safely.
    pub(super) fn person_name(&self, config: &Sso) -> Option<String> {
        let candidates = [config.name_claim.as_str(), "preferred_username", "name", "sub"];
        candidates.into_iter().filter_map(|claim| self.text(claim)).find(|name| is_legible(name))
    }

    /// Returns the roles that a person with these claims may choose from. Roles are never merged, because the scopes of one would
    /// then apply to the tenants of another.
    pub(super) fn roles<'a>(&self, config: &'a Sso) -> Vec<&'a SsoRole> {
        let groups: Vec<&str> = match self.get(&config.groups_claim) {
            Some(Value::Array(groups)) => groups.iter().filter_map(Value::as_str).collect(),
            Some(Value::String(group)) => vec![group],
            _ => Vec::new(),
        };
        // Some providers let people enter any address.
        let is_email_verified = self.text("email_verified").is_some_and(|it| it == "true");
        let matches = |role: &&SsoRole| {
            let is_member = role.groups.iter().any(|group| groups.contains(&group.as_str()));
            (is_member || role.groups.is_empty())
                && self.first_mismatch(&role.claims).is_none()
                && (is_email_verified || !role.claims.contains_key("email"))
        };
        config.roles.iter().filter(matches).collect()
    }

    /// Explains why no role matches.
    pub(super) fn no_role_problem(&self, config: &Sso) -> String {
        let claim = &config.groups_claim;
        let uses_groups = config.roles.iter().any(|role| !role.groups.is_empty());
        let is_overage =
            self.get("hasgroups").is_some() || self.get("/_claim_names/groups").is_some();
        match self.get(claim) {
            None if uses_groups && is_overage => "the provider omitted your groups because you \
                have too many; the operator can use app roles instead"
                .to_owned(),
            None if uses_groups => format!(
                "no role matches your account, and the provider sent no {claim:?} claim; \
                 ask the operator for access"
            ),
            _ => "no role matches your account; ask the operator for access".to_owned(),
        }
    }

    /// Checks a CI job's claims against those of a trust rule.
    pub(super) fn check_job(&self, required: &BTreeMap<String, String>) -> Result<(), Refusal> {
        if let Some(name) = self.first_mismatch(required) {
            let problem = match self.text(name) {
                Some(value) => format!(
                    "the token's {name} claim is {:?}, which the trust rule does not allow",
                    shorten(&value)
                ),
                None => format!("the token lacks the {name} claim, which the trust rule requires"),
            };
            return Err(Refusal::sign_in_rejected("claims", problem));
        }
        let github = self.text("event_name").filter(|it| !TRUSTED_GITHUB_EVENTS.contains(&&**it));
        let gitlab =
            self.text("pipeline_source").filter(|it| UNTRUSTED_GITLAB_SOURCES.contains(&&**it));
        for (claim, event) in [("event_name", github), ("pipeline_source", gitlab)] {
            if let Some(event) = event.filter(|_| !required.contains_key(claim)) {
                let problem = format!(
                    "the job was started by {:?}, which a fork's pull request can cause; \
                     run it on a push, or name the {claim} claim in the trust rule",
                    shorten(&event)
                );
                return Err(Refusal::sign_in_rejected("event", problem));
            }
        }
        Ok(())
    }

    /// Returns the claims that identify a CI job, as a JSON object.
    pub(super) fn describe_job(&self) -> Value {
        let found = |name: &str| Some((name.to_owned(), shorten(&self.text(name)?)));
        JOB_CLAIMS.into_iter().filter_map(found).collect()
    }

    fn first_mismatch<'a>(&self, required: &'a BTreeMap<String, String>) -> Option<&'a str> {
        let differs = |(name, value): &(&String, &String)| self.text(name).as_ref() != Some(value);
        required.iter().find(differs).map(|(name, _)| name.as_str())
    }
}

fn shorten(text: &str) -> String {
    text.chars().filter(|c| !c.is_control()).take(MAX_SHOWN_CHARS).collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn pairs(pairs: &[(&str, &str)]) -> BTreeMap<String, String> {
        pairs.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect()
    }

    #[test]
    fn a_role_needs_one_of_its_groups_and_all_of_its_claims() {
        let role = |name: &str, groups: &[&str], claims: &[(&str, &str)]| SsoRole {
            name: name.to_owned(),
            groups: groups.iter().map(|group| (*group).to_owned()).collect(),
            claims: pairs(claims),
            ..SsoRole::default()
        };
        let roles = vec![
            role("web", &["web", "ops"], &[]),
            role("staff", &[], &[("hd", "acme.test")]),
            role("both", &["ops"], &[("/org/id", "7")]),
            role("ann", &[], &[("email", "ann@acme.test")]),
        ];
        let config = Sso { roles, ..Sso::default() };
        for (claims, expected) in [
            (json!({}), ""),
            (json!({"groups": ["web-2", 1, "Web"]}), ""),
            (json!({"groups": "web", "hd": "acme.test"}), "web staff"),
            (json!({"groups": ["ops"], "hd": ["acme.test"], "org": {"id": 7}}), "web both"),
            (json!({"org": {"id": 7}}), ""),
            (json!({"email": "ann@acme.test"}), ""),
            (json!({"email": "ann@acme.test", "email_verified": true}), "ann"),
        ] {
            let found = Claims(claims.clone()).roles(&config);
            let names = Vec::from_iter(found.iter().map(|role| role.name.as_str()));
            assert_eq!(names.join(" "), expected, "{claims}");
        }
        let overage = Claims(json!({"_claim_names": {"groups": "src1"}}));
        assert!(overage.no_role_problem(&config).contains("too many"));
    }

    #[test]
    fn a_job_that_a_fork_can_start_needs_a_rule_that_names_its_event() {
        for (claim, event, is_trusted) in [
            ("event_name", "push", true),
            ("event_name", "pull_request", false),
            ("event_name", "pull_request_target", false),
            ("event_name", "workflow_run", false),
            ("event_name", "issue_comment", false),
            ("pipeline_source", "push", true),
            ("pipeline_source", "merge_request_event", false),
        ] {
            let claims = Claims(json!({"sub": "job", claim: event}));
            assert_eq!(claims.check_job(&pairs(&[("sub", "job")])).is_ok(), is_trusted, "{event}");
            claims.check_job(&pairs(&[("sub", "job"), (claim, event)])).unwrap();
        }
    }
}
