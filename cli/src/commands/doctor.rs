//! `wcdn doctor`: runs the deployment's checks and prints the results.

mod upload;
pub(super) mod walrus;

use wcdn_json::doctor::Diagnosis;
use wcdn_proto::pb::admin::v1::{Check, CheckStatus, DiagnoseRequest};

use crate::{
    args::DoctorArgs,
    client::{Admin, Client},
    failure::Failure,
    outcome::CommandOutcome,
    output::Output,
    progress::Progress,
    table::{Cell, Table, Tone},
    text::{NOTHING, count},
};

/// The control plane finishes within 25 s, which is longer than the default `--call-timeout`.
const CALL_TIMEOUT: std::time::Duration = std::time::Duration::from_secs(30);

pub(super) async fn run(
    client: &mut Client,
    output: &Output,
    args: DoctorArgs,
) -> Result<CommandOutcome, Failure> {
    client.raise_call_timeout(CALL_TIMEOUT);
    let request =
        DiagnoseRequest { blob_id: args.blob.map(|id| id.to_string()).unwrap_or_default() };
    let rpc = async |admin: &mut Admin, request| admin.doctor.diagnose(request).await;
    let progress = Progress::new(output.is_quiet());
    let diagnosis = Box::pin(client.call("the doctor request", request, rpc));
    let mut checks = progress.during("checking the network", diagnosis).await?.checks;
    if let Some(vault) = args.upload {
        let check = Box::pin(upload::check_upload(client, output, vault, args.timeout));
        checks.push(progress.during("storing a test file on Walrus", check).await);
    }
    let count_with_status = |status| checks.iter().filter(|check| check.status() == status).count();
    let (passed, warnings) =
        (count_with_status(CheckStatus::Pass), count_with_status(CheckStatus::Warn));
    let failed = checks.len() - passed - warnings;
    let total = checks.len();
    checks.retain(|check| !output.is_quiet() || check.status() != CheckStatus::Pass);
    if output.is_json() {
        output.document(&Diagnosis::from(checks))?;
    } else {
        output.uncut_table(&checks_table(output, &checks))?;
        output.remark("")?;
        let warnings = count(warnings as u64, "warning");
        output.remark(&format!("{passed} passed, {warnings}, {failed} failed"))?;
    }
    match failed {
        0 => Ok(CommandOutcome::Done),
        _ => Err(Failure::NotAll { failed, of: total, what: "checks failed" }),
    }
}

fn status_label(status: CheckStatus) -> (&'static str, Tone) {
    match status {
        CheckStatus::Pass => ("pass", Tone::Good),
        CheckStatus::Warn => ("warn", Tone::Doubtful),
        CheckStatus::Fail | CheckStatus::Unspecified => ("fail", Tone::Bad),
    }
}

fn checks_table(output: &Output, checks: &[Check]) -> Table<4> {
    let mut table = Table::new(["STATUS", "CHECK", "SUBJECT", "RESULT"]);
    for check in checks {
        let (status, tone) = status_label(check.status());
        let Check { name, subject, message, next_step, .. } = check;
        let result = if next_step.is_empty() {
            message.clone()
        } else {
            format!("{message}. Next: {next_step}")
        };
        let name = if name == "nodes" { output.wording("edges", "nodes") } else { name.as_str() };
        let subject = if subject.is_empty() { NOTHING } else { subject };
        table.row([Cell::toned(status, tone), name.into(), subject.into(), result.into()]);
    }
    table
}
