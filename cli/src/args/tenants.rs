//! Arguments of `wcdn tenants`, of the commands that suspend and limit sites and vaults, and of `wcdn usage`.

use clap::{ArgGroup, Args as ClapArgs, Subcommand, builder::NonEmptyStringValueParser};
use wcdn_proto::{ByteSize, billing};

use super::{
    WaitArgs,
    help::examples,
    keep_warm::{WarmAllowance, parse_allowance},
};

pub(super) const CHANGE_HELP: &str = "\
JSON output:
  {limits: LIMITS, change}; with --wait, the same as for `wcdn edges receipt`
  `wcdn usage --help` lists the fields of LIMITS.";

pub(super) const USAGE_HELP: &str = "\
JSON output:
  {month, costFrost, estimatedCostFrost, trafficBytes, storedBytes, budget: {maxFrostPerDay, remainingFrost}, limits: [LIMITS], \
  expiries: [{vault, endEpoch, expiresAt, files, renews, estimatedRenewalFrost}], renewals: RENEWALS, funding: FUNDING}
  RENEWALS: {countedAt, warning, months: [{month, costFrost}], yearFrost, filesAtRisk, filesFailing, filesExpired, \
  budgetShortfalls: [{owner, maxFrostPerDay, addFrostPerDay, expiresAt}], repackSavings: [{vault, savingFrost}]}
  FUNDING: {fundedUntil, outlastsForecast, problem, addFrost, addMist, wallets: [{address, wal: {spendable, unspendable}, sui, \
  problem}]}, or null if your API key is restricted
  LIMITS: {kind, name, owner, suspendedAt, reason, operatorCapBytes, tenantCapBytes, trafficBytes, budget, restriction, vaults}, \
  and `warmAllowanceBytes` if an operator has set it";

const LIST_HELP: &str = "\
JSON output:
  {owners: [{name, state, sites, vaults, files, bytes, createdAt, createdBy}], limits: [LIMITS]}
  `wcdn usage --help` lists the fields of LIMITS. Without the analytics:read scope, limits is null.";

const SHOW_HELP: &str = "\
JSON output:
  The fields of `wcdn tenants list`, and {keys, vaultNames, siteNames, usage}
  `usage` is the output of `wcdn usage --tenant NAME`, or null without the analytics:read scope.";

#[derive(Debug, ClapArgs)]
#[group(multiple = false)]
pub(crate) struct UsageArgs {
    /// Show only this tenant
    #[arg(long = "tenant", alias = "owner", value_name = "TENANT", value_parser = NonEmptyStringValueParser::new())]
    pub(crate) owner: Option<String>,
    /// Show only this vault (name or ID)
    #[arg(long, value_name = "VAULT", value_parser = NonEmptyStringValueParser::new())]
    pub(crate) vault: Option<String>,
    /// Show only this site
    #[arg(long, value_name = "NAME", value_parser = NonEmptyStringValueParser::new())]
    pub(crate) site: Option<String>,
}

#[derive(Debug, Subcommand)]
pub(crate) enum TenantsCommand {
    /// List tenants, with the size of their content
    ///
    /// The number of vaults includes one for each site. With the analytics:read scope, a second table shows the tenants'
    /// suspensions, caps and budgets. An unrestricted API key that has created vaults for itself is listed too.
    #[command(after_long_help = examples(&["wcdn tenants list"]) + LIST_HELP)]
    List,
    /// Create a tenant; for operators
    #[command(after_long_help = examples(&["wcdn tenants create shop"]))]
    Create {
        /// Tenant name
        name: String,
        /// Take over everything that has this name: the vaults of an unrestricted API key, or the usage history and
        /// reserved names of a deleted tenant
        #[arg(long)]
        adopt: bool,
    },
    /// Show a tenant's keys, people, vaults, sites, limits and usage
    #[command(after_long_help = examples(&["wcdn tenants show shop"]) + SHOW_HELP)]
    Show {
        /// Tenant name
        name: String,
    },
    /// Delete a tenant that has no vaults, sites or keys, together with its limits; for operators
    #[command(after_long_help = examples(&["wcdn tenants delete shop"]))]
    Delete {
        /// Tenant name
        name: String,
    },
    /// Make all sites and vaults of a tenant return 451, including those that it creates later; for operators
    #[command(after_long_help = examples(&["wcdn tenants suspend shop --reason 'unpaid invoice' --wait"]) + CHANGE_HELP)]
    Suspend {
        #[command(flatten)]
        subject: SubjectArgs,
        #[command(flatten)]
        args: SuspendArgs,
    },
    /// Lift a tenant's suspension; for operators
    #[command(after_long_help = examples(&["wcdn tenants resume shop"]) + CHANGE_HELP)]
    Resume {
        #[command(flatten)]
        subject: SubjectArgs,
        #[command(flatten)]
        wait: WaitArgs,
    },
    /// Set a tenant's monthly traffic cap, daily storage budget or warm allowance
    #[command(after_long_help = examples(&["wcdn tenants limit shop --traffic 2TiB --budget 5"]) + CHANGE_HELP)]
    Limit {
        #[command(flatten)]
        subject: SubjectArgs,
        #[command(flatten)]
        cap: CapArgs,
        #[command(flatten)]
        owner: OwnerLimitArgs,
    },
}

/// The limits that only tenants have.
#[derive(Debug, Default, ClapArgs)]
pub(crate) struct OwnerLimitArgs {
    /// WAL that the tenant may spend on storage in any 24 hours, or 0 for no budget; for operators
    #[arg(long, value_name = "WAL", value_parser = parse_budget, group = "limits")]
    pub(crate) budget: Option<u64>,
    /// Size of the content that the tenant may keep warm in each region, such as 50GiB; for operators. With 0, nothing is
    /// warm. `default` restores the control plane's keep_warm.default_allowance setting
    #[arg(long, value_name = "SIZE", value_parser = parse_allowance, group = "limits")]
    pub(crate) warm_allowance: Option<WarmAllowance>,
}

#[derive(Debug, ClapArgs)]
pub(crate) struct SubjectArgs {
    /// Name, or any URL that the vault or tenant serves
    #[arg(value_parser = NonEmptyStringValueParser::new())]
    pub(crate) name: String,
}

#[derive(Debug, ClapArgs)]
pub(crate) struct SuspendArgs {
    #[command(flatten)]
    pub(crate) wait: WaitArgs,
    /// Reason for the suspension, which the tenant can read
    #[arg(long, value_name = "TEXT", default_value = "", hide_default_value = true)]
    pub(crate) reason: String,
}

#[derive(Debug, ClapArgs)]
#[command(group(ArgGroup::new("limits").required(true).multiple(true)))]
pub(crate) struct CapArgs {
    #[command(flatten)]
    pub(crate) wait: WaitArgs,
    /// Traffic per calendar month (UTC) after which viewers get 429, such as 500GiB, or 0 for no cap
    ///
    /// The operator and the tenant each have their own cap, and the lower one applies.
    #[arg(long, value_name = "SIZE", group = "limits")]
    pub(crate) traffic: Option<ByteSize>,
}

pub(super) fn parse_budget(text: &str) -> Result<u64, &'static str> {
    billing::parse_wal(text).ok_or("expected an amount of WAL, such as 5 or 0.5")
}
