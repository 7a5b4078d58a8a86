//! Export of a vault's catalog, whose file keys are wrapped with a single-use export key instead of the master key.

use std::collections::BTreeSet;

use base64::{Engine as _, engine::general_purpose::URL_SAFE_NO_PAD};
use serde_json::json;
use wcdn_crypto::{content::export_sealer, sealing::Sealer};
use wcdn_proto::pb::admin::v1::{self as admin, VersionState};
use wcdn_store::{
    Store,
    audit::model::{AuditCategory, AuditDraft},
    catalog::{
        column::Binary,
        record::{FORMAT, FileRecord, Header, Record, VersionRecord},
    },
    files::model::WrappedKey,
    now_ms,
    vaults::{
        export::{END_TO_END_FORMAT, ExportedFile, MAX_PARTS, MAX_VERSIONS},
        model::Vault,
    },
};

use super::find;
use crate::{
    auth::{Caller, Operation},
    imports::Importer,
    master_key::MasterKey,
    ops::page::invalid_page_token_error,
    records::Records,
    refusal::Refusal,
};

const MAX_PAGE_FILES: u32 = 500;

/// A page ends after the file that brings it to this size.
const PAGE_BYTES: usize = 1 << 20;

/// The single-use key that wraps the file keys of one export.
pub struct ExportKey([u8; 32]);

/// The state of an export. The client holds it, so any control plane can return the next page.
struct Cursor {
    export_key: ExportKey,
    /// The name of the last file that was read.
    after: Vec<u8>,
}

/// Consecutive lines of an export.
#[derive(Default)]
pub struct Page {
    pub lines: Vec<u8>,
    pub files: u32,
    /// Number of files whose current version is omitted.
    pub incomplete_files: u32,
    /// Descriptions of everything that is omitted.
    pub warnings: Vec<String>,
}

/// Returns one page of the catalog, after its audit entry is committed. Every page is audited, because a client can start anywhere.
///
/// # Errors
/// The master key is unavailable.
pub async fn catalog(
    records: &Records,
    importer: &Importer,
    caller: &Caller,
    request: admin::ExportCatalogRequest,
) -> Result<admin::ExportCatalogResponse, Refusal> {
    let store = &records.store;
    let vault = find(records, caller, &request.vault).await?;
    let mut cursor = Cursor::parse(&request.page_token).ok_or_else(invalid_page_token_error)?;
    let mut page = match request.page_token.is_empty() {
        true => Page::first(store, &vault, importer.network(), &cursor.export_key).await?,
        false => Page::default(),
    };
    let mut files_left = match request.page_size {
        0 => MAX_PAGE_FILES,
        size => size.min(MAX_PAGE_FILES),
    };
    let next_page_token = loop {
        let read = store.in_time(store.next_file_to_export(&vault.id, &cursor.after));
        let Some(file) = store.in_turn(caller.owner_key(), read).await? else {
            break String::new();
        };
        cursor.after = file.record.entry.name.0.clone().into_bytes();
        page.add_file(file, &records.master_key, &cursor.export_key)?;
        files_left -= 1;
        if files_left == 0 || page.size() >= PAGE_BYTES {
            break cursor.to_token();
        }
    };
    let action = const { Operation::ExportCatalog.audit_action() };
    let draft = AuditDraft {
        target: vault.id.to_string(),
        detail: json!({"vault": vault.name, "files": page.files}),
        ..AuditDraft::new_successful(AuditCategory::Operation, action, caller.author())
    };
    store.commit_audit(&[draft]).await?;
    Ok(admin::ExportCatalogResponse {
        catalog: String::from_utf8(page.lines).expect("JSON is UTF-8"),
        files: page.files,
        incomplete_files: page.incomplete_files,
        warnings: page.warnings,
        next_page_token,
    })
}

impl ExportKey {
    pub fn random() -> Self {
        Self(rand::random())
    }
}

impl Cursor {
    /// Parses a page token. An empty one starts a new export.
    fn parse(token: &str) -> Option<Self> {
        if token.is_empty() {
            return Some(Self { export_key: ExportKey::random(), after: Vec::new() });
        }
        let bytes = URL_SAFE_NO_PAD.decode(token).ok()?;
        let (export_key, after) = bytes.split_first_chunk::<32>()?;
        Some(Self { export_key: ExportKey(*export_key), after: after.to_vec() })
    }

    fn to_token(&self) -> String {
        URL_SAFE_NO_PAD.encode([&self.export_key.0[..], &self.after[..]].concat())
    }
}

#[wcdn_boxed::boxed]
impl Page {
    /// Starts an export with its header and the vault.
    pub async fn first(
        store: &Store,
        vault: &Vault,
        network: &str,
        export_key: &ExportKey,
    ) -> Result<Self, Refusal> {
        let count = store.in_time(store.count_unexported(&vault.id));
        let counts = store.in_turn(vault.owner_key(), count).await?;
        let mut page = Self::default();
        for (count, entries) in [
            (counts.trashed_files, "files in the trash"),
            (counts.folder_markers, "S3 folder markers"),
        ] {
            if count > 0 {
                page.warnings.push(format!("{entries} are not exported; the vault has {count}"));
            }
        }
        let header = Header {
            format: if vault.settings.is_encrypted { END_TO_END_FORMAT } else { FORMAT },
            created_at_ms: now_ms(),
            network: Some(network.to_owned()),
            export_key: Some(Binary(export_key.0.to_vec())),
        };
        Record::Catalog(header).write_line(&mut page.lines);
        let record = store.in_time(store.vault_to_export(vault)).await?;
        Record::Vault(Box::new(record)).write_line(&mut page.lines);
        Ok(page)
    }

    /// Adds the versions of a file that are on Walrus, and reports the others.
    ///
    /// # Errors
    /// The master key does not unwrap one of the file's keys.
    pub fn add_file(
        &mut self,
        file: ExportedFile,
        master_key: &MasterKey,
        export_key: &ExportKey,
    ) -> Result<(), Refusal> {
        if let Some(mut record) = self.select_versions(file) {
            rewrap_keys(master_key, &export_sealer(&export_key.0), &mut record)?;
            Record::File(Box::new(record)).write_line(&mut self.lines);
            self.files += 1;
        }
        Ok(())
    }

    fn size(&self) -> usize {
        self.lines.len() + self.warnings.iter().map(String::len).sum::<usize>()
    }

    /// Keeps the versions that are on Walrus, and reports the others. As on edges, the latest earlier version replaces a current
    /// version that is not stored. Returns `None` if there is none.
    fn select_versions(&mut self, file: ExportedFile) -> Option<FileRecord> {
        let FileRecord { mut entry, mut versions } = file.record;
        let mut omitted = Vec::new();
        if file.has_more_versions {
            omitted.push(format!("the oldest versions (the limit is {MAX_VERSIONS})"));
        }
        versions.retain(|record| {
            let Some(reason) = reason_to_omit(record) else { return true };
            omitted.push(format!("version {} ({reason})", record.version.number));
            false
        });
        let numbers = BTreeSet::from_iter(versions.iter().map(|record| record.version.number));
        let current = numbers.range(..=entry.current).next_back().copied();
        let mut parts: usize = versions.iter().map(|record| record.parts.len()).sum();
        versions.retain(|record| {
            let number = record.version.number;
            if parts <= MAX_PARTS || record.parts.is_empty() || Some(number) == current {
                return true;
            }
            parts -= record.parts.len();
            omitted.push(format!("version {number} (the limit is {MAX_PARTS} parts per file)"));
            false
        });
        self.incomplete_files += u32::from(current != Some(entry.current));
        if !omitted.is_empty() {
            let effect = match current {
                None => "; the catalog does not have this file".to_owned(),
                Some(number) if number == entry.current => String::new(),
                Some(number) => format!("; version {number} is exported as the current one"),
            };
            self.warnings.push(format!("{}: omitted {}{effect}", entry.name.0, omitted.join(", ")));
        }
        entry.current = current?;
        Some(FileRecord { entry, versions })
    }
}

fn reason_to_omit(record: &VersionRecord) -> Option<&'static str> {
    match i32::try_from(record.blob.state).map(VersionState::try_from) {
        Ok(Ok(VersionState::Certified)) => None,
        Ok(Ok(VersionState::Expired)) => Some("expired"),
        Ok(Ok(VersionState::Failed)) => Some("failed"),
        _ => Some("not stored on Walrus yet"),
    }
}

fn rewrap_keys(
    master_key: &MasterKey,
    sealer: &Sealer,
    file: &mut FileRecord,
) -> Result<(), Refusal> {
    for VersionRecord { version, .. } in &mut file.versions {
        let Some(Binary(bytes)) = version.wrapped_key.take() else { continue };
        let id = version.key_id.clone().unwrap_or_default();
        // Unwrapping tries every loaded master key.
        let wrapped = WrappedKey { id, master_key_id: String::new(), bytes };
        let key = master_key.unwrap_key(&wrapped)?;
        version.wrapped_key = Some(Binary(key.wrap(sealer, &wrapped.id)));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn file(current: i64, states: &[VersionState]) -> ExportedFile {
        let versions = Vec::from_iter(states.iter().zip(1..).map(|(state, number): (_, i64)| {
            json!({"version": {"number": number}, "blob": {"state": *state as i64}})
        }));
        let record = json!({"entry": {"name": "a", "current": current}, "versions": versions});
        ExportedFile { record: serde_json::from_value(record).unwrap(), has_more_versions: false }
    }

    #[test]
    fn versions_that_are_not_on_walrus_are_reported() {
        use VersionState::{Certified, Expired, Failed, Received};
        let mut page = Page::default();
        let currents = [
            file(2, &[Expired, Certified, Certified]),
            file(2, &[Certified, Received]),
            file(1, &[Failed, Certified]),
        ]
        .map(|file| page.select_versions(file).map(|record| record.entry.current));
        assert_eq!(currents, [Some(2), Some(1), None]);
        assert_eq!(page.incomplete_files, 2);
        assert_eq!(
            page.warnings,
            [
                "a: omitted version 1 (expired)",
                "a: omitted version 2 (not stored on Walrus yet); version 1 is exported as the current one",
                "a: omitted version 1 (failed); the catalog does not have this file",
            ]
        );
    }
}
