//! Purges by ID, by file selector, or of the whole cache.

use std::collections::BTreeMap;

use serde_json::json;
use wcdn_proto::{BlobId, Purge, RemovalTarget, Scope, pb::admin::v1 as admin};
use wcdn_store::{
    audit::model::AuditAction,
    files::log_change::Selector,
    fleet::pins::Spared,
    log::model::Action,
    now_ms,
    purge::bulk::model::{
        BulkBatch, BulkJob, BulkSummary, FileScanCursor, MAX_BLOBS_PER_BATCH, RemainingWork,
    },
};

use super::{
    append, bulk,
    former_patches::replace_former_patches,
    note_refused, urls,
    urls::{KeptPaths, UrlContext},
};
use crate::{
    auth::{Caller, Operation},
    files::ops::names::notify_edges,
    ops::parse,
    records::Records,
    refusal::Refusal,
};

const AUDIT_ACTION: AuditAction = Operation::Purge.audit_action();

/// Number of pages that a request reads itself before it leaves a selector to a bulk job.
const MAX_PAGES_BEFORE_BULK_JOB: usize = 32;

/// Purges IDs, URLs, selected files or everything. A blob ID gives access to the bytes, so a caller that cannot read files
/// sees only those IDs in an error that it sent itself.
pub async fn purge(
    records: &Records,
    urls: &UrlContext,
    caller: &Caller,
    request: admin::PurgeRequest,
) -> Result<admin::PurgeResponse, Refusal> {
    let sent = request.ids.clone();
    let mut result = Box::pin(execute_purge(records, urls, caller, request, &sent)).await;
    if let Err(Refusal::Pinned { spared }) = &mut result
        && caller.needs(Scope::FilesRead).is_err()
    {
        let sent = sent.iter().filter_map(|text| RemovalTarget::named(text).ok());
        let sent: Vec<BlobId> = sent.map(|it| it.id().blob()).collect();
        spared.some.retain(|id| sent.contains(id));
    }
    result
}

/// Runs a purge. `sent` has the request's IDs before its URLs are resolved.
async fn execute_purge(
    records: &Records,
    urls: &UrlContext,
    caller: &Caller,
    mut request: admin::PurgeRequest,
    sent: &[String],
) -> Result<admin::PurgeResponse, Refusal> {
    let audit_rejection =
        |refusal: &Refusal| note_refused(records, AUDIT_ACTION, caller.author(), refusal);
    if request.all {
        check_purge_all(caller).inspect_err(audit_rejection)?;
    }
    if let Some(files) = request.files.take() {
        // The large branches are boxed, so that a purge by ID does not allocate and copy their state.
        return Box::pin(purge_files(records, caller, request, files)).await;
    }
    let token = parse::token(std::mem::take(&mut request.idempotency_token))?;
    let kept = urls.replace_all(caller, &mut request.ids).await?.kept_files;
    if caller.key.settings.is_bound() {
        // A tenant's files are found by their current IDs. The log adds the former quilts to the purge.
        Box::pin(replace_former_patches(records, &mut request.ids)).await?;
    }
    let action = match parse::purge(&request)? {
        Some(content) if caller.key.settings.is_bound() => {
            let purge =
                purge_ids_for_tenant(records, caller, &request, sent, content, &kept, token);
            return Box::pin(purge).await;
        }
        Some(content) => {
            if !kept.is_empty() && !request.dry_run {
                let ids = RemovalTarget::cache_ids(&content);
                Box::pin(remove_kept_files(records, caller, &kept, &ids, request.force)).await?;
            }
            Action::purge(content, request.force)
        }
        None if request.force => Action::ForcedPurge(Purge::All),
        None => Action::Purge(Purge::All),
    };
    if request.dry_run {
        return Ok(admin::PurgeResponse { change: None, matched: action.ids() as u64 });
    }
    let change = append(records, action, caller, token).await?;
    Ok(admin::PurgeResponse { change: Some(change), matched: 0 })
}

/// Builds the file selector, if any of its fields is set. In JSON they are siblings of `ids` and `all`.
///
/// # Errors
/// A field is present but empty. It would match everything, so a script with an unset variable would purge too much. An
/// empty field is ignored if `ids` or `all` is set.
pub fn selector_from_fields(
    ids: &[String],
    all: bool,
    values: [Option<String>; 5],
) -> Result<Option<admin::FileSelector>, Refusal> {
    let fields = ["vault", "owner", "tag", "prefix", "pattern"];
    let empty = fields.iter().zip(&values).find(|(_, text)| text.as_deref() == Some(""));
    if let Some((field, _)) = empty.filter(|_| ids.is_empty() && !all) {
        let problem = "is empty; set a value or omit the field";
        return Err(Refusal::invalid(*field, problem));
    }
    let [vault, owner, tag, prefix, pattern] = values.map(Option::unwrap_or_default);
    let files = admin::FileSelector { vault, owner, tag, prefix, pattern };
    Ok(Some(files).filter(|files| *files != admin::FileSelector::default()))
}

/// Checks that the caller may purge the whole cache.
fn check_purge_all(caller: &Caller) -> Result<(), Refusal> {
    caller.needs(Scope::CachePurgeAll)?;
    match caller.key.settings.is_bound() {
        true => Err(Refusal::VaultsOnly { key: caller.key.name.clone() }),
        false => Ok(()),
    }
}

/// Purges IDs for a tenant. Blobs that it shares with other tenants stay cached, and the response does not show which.
async fn purge_ids_for_tenant(
    records: &Records,
    caller: &Caller,
    request: &admin::PurgeRequest,
    sent: &[String],
    content: Vec<RemovalTarget>,
    kept: &KeptPaths,
    token: Option<String>,
) -> Result<admin::PurgeResponse, Refusal> {
    let (store, ids) = (&records.store, RemovalTarget::cache_ids(&content));
    let tenant_files = Selector::all(caller.accessible_vaults(store).await?);
    let mut claims = store.blobs_matching_selector(&tenant_files, &ids).await?;
    for id in request.ids.iter().filter_map(|text| RemovalTarget::named(text).ok()) {
        if claims.contains_key(&id.id().blob()) {
            continue;
        }
        let pending = store.in_time(store.pending_matching_selector(&tenant_files, &id)).await?;
        if pending.is_empty() {
            break;
        }
        claims.extend(pending);
    }
    let is_foreign = |text: &String| {
        RemovalTarget::named(text).is_ok_and(|it| !claims.contains_key(&it.id().blob()))
    };
    if let Some(n) = request.ids.iter().position(is_foreign) {
        let problem = "was not uploaded to a vault that this API key can access";
        let refusal = match sent.get(n) {
            Some(sent) => {
                let quoted = urls::redacted(sent);
                Refusal::invalid(
                    format!("ids[{n}]"),
                    format!("is {quoted:?}, whose content {problem}"),
                )
            }
            None => {
                Refusal::invalid("ids", format!("has a folder URL with content that {problem}"))
            }
        };
        note_refused(records, AUDIT_ACTION, caller.author(), &refusal);
        return Err(refusal);
    }
    let matched = ids.len() as u64;
    if request.dry_run {
        return Ok(admin::PurgeResponse { change: None, matched });
    }
    if !kept.is_empty() {
        Box::pin(remove_kept_files(records, caller, kept, &ids, request.force)).await?;
    }
    let summary = BulkSummary {
        ids: matched,
        ..BulkSummary::from_action(&Action::purge(content, request.force))
    };
    let job = BulkJob::new(caller.author(), summary, RemainingWork::Flush, now_ms());
    let blobs = store.evictable_blobs(&tenant_files.reach, &claims).await?;
    let job = BulkJob { token, force: request.force, blobs, ..job };
    let change = purge_resolved_blobs(records, caller, job, ids).await?;
    Ok(admin::PurgeResponse { change: Some(change), matched: 0 })
}

/// Stops sites from serving these files of their other deploys. Call it before the purge of `ids` is appended, so that the
/// purge's receipt covers it.
///
/// Only a URL does this. Scripts purge a whole site after each deploy, which must not break its open pages.
async fn remove_kept_files(
    records: &Records,
    caller: &Caller,
    kept: &KeptPaths,
    ids: &[BlobId],
    force: bool,
) -> Result<(), Refusal> {
    // A purge that the log would reject must remove nothing.
    if !force {
        reject_pinned(records, caller, ids.iter().copied())?;
    }
    for (vault, paths) in kept {
        records.store.purge_kept_files(vault, paths).await?;
    }
    notify_edges(records, caller).await.map(drop)
}

/// Purges the content of the files that a selector matches.
async fn purge_files(
    records: &Records,
    caller: &Caller,
    request: admin::PurgeRequest,
    files: admin::FileSelector,
) -> Result<admin::PurgeResponse, Refusal> {
    for (field, is_set) in [("all", request.all), ("ids", !request.ids.is_empty())] {
        if is_set {
            let problem = "cannot be combined with vault, owner, tag, prefix or pattern";
            return Err(Refusal::invalid(field, problem));
        }
    }
    let files = parse::selector(files, caller.accessible_vaults(&records.store).await?)?;
    let token = parse::token(request.idempotency_token)?;
    if request.dry_run {
        let count = records.store.in_time(records.store.count_selected_blobs(&files));
        let matched = records.store.in_turn(caller.owner_key(), count).await?;
        return Ok(admin::PurgeResponse { change: None, matched });
    }
    let change = purge_by_selector(records, caller, files, request.force, token).await?;
    match change.ids {
        0 if change.id.is_empty() || !change.is_running() => {
            note_refused(records, AUDIT_ACTION, caller.author(), &Refusal::NoFiles);
            Err(Refusal::NoFiles)
        }
        matched => Ok(admin::PurgeResponse { change: Some(change), matched }),
    }
}

/// Resolves a selector on a reader. If that takes more than a few pages, a bulk job does it instead.
async fn purge_by_selector(
    records: &Records,
    caller: &Caller,
    selector: Selector,
    force: bool,
    token: Option<String>,
) -> Result<admin::Change, Refusal> {
    let (store, digest) = (&records.store, selector.purge_digest(force));
    let detail = json!({"files": selector.to_string(), "force": force});
    let summary = BulkSummary { is_deletion: false, digest, detail, ids: 0, spared: 0 };
    let mut job = BulkJob {
        token,
        force,
        ..BulkJob::new(caller.author(), summary, RemainingWork::Flush, now_ms())
    };
    if let Some(committed) = find_idempotent_change(records, &job).await? {
        return Ok(committed);
    }
    let (mut claims, mut cursor) = (BTreeMap::new(), FileScanCursor::Start);
    for _ in 0..MAX_PAGES_BEFORE_BULK_JOB {
        claims.extend(
            store.in_time(store.next_page_of_selected_blobs(&selector, &mut cursor)).await?,
        );
        if cursor == FileScanCursor::End || claims.len() > MAX_BLOBS_PER_BATCH {
            break;
        }
    }
    if cursor != FileScanCursor::End {
        if !force {
            let pins = Vec::from_iter(records.log.state().read().pins().iter().copied());
            reject_pinned(
                records,
                caller,
                store.blobs_matching_selector(&selector, &pins).await?.into_keys(),
            )?;
        }
        job.task = RemainingWork::Purge { selector, cursor: FileScanCursor::Start };
        return bulk::submit_and_wait(records, caller, job).await;
    }
    if claims.is_empty() {
        return Ok(admin::Change::default());
    }
    job.summary.ids = claims.len() as u64;
    job.blobs = store.evictable_blobs(&selector.reach, &claims).await?;
    purge_resolved_blobs(records, caller, job, claims.into_keys().collect()).await
}

/// Purges the pending blobs of `job`, directly if they fit in one batch. `requested` also has the blobs that stay cached.
async fn purge_resolved_blobs(
    records: &Records,
    caller: &Caller,
    job: BulkJob,
    requested: Vec<BlobId>,
) -> Result<admin::Change, Refusal> {
    let is_small = requested.len() <= MAX_BLOBS_PER_BATCH;
    let unless_pinned = if job.force { Vec::new() } else { requested };
    if is_small {
        let batch = BulkBatch {
            blobs: job.blobs,
            unless_pinned,
            summary: Some(job.summary),
            ..BulkBatch::default()
        };
        return append(records, Action::Batch(batch.into()), caller, job.token).await;
    }
    if let Some(committed) = find_idempotent_change(records, &job).await? {
        return Ok(committed);
    }
    reject_pinned(records, caller, unless_pinned)?;
    bulk::submit_and_wait(records, caller, job).await
}

/// Returns the change that an earlier request committed under the job's idempotency token.
async fn find_idempotent_change(
    records: &Records,
    job: &BulkJob,
) -> Result<Option<admin::Change>, Refusal> {
    let (store, Some(token)) = (&records.store, &job.token) else { return Ok(None) };
    match store.in_time(store.find_change_by_idempotency_token(&job.by.name, token)).await? {
        Some((change, digest)) if digest != job.summary.digest => {
            let refusal = Refusal::TokenReused { change: change.id };
            note_refused(records, AUDIT_ACTION, job.by.clone(), &refusal);
            Err(refusal)
        }
        found => Ok(found.map(|(change, _)| change.to_wire())),
    }
}

/// Rejects a purge before its first batch if any of `ids` is pinned.
fn reject_pinned(
    records: &Records,
    caller: &Caller,
    ids: impl IntoIterator<Item = BlobId>,
) -> Result<(), Refusal> {
    let mut pinned: Vec<BlobId> = {
        let state = records.log.state().read();
        ids.into_iter().filter(|id| state.pins().contains(id)).collect()
    };
    if pinned.is_empty() {
        return Ok(());
    }
    let count = pinned.len() as u64;
    pinned.truncate(3);
    let refusal = Refusal::Pinned { spared: Spared { some: pinned, count } };
    note_refused(records, AUDIT_ACTION, caller.author(), &refusal);
    Err(refusal)
}
