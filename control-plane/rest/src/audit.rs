//! The audit log.

use axum::{
    Json,
    body::Body,
    response::{IntoResponse, Response},
};
use http::header::{CONTENT_DISPOSITION, CONTENT_TYPE};
use serde::Deserialize;
use tokio_stream::StreamExt as _;
use utoipa::IntoParams;
use wcdn_core::{auth::Operation, refusal::Refusal};
use wcdn_json::{Page, audit::AuditEntry, keys::moment};
use wcdn_proto::pb::admin::v1::{self as admin, AuditFormat};

use crate::server::{error::Problem, read::list_query, request::ApiCall};

list_query! {
    /// Which entries, and how many of them: all that is given must hold.
    #[serde(rename_all = "camelCase")]
    pub(crate) struct AuditQuery {
        /// Start of the time range, inclusive.
        #[param(format = DateTime)]
        from: Option<String>,
        /// End of the time range, exclusive.
        #[param(format = DateTime)]
        until: Option<String>,
        /// Filter by category: "authentication" (API key checks), "operation" (client requests) or "system" (automatic
        /// actions).
        #[serde(default)]
        #[param(required = false)]
        class: String,
        /// Filter by action, such as "purge". To match all actions with a prefix, end the value with a dot, such as "key.".
        #[serde(default)]
        #[param(required = false)]
        action: String,
        /// Filter by outcome: "done", "refused" or "failed".
        #[serde(default)]
        #[param(required = false)]
        outcome: String,
        /// Filter by API key ID or name.
        #[serde(default)]
        #[param(required = false)]
        key: String,
        /// Filter by the resource that the action applied to, such as a purge, an API key or an edge.
        #[serde(default)]
        #[param(required = false)]
        target: String,
        #[serde(default)]
        #[param(required = false)]
        request_id: String,
    }
}

/// Which entries, and how they are written: all that is given must hold.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
#[into_params(parameter_in = Query)]
pub(crate) struct ExportQuery {
    /// Export format: "jsonl" or "csv".
    #[serde(default)]
    #[param(required = false)]
    format: String,
    /// Start of the time range, inclusive.
    #[param(format = DateTime)]
    from: Option<String>,
    /// End of the time range, exclusive.
    #[param(format = DateTime)]
    until: Option<String>,
    /// Filter by category: "authentication" (API key checks), "operation" (client requests) or "system" (automatic
    /// actions).
    #[serde(default)]
    #[param(required = false)]
    class: String,
    /// Filter by action, such as "purge". To match all actions with a prefix, end the value with a dot, such as "key.".
    #[serde(default)]
    #[param(required = false)]
    action: String,
    /// Filter by outcome: "done", "refused" or "failed".
    #[serde(default)]
    #[param(required = false)]
    outcome: String,
    /// Filter by API key ID or name.
    #[serde(default)]
    #[param(required = false)]
    key: String,
    /// Filter by the resource that the action applied to, such as a purge, an API key or an edge.
    #[serde(default)]
    #[param(required = false)]
    target: String,
    #[serde(default)]
    #[param(required = false)]
    request_id: String,
}

/// List audit log entries
///
/// Returns entries, newest first.
#[utoipa::path(get, path = "/audit", tag = "audit", operation_id = "listAudit", params(AuditQuery),
    responses((status = 200, body = Page<AuditEntry>)))]
pub(crate) async fn list(call: ApiCall) -> Result<Json<Page<AuditEntry>>, Problem> {
    let (caller, query) = call.admit_asking::<AuditQuery>(Operation::ListAudit).await?;
    let (page_size, page_token) = (query.limit.0, query.cursor.clone());
    let filter = Some(query.filter()?);
    let request = admin::ListAuditRequest { filter, page_size, page_token };
    let list = call.services.run(&caller, request).await?;
    Ok(Json(Page::new(list.entries, list.next_page_token)))
}

/// Export the audit log
///
/// Returns audit log entries as a file, oldest first. A JSON Lines export without filters ends with a signature, which
/// `wcdn audit verify` uses to detect tampering.
#[utoipa::path(get, path = "/audit/export", tag = "audit", operation_id = "exportAudit",
    params(ExportQuery),
    responses((status = 200, content((String = "application/jsonl"), (String = "text/csv")))))]
pub(crate) async fn export(call: ApiCall) -> Result<Response, Problem> {
    let (caller, query) = call.admit_asking::<ExportQuery>(Operation::ExportAudit).await?;
    let (format, kind, name) = match query.format.as_str() {
        "" | "jsonl" => (AuditFormat::Jsonl, "application/jsonl", "audit.jsonl"),
        "csv" => (AuditFormat::Csv, "text/csv; charset=utf-8", "audit.csv"),
        _ => return Err(Refusal::invalid("format", "must be jsonl or csv").into()),
    };
    let filter = Some(query.filter()?);
    let request = admin::ExportAuditRequest { filter, format: format.into() };
    let lines = call.services.run(&caller, request).await?;
    // One that breaks off is no whole chain, and shows as such.
    let lines = lines.map(|part| part.map(|part| part.lines).map_err(|refusal| refusal.message()));
    let disposition = format!("attachment; filename=\"{name}\"");
    let headers = [(CONTENT_TYPE, kind.to_owned()), (CONTENT_DISPOSITION, disposition)];
    Ok((headers, Body::from_stream(lines)).into_response())
}

/// Both queries have the same fields for it.
macro_rules! filters {
    ($($query:ident)+) => {$(
        impl $query {
            fn filter(self) -> Result<admin::AuditFilter, Problem> {
                Ok(admin::AuditFilter {
                    from_ms: moment("from", self.from)?,
                    until_ms: moment("until", self.until)?,
                    class: self.class,
                    action: self.action,
                    outcome: self.outcome,
                    key: self.key,
                    target: self.target,
                    request_id: self.request_id,
                })
            }
        }
    )+};
}
filters!(AuditQuery ExportQuery);
