//! `wcdn alerts`: lists alerts and manages rules, channels and silences.

mod channels;
mod rules;
mod save_mode;

use serde::Serialize;
use tonic_types::FieldViolation;
use wcdn_json::{alerts as json, time};
use wcdn_proto::pb::admin::v1::{
    AcknowledgeExpiryRequest, Alert, CreateSilenceRequest, DeleteSilenceRequest, ListAlertsRequest,
    ListSilencesRequest, Severity, Silence,
};

use self::save_mode::SaveMode;
use crate::{
    args::{AlertsArgs, AlertsCommand, RulesCommand, SeverityArg, SilencesCommand},
    client::{Admin, Client},
    failure::Failure,
    outcome::CommandOutcome,
    output::Output,
    table::{Cell, Table, Tone},
    text::{self, Moment, NOTHING},
};

const SILENCE_LABEL: &str = "the silence";

#[derive(Debug, Serialize)]
struct AlertListJson {
    alerts: Vec<json::Alert>,
}

#[derive(Debug, Serialize)]
struct SilenceListJson {
    silences: Vec<json::Silence>,
}

pub(super) async fn run(
    client: &mut Client,
    output: &Output,
    args: AlertsArgs,
) -> Result<CommandOutcome, Failure> {
    use {AlertsCommand as C, RulesCommand as R};
    match args.command.unwrap_or(C::List(args.list)) {
        C::List(args) => list(client, output, args.ended, args.limit).await,
        C::Acknowledge => acknowledge(client, output).await,
        C::Figures => rules::list_metrics(client, output).await,
        C::Rules { command } => match command.unwrap_or(R::List) {
            R::List => rules::list(client, output).await,
            R::Create(args) => rules::save_rule(client, output, *args, SaveMode::Create).await,
            R::Update(args) => rules::save_rule(client, output, *args, SaveMode::Update).await,
            R::Set(args) => rules::save_rule(client, output, *args, SaveMode::Either).await,
            R::Delete { rule } => rules::delete(client, output, rule).await,
        },
        C::Channels(args) => channels::run(client, output, args).await,
        C::Silences { command } => run_silences(client, output, command).await,
    }
}

async fn run_silences(
    client: &mut Client,
    output: &Output,
    command: Option<SilencesCommand>,
) -> Result<CommandOutcome, Failure> {
    use SilencesCommand as C;
    match command.unwrap_or(C::List) {
        C::Create { rule, all_rules, subject, time, reason } => {
            let until_ms = Moment::now().unix_ms().saturating_add(text::millis(time.duration()));
            let (rule, subject) = (rule.unwrap_or_default(), subject.unwrap_or_default());
            let request = CreateSilenceRequest { rule, subject, until_ms, reason, all_rules };
            let rpc = async |admin: &mut Admin, request| admin.alerts.create_silence(request).await;
            let response = client.call(SILENCE_LABEL, request, rpc).await;
            let response = response.map_err(|it| it.reword_violations(name_rule_argument))?;
            print_silences(
                output,
                vec![client.present(SILENCE_LABEL, response.silence, "no silence")?],
            )
        }
        C::List => {
            let rpc = async |admin: &mut Admin, request| admin.alerts.list_silences(request).await;
            let response = client.call("the silence list", ListSilencesRequest {}, rpc).await?;
            print_silences(output, response.silences)
        }
        C::Delete { id } => {
            let rpc = async |admin: &mut Admin, request| admin.alerts.delete_silence(request).await;
            client.call(SILENCE_LABEL, DeleteSilenceRequest { id }, rpc).await?;
            output.remark("silence deleted")?;
            Ok(CommandOutcome::Done)
        }
    }
}

/// Restates the error for a silence without a rule. An unknown rule has its own error code.
fn name_rule_argument(violation: &FieldViolation) -> Option<FieldViolation> {
    let problem = "is required; to silence every rule, pass --all-rules";
    (violation.field == "rule").then(|| FieldViolation::new("a rule name", problem))
}

async fn list(
    client: &mut Client,
    output: &Output,
    include_resolved: bool,
    limit: u32,
) -> Result<CommandOutcome, Failure> {
    let (mut alerts, mut page_token) = (Vec::new(), String::new());
    // A page is also limited in bytes, so it can be shorter than requested.
    while let Ok(page_size @ 1..) = u32::try_from((limit as usize).saturating_sub(alerts.len())) {
        let request = ListAlertsRequest { ended: include_resolved, page_size, page_token };
        let rpc = async |admin: &mut Admin, request| admin.alerts.list_alerts(request).await;
        let page = client.call("the alert list", request, rpc).await?;
        alerts.extend(page.alerts);
        page_token = page.next_page_token;
        if page_token.is_empty() {
            break;
        }
    }
    if output.is_json() {
        output.document(&AlertListJson { alerts: alerts.into_iter().map(Into::into).collect() })?;
        return Ok(CommandOutcome::Done);
    }
    let mut table = Table::new(["SEVERITY", "STARTED", "RESOLVED", "RULE", "NOTIFIED", "SUMMARY"]);
    for alert in &alerts {
        let notified = match alert.told.join(" ") {
            _ if alert.silenced => "silenced".to_owned(),
            notified if notified.is_empty() => NOTHING.to_owned(),
            notified => notified,
        };
        table.row([
            severity_cell(alert),
            time(alert.began_at_ms).as_deref().unwrap_or(NOTHING).into(),
            time(alert.ended_at_ms).as_deref().unwrap_or(NOTHING).into(),
            (&alert.rule).into(),
            notified.into(),
            (&alert.summary).into(),
        ]);
    }
    output.table(&table)?;
    if alerts.is_empty() {
        output.remark(if include_resolved { "no alerts found" } else { "no alerts are firing" })?;
    }
    Ok(CommandOutcome::Done)
}

async fn acknowledge(client: &mut Client, output: &Output) -> Result<CommandOutcome, Failure> {
    let rpc = async |admin: &mut Admin, request| admin.alerts.acknowledge_expiry(request).await;
    let response = client.call("the acknowledgement", AcknowledgeExpiryRequest {}, rpc).await?;
    if output.is_json() {
        output.document(&json::AcknowledgedExpiry::from(response))?;
        return Ok(CommandOutcome::Done);
    }
    if response.losses.is_empty() {
        output.remark("no expired files to acknowledge")?;
        return Ok(CommandOutcome::Done);
    }
    let mut table = Table::new(["VAULT", "EXPIRED FILES", "LAST EXPIRY"]);
    for loss in &response.losses {
        table.row([
            (&loss.vault).into(),
            loss.files.to_string().into(),
            output.time(loss.last_expired_at_ms).into(),
        ]);
    }
    output.table(&table)?;
    output.remark("acknowledged; the alert renewing-files-expired resolves in about a minute")?;
    Ok(CommandOutcome::Done)
}

fn print_silences(output: &Output, silences: Vec<Silence>) -> Result<CommandOutcome, Failure> {
    let silences: Vec<_> = silences.into_iter().map(json::Silence::from).collect();
    if output.is_json() {
        output.document(&SilenceListJson { silences })?;
        return Ok(CommandOutcome::Done);
    }
    let mut table = Table::new(["ID", "RULE", "SUBJECT", "EXPIRES", "CREATED BY", "REASON"]);
    for silence in &silences {
        table.row([
            (&silence.id).into(),
            silence.rule.as_deref().unwrap_or("all").into(),
            silence.subject.as_deref().unwrap_or("all").into(),
            silence.until.as_deref().unwrap_or(NOTHING).into(),
            (&silence.created_by).into(),
            (&silence.reason).into(),
        ]);
    }
    output.table(&table)?;
    if silences.is_empty() {
        output.remark("no active silences")?;
    }
    Ok(CommandOutcome::Done)
}

fn severity_cell(alert: &Alert) -> Cell {
    let tone = match alert.severity() {
        _ if alert.ended_at_ms > 0 => Tone::Plain,
        Severity::Critical => Tone::Bad,
        _ => Tone::Doubtful,
    };
    Cell::toned(severity_label(alert.severity()), tone)
}

impl From<SeverityArg> for Severity {
    fn from(arg: SeverityArg) -> Self {
        match arg {
            SeverityArg::Notice => Self::Notice,
            SeverityArg::Warning => Self::Warning,
            SeverityArg::Critical => Self::Critical,
        }
    }
}

fn severity_label(severity: Severity) -> &'static str {
    match severity {
        Severity::Unspecified | Severity::Notice => "notice",
        Severity::Warning => "warning",
        Severity::Critical => "critical",
    }
}
