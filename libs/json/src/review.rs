//! JSON types for the review of a deploy or a folder upload.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use wcdn_proto::pb::admin::v1 as admin;

/// The findings of a review.
#[derive(Debug, Serialize, ToSchema)]
pub struct Review {
    /// Risks that the request does not accept. Up to 1,000 of each kind.
    pub risks: Vec<Risk>,
    /// Risks that the request accepts. Up to 1,000 of each kind.
    pub accepted: Vec<Risk>,
    /// Listed files that are not to be published, such as `Thumbs.db`. A deploy omits them. For an upload, the client does.
    pub skipped: Vec<String>,
    /// Suggestions of rules that the site probably needs.
    pub hints: Vec<String>,
    /// Whether the files are stored encrypted. Otherwise they are public on Walrus.
    pub encrypted: bool,
}

/// A sign that the caller is about to publish something by mistake.
#[derive(Debug, Serialize, ToSchema)]
pub struct Risk {
    /// Kind of the risk:
    ///
    /// - `source-code`: the folder looks like a project's root instead of its build output.
    /// - `new-site`: the site does not exist, and its name is close to that of another one.
    /// - `dropped-passwords`: a path loses the `Basic-Auth` rule that it has in the live deploy.
    /// - `dropped-fallback`: the routes of the live single-page fallback would return 404.
    /// - `sensitive-file`: the name of a file suggests a secret.
    /// - `private-file`: server code, a configuration file, or a file that a rule was meant to hide.
    /// - `unsupported-rule`: edges cannot apply a rule.
    #[schema(example = "sensitive-file")]
    pub kind: String,
    /// The file, the folder, the name of the site, or the location of the rule.
    #[schema(example = ".env")]
    pub subject: String,
    /// Description of the risk.
    pub message: String,
    /// Request field that accepts the risk: `allow` or `accept`.
    #[schema(example = "allow")]
    pub field: String,
    /// Value to add to that field.
    #[schema(example = ".env")]
    pub value: String,
}

/// The review of a deploy that was not created.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct ReviewedDeploy {
    pub review: Review,
    /// Descriptions of skipped files, and of rules that have no effect.
    pub warnings: Vec<String>,
    /// Whether the site exists. Otherwise create it before the deploy.
    pub site_exists: bool,
}

/// A folder to upload.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(example = json!({"vault": "photos", "files": [{"name": "cat.jpg", "size": 3000}]}))]
pub struct FolderUpload {
    /// ID or name of the vault.
    vault: String,
    /// Up to 50,000 files, including `_redirects` and `_headers`.
    files: Vec<FolderFile>,
    /// Content of the `_redirects` file. A website vault requires it if `files` lists that file.
    #[serde(default)]
    redirects: Option<String>,
    /// Content of the `_headers` file. A website vault requires it if `files` lists that file.
    #[serde(default)]
    headers: Option<String>,
    /// Up to 1,000 files or folders whose risks are accepted.
    #[serde(default)]
    allow: Vec<String>,
    /// Kinds of other risks that are accepted. For an upload, the only one is `unsupported-rule`.
    #[serde(default)]
    accept: Vec<String>,
}

/// One file of a folder.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct FolderFile {
    /// File name in the vault, with "/" between folders.
    name: String,
    /// Size of the content, in bytes. Without it, the file counts as small enough to be a private key.
    #[serde(default)]
    size: Option<u64>,
}

/// The review of a folder upload.
#[derive(Debug, Serialize, ToSchema)]
pub struct ReviewedUpload {
    pub review: Review,
    /// Descriptions of skipped files, and of rules that have no effect.
    pub warnings: Vec<String>,
}

impl From<admin::Review> for Review {
    fn from(review: admin::Review) -> Self {
        Self {
            risks: review.risks.into_iter().map(Risk::from).collect(),
            accepted: review.accepted.into_iter().map(Risk::from).collect(),
            skipped: review.skipped,
            hints: review.hints,
            encrypted: review.is_encrypted,
        }
    }
}

impl From<admin::Risk> for Risk {
    fn from(admin::Risk { kind, subject, message, field, value }: admin::Risk) -> Self {
        Self { kind, subject, message, field, value }
    }
}

impl From<admin::ReviewDeployResponse> for ReviewedDeploy {
    fn from(response: admin::ReviewDeployResponse) -> Self {
        Self {
            review: response.review.unwrap_or_default().into(),
            warnings: response.warnings,
            site_exists: response.site_exists,
        }
    }
}

impl From<FolderUpload> for admin::ReviewUploadRequest {
    fn from(upload: FolderUpload) -> Self {
        let convert = |FolderFile { name, size }| admin::ReviewedFile { name, size };
        Self {
            vault: upload.vault,
            files: upload.files.into_iter().map(convert).collect(),
            redirects: upload.redirects.unwrap_or_default().into(),
            headers: upload.headers.unwrap_or_default().into(),
            allow: upload.allow,
            accept: upload.accept,
        }
    }
}

impl From<admin::ReviewUploadResponse> for ReviewedUpload {
    fn from(response: admin::ReviewUploadResponse) -> Self {
        Self { review: response.review.unwrap_or_default().into(), warnings: response.warnings }
    }
}
