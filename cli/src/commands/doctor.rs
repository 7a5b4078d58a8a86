//! `wcdn doctor`: runs the deployment's checks and prints the results.

mod upload;

use serde::Serialize;
use wcdn_proto::pb::admin::v1::{Check, CheckStatus, DiagnoseRequest};

use crate::{
    args::DoctorArgs,
    client::{Admin, Client},
    failure::Failure,
    outcome::Outcome,
    output::Output,
    table::{Cell, Table, Tone},
    text::{NOTHING, count},
};

/// The control plane finishes within 25 s, which is longer than the default `--call-timeout`.
const CALL_TIMEOUT: std::time::Duration = std::time::Duration::from_secs(30);

#[derive(Debug, Serialize)]
struct Document<'a> {
    ok: bool,
    checks: Vec<Line<'a>>,
}

#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
struct Line<'a> {
    name: &'a str,
    subject: Option<&'a str>,
    status: &'static str,
    message: &'a str,
    next_step: Option<&'a str>,
}

pub(super) async fn run(
    client: &mut Client,
    output: &Output,
    args: DoctorArgs,
) -> Result<Outcome, Failure> {
    client.raise_call_timeout(CALL_TIMEOUT);
    let request =
        DiagnoseRequest { blob_id: args.blob.map(|id| id.to_string()).unwrap_or_default() };
    let rpc = async |admin: &mut Admin, request| admin.doctor.diagnose(request).await;
    let mut checks = client.call("the doctor request", request, rpc).await?.checks;
    if let Some(vault) = args.upload {
        checks.push(upload::check(client, vault, args.timeout).await);
    }
    let count_with_status = |status| checks.iter().filter(|check| check.status() == status).count();
    let (passed, warnings) =
        (count_with_status(CheckStatus::Pass), count_with_status(CheckStatus::Warn));
    let failed = checks.len() - passed - warnings;
    let total = checks.len();
    checks.retain(|check| !output.is_quiet() || check.status() != CheckStatus::Pass);
    if output.is_json() {
        output
            .document(&Document { ok: failed == 0, checks: checks.iter().map(line).collect() })?;
    } else {
        output.uncut_table(&table(&checks))?;
        output.remark("")?;
        let warnings = count(warnings as u64, "warning");
        output.remark(&format!("{passed} passed, {warnings}, {failed} failed"))?;
    }
    match failed {
        0 => Ok(Outcome::Done),
        _ => Err(Failure::NotAll { failed, of: total, what: "checks failed" }),
    }
}

fn line(check: &Check) -> Line<'_> {
    Line {
        name: &check.name,
        subject: Some(check.subject.as_str()).filter(|text| !text.is_empty()),
        status: label(check.status()).0,
        message: &check.message,
        next_step: Some(check.next_step.as_str()).filter(|text| !text.is_empty()),
    }
}

fn label(status: CheckStatus) -> (&'static str, Tone) {
    match status {
        CheckStatus::Pass => ("pass", Tone::Good),
        CheckStatus::Warn => ("warn", Tone::Doubtful),
        CheckStatus::Fail | CheckStatus::Unspecified => ("fail", Tone::Bad),
    }
}

fn table(checks: &[Check]) -> Table<4> {
    let mut table = Table::new(["STATUS", "CHECK", "SUBJECT", "RESULT"]);
    for check in checks {
        let (status, tone) = label(check.status());
        let Line { name, subject, message, next_step, .. } = line(check);
        let result = match next_step {
            Some(next_step) => format!("{message}. Next: {next_step}"),
            None => message.to_owned(),
        };
        let subject = subject.unwrap_or(NOTHING);
        table.row([Cell::toned(status, tone), name.into(), subject.into(), result.into()]);
    }
    table
}
