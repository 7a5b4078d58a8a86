//! The state of one file: trashed, without the requested version, or not on Walrus.

use wcdn_proto::pb::admin::v1::VersionState;
use wcdn_store::{
    files::{
        FileQuery, ListPosition,
        model::{File, FileName, Version},
    },
    vaults::model::Vault,
};

use super::{Explainer, report::Report, shell::quote};
use crate::refusal::Refusal;

/// Maximum number of files that one search returns.
const MAX_FILES: u32 = 20;

impl Explainer<'_> {
    /// Returns the query for all active files that the caller can access.
    pub(super) fn all_files(&self) -> FileQuery {
        FileQuery {
            vault: None,
            scope: self.scope.clone(),
            prefix: String::new(),
            text: String::new(),
            tag: String::new(),
            content: None,
            trashed: false,
            ids: Vec::new(),
            ends_before_epoch: None,
            exclude_sites: false,
        }
    }

    pub(super) async fn search_files(&self, query: &FileQuery) -> Result<Vec<File>, Refusal> {
        let store = self.store;
        let start = ListPosition::default();
        let read = store.in_time(store.list_files(query, &start, MAX_FILES));
        Ok(store.in_turn(self.caller.owner_key(), read).await?.files)
    }

    /// Returns the file with this name, or else the one that was trashed last.
    pub(super) async fn find_file(
        &self,
        vault: &Vault,
        name: &str,
    ) -> Result<Option<File>, Refusal> {
        let store = self.store;
        let Ok(parsed) = FileName::parse(name) else { return Ok(None) };
        let active = store.in_time(store.find_file_by_name(vault.id.as_str(), &parsed)).await?;
        if let Some(file) = active.filter(|file| file.name.as_str() == name) {
            return Ok(Some(file));
        }
        let query = FileQuery {
            vault: Some(vault.id.clone()),
            prefix: name.to_owned(),
            trashed: true,
            ..self.all_files()
        };
        let trashed = self.search_files(&query).await?.into_iter();
        Ok(trashed.filter(|file| file.name.as_str() == name).max_by_key(|file| file.trashed_at_ms))
    }

    pub(super) async fn find_version(
        &self,
        file: &File,
        number: u32,
    ) -> Result<Option<Version>, Refusal> {
        let read = self.store.list_file_versions(&file.id, number.saturating_add(1), 1);
        Ok(self.store.in_time(read).await?.pop().filter(|version| version.number == number))
    }
}

/// Explains what keeps edges from serving a version, if anything does.
pub(super) fn explain_state(report: &mut Report, file: &File, version: &Version) {
    let Version { number, stored, .. } = version;
    if file.trashed_at_ms > 0 {
        report.cause("FILE_TRASHED", "The file is in the trash.");
        report.suggest_command("Restore it", format!("wcdn files restore --wait {}", file.id));
        return;
    }
    if stored.state == VersionState::Certified {
        return;
    }
    // The edge may have selected an older version or a fallback page instead.
    let routed = &report.routed;
    let is_selected =
        routed.file.is_empty() || (routed.file == file.id.as_str() && routed.version == *number);
    if routed.needs_fetch && is_selected {
        report.set_missing_on_walrus();
    }
    match stored.state {
        VersionState::Failed => {
            let text = format!("The upload of version {number} to Walrus failed.");
            report.cause("UPLOAD_FAILED", text);
            report.suggest_command("Retry the upload", format!("wcdn files retry {}", file.id));
        }
        VersionState::Expired => {
            let text = format!("The storage of version {number} on Walrus has expired.");
            report.cause("STORAGE_EXPIRED", text);
            if stored.renewal.is_recovering {
                let text = "Renewal tries to recover it from the edges' caches; check the funding";
                report.suggest_command(text, "wcdn usage");
            }
            suggest_upload(report, file.vault.as_str(), file.name.as_str());
        }
        _ => {
            let text = format!("Version {number} is not on Walrus yet.");
            // Edges serve pending files, so certification cures no other error.
            if report.routed.status == 404 {
                report.cause("UPLOAD_PENDING", text);
                let command = format!("wcdn files show {}", file.id);
                report.suggest_command("Wait until its status is \"certified\"", command);
            } else {
                report.note(text);
            }
        }
    }
    if !stored.problem.is_empty() {
        report.note(format!("Storage problem: {}", stored.problem));
    }
}

/// Suggests an upload, or a deploy if the URL is on a site.
pub(super) fn suggest_upload(report: &mut Report, vault: &str, name: &str) {
    if report.response.site.is_empty() {
        let command =
            format!("wcdn upload FILE --vault={} --name={} --wait", quote(vault), quote(name));
        report.suggest_command("Upload a local file, FILE, under this name", command);
    } else {
        report.suggest_deploy("To store the file again,", "");
    }
}
