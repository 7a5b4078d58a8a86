//! What people are told: what is wrong, and the remedy.

use wcdn_proto::{ByteSize, Region};

use super::{Refusal, Violation};
use crate::{limits::whole_seconds, store::pins::Spared};

impl Refusal {
    /// For people: what is wrong, and the remedy.
    pub(crate) fn message(&self) -> String {
        match self {
            Self::NoCall { name } => format!("there is no call {name:?}"),
            Self::KeyMissing => "an API key is needed: send it as \"x-api-key\", or as \
                \"authorization: Bearer …\"; `wcdn-control-plane create-key NAME` makes one, \
                with the configuration of this control plane"
                .into(),
            Self::KeyDamaged => "the API key is damaged: digits are missing or changed; copy it \
                again"
                .into(),
            Self::KeyUnknown => "the API key is unknown to this control plane; \
                `wcdn-control-plane create-key NAME` makes one, \
                with the configuration of this control plane"
                .into(),
            Self::KeyRevoked { key } => format!("the API key {key:?} was revoked; use another one"),
            Self::KeyExpired { key } => format!("the API key {key:?} has expired; use another one"),
            Self::KeyRotated { key } => {
                format!("the API key {key:?} was rotated; use the text that it was given then")
            }
            Self::TooManyFailures { wait } => format!(
                "too many API keys that are none came from this address; try again in {} s",
                wait.as_secs().max(1)
            ),
            Self::RateLimited { budget } => format!(
                "more was asked for than {} requests a minute; try again in {} s",
                budget.quota,
                whole_seconds(budget.wait.unwrap_or_default()).max(1)
            ),
            Self::AddressRefused { key, address } => {
                let address = address.map_or("an unknown address".to_owned(), |it| it.to_string());
                format!("the API key {key:?} is not good from {address}; see its networks")
            }
            Self::ScopeMissing { key, any_of } => {
                let names: Vec<&str> = any_of.iter().map(|scope| scope.as_str()).collect();
                let names = names.join(" or ");
                format!(
                    "the API key {key:?} lacks the scope {names}; whoever has keys:admin can add it"
                )
            }
            Self::VaultsOnly { key } => {
                format!(
                    "the API key {key:?} is restricted to vaults, and this touches more than them"
                )
            }
            Self::BeyondCaller { what } => {
                format!(
                    "the caller's key lacks {what}; no key gives, or takes over, what it does not have"
                )
            }
            Self::NoHook => "there is no such hook; `wcdn hooks` lists them".into(),
            Self::HookNameTaken { name } => {
                format!("there is a hook {name:?} already; choose another name")
            }
            Self::HookNotSigned { problem } => format!("the call is not believed: {problem}"),
            Self::HookExpired { hook } => {
                format!("the hook {hook:?} has ended, with the key that made it; make another one")
            }
            Self::HookMayNotForce { hook } => format!(
                "the hook {hook:?} may not purge what is pinned; leave \"force\" out, or make a hook that may"
            ),
            Self::NoWebhook { webhook } => {
                format!("there is no webhook {webhook:?} of this key; `wcdn webhooks` lists them")
            }
            Self::WebhookNameTaken { name } => {
                format!("there is a webhook {name:?} already, yours or another's; choose another name")
            }
            Self::NoDelivery => {
                "there is no such delivery, or it is older than 30 days; `wcdn webhooks deliveries` lists them"
                    .into()
            }
            Self::NoKey { key } => format!("there is no key {key:?}; name its id or its name"),
            Self::KeyNameTaken { name } => format!(
                "there is a key {name:?}, or was: changes and the audit log name it; choose another name"
            ),
            Self::KeyEnded { key } => format!("the key {key:?} was revoked; make another one"),
            Self::KeyChanged { revision } => {
                format!("the key has revision {revision} by now; read it, and change it again")
            }
            Self::KeyTexts { key } => format!(
                "the key {key:?} has as many texts as may be good at once; wait for one to end, or rotate it \
                 without grace"
            ),
            Self::EdgeUnknown => {
                "edges must show the token that follows from the cluster's key, as \
                \"authorization: Bearer …\", or a client certificate; is cluster.key_file the same \
                on both sides?"
                    .into()
            }
            Self::Invalid { violations } => summary(violations),
            Self::TokenReused { change } => format!(
                "the idempotency token was used for another request, which became {change}; choose \
                 a new one"
            ),
            Self::PoolChanged { revision } => {
                format!("the origin pool has revision {revision} by now; read it, and set it again")
            }
            Self::List { problem } => format!("the origins stay as they are: {problem}"),
            Self::NoChange { id } => {
                format!(
                    "there is no change {id:?}, or it is older than the log, or the log lacks it since a \
                     standby was promoted or a copy restored: then make it again"
                )
            }
            Self::LogTruncated { after, oldest } => format!(
                "the log no longer has what follows {}:{}; it begins after {}:{}",
                after.epoch, after.seq, oldest.epoch, oldest.seq
            ),
            Self::Full { what } => format!("there are too many {what}; try again"),
            Self::LimitReached { what, most } => {
                format!("the limit of {most} {what} is reached; delete one first")
            }
            Self::BlocksFull { most } => {
                format!("more than {most} ids would be withheld (limits.max_blocks)")
            }
            Self::PinsFull { most } => {
                format!("more than {most} blobs would be pinned (limits.max_pins)")
            }
            Self::KeysFull { most } => format!(
                "there would be more than {most} API keys that have not ended (limits.max_keys); revoke some"
            ),
            Self::Pinned { spared } => pinned(spared),
            Self::NotPinned { id } => format!("{id} is not pinned"),
            Self::NoPreload { id } => format!(
                "there is no preload {id:?} here: it is kept for an hour, by the control plane that was \
                 asked for it, until that stops"
            ),
            Self::NoNodes { region: Some(region), known } => {
                let known: Vec<&str> = known.iter().map(Region::as_str).collect();
                let known = known.join(", ");
                format!(
                    "no node of region {region} has a session with this control plane; there are {known}"
                )
            }
            Self::NoNodes { region: None, .. } => {
                "no node has a session with this control plane".into()
            }
            Self::NoVault { vault } => {
                format!(
                    "there is no vault {vault:?} that this key may touch; `wcdn vaults` lists them"
                )
            }
            Self::VaultNameReserved { name } => format!(
                "the vault name {name:?} is reserved for its previous owner; choose another name, or have an operator \
                run `wcdn vaults release`"
            ),
            Self::NameNotReserved { name } => {
                format!("the vault name {name:?} is not reserved; `wcdn vaults reserved` lists the reserved names")
            }
            Self::TooManyReserved { most } => format!(
                "the limit of {most} reserved vault names per owner is reached; reuse a former name, or have an operator \
                run `wcdn vaults release`"
            ),
            Self::OperatorLimit { most } => format!(
                "an operator limited this vault to {most} bytes; set a limit from 1 to {most}, or have the operator raise it"
            ),
            Self::VaultNameTaken { name } => {
                format!(
                    "there is a vault {name:?} already, yours or another's; choose another name"
                )
            }
            Self::VaultNotEmpty { files } => format!(
                "files in the vault: {files}; delete them first, or say that they are to go with it"
            ),
            Self::VaultChanged { revision } => {
                format!("the vault has revision {revision} by now; read it, and change it again")
            }
            Self::VaultFull { most } => format!(
                "the vault has no room: all versions in it may have {} together; delete some, or raise that",
                ByteSize::new(*most)
            ),
            Self::RoleMissing { vault, role } => format!(
                "vault {vault:?} is shared with this key, and this needs the role {role} there; an owner can give it"
            ),
            Self::NoMember { key } => format!("the vault is not shared with the key {key:?}"),
            Self::MembersFull { what, most } => {
                format!("the vault would have more than {most} {what}; remove some")
            }
            Self::NoInvitation => {
                "there is no such invitation, or it has ended, or was used up; ask for another one"
                    .into()
            }
            Self::SecretChanged { latest } => format!(
                "the latest keys of the vault are number {latest} by now; read them, and begin again"
            ),
            Self::NotEncrypted { vault } => format!(
                "vault {vault:?} is encrypted, and the file is not; `wcdn upload` encrypts it, or age to the public \
                 key of the vault"
            ),
            Self::VaultEncrypted => "each encrypted vault has keys of its own, so files do not move \
                there or away; download the file, and upload it again"
                .into(),
            Self::QuiltShared => "the file shares a quilt with other private files, and moving it would \
                expose them; download it and upload it to the destination instead"
                .into(),
            Self::NotRetained { name } => {
                format!("the bytes of {name:?} are no longer on the control plane; upload the file again")
            }
            Self::KeyFull { most } => format!(
                "the API key has no room: all versions that it uploaded may have {} together; delete some, or raise that",
                ByteSize::new(*most)
            ),
            Self::NoFile { file } => format!(
                "there is no file {file:?} that this key may touch; name its id, or \"vault/name\""
            ),
            Self::FileNameTaken { name } => {
                format!("there is a file {name:?} in the vault already; choose another name")
            }
            Self::FileChanged { revision } => {
                format!("the file has revision {revision} by now; read it, and change it again")
            }
            Self::NoRule { rule } => {
                format!("there is no rule {rule:?}; `wcdn alerts rules` lists them")
            }
            Self::NoChannel { channel } => {
                format!("there is no channel {channel:?}; `wcdn alerts channels` lists them")
            }
            Self::NoSilence => "there is no such silence, or it has ended".into(),
            Self::NoNode { node } => format!("there is no node {node:?}; `wcdn nodes` lists them"),
            Self::NodeNotLost { node, state } => format!(
                "node {node:?} is {state} and may still be serving; stop it, or wait until `wcdn nodes` shows it \
                 as lost"
            ),
            Self::NoVersion { number } => format!("the file has no version {number}"),
            Self::NoFiles => "no stored file is like that; nothing was removed".into(),
            Self::NoImport { id } => {
                format!(
                    "there is no import {id:?}, or a later one of the same account took its place"
                )
            }
            Self::NoContent { id } => format!("Walrus has nothing under the id {id}"),
            Self::NoSource { id } => {
                format!("nobody tells now whether Walrus has {id}; send it again")
            }
            Self::NoCopy => {
                "nobody knows what else these bytes are called: they were not uploaded here, or Walrus \
                does not have them as a blob of their own"
                    .into()
            }
            Self::FileTooLarge { most } => {
                format!("the file is too large; the most is {}", ByteSize::new(*most))
            }
            Self::MediaRefused { media } => {
                format!("by its content or its name the file is {media}, which is not taken here")
            }
            Self::Infected { found } => format!("the scanner found {found:?} in the file"),
            Self::Unscannable { finding } => format!(
                "the file cannot be scanned for viruses because it exceeds a scanner limit ({finding}); \
                if it is an archive, upload its contents separately"
            ),
            Self::TooLargeToScan { most } => {
                format!("the file is too large for the virus scanner; the most is {}", ByteSize::new(*most))
            }
            Self::ScannerFailed => {
                "the virus scanner does not answer, and nothing is taken without it; try again"
                    .into()
            }
            Self::TuskyFailed => {
                "the Tusky endpoint cannot be reached, or broke off; `wcdn origins` tells how it does"
                    .into()
            }
            Self::SpoolFull => {
                "the upload spool, or your share of it, is full; wait for pending uploads, retry or \
                 delete failed ones (`wcdn files retry`), or raise uploads.max_spool"
                    .into()
            }
            Self::NoUpload => "there is no such upload; begin it anew".into(),
            Self::UploadExpired => "nothing came for too long; begin the upload anew".into(),
            Self::UploadOffset { offset } => format!("the upload goes on at byte {offset}"),
            Self::UploadBusy => "somebody else writes to this upload; try again".into(),
            Self::ChecksumDiffers => {
                "what came is not what the checksum is of; send it again".into()
            }
            Self::UploadJoined => "the upload was made of others, and takes no bytes".into(),
            Self::UploadBroken => "the upload broke off, or ended before its end; send it again, or go on \
                where it stands if it is one that can"
                .into(),
            Self::Unproven { applied, head } => format!(
                "the node claims to have applied {}:{}, but the log ends at {}:{}, and no frame that \
                 was signed here proves more; is this the node's control plane, and its store whole?",
                applied.epoch, applied.seq, head.epoch, head.seq
            ),
            Self::NameTaken { node } => {
                format!("a later start of node {node:?} has a session; is its name used twice?")
            }
            Self::Superseded => "the node has opened another session".into(),
            Self::EpochRaised => "a new log began; open the session again".into(),
            Self::AuditRewritten { seq } => format!(
                "the audit log is not signed: entry {seq} is gone, or another one than this control plane \
                 saw; it was rewritten, or brought back without its end. Compare an export with a filter or as \
                 CSV with files that you kept; a control plane that is started again takes it as it is"
            ),
            Self::AuditBroken { broken } => format!(
                "the audit log is not signed: {broken}. Compare it with files that you kept"
            ),
            Self::AuditForgotten => {
                "old entries were forgotten while they were exported; export them again".into()
            }
            Self::Deadline => "the deadline has passed".into(),
            Self::Stalled => "the stream was not read".into(),
            Self::Draining => "the control plane stops; ask another one, or again".into(),
            Self::StoreFailed => "the store failed; a change may have been written all the same: \
                the same request under the same idempotency token is safe"
                .into(),
        }
    }
}

fn pinned(Spared { some, count }: &Spared) -> String {
    let mut named: Vec<String> = some.iter().map(ToString::to_string).collect();
    let others = count.saturating_sub(named.len() as u64);
    if others > 0 && !some.is_empty() {
        named.push(format!("and {others} more"));
    }
    let colon = if some.is_empty() { "" } else { ": " };
    format!(
        "nothing was purged, since {count} of the blobs are pinned{colon}{}; unpin them, or purge with force: \
         then the pins stay, and their bytes are fetched anew",
        named.join(", ")
    )
}

/// The first few; all are in the details.
fn summary(violations: &[Violation]) -> String {
    let mut told: Vec<String> = violations
        .iter()
        .take(3)
        .map(|Violation { field, problem }| format!("{field} {problem}"))
        .collect();
    if violations.len() > 3 {
        told.push(format!("and {} more", violations.len() - 3));
    }
    told.join("; ")
}
