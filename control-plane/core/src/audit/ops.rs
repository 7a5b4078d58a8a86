//! The audit log: looked at, and taken away as text.

use std::fmt::Write as _;

use jiff::Timestamp;
use wcdn_proto::{
    audit::{AuditChain, AuditEntry, AuditLine},
    pb::admin::v1::{self as admin, AuditFormat},
    written::push_csv_field,
};
use wcdn_store::audit::{
    Ends, Filter, Order,
    model::{AuditCategory, AuditDraft},
};

use super::names::add_target_names;
use crate::{
    auth::{Caller, Operation},
    ops::{
        page,
        page::{PageBuilder, invalid_page_token_error},
        parse,
        streams::{ResponseReceiver, ResponseSender, StreamFactory},
    },
    records::Records,
    refusal::Refusal,
};

/// Size at which a message of an export is sent. A stream buffers several messages.
const MESSAGE_BYTES: usize = 256 << 10;

/// The names of the fields in CSV.
const CSV_HEAD: &str = "seq,at_ms,class,action,outcome,key_id,key_name,address,request_id,target,count,\
    detail,previous,hash,at\r\n";

pub async fn list(
    records: &Records,
    _: &Caller,
    request: admin::ListAuditRequest,
) -> Result<admin::ListAuditResponse, Refusal> {
    let filter = filter(request.filter)?;
    let mut page = PageBuilder::new(request.page_size, &request.page_token)?;
    while let Some(rows) = page.next_batch_size() {
        let before = match page.cursor() {
            [] => u64::MAX,
            seq => u64::from_be_bytes(seq.try_into().map_err(|_| invalid_page_token_error())?),
        };
        let reading = records.store.audit(&filter, Order::LatestBefore(before), rows);
        let entries = records.store.in_time(reading).await?;
        let mut entries: Vec<_> = entries.into_iter().map(to_wire).collect();
        add_target_names(&records.store, &mut entries).await?;
        page.extend(entries.into_iter().map(|entry| (entry.seq.to_be_bytes().to_vec(), entry)));
    }
    let (entries, next_page_token) = page.finish();
    Ok(admin::ListAuditResponse { entries, next_page_token })
}

pub async fn export(
    records: &Records,
    streams: &StreamFactory,
    caller: &Caller,
    request: admin::ExportAuditRequest,
) -> Result<ResponseReceiver<admin::ExportAuditResponse>, Refusal> {
    let format = match request.format() {
        AuditFormat::Unspecified if request.format != 0 => {
            let problem = format!("is {}, which is not a known format", request.format);
            return Err(Refusal::invalid("format", problem));
        }
        AuditFormat::Unspecified | AuditFormat::Jsonl => AuditFormat::Jsonl,
        AuditFormat::Csv => AuditFormat::Csv,
    };
    let filter = filter(request.filter)?;
    let room = streams.acquire_permit(caller)?;
    let draft = AuditDraft::new_successful(
        AuditCategory::Operation,
        const { Operation::ExportAudit.audit_action() },
        caller.author(),
    );
    records.audit.note(AuditDraft { target: format.as_str_name().to_owned(), ..draft });
    // What has happened so far is in it.
    records.audit.write(false).await?;
    let export =
        Export { is_signed: format == AuditFormat::Jsonl && filter.is_empty(), filter, format };
    let ends = match records.audit.ends().await? {
        Ok(ends) => ends,
        Err(rewritten) if export.is_signed => return Err(rewritten.into()),
        // What can be read can be compared.
        Err(_) => records.store.in_time(records.store.audit_ends(0)).await?,
    };
    let records = records.clone();
    Ok(streams.spawn_operator_stream(room, caller, move |sender| async move {
        export.send(&records, &sender, ends).await
    }))
}

/// What is taken away.
struct Export {
    filter: Filter,
    format: AuditFormat,
    /// Whether it is the whole chain.
    is_signed: bool,
}

impl Export {
    /// What the log has from one end to the other, or why not.
    async fn send(
        &self,
        records: &Records,
        sender: &ResponseSender<admin::ExportAuditResponse>,
        Ends { last, floor, .. }: Ends,
    ) -> Result<(), Refusal> {
        if self.format == AuditFormat::Csv {
            sender.send(admin::ExportAuditResponse { lines: CSV_HEAD.into() }).await?;
        }
        let (mut after, mut chain) = (floor.seq, AuditChain::after(floor));
        let (mut largest, mut lines) = (None, String::new());
        while after < last.seq {
            let rows = page::batch_rows_for_byte_target(page::MAX_PAGE_BYTES, largest);
            let reading = records.store.audit_part(&self.filter, after, rows);
            let mut entries = records.store.in_time(reading).await??;
            let is_last = entries.len() < rows as usize;
            largest = entries.iter().map(|entry| entry.detail.get().len()).max();
            entries.retain(|entry| entry.seq <= last.seq);
            if self.is_signed {
                entries.iter().try_for_each(|entry| chain.follow(entry))?;
            }
            let Some(end) = entries.last() else { break };
            after = end.seq;
            for entry in entries {
                self.write(&mut lines, entry);
                if lines.len() >= MESSAGE_BYTES {
                    flush(sender, &mut lines).await?;
                }
            }
            if is_last {
                break;
            }
        }
        flush(sender, &mut lines).await?;
        if self.is_signed {
            let head = records.audit.sign(last, floor);
            chain.reaches(&head)?;
            let mut line = String::new();
            json(&mut line, &AuditLine::Head { head });
            sender.send(admin::ExportAuditResponse { lines: line.into() }).await?;
        }
        Ok(())
    }

    fn write(&self, lines: &mut String, entry: AuditEntry) {
        match self.format {
            AuditFormat::Csv => csv(lines, &entry),
            AuditFormat::Unspecified | AuditFormat::Jsonl => json(lines, &AuditLine::Entry(entry)),
        }
    }
}

/// Sends the buffered lines, if there are any.
async fn flush(
    sender: &ResponseSender<admin::ExportAuditResponse>,
    lines: &mut String,
) -> Result<(), Refusal> {
    if lines.is_empty() {
        return Ok(());
    }
    sender.send(admin::ExportAuditResponse { lines: std::mem::take(lines).into() }).await
}

fn json(lines: &mut String, line: &AuditLine) {
    lines.push_str(&serde_json::to_string(line).expect("texts and numbers are JSON"));
    lines.push('\n');
}

fn csv(lines: &mut String, entry: &AuditEntry) {
    let AuditEntry { seq, at_ms, count, previous, hash, .. } = entry;
    write!(lines, "{seq},{at_ms}").expect("writing to a string succeeds");
    for text in [
        &entry.class,
        &entry.action,
        &entry.outcome,
        &entry.key_id,
        &entry.key_name,
        &entry.address,
        &entry.request_id,
        &entry.target,
    ] {
        lines.push(',');
        push_csv_field(lines, text);
    }
    write!(lines, ",{count},").expect("writing to a string succeeds");
    push_csv_field(lines, entry.detail.get());
    // As spreadsheets know times, in UTC.
    let at = i64::try_from(*at_ms).ok().and_then(|at| Timestamp::from_millisecond(at).ok());
    let at = at.map(|at| at.strftime("%Y-%m-%d %H:%M:%S").to_string()).unwrap_or_default();
    write!(lines, ",{previous},{hash},{at}\r\n").expect("writing to a string succeeds");
}

fn to_wire(entry: AuditEntry) -> admin::AuditEntry {
    admin::AuditEntry {
        seq: entry.seq,
        at_ms: entry.at_ms,
        class: entry.class,
        action: entry.action,
        outcome: entry.outcome,
        key_id: entry.key_id,
        key_name: entry.key_name,
        address: entry.address,
        request_id: entry.request_id,
        target: entry.target,
        target_name: String::new(),
        count: entry.count,
        detail: entry.detail.get().to_owned(),
        previous: entry.previous.0.to_vec().into(),
        hash: entry.hash.0.to_vec().into(),
    }
}

/// Parses a filter. A value that matches no entry is not an error.
fn filter(given: Option<admin::AuditFilter>) -> Result<Filter, Refusal> {
    let given = given.unwrap_or_default();
    let text = |field: &str, text: String| -> Result<Option<String>, Refusal> {
        let text = parse::text(&format!("filter.{field}"), text)?;
        Ok(Some(text).filter(|text| !text.is_empty()))
    };
    Ok(Filter {
        from_ms: given.from_ms,
        until_ms: given.until_ms,
        class: text("class", given.class)?,
        action: text("action", given.action)?,
        outcome: text("outcome", given.outcome)?,
        key: text("key", given.key)?,
        target: text("target", given.target)?,
        request_id: text("request_id", given.request_id)?,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn csv_fields_are_quoted_as_needed_and_formulas_are_escaped() {
        for (text, expected) in [
            ("plain", "plain"),
            ("a,b", "\"a,b\""),
            ("say \"hi\"", "\"say \"\"hi\"\"\""),
            ("=1+1", "\"'=1+1\""),
            ("-", "\"'-\""),
            ("x;=1+1;y", "\"x;'=1+1;y\""),
            ("x; \"@a\"", "\"x;' \"\"@a\"\"\""),
            ("x\t+1", "\"x\t'+1\""),
            ("\u{ff1d}1", "\"'\u{ff1d}1\""),
            ("a=b", "a=b"),
        ] {
            let mut line = String::new();
            push_csv_field(&mut line, text);
            assert_eq!(line, expected);
        }
    }
}
