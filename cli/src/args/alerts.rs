//! Arguments of `wcdn alerts`.

use clap::{Args as ClapArgs, Subcommand, ValueEnum, builder::NonEmptyStringValueParser};
use wcdn_proto::Span;

use super::help::examples;
use crate::text;

#[derive(Debug, ClapArgs)]
#[command(args_conflicts_with_subcommands = true)]
pub(crate) struct AlertsArgs {
    #[command(subcommand)]
    pub(crate) command: Option<AlertsCommand>,
    #[command(flatten)]
    pub(crate) list: AlertsListArgs,
}

#[derive(Debug, ClapArgs)]
pub(crate) struct AlertsListArgs {
    /// Include resolved alerts
    #[arg(long = "all", alias = "ended")]
    pub(crate) ended: bool,
    /// Maximum number of alerts to list, starting with the most recent
    #[arg(long, value_name = "N", default_value_t = 50, value_parser = clap::value_parser!(u32).range(1..=1_000))]
    pub(crate) limit: u32,
}

#[derive(Debug, Subcommand)]
pub(crate) enum AlertsCommand {
    /// List firing alerts
    #[command(after_long_help = examples(&["wcdn alerts list --all"]))]
    List(AlertsListArgs),
    /// Acknowledge that files expired although their vault renews
    ///
    /// The alert renewing-files-expired keeps firing, and `wcdn doctor` fails, until you run this command. The alert then
    /// resolves after about a minute. The files are not changed. All other alerts resolve by themselves.
    #[command(after_long_help = examples(&["wcdn alerts acknowledge"]))]
    Acknowledge,
    /// List and manage alert rules
    #[command(after_long_help = examples(&["wcdn alerts rules list"]))]
    Rules {
        #[command(subcommand)]
        command: Option<RulesCommand>,
    },
    /// List and manage silences, which mute notifications
    #[command(after_long_help = examples(&["wcdn alerts silences list"]))]
    Silences {
        #[command(subcommand)]
        command: Option<SilencesCommand>,
    },
    /// List the metrics that alert rules can watch
    #[command(name = "metrics", alias = "figures")]
    #[command(after_long_help = examples(&["wcdn alerts metrics"]))]
    Figures,
    /// List and manage notification channels, such as Slack or email
    #[command(after_long_help = examples(&["wcdn alerts channels list"]))]
    Channels(ChannelsArgs),
}

#[derive(Debug, Subcommand)]
pub(crate) enum RulesCommand {
    /// List alert rules, including the built-in ones
    #[command(after_long_help = examples(&["wcdn alerts rules list"]))]
    List,
    /// Create an alert rule. The command fails if a rule with this name exists
    #[command(mut_arg("figure", |metric| metric.required(true)))]
    #[command(after_long_help = examples(&[
        "wcdn alerts rules create errors --metric error_rate --by region --above 5 --for 2m",
        "wcdn alerts rules create disk-filling --kind trend --metric disk --by edge --above 95 --for 6h",
        "wcdn alerts rules create bad-keys --kind pattern --metric key.refused --above 500 --for 10m",
    ]))]
    Create(Box<RuleArgs>),
    /// Update an existing or built-in alert rule. Settings that you omit are unchanged
    #[command(after_long_help = examples(&[
        "wcdn alerts rules update region-busy --above 70",
        "wcdn alerts rules update errors --severity critical --channel on-call",
    ]))]
    Update(Box<RuleArgs>),
    /// Create an alert rule, or update it if it exists
    #[command(hide = true, after_long_help = examples(&["wcdn alerts rules set few-edges --metric nodes_live --below 3"]))]
    Set(Box<RuleArgs>),
    /// Delete an alert rule, or reset a built-in rule to its defaults
    #[command(after_long_help = examples(&["wcdn alerts rules delete few-edges"]))]
    Delete {
        /// Rule name
        rule: String,
    },
}

#[derive(Debug, Subcommand)]
pub(crate) enum SilencesCommand {
    /// List active silences
    #[command(after_long_help = examples(&["wcdn alerts silences list"]))]
    List,
    /// Mute alert notifications for a period of time
    #[command(override_usage = "wcdn alerts silences create [OPTIONS]\n       \
        --for <DURATION> --reason <TEXT> <RULE|--all-rules>")]
    #[command(after_long_help = examples(&[
        "wcdn alerts silences create node-lost --subject eu-west --for 2h --reason 'disk replacement'",
        "wcdn alerts silences create --all-rules --for 30m --reason 'database upgrade'",
    ]))]
    Create {
        /// Rule to silence, from `wcdn alerts rules list`
        #[arg(value_parser = NonEmptyStringValueParser::new())]
        rule: Option<String>,
        /// Silence every rule, instead of one
        #[arg(long, conflicts_with = "rule")]
        all_rules: bool,
        /// Silence only alerts about this subject, such as an edge or region [default: all subjects]
        #[arg(long, value_name = "NAME", value_parser = NonEmptyStringValueParser::new())]
        subject: Option<String>,
        /// Duration of the silence, such as 2h; at most 30d
        #[arg(long = "for", value_name = "DURATION")]
        time: Span,
        /// Reason for the silence, shown by `wcdn alerts silences list`
        #[arg(long, value_name = "TEXT", value_parser = text::parse_words)]
        reason: String,
    },
    /// Delete a silence, so that notifications resume
    #[command(after_long_help = examples(&["wcdn alerts silences delete \"$SILENCE_ID\""]))]
    Delete {
        /// Silence ID (sil_…), from `wcdn alerts silences list`
        id: String,
    },
}

/// Settings of an alert rule. Omitted settings are unchanged.
#[derive(Debug, ClapArgs)]
pub(crate) struct RuleArgs {
    /// Rule name, made of a-z, 0-9 and "-"
    pub(crate) name: String,
    /// Rule type [default for a new rule: threshold]
    #[arg(long, value_enum)]
    pub(crate) kind: Option<RuleKindArg>,
    /// Metric to watch, from `wcdn alerts metrics`. For a rule that counts audit log entries (--kind pattern), give the
    /// action to count, such as key.refused
    #[arg(long = "metric", alias = "figure", value_name = "METRIC")]
    pub(crate) figure: Option<String>,
    /// Evaluate the metric separately for each value of this dimension, such as region or edge. Use "" to evaluate the
    /// metric for the whole network
    #[arg(long, value_name = "DIMENSION")]
    pub(crate) by: Option<String>,
    /// Fire when the metric exceeds this value. With --kind anomaly, N is the number of standard deviations above the
    /// metric's usual value. A rule with --kind pattern fires when at least N audit log entries match
    #[arg(long, value_name = "N", allow_negative_numbers = true)]
    pub(crate) above: Option<f64>,
    /// Fire when the metric falls below this value. With --kind anomaly, N is the number of standard deviations below
    /// the metric's usual value
    #[arg(long, value_name = "N", allow_negative_numbers = true, conflicts_with = "above")]
    pub(crate) below: Option<f64>,
    /// How long the condition must hold before the alert fires. A rule with --kind trend forecasts the metric this far
    /// ahead. A rule with --kind pattern counts audit log entries over this period [default for a new rule: 0s]
    #[arg(long = "for", value_name = "DURATION")]
    pub(crate) time: Option<Span>,
    /// Severity of the rule's alerts [default for a new rule: warning]
    #[arg(long, value_enum)]
    pub(crate) severity: Option<SeverityArg>,
    /// Channel to notify, from `wcdn alerts channels list`; can be repeated [default for a new rule: all channels]
    #[arg(long = "channel", value_name = "NAME")]
    pub(crate) channels: Vec<String>,
    /// Clear the rule's channel list, so that all channels are notified
    #[arg(long, conflicts_with = "channels")]
    pub(crate) any_channel: bool,
    /// Instructions for responders, included in each notification
    #[arg(long, value_name = "TEXT", value_parser = text::parse_words)]
    pub(crate) note: Option<String>,
    /// Enable the rule
    #[arg(long)]
    pub(crate) enable: bool,
    /// Disable the rule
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
    /// List notification channels
    #[command(after_long_help = examples(&["wcdn alerts channels list"]))]
    List,
    /// Create a notification channel. The command fails if a channel with this name exists
    #[command(mut_arg("kind", |kind| kind.required(true)))]
    #[command(override_usage = "wcdn alerts channels create [OPTIONS]\n       \
        --kind <KIND> <NAME> [NAME=VALUE]...")]
    #[command(after_long_help = examples(&[
        "wcdn alerts channels create ops --kind slack url=@slack.url",
        "wcdn alerts channels create on-call --kind pagerduty --min-severity critical routing_key=@pd.key",
    ]))]
    Create(ChannelArgs),
    /// Update an existing notification channel. Settings that you omit are unchanged
    ///
    /// If you change a channel's URL or mail server, you must provide the channel's secrets again.
    #[command(after_long_help = examples(&["wcdn alerts channels update ops --min-severity warning"]))]
    Update(ChannelArgs),
    /// Create a notification channel, or update it if it exists
    #[command(hide = true, after_long_help = examples(&[
        "wcdn alerts channels set ops --kind webhook url=https://ops.example.com/alerts",
    ]))]
    Set(ChannelArgs),
    /// Delete a notification channel
    #[command(after_long_help = examples(&["wcdn alerts channels delete ops"]))]
    Delete {
        /// Channel name
        channel: String,
    },
    /// Send a test notification to a channel, and show the response
    ///
    /// The exit code is 5 if the notification was not delivered.
    #[command(after_long_help = examples(&["wcdn alerts channels test ops"]))]
    Test {
        /// Channel name
        channel: String,
    },
}

#[derive(Debug, ClapArgs)]
pub(crate) struct ChannelArgs {
    /// Channel name, made of a-z, 0-9 and "-"
    pub(crate) name: String,
    /// Channel type, which determines the NAME=VALUE settings to provide; required for a new channel
    #[arg(long, value_enum)]
    pub(crate) kind: Option<ChannelKindArg>,
    /// Channel settings, such as url=https://…. To keep a secret out of the shell history, read the secret from a file
    /// (NAME=@FILE) or from standard input (NAME=@-)
    #[arg(value_name = "NAME=VALUE", value_parser = parse_setting)]
    pub(crate) settings: Vec<(String, String)>,
    /// Lowest severity that is sent to this channel [default for a new channel: notice]
    #[arg(long = "min-severity", alias = "least", value_name = "SEVERITY", value_enum)]
    pub(crate) least: Option<SeverityArg>,
    /// Enable the channel
    #[arg(long)]
    pub(crate) enable: bool,
    /// Disable the channel, so that it receives no notifications
    #[arg(long, conflicts_with = "enable")]
    pub(crate) disable: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum RuleKindArg {
    /// Fires when the metric is above or below a fixed value
    Threshold,
    /// Fires when the metric is unusual compared with the same weekday and hour in the last four weeks. Anomaly rules
    /// need at least two weeks of data
    Anomaly,
    /// Fires when the last hour's trend predicts that the metric will cross the threshold
    Trend,
    /// Fires when an action appears too often in the audit log
    Pattern,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum SeverityArg {
    Notice,
    Warning,
    Critical,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum ChannelKindArg {
    /// Posts to Slack. Set `url` to a Slack incoming webhook URL
    Slack,
    /// Posts to Discord. Set `url` to a Discord webhook URL
    Discord,
    /// Sends email. Required email settings: `smtp` (host:port), `from` and `to` (comma-separated). Optional email
    /// settings: `user`, `password`, `tls` (starttls, tls or none) and `ca` (a PEM certificate)
    Email,
    /// Posts to an SMS gateway. SMS settings: `url`, `to` (comma-separated), `headers` (one per line) and `body` (JSON
    /// or a form, with the placeholders {to} and {text})
    Sms,
    /// Notifies PagerDuty. Set `routing_key` to the key of a PagerDuty Events API v2 integration. For PagerDuty's EU
    /// service region, also set `url`
    Pagerduty,
    /// Posts to the address in the `url` setting. The optional `authorization` setting is sent as the Authorization
    /// header
    Webhook,
}

fn parse_setting(text: &str) -> Result<(String, String), String> {
    let parts = text.split_once('=').filter(|(name, _)| !name.is_empty());
    let (name, value) = parts.ok_or("expected NAME=VALUE, such as url=https://…")?;
    Ok((name.to_owned(), value.to_owned()))
}
