//! Arguments of `wcdn stats`.

use clap::{Args as ClapArgs, ValueEnum, builder::NonEmptyStringValueParser};

use crate::text::{self, Moment};

const DAY_MS: u64 = 86_400_000;

#[derive(Debug, ClapArgs)]
pub(crate) struct StatsArgs {
    /// Show live traffic, updated every second, until interrupted
    #[arg(long, conflicts_with_all = ["from", "until", "day", "top", "usage", "csv", "vault", "site", "content", "key"])]
    pub(crate) live: bool,
    /// Start of the time range: a timestamp, or a duration before now, such as 24h [default: one day before --until]
    #[arg(long, value_name = "TIME", value_parser = text::parse_past)]
    pub(crate) from: Option<Moment>,
    /// End of the time range: a timestamp, or a duration before now [default: now]
    #[arg(long, value_name = "TIME", value_parser = text::parse_past)]
    pub(crate) until: Option<Moment>,
    /// Show one UTC day and its most requested content: "today", "yesterday", or a date such as 2026-12-21
    #[arg(long, value_name = "DAY", value_parser = parse_day, conflicts_with_all = ["from", "until", "usage"])]
    pub(crate) day: Option<u64>,
    #[command(flatten)]
    pub(crate) of: StatsFilterArgs,
    /// Count only traffic for this site
    #[arg(long, value_name = "NAME", conflicts_with = "vault", value_parser = NonEmptyStringValueParser::new())]
    pub(crate) site: Option<String>,
    /// Instead of totals, rank content, vaults, countries or another dimension by number of requests
    #[arg(long, value_name = "KIND", value_enum, conflicts_with = "usage")]
    pub(crate) top: Option<TopKindArg>,
    /// Sort the --top ranking by bytes served instead of by requests
    #[arg(long, requires = "top")]
    pub(crate) by_bytes: bool,
    /// Number of rows in the --top ranking
    #[arg(long, value_name = "N", default_value_t = 20)]
    pub(crate) limit: u32,
    /// Show each vault's usage for a month, such as 2026-12. If you omit the month, the current month is shown
    #[arg(long, value_name = "MONTH", num_args = 0..=1, default_missing_value = "",
        conflicts_with_all = ["from", "until", "region", "node", "vault", "site", "content", "key"])]
    pub(crate) usage: Option<String>,
    /// Print CSV
    #[arg(long)]
    pub(crate) csv: bool,
}

/// Traffic filters, of which at most one may be set. Empty values are rejected.
#[derive(Debug, Clone, ClapArgs)]
pub(crate) struct StatsFilterArgs {
    /// Count only traffic in this region
    #[arg(long, value_name = "REGION", value_parser = NonEmptyStringValueParser::new())]
    pub(crate) region: Option<String>,
    /// Count only traffic served by this edge
    #[arg(long = "edge", alias = "node", value_name = "EDGE", value_parser = NonEmptyStringValueParser::new())]
    pub(crate) node: Option<String>,
    /// Count only traffic for this vault (name or ID)
    #[arg(long, value_name = "VAULT", value_parser = NonEmptyStringValueParser::new())]
    pub(crate) vault: Option<String>,
    /// Count only traffic for the content with this Walrus ID
    #[arg(long, value_name = "ID", value_parser = NonEmptyStringValueParser::new())]
    pub(crate) content: Option<String>,
    /// Count only viewer requests that used this API key (name or ID)
    #[arg(long, value_name = "KEY", value_parser = NonEmptyStringValueParser::new())]
    pub(crate) key: Option<String>,
}

/// Dimension that `--top` ranks.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum TopKindArg {
    /// Rank the most requested content, identified by its Walrus ID
    Content,
    /// Rank files that were requested by name
    Name,
    /// Rank vaults
    Vault,
    /// Rank the API keys that viewers used
    Key,
    /// Rank referring sites, from a sample of requests
    Referrer,
    /// Rank viewer countries, from a sample of requests
    Country,
    /// Rank HTTP status codes, from a sample of requests
    Status,
    /// Rank the paths of sites and vaults that returned a 4xx or 5xx status, or whose transfer failed
    Failure,
    /// Rank regions
    Region,
    /// Rank edges
    #[value(name = "edge", alias = "node")]
    Node,
}

/// Parses a day, and returns its start (UTC) as Unix time in milliseconds.
fn parse_day(text: &str) -> Result<u64, String> {
    let day_start = |at_ms: u64| at_ms - at_ms % DAY_MS;
    let now_ms = Moment::now().unix_ms();
    match text {
        "today" => Ok(day_start(now_ms)),
        "yesterday" => Ok(day_start(now_ms.saturating_sub(DAY_MS))),
        _ => match text::parse_moment(text) {
            Ok(moment) => Ok(day_start(moment.unix_ms())),
            Err(error) => Err(format!("{error}; \"today\" and \"yesterday\" are also accepted")),
        },
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_day_begins_at_midnight() {
        assert_eq!(parse_day("2026-12-21"), parse_day("2026-12-21T13:00:00Z"));
        assert_eq!(parse_day("2026-12-21"), Ok(1_797_811_200_000));
        assert!(parse_day("today").unwrap() > parse_day("yesterday").unwrap());
        assert!(parse_day("tomorrow").is_err());
    }
}
