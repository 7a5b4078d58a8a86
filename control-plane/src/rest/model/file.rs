//! Files and their versions.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use wcdn_proto::pb::admin::v1 as admin;

use super::{change::Change, key::given, some, time, word};

/// A file, with the version that it is.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub(in crate::rest) struct File {
    #[schema(example = "fil_01jd8m5x2q9v7k3w4r6t8y0z")]
    id: String,
    vault_id: String,
    /// The name of its vault.
    #[schema(example = "photos")]
    vault: String,
    /// "/" stands between folders. Unique in its vault.
    #[schema(example = "2026/cat.jpg")]
    name: String,
    tags: Vec<String>,
    metadata: BTreeMap<String, String>,
    #[serde(flatten)]
    current: Version,
    /// How many there are.
    versions: u32,
    /// Where its name leads to it, by region, for whoever may follow it: to the version that it is, or the latest one before that
    /// which Walrus has. None in the trash.
    urls_by_name: BTreeMap<String, String>,
    #[schema(format = DateTime)]
    created_at: Option<String>,
    #[schema(format = DateTime)]
    changed_at: Option<String>,
    /// When it was put into the trash.
    #[schema(format = DateTime)]
    trashed_at: Option<String>,
    /// Grows with every change to it; it is the ETag.
    #[serde(skip)]
    pub(in crate::rest) revision: u64,
}

/// What a file is, or was. Its content never changes.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub(in crate::rest) struct Version {
    /// From 1.
    version: u32,
    /// Where every edge has it: the id of a blob, or of a quilt's file. Null while a small file waits for others.
    #[schema(example = "AGWKSVxMdoyCHdYpfXRyCPHoE2zdwqTE5-_h4FxKKlc")]
    blob_id: Option<String>,
    /// "received", "storing", "certified", "failed" or "expired".
    #[schema(example = "certified")]
    status: String,
    /// Why it is not stored yet, or never will be.
    problem: Option<String>,
    /// When it is tried again, after `problem` kept it from being stored; null if it is not.
    #[schema(format = DateTime)]
    next_try_at: Option<String>,
    /// True if that is in vain until somebody has changed something, which `problem` names. Left out where it passes by itself: a
    /// publisher is busy, slow or away.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    #[schema(required = false)]
    needs_operator: bool,
    size: u64,
    /// The declared type, else that of the file extension, else that of the first bytes.
    #[schema(example = "image/jpeg")]
    content_type: String,
    /// What IPFS calls the same bytes; null if it was uploaded before that was noted, or elsewhere.
    #[schema(example = "bafkreiguaique6a6jkf4ixouilf3rix5nidkp2ttqjmcge2dbzjb5qheaq")]
    cid: Option<String>,
    /// Where it is served from, by region.
    urls: BTreeMap<String, String>,
    /// Regions that have fetched it.
    served: Vec<String>,
    /// The epoch of Walrus at whose beginning it ends.
    end_epoch: Option<u32>,
    /// About when that is.
    #[schema(format = DateTime)]
    ends_at: Option<String>,
    /// What it cost, in FROST: 10⁻⁹ WAL. 0 if Walrus had it already.
    cost_frost: u64,
    /// The part of `costFrost` that is an estimate, because a publisher may have paid without reporting the cost. Omitted if 0.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    estimated_cost_frost: Option<u64>,
    /// Which one stored it.
    publisher: Option<String>,
    #[schema(format = DateTime)]
    uploaded_at: Option<String>,
    uploaded_by: String,
}

/// A file that was changed.
#[derive(Debug, Serialize, ToSchema)]
pub(in crate::rest) struct ChangedFile {
    #[serde(flatten)]
    pub(in crate::rest) file: File,
    /// What has edges hear where its name leads; null if it leads where it did, or if they hear of it a little later.
    change: Option<Change>,
}

/// What should become of a file: fields that are left out stay, null means none.
#[derive(Debug, Clone, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub(in crate::rest) struct FilePatch {
    #[serde(default)]
    name: Option<String>,
    /// The id or the name of the vault that it moves to.
    #[serde(default)]
    vault: Option<String>,
    #[serde(default, with = "given")]
    #[schema(example = json!(["summer"]))]
    tags: Option<Option<Vec<String>>>,
    /// Fields that are left out stay, and null removes one.
    #[serde(default, with = "given")]
    metadata: Option<Option<BTreeMap<String, Option<String>>>>,
}

/// Which version a file is to be.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(in crate::rest) struct VersionChoice {
    #[schema(example = 1)]
    pub(in crate::rest) version: u32,
}

/// Some files.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(in crate::rest) struct FileList {
    /// Ids, or "vault/name"; what is in the trash has an id only. At most 1,000.
    #[schema(example = json!(["fil_01jd8m5x2q9v7k3w4r6t8y0z"]))]
    pub(in crate::rest) files: Vec<String>,
}

/// What became of each of some files.
#[derive(Debug, Serialize, ToSchema)]
pub(in crate::rest) struct FileResults {
    results: Vec<FileResult>,
    /// What has edges hear where their names lead; null if they lead where they did, or if edges hear of it a little later.
    change: Option<Change>,
}

/// What became of some files that were to be deleted.
#[derive(Debug, Serialize, ToSchema)]
pub(in crate::rest) struct DeletedFiles {
    results: Vec<FileResult>,
    /// What has edges forget them; null if none was deleted.
    purge: Option<Change>,
    /// True if the operation continues in the background. Its receipt stays pending until it has finished.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    #[schema(required = false)]
    running: bool,
}

/// What became of one of many files.
#[derive(Debug, Serialize, ToSchema)]
struct FileResult {
    /// As it was asked for.
    file: String,
    id: Option<String>,
    /// Null if it was done.
    error: Option<FileError>,
}

/// Why something was not done with a file.
#[derive(Debug, Serialize, ToSchema)]
struct FileError {
    /// Stable.
    #[schema(example = "FILE_UNKNOWN")]
    code: String,
    /// For people.
    message: String,
}

impl From<admin::File> for File {
    fn from(file: admin::File) -> Self {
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
            created_at: time(file.created_at_ms),
            changed_at: time(file.changed_at_ms),
            trashed_at: time(file.trashed_at_ms),
            revision: file.revision,
        }
    }
}

impl From<admin::Version> for Version {
    fn from(version: admin::Version) -> Self {
        Self {
            version: version.number,
            status: word(version.state().as_str_name(), "VERSION_STATE_"),
            blob_id: some(version.content_id),
            problem: some(version.problem),
            next_try_at: time(version.next_try_at_ms),
            needs_operator: version.needs_operator,
            size: version.size,
            content_type: version.media_type,
            cid: some(version.cid),
            urls: version.urls.into_iter().collect(),
            served: version.served,
            end_epoch: Some(version.end_epoch).filter(|epoch| *epoch > 0),
            ends_at: time(version.ends_at_ms),
            cost_frost: version.cost_frost,
            estimated_cost_frost: Some(version.estimated_cost_frost).filter(|frost| *frost > 0),
            publisher: some(version.publisher),
            uploaded_at: time(version.created_at_ms),
            uploaded_by: version.created_by,
        }
    }
}

impl From<admin::FileResult> for FileResult {
    fn from(result: admin::FileResult) -> Self {
        let admin::FileResult { file, id, reason, message } = result;
        let error = some(reason).map(|code| FileError { code, message });
        Self { file, id: some(id), error }
    }
}

impl ChangedFile {
    /// A file as it is now, and what tells edges.
    pub(in crate::rest) fn new(file: admin::File, change: Option<admin::Change>) -> Self {
        Self { file: file.into(), change: change.map(Change::from) }
    }
}

impl From<admin::TrashFilesResponse> for FileResults {
    fn from(response: admin::TrashFilesResponse) -> Self {
        Self { results: results(response.results), change: response.change.map(Change::from) }
    }
}

impl From<admin::RestoreFilesResponse> for FileResults {
    fn from(response: admin::RestoreFilesResponse) -> Self {
        Self { results: results(response.results), change: response.change.map(Change::from) }
    }
}

impl From<admin::DeleteFilesResponse> for DeletedFiles {
    fn from(response: admin::DeleteFilesResponse) -> Self {
        let running = response.change.as_ref().is_some_and(crate::calls::changes::bulk::is_running);
        Self {
            results: results(response.results),
            purge: response.change.map(Change::from),
            running,
        }
    }
}

fn results(of: Vec<admin::FileResult>) -> Vec<FileResult> {
    of.into_iter().map(FileResult::from).collect()
}

impl FilePatch {
    /// What is asked of a file as it was before.
    pub(in crate::rest) fn request(self, before: &admin::File) -> admin::UpdateFileRequest {
        let tags = |tags: Option<Vec<String>>| admin::Tags { tags: tags.unwrap_or_default() };
        let merged = |fields: Option<BTreeMap<String, Option<String>>>| {
            let Some(fields) = fields else { return admin::Metadata::default() };
            let mut metadata = before.metadata.clone();
            for (name, value) in fields {
                match value {
                    Some(value) => drop(metadata.insert(name, value)),
                    None => drop(metadata.remove(&name)),
                }
            }
            admin::Metadata { metadata }
        };
        admin::UpdateFileRequest {
            file: before.id.clone(),
            revision: before.revision,
            name: self.name,
            vault: self.vault,
            tags: self.tags.map(tags),
            metadata: self.metadata.map(merged),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn patched(patch: &str) -> admin::UpdateFileRequest {
        let metadata = [("by", "Ann"), ("place", "Rome")];
        let metadata = metadata.map(|(name, value)| (name.to_owned(), value.to_owned())).into();
        let before = admin::File { revision: 3, metadata, ..admin::File::default() };
        serde_json::from_str::<FilePatch>(patch).unwrap().request(&before)
    }

    #[test]
    fn a_version_that_needs_nobody_does_not_mention_it() {
        let told = |needs_operator| {
            let version = admin::Version { needs_operator, ..admin::Version::default() };
            serde_json::to_value(Version::from(version)).unwrap().get("needsOperator").cloned()
        };
        assert_eq!((told(true), told(false)), (Some(serde_json::Value::Bool(true)), None));
    }

    #[test]
    fn what_is_left_out_stays_and_null_means_none() {
        let nothing = patched("{}");
        assert_eq!((nothing.tags, nothing.metadata, nothing.revision), (None, None, 3));
        assert_eq!(patched("{\"tags\":null}").tags, Some(admin::Tags::default()));
        assert_eq!(patched("{\"metadata\":null}").metadata, Some(admin::Metadata::default()));
        let some = patched("{\"metadata\":{\"place\":null,\"year\":\"2026\"}}").metadata.unwrap();
        let mut some: Vec<_> = some.metadata.into_iter().collect();
        some.sort();
        assert_eq!(some, [("by".into(), "Ann".into()), ("year".into(), "2026".into())]);
    }

    #[test]
    fn a_deletion_is_running_until_its_change_is_committed() {
        for (committed_at_ms, running) in [(0, Some(true)), (1, None)] {
            let change = Some(admin::Change { committed_at_ms, ..admin::Change::default() });
            let response = admin::DeleteFilesResponse { results: Vec::new(), change };
            assert_eq!(
                serde_json::json!(DeletedFiles::from(response))["running"].as_bool(),
                running
            );
        }
    }
}
