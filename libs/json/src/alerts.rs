//! JSON types for alerts, rules, channels and silences.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use wcdn_proto::{
    Span,
    pb::admin::v1::{self as admin, RuleKind, Severity},
};

use crate::{
    InvalidField,
    keys::{moment, span},
    now_ms, some, time,
};

macro_rules! words {
    ($(#[$doc:meta])* $Name:ident, $Wire:ty, $First:ident $(, $Other:ident)*) => {
        $(#[$doc])*
        #[derive(Debug, Clone, Copy, Default, Serialize, Deserialize)]
        #[serde(rename_all = "lowercase")]
        enum $Name {
            #[default]
            $First,
            $($Other,)*
        }

        impl $Name {
            fn of(wire: $Wire) -> Self {
                match wire {
                    <$Wire>::$First | <$Wire>::Unspecified => Self::$First,
                    $(<$Wire>::$Other => Self::$Other,)*
                }
            }

            fn wire(self) -> i32 {
                match self {
                    Self::$First => <$Wire>::$First,
                    $(Self::$Other => <$Wire>::$Other,)*
                }
                .into()
            }
        }
    };
}

words! {
    /// The severity of an alert.
    AlertSeverity, Severity, Notice, Warning, Critical
}

words! {
    /// The way in which a rule evaluates its metric.
    RuleType, RuleKind, Threshold, Anomaly, Trend, Pattern
}

words! {
    /// The type of a notification channel.
    ChannelType, admin::ChannelKind, Slack, Discord, Email, Sms, Pagerduty, Webhook
}

/// A firing or resolved alert.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct Alert {
    #[schema(example = "alr_01jd8m5x2q9v7k3w4r6t8y0z")]
    id: String,
    rule: String,
    /// The resource that the alert is about, such as an edge or a region. Null if the alert is about the whole
    /// deployment.
    subject: Option<String>,
    /// Alert severity: "notice", "warning" or "critical".
    #[schema(value_type = String, example = "warning")]
    severity: AlertSeverity,
    summary: String,
    value: f64,
    #[schema(format = DateTime)]
    began_at: Option<String>,
    /// Time when the alert resolved. Null while it is firing.
    #[schema(format = DateTime)]
    ended_at: Option<String>,
    /// Names of the alert channels that were notified of this alert.
    told: Vec<String>,
    silenced: bool,
}

/// The result of acknowledging expired files.
#[derive(Debug, Serialize, ToSchema)]
pub struct AcknowledgedExpiry {
    /// The losses that were acknowledged, ordered by vault name. Empty if there were none.
    losses: Vec<ExpiryLoss>,
}

/// The files of one vault that expired although the vault renews.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
struct ExpiryLoss {
    /// Name of the vault when the files expired.
    vault: String,
    /// Number of files, including those that have been stored again since.
    files: u64,
    #[schema(format = DateTime)]
    last_expired_at: Option<String>,
}

/// A rule that defines when an alert fires.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct AlertRule {
    #[schema(example = "example")]
    name: String,
    /// Rule type, which determines when the alert fires:
    ///
    /// - `threshold`: the metric stays above or below a threshold.
    /// - `anomaly`: the metric deviates from its value at the same hour of previous weeks.
    /// - `trend`: the metric is projected to cross a threshold.
    /// - `pattern`: an action appears in the audit log too often.
    #[schema(value_type = String, example = "threshold")]
    kind: RuleType,
    /// Name of the metric to watch. `GET /alert-rules` lists the available metrics. If `kind` is "pattern", set
    /// `figure` to the audit log action to count, such as "purge".
    #[schema(example = "error_rate")]
    figure: String,
    /// Dimension to group the metric by, such as "region" or "node". The rule is evaluated separately for each group.
    /// Empty for no grouping.
    #[serde(default)]
    #[schema(example = "region")]
    by: String,
    /// Whether the rule fires when the metric is below the threshold (`bound`) instead of above it.
    #[serde(default)]
    below: bool,
    #[schema(example = 5.0)]
    bound: f64,
    /// How long the condition must hold before the alert fires. If `kind` is "pattern", this field is the time window
    /// for counting audit log actions. If `kind` is "trend", this field is how far into the future the metric is
    /// projected.
    #[serde(default, rename = "for")]
    #[schema(example = "2m")]
    time: Option<String>,
    /// Severity of the rule's alerts: "notice", "warning" or "critical".
    #[serde(default = "warning")]
    #[schema(value_type = String, example = "warning")]
    severity: AlertSeverity,
    /// Names of the channels to notify. Empty for all channels.
    #[serde(default)]
    #[schema(example = json!([]))]
    channels: Vec<String>,
    #[serde(default = "yes")]
    #[schema(example = true)]
    enabled: bool,
    /// Whether the rule is built into WCDN and still has its default settings.
    #[serde(default)]
    #[schema(read_only)]
    built_in: bool,
    /// Advice on how to respond when the alert fires.
    #[serde(default)]
    note: String,
    /// An opaque number that changes with every update. The ETag of revision 7 is `"r7"`.
    #[serde(default)]
    #[schema(read_only)]
    revision: u64,
}

/// All alert rules, and the metrics that rules can watch.
#[derive(Debug, Serialize, ToSchema)]
pub struct AlertRules {
    items: Vec<AlertRule>,
    figures: Vec<MetricInfo>,
}

/// A metric that alert rules can watch.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = Figure)]
pub struct MetricInfo {
    name: String,
    /// Unit of the metric, such as "%" or "ms". Empty for a count.
    unit: String,
    /// Dimensions that the metric can be grouped by.
    by: Vec<String>,
    note: String,
}

/// A destination for alert notifications.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct AlertChannel {
    #[schema(example = "example")]
    name: String,
    /// Channel type: "slack", "discord", "email", "sms", "pagerduty" or "webhook".
    #[schema(value_type = String, example = "slack")]
    kind: ChannelType,
    /// Settings for the channel type (see `/docs/alerts`). Responses show secret settings as the placeholder "…". To
    /// keep a secret setting unchanged in an update, send the placeholder "…" as its value.
    #[schema(example = json!({"url": "https://hooks.example.com/services/T0/B0/x"}))]
    settings: BTreeMap<String, String>,
    /// Minimum severity of the alerts that the channel receives.
    #[serde(default)]
    #[schema(value_type = String, example = "notice")]
    least: AlertSeverity,
    #[serde(default = "yes")]
    #[schema(example = true)]
    enabled: bool,
    /// Reason why notifications to the channel are failing. Null if notifications are being delivered.
    #[serde(default)]
    #[schema(read_only)]
    problem: Option<String>,
    /// An opaque number that changes with every update. The ETag of revision 7 is `"r7"`.
    #[serde(default)]
    #[schema(read_only)]
    revision: u64,
}

/// The result of an alert channel test.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = TriedChannel)]
pub struct ChannelTestResponse {
    delivered: bool,
    /// The response to the test notification, or the reason why the notification could not be delivered.
    answer: String,
}

/// A silence: a temporary rule that mutes notifications for matching alerts.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct Silence {
    #[schema(example = "sil_01jd8m5x2q9v7k3w4r6t8y0z")]
    pub id: String,
    /// Name of the silenced rule. Null for all rules.
    pub rule: Option<String>,
    /// The resource whose alerts are muted, such as an edge or a region. Null for all resources.
    pub subject: Option<String>,
    #[schema(format = DateTime)]
    pub until: Option<String>,
    pub reason: String,
    pub created_by: String,
}

/// Settings for a new silence.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewSilence {
    /// Name of the alert rule whose notifications to mute. Required unless `allRules` is set.
    #[serde(default)]
    #[schema(example = "node-lost")]
    rule: String,
    /// Resource whose alerts to mute, such as an edge or a region. Default: all resources.
    #[serde(default)]
    #[schema(example = "eu-west-1")]
    subject: String,
    /// How long to mute notifications, such as "2h".
    #[serde(default, rename = "for")]
    #[schema(example = "2h")]
    time: Option<String>,
    /// Time when the silence expires. Cannot be combined with `for`.
    #[serde(default)]
    #[schema(format = DateTime)]
    until: Option<String>,
    #[schema(example = "disk replacement")]
    reason: String,
    /// Confirms that `rule` is empty, so the silence matches every rule. Required in that case.
    #[serde(default, rename = "allRules")]
    all_rules: bool,
}

/// The reason for taking an edge out of service (cordon) or returning it to service (uncordon).
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, default)]
pub struct CordonReason {
    #[schema(example = "disk replacement")]
    pub reason: String,
}

fn yes() -> bool {
    true
}

fn warning() -> AlertSeverity {
    AlertSeverity::Warning
}

impl From<admin::Alert> for Alert {
    fn from(alert: admin::Alert) -> Self {
        Self {
            severity: AlertSeverity::of(alert.severity()),
            id: alert.id,
            rule: alert.rule,
            subject: some(alert.subject),
            summary: alert.summary,
            value: alert.value,
            began_at: time(alert.began_at_ms),
            ended_at: time(alert.ended_at_ms),
            told: alert.told,
            silenced: alert.silenced,
        }
    }
}

impl From<admin::AlertRule> for AlertRule {
    fn from(rule: admin::AlertRule) -> Self {
        Self {
            kind: RuleType::of(rule.kind()),
            severity: AlertSeverity::of(rule.severity()),
            name: rule.name,
            figure: rule.figure,
            by: rule.by,
            below: rule.below,
            bound: rule.bound,
            time: Some(Span::millis(rule.for_ms).to_string()),
            channels: rule.channels,
            enabled: rule.enabled,
            built_in: rule.built_in,
            note: rule.note,
            revision: rule.revision,
        }
    }
}

impl AlertRule {
    /// # Errors
    /// If `for` is not a valid duration.
    pub fn into_wire(self) -> Result<admin::AlertRule, InvalidField> {
        Ok(admin::AlertRule {
            name: self.name,
            kind: self.kind.wire(),
            figure: self.figure,
            by: self.by,
            below: self.below,
            bound: self.bound,
            for_ms: self.time.map_or(Ok(0), |text| span("for", &text))?,
            severity: self.severity.wire(),
            channels: self.channels,
            enabled: self.enabled,
            built_in: false,
            note: self.note,
            revision: 0,
        })
    }
}

impl From<admin::AcknowledgeExpiryResponse> for AcknowledgedExpiry {
    fn from(response: admin::AcknowledgeExpiryResponse) -> Self {
        let convert = |loss: admin::ExpiryLoss| ExpiryLoss {
            vault: loss.vault,
            files: loss.files,
            last_expired_at: time(loss.last_expired_at_ms),
        };
        Self { losses: response.losses.into_iter().map(convert).collect() }
    }
}

impl From<admin::Figure> for MetricInfo {
    fn from(admin::Figure { name, unit, by, note }: admin::Figure) -> Self {
        Self { name, unit, by, note }
    }
}

impl From<admin::ListRulesResponse> for AlertRules {
    fn from(list: admin::ListRulesResponse) -> Self {
        Self {
            items: list.rules.into_iter().map(AlertRule::from).collect(),
            figures: list.figures.into_iter().map(MetricInfo::from).collect(),
        }
    }
}

impl From<admin::AlertChannel> for AlertChannel {
    fn from(channel: admin::AlertChannel) -> Self {
        Self {
            kind: ChannelType::of(channel.kind()),
            least: AlertSeverity::of(channel.least()),
            name: channel.name,
            settings: channel.settings.into_iter().collect(),
            enabled: channel.enabled,
            problem: some(channel.problem),
            revision: channel.revision,
        }
    }
}

impl From<AlertChannel> for admin::AlertChannel {
    fn from(channel: AlertChannel) -> Self {
        Self {
            name: channel.name,
            kind: channel.kind.wire(),
            settings: channel.settings.into_iter().collect(),
            least: channel.least.wire(),
            enabled: channel.enabled,
            problem: String::new(),
            revision: 0,
        }
    }
}

impl From<admin::TestChannelResponse> for ChannelTestResponse {
    fn from(response: admin::TestChannelResponse) -> Self {
        Self { delivered: response.delivered, answer: response.answer }
    }
}

impl From<admin::Silence> for Silence {
    fn from(silence: admin::Silence) -> Self {
        Self {
            id: silence.id,
            rule: some(silence.rule),
            subject: some(silence.subject),
            until: time(silence.until_ms),
            reason: silence.reason,
            created_by: silence.created_by,
        }
    }
}

impl NewSilence {
    /// # Errors
    /// If a time or duration is invalid, or both `for` and `until` are set.
    pub fn into_request(self) -> Result<admin::CreateSilenceRequest, InvalidField> {
        let until_ms = match (self.time, self.until) {
            (None, until) => moment("until", until)?,
            (Some(text), None) => now_ms().saturating_add(span("for", &text)?),
            (Some(_), Some(_)) => {
                let problem = "cannot be combined with \"for\"";
                return Err(InvalidField::new("until", problem));
            }
        };
        let Self { rule, subject, reason, all_rules, .. } = self;
        Ok(admin::CreateSilenceRequest { rule, subject, until_ms, reason, all_rules })
    }
}
