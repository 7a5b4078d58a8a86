//! Text and JSON output for files and versions.

use std::{
    collections::{BTreeMap, HashMap},
    io,
};

use serde::Serialize;
use wcdn_proto::pb::admin::v1::{Change, File, Version, VersionState};

use super::signed::BLOB_URLS;
use crate::{
    outcome::Outcome,
    output::Output,
    receipt::ChangeDocument,
    table::{Cell, Table, Tone},
    text::{self, NOTHING},
};

#[derive(Debug, Serialize)]
struct ListDocument {
    files: Vec<FileDocument>,
}

#[derive(Debug, Serialize)]
struct VersionsDocument {
    versions: Vec<VersionDocument>,
}

/// A file and its current version, as JSON.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(in crate::commands) struct FileDocument {
    id: String,
    vault_id: String,
    vault: String,
    name: String,
    tags: Vec<String>,
    metadata: BTreeMap<String, String>,
    #[serde(flatten)]
    current: VersionDocument,
    versions: u32,
    urls_by_name: BTreeMap<String, String>,
    created_at: Option<String>,
    changed_at: Option<String>,
    trashed_at: Option<String>,
}

/// A file, and the change that updates its name on edges.
#[derive(Debug, Serialize)]
struct ChangedDocument {
    #[serde(flatten)]
    file: FileDocument,
    #[serde(skip_serializing_if = "Option::is_none")]
    change: Option<ChangeDocument>,
}

#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
struct VersionDocument {
    version: u32,
    blob_id: Option<String>,
    status: &'static str,
    problem: Option<String>,
    next_try_at: Option<String>,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    needs_operator: bool,
    size: u64,
    content_type: String,
    cid: Option<String>,
    urls: BTreeMap<String, String>,
    served: Vec<String>,
    end_epoch: Option<u32>,
    ends_at: Option<String>,
    cost_frost: u64,
    #[serde(skip_serializing_if = "Option::is_none")]
    estimated_cost_frost: Option<u64>,
    publisher: Option<String>,
    uploaded_at: Option<String>,
    uploaded_by: String,
}

/// Facts about a file that only the human-readable output shows.
#[derive(Debug, Default)]
pub(super) struct Extras {
    /// A signed URL or how to get one, if the vault is not public.
    pub(super) signed: Option<String>,
    pub(super) is_blocked: bool,
}

/// Prints a list of files.
pub(super) fn list(output: &Output, files: Vec<File>, has_more: bool) -> io::Result<Outcome> {
    if output.is_json() {
        let files = files.into_iter().map(FileDocument::from).collect();
        output.document(&ListDocument { files })?;
        return Ok(Outcome::Done);
    }
    let mut table = Table::new(["FILE", "SIZE", "STATE", "MODIFIED", "ID", "BLOB ID", "ERROR"]);
    for file in &files {
        let version = file.current.clone().unwrap_or_default();
        let changed = text::time(file.changed_at_ms);
        table.row([
            path(file).into(),
            output.size(version.size).into(),
            state(&version),
            changed.as_deref().unwrap_or(NOTHING).into(),
            (&file.id).into(),
            blob(&version).into(),
            version.problem.into(),
        ]);
    }
    output.table(&table)?;
    if files.is_empty() {
        output.remark("no matching files are visible to this API key")?;
    } else if has_more {
        output.remark("more files match; raise --limit to list them")?;
    }
    Ok(Outcome::Done)
}

/// Prints a file's versions, marking the current one.
pub(super) fn versions(
    output: &Output,
    file: &File,
    versions: Vec<Version>,
) -> io::Result<Outcome> {
    if output.is_json() {
        let versions = versions.into_iter().map(VersionDocument::from).collect();
        output.document(&VersionsDocument { versions })?;
        return Ok(Outcome::Done);
    }
    let current = file.current.as_ref().map(|current| current.number);
    let mut table =
        Table::new(["VERSION", "SIZE", "STATE", "UPLOADED", "UPLOADED BY", "BLOB ID", "ERROR"]);
    for version in versions {
        let mark = if current == Some(version.number) { " (current)" } else { "" };
        let uploaded = text::time(version.created_at_ms);
        table.row([
            format!("{}{mark}", version.number).into(),
            output.size(version.size).into(),
            state(&version),
            uploaded.as_deref().unwrap_or(NOTHING).into(),
            (&version.created_by).into(),
            blob(&version).into(),
            version.problem.into(),
        ]);
    }
    output.table(&table)?;
    Ok(Outcome::Done)
}

/// Prints one file, or only its ID in quiet mode.
pub(super) fn file_details(
    output: &Output,
    file: File,
    change: Option<&Change>,
    extras: &Extras,
) -> io::Result<()> {
    if output.is_json() {
        let (file, change) = (file.into(), change.map(ChangeDocument::from));
        output.document(&ChangedDocument { file, change })
    } else if output.is_quiet() {
        output.line(&text::plain(&file.id))
    } else {
        print_fields(output, &FileDocument::from(file), extras)
    }
}

fn print_fields(output: &Output, file: &FileDocument, extras: &Extras) -> io::Result<()> {
    let signed = extras.signed.as_deref();
    let time = |time: &Option<String>| time.clone().unwrap_or_default();
    let version = &file.current;
    let regions = text::count(version.urls.len() as u64, "region");
    let served = match extras.is_blocked {
        true => format!("0 of {regions}: the content is blocked, so edges return 451"),
        false => format!("{} of {regions}", version.served.len()),
    };
    let metadata = file.metadata.iter().map(|(name, value)| format!("{name}={value}"));
    let metadata: Vec<String> = metadata.collect();
    let expiry = match version.end_epoch {
        Some(epoch) => format!("at Walrus epoch {epoch}, about {}", time(&version.ends_at)),
        None => String::new(),
    };
    let cost = match version.cost_frost {
        0 => String::new(),
        frost => text::cost(frost, version.estimated_cost_frost.unwrap_or(0)),
    };
    for (label, value) in [
        ("id", file.id.clone()),
        ("file", format!("{}/{}", file.vault, file.name)),
        ("named URL", file.urls_by_name.values().next().cloned().unwrap_or_default()),
        ("tags", file.tags.join(", ")),
        ("metadata", metadata.join(", ")),
        ("version", format!("{} of {}", version.version, file.versions)),
        ("blob ID", version.blob_id.clone().unwrap_or_default()),
        ("state", version.status.to_owned()),
        ("error", version.problem.clone().unwrap_or_default()),
        ("next retry", time(&version.next_try_at)),
        ("needs operator", if version.needs_operator { "yes" } else { "" }.to_owned()),
        ("size", output.size(version.size)),
        ("content type", version.content_type.clone()),
        ("served in", served),
        ("expires", expiry),
        ("cost", cost),
        ("uploaded", time(&version.uploaded_at)),
        ("uploaded by", version.uploaded_by.clone()),
        ("trashed", time(&file.trashed_at)),
    ] {
        if let Some(signed) = signed.filter(|_| label == "named URL") {
            output.line(&text::plain(&format!("{:<15} {signed}", "signed URL")))?;
        }
        let value = if value.is_empty() { NOTHING } else { &value };
        output.line(&text::plain(&format!("{label:<15} {value}")))?;
    }
    if signed.is_some() && !version.urls.is_empty() {
        output.line(&format!("{:<15} {BLOB_URLS}", "blob URLs"))?;
    }
    for (region, url) in &version.urls {
        output.line(&text::plain(&format!("{region:<15} {url}")))?;
    }
    Ok(())
}

/// Returns a file's path as `VAULT/NAME`.
pub(in crate::commands) fn path(file: &File) -> String {
    format!("{}/{}", file.vault, file.name)
}

/// Returns a version's content ID, or a placeholder while a small file waits for its quilt.
pub(in crate::commands) fn blob(version: &Version) -> &str {
    if version.content_id.is_empty() { NOTHING } else { &version.content_id }
}

/// Returns a version's blob URL in one region.
pub(in crate::commands) fn url(version: &Version) -> &str {
    first_region_url(&version.urls).unwrap_or(NOTHING)
}

/// Returns a file's named URL in one region; empty if there is none.
pub(in crate::commands) fn url_by_name(file: &File) -> &str {
    first_region_url(&file.urls).unwrap_or_default()
}

/// Returns the URL of the alphabetically first region.
pub(super) fn first_region_url(urls: &HashMap<String, String>) -> Option<&str> {
    urls.iter().min_by_key(|(region, _)| *region).map(|(_, url)| url.as_str())
}

/// Returns a version's state as a coloured table cell.
pub(in crate::commands) fn state(version: &Version) -> Cell {
    let tone = match version.state() {
        VersionState::Certified => Tone::Good,
        VersionState::Expired => Tone::Doubtful,
        VersionState::Failed => Tone::Bad,
        VersionState::Unspecified | VersionState::Received | VersionState::Storing => Tone::Plain,
    };
    Cell::toned(state_label(version.state()), tone)
}

pub(in crate::commands) fn state_label(state: VersionState) -> &'static str {
    match state {
        VersionState::Unspecified => "unknown",
        VersionState::Received => "received",
        VersionState::Storing => "storing",
        VersionState::Certified => "certified",
        VersionState::Failed => "failed",
        VersionState::Expired => "expired",
    }
}

fn non_empty(text: String) -> Option<String> {
    Some(text).filter(|text| !text.is_empty())
}

/// Formats a Unix time in milliseconds; `None` for 0.
fn format_time(unix_ms: u64) -> Option<String> {
    text::time(unix_ms).filter(|_| unix_ms > 0)
}

impl From<File> for FileDocument {
    fn from(file: File) -> Self {
        Self {
            id: file.id,
            vault_id: file.vault_id,
            vault: file.vault,
            name: file.name,
            tags: file.tags,
            metadata: file.metadata.into_iter().collect(),
            current: file.current.unwrap_or_default().into(),
            versions: file.versions,
            urls_by_name: file.urls.into_iter().collect(),
            created_at: format_time(file.created_at_ms),
            changed_at: format_time(file.changed_at_ms),
            trashed_at: format_time(file.trashed_at_ms),
        }
    }
}

impl From<Version> for VersionDocument {
    fn from(version: Version) -> Self {
        Self {
            version: version.number,
            status: state_label(version.state()),
            blob_id: non_empty(version.content_id),
            problem: non_empty(version.problem),
            next_try_at: format_time(version.next_try_at_ms),
            needs_operator: version.needs_operator,
            size: version.size,
            content_type: version.media_type,
            cid: non_empty(version.cid),
            urls: version.urls.into_iter().collect(),
            served: version.served,
            end_epoch: Some(version.end_epoch).filter(|epoch| *epoch > 0),
            ends_at: format_time(version.ends_at_ms),
            cost_frost: version.cost_frost,
            estimated_cost_frost: Some(version.estimated_cost_frost).filter(|frost| *frost > 0),
            publisher: non_empty(version.publisher),
            uploaded_at: format_time(version.created_at_ms),
            uploaded_by: version.created_by,
        }
    }
}
