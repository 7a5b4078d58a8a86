//! JSON types for the explanation of a URL.

use serde::Serialize;
use utoipa::ToSchema;
use wcdn_proto::pb::admin::v1 as admin;

use crate::some;

/// The response to a GET request without credentials, after any redirects. Fields that do not apply are null.
#[derive(Debug, Serialize, ToSchema)]
pub struct UrlExplanation {
    /// The last URL, without its signature.
    url: String,
    /// The HTTP status. Null if it is unknown, or if the API key cannot access the URL's site or vault.
    status: Option<u32>,
    /// The error code in the edge's response, such as `NAME_NOT_FOUND`.
    code: Option<String>,
    /// The cause, such as `SERVED` or `FILE_TRASHED`. Later versions may add values.
    reason: String,
    /// The cause, as text for people.
    summary: String,
    /// Further findings, as text for people.
    notes: Vec<String>,
    /// Name of the edge that routed the URL.
    edge: Option<String>,
    site: Option<String>,
    deploy: Option<String>,
    vault: Option<String>,
    /// The file's name in the vault, or its path in the deploy.
    file: Option<String>,
    /// The version of a vault's file.
    version: Option<u32>,
    /// The line of `_redirects` that applies.
    rule: Option<String>,
    /// The redirects that precede this response, in order.
    redirects: Vec<UrlRedirect>,
    /// Suggested fixes, the most likely one first.
    fixes: Vec<UrlFix>,
    /// The slowest fetches of the content in the last hour, from up to three edges, as text for people. Omitted if there are none.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[schema(required = false)]
    fetches: Vec<String>,
}

/// A redirect that was followed.
#[derive(Debug, Serialize, ToSchema)]
struct UrlRedirect {
    /// The URL that redirects, without its signature.
    url: String,
    status: u32,
    /// The line of `_redirects` that causes it, if any.
    rule: Option<String>,
}

/// A suggested fix. It has a command or a URL.
#[derive(Debug, Serialize, ToSchema)]
struct UrlFix {
    /// What the fix does, and any step to take first.
    description: String,
    /// A command for a POSIX shell. The description defines the placeholders DIR, FILE, SITE and USER.
    command: Option<String>,
    /// A URL to use instead.
    url: Option<String>,
}

impl From<admin::ExplainUrlResponse> for UrlExplanation {
    fn from(response: admin::ExplainUrlResponse) -> Self {
        let redirects = response.redirects.into_iter().map(|redirect| UrlRedirect {
            url: redirect.url,
            status: redirect.status,
            rule: some(redirect.rule),
        });
        let fixes = response.fixes.into_iter().map(|fix| UrlFix {
            description: fix.description,
            command: some(fix.command),
            url: some(fix.url),
        });
        Self {
            url: response.url,
            status: (response.status > 0).then_some(response.status),
            code: some(response.code),
            reason: response.reason,
            summary: response.summary,
            notes: response.notes,
            edge: some(response.edge),
            site: some(response.site),
            deploy: some(response.deploy),
            vault: some(response.vault),
            file: some(response.file),
            version: (response.version > 0).then_some(response.version),
            rule: some(response.rule),
            redirects: redirects.collect(),
            fixes: fixes.collect(),
            fetches: response.fetches,
        }
    }
}
