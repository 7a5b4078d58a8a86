//! User-facing error messages.

use wcdn_proto::{ByteSize, Region, Scope};
use wcdn_store::{
    sites::model::{Exposure, Overtaker},
    tenants::state::TenantState,
};

use super::{
    Refusal,
    summaries::{last_copy_message, pinned_blobs_message, summarize_risks, summarize_violations},
};
use crate::limits::whole_seconds;

/// Maximum number of alert rules that a message names.
const MAX_LISTED_RULES: usize = 10;

impl Refusal {
    /// Returns a human-readable message with the cause and the remedy.
    pub fn message(&self) -> String {
        match self {
            Self::NoCall { name } => format!("unknown method {name:?}"),
            Self::KeyMissing => "an API key is required: \
                                 send it in \"x-api-key\" or as \"authorization: Bearer …\"; \
                                 create a key with `wcdn keys create` or ask the operator for \
                                 one; to create the first key, \
                                 run `wcdn-control-plane create-key NAME` with this control \
                                 plane's configuration file"
                .into(),
            Self::KeyDamaged => {
                "the API key is malformed: characters are missing or changed; copy it again".into()
            }
            Self::KeyUnknown => "the API key is unknown to this control plane; \
                                 create a key with `wcdn keys create` or ask the operator for \
                                 one; to create the first key, \
                                 run `wcdn-control-plane create-key NAME` with this control \
                                 plane's configuration file"
                .into(),
            Self::KeyRevoked { key } => format!("the API key {key:?} was revoked; use another key"),
            Self::KeyExpired { key } => format!("the API key {key:?} has expired; use another key"),
            Self::KeyRotated { key } => {
                format!(
                    "the API key {key:?} was rotated and this secret is no longer valid; use the new secret"
                )
            }
            Self::TooManyConnections => "this IP address has too many open connections \
                                         (limits.max_connections_per_client); \
                                         lower the client's concurrency, and try again"
                .into(),
            Self::TooManyFailures { wait } => format!(
                "too many invalid API keys were sent from this IP address; try again in {} s",
                wait.as_secs().max(1)
            ),
            Self::RateLimited { budget } => format!(
                "rate limit of {} requests per minute exceeded; try again in {} s",
                budget.quota,
                whole_seconds(budget.wait.unwrap_or_default()).max(1)
            ),
            Self::AddressRefused { key, address } => {
                let address = address.map_or("an unknown address".to_owned(), |it| it.to_string());
                format!(
                    "the API key {key:?} is not allowed from {address}; check the key's allowed networks"
                )
            }
            Self::ScopeMissing { key, any_of } => {
                let names = alternatives(any_of);
                format!(
                    "the API key {key:?} lacks the scope {names}; ask an administrator whose key has the \
                     keys:admin scope to grant the missing scope"
                )
            }
            Self::RoleScopeMissing { role, any_of } => format!(
                "your role {role:?} lacks the scope {}; sign in with another role, or ask the operator",
                alternatives(any_of)
            ),
            Self::RuleScopeMissing { rule, any_of } => format!(
                "the trust rule {rule:?} lacks the scope {}; use another rule, or deploy a preview \
                 if this one allows only previews",
                alternatives(any_of)
            ),
            Self::VaultsOnly { key } => {
                format!(
                    "the API key {key:?} is restricted to specific vaults, but this request needs wider \
                     access; use an unrestricted key"
                )
            }
            Self::BeyondCaller { what } => {
                format!("the request exceeds your API key's own permissions: {what}")
            }
            Self::SignInDisabled => {
                "sign-in is not configured; use an API key, or ask the operator to set sso.issuer"
                    .into()
            }
            Self::ProviderUnavailable { problem } => {
                format!("the OpenID Connect provider cannot be used: {problem}")
            }
            Self::SignInRejected { problem, .. } | Self::NoRole { problem } => {
                format!("cannot sign in: {problem}")
            }
            Self::SessionEnded => "the session has expired or was revoked; sign in again".into(),
            Self::SessionRequired => {
                "to approve a login, sign in to the dashboard with your provider, not an API key"
                    .into()
            }
            Self::NoSession => {
                "session not found; `wcdn team sessions list` lists the valid sessions".into()
            }
            Self::NoLogin => "the code is wrong, has expired or was already used; \
                              check it, or run `wcdn login` again"
                .into(),
            Self::LoginDenied => "the login was denied in the dashboard".into(),
            Self::NoPerson { person } => format!(
                "person {person:?} not found; `wcdn team people list` lists those who have signed in; \
                 for an API key, run `wcdn team offboard --key NAME`"
            ),
            Self::NoTrustRule { name } => {
                format!("trust rule {name:?} not found; `wcdn team trust list` lists the rules")
            }
            Self::TrustRuleNameTaken { name } => format!(
                "a trust rule named {name:?} already exists; delete it, or choose another name"
            ),
            Self::KeyWithoutSecret { key } => format!(
                "{key:?} stands for a person or a trust rule, so it has no secret and no S3 \
                 credentials; its role or rule sets its permissions; use an API key instead"
            ),
            Self::NoHook => "purge hook not found; `wcdn cache hooks list` lists the hooks".into(),
            Self::HookNameTaken { name } => {
                format!("a purge hook named {name:?} already exists; choose another name")
            }
            Self::HookNotSigned { problem } => format!("signature verification failed: {problem}"),
            Self::HookExpired { hook } => {
                format!(
                    "the purge hook {hook:?} is no longer valid because the API key that created it expired or \
                     was revoked; create a new hook"
                )
            }
            Self::HookMayNotForce { hook } => format!(
                "the purge hook {hook:?} is not allowed to purge pinned content; omit \"force\" from the \
                 request, or create a hook that is allowed to force purges"
            ),
            Self::NoWebhook { webhook } => {
                format!(
                    "webhook {webhook:?} not found for this API key; `wcdn webhooks list` lists your webhooks"
                )
            }
            Self::WebhookNameTaken { name } => {
                format!(
                    "a webhook named {name:?} already exists, possibly for another API key; choose another name"
                )
            }
            Self::NoDelivery => "delivery not found, or older than 30 days; \
                                 `wcdn webhooks deliveries` lists the deliveries"
                .into(),
            Self::NoKey { key } => {
                format!("API key {key:?} not found; specify the key's ID or name")
            }
            Self::NoReadableKey { key } => format!(
                "API key {key:?} not found, or you may not read its S3 credentials; specify the ID or name of \
                 your own key, or of a key that you may rotate"
            ),
            Self::TargetKeyExpired { key } => {
                format!("the API key {key:?} has expired; extend its expiry, or create a new key")
            }
            Self::S3Disabled => {
                "the S3 API is disabled on this control plane; ask the operator to set listen.s3"
                    .into()
            }
            Self::KeyNameTaken { name } => format!(
                "the API key name {name:?} is taken by an active or revoked key; choose another name"
            ),
            Self::KeyEnded { key } => format!("the API key {key:?} was revoked; create a new key"),
            Self::KeyChanged { revision } => {
                format!(
                    "the API key was modified and is now at revision {revision}; fetch it again and retry"
                )
            }
            Self::KeyTexts { key } => format!(
                "the API key {key:?} already has the maximum number of valid secrets; wait for an old secret \
                 to expire, or rotate the key without a grace period"
            ),
            Self::EdgeUnknown => "edge authentication failed: \
                                  no valid bearer token or client certificate was sent; \
                                  check that cluster.key_file holds the same key on the edge and \
                                  the control plane"
                .into(),
            Self::Invalid { violations } => summarize_violations(violations),
            Self::TokenReused { change } => format!(
                "the idempotency token was already used for a different request, which created the change \
                 {change}; use a new token"
            ),
            Self::PoolChanged { revision } => {
                format!(
                    "the origin pool was modified and is now at revision {revision}; fetch it again and retry"
                )
            }
            Self::List { problem } => format!("the origin pool was not updated: {problem}"),
            Self::NoChange { id } => {
                format!(
                    "change {id:?} not found; the change may have expired from the event log, or been lost in \
                     a database failover or restore; submit a lost change again"
                )
            }
            Self::LogTruncated { after, oldest } => format!(
                "cannot resume the event log from position {}:{}, which is outside the retained history; \
                 resume from the oldest retained position, {}:{}",
                after.epoch, after.seq, oldest.epoch, oldest.seq
            ),
            Self::Full { what } => format!("too many {what}; try again later"),
            Self::LimitReached { what, most } => {
                format!("the limit of {most} {what} has been reached; delete one first")
            }
            Self::BlocksFull { most } => {
                format!(
                    "the request would exceed the limit of {most} blocked IDs; unblock some, or raise \
                     limits.max_blocks"
                )
            }
            Self::PinsFull { most } => {
                format!(
                    "the request would exceed the limit of {most} pinned blobs; unpin some, or raise limits.max_pins"
                )
            }
            Self::KeysFull { most } => format!(
                "the request would exceed the limit of {most} active API keys; revoke some, or raise \
                 limits.max_keys"
            ),
            Self::Pinned { spared } => pinned_blobs_message(spared),
            Self::LastCopyAtRisk { vault } => last_copy_message(vault),
            Self::NotPinned { id } => format!("{id} is not pinned"),
            Self::NoPreload { id } => format!(
                "preload {id:?} not found; only the control plane that started a preload keeps its status, \
                 and the status is lost after an hour or a restart"
            ),
            Self::NoNodes { region: Some(region), known } => {
                let known: Vec<&str> = known.iter().map(Region::as_str).collect();
                let known = known.join(", ");
                format!(
                    "no edge in region {region} is connected to this control plane; connected regions: {known}"
                )
            }
            Self::NoNodes { region: None, .. } => {
                "no edge is connected to this control plane".into()
            }
            Self::NoSite { site } => {
                format!(
                    "site {site:?} does not exist, or this API key cannot access it; `wcdn sites list` lists your sites"
                )
            }
            Self::SiteNameTaken { name } => {
                format!(
                    "the site name {name:?} is in use or reserved; choose another name, \
                     or have an operator free a reserved one with `wcdn sites release`"
                )
            }
            Self::NoTenant { name, similar: Some(similar) } => {
                format!("tenant {name:?} not found; did you mean {similar:?}?")
            }
            Self::NoTenant { name, similar: None } => {
                format!("tenant {name:?} not found; `wcdn tenants list` lists your tenants")
            }
            Self::TenantNameTaken { name, state } => match state {
                TenantState::Active => format!("the tenant {name:?} already exists"),
                TenantState::Ambiguous => format!(
                    "the tenant {name:?} already exists, and has the vaults of the API key with \
                     that name; to confirm that, use `wcdn tenants create NAME --adopt`"
                ),
                TenantState::ApiKey => format!(
                    "{name:?} owns the vaults of an unrestricted API key; choose another name, \
                     or give those vaults to the new tenant with `wcdn tenants create NAME --adopt`"
                ),
                TenantState::Deleted => format!(
                    "a deleted tenant had the name {name:?}; choose another name, or take over \
                     its usage history and reserved names with `wcdn tenants create NAME --adopt`"
                ),
            },
            Self::TenantInUse { name, vaults, keys } => format!(
                "the tenant {name:?} is in use (vaults: {vaults}; API keys, people and trust \
                 rules: {keys}); `wcdn tenants show` lists what to delete first"
            ),
            Self::NoDeploy { deploy } => {
                format!(
                    "deploy {deploy:?} does not exist; `wcdn deploys list --site SITE` lists the retained deploys"
                )
            }
            Self::Risks { risks } => summarize_risks(risks),
            Self::HeadersRefused { cause } => cause.to_string(),
            Self::DeployNotReady { deploy, missing, storing, failed } => format!(
                "deploy {deploy} is not ready: {missing} files are missing, {storing} are being stored and {failed} \
                 have failed; upload the missing files and wait until the deploy is ready"
            ),
            Self::DeployExpired { deploy } => format!(
                "files of deploy {deploy} have expired on Walrus or were deleted; choose another deploy, or deploy \
                 that build again"
            ),
            Self::DeployConflict { deploy, by: by @ Overtaker::Unknown } => format!(
                "deploy {deploy} did not go live, because {by}; to replace the live deploy, repeat the command"
            ),
            Self::DeployConflict { deploy, by } => format!(
                "deploy {deploy} was overtaken: {by}; no action is needed, but to make these files live anyway, \
                 deploy them again"
            ),
            Self::DeployProtected { deploy, exposure: Exposure::Published } => format!(
                "deploy {deploy} was password-protected and the live site is public, so the site was not switched; \
                 to let anyone read the deploy, pass --make-public (`makePublic` in the API)"
            ),
            Self::DeployProtected { deploy, exposure: Exposure::Unpublished } => format!(
                "the live site's password was removed after deploy {deploy} was created, so the deploy was not \
                 published; to let anyone read it, deploy again"
            ),
            Self::DeployProtected { deploy, exposure: Exposure::Path(path) } => format!(
                "deploy {deploy} lacks the live deploy's Basic-Auth rule for {path:?}, so the site was not switched; \
                 to let anyone read such files, pass --make-public (`makePublic` in the API)"
            ),
            Self::DeployLive { deploy } => {
                format!("deploy {deploy} is live; deploy or roll back first, or delete the site")
            }
            Self::NoEarlierDeploy { site } => format!(
                "site {site:?} has no earlier deploy that differs from the live one; \
                 name a deploy from `wcdn deploys list --site {site}`"
            ),
            Self::WalrusSitesDisabled => {
                "Walrus Sites are disabled; set walrus_sites.domain in the control plane's \
                 configuration"
                    .into()
            }
            Self::NoWalrusSite { problem }
            | Self::WalrusSiteRejected { problem }
            | Self::FileDeployed { problem }
            | Self::SuiUnavailable { problem } => problem.clone(),
            Self::NoDomain { host } => {
                format!("the site has no domain {host:?}; `wcdn domains list` lists your domains")
            }
            Self::DomainNotVerified { host } => format!(
                "ownership of {host} is not verified yet; create the TXT record that `wcdn domains list` shows"
            ),
            Self::NoVault { vault } => {
                format!(
                    "vault {vault:?} does not exist, or this API key cannot access it; `wcdn vaults list` lists \
                     your vaults"
                )
            }
            Self::VaultNameReserved { name } => format!(
                "the vault name {name:?} is reserved for the tenant that last used it; choose another name, \
                 or have an operator run `wcdn vaults release`"
            ),
            Self::NameNotReserved { name } => {
                format!(
                    "the name {name:?} is not reserved; `wcdn vaults reserved` and `wcdn sites reserved` list the reserved names"
                )
            }
            Self::TooManyReserved { most } => format!(
                "this tenant has reached the limit of {most} reserved vault names; reuse one of the tenant's \
                 former vault names, or have an operator run `wcdn vaults release`"
            ),
            Self::OperatorLimit { most } => format!(
                "an operator limited this vault to {most} bytes; set a quota from 1 to {most} bytes, or ask \
                 the operator to raise the limit"
            ),
            Self::VaultNameTaken { name } => {
                format!(
                    "a vault named {name:?} already exists, possibly for another tenant; choose another name"
                )
            }
            Self::VaultNotEmpty { files } => format!(
                "the vault is not empty (files: {files}); delete the files first, or delete the vault \
                 together with its files"
            ),
            Self::VaultChanged { revision } => {
                format!(
                    "the vault was modified and is now at revision {revision}; fetch it again and retry"
                )
            }
            Self::VaultFull { most } => format!(
                "the vault would exceed its storage quota of {}, which counts all file versions; delete \
                 files, or raise the quota",
                ByteSize::new(*most)
            ),
            Self::RoleMissing { vault, role } => format!(
                "this action requires the role {role} in vault {vault:?}; ask an owner of the vault to grant it"
            ),
            Self::NoMember { key } => format!("the API key {key:?} is not a member of the vault"),
            Self::MembersFull { what, most } => {
                format!("the vault would exceed the limit of {most} {what}; remove some first")
            }
            Self::NoInvitation => {
                "the invitation does not exist, has expired or has no uses left; \
                 ask for a new invitation"
                    .into()
            }
            Self::SecretChanged { latest } => format!(
                "the vault's encryption keys have changed (the latest key version is {latest}); fetch the \
                 keys again and retry"
            ),
            Self::NotEncrypted { vault } => format!(
                "vault {vault:?} only accepts encrypted files; upload with `wcdn upload`, or encrypt the file \
                 with the age tool and the vault's public key"
            ),
            Self::VaultEncrypted => "files cannot be moved into or out of an encrypted vault, \
                                     because each vault has its own keys; \
                                     download the file and upload it to the destination"
                .into(),
            Self::MarkedPrivate { name, version } => format!(
                "version {version} of {name:?} has the S3 ACL private, so it cannot be in a \
                 public vault; use another vault, delete that version, or let the current \
                 version follow its bucket with \
                 `aws s3api put-object-acl --acl bucket-owner-full-control`"
            ),
            Self::QuiltShared => "moving this file would expose other private files that are \
                                  stored in the same Walrus blob (a quilt); \
                                  download the file and upload it to the destination instead"
                .into(),
            Self::NotRetained { name } => {
                format!(
                    "the control plane no longer has the uploaded data of {name:?}; upload the file again"
                )
            }
            Self::KeyFull { most } => format!(
                "the API key would exceed its upload quota of {}, which counts all file versions; delete \
                 files, or raise the quota",
                ByteSize::new(*most)
            ),
            Self::NoFile { file } => format!(
                "file {file:?} does not exist, or this API key cannot access it; specify a file ID or \
                 \"vault/name\""
            ),
            Self::FileNameTaken { name } => {
                format!("a file named {name:?} already exists in the vault; choose another name")
            }
            Self::FileChanged { revision } => {
                format!(
                    "the file was modified and is now at revision {revision}; fetch it again and retry"
                )
            }
            Self::NoRule { rule } => {
                format!("alert rule {rule:?} not found; `wcdn alerts rules list` lists the rules")
            }
            Self::RuleNameTaken { name } => {
                format!(
                    "an alert rule named {name:?} already exists; update it, or choose another name"
                )
            }
            Self::ChannelNameTaken { name } => format!(
                "an alert channel named {name:?} already exists; update it, or choose another name"
            ),
            Self::SettingsChanged { resource } => {
                format!("another request modified {resource}; fetch the current revision and retry")
            }
            Self::RuleChanged { name } => {
                format!("the alert rule {name:?} was modified; fetch it again and retry")
            }
            Self::ChannelChanged { name } => {
                format!("the alert channel {name:?} was modified; fetch it again and retry")
            }
            Self::ChannelInUse { name, rules } => {
                let more = rules.len().saturating_sub(MAX_LISTED_RULES);
                let listed = rules[..rules.len() - more].join(", ");
                let more = if more > 0 { format!(" and {more} more") } else { String::new() };
                format!(
                    "these alert rules notify the channel {name:?}: {listed}{more}; first give \
                     them other channels, with `wcdn alerts rules update RULE --channel NAME` \
                     or --any-channel"
                )
            }
            Self::NoChannel { channel } => {
                format!(
                    "alert channel {channel:?} not found; `wcdn alerts channels list` lists the channels"
                )
            }
            Self::NoSilence => "the alert silence does not exist, or has expired".into(),
            Self::NoNode { node } => {
                format!("edge {node:?} not found; `wcdn edges list` lists the edges")
            }
            Self::NodeNotLost { node, state } => format!(
                "edge {node:?} is {state} and may still be serving traffic; stop the edge, or wait until \
                 `wcdn edges list` shows it as lost"
            ),
            Self::NoRegion { region } => {
                format!("region {region:?} not found; `wcdn regions list` lists the regions")
            }
            Self::LastServingRegion { region } => format!(
                "cannot drain {region}, because no other region is serving; resume or repair \
                 another region first, or use --force"
            ),
            Self::NoVersion { number } => format!("the file has no version {number}"),
            Self::CurrentVersion { number } => format!(
                "version {number} is the file's current version; roll back to another version \
                 first, or delete the whole file"
            ),
            Self::LastStoredCopy { problem } => problem.clone(),
            Self::FileExpired { number } => {
                format!(
                    "version {number} of the file has expired on Walrus, so nothing was changed; upload its content again"
                )
            }
            Self::NoFiles => "no stored file matches the filter; nothing was purged".into(),
            Self::NoImport { id } => {
                format!(
                    "import {id:?} does not exist, or was replaced by a later import of the same account"
                )
            }
            Self::NoFollow { vault } => format!(
                "vault {vault:?} follows no address; to start, run `wcdn vaults follow VAULT ADDRESS`"
            ),
            Self::NoContent { id } => format!("{id} was not found on Walrus"),
            Self::NoSource { id } => {
                format!(
                    "cannot check whether {id} exists on Walrus, because no edge returned it; try again"
                )
            }
            Self::NoCopy => "cannot convert between this content's IPFS CID and Walrus blob ID; \
                             conversion works only for files that were uploaded through this CDN \
                             and not bundled with other files"
                .into(),
            Self::FileTooLarge { most } => {
                format!("the file is too large; the maximum is {}", ByteSize::new(*most))
            }
            Self::MediaRefused { media } => {
                format!(
                    "the file type {media}, detected from the file's content or name, is not allowed"
                )
            }
            Self::Infected { found } => format!("the virus scanner found {found:?} in the file"),
            Self::Unscannable { finding } => format!(
                "the file cannot be scanned for viruses because it exceeds a scanner limit ({finding}); \
                 if it is an archive, upload its contents separately"
            ),
            Self::TooLargeToScan { most } => {
                format!(
                    "the file is too large for the virus scanner; the maximum is {}",
                    ByteSize::new(*most)
                )
            }
            Self::MasterKeyUnavailable { problem } => {
                format!("server-side encryption is unavailable: {problem}")
            }
            Self::EncryptionEnabled => {
                "server-side encryption was turned on during this upload; retry it".into()
            }
            Self::ContentBlocked => {
                "the operator has blocked this content, so it was not stored".into()
            }
            Self::UploadsDisabled => {
                "uploads are disabled (uploads.enabled), so WCDN cannot store or renew files; on a \
                 single server, the operator can run `wcdn-control-plane enable-uploads`"
                    .into()
            }
            Self::ScannerFailed => {
                "the virus scanner is not responding, and uploads must be scanned; try again".into()
            }
            Self::TuskyFailed => {
                "the Tusky storage service is unreachable or dropped the connection; \
                 check its health with `wcdn origins list`"
                    .into()
            }
            Self::SpoolFull => "the queue of pending uploads (the spool) is full, \
                                or your share of it is used up; \
                                wait for pending uploads to finish, empty the trash, \
                                or clear failed uploads by deleting them or running `wcdn files \
                                retry`; an operator can also raise uploads.max_spool"
                .into(),
            Self::DiskFull => "the control plane's disk for pending uploads is full; \
                               retry after an operator has freed disk space or \
                               enlarged the volume"
                .into(),
            Self::NoUpload => "upload not found; start a new upload".into(),
            Self::UploadExpired => {
                "the upload expired after being idle for too long; start a new upload".into()
            }
            Self::UploadOffset { offset } => format!(
                "the upload offset does not match the number of bytes received; resume the upload at byte {offset}"
            ),
            Self::UploadUrlInvalid { cause } => {
                format!("the upload URL {cause}; request a new one")
            }
            Self::NoUploadUrl => {
                "upload URL not found; it may be revoked or expired, so check its \
                                  ID with `wcdn links uploads list --vault VAULT`"
                    .into()
            }
            Self::UploadUrlIrrevocable { file } => format!(
                "the upload URL has already uploaded {file:?}, and accepts no other upload; \
                 to undo the upload, delete that file or its version"
            ),
            Self::UploadUrlType { problem } => problem.clone(),
            Self::UploadUrlForm => "an upload URL does not accept a multipart form (FormData); \
                PUT the file itself as the body, for example with `curl -T FILE URL`"
                .into(),
            Self::UploadUrlUsed => "the upload URL has already uploaded its file; \
                                    send GET to it for the result, or request a new one"
                .into(),
            Self::UploadBusy => "another request is writing to this upload; try again".into(),
            Self::ChecksumDiffers => {
                "the received data does not match the checksum; send it again".into()
            }
            Self::UploadJoined => "this upload cannot accept more data, \
                                   because it was created by joining partial uploads"
                .into(),
            Self::UploadBroken => "the upload was interrupted or incomplete; \
                                   send the file again, or resume the upload if it is resumable"
                .into(),
            Self::Unproven { applied, head } => format!(
                "the edge claims to be at event log position {}:{}, but the control plane's log ends at \
                 {}:{}; check that the edge uses the right control plane and that the database has not lost \
                 data",
                applied.epoch, applied.seq, head.epoch, head.seq
            ),
            Self::NameTaken { node } => {
                format!(
                    "a newer instance of edge {node:?} is already connected; check that no two edges have the \
                     same name"
                )
            }
            Self::Superseded => {
                "this session was closed because the edge opened a newer session".into()
            }
            Self::EpochRaised => "the control plane started a new event log; reconnect".into(),
            Self::AuditRewritten { seq } => format!(
                "cannot sign the audit log, because entry {seq} is missing or has changed (the log was \
                 rewritten, or restored from an incomplete backup); export the log unsigned (filtered or as \
                 CSV) and compare it with your earlier exports; to accept the current log, restart the \
                 control plane"
            ),
            Self::AuditBroken { broken } => format!(
                "cannot sign the audit log: {broken}; compare the log with your earlier exports"
            ),
            Self::AuditForgotten => {
                "old audit log entries expired during the export; run the export again".into()
            }
            Self::Deadline => "the request deadline was exceeded; try again".into(),
            Self::Stalled => "the stream was closed because the client stopped reading".into(),
            Self::Draining => {
                "the control plane is shutting down; retry, or use another replica".into()
            }
            Self::StoreFailed => "the database request failed, \
                                  and the change may or may not have been saved; \
                                  it is safe to retry with the same idempotency token"
                .into(),
        }
    }
}

fn alternatives(scopes: &[Scope]) -> String {
    Vec::from_iter(scopes.iter().map(|scope| scope.as_str())).join(" or ")
}
