//! Sites and their deploys.

use std::fmt;

use serde::{Deserialize, Serialize};
use serde_json::json;
use wcdn_proto::pb::admin::v1::SiteProtection;

use super::settings::SiteSettings;
use crate::{
    files::{
        FileRefused,
        model::{FileName, RenewalStatus},
    },
    revision::{RevisionPrecondition, revision_of},
    vaults::{VaultRefused, model::Vault},
};

/// Length of a deploy ID. With `--` and a site name it must fit one DNS label.
pub(super) const DEPLOY_ID_LENGTH: usize = 12;

/// Maximum number of files in a deploy.
pub const MAX_DEPLOY_FILES: usize = 50_000;

/// Maximum number of parts of split files in a deploy. Many paths can share one file, and a manifest repeats its list for each.
pub const MAX_DEPLOY_PARTS: usize = 65_536;

/// Bytes that a manifest entry counts in addition to its path.
const ENTRY_OVERHEAD_BYTES: usize = 128;

/// A website with its own host name.
#[derive(Debug, Clone)]
pub struct Site {
    /// The first label of its host name.
    pub name: String,
    /// The vault that stores its content and decides who may access it.
    pub vault: Vault,
    /// ID of the live deploy; empty before the first one.
    pub live: String,
    /// Message of the deploy that was live when the site was loaded.
    pub live_message: String,
    /// Changes whenever a file that a published deploy uses changes.
    pub content_tag: String,
    /// Changes whenever the assets of other deploys that the site serves change.
    pub fallback_tag: String,
    pub created_at_ms: u64,
    pub deployed_at_ms: u64,
    /// The `Last-Modified` date of the site's files, in Unix seconds.
    pub last_modified_s: u64,
    /// Applies only while it is a verified domain of the site.
    pub primary_domain: String,
    pub force_https: bool,
    /// Empty if the site has no password.
    pub password_hash: String,
    /// Whether only the host names of single deploys require the password.
    pub previews_only: bool,
}

impl Site {
    /// Returns a hash of the settings. It reveals nothing about the password, whose stored hash has a random salt.
    pub fn revision(&self) -> u64 {
        let SiteSettings { primary_domain, force_https, password_hash, previews_only } =
            self.settings();
        let settings = json!([primary_domain, force_https, password_hash, previews_only]);
        revision_of(settings.to_string().as_bytes())
    }

    pub(super) fn settings(&self) -> SiteSettings {
        SiteSettings {
            primary_domain: self.primary_domain.clone(),
            force_https: self.force_https,
            password_hash: self.password_hash.clone(),
            previews_only: self.previews_only,
        }
    }
}

/// A validated update of a site. `None` keeps a setting.
#[derive(Debug, Default)]
pub struct SiteChange {
    pub primary_domain: Option<String>,
    pub force_https: Option<bool>,
    pub protection: Option<SiteProtection>,
    pub password_hash: Option<String>,
    pub replaces: RevisionPrecondition,
}

/// An immutable version of a site.
#[derive(Debug, Clone)]
pub struct Deploy {
    pub id: String,
    /// Position among the site's deploys, from 1.
    pub number: u64,
    /// ID of the deploy that it replaced when it first went live. Until then, of the one that was live when it was created.
    pub base: String,
    /// The switch that keeps it from ever going live. `None` for a preview and for a published deploy.
    pub overtaken_by: Option<Overtaker>,
    /// Whether it was created as a preview and has never been live.
    pub is_preview: bool,
    pub is_published: bool,
    /// Whether it uses only encrypted versions.
    pub is_encrypted: bool,
    /// Whether the site's password has covered it. Only promoting a preview to a public site resets this.
    pub is_protected: bool,
    pub message: String,
    /// The branch of a preview; empty if it has none.
    pub branch: String,
    /// Stands for the branch in host names.
    pub branch_label: String,
    pub files: u32,
    pub bytes: u64,
    /// 0 until it is published.
    pub cost_frost: u64,
    /// Whether `cost_frost` lacks files that were not stored when it was published.
    pub is_cost_pending: bool,
    pub created_at_ms: u64,
    pub created_by: String,
    /// The last count of its files, as JSON.
    pub(super) summary: String,
}

/// A switch that took precedence over an unpublished deploy. It is displayed as a clause about that deploy.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Overtaker {
    /// The deploy with this ID was created later, and went live.
    NewerDeploy(String),
    /// A rollback or a promotion made the deploy with this ID live.
    Rollback(String),
    /// The live deploy changed without a record of the order, as in a recovery or through an older control plane.
    Unknown,
}

impl fmt::Display for Overtaker {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NewerDeploy(id) => write!(f, "the newer deploy {id} went live first"),
            Self::Rollback(id) => {
                write!(f, "a rollback or promotion made deploy {id} live after this one started")
            }
            Self::Unknown => f.write_str("the live deploy changed in the meantime"),
        }
    }
}

/// The conditions under which a deploy goes live.
#[derive(Debug, Clone, Copy)]
pub struct Switch<'a> {
    /// ID of the live deploy against which the caller has made its checks; empty before the first one.
    pub replaces: &'a str,
    pub kind: SwitchKind,
}

/// The operation that makes a deploy live.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SwitchKind {
    /// The publication of a new deploy.
    Publish,
    /// A rollback, or the promotion of a preview.
    Rollback { make_public: bool },
}

impl SwitchKind {
    /// Returns whether the caller accepts that protected content becomes public.
    pub(super) fn makes_public(self) -> bool {
        self == Self::Rollback { make_public: true }
    }
}

/// The protected content that a switch would make public.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Exposure {
    /// A preview or an earlier deploy that the site's password covered.
    Published,
    /// A new deploy that was created while the site's password covered the live site.
    Unpublished,
    /// The file at this path, which only the live deploy's `Basic-Auth` rules cover.
    Path(String),
}

/// A validated request for a deploy.
#[derive(Debug)]
pub struct NewDeploy {
    pub files: Vec<NewDeployFile>,
    pub redirects: Vec<u8>,
    pub headers: Vec<u8>,
    /// Whether `headers` has a `Basic-Auth` rule.
    pub has_passwords: bool,
    pub message: String,
    pub is_preview: bool,
    /// The branch of a preview; empty if it has none.
    pub branch: String,
    pub review: DeployReview,
}

/// The outcome of a deploy's review, which is stored as JSON.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct DeployReview {
    /// ID of the live deploy whose rules the review compared with the deploy's; empty if there was none.
    pub live: String,
    /// Whether the caller accepted `dropped-passwords`, which also covers rules that go live later.
    pub may_drop_passwords: bool,
    /// The first accepted risks of each kind, for the audit log.
    pub accepted: Vec<AcceptedRisk>,
}

/// A risk that the review found, and that the caller accepted.
#[derive(Debug, Serialize, Deserialize)]
pub struct AcceptedRisk {
    pub kind: String,
    pub subject: String,
}

impl NewDeploy {
    /// Returns the bytes that the manifest counts against quotas.
    pub(super) fn manifest_bytes(&self) -> u64 {
        let entries: usize =
            self.files.iter().map(|file| file.path.as_str().len() + ENTRY_OVERHEAD_BYTES).sum();
        (entries + self.redirects.len() + self.headers.len()) as u64
    }
}

/// One entry of a manifest.
#[derive(Debug)]
pub struct NewDeployFile {
    pub path: FileName,
    pub digest: [u8; 32],
    pub size: u64,
}

/// The storage state of a deploy's files.
#[derive(Debug, Clone, Default)]
pub struct DeployProgress {
    /// Files that are not uploaded, were deleted or have expired.
    pub missing: u32,
    /// Files on their way to Walrus.
    pub storing: u32,
    /// Files that were just stored, and that a region has not fetched yet.
    pub warming: u32,
    pub failed: u32,
    /// Files that are neither on Walrus nor served from the spool.
    pub unserved: u32,
    /// When the last file that waits for its batch arrived, in Unix milliseconds; 0 if none waits.
    pub last_unbatched_ms: u64,
    /// Why one of the files is delayed or has failed.
    pub problem: String,
    /// The renewal problems of any of the files.
    pub renewal: RenewalStatus,
    /// The earliest end epoch of the stored files; 0 if unknown.
    pub end_epoch: u32,
}

/// The reason why a change to a site is rejected.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum SiteRefused {
    /// The name is in use, or reserved for another owner.
    NameTaken(String),
    /// The site's vault cannot be created.
    Vault(VaultRefused),
    /// The site with this name was deleted.
    NoSite(String),
    /// The revision of the settings is not one of the expected ones.
    Changed,
    /// The deploy with this ID was deleted.
    NoDeploy(String),
    /// The deploy can no longer go live.
    Overtaken { deploy: String, by: Overtaker },
    /// The deploy with this ID would replace another one than the caller has checked. The caller may check again and retry.
    LiveChanged(String),
    /// The deploy with this ID is live.
    Live(String),
    /// Making the deploy live would make protected content public.
    Protected { deploy: String, exposure: Exposure },
    /// The manifest does not fit into the quota of the vault or of the API key.
    Quota(FileRefused),
}
