//! The outbox of webhook events, written in the same transaction as the audit log entry.
//!
//! Each event is one row, however many webhooks exist, and events without a subscriber are skipped. Details of files,
//! vaults and keys are looked up here, so that they reflect the state at the time of the event.

mod files;

use serde_json::{Value, json, value::to_raw_value};

use self::files::VersionSnapshot;
use super::model::{AffectedFile, Event, build_payload, events::event_types_for_audit_action};
use crate::{
    ROWS, StoreError, Tx,
    audit::model::{AuditAction, AuditDraft, AuditOutcome},
    db::statement::{Row, Statement},
    number,
};

/// Queues the subscribed events for audit entries that are being written at the time `at_ms`.
pub(crate) async fn enqueue_for_audit(
    tx: &mut Tx,
    drafts: &[AuditDraft],
    subscriptions: &str,
    at_ms: i64,
) -> Result<(), StoreError> {
    if subscriptions.is_empty() {
        return Ok(());
    }
    let subscriptions = super::parse_event_patterns(subscriptions);
    let is_subscribed = |kind: &str| subscriptions.iter().any(|pattern| pattern.matches(kind));
    let mut events = Vec::new();
    for draft in drafts.iter().filter(|draft| draft.outcome == AuditOutcome::Done) {
        if event_types_for_audit_action(draft.action).iter().any(|kind| is_subscribed(kind)) {
            events.extend(events_for_audit_entry(tx, draft).await?);
        }
    }
    events.retain(|event_draft| is_subscribed(&event_draft.event.kind));
    files::add_site_paths(tx, &mut events).await?;
    let events = events.into_iter().map(|event_draft| event_draft.into_event(number(at_ms)));
    append_events(tx, &events.collect::<Result<Vec<_>, _>>()?).await
}

/// Returns whether this database queues events and audit entries before numbering them.
pub(crate) fn is_queued(tx: &Tx) -> bool {
    tx.backend_name() != "SQLite"
}

/// Appends events to the outbox, or on PostgreSQL to its queue.
pub(super) async fn append_events(tx: &mut Tx, events: &[Event]) -> Result<(), StoreError> {
    if events.is_empty() {
        return Ok(());
    }
    if is_queued(tx) {
        for events in events.chunks(ROWS) {
            let mut insert = Statement::new(
                tx,
                "INSERT INTO outbox_queue (kind, subject, vault, owner, key, body) VALUES ",
            );
            insert.rows(events, bind_event);
            insert.build().execute(&mut **tx).await?;
        }
        return Ok(());
    }
    let count = i64::try_from(events.len()).unwrap_or(i64::MAX);
    let last: i64 = sqlx::query_scalar(
        "UPDATE audit_head SET events = events + $1 WHERE one = 1 RETURNING events",
    )
    .bind(count)
    .fetch_one(&mut **tx)
    .await?;
    let numbers = last - count + 1..=last;
    let events: Vec<(i64, &Event)> = numbers.zip(events).collect();
    for events in events.chunks(ROWS) {
        let mut insert = Statement::new(
            tx,
            "INSERT INTO outbox (number, kind, subject, vault, owner, key, body) VALUES ",
        );
        insert.rows(events, |row, (number, event)| bind_event(row.bind(*number), event));
        insert.build().execute(&mut **tx).await?;
    }
    Ok(())
}

fn bind_event(row: &mut Row<'_>, event: &Event) {
    let Event { kind, subject, vault, owner, key, body } = event;
    row.bind(kind).bind(subject).bind(vault).bind(owner).bind(key).bind(body);
}

/// An event and its payload, before serialization.
struct EventDraft {
    event: Event,
    data: Value,
}

impl EventDraft {
    fn new(kind: &str, subject: &str, data: Value) -> Self {
        let (kind, subject) = (kind.to_owned(), subject.to_owned());
        Self { event: Event { kind, subject, ..Event::default() }, data }
    }

    fn into_event(self, at_ms: u64) -> Result<Event, StoreError> {
        let Self { event, data } = self;
        let data = to_raw_value(&data).map_err(|_| StoreError::Damaged { what: "event" })?;
        Ok(Event { body: build_payload(&event.kind, at_ms, &data), ..event })
    }
}

/// Converts an audit entry to its webhook events.
async fn events_for_audit_entry(
    tx: &mut Tx,
    draft: &AuditDraft,
) -> Result<Vec<EventDraft>, StoreError> {
    let kinds = event_types_for_audit_action(draft.action);
    let kind = kinds.first().copied().unwrap_or_default();
    let class = draft.action.as_str().split('.').next().unwrap_or_default();
    Ok(match (class, draft.action) {
        (
            _,
            AuditAction::CERTIFY
            | AuditAction::FILE_STORE
            | AuditAction::FILE_DELAY
            | AuditAction::FILE_FAIL,
        ) => {
            let blobs = draft.files.iter().filter_map(|file| match file {
                AffectedFile::WithContent(blob) => Some(blob.clone()),
                _ => None,
            });
            let files = VersionSnapshot::of_blobs(tx, blobs.collect()).await?;
            files.iter().map(|file| file.to_event(kind, draft)).collect()
        }
        (_, AuditAction::FILE_DELETE) => files::deletion_events(tx, draft).await?,
        (_, AuditAction::FILE_REPACK) => files::repack_events(tx, kind, draft).await?,
        (_, AuditAction::FILE_SERVE | AuditAction::FILE_EXPIRE) => {
            let files = VersionSnapshot::of_versions(tx, &draft.files).await?;
            files.iter().map(|file| file.to_event(kind, draft)).collect()
        }
        ("file", _) => {
            let Some(file) = VersionSnapshot::of_file(tx, &draft.target).await? else {
                return Ok(Vec::new());
            };
            // A file that is already on Walrus gets no later certification, so that event is sent now.
            let count = if file.is_certified() { kinds.len() } else { 1 };
            kinds.iter().take(count).map(|kind| file.to_event(kind, draft)).collect()
        }
        (_, AuditAction::DOMAIN_CERTIFICATE) if draft.detail["deleted"] == true => Vec::new(),
        ("tenant", _) if draft.detail["kind"] == "owner" => {
            let mut event_draft = EventDraft::new(kind, &draft.target, audit_payload(draft));
            event_draft.event.owner.clone_from(&draft.target);
            vec![event_draft]
        }
        ("vault" | "site" | "domain" | "tenant", _) => vec![vault_event(tx, kind, draft).await?],
        ("key", _) => vec![key_event(tx, kind, &draft.target, draft).await?],
        ("webhook", _) => {
            let creator = draft.detail["madeBy"].as_str().unwrap_or_default();
            vec![key_event(tx, kind, creator, draft).await?]
        }
        (_, AuditAction::ORIGINS) => origin_events(draft),
        _ => vec![EventDraft::new(kind, ordering_subject(draft), audit_payload(draft))],
    })
}

/// Returns an audit entry's detail, with its target and author added.
fn audit_payload(draft: &AuditDraft) -> Value {
    let mut data = draft.detail.clone();
    if !draft.target.is_empty() {
        data["id"] = json!(draft.target);
    }
    data["by"] = json!(draft.author.name);
    if draft.count > 1 {
        data["count"] = json!(draft.count);
    }
    data
}

/// Returns the subject by which an event is ordered. Events about one node, alert, region or single blob are delivered
/// in order.
fn ordering_subject(draft: &AuditDraft) -> &str {
    match draft.action.as_str() {
        action
            if ["node.", "alert.", "region."].iter().any(|prefix| action.starts_with(prefix)) =>
        {
            &draft.target
        }
        _ if draft.detail["ids"] == 1 => draft.detail["some"][0].as_str().unwrap_or_default(),
        _ => "",
    }
}

async fn vault_event(
    tx: &mut Tx,
    kind: &str,
    draft: &AuditDraft,
) -> Result<EventDraft, StoreError> {
    let owner: Option<String> = sqlx::query_scalar("SELECT owner FROM vaults WHERE id = $1")
        .bind(&draft.target)
        .fetch_optional(&mut **tx)
        .await?;
    // For a deleted vault, the audit entry has the owner.
    let audited_owner = || draft.detail["owner"].as_str().unwrap_or_default().to_owned();
    let mut event_draft = EventDraft::new(kind, &draft.target, audit_payload(draft));
    event_draft.event.vault.clone_from(&draft.target);
    event_draft.event.owner = owner.unwrap_or_else(audited_owner);
    Ok(event_draft)
}

/// Builds an event about an API key, given by ID or name. A name never looks like an ID.
async fn key_event(
    tx: &mut Tx,
    kind: &str,
    key: &str,
    draft: &AuditDraft,
) -> Result<EventDraft, StoreError> {
    let found: Option<(String, String)> =
        sqlx::query_as("SELECT id, name FROM api_keys WHERE id = $1 OR name = $1")
            .bind(key)
            .fetch_optional(&mut **tx)
            .await?;
    let (id, name) = found.unwrap_or_default();
    let mut event_draft = EventDraft::new(kind, &draft.target, audit_payload(draft));
    if event_draft.data["name"].is_null() {
        event_draft.data["name"] = json!(name);
    }
    event_draft.event.key = id;
    Ok(event_draft)
}

/// Builds an event for each origin that was ejected or has returned, or else one general change event.
fn origin_events(draft: &AuditDraft) -> Vec<EventDraft> {
    let listed = |when: &str| -> Vec<Value> {
        let lists = ["origins", "publishers"].map(|list| draft.detail[when][list].as_array());
        lists.into_iter().flatten().flatten().cloned().collect()
    };
    let (before, after) = (listed("before"), listed("after"));
    let is_ejected = |origin: &Value| origin["ejected"] == true;
    let changed = after.iter().filter_map(|origin| {
        let is_same =
            |former: &&Value| former["name"] == origin["name"] && former["url"] == origin["url"];
        let former = before.iter().find(is_same)?;
        let kind = match (is_ejected(former), is_ejected(origin)) {
            (false, true) => "system.origin_ejected",
            (true, false) => "system.origin_returned",
            _ => return None,
        };
        let mut data = origin.clone();
        data["by"] = json!(draft.author.name);
        Some(EventDraft::new(kind, origin["name"].as_str().unwrap_or_default(), data))
    });
    let changed: Vec<EventDraft> = changed.collect();
    if changed.is_empty() {
        let data = json!({"revision": draft.detail["after"]["revision"], "by": draft.author.name});
        return vec![EventDraft::new("system.origins_changed", "", data)];
    }
    changed
}
