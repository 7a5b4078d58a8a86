//! Text and JSON output for files and versions.

use std::{collections::HashMap, io};

use serde::Serialize;
use wcdn_json::files as json;
use wcdn_proto::pb::admin::v1::{Change, File, Vault, Version, VersionState};

use crate::{
    outcome::CommandOutcome,
    output::Output,
    receipt::ChangeDocument,
    table::{Cell, Table, Tone},
    text::{self, NOTHING},
};

/// The label of blob-ID URLs.
pub(in crate::commands) const BLOB_URLS: &str = "public on Walrus until the storage expires: any aggregator serves the ID; your edges refuse it if you stored it first";

/// The label of blob-ID URLs for a version with server-side encryption.
pub(in crate::commands) const ENCRYPTED_BLOB_URLS: &str =
    "encrypted: they return ciphertext, so use a named or signed URL";

#[derive(Debug, Serialize)]
struct FileListJson {
    files: Vec<json::File>,
}

#[derive(Debug, Serialize)]
struct VersionListJson {
    versions: Vec<json::Version>,
}

/// A file, and the change that updates its name on edges.
/// Differs from REST: a missing `change` is omitted, not null.
#[derive(Debug, Serialize)]
struct UpdatedFileJson {
    #[serde(flatten)]
    file: json::File,
    #[serde(skip_serializing_if = "Option::is_none")]
    change: Option<ChangeDocument>,
}

/// Facts about a file that only the human-readable output shows.
#[derive(Debug, Default)]
pub(super) struct FileDisplayDetails {
    /// A signed URL or how to get one, if the vault is not public.
    pub(super) signed: Option<String>,
    pub(super) is_blocked: bool,
}

/// Prints a list of files, and marks those that one of `vaults` renews.
pub(super) fn print_file_list(
    output: &Output,
    files: Vec<File>,
    vaults: &[Vault],
    has_more: bool,
) -> io::Result<CommandOutcome> {
    if output.is_json() {
        let files = files.into_iter().map(file_document).collect();
        output.document(&FileListJson { files })?;
        return Ok(CommandOutcome::Done);
    }
    let mut table =
        Table::new(["FILE", "SIZE", "STATE", "MODIFIED", "EXPIRES", "ID", "BLOB ID", "ERROR"]);
    if output.is_quiet() {
        table.hide(&["EXPIRES"]);
    } else if output.is_interactive() && !output.is_verbose() {
        // Files in the trash are restored by ID.
        let is_trash = files.iter().any(|file| file.trashed_at_ms > 0);
        table.hide(if is_trash { &["BLOB ID"] } else { &["ID", "BLOB ID"] });
    }
    table.set_secondary(&["MODIFIED", "SIZE"]);
    let renews: HashMap<_, _> = vaults.iter().map(|vault| (&vault.id, vault.renew)).collect();
    for file in &files {
        let version = file.current.clone().unwrap_or_default();
        let mut expires = text::date(version.ends_at_ms).unwrap_or_else(|| NOTHING.to_owned());
        if file.trashed_at_ms == 0
            && !version.skips_renewal
            && renews.get(&file.vault_id) == Some(&true)
        {
            expires.push_str(" (renews)");
        }
        table.row([
            path(file).into(),
            output.size(version.size).into(),
            state(&version),
            output.time(file.changed_at_ms).into(),
            expires.into(),
            (&file.id).into(),
            blob(&version).into(),
            error(&version).into(),
        ]);
    }
    output.table(&table)?;
    if files.is_empty() {
        output.remark("no matching files are visible to this API key")?;
    } else if has_more {
        output.remark("more files match; raise --limit to list them")?;
    }
    Ok(CommandOutcome::Done)
}

/// Prints a file's versions, marking the current one.
pub(super) fn print_version_list(
    output: &Output,
    file: &File,
    versions: Vec<Version>,
) -> io::Result<CommandOutcome> {
    if output.is_json() {
        let versions = versions.into_iter().map(version_to_json).collect();
        output.document(&VersionListJson { versions })?;
        return Ok(CommandOutcome::Done);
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
            error(&version).into(),
        ]);
    }
    output.table(&table)?;
    Ok(CommandOutcome::Done)
}

/// Prints one file, or only its ID in quiet mode.
pub(super) fn print_file_details(
    output: &Output,
    file: File,
    change: Option<&Change>,
    extras: &FileDisplayDetails,
) -> io::Result<()> {
    if output.is_json() {
        let (file, change) = (file_document(file), change.map(ChangeDocument::from));
        output.document(&UpdatedFileJson { file, change })
    } else if output.is_quiet() {
        output.line(&text::plain(&file.id))
    } else {
        let named_url = pin_hint(&file).unwrap_or_else(|| url_by_name(&file).to_owned());
        print_fields(output, &file_document(file), named_url, extras)
    }
}

fn print_fields(
    output: &Output,
    file: &json::File,
    named_url: String,
    extras: &FileDisplayDetails,
) -> io::Result<()> {
    let signed = extras.signed.as_deref();
    let time = |time: &Option<String>| time.clone().unwrap_or_default();
    let version = &file.current;
    let regions = match version.split {
        // A file in the trash has no named URLs.
        true => file.urls_by_name.len().max(version.served.len()),
        false => version.urls.len(),
    };
    let regions = text::count(regions as u64, "region");
    let served = match extras.is_blocked {
        true => format!("0 of {regions}: the content is blocked, so edges return 451"),
        // Regions report only certified content. They serve a pending file by name.
        false if matches!(version.status.as_str(), "received" | "storing") => String::new(),
        // Their reports date from the certification.
        false if version.status == "expired" => String::new(),
        false if version.preload_skipped.is_empty() => {
            format!("{} of {regions}", version.served.len())
        }
        false => format!(
            "{} of {regions}; not preloaded in {}",
            version.served.len(),
            version.preload_skipped.join(", ")
        ),
    };
    let metadata = file.metadata.iter().map(|(name, value)| format!("{name}={value}"));
    let metadata: Vec<String> = metadata.collect();
    let expiry = match version.end_epoch {
        Some(epoch) => format!("at Walrus epoch {epoch}, about {}", time(&version.ends_at)),
        None if version.skips_renewal => text::UNKNOWN_EXPIRY.to_owned(),
        None => String::new(),
    };
    let cost = match version.cost_frost {
        0 => String::new(),
        frost => text::cost(frost, version.estimated_cost_frost.unwrap_or(0)),
    };
    let error = version.renewal_problem.as_ref().or(version.problem.as_ref());
    for (label, value) in [
        ("id", file.id.clone()),
        ("file", format!("{}/{}", file.vault, file.name)),
        ("named URL", named_url),
        ("tags", file.tags.join(", ")),
        ("metadata", metadata.join(", ")),
        ("version", format!("{} of {}", version.version, file.versions)),
        ("blob ID", version.blob_id.clone().unwrap_or_default()),
        ("state", version.status.clone()),
        ("error", error.cloned().unwrap_or_default()),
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
    if version.server_side_encryption {
        output.line(&format!("{:<15} server-side", "encrypted"))?;
    }
    if version.skips_renewal {
        output.line(&format!(
            "{:<15} off for this imported file; see `wcdn files renew`",
            "renewal"
        ))?;
    }
    if let Some(object) = &version.sui_object {
        output.line(&text::plain(&format!("{:<15} {object}", "Sui object")))?;
    }
    if version.split {
        return print_parts(output, version);
    }
    if version.names_only || version.needs_pin {
        return Ok(());
    }
    if version.server_side_encryption {
        output.line(&format!("{:<15} {ENCRYPTED_BLOB_URLS}", "blob URLs"))?;
    } else if signed.is_some() && !version.urls.is_empty() {
        output.line(&format!("{:<15} {BLOB_URLS}", "blob URLs"))?;
        // The control plane omits `blob_url` if edges refuse the ID.
        if version.blob_url.is_none() {
            return Ok(());
        }
    }
    if let Some(url) = &version.blob_url
        && !version.urls.values().any(|regional| regional == url)
    {
        output.line(&text::plain(&format!("{:<15} {url}", "blob URL")))?;
    }
    for (region, url) in &version.urls {
        output.line(&text::plain(&format!("{region:<15} {url}")))?;
    }
    Ok(())
}

fn print_parts(output: &Output, version: &json::Version) -> io::Result<()> {
    let summary = match version.status.as_str() {
        "received" | "storing" | "failed" => {
            "the list of parts is incomplete until the file is certified"
        }
        _ if version.parts.is_empty() => "`wcdn files show` lists the parts",
        _ => "the file has no blob URL",
    };
    output.line(&format!("{:<15} yes; {summary}", "split"))?;
    for (index, part) in version.parts.iter().enumerate() {
        let size = output.size(part.size);
        let line = format!("part {:<10} {}  {}  {size}", index + 1, part.blob_id, part.status);
        output.line(&text::plain(&line))?;
    }
    Ok(())
}

/// Returns why a version has not been renewed or stored; empty if it has no error.
fn error(version: &Version) -> &str {
    if version.renewal_problem.is_empty() { &version.problem } else { &version.renewal_problem }
}

/// Returns a file's path as `VAULT/NAME`.
pub(in crate::commands) fn path(file: &File) -> String {
    format!("{}/{}", file.vault, file.name)
}

/// Returns a version's content ID, or a placeholder if it is split or waits for its quilt.
pub(in crate::commands) fn blob(version: &Version) -> &str {
    if version.content_id.is_empty() { NOTHING } else { &version.content_id }
}

/// Returns a version's blob URL, or a placeholder if the URL does not return the uploaded bytes.
pub(in crate::commands) fn url(version: &Version) -> &str {
    if version.server_side_encryption || version.names_only || version.needs_pin {
        return NOTHING;
    }
    preferred_url(&version.blob_url, &version.urls).unwrap_or(NOTHING)
}

/// Returns a file's named URL; empty if there is none, or if edges reject it.
pub(in crate::commands) fn url_by_name(file: &File) -> &str {
    preferred_url(&file.url, &file.urls).filter(|_| !needs_pin(file)).unwrap_or_default()
}

/// Returns whether edges reject a file until it is pinned.
pub(in crate::commands) fn needs_pin(file: &File) -> bool {
    file.current.as_ref().is_some_and(|version| version.needs_pin)
}

/// Returns the text that replaces the URLs of a file that must be pinned first.
pub(in crate::commands) fn pin_hint(file: &File) -> Option<String> {
    (needs_pin(file) && file.trashed_at_ms == 0).then(|| {
        let command = format!("wcdn cache pins create {}", text::quoted(&path(file)));
        format!("none until the file is pinned (content.only); once it is stored, run: {command}")
    })
}

/// Returns the URL that the control plane chose. Older ones send only regional URLs, of which this takes the first.
pub(super) fn preferred_url<'a>(
    chosen: &'a str,
    regional: &'a HashMap<String, String>,
) -> Option<&'a str> {
    if !chosen.is_empty() {
        return Some(chosen);
    }
    regional.iter().min_by_key(|(region, _)| *region).map(|(_, url)| url.as_str())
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

/// Returns whether a version is split and has all its parts. An incomplete list would look like a shorter file.
pub(in crate::commands) fn has_complete_part_list(version: &Version) -> bool {
    version.split && matches!(version.state(), VersionState::Certified | VersionState::Expired)
}

/// Differs from REST: an unrecognized status is "unknown".
pub(in crate::commands) fn file_document(file: File) -> json::File {
    let mut document = json::File::from(file);
    text::rename_unspecified(&mut document.current.status);
    document
}

fn version_to_json(version: Version) -> json::Version {
    json::Version { status: state_label(version.state()).to_owned(), ..version.into() }
}
