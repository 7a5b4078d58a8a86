//! Arguments of the commands that suspend and limit sites, vaults and owners, and of `wcdn usage`.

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
  {owners: [{name, sites, vaults, files, bytes}], limits: [LIMITS]}
  `wcdn usage --help` lists the fields of LIMITS. Without the analytics:read scope, limits is null.";

#[derive(Debug, ClapArgs)]
#[group(multiple = false)]
pub(crate) struct UsageArgs {
    /// Show only this owner (tenant)
    #[arg(long, value_name = "OWNER", value_parser = NonEmptyStringValueParser::new())]
    pub(crate) owner: Option<String>,
    /// Show only this vault (name or ID)
    #[arg(long, value_name = "VAULT", value_parser = NonEmptyStringValueParser::new())]
    pub(crate) vault: Option<String>,
    /// Show only this site
    #[arg(long, value_name = "NAME", value_parser = NonEmptyStringValueParser::new())]
    pub(crate) site: Option<String>,
}

#[derive(Debug, Subcommand)]
pub(crate) enum OwnersCommand {
    /// List the owners that have sites, vaults or limits
    ///
    /// The number of vaults includes one for each site. With the analytics:read scope, a second table shows the owners'
    /// suspensions, caps and budgets.
    #[command(after_long_help = examples(&["wcdn owners list"]) + LIST_HELP)]
    List,
    /// Make all sites and vaults of an owner return 451, including those that it creates later; for operators
    #[command(after_long_help = examples(&["wcdn owners suspend shop --reason 'unpaid invoice' --wait"]) + CHANGE_HELP)]
    Suspend {
        #[command(flatten)]
        subject: SubjectArgs,
        #[command(flatten)]
        args: SuspendArgs,
    },
    /// Lift an owner's suspension; for operators
    #[command(after_long_help = examples(&["wcdn owners resume shop"]) + CHANGE_HELP)]
    Resume {
        #[command(flatten)]
        subject: SubjectArgs,
        #[command(flatten)]
        wait: WaitArgs,
    },
    /// Set an owner's monthly traffic cap, daily storage budget or warm allowance
    #[command(after_long_help = examples(&["wcdn owners limit shop --traffic 2TiB --budget 5"]) + CHANGE_HELP)]
    Limit {
        #[command(flatten)]
        subject: SubjectArgs,
        #[command(flatten)]
        cap: CapArgs,
        #[command(flatten)]
        owner: OwnerLimitArgs,
    },
}

/// The limits that only owners have.
#[derive(Debug, Default, ClapArgs)]
pub(crate) struct OwnerLimitArgs {
    /// WAL that the owner may spend on storage in any 24 hours, or 0 for no budget; for operators
    #[arg(long, value_name = "WAL", value_parser = parse_budget, group = "limits")]
    pub(crate) budget: Option<u64>,
    /// Size of the content that the owner may keep warm in each region, such as 50GiB; for operators. With 0, nothing is
    /// warm. `default` restores the control plane's keep_warm.default_allowance setting
    #[arg(long, value_name = "SIZE", value_parser = parse_allowance, group = "limits")]
    pub(crate) warm_allowance: Option<WarmAllowance>,
}

#[derive(Debug, ClapArgs)]
pub(crate) struct SubjectArgs {
    /// Name, or any URL that the vault or owner serves
    #[arg(value_parser = NonEmptyStringValueParser::new())]
    pub(crate) name: String,
}

#[derive(Debug, ClapArgs)]
pub(crate) struct SuspendArgs {
    #[command(flatten)]
    pub(crate) wait: WaitArgs,
    /// Reason for the suspension, which the owner can read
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
