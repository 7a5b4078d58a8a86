//! Why a call is refused, and what callers are told, whichever way they came.

mod grpc_status;
mod message;
mod reasons;
mod summaries;

use std::{collections::BTreeSet, net::IpAddr, time::Duration};

use tonic::Code;
use wcdn_proto::{ContentId, Position, Region, Scope, audit::BrokenChain, pb::admin::v1::Risk};
use wcdn_site::review::upload::UnsafeHeaders;
use wcdn_store::{
    fleet::pins::Spared,
    sites::model::{Exposure, Overtaker},
    tenants::state::TenantState,
};

use crate::limits::Decision;

/// What callers are told to wait.
const RETRY: Duration = Duration::from_secs(1);

/// One thing that is wrong with a request.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Violation {
    /// The field, such as `ids[3]`.
    pub field: String,
    /// What is wrong with it: the value and the remedy.
    pub problem: String,
}

macro_rules! refusals {
    ($($(#[$doc:meta])* $name:ident $({ $($field:ident: $type:ty),* })? => $code:ident, $reason:literal,)*) => {
        /// Why a call is refused.
        #[derive(Debug)]
        pub enum Refusal {
            $($(#[$doc])* $name $({ $($field: $type),* })?,)*
        }

        impl Refusal {
            /// The stable reasons; `docs/reference/errors.md` lists them for callers.
            pub const ALL: &[(&str, Code)] = &[$(($reason, Code::$code),)*];

            /// The stable reason.
            pub fn reason(&self) -> &'static str {
                match self { $(Self::$name { .. } => $reason,)* }
            }

            /// What kind of failure it is, as gRPC tells them apart.
            pub fn code(&self) -> Code {
                match self { $(Self::$name { .. } => Code::$code,)* }
            }
        }
    };
}

refusals! {
    /// There is no such call.
    NoCall { name: String } => Unimplemented, "CALL_UNKNOWN",
    /// There is no API key.
    KeyMissing => Unauthenticated, "API_KEY_MISSING",
    /// It was copied badly.
    KeyDamaged => Unauthenticated, "API_KEY_DAMAGED",
    /// It is none of ours.
    KeyUnknown => Unauthenticated, "API_KEY_UNKNOWN",
    /// It was ended.
    KeyRevoked { key: String } => Unauthenticated, "API_KEY_REVOKED",
    /// Its time is over.
    KeyExpired { key: String } => Unauthenticated, "API_KEY_EXPIRED",
    /// It has another text by now.
    KeyRotated { key: String } => Unauthenticated, "API_KEY_ROTATED",
    /// Too many keys that are none came from this address.
    TooManyFailures { wait: Duration } => ResourceExhausted, "TOO_MANY_FAILURES",
    /// More than a minute's worth was asked for.
    RateLimited { budget: Box<Decision> } => ResourceExhausted, "RATE_LIMITED",
    /// The client has too many open connections.
    TooManyConnections => ResourceExhausted, "RATE_LIMITED",
    /// It is good from other addresses only.
    AddressRefused { key: String, address: Option<IpAddr> } => PermissionDenied, "ADDRESS_NOT_ALLOWED",
    /// It has none of the scopes that admit.
    ScopeMissing { key: String, any_of: Vec<Scope> } => PermissionDenied, "SCOPE_MISSING",
    /// The role of a person's session has none of these scopes.
    RoleScopeMissing { role: String, any_of: Vec<Scope> } => PermissionDenied, "SCOPE_MISSING",
    /// The trust rule of a CI job's session has none of these scopes.
    RuleScopeMissing { rule: String, any_of: Vec<Scope> } => PermissionDenied, "SCOPE_MISSING",
    /// It is restricted to vaults.
    VaultsOnly { key: String } => PermissionDenied, "KEY_LIMITED_TO_VAULTS",
    /// A key would give what it does not have.
    BeyondCaller { what: String } => PermissionDenied, "BEYOND_CALLER",
    /// `sso.issuer` is not set.
    SignInDisabled => FailedPrecondition, "SIGN_IN_DISABLED",
    /// An OpenID Connect provider is unreachable, or its response is unusable.
    ProviderUnavailable { problem: String } => Unavailable, "PROVIDER_UNAVAILABLE",
    /// A token or a provider's response failed a check. `cause` names the check in the audit log.
    SignInRejected { cause: &'static str, problem: String } => Unauthenticated, "SIGN_IN_REJECTED",
    /// The person has no role that can be used.
    NoRole { problem: String } => PermissionDenied, "NO_ROLE",
    /// The session has expired or was revoked.
    SessionEnded => Unauthenticated, "SESSION_ENDED",
    /// Only a person who has signed in can do this.
    SessionRequired => PermissionDenied, "SESSION_REQUIRED",
    /// The session does not exist, has ended, or is somebody else's.
    NoSession => NotFound, "SESSION_UNKNOWN",
    /// The login does not exist, has expired, or was answered.
    NoLogin => NotFound, "LOGIN_UNKNOWN",
    /// The login was denied, or the session that approved it has ended.
    LoginDenied => PermissionDenied, "LOGIN_DENIED",
    /// Nobody with this ID or name has signed in.
    NoPerson { person: String } => NotFound, "PERSON_UNKNOWN",
    /// The trust rule does not exist.
    NoTrustRule { name: String } => NotFound, "TRUST_RULE_UNKNOWN",
    /// A trust rule has this name.
    TrustRuleNameTaken { name: String } => AlreadyExists, "TRUST_RULE_NAME_TAKEN",
    /// The key belongs to a person or a trust rule.
    KeyWithoutSecret { key: String } => FailedPrecondition, "KEY_HAS_NO_SECRET",
    /// There is no such hook.
    NoHook => NotFound, "HOOK_UNKNOWN",
    /// There is a hook of this name.
    HookNameTaken { name: String } => AlreadyExists, "HOOK_NAME_TAKEN",
    /// A call through a hook is not from whom it should be.
    HookNotSigned { problem: String } => Unauthenticated, "HOOK_NOT_SIGNED",
    /// A hook's time, that of the key which made it, is over.
    HookExpired { hook: String } => Unauthenticated, "HOOK_EXPIRED",
    /// The hook may not purge what is pinned.
    HookMayNotForce { hook: String } => PermissionDenied, "HOOK_MAY_NOT_FORCE",
    /// There is no such webhook, or not for this caller.
    NoWebhook { webhook: String } => NotFound, "WEBHOOK_UNKNOWN",
    /// There is a webhook of this name.
    WebhookNameTaken { name: String } => AlreadyExists, "WEBHOOK_NAME_TAKEN",
    /// There is no such delivery, or it is forgotten.
    NoDelivery => NotFound, "DELIVERY_UNKNOWN",
    /// There is no such key.
    NoKey { key: String } => NotFound, "KEY_UNKNOWN",
    /// The key does not exist, or the caller may not read its S3 credentials.
    NoReadableKey { key: String } => NotFound, "KEY_UNKNOWN",
    /// The key that the request names has expired.
    TargetKeyExpired { key: String } => FailedPrecondition, "KEY_ENDED",
    /// `listen.s3` is not set.
    S3Disabled => FailedPrecondition, "S3_DISABLED",
    /// There is a key of this name, or was.
    KeyNameTaken { name: String } => AlreadyExists, "KEY_NAME_TAKEN",
    /// The key has ended.
    KeyEnded { key: String } => FailedPrecondition, "KEY_ENDED",
    /// The key to change is another one by now.
    KeyChanged { revision: u64 } => Aborted, "KEY_CHANGED",
    /// The key has as many texts as it may have.
    KeyTexts { key: String } => ResourceExhausted, "KEY_TOO_OFTEN_ROTATED",
    /// Neither the cluster's token nor a client certificate.
    EdgeUnknown => Unauthenticated, "EDGE_UNKNOWN",
    /// The request makes no sense.
    Invalid { violations: Vec<Violation> } => InvalidArgument, "INVALID_REQUEST",
    /// The idempotency token is of another request.
    TokenReused { change: String } => FailedPrecondition, "IDEMPOTENCY_TOKEN_REUSED",
    /// The pool to replace is not the present one.
    PoolChanged { revision: u64 } => Aborted, "ORIGINS_CHANGED",
    /// The list of operators cannot be had, or must not be followed.
    List { problem: String } => FailedPrecondition, "OPERATORS_REFUSED",
    /// There is no such change, or it is older than the log.
    NoChange { id: String } => NotFound, "CHANGE_UNKNOWN",
    /// The log does not reach back so far, or is another one.
    LogTruncated { after: Position, oldest: Position } => OutOfRange, "LOG_TRUNCATED",
    /// There is no room for more of it now.
    Full { what: &'static str } => ResourceExhausted, "OVERLOADED",
    /// A fixed limit on the number of objects is reached. Retrying does not help.
    LimitReached { what: &'static str, most: i64 } => ResourceExhausted, "LIMIT_REACHED",
    /// More ids would be withheld than may be.
    BlocksFull { most: usize } => ResourceExhausted, "TOO_MANY_BLOCKS",
    /// More blobs would be pinned than may be.
    PinsFull { most: usize } => ResourceExhausted, "TOO_MANY_PINS",
    /// There would be more keys than may be.
    KeysFull { most: usize } => ResourceExhausted, "TOO_MANY_KEYS",
    /// What should be purged is pinned.
    Pinned { spared: Spared } => FailedPrecondition, "PINNED",
    /// A purge of everything could erase the last copy of expired content that is meant to renew.
    LastCopyAtRisk { vault: String } => FailedPrecondition, "LAST_COPY_AT_RISK",
    /// The blob is not pinned.
    NotPinned { id: String } => NotFound, "NOT_PINNED",
    /// There is no such rule of alerts.
    NoRule { rule: String } => NotFound, "ALERT_RULE_UNKNOWN",
    /// There is no such channel.
    NoChannel { channel: String } => NotFound, "ALERT_CHANNEL_UNKNOWN",
    /// A custom or built-in alert rule has this name.
    RuleNameTaken { name: String } => AlreadyExists, "ALERT_RULE_NAME_TAKEN",
    /// An alert channel has this name.
    ChannelNameTaken { name: String } => AlreadyExists, "ALERT_CHANNEL_NAME_TAKEN",
    /// The settings of a webhook or a site, a keep-warm setting or limits are not at the expected revision.
    SettingsChanged { resource: &'static str } => Aborted, "SETTINGS_CHANGED",
    /// The alert rule is not at the expected revision.
    RuleChanged { name: String } => Aborted, "ALERT_RULE_CHANGED",
    /// The alert channel is not at the expected revision.
    ChannelChanged { name: String } => Aborted, "ALERT_CHANNEL_CHANGED",
    /// Alert rules name the channel to delete.
    ChannelInUse { name: String, rules: Vec<String> } => FailedPrecondition, "ALERT_CHANNEL_IN_USE",
    /// There is no such silence, or it has ended.
    NoSilence => NotFound, "SILENCE_UNKNOWN",
    /// There is no such node.
    NoNode { node: String } => NotFound, "NODE_UNKNOWN",
    /// The node may still be running, so it cannot be forgotten.
    NodeNotLost { node: String, state: &'static str } => FailedPrecondition, "NODE_NOT_LOST",
    /// The region has no edges, and has never been drained.
    NoRegion { region: String } => NotFound, "REGION_UNKNOWN",
    /// The drain would leave no serving region.
    LastServingRegion { region: String } => FailedPrecondition, "LAST_SERVING_REGION",
    /// There is no such preload, or it is forgotten.
    NoPreload { id: String } => NotFound, "PRELOAD_UNKNOWN",
    /// No node of this region could do it; of any, if none is named.
    NoNodes { region: Option<Region>, known: BTreeSet<Region> } => FailedPrecondition, "NO_NODES",
    /// The tenant does not exist, or the caller cannot see it.
    NoTenant { name: String, similar: Option<String> } => NotFound, "TENANT_UNKNOWN",
    /// A tenant or an API key's vaults have this name, or a deleted tenant had it.
    TenantNameTaken { name: String, state: TenantState } => AlreadyExists, "TENANT_NAME_TAKEN",
    /// The tenant to delete still has vaults or keys.
    TenantInUse { name: String, vaults: u64, keys: u64 } => FailedPrecondition, "TENANT_IN_USE",
    /// There is no such vault, or not for this caller.
    NoVault { vault: String } => NotFound, "VAULT_UNKNOWN",
    /// There is a vault of this name.
    VaultNameTaken { name: String } => AlreadyExists, "VAULT_NAME_TAKEN",
    /// The name belonged to another owner's vault.
    VaultNameReserved { name: String } => AlreadyExists, "VAULT_NAME_TAKEN",
    /// The name to release is not reserved.
    NameNotReserved { name: String } => NotFound, "VAULT_NAME_NOT_RESERVED",
    /// The owner has too many reserved vault names to take a new one.
    TooManyReserved { most: i64 } => ResourceExhausted, "LIMIT_REACHED",
    /// A tenant tried to raise or remove the size limit that an operator set.
    OperatorLimit { most: u64 } => PermissionDenied, "OPERATOR_LIMIT",
    /// There are files in the vault.
    VaultNotEmpty { files: u64 } => FailedPrecondition, "VAULT_NOT_EMPTY",
    /// The vault to change is another one by now.
    VaultChanged { revision: u64 } => Aborted, "VAULT_CHANGED",
    /// More bytes would be in the vault than may be.
    VaultFull { most: u64 } => ResourceExhausted, "VAULT_FULL",
    /// A member may see the vault, and not do this there.
    RoleMissing { vault: String, role: &'static str } => PermissionDenied, "ROLE_MISSING",
    /// The vault is not shared with this key.
    NoMember { key: String } => NotFound, "MEMBER_UNKNOWN",
    /// There would be more members, invitations or keys of the vault than may be.
    MembersFull { what: &'static str, most: i64 } => ResourceExhausted, "TOO_MANY_MEMBERS",
    /// There is no such invitation, or it has ended, or was used up.
    NoInvitation => NotFound, "INVITATION_UNKNOWN",
    /// The vault has other keys by now.
    SecretChanged { latest: u32 } => Aborted, "VAULT_SECRET_CHANGED",
    /// The vault takes encrypted files only.
    NotEncrypted { vault: String } => FailedPrecondition, "FILE_NOT_ENCRYPTED",
    /// Files do not move between vaults of which one is encrypted.
    VaultEncrypted => FailedPrecondition, "VAULT_ENCRYPTED",
    /// Moving the file would expose the private files that share its quilt.
    QuiltShared => FailedPrecondition, "FILE_SHARES_QUILT",
    /// The change would put a version that has the S3 ACL `private` into a public vault.
    MarkedPrivate { name: String, version: u32 } => FailedPrecondition, "FILE_MARKED_PRIVATE",
    /// A deploy uses the file.
    FileDeployed { problem: String } => FailedPrecondition, "FILE_IN_DEPLOY",
    /// The file has failed, and its bytes are not in the spool.
    NotRetained { name: String } => FailedPrecondition, "FILE_NOT_RETAINED",
    /// More bytes would be there that the key uploaded than may be.
    KeyFull { most: u64 } => ResourceExhausted, "KEY_FULL",
    /// There is no such file, or not for this caller.
    NoFile { file: String } => NotFound, "FILE_UNKNOWN",
    /// There is a file of this name in the vault.
    FileNameTaken { name: String } => AlreadyExists, "FILE_NAME_TAKEN",
    /// The file to change is another one by now.
    FileChanged { revision: u64 } => Aborted, "FILE_CHANGED",
    /// The file has no such version.
    NoVersion { number: u32 } => NotFound, "VERSION_UNKNOWN",
    /// The version to delete is the file's current one.
    CurrentVersion { number: u32 } => FailedPrecondition, "VERSION_CURRENT",
    /// The change would give up the last stored copy of a file, and was not forced.
    LastStoredCopy { problem: String } => FailedPrecondition, "LAST_STORED_COPY",
    /// The version that a rollback or a restore would serve has expired.
    FileExpired { number: u32 } => FailedPrecondition, "FILE_EXPIRED",
    /// No file is as those should be whose content is to be removed.
    NoFiles => NotFound, "NO_FILES_MATCH",
    /// The site does not exist, or the caller cannot access it.
    NoSite { site: String } => NotFound, "SITE_UNKNOWN",
    /// The site name is in use, or reserved for another owner.
    SiteNameTaken { name: String } => AlreadyExists, "SITE_NAME_TAKEN",
    /// The site has no such deploy.
    NoDeploy { deploy: String } => NotFound, "DEPLOY_UNKNOWN",
    /// The review of a deploy or an upload has found risks that the request does not accept.
    Risks { risks: Vec<Risk> } => FailedPrecondition, "RISKS_NOT_ACCEPTED",
    /// A website vault cannot enforce the `_headers` file.
    HeadersRefused { cause: UnsafeHeaders } => FailedPrecondition, "HEADERS_FILE_REFUSED",
    /// Not all files of the deploy are on Walrus yet.
    DeployNotReady { deploy: String, missing: u32, storing: u32, failed: u32 } => FailedPrecondition, "DEPLOY_NOT_READY",
    /// Files of the deploy have expired or were deleted.
    DeployExpired { deploy: String } => FailedPrecondition, "DEPLOY_EXPIRED",
    /// A newer deploy, a rollback or a promotion has overtaken the deploy.
    DeployConflict { deploy: String, by: Overtaker } => Aborted, "DEPLOY_CONFLICT",
    /// The live deploy cannot be deleted.
    DeployLive { deploy: String } => FailedPrecondition, "DEPLOY_LIVE",
    /// Making the deploy live would make password-protected content public.
    DeployProtected { deploy: String, exposure: Exposure } => FailedPrecondition, "DEPLOY_PROTECTED",
    /// No retained predecessor of the live deploy differs from it.
    NoEarlierDeploy { site: String } => FailedPrecondition, "NO_EARLIER_DEPLOY",
    /// `walrus_sites.domain` is not set.
    WalrusSitesDisabled => FailedPrecondition, "WALRUS_SITES_DISABLED",
    /// The SuiNS name or object ID does not resolve to a Walrus Site.
    NoWalrusSite { problem: String } => NotFound, "SITE_UNKNOWN",
    /// The Walrus Site is excluded by the configuration, or exceeds a limit.
    WalrusSiteRejected { problem: String } => FailedPrecondition, "WALRUS_SITE_REJECTED",
    /// The Walrus Site cannot be read from Sui at the moment.
    SuiUnavailable { problem: String } => Unavailable, "SUI_UNAVAILABLE",
    /// The site has no such domain.
    NoDomain { host: String } => NotFound, "DOMAIN_UNKNOWN",
    /// Ownership of the domain is not proved yet.
    DomainNotVerified { host: String } => FailedPrecondition, "DOMAIN_NOT_VERIFIED",
    /// There is no such import, or it is forgotten.
    NoImport { id: String } => NotFound, "IMPORT_UNKNOWN",
    /// The vault follows no address.
    NoFollow { vault: String } => NotFound, "NOT_FOLLOWING",
    /// Walrus has nothing under this id.
    NoContent { id: ContentId } => NotFound, "CONTENT_UNKNOWN",
    /// Nobody answers who could tell whether it has.
    NoSource { id: ContentId } => Unavailable, "SOURCES_SILENT",
    /// Nobody knows what else the same bytes are called.
    NoCopy => NotFound, "COPY_UNKNOWN",
    /// The file is larger than it may be.
    FileTooLarge { most: u64 } => OutOfRange, "FILE_TOO_LARGE",
    /// Files of its kind are not taken.
    MediaRefused { media: String } => FailedPrecondition, "MEDIA_TYPE_REFUSED",
    /// The scanner found something in it.
    Infected { found: String } => FailedPrecondition, "FILE_INFECTED",
    /// The scanner skipped part of the file because of one of its limits.
    Unscannable { finding: String } => FailedPrecondition, "FILE_UNSCANNABLE",
    /// The file is larger than the scanner accepts.
    TooLargeToScan { most: u64 } => OutOfRange, "FILE_TOO_LARGE",
    /// The scanner does not answer, and nothing is taken without it.
    ScannerFailed => Unavailable, "SCANNER_FAILED",
    /// The master key is missing or wrong.
    MasterKeyUnavailable { problem: String } => Unavailable, "MASTER_KEY_UNAVAILABLE",
    /// The vault got server-side encryption during an unencrypted upload.
    EncryptionEnabled => Unavailable, "ENCRYPTION_ENABLED",
    /// A block covers the plaintext of an upload that would be encrypted.
    ContentBlocked => FailedPrecondition, "FILE_BLOCKED",
    /// A Tusky endpoint does not answer.
    TuskyFailed => Unavailable, "TUSKY_FAILED",
    /// `uploads.enabled` is false.
    UploadsDisabled => FailedPrecondition, "UPLOADS_DISABLED",
    /// There is no room for more uploads.
    SpoolFull => ResourceExhausted, "UPLOADS_FULL",
    /// The disk that holds the spool is full. Clients handle this like a full spool.
    DiskFull => ResourceExhausted, "UPLOADS_FULL",
    /// There is no such upload, or not of this caller.
    NoUpload => NotFound, "UPLOAD_UNKNOWN",
    /// Its time is over.
    UploadExpired => FailedPrecondition, "UPLOAD_EXPIRED",
    /// It goes on at another byte.
    UploadOffset { offset: u64 } => Aborted, "UPLOAD_OFFSET",
    /// Somebody else writes to it.
    UploadBusy => Unavailable, "UPLOAD_BUSY",
    /// What came is not what its checksum is of.
    ChecksumDiffers => InvalidArgument, "CHECKSUM_DIFFERS",
    /// It was made of others, and takes no bytes.
    UploadJoined => PermissionDenied, "UPLOAD_JOINED",
    /// An upload broke off.
    UploadBroken => InvalidArgument, "UPLOAD_BROKEN",
    /// The upload URL is unknown or expired, or its API key has lost access.
    UploadUrlInvalid { cause: &'static str } => PermissionDenied, "UPLOAD_URL_INVALID",
    /// The vault has no upload URL with this ID that the caller may manage.
    NoUploadUrl => NotFound, "UPLOAD_URL_UNKNOWN",
    /// The upload URL has completed its upload.
    UploadUrlUsed => AlreadyExists, "UPLOAD_URL_USED",
    /// An upload URL cannot be revoked, because it has completed its upload.
    UploadUrlIrrevocable { file: String } => AlreadyExists, "UPLOAD_URL_USED",
    /// The upload URL does not allow the file's type.
    UploadUrlType { problem: String } => FailedPrecondition, "MEDIA_TYPE_REFUSED",
    /// An upload URL received a multipart form instead of a file.
    UploadUrlForm => FailedPrecondition, "MEDIA_TYPE_REFUSED",
    /// An edge claims more than the log holds, and has not proven it.
    Unproven { applied: Position, head: Position } => FailedPrecondition, "POSITION_UNPROVEN",
    /// A later start of a node of this name has a session.
    NameTaken { node: String } => AlreadyExists, "NODE_NAME_TAKEN",
    /// The node has another session by now.
    Superseded => Aborted, "SESSION_SUPERSEDED",
    /// A new log began: nodes learn of it when they open a session again.
    EpochRaised => Aborted, "EPOCH_RAISED",
    /// The audit log is another one than it was.
    AuditRewritten { seq: u64 } => DataLoss, "AUDIT_REWRITTEN",
    /// It does not fit together.
    AuditBroken { broken: BrokenChain } => DataLoss, "AUDIT_BROKEN",
    /// Old entries were forgotten while they were exported.
    AuditForgotten => Aborted, "AUDIT_FORGOTTEN",
    /// The caller's deadline, as far as it was told.
    Deadline => DeadlineExceeded, "DEADLINE",
    /// The reader of a stream took nothing for too long, or is gone.
    Stalled => Cancelled, "STREAM_STALLED",
    /// The process leaves.
    Draining => Unavailable, "DRAINING",
    /// The store failed; whether a change was written is not known.
    StoreFailed => Unavailable, "STORE_FAILED",
}

impl Refusal {
    /// One violation.
    pub fn invalid(field: impl Into<String>, problem: impl Into<String>) -> Self {
        let violation = Violation { field: field.into(), problem: problem.into() };
        Self::Invalid { violations: vec![violation] }
    }

    /// Rejects a sign-in because of the check that `cause` names.
    pub(crate) fn sign_in_rejected(cause: &'static str, problem: impl Into<String>) -> Self {
        Self::SignInRejected { cause, problem: problem.into() }
    }

    /// After how long the same may succeed; none if it would not.
    pub fn retry_after(&self) -> Option<Duration> {
        match self {
            Self::TooManyFailures { wait } => Some(*wait),
            Self::RateLimited { budget } => budget.wait,
            Self::TooManyConnections
            | Self::Full { .. }
            | Self::Draining
            | Self::StoreFailed
            | Self::EpochRaised
            | Self::UploadBusy
            | Self::ScannerFailed
            | Self::EncryptionEnabled
            | Self::NoSource { .. }
            | Self::SuiUnavailable { .. }
            | Self::TuskyFailed => Some(RETRY),
            _ => None,
        }
    }

    /// The fields that are wrong.
    pub fn violations(&self) -> &[Violation] {
        match self {
            Self::Invalid { violations } => violations,
            _ => &[],
        }
    }

    /// Returns the risks that stopped the request.
    pub fn risks(&self) -> &[Risk] {
        match self {
            Self::Risks { risks } => risks,
            _ => &[],
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_reason_is_explained_to_callers() {
        let reference = include_str!("../../../docs/reference/errors.md");
        for (reason, code) in Refusal::ALL {
            let code = format!("{code:?}");
            let row = format!("| `{reason}` | {code} |");
            assert!(reference.contains(&row), "docs/reference/errors.md lacks {row}");
        }
    }
}
