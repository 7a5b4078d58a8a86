//! Commands that list, save and delete alert rules.

use serde::Serialize;
use tonic::{Code, Status};
use wcdn_json::{alerts::MetricInfo, some};
use wcdn_proto::{
    Span,
    pb::admin::v1::{
        AlertRule, DeleteRuleRequest, ListRulesRequest, ListRulesResponse, RuleKind,
        SetRuleRequest, Severity,
    },
};

use super::{SaveMode, save_mode::unchanged_since, severity_label};
use crate::{
    args::{RuleArgs, RuleKindArg},
    client::{Admin, Client},
    failure::Failure,
    outcome::CommandOutcome,
    output::Output,
    table::{Cell, Table, Tone},
    text,
};

const RULE_LABEL: &str = "the rule";

/// The API's name for grouping by edge.
const EDGE_DIMENSION: &str = "node";

#[derive(Debug, Serialize)]
struct RuleListJson {
    rules: Vec<RuleJson>,
}

/// Differs from REST: `by` is null, not empty, without grouping.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
struct RuleJson {
    name: String,
    kind: &'static str,
    figure: String,
    by: Option<String>,
    below: bool,
    bound: f64,
    #[serde(rename = "for")]
    time: String,
    severity: &'static str,
    channels: Vec<String>,
    enabled: bool,
    built_in: bool,
    note: String,
}

#[derive(Debug, Serialize)]
struct MetricListJson {
    figures: Vec<MetricInfo>,
}

pub(super) async fn list(client: &mut Client, output: &Output) -> Result<CommandOutcome, Failure> {
    print_rules(output, fetch_rules(client).await?.rules)
}

pub(super) async fn list_metrics(
    client: &mut Client,
    output: &Output,
) -> Result<CommandOutcome, Failure> {
    let metrics = fetch_rules(client).await?.figures;
    if output.is_json() {
        output
            .document(&MetricListJson { figures: metrics.into_iter().map(Into::into).collect() })?;
        return Ok(CommandOutcome::Done);
    }
    let mut table = Table::new(["NAME", "UNIT", "GROUP BY", "DESCRIPTION"]);
    for metric in &metrics {
        let dimensions = Vec::from_iter(metric.by.iter().map(|by| dimension_label(output, by)));
        table.row([
            (&metric.name).into(),
            (&metric.unit).into(),
            dimensions.join(" ").into(),
            (&metric.note).into(),
        ]);
    }
    output.table(&table)?;
    Ok(CommandOutcome::Done)
}

/// Saves a rule, applying the given flags on top of its current settings.
pub(super) async fn save_rule(
    client: &mut Client,
    output: &Output,
    args: RuleArgs,
    mode: SaveMode,
) -> Result<CommandOutcome, Failure> {
    let rules = fetch_rules(client).await?.rules;
    let existing = rules.into_iter().find(|rule| rule.name == args.name);
    mode.check_existence("alerts", &args.name, existing.is_some())?;
    let precondition = Some(unchanged_since(existing.as_ref().map(|rule| rule.revision)));
    let existing = existing.unwrap_or_else(|| AlertRule {
        name: args.name.clone(),
        kind: RuleKind::Threshold.into(),
        severity: Severity::Warning.into(),
        enabled: true,
        ..AlertRule::default()
    });
    let rule = Some(apply_flags(existing, args));
    let rpc = async |admin: &mut Admin, request| admin.alerts.set_rule(request).await;
    let response = client
        .call(RULE_LABEL, SetRuleRequest { rule, precondition }, rpc)
        .await
        .map_err(replace_field_names_with_flags)?;
    print_rules(output, vec![client.present(RULE_LABEL, response.rule, "no rule")?])
}

pub(super) async fn delete(
    client: &mut Client,
    output: &Output,
    name: String,
) -> Result<CommandOutcome, Failure> {
    let rpc = async |admin: &mut Admin, request| admin.alerts.delete_rule(request).await;
    client.call(RULE_LABEL, DeleteRuleRequest { name: name.clone() }, rpc).await?;
    let remaining = fetch_rules(client).await.ok().map(|list| list.rules);
    output.remark(&describe_deletion(&name, remaining.as_deref()))?;
    Ok(CommandOutcome::Done)
}

/// Describes what deleting a rule did, given the remaining rules if the API key can list them.
fn describe_deletion(name: &str, remaining: Option<&[AlertRule]>) -> String {
    match remaining.map(|rules| rules.iter().any(|rule| rule.name == name && rule.built_in)) {
        Some(true) => format!("built-in alert rule {name} reset to its defaults"),
        Some(false) => format!("alert rule {name} deleted"),
        None => format!("custom settings of alert rule {name} deleted"),
    }
}

/// Replaces the API's field names in a validation error with the flags that set them.
fn replace_field_names_with_flags(mut failure: Failure) -> Failure {
    const FLAGS: [(&str, &str); 6] = [
        ("rule.name ", "the rule name "),
        ("rule.figure ", "--metric "),
        ("rule.by ", "--by "),
        ("rule.bound ", "the threshold (--above or --below) "),
        ("rule.for_ms ", "--for "),
        ("rule.note ", "--note "),
    ];
    if let Failure::Refused { status, .. } = &mut failure
        && status.code() == Code::InvalidArgument
    {
        let mut message = status.message().to_owned();
        for (field, flag) in FLAGS {
            message = message.replace(field, flag);
        }
        let details = status.details().to_vec();
        **status = Status::with_details(Code::InvalidArgument, message, details.into());
    }
    failure
}

async fn fetch_rules(client: &mut Client) -> Result<ListRulesResponse, Failure> {
    let rpc = async |admin: &mut Admin, request| admin.alerts.list_rules(request).await;
    client.call("the rule list", ListRulesRequest {}, rpc).await
}

fn apply_flags(mut rule: AlertRule, args: RuleArgs) -> AlertRule {
    if let Some(kind) = args.kind {
        rule.kind = RuleKind::from(kind).into();
    }
    if let Some(severity) = args.severity {
        rule.severity = Severity::from(severity).into();
    }
    if let Some(threshold) = args.above.or(args.below) {
        (rule.bound, rule.below) = (threshold, args.below.is_some());
    }
    if args.any_channel || !args.channels.is_empty() {
        rule.channels = args.channels;
    }
    if args.enable || args.disable {
        rule.enabled = args.enable;
    }
    rule.figure = args.figure.unwrap_or(rule.figure);
    rule.by = args.by.unwrap_or(rule.by);
    if rule.by == "edge" {
        rule.by = EDGE_DIMENSION.to_owned();
    }
    rule.for_ms = args.time.map_or(rule.for_ms, |time| text::millis(time.duration()));
    rule.note = args.note.unwrap_or(rule.note);
    rule
}

fn print_rules(output: &Output, rules: Vec<AlertRule>) -> Result<CommandOutcome, Failure> {
    let rules: Vec<_> = rules.into_iter().map(RuleJson::from).collect();
    if output.is_json() {
        output.document(&RuleListJson { rules })?;
        return Ok(CommandOutcome::Done);
    }
    let mut table = Table::new(["NAME", "STATE", "SEVERITY", "CHANNELS", "CONDITION"]);
    for rule in &rules {
        let state = match (rule.enabled, rule.built_in) {
            (false, _) => Cell::toned("disabled", Tone::Doubtful),
            (true, true) => "built in".into(),
            (true, false) => output.wording("custom", "set").into(),
        };
        let channels = rule.channels.join(" ");
        table.row([
            (&rule.name).into(),
            state,
            rule.severity.into(),
            if channels.is_empty() { "all".into() } else { channels.into() },
            rule.describe_condition(output).into(),
        ]);
    }
    output.table(&table)?;
    Ok(CommandOutcome::Done)
}

impl RuleJson {
    /// Describes the rule's firing condition in words.
    fn describe_condition(&self, output: &Output) -> String {
        let Self { figure: metric, bound: threshold, time, .. } = self;
        let by = self.by.as_deref().map(|by| dimension_label(output, by));
        let by = by.map(|by| format!(" by {by}")).unwrap_or_default();
        let direction = if self.below { "below" } else { "above" };
        let duration_suffix = if time == "0ms" { String::new() } else { format!(" for {time}") };
        match self.kind {
            "pattern" => output.wording(
                format!("{threshold} {metric} events within {time}"),
                format!("{threshold} times {metric} within {time}"),
            ),
            "trend" => {
                let trend = output.wording("at the current trend", "if it goes on so");
                format!("{metric}{by} {direction} {threshold} within {time}, {trend}")
            }
            "anomaly" => {
                let (unit, baseline) =
                    output.wording(("deviations", "its baseline"), ("spreads", "usual"));
                format!("{metric}{by} {threshold} {unit} {direction} {baseline}{duration_suffix}")
            }
            _ => format!("{metric}{by} {direction} {threshold}{duration_suffix}"),
        }
    }
}

impl From<AlertRule> for RuleJson {
    fn from(rule: AlertRule) -> Self {
        let kind = match rule.kind() {
            RuleKind::Unspecified | RuleKind::Threshold => "threshold",
            RuleKind::Anomaly => "anomaly",
            RuleKind::Trend => "trend",
            RuleKind::Pattern => "pattern",
        };
        Self {
            kind,
            severity: severity_label(rule.severity()),
            name: rule.name,
            figure: rule.figure,
            by: some(rule.by),
            below: rule.below,
            bound: rule.bound,
            time: Span::millis(rule.for_ms).to_string(),
            channels: rule.channels,
            enabled: rule.enabled,
            built_in: rule.built_in,
            note: rule.note,
        }
    }
}

impl From<RuleKindArg> for RuleKind {
    fn from(arg: RuleKindArg) -> Self {
        match arg {
            RuleKindArg::Threshold => Self::Threshold,
            RuleKindArg::Anomaly => Self::Anomaly,
            RuleKindArg::Trend => Self::Trend,
            RuleKindArg::Pattern => Self::Pattern,
        }
    }
}

fn dimension_label<'a>(output: &Output, dimension: &'a str) -> &'a str {
    if dimension == EDGE_DIMENSION { output.wording("edge", dimension) } else { dimension }
}

#[cfg(test)]
mod tests {
    use clap::Parser as _;

    use super::*;
    use crate::args::{AlertsCommand, Args, Command, RulesCommand};

    fn said(line: &str) -> RuleArgs {
        let line = format!("wcdn alerts rules set {line}");
        let args = Args::try_parse_from(line.split(' ')).unwrap();
        let Command::Alerts(args) = args.command else { panic!("it is of alerts") };
        let Some(AlertsCommand::Rules { command: Some(RulesCommand::Set(rule)) }) = args.command
        else {
            panic!("it sets a rule")
        };
        *rule
    }

    #[test]
    fn rule_update_keeps_omitted_fields() {
        let before = AlertRule {
            figure: "error_rate".to_owned(),
            bound: 5.0,
            for_ms: 120_000,
            channels: vec!["ops".to_owned()],
            enabled: true,
            ..AlertRule::default()
        };
        assert_eq!(apply_flags(before.clone(), said("errors")), before);
        let lower = AlertRule { bound: 2.0, below: true, ..before.clone() };
        assert_eq!(apply_flags(before.clone(), said("errors --below 2")), lower);
        let off = AlertRule { enabled: false, channels: Vec::new(), ..before.clone() };
        assert_eq!(apply_flags(before, said("errors --disable --any-channel")), off);
    }

    #[test]
    fn rule_condition_is_described_in_readable_text() {
        let output =
            Output::new(crate::args::OutputArgs { json: false, quiet: false, verbose: false });
        let when = |line| {
            let rule = AlertRule { kind: RuleKind::Threshold.into(), ..AlertRule::default() };
            RuleJson::from(apply_flags(rule, said(line))).describe_condition(&output)
        };
        assert_eq!(
            when("a --figure cpu --by node --above 80 --for 10m"),
            "cpu by edge above 80 for 10m"
        );
        assert_eq!(apply_flags(AlertRule::default(), said("a --by edge")).by, "node");
        assert_eq!(when("a --figure nodes_live --below 1"), "nodes_live below 1");
        let line = "a --kind pattern --figure key.refused --above 9 --for 1h";
        assert_eq!(when(line), "9 key.refused events within 1h");
    }

    #[test]
    fn a_validation_error_names_flags_and_keeps_its_codes() {
        use tonic_types::{ErrorDetails, StatusExt as _};

        let mut details = ErrorDetails::with_bad_request_violation("rule.figure", "is unknown");
        details.set_error_info("INVALID_REQUEST", "wcdn", std::collections::HashMap::new());
        let message = "rule.for_ms is too long; rule.figure is unknown";
        let status = Box::new(Status::with_error_details(Code::InvalidArgument, message, details));
        let failure = Failure::Refused { what: RULE_LABEL, address: String::new(), status };
        assert_eq!(
            replace_field_names_with_flags(failure).line_for_scripts(),
            "--for is too long; --metric is unknown (INVALID_ARGUMENT); error code INVALID_REQUEST"
        );
    }

    #[test]
    fn deleting_a_rule_reports_only_what_happened() {
        let rules = [AlertRule { name: "errors".into(), built_in: true, ..AlertRule::default() }];
        let result = |name| describe_deletion(name, Some(rules.as_slice()));
        assert_eq!(result("mine"), "alert rule mine deleted");
        assert_eq!(result("errors"), "built-in alert rule errors reset to its defaults");
        assert_eq!(describe_deletion("mine", None), "custom settings of alert rule mine deleted");
    }
}
