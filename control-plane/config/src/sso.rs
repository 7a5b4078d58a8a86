//! The `[sso]` configuration section.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::PathBuf,
};

use serde::{Deserialize, Serialize};
use wcdn_daemon::config::Problems;
use wcdn_proto::{Scopes, Span};
use wcdn_walrus::BaseUrl;

const MIN_LIFETIME: Span = Span::secs(60);
const MAX_LIFETIME: Span = Span::secs(30 * 86_400);

/// Maximum length of a role's name, which is part of the name that the audit log shows.
const MAX_ROLE_NAME: usize = 40;

/// Sign-in with OpenID Connect, for people and CI jobs.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Sso {
    /// The URL of the provider at which people sign in. Empty if they cannot.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub issuer: String,
    /// The ID under which the control plane is registered with the provider.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub client_id: String,
    /// File with that client's secret.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub client_secret_file: Option<PathBuf>,
    /// The URL at which people open the dashboard.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub dashboard_url: Option<BaseUrl>,
    /// The OAuth scopes to request from the provider.
    pub request_scopes: Vec<String>,
    /// The claim that names a person in the audit log.
    pub name_claim: String,
    /// The claim that lists a person's groups.
    pub groups_claim: String,
    /// How long a person's session lasts.
    pub session_lifetime: Span,
    /// How long a CI job's session lasts.
    pub ci_session_lifetime: Span,
    /// Whether issuers may have private addresses, or use plain `http`.
    pub allow_private: bool,
    /// PEM file with further certificate authorities to trust for issuers.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ca_file: Option<PathBuf>,
    /// The roles that people can have.
    #[serde(rename = "role", skip_serializing_if = "Vec::is_empty")]
    pub roles: Vec<SsoRole>,
}

/// The permissions of the people whose claims match.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct SsoRole {
    /// Identifies the role in sessions and in the audit log.
    pub name: String,
    /// If not empty, a person must be in one of these groups.
    pub groups: Vec<String>,
    /// Claims that must all have exactly these values.
    pub claims: BTreeMap<String, String>,
    /// The API scopes that the role grants.
    pub scopes: Vec<String>,
    /// The tenants whose vaults the role can access.
    pub tenants: Vec<String>,
    /// Whether the role is unrestricted, instead of having `tenants`.
    pub all_tenants: bool,
    /// Whether a session may create API keys and trust rules that outlive it.
    pub long_lived_keys: bool,
}

impl Default for Sso {
    fn default() -> Self {
        Self {
            issuer: String::new(),
            client_id: String::new(),
            client_secret_file: None,
            dashboard_url: None,
            request_scopes: ["openid", "email", "profile"].map(str::to_owned).to_vec(),
            name_claim: "email".to_owned(),
            groups_claim: "groups".to_owned(),
            session_lifetime: Span::secs(8 * 3_600),
            ci_session_lifetime: Span::secs(3_600),
            allow_private: false,
            ca_file: None,
            roles: Vec::new(),
        }
    }
}

impl Sso {
    /// Returns why a URL cannot be an issuer, as the end of a sentence about it.
    pub fn issuer_problem(&self, issuer: &str) -> Option<&'static str> {
        let Ok(url) = url::Url::parse(issuer) else {
            return Some("is not a URL, such as https://accounts.google.com");
        };
        let is_plain =
            url.query().is_none() && url.fragment().is_none() && url.username().is_empty();
        match url.scheme() {
            _ if !is_plain || issuer.contains(char::is_whitespace) => {
                Some("must not have spaces, a user name, a query or a fragment")
            }
            _ if issuer.contains("/.well-known/") => Some("must end before /.well-known/"),
            "https" => None,
            "http" if self.allow_private => None,
            _ => Some("must use https, unless sso.allow_private is true"),
        }
    }

    pub(crate) fn check(&self, problems: &mut Problems) {
        for (key, lifetime) in [
            ("sso.session_lifetime", self.session_lifetime),
            ("sso.ci_session_lifetime", self.ci_session_lifetime),
        ] {
            if lifetime < MIN_LIFETIME || lifetime > MAX_LIFETIME {
                let range = format!("{MIN_LIFETIME} and {MAX_LIFETIME}");
                problems.push(key, format!("is {lifetime}; it must be between {range}"));
            }
        }
        if !self.issuer.is_empty() {
            self.check_provider(problems);
        } else if !self.roles.is_empty() || !self.client_id.is_empty() {
            problems.push("sso.issuer", "is required when sso.client_id or a role is set");
        }
        let mut names = BTreeSet::new();
        for role in &self.roles {
            if !names.insert(&role.name) {
                problems.push("sso.role", format!("lists {:?} twice", role.name));
            }
            for problem in role.problems() {
                problems.push("sso.role", format!("{:?} {problem}", role.name));
            }
        }
    }

    fn check_provider(&self, problems: &mut Problems) {
        if let Some(problem) = self.issuer_problem(&self.issuer) {
            problems.push("sso.issuer", format!("is {:?}, which {problem}", self.issuer));
        }
        for (key, is_missing) in [
            ("sso.client_id", self.client_id.is_empty()),
            ("sso.dashboard_url", self.dashboard_url.is_none()),
            ("sso.role", self.roles.is_empty()),
        ] {
            if is_missing {
                problems.push(key, "is required when sso.issuer is set");
            }
        }
        if let Some(url) = self.dashboard_url.as_ref().filter(|url| url.join("/").path() != "/") {
            problems.push("sso.dashboard_url", format!("is {url}; remove the path"));
        }
        if !self.request_scopes.iter().any(|scope| scope == "openid") {
            problems.push("sso.request_scopes", "must include \"openid\"");
        }
    }
}

impl SsoRole {
    fn problems(&self) -> Vec<String> {
        let is_name = (1..=MAX_ROLE_NAME).contains(&self.name.len())
            && self.name.bytes().all(|c| c.is_ascii_alphanumeric() || b"-_".contains(&c));
        let name_problem =
            format!("needs a name of 1 to {MAX_ROLE_NAME} letters, digits, \"-\" and \"_\"");
        let is_unusable = |text: &String| text.is_empty() || text.contains(char::is_control);
        let mut values = self.groups.iter().chain(&self.tenants).chain(self.claims.values());
        let checks = [
            (!is_name, name_problem.as_str()),
            // Some providers let everybody in the world sign in.
            (self.groups.is_empty() && self.claims.is_empty(), "needs `groups` or `claims`"),
            (self.scopes.is_empty(), "needs at least one scope"),
            (
                self.tenants.is_empty() != self.all_tenants,
                "needs either `tenants` or `all_tenants`",
            ),
            (values.any(is_unusable), "has an empty value, or one with a control character"),
        ];
        let failed = checks.into_iter().filter(|(is_wrong, _)| *is_wrong);
        let mut problems: Vec<String> = failed.map(|(_, problem)| problem.to_owned()).collect();
        if let Err(error) = self.scopes.join(" ").parse::<Scopes>() {
            problems.push(format!("has an invalid scope: {error}"));
        }
        problems
    }
}

#[cfg(test)]
mod tests {
    use crate::Config;

    const VALID: &str = "[sso]\nissuer = 'https://id.example.com'\nclient_id = 'wcdn'\n\
        dashboard_url = 'https://control.example.com'\n\
        [[sso.role]]\nname = 'web'\ngroups = ['web']\nscopes = ['files:write']\ntenants = ['acme']";

    fn problems(text: &str) -> String {
        let config: Config = toml::from_str(text).unwrap();
        config.check().err().map(|problems| problems.to_string()).unwrap_or_default()
    }

    #[test]
    fn a_mistake_that_would_widen_or_break_sign_in_is_reported() {
        assert_eq!(problems(VALID), "");
        for (valid, mistake, expected) in [
            ("groups = ['web']", "", "needs `groups` or `claims`"),
            ("groups = ['web']", "claims = { hd = '' }", "has an empty value"),
            ("tenants = ['acme']", "", "needs either `tenants` or `all_tenants`"),
            ("tenants = ['acme']", "tenants = ['']", "has an empty value"),
            ("name = 'web'", "name = 'web'\nall_tenants = true", "needs either"),
            ("name = 'web'", "", "needs a name"),
            ("files:write", "files:eat", "has an invalid scope"),
            ("https://id", "http://id", "must use https"),
            ("id.example.com", "id.example.com/.well-known/openid-configuration", "must end"),
            ("client_id = 'wcdn'", "", "sso.client_id is required"),
            ("control.example.com", "control.example.com/sign-in", "remove the path"),
            ("issuer = 'https://id.example.com'", "", "sso.issuer is required"),
        ] {
            let found = problems(&VALID.replace(valid, mistake));
            assert!(found.contains(expected), "{mistake:?}: {found}");
        }
    }
}
