//! What can be said of alerts, and of nodes that are to take no viewers.

use clap::{Args as ClapArgs, Subcommand, ValueEnum, builder::NonEmptyStringValueParser};
use wcdn_proto::Span;

use crate::text;

#[derive(Debug, ClapArgs)]
#[command(args_conflicts_with_subcommands = true)]
pub(crate) struct AlertsArgs {
    #[command(subcommand)]
    pub(crate) command: Option<AlertsCommand>,
    /// Also those that have ended
    #[arg(long)]
    pub(crate) ended: bool,
    /// The latest so many
    #[arg(long, value_name = "N", default_value_t = 50, value_parser = clap::value_parser!(u32).range(1..=1_000))]
    pub(crate) limit: u32,
}

#[derive(Debug, Subcommand)]
pub(crate) enum AlertsCommand {
    /// List the rules: when something is wrong
    Rules,
    /// List what rules may be on
    Figures,
    /// Make a rule, or change one: what is not given stays
    Set(Box<RuleArgs>),
    /// Forget a rule; one that came with the program is then as it came
    Delete {
        /// What it is called
        rule: String,
    },
    /// Tell nobody for a while
    Silence {
        /// Of which rule; of all if it is left out
        #[arg(value_parser = NonEmptyStringValueParser::new())]
        rule: Option<String>,
        /// Of which node, region or the like; of all if it is left out
        #[arg(long, value_name = "NAME", value_parser = NonEmptyStringValueParser::new())]
        subject: Option<String>,
        /// For how long, such as 2h; 30d at most
        #[arg(long = "for", value_name = "SPAN")]
        time: Span,
        /// Why, for others who wonder
        #[arg(long, value_name = "TEXT", value_parser = text::parse_words)]
        reason: String,
    },
    /// List of what nobody is told
    Silences,
    /// End a silence
    Unsilence {
        /// Its id, such as sil_…
        id: String,
    },
    /// List where alerts go, or change that
    Channels(ChannelsArgs),
    /// Send a word by a channel now, and show what came back
    Test {
        /// What it is called
        channel: String,
    },
}

/// A rule. What is not given stays as it is.
#[derive(Debug, ClapArgs)]
pub(crate) struct RuleArgs {
    /// What it is called: a-z, 0-9 and "-"
    pub(crate) name: String,
    /// How it looks at its figure; threshold, if nothing is said of a new rule
    #[arg(long, value_enum)]
    pub(crate) kind: Option<KindWord>,
    /// One that `wcdn alerts figures` lists; of a pattern, an action of the audit log, such as key.refused
    #[arg(long, value_name = "NAME")]
    pub(crate) figure: Option<String>,
    /// For each region or node by itself, say; "" for all together
    #[arg(long, value_name = "WHAT")]
    pub(crate) by: Option<String>,
    /// What is above this is wrong; of an anomaly, so many usual spreads; of a pattern, so many entries
    #[arg(long, value_name = "N", allow_negative_numbers = true)]
    pub(crate) above: Option<f64>,
    /// What is below this is wrong
    #[arg(long, value_name = "N", allow_negative_numbers = true, conflicts_with = "above")]
    pub(crate) below: Option<f64>,
    /// For how long; of a trend, how soon it would be; of a pattern, within which time
    #[arg(long = "for", value_name = "SPAN")]
    pub(crate) time: Option<Span>,
    /// How bad it is
    #[arg(long, value_enum)]
    pub(crate) severity: Option<SeverityWord>,
    /// Who is told, as `wcdn alerts channels` names them; can be given several times
    #[arg(long = "channel", value_name = "NAME")]
    pub(crate) channels: Vec<String>,
    /// Every channel is told again
    #[arg(long, conflicts_with = "channels")]
    pub(crate) any_channel: bool,
    /// What to do about it
    #[arg(long, value_name = "TEXT", value_parser = text::parse_words)]
    pub(crate) note: Option<String>,
    /// It counts again
    #[arg(long)]
    pub(crate) enable: bool,
    /// It does not count
    #[arg(long, conflicts_with = "enable")]
    pub(crate) disable: bool,
}

#[derive(Debug, ClapArgs)]
pub(crate) struct ChannelsArgs {
    #[command(subcommand)]
    pub(crate) command: Option<ChannelsCommand>,
}

#[derive(Debug, Subcommand)]
pub(crate) enum ChannelsCommand {
    /// Have alerts go somewhere, or change that: what is not given stays
    Set {
        /// What it is called: a-z, 0-9 and "-"
        name: String,
        /// What it is, if it is new
        #[arg(long, value_enum)]
        kind: Option<ChannelWord>,
        /// What it needs, such as url=https://…; after "=@" a file with it, or "-" for standard input
        #[arg(value_name = "NAME=VALUE", value_parser = parse_setting)]
        settings: Vec<(String, String)>,
        /// It hears of alerts as severe as this
        #[arg(long, value_enum)]
        least: Option<SeverityWord>,
        /// It is told again
        #[arg(long)]
        enable: bool,
        /// It is told nothing
        #[arg(long, conflicts_with = "enable")]
        disable: bool,
    },
    /// Have alerts no longer go there
    Delete {
        /// What it is called
        channel: String,
    },
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum KindWord {
    Threshold,
    Anomaly,
    Trend,
    Pattern,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum SeverityWord {
    Notice,
    Warning,
    Critical,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum ChannelWord {
    Slack,
    Discord,
    Email,
    Sms,
    Pagerduty,
    Webhook,
}

#[derive(Debug, ClapArgs)]
pub(crate) struct NodesArgs {
    #[command(subcommand)]
    pub(crate) command: Option<NodesCommand>,
}

#[derive(Debug, Subcommand)]
pub(crate) enum NodesCommand {
    /// Have a node take no more viewers: it is not ready for balancers, and answers those it has
    Cordon(CordonArgs),
    /// Have it take viewers again
    Uncordon(CordonArgs),
    /// Remove a lost node from the node list, receipts and alerts, until it connects again
    Forget {
        /// The node's name
        node: String,
    },
}

#[derive(Debug, ClapArgs)]
pub(crate) struct CordonArgs {
    /// What it is called
    pub(crate) node: String,
    /// Why, for others who wonder; who says it again keeps the reason [default: by hand]
    #[arg(long, value_name = "TEXT", default_value = "", hide_default_value = true, value_parser = text::parse_words)]
    pub(crate) reason: String,
}

fn parse_setting(text: &str) -> Result<(String, String), String> {
    let parts = text.split_once('=').filter(|(name, _)| !name.is_empty());
    let (name, value) = parts.ok_or("write NAME=VALUE, such as url=https://…")?;
    Ok((name.to_owned(), value.to_owned()))
}
