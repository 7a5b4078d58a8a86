//! The health report in `wcdn status`.

use std::io;

use wcdn_proto::pb::admin::v1::GetStatusResponse;

use crate::{
    output::Output,
    table::{Cell, Table, Tone},
};

/// Prints the report's four answers. Quiet output omits them, because scripts expect a single row.
pub(super) fn print(output: &Output, status: &GetStatusResponse) -> io::Result<()> {
    if output.is_quiet() {
        return Ok(());
    }
    let Some(report) = &status.health else {
        if let Some(backups) = &status.backups {
            output.remark(&format!("Backups: {}", backups.summary))?;
        }
        return output.remark("This control plane is too old to report health; run `wcdn doctor`.");
    };
    let mut table = Table::new(["HEALTH", "STATE", "DETAILS"]);
    for (question, answer) in [
        ("serving", &report.serving),
        ("funding", &report.funding),
        ("backups", &report.backups),
        ("jobs", &report.jobs),
    ] {
        let Some(answer) = answer else { continue };
        let tone = match answer.state.as_str() {
            "ok" => Tone::Good,
            "critical" => Tone::Bad,
            _ => Tone::Doubtful,
        };
        let details = format!("{} {}", answer.summary, answer.details.join(" "));
        table.row([question.into(), Cell::toned(&answer.state, tone), details.trim_end().into()]);
    }
    output.remark("")?;
    output.uncut_table(&table)
}
