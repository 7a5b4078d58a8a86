//! The records of a catalog.

use serde::{Deserialize, Serialize};

use super::{
    column::Binary,
    rows::{
        BlobRow, BlockRow, FileRow, InvitationRow, MemberRow, PinRow, SealedCopyRow, VaultRow,
        VaultSecretRow, VersionRow,
    },
};

/// The format version in [`Header`]. Adding a field does not change it. Exports with end-to-end encryption use number 2.
pub const FORMAT: u32 = 1;

/// One line of a catalog. A record replaces all earlier ones about the same subject.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Record {
    /// The first line.
    Catalog(Header),
    Vault(Box<VaultRecord>),
    File(Box<FileRecord>),
    DeletedFile(String),
    DeletedVault(String),
    Block(BlockRow),
    DeletedBlock(Binary),
    Pin(PinRow),
    DeletedPin(Binary),
    /// The ID of a bulk purge or deletion that has ended, and must not resume in a restored database.
    FinishedJob(String),
    Notice(Notice),
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Header {
    pub format: u32,
    pub created_at_ms: u64,
    /// In an export, the Walrus network that stores the content.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub network: Option<String>,
    /// In an export, the single-use key that wraps the file keys in place of the master key.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub export_key: Option<Binary>,
}

/// A vault, and everything that controls access to it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct VaultRecord {
    pub settings: VaultRow,
    pub members: Vec<MemberRow>,
    pub invitations: Vec<InvitationRow>,
    /// The keys of client-side encryption, which only members can open.
    pub secrets: Vec<VaultSecretRow>,
    pub sealed_copies: Vec<SealedCopyRow>,
    pub site: Option<SiteAccess>,
}

/// The password settings of the site that a vault hosts.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SiteAccess {
    pub name: String,
    pub password_hash: String,
    pub previews_only: bool,
}

/// A file with all its versions, oldest first.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FileRecord {
    pub entry: FileRow,
    pub versions: Vec<VersionRecord>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct VersionRecord {
    pub version: VersionRow,
    /// The stored bytes. `content` is their location on Walrus.
    pub blob: BlobRow,
    /// The locations before repacks.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub former_patches: Vec<Binary>,
    /// The blobs of a split file, in order. `blob` then has no `content`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub parts: Vec<BlobRow>,
}

/// A change that only a copy of the database can restore. The catalog names it, so that a recovery can report it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Notice {
    pub kind: NoticeKind,
    /// The name of the site, domain, API key, person, hook, webhook, alert channel, publisher, vault, tenant, edge or region.
    pub subject: String,
    pub at_ms: u64,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum NoticeKind {
    Deployed,
    /// A deploy with `Basic-Auth` rules went live.
    DeployedPasswords,
    /// The subject is the deploy's ID. Recovery repeats the deletion, even if the deploy is live in the restored database.
    DeployDeleted,
    /// A purge removed a file that the site served from another deploy.
    KeptFilePurged,
    DomainAdded,
    DomainRemoved,
    KeyCreated,
    /// An API key was rotated, or its permissions were changed.
    KeyChanged,
    KeyRevoked,
    /// A person was offboarded.
    Offboarded,
    HookDeleted,
    HookChanged,
    /// A tenant was created or deleted on request.
    TenantChanged,
    Suspended,
    /// A traffic cap, a budget or a keep-warm allowance was changed.
    LimitsChanged,
    /// A webhook was deleted, disabled or edited, or its secret was rotated.
    WebhookChanged,
    /// An alert channel was deleted or edited.
    ChannelChanged,
    ImportStopped,
    /// A vault started or stopped following an address, or changed the senders that it trusts.
    FollowChanged,
    HttpsForced,
    /// An operator cordoned an edge.
    Cordoned,
    /// A region was drained or resumed.
    DrainChanged,
}

impl Record {
    /// Appends the record and a line feed.
    pub fn write_line(&self, output: &mut Vec<u8>) {
        serde_json::to_writer(&mut *output, self).expect("a record has only numbers and text");
        output.push(b'\n');
    }
}

impl VersionRecord {
    /// Returns the size of the file before server-side encryption.
    pub fn size(&self) -> i64 {
        self.version.plain_size.unwrap_or(self.blob.length)
    }
}
