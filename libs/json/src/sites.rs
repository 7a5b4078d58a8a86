//! JSON types for sites and their deploys.

use std::fmt;

use data_encoding::HEXLOWER_PERMISSIVE;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use wcdn_proto::pb::admin::v1 as admin;

use crate::{InvalidField, purge::Change, review::Review, some, time, word};

/// Length of a BLAKE3 hash, in bytes.
const DIGEST_BYTES: usize = 32;

/// A website that is served at the root of its own host name.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct Site {
    /// Name of the site, which is the first label of its host name.
    #[schema(example = "blog")]
    pub name: String,
    /// Owner (tenant) of the site.
    pub owner: String,
    /// ID of the vault that stores the site's content. Use it for uploads, analytics, members and API keys.
    #[schema(example = "vlt_01jd8m5x2q9v7k3w4r6t8y0z")]
    pub vault_id: String,
    /// URL of the site. If the operator has not set `sites.domain`, this is the URL of a verified custom domain, or null.
    #[schema(example = "https://blog.sites.example.com/")]
    pub url: Option<String>,
    /// True if an edge rejects `url` until the home page is pinned, because its `content.only` is `pinned`. Omitted otherwise.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    #[schema(required = false)]
    pub needs_pin: bool,
    /// ID of the live deploy. Null before the first deploy.
    pub live_deploy: Option<String>,
    /// Message of the live deploy. Null if it has none, or before the first deploy.
    pub live_deploy_message: Option<String>,
    /// Whether the site's storage is renewed automatically.
    pub renews: bool,
    /// Reason why the files of the live deploy have not been renewed, or a note that some have expired. Omitted if there is
    /// no such problem. A list of sites reports it only for sites that renew, and can lag by several minutes.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub renewal_problem: Option<String>,
    #[schema(format = DateTime)]
    pub created_at: Option<String>,
    /// Time when the live deploy last changed. Null before the first deploy.
    #[schema(format = DateTime)]
    pub deployed_at: Option<String>,
    /// Verified custom domains.
    pub domains: Vec<String>,
    /// Domain that the site's other host names redirect to, except those of single deploys.
    pub primary_domain: Option<String>,
    /// Whether edges redirect HTTP requests to HTTPS.
    pub force_https: bool,
    pub protection: SiteProtection,
    /// Number of files that were stored on Walrus in plain text before the site's vault had server-side encryption. 0 if
    /// it does not have it.
    pub plain_text_files: u64,
    /// An opaque number that changes with the settings, but not with deploys. The ETag of revision 7 is `"r7"`.
    pub revision: u64,
}

/// The host names that require the site's password: `none`, those of single deploys (`previews`), or `all`.
#[derive(Debug, Clone, Copy, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
pub enum SiteProtection {
    /// The site has no password.
    None,
    /// The host names of previews and of all other single deploys.
    Previews,
    /// All host names, including custom domains.
    All,
}

/// Changes to the settings of a site. Absent fields are not changed.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
#[schema(example = json!({"forceHttps": false}))]
pub struct SiteUpdate {
    /// A verified custom domain of the site. An empty string removes the setting.
    #[serde(default)]
    pub primary_domain: Option<String>,
    /// Whether edges redirect HTTP requests to HTTPS.
    #[serde(default)]
    pub force_https: Option<bool>,
    /// Host names that require the password. Protection permanently enables server-side encryption for the site's vault.
    /// After it is removed, the protected deploys that are not live are no longer served at their own URLs.
    #[serde(default)]
    pub protection: Option<SiteProtection>,
    /// New password, of 1 to 256 bytes, without spaces at either end. Required to protect a site that has none. It is never returned.
    #[serde(default, deserialize_with = "deserialize_password")]
    pub password: Option<String>,
}

/// A site whose settings were changed.
#[derive(Debug, Serialize, ToSchema)]
pub struct ChangedSite {
    #[serde(flatten)]
    pub site: Site,
    /// The change that applies the settings. Null if the edges could not be notified yet (WCDN retries automatically).
    pub change: Option<Change>,
}

/// A path of a deploy, and the file that stores its content.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct DeployedFile {
    /// Path below the site's root.
    pub path: String,
    /// BLAKE3 hash of the content, as 64 hexadecimal digits.
    pub digest: String,
    /// Name of the file in the site's vault.
    pub file_name: String,
}

/// Settings for a new site.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewSite {
    /// Site name: 1 to 48 lowercase letters, digits and single hyphens, with no hyphen at either end.
    #[schema(example = "blog")]
    name: String,
    /// Owner (tenant) of the site. Default: the API key's owner if the key is restricted to one owner, or the key's
    /// name if it is unrestricted. Required if the key has several owners.
    #[serde(default)]
    owner: Option<String>,
}

/// An immutable version of a site.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct Deploy {
    #[schema(example = "4f8k2m9q1r7t")]
    pub id: String,
    /// Name of the site.
    pub site: String,
    /// State of the deploy:
    ///
    /// - `uploading`: files are missing or being stored.
    /// - `ready`: every file is stored, and the deploy can be published.
    /// - `failed`: a file could not be stored, and `problem` gives the reason.
    /// - `live`: the site serves this deploy.
    /// - `superseded`: the deploy was live earlier, and the site can be rolled back to it.
    /// - `preview`: the deploy is served only at its own URL.
    /// - `expired`: the deploy is not live, and some of its files have expired or were deleted.
    /// - `overtaken`: the deploy cannot be published, because a newer deploy went live first, or a rollback or a promotion
    ///   followed its creation. `problem` says which.
    #[schema(example = "live")]
    pub state: String,
    /// URL that serves this deploy once it is published, whether or not it is live. Null if the operator has not set
    /// `sites.domain`. Also null if the deploy was password-protected, is not live, and the site no longer has a password.
    pub url: Option<String>,
    /// True if an edge rejects `url` until the home page is pinned, because its `content.only` is `pinned`. Omitted otherwise.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    #[schema(required = false)]
    pub needs_pin: bool,
    /// Branch that the preview was built from. Omitted if none was given.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub branch: Option<String>,
    /// URL that serves the newest published preview of `branch`. Omitted without a `branch` or a `url`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub branch_url: Option<String>,
    /// Description of the deploy, such as a commit message.
    pub message: Option<String>,
    /// Number of files.
    pub files: u32,
    /// Total size of the files, in bytes.
    pub bytes: u64,
    #[schema(format = DateTime)]
    pub created_at: Option<String>,
    /// Name of the API key that created the deploy.
    pub created_by: String,
    /// Storage cost of the content that was uploaded for this deploy, in FROST (10⁻⁹ WAL).
    pub cost_frost: u64,
    /// Estimated time when the first of the deploy's files expires unless it is renewed. Null if unknown.
    #[schema(format = DateTime)]
    pub expires_at: Option<String>,
    /// Number of files whose content is not in the site's vault, because it was not uploaded, was deleted or has
    /// expired.
    pub missing_files: u32,
    /// Number of files that are being stored on Walrus or fetched into the regions.
    pub storing_files: u32,
    /// Reason why storing or renewing a file is delayed or has failed, or why the deploy is overtaken.
    pub problem: Option<String>,
}

/// The manifest and settings of a new deploy.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewDeploy {
    /// Up to 50,000 files, excluding `_redirects` and `_headers`. `index.html` is required, unless a rule covers `/`.
    #[schema(example = json!([{
        "path": "index.html",
        "digest": "ea8f163db38682925e4491c5e58d4bb3506ef8c14eb78a86e908c5624a67200f",
        "size": 5,
    }]))]
    files: Vec<DeployFile>,
    /// Content of the `_redirects` file, up to 256 KiB. A malformed line or an access rule is an error.
    #[serde(default)]
    redirects: Option<String>,
    /// Content of the `_headers` file, up to 256 KiB. A malformed line is an error. A `Basic-Auth` rule permanently enables
    /// server-side encryption for the site's vault, and its passwords are replaced by hashes.
    #[serde(default)]
    headers: Option<String>,
    /// Description of the deploy, such as a commit message. Only the first line is kept, up to 1,000 characters.
    #[serde(default)]
    message: Option<String>,
    /// Whether publishing serves the deploy at its own URL without making it live.
    #[serde(default)]
    preview: bool,
    /// Branch that the preview was built from, which gets a stable URL. Requires `preview`.
    #[serde(default)]
    branch: Option<String>,
    /// Up to 8 configuration files of other hosts. Their rules follow those of `redirects` and `headers`. Neither they nor
    /// the files that they exclude are published, even if `files` lists them.
    #[serde(default)]
    configs: Vec<RuleFile>,
    /// Whether `200.html` or else `index.html` is served at every path that has no file or rule.
    #[serde(default)]
    spa: bool,
    /// Up to 1,000 files or folders whose risks are accepted, such as `_worker.js`.
    #[serde(default)]
    allow: Vec<String>,
    /// Kinds of other risks that are accepted: `new-site`, `dropped-passwords`, `dropped-fallback` or `unsupported-rule`.
    #[serde(default)]
    accept: Vec<String>,
}

/// A configuration file of another host.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct RuleFile {
    /// `netlify.toml`, `vercel.json`, `ws-resources.json` or `.assetsignore`.
    name: String,
    /// Content of the file.
    content: String,
}

/// One file in the manifest of a deploy.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct DeployFile {
    /// Path below the site's root, with "/" between folders and no leading "/". Up to 1,024 bytes.
    path: String,
    /// BLAKE3 hash of the content, as 64 hexadecimal digits.
    digest: String,
    /// Size of the content, in bytes.
    size: u64,
}

/// A new deploy, and the files to upload for it.
#[derive(Debug, Serialize, ToSchema)]
pub struct CreatedDeploy {
    #[serde(flatten)]
    pub deploy: Deploy,
    /// The files whose content the site does not have yet. Content that several paths share is listed once.
    pub missing: Vec<MissingFile>,
    /// Descriptions of skipped files, of rules that have no effect, and of files that a password cannot protect.
    pub warnings: Vec<String>,
    pub review: Review,
}

/// A file whose content must be uploaded before a deploy can be published.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct MissingFile {
    /// Path in the manifest.
    pub path: String,
    /// File name under which to upload the content to the site's vault.
    pub upload_name: String,
}

/// A deploy that was published or rolled back to.
#[derive(Debug, Serialize, ToSchema)]
pub struct ChangedDeploy {
    #[serde(flatten)]
    pub deploy: Deploy,
    /// The change that switches the edges to the deploy. Null if the edges could not be notified yet (WCDN retries
    /// automatically).
    pub change: Option<Change>,
}

/// The target of a rollback.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct RollbackTarget {
    /// ID of the deploy to make live. Default: the newest predecessor of the live deploy that has other files or rules.
    #[serde(default)]
    #[schema(example = "4f8k2m9q1r7t")]
    pub deploy: Option<String>,
    /// Whether the switch may make password-protected content public. If false, such a request fails with `DEPLOY_PROTECTED`.
    #[serde(default)]
    pub make_public: bool,
}

/// The result of removing a site, a deploy or a custom domain.
#[derive(Debug, Serialize, ToSchema)]
pub struct Removal {
    /// The change that applies the removal on the edges. Null if the edges need no update, or if they could not be
    /// notified yet (WCDN retries automatically).
    pub change: Option<Change>,
}

impl From<admin::Site> for Site {
    fn from(site: admin::Site) -> Self {
        Self {
            protection: match site.protection() {
                admin::SiteProtection::Unspecified | admin::SiteProtection::None => {
                    SiteProtection::None
                }
                admin::SiteProtection::Previews => SiteProtection::Previews,
                admin::SiteProtection::All => SiteProtection::All,
            },
            plain_text_files: site.plain_text_files,
            name: site.name,
            owner: site.owner,
            vault_id: site.vault_id,
            url: some(site.url),
            needs_pin: site.needs_pin,
            live_deploy: some(site.live_deploy),
            live_deploy_message: some(site.live_deploy_message),
            renews: site.renews,
            renewal_problem: some(site.renewal_problem),
            created_at: time(site.created_at_ms),
            deployed_at: time(site.deployed_at_ms),
            domains: site.domains,
            primary_domain: some(site.primary_domain),
            force_https: site.force_https,
            revision: site.revision,
        }
    }
}

impl SiteUpdate {
    /// Converts to the gRPC request, conditional on `revisions`.
    pub fn into_request(self, site: String, revisions: Vec<u64>) -> admin::UpdateSiteRequest {
        let Self { primary_domain, force_https, protection, password } = self;
        let protection = match protection {
            None => admin::SiteProtection::Unspecified,
            Some(SiteProtection::None) => admin::SiteProtection::None,
            Some(SiteProtection::Previews) => admin::SiteProtection::Previews,
            Some(SiteProtection::All) => admin::SiteProtection::All,
        };
        admin::UpdateSiteRequest {
            site,
            primary_domain,
            force_https,
            protection: protection.into(),
            password,
            revisions,
        }
    }
}

impl fmt::Debug for SiteUpdate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SiteUpdate").finish_non_exhaustive()
    }
}

/// Reads a password. The default error would quote one that was sent as a number.
fn deserialize_password<'de, D: serde::Deserializer<'de>>(
    from: D,
) -> Result<Option<String>, D::Error> {
    Option::deserialize(from).map_err(|_| serde::de::Error::custom("expected a string"))
}

impl From<NewSite> for admin::CreateSiteRequest {
    fn from(site: NewSite) -> Self {
        Self { name: site.name, owner: site.owner.unwrap_or_default() }
    }
}

impl From<admin::Deploy> for Deploy {
    fn from(deploy: admin::Deploy) -> Self {
        Self {
            state: word(deploy.state().as_str_name(), "DEPLOY_STATE_"),
            id: deploy.id,
            site: deploy.site,
            url: some(deploy.url),
            needs_pin: deploy.needs_pin,
            branch: some(deploy.branch),
            branch_url: some(deploy.branch_url),
            message: some(deploy.message),
            files: deploy.files,
            bytes: deploy.bytes,
            created_at: time(deploy.created_at_ms),
            created_by: deploy.created_by,
            cost_frost: deploy.cost_frost,
            expires_at: time(deploy.expires_at_ms),
            missing_files: deploy.missing_files,
            storing_files: deploy.storing_files,
            problem: some(deploy.problem),
        }
    }
}

impl NewDeploy {
    /// Converts to the gRPC request.
    ///
    /// # Errors
    /// If a digest is not 64 hexadecimal digits.
    pub fn into_request(self, site: String) -> Result<admin::CreateDeployRequest, InvalidField> {
        let convert = |(index, file): (usize, DeployFile)| {
            let digest = parse_file_digest(index, &file.digest)?;
            Ok(admin::DeployFile { path: file.path, digest: digest.into(), size: file.size })
        };
        let convert_config =
            |RuleFile { name, content }| admin::RuleFile { name, content: content.into() };
        Ok(admin::CreateDeployRequest {
            site,
            files: self.files.into_iter().enumerate().map(convert).collect::<Result<_, _>>()?,
            redirects: self.redirects.unwrap_or_default().into(),
            headers: self.headers.unwrap_or_default().into(),
            message: self.message.unwrap_or_default(),
            preview: self.preview,
            branch: self.branch.unwrap_or_default(),
            allow: self.allow,
            accept: self.accept,
            configs: self.configs.into_iter().map(convert_config).collect(),
            spa: self.spa,
            immutable: false,
        })
    }
}

/// Parses the digest of the file at `index` in a request.
pub(crate) fn parse_file_digest(index: usize, text: &str) -> Result<Vec<u8>, InvalidField> {
    let digest = HEXLOWER_PERMISSIVE.decode(text.as_bytes()).ok();
    digest.filter(|digest| digest.len() == DIGEST_BYTES).ok_or_else(|| {
        let problem = "must be a BLAKE3 hash of 64 hexadecimal digits";
        InvalidField::new(format!("files[{index}].digest"), problem)
    })
}

impl From<admin::CreateDeployResponse> for CreatedDeploy {
    fn from(response: admin::CreateDeployResponse) -> Self {
        let convert = |admin::MissingFile { path, upload_name }| MissingFile { path, upload_name };
        Self {
            deploy: response.deploy.unwrap_or_default().into(),
            missing: response.missing.into_iter().map(convert).collect(),
            warnings: response.warnings,
            review: response.review.unwrap_or_default().into(),
        }
    }
}

impl From<admin::DeployedFile> for DeployedFile {
    fn from(file: admin::DeployedFile) -> Self {
        Self {
            path: file.path,
            digest: HEXLOWER_PERMISSIVE.encode(&file.digest),
            file_name: file.file_name,
        }
    }
}

impl ChangedDeploy {
    /// Builds the result of a publish or a rollback.
    pub fn new(deploy: Option<admin::Deploy>, change: Option<admin::Change>) -> Self {
        Self { deploy: deploy.unwrap_or_default().into(), change: change.map(Change::from) }
    }
}

impl From<Option<admin::Change>> for Removal {
    fn from(change: Option<admin::Change>) -> Self {
        Self { change: change.map(Change::from) }
    }
}
