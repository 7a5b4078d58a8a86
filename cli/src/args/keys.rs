//! Arguments of `wcdn keys` and `wcdn cache hooks`.

use clap::{
    Args as ClapArgs, Subcommand,
    builder::{PossibleValue, PossibleValuesParser},
};
use wcdn_json::keys::roles::KEY_ROLES;
use wcdn_proto::{ByteSize, Scope, Span};

use super::{
    TokenArgs, WaitArgs,
    help::{self, examples},
};
use crate::text::{self, Moment};

#[derive(Debug, ClapArgs)]
#[command(args_conflicts_with_subcommands = true)]
pub(crate) struct KeysArgs {
    #[command(subcommand)]
    pub(crate) command: Option<KeysCommand>,
    #[command(flatten)]
    pub(crate) list: KeysListArgs,
}

#[derive(Debug, ClapArgs)]
pub(crate) struct KeysListArgs {
    /// Include revoked and expired keys
    #[arg(long = "all", alias = "ended")]
    pub(crate) ended: bool,
}

#[derive(Debug, Subcommand)]
pub(crate) enum KeysCommand {
    /// List API keys
    #[command(after_long_help = examples(&["wcdn keys list --all"]))]
    List(KeysListArgs),
    /// Create an API key, and print its secret, which is shown only once
    ///
    /// A --role or at least one --scope is required. Restrict the key with --site, --vault, --tenant or --member-only,
    /// or pass --all-tenants. The restrictions add up: --site blog --tenant acme allows the site and all of acme's
    /// vaults.
    #[command(after_long_help = examples(&[
        "wcdn keys create blog-ci --role ci --site blog --expires 90d",
        "wcdn keys create bob --role developer --tenant acme",
        "wcdn keys create ann --scope files:write --member-only",
        "wcdn keys create on-call --role operator --all-tenants",
    ]) + help::SCOPES)]
    Create {
        /// Key name, which identifies the key in the audit log and as the author of changes. A name can never be
        /// reused, even after its key is revoked
        name: String,
        /// Create an unrestricted key, whose scopes apply to the sites and vaults of every tenant
        #[arg(long, conflicts_with_all = ["vaults", "sites", "owners", "member_only"])]
        all_tenants: bool,
        #[command(flatten)]
        settings: SettingsArgs,
    },
    /// Show an API key's settings and usage
    #[command(after_long_help = examples(&["wcdn keys show ci"]))]
    Show {
        /// API key name or ID
        key: String,
    },
    /// Update an API key's permissions and limits. Settings that you omit are unchanged
    ///
    /// --scope, --vault, --tenant and --network each replace the key's current list. --role also replaces the scopes,
    /// and --site the vaults.
    #[command(name = "update", alias = "set")]
    #[command(after_long_help = examples(&[
        "wcdn keys update ci --scope files:write --scope cache:purge --rate-limit 5000",
    ]) + help::SCOPES)]
    Set {
        /// API key name or ID
        key: String,
        #[command(flatten)]
        settings: SettingsArgs,
    },
    /// Replace an API key's secret, and print the new one, which is shown only once
    ///
    /// If you rotate the key that you are logged in with, the login gets the new secret. URLs that the key signed stay
    /// valid; to revoke them, run `wcdn keys delete KEY` or `wcdn links rotate VAULT`.
    #[command(after_long_help = examples(&["wcdn keys rotate ci --grace 1h"]))]
    Rotate {
        /// API key name or ID
        key: String,
        /// How long the old secret stays valid. Use 0s to invalidate a leaked secret immediately [default: the control
        /// plane's keys.grace setting, normally 1d]
        #[arg(long, value_name = "DURATION")]
        grace: Option<Span>,
        /// When the old secret's grace period starts, such as 2026-12-31T00:00:00Z. The old secret expires when the
        /// grace period ends [default: now]
        #[arg(long, value_name = "TIME", value_parser = text::parse_moment)]
        at: Option<Moment>,
        #[command(flatten)]
        token: TokenArgs,
    },
    /// Permanently revoke an API key on all control planes and edges
    ///
    /// First lists what stops with the key, such as its webhooks and signed URLs, and the access that stays valid, such
    /// as the keys that it created, with the commands that revoke that access. `wcdn team offboard --key` also runs
    /// those commands.
    #[command(name = "delete", alias = "revoke")]
    #[command(after_long_help = examples(&[
        "wcdn keys delete ann --dry-run",
        "wcdn keys delete ann --transfer-to integrations",
        "wcdn keys delete ci --reason 'leaked in a build log' --wait",
    ]))]
    Revoke(DeleteKeyArgs),
    /// Move an API key's webhooks and purge hooks to another key
    ///
    /// They keep their URLs and secrets, and gain no access. Disabled webhooks stay disabled. The purge hooks of a
    /// revoked key can be restored this way for 30 days.
    #[command(after_long_help = examples(&["wcdn keys transfer ann --to integrations"]))]
    Transfer {
        /// API key name or ID. The key may be revoked or expired
        key: String,
        /// API key that takes over (name or ID)
        #[arg(long, value_name = "KEY")]
        to: String,
        /// Check the transfer and list what would move, but change nothing
        #[arg(long)]
        dry_run: bool,
    },
    /// Print an API key's S3 credentials, with settings for aws-cli and rclone
    ///
    /// You can read the credentials of your own key, and of any key that you may rotate. Each read is recorded in the
    /// audit log. S3 requests have the key's permissions, and rotating the key changes its secret access key.
    #[command(after_long_help = examples(&["wcdn keys s3 backup", "wcdn keys s3 backup --json"]))]
    S3 {
        /// API key name or ID
        key: String,
    },
}

#[derive(Debug, ClapArgs)]
pub(crate) struct DeleteKeyArgs {
    /// API key name or ID
    pub(crate) key: String,
    /// Reason to record in the audit log
    #[arg(long, value_name = "TEXT", default_value = "", hide_default_value = true)]
    pub(crate) reason: String,
    /// First move the key's webhooks and purge hooks to this API key, so that they keep working
    #[arg(long, value_name = "KEY")]
    pub(crate) transfer_to: Option<String>,
    /// Only list what stops and what stays valid. Also works for a key that is already revoked
    #[arg(long)]
    pub(crate) dry_run: bool,
    /// Skip the confirmation prompt. It appears only on a terminal: scripts delete without --yes
    #[arg(long, short)]
    pub(crate) yes: bool,
    #[command(flatten)]
    pub(crate) wait: WaitArgs,
}

/// Permissions and limits of an API key.
#[derive(Debug, ClapArgs)]
pub(crate) struct SettingsArgs {
    /// Preset of scopes to grant. Add further scopes with --scope
    #[arg(long, value_parser = roles())]
    pub(crate) role: Option<String>,
    /// Permission to grant, such as cache:purge, or "*" for all; can be repeated
    #[arg(long = "scope", value_name = "SCOPE", value_parser = scope)]
    pub(crate) scopes: Vec<String>,
    /// Restrict the key to this vault (name or ID), plus any --site and --tenant; can be repeated
    #[arg(long = "vault", value_name = "VAULT")]
    pub(crate) vaults: Vec<String>,
    /// Restrict the key to this site, plus any --vault and --tenant; can be repeated
    #[arg(long = "site", value_name = "SITE")]
    pub(crate) sites: Vec<String>,
    /// Restrict the key to all of this tenant's vaults, plus any --site and --vault; can be repeated
    #[arg(long = "tenant", alias = "owner", value_name = "TENANT")]
    pub(crate) owners: Vec<String>,
    /// Restrict the key to vaults that are shared with it. Vaults that you allow with --vault or --tenant also stay
    /// accessible
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    pub(crate) member_only: Option<bool>,
    /// Accept the key only from this IP address range, such as 10.0.0.0/8; can be repeated
    #[arg(long = "network", value_name = "CIDR")]
    pub(crate) networks: Vec<String>,
    /// Remove the key's --vault and --site restrictions
    #[arg(long, conflicts_with_all = ["vaults", "sites"])]
    pub(crate) any_vault: bool,
    /// Remove the key's --tenant restriction
    #[arg(long = "any-tenant", alias = "any-owner", conflicts_with = "owners")]
    pub(crate) any_owner: bool,
    /// Remove the key's --network restriction, so that the key works from any IP address
    #[arg(long, conflicts_with = "networks")]
    pub(crate) any_network: bool,
    /// Maximum requests per minute for the key. If you omit this flag for a new key or pass 0, the rate limit is the
    /// control plane's limits.key_per_minute setting
    #[arg(long = "rate-limit", alias = "per-minute", value_name = "N")]
    pub(crate) per_minute: Option<u32>,
    /// When the key expires: a duration such as 90d, a timestamp such as 2026-12-31T00:00:00Z, or "never" [default for
    /// a new key: never]
    #[arg(long, value_name = "TIME", value_parser = text::parse_end)]
    pub(crate) expires: Option<Moment>,
    /// Largest file that the key can upload, such as 1GiB. If you omit this flag for a new key or pass 0, the size
    /// limit is the control plane's uploads.max_file setting
    #[arg(long, value_name = "SIZE")]
    pub(crate) max_file: Option<ByteSize>,
    /// Quota for the total size of all file versions that the key uploads, such as 50GiB. The default, 0, means no
    /// quota
    #[arg(long, value_name = "SIZE")]
    pub(crate) max_bytes: Option<ByteSize>,
    /// How often the key should be rotated, in whole days, such as 90d. Rotation reminders are sent to webhooks, but
    /// the key is not rotated automatically. The default, 0d, disables rotation reminders
    #[arg(long, value_name = "DURATION", value_parser = days)]
    pub(crate) rotate_every: Option<u32>,
    /// Make the key expire if it is not rotated within the --rotate-every interval. Each rotation postpones the key's
    /// expiry
    #[arg(long = "expire-if-not-rotated", alias = "ends-if-not-rotated", value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true", conflicts_with = "expires")]
    pub(crate) ends_if_not_rotated: Option<bool>,
}

/// Whole days.
fn days(text: &str) -> Result<u32, String> {
    const DAY: u64 = 86_400;
    let span: Span = text.parse().map_err(|error| format!("{error}"))?;
    let seconds = span.duration().as_secs();
    let days = u32::try_from(seconds / DAY).ok().filter(|_| seconds.is_multiple_of(DAY));
    days.ok_or_else(|| "expected a whole number of days, such as 90d".to_owned())
}

fn roles() -> PossibleValuesParser {
    PossibleValuesParser::new(
        KEY_ROLES.map(|role| PossibleValue::new(role.name).help(role.description)),
    )
}

pub(super) fn scope(text: &str) -> Result<String, wcdn_proto::InvalidScope> {
    if text != "*" {
        text.parse::<Scope>()?;
    }
    Ok(text.to_owned())
}

#[derive(Debug, ClapArgs)]
pub(crate) struct HooksArgs {
    #[command(subcommand)]
    pub(crate) command: Option<HooksCommand>,
}

#[derive(Debug, Subcommand)]
pub(crate) enum HooksCommand {
    /// List purge hooks
    #[command(after_long_help = examples(&["wcdn cache hooks list"]))]
    List,
    /// Create a purge hook (a URL that triggers a purge). The hook's URL path and signing secret are printed only once
    #[command(after_long_help = examples(&["wcdn cache hooks create cms"]) + help::HOOK_REQUESTS)]
    Create {
        /// Unique name for the hook
        name: String,
        /// Allow the hook to purge the entire cache
        #[arg(long)]
        all: bool,
        /// Allow the hook to purge pinned content
        #[arg(long)]
        force: bool,
    },
    /// Delete a purge hook
    #[command(after_long_help = examples(&["wcdn cache hooks delete cms"]))]
    Delete {
        /// Hook name or ID
        id: String,
    },
}
