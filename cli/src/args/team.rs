//! Arguments of `wcdn team`.

use clap::{
    ArgGroup, Args as ClapArgs, Subcommand,
    builder::{NonEmptyStringValueParser, PossibleValuesParser},
};

use super::{help::examples, keys::scope};
use crate::text::{self, Moment};

/// The issuer of the tokens of GitHub Actions.
pub(crate) const GITHUB_ISSUER: &str = "https://token.actions.githubusercontent.com";

const REVOCABLE_KINDS: [&str; 14] = [
    "all",
    "alert_channel",
    "certificate",
    "child_key",
    "domain",
    "hook_secret",
    "key_secret",
    "member",
    "signed_urls",
    "signing_secret",
    "site_password",
    "trust_rule",
    "vault_keys",
    "webhook_secret",
];

const PEOPLE_HELP: &str = "\
JSON output:
  A person: {id, name, issuer, subject, roles, signedInAt, offboardedAt}
  list: {people: [PERSON]}";

const SESSIONS_HELP: &str = "\
JSON output:
  A session: {id, kind, keyName, personId, role, trustRule, address, createdAt, expiresAt}
  list: {sessions: [SESSION]}
  delete: {deleted}";

const TRUST_HELP: &str = "\
JSON output:
  A rule: {name, issuer, audience, claims, key}, where `key` has its permissions, as in `wcdn keys show`
  list: {rules: [RULE]}
  create: {rules: [RULE], workflow}
  delete: {deleted}";

const OFFBOARD_HELP: &str = "\
JSON output:
  One line for each command that revoked an item, and then {stops, remains, truncated, historyStartsAt}, as in \
  `wcdn keys delete --dry-run`. `remains` lists the access that is still valid.";

#[derive(Debug, Subcommand)]
pub(crate) enum TeamCommand {
    /// People who have signed in: list, restore
    #[command(after_long_help = examples(&["wcdn team people list"]) + PEOPLE_HELP)]
    People {
        #[command(subcommand)]
        command: Option<PeopleCommand>,
    },
    /// Sessions of people and CI jobs: list, delete
    #[command(after_long_help = examples(&["wcdn team sessions list"]) + SESSIONS_HELP)]
    Sessions {
        #[command(subcommand)]
        command: Option<SessionsCommand>,
    },
    /// Trust rules, with which CI jobs log in without a secret: list, create, delete
    #[command(after_long_help = examples(&["wcdn team trust list"]) + TRUST_HELP)]
    Trust {
        #[command(subcommand)]
        command: Option<TrustCommand>,
    },
    /// End the access of a person or an API key, and offer to revoke everything that outlives it
    ///
    /// A person's sessions end, and they cannot sign in again. Their keys, domains, signed URLs and the secrets that they
    /// have seen stay valid until you revoke them, because others may depend on them. On a terminal, the command asks about
    /// each one. A script revokes only the kinds that --revoke names. You can repeat the command to revoke more.
    #[command(after_long_help = examples(&[
        "wcdn team offboard ann@example.com --dry-run",
        "wcdn team offboard ann@example.com --reason 'left the team'",
        "wcdn team offboard --key old-ci --revoke child_key --revoke signing_secret",
    ]) + OFFBOARD_HELP)]
    Offboard(OffboardArgs),
}

#[derive(Debug, Subcommand)]
pub(crate) enum PeopleCommand {
    /// List the people who have signed in, with their roles
    #[command(after_long_help = examples(&["wcdn team people list"]))]
    List,
    /// Let an offboarded person sign in again
    #[command(after_long_help = examples(&["wcdn team people restore ann@example.com"]))]
    Restore {
        /// Name or ID of the person
        person: String,
    },
}

#[derive(Debug, Subcommand)]
pub(crate) enum SessionsCommand {
    /// List your valid sessions, or everyone's if you may manage API keys
    #[command(after_long_help = examples(&["wcdn team sessions list"]))]
    List,
    /// Revoke a session, and the CLI logins that it approved, on every control plane
    #[command(alias = "revoke")]
    #[command(after_long_help = examples(&["wcdn team sessions delete ses_01jd8m5x2q9v7k3w4r6t8y0z"]))]
    Delete {
        /// Session ID
        session: String,
    },
}

#[derive(Debug, Subcommand)]
pub(crate) enum TrustCommand {
    /// List trust rules
    #[command(after_long_help = examples(&["wcdn team trust list"]))]
    List,
    /// Create a trust rule, and print a GitHub Actions workflow that uses it
    ///
    /// A job's token must have every --claim. GitHub rules need repository_id and repository_owner_id, which
    /// `gh api repos/OWNER/REPO --jq '.id, .owner.id'` prints. Other rules need project_id or sub.
    ///
    /// For GitHub, the rule NAME accepts only the jobs of --branch. Unless you pass --scope or --previews-only, a second
    /// rule, NAME-preview, lets the other branches deploy previews.
    #[command(after_long_help = examples(&[
        "wcdn team trust create blog --site blog --claim repository_id=74 --claim repository_owner_id=9",
        "wcdn team trust create lab --site blog --issuer https://gitlab.com --claim sub=SUBJECT",
    ]))]
    Create(Box<NewTrustRuleArgs>),
    /// Delete a trust rule, and end its sessions and their signed URLs
    #[command(after_long_help = examples(&["wcdn team trust delete blog"]))]
    Delete {
        /// Name of the rule
        rule: String,
    },
}

#[derive(Debug, ClapArgs)]
#[command(group = ArgGroup::new("reach").args(["sites", "vaults", "tenants", "all_tenants"]).multiple(true).required(true))]
pub(crate) struct NewTrustRuleArgs {
    /// Name of the rule, which jobs pass to `wcdn login --trust-rule`
    pub(crate) name: String,
    /// Claim that the token must have, with its exact value; can be repeated
    #[arg(long = "claim", value_name = "NAME=VALUE", required = true, value_parser = claim)]
    pub(crate) claims: Vec<(String, String)>,
    /// Site that jobs can access; can be repeated
    #[arg(long = "site", value_name = "SITE")]
    pub(crate) sites: Vec<String>,
    /// Vault that jobs can access; can be repeated
    #[arg(long = "vault", value_name = "VAULT")]
    pub(crate) vaults: Vec<String>,
    /// Tenant whose sites and vaults jobs can access; can be repeated
    #[arg(long = "tenant", alias = "owner", value_name = "TENANT")]
    pub(crate) tenants: Vec<String>,
    /// Let jobs access the sites and vaults of every tenant
    #[arg(long, conflicts_with_all = ["sites", "vaults", "tenants"])]
    pub(crate) all_tenants: bool,
    /// Let jobs deploy previews, and nothing else
    #[arg(long, conflicts_with_all = ["scopes", "branch"])]
    pub(crate) previews_only: bool,
    /// Permission to grant; can be repeated [default: sites:deploy]
    #[arg(long = "scope", value_name = "SCOPE", value_parser = scope)]
    pub(crate) scopes: Vec<String>,
    /// Branch whose jobs the rule accepts [default for GitHub, without a `ref` claim: main]
    #[arg(long, value_name = "BRANCH", value_parser = branch)]
    pub(crate) branch: Option<String>,
    /// Accept the jobs of every branch and tag. Requires an `environment` claim, for an environment that the CI system
    /// protects
    #[arg(long, conflicts_with_all = ["branch", "previews_only"])]
    pub(crate) any_branch: bool,
    /// Issuer of the jobs' tokens
    #[arg(long, value_name = "URL", default_value = GITHUB_ISSUER)]
    pub(crate) issuer: String,
    /// URL with which jobs log in, and audience of their tokens [default: the control plane's address that you use]
    #[arg(long, value_name = "URL", value_parser = NonEmptyStringValueParser::new())]
    pub(crate) audience: Option<String>,
    /// When the rule expires: a duration such as 90d, or a timestamp [default: never]
    #[arg(long, value_name = "TIME", value_parser = text::parse_end)]
    pub(crate) expires: Option<Moment>,
}

#[derive(Debug, ClapArgs)]
pub(crate) struct OffboardArgs {
    /// Name or ID of the person, from `wcdn team people list`
    #[arg(required_unless_present = "key", value_parser = NonEmptyStringValueParser::new())]
    pub(crate) person: Option<String>,
    /// Offboard this API key (name or ID) instead of a person
    #[arg(long, value_name = "KEY", conflicts_with = "person", value_parser = NonEmptyStringValueParser::new())]
    pub(crate) key: Option<String>,
    /// Also revoke the items of this kind, without asking; can be repeated
    #[arg(long, value_name = "KIND", value_parser = PossibleValuesParser::new(REVOCABLE_KINDS))]
    pub(crate) revoke: Vec<String>,
    /// Reason to record in the audit log
    #[arg(long, value_name = "TEXT", default_value = "", hide_default_value = true)]
    pub(crate) reason: String,
    /// Only list what stops and what stays valid
    #[arg(long)]
    pub(crate) dry_run: bool,
    /// Ask no questions, as in a script
    #[arg(long, short)]
    pub(crate) yes: bool,
}

fn claim(text: &str) -> Result<(String, String), &'static str> {
    let (name, value) =
        text.split_once('=').ok_or("expected NAME=VALUE, such as repository_id=74")?;
    Ok((name.to_owned(), value.to_owned()))
}

/// Accepts the branch names that need no quoting in a workflow.
fn branch(text: &str) -> Result<String, &'static str> {
    let name = text.strip_prefix("refs/heads/").unwrap_or(text);
    match !name.is_empty() && name.chars().all(|c| c.is_alphanumeric() || "/._-".contains(c)) {
        true => Ok(name.to_owned()),
        false => {
            Err("expected a branch name such as main; for others, use --claim ref=refs/heads/NAME")
        }
    }
}
