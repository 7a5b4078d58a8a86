//! The audit log: listed, taken away, and checked.

mod part;
pub(super) mod verify;

use std::{io::Write as _, path::PathBuf};

use serde::Serialize;
use wcdn_json::audit as json;
use wcdn_proto::pb::admin::v1::{
    AuditEntry, AuditFilter, AuditFormat, ExportAuditRequest, ListAuditRequest,
};

use self::part::Part;
use crate::{
    args::{FilterArgs, Format},
    client::{Admin, Client},
    failure::Failure,
    outcome::CommandOutcome,
    output::{self, Output},
    table::{Cell, Table, Tone},
    text::{self, Moment, NOTHING},
};

const WHAT: &str = "the audit log";

/// The most that the service gives at once.
const PAGE: u32 = 1_000;

#[derive(Debug, Serialize)]
struct Document {
    entries: Vec<json::AuditEntry>,
}

/// The latest entries, the latest last, as a log reads.
pub(super) async fn list(
    client: &mut Client,
    output: &Output,
    filter: FilterArgs,
    limit: u32,
) -> Result<CommandOutcome, Failure> {
    let filter = asked(filter);
    let (mut entries, mut page_token) = (Vec::new(), String::new());
    while entries.len() < limit as usize {
        let left = limit - u32::try_from(entries.len()).unwrap_or(limit);
        let (filter, page_size) = (Some(filter.clone()), left.min(PAGE));
        let question = ListAuditRequest { filter, page_size, page_token };
        let rpc = async |admin: &mut Admin, request| admin.audit.list_audit(request).await;
        let page = client.call(WHAT, question, rpc).await?;
        entries.extend(page.entries);
        page_token = page.next_page_token;
        if page_token.is_empty() {
            break;
        }
    }
    entries.reverse();
    if output.is_json() {
        let entries = entries.into_iter().map(entry_document).collect();
        output.document(&Document { entries })?;
        return Ok(CommandOutcome::Done);
    }
    let mut table =
        Table::new(["SEQ", "TIME", "KEY", "SOURCE IP", "ACTION", "OUTCOME", "COUNT", "TARGET"]);
    for entry in &entries {
        let time = text::time(entry.at_ms);
        let or_nothing =
            |text: &str| if text.is_empty() { NOTHING.to_owned() } else { text.to_owned() };
        let tone = if entry.outcome == "done" { Tone::Plain } else { Tone::Doubtful };
        let shows_id = output.shows_details() || entry.target_name.is_empty();
        let target = if shows_id { &entry.target } else { &entry.target_name };
        table.row([
            entry.seq.to_string().into(),
            time.as_deref().unwrap_or(NOTHING).into(),
            or_nothing(&entry.key_name).into(),
            or_nothing(&entry.address).into(),
            (&entry.action).into(),
            Cell::toned(&entry.outcome, tone),
            entry.count.to_string().into(),
            target.into(),
        ]);
    }
    output.table(&table)?;
    if entries.is_empty() {
        output.remark("no matching audit log entries")?;
    }
    Ok(CommandOutcome::Done)
}

/// Writes entries to a file that only its owner may read, or to standard output.
pub(super) async fn export(
    client: &mut Client,
    output: &Output,
    filter: FilterArgs,
    format: Format,
    to: Option<PathBuf>,
) -> Result<CommandOutcome, Failure> {
    let format = match format {
        Format::Jsonl => AuditFormat::Jsonl,
        Format::Csv => AuditFormat::Csv,
    };
    let question = ExportAuditRequest { filter: Some(asked(filter)), format: format.into() };
    let rpc = async |admin: &mut Admin, request| admin.audit.export_audit(request).await;
    let mut lines = client.open(WHAT, question, rpc).await?;
    let mut part = to.map(Part::open).transpose()?;
    let (mut stdout, mut count) = (output::data(), 0_u64);
    while let Some(next) = client.next_in_time(WHAT, &mut lines).await? {
        count += next.lines.iter().filter(|byte| **byte == b'\n').count() as u64;
        match &mut part {
            Some(part) => part.file.write_all(&next.lines)?,
            None => stdout.write_all(&next.lines)?,
        }
    }
    match part {
        Some(part) => {
            let path = part.finish()?;
            output.remark(&format!(
                "exported {} to {}",
                text::count(count, "line"),
                path.display()
            ))?;
        }
        None => stdout.flush()?,
    }
    Ok(CommandOutcome::Done)
}

fn asked(args: FilterArgs) -> AuditFilter {
    AuditFilter {
        from_ms: args.from.map_or(0, Moment::unix_ms),
        until_ms: args.until.map_or(0, Moment::unix_ms),
        class: args.class.unwrap_or_default(),
        action: args.action.unwrap_or_default(),
        outcome: args.outcome.unwrap_or_default(),
        key: args.key.unwrap_or_default(),
        target: args.target.unwrap_or_default(),
        request_id: args.request_id.unwrap_or_default(),
    }
}

/// Differs from REST: unset text fields are empty, and an unset time is the Unix epoch, instead of null.
fn entry_document(entry: AuditEntry) -> json::AuditEntry {
    let mut document = json::AuditEntry { at: text::time(entry.at_ms), ..entry.into() };
    let json::AuditEntry { key_id, key_name, address, request_id, target, .. } = &mut document;
    for field in [key_id, key_name, address, request_id, target] {
        field.get_or_insert_default();
    }
    document
}
