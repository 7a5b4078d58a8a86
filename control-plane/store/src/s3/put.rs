//! The write path of every upload API. One transaction writes many files of a vault,
//! with a number of statements that rarely depends on theirs.

mod fields;
mod known_ids;
mod queue;
mod rows;
mod site_files;

use std::collections::BTreeMap;

use wcdn_proto::pb::admin::v1::VersionState;

use self::fields::Fields;
pub(crate) use self::queue::PutQueue;
use super::{
    details::CORRUPT_OBJECT_ERROR,
    find, markers,
    model::{ObjectRefused, ObjectWrite, WrittenObject},
    versions::{DroppedVersions, LiveFile, StoredVersion, load_current_versions, load_live_files},
};
use crate::{
    StoreError, Tx, analytics, audit,
    files::{
        FileRefused,
        add::rules,
        deployed::{self, SiteFile},
        model::{File, FileId, NameChange, NewVersion, PrivateVersion},
        names,
        serve_pending::serves_pending,
    },
    imports::model::LinkedContent,
    keys, now_ms,
    publishing::blob_key::BlobKey,
    purge::bulk,
    sql,
    uploads::UploadLease,
    vaults,
    vaults::model::{Vault, VaultAccessPolicy},
};

/// The result of one write.
pub(crate) type WriteResult = Result<(File, WrittenObject), ObjectRefused>;

/// A request to write one file.
#[derive(Debug, Clone)]
pub(crate) struct Put {
    pub(crate) new: NewVersion,
    /// Present if the request came through S3, or imports an object that did.
    pub(crate) write: Option<ObjectWrite>,
    pub(crate) source: Source,
}

/// The source of a version's bytes.
#[derive(Debug, Clone)]
pub(crate) enum Source {
    Spool,
    /// The spool entry of a resumable upload, which the write completes.
    Resumable(UploadLease),
    /// A row of the vault that has the bytes already.
    Copy(BlobKey),
    /// Content that is already on Walrus.
    Linked(LinkedContent),
}

impl Put {
    fn is_upload(&self) -> bool {
        matches!(self.source, Source::Spool | Source::Resumable(_))
    }
}

/// A write that has passed its conditions and the vault's quota.
struct AcceptedPut<'a> {
    put: &'a Put,
    file: FileId,
    /// The number of the version that is written.
    number: i64,
    existing: Option<&'a LiveFile>,
    /// The current version, if it has the same bytes and so only gets new details.
    reused: Option<&'a StoredVersion>,
    pruned: Vec<&'a StoredVersion>,
    fields: Fields,
    /// The effect on a deploy, if any.
    warning: String,
}

impl<'a> AcceptedPut<'a> {
    fn new(
        put: &'a Put,
        vault: &Vault,
        existing: Option<&'a LiveFile>,
    ) -> Result<Self, FileRefused> {
        let reused = existing.map(|file| &file.current).filter(|current| match put.source {
            Source::Copy(key) => key == current.blob,
            _ => rules::is_same_content(current.blob, vault, &put.new),
        });
        let key_id = put.new.encryption.as_ref().map(|it| &it.key.id);
        if vault.settings.server_side_encryption
            && key_id.is_none()
            && put.new.blob.length > 0
            && !matches!(put.source, Source::Linked(_))
        {
            return Err(FileRefused::NeedsEncryption);
        }
        // Ciphertext that is uploaded as an ordinary file has the same blob, but is another content.
        let reused = reused.filter(|current| current.key_id.as_ref() == key_id);
        let next = existing.map_or(1, |file| file.latest + 1);
        let number = reused.map_or(next, |current| current.number);
        let is_private = put.write.as_ref().is_some_and(|it| it.details.attributes.is_private);
        if is_private && vault.settings.access == VaultAccessPolicy::Public {
            let version = PrivateVersion::new(put.new.name.to_string(), number);
            return Err(FileRefused::MarkedPrivate(version));
        }
        let file = existing.map_or_else(|| FileId::new(now_ms()), |file| file.id.clone());
        // An import must not destroy versions, or their keys.
        let pruned = existing
            .filter(|_| put.write.is_some() && !matches!(put.source, Source::Linked(_)))
            .map(|file| file.superseded_versions(number, vault))
            .unwrap_or_default();
        let fields = Fields::new(put, existing, reused.is_some())?;
        Ok(Self { put, file, number, existing, reused, pruned, fields, warning: String::new() })
    }

    fn added_bytes(&self) -> u64 {
        if self.reused.is_some() { 0 } else { self.put.new.size() }
    }

    /// Returns whether edges must resolve the name again now, instead of when the version is certified.
    fn moves_name(&self, state: VersionState) -> bool {
        let was_latest = self.existing.is_none_or(|file| file.current.number == file.latest);
        let moves = match self.reused {
            Some(current) => {
                current.media_type != self.fields.media_type || self.fields.has_new_headers
            }
            None => rules::new_version_moves_name(state, was_latest),
        };
        // A version that was being stored may have been certified, and published to edges, since it was read.
        moves || self.pruned.iter().any(|version| version.state == VersionState::Storing)
    }
}

/// Writes one file into a locked vault. If the write is rejected, the transaction must be rolled back.
pub(crate) async fn write_one(
    tx: &mut Tx,
    vault: &Vault,
    put: &Put,
) -> Result<WriteResult, StoreError> {
    match write_objects(tx, vault, &[put]).await? {
        Ok(mut results) => results.pop().ok_or(CORRUPT_OBJECT_ERROR),
        Err(refused) => Ok(Err(ObjectRefused::File(refused))),
    }
}

/// Writes objects with distinct names into a locked vault, and returns the result of each.
///
/// If an API key's quota is exceeded or an upload's lease is lost, the writes are rejected together and the transaction must be rolled back.
pub(crate) async fn write_objects(
    tx: &mut Tx,
    vault: &Vault,
    puts: &[&Put],
) -> Result<Result<Vec<WriteResult>, FileRefused>, StoreError> {
    let names = |is_s3| {
        Vec::from_iter(
            puts.iter().filter(|put| put.write.is_some() == is_s3).map(|put| &put.new.name),
        )
    };
    let mut files = load_live_files(tx, &vault.id, &names(true)).await?;
    files.extend(
        load_current_versions(tx, &vault.id, &names(false))
            .await?
            .into_iter()
            .map(|file| (file.name.clone(), file)),
    );
    let all_names = Vec::from_iter(puts.iter().map(|put| put.new.name.as_str()));
    let on_site = deployed::find(tx, vault.id.as_str(), all_names).await?;
    let mut puts = known_ids::substitute(tx, vault, puts, &files).await?;
    let (mut accepted, mut decisions, mut vault_bytes) = (Vec::new(), Vec::new(), vault.bytes);
    for put in &mut puts {
        let existing = files.get(put.new.name.as_str());
        let checked = match on_site.get(put.new.name.as_str()) {
            Some(site_file) => site_files::check(tx, vault, put, site_file, existing).await?,
            None => Ok(String::new()),
        };
        let warning = match checked {
            Ok(warning) => warning,
            Err(refused) => {
                decisions.push(Err(ObjectRefused::File(refused)));
                continue;
            }
        };
        let decision = accept(tx, vault, &mut vault_bytes, put, existing).await?;
        decisions.push(decision.map(|put| {
            let file = put.file.clone();
            accepted.push(AcceptedPut { warning, ..put });
            file
        }));
    }
    let mut written = BTreeMap::new();
    if !accepted.is_empty() {
        match apply(tx, vault, &accepted, &on_site).await? {
            Ok(objects) => written = objects,
            Err(refused) => return Ok(Err(refused)),
        }
    }
    let results = decisions.into_iter().map(|decision| match decision {
        Ok(file) => written.remove(&file).map(Ok).ok_or(CORRUPT_OBJECT_ERROR),
        Err(refused) => Ok(Err(refused)),
    });
    results.collect::<Result<_, _>>().map(Ok)
}

/// Decides one write. `vault_bytes` is the vault's size after the writes that were accepted so far.
async fn accept<'a>(
    tx: &mut Tx,
    vault: &Vault,
    vault_bytes: &mut u64,
    put: &'a Put,
    mut existing: Option<&'a LiveFile>,
) -> Result<Result<AcceptedPut<'a>, ObjectRefused>, StoreError> {
    if let Some(write) = &put.write
        && let Err(refused) = markers::check_conditions(tx, &vault.id, write, existing).await?
    {
        return Ok(Err(refused));
    }
    let mut doomed = None;
    if let Some(file) = existing
        && file.has_bulk_jobs
        && bulk::is_being_deleted(tx, &file.id).await?
    {
        doomed = existing.take();
    }
    let accepted = match AcceptedPut::new(put, vault, existing) {
        Ok(accepted) => accepted,
        Err(refused) => return Ok(Err(ObjectRefused::File(refused))),
    };
    let (added, freed) = (accepted.added_bytes(), accepted.pruned.iter().map(|it| it.size).sum());
    if let Err(refused) = rules::check_vault_quota(vault, *vault_bytes, added.saturating_sub(freed))
    {
        return Ok(Err(ObjectRefused::File(refused)));
    }
    *vault_bytes = vault_bytes.saturating_add(added).saturating_sub(freed);
    if let Some(file) = doomed {
        rows::trash_file_pending_deletion(tx, &file.id, &put.new).await?;
    }
    Ok(Ok(accepted))
}

/// Carries out accepted writes, unless they exceed the quota of an API key.
async fn apply(
    tx: &mut Tx,
    vault: &Vault,
    puts: &[AcceptedPut<'_>],
    on_site: &BTreeMap<String, SiteFile>,
) -> Result<Result<BTreeMap<FileId, (File, WrittenObject)>, FileRefused>, StoreError> {
    for accepted in puts {
        if let Some(write) = &accepted.put.write {
            markers::remove_row(tx, &vault.id, &write.key).await?;
        }
    }
    let blobs = rows::write_blobs(tx, vault, puts).await?;
    rows::inherit_batch_deadlines(tx, puts, &blobs).await?;
    rows::write_files(tx, puts).await?;
    rows::write_versions(tx, puts, &blobs).await?;
    // This comes after the new versions, which may use the same blobs.
    let mut pruned = DroppedVersions::default();
    for put in puts {
        pruned.add(&put.file, &put.pruned);
    }
    let mut released_spool = pruned.delete(tx).await?;
    if let Err(refused) = record_usage(tx, vault, puts, &pruned).await? {
        return Ok(Err(refused));
    }
    let files: Vec<&FileId> = puts.iter().map(|put| &put.file).collect();
    let mut objects = find::objects_of_files(tx, &files).await?;
    let (mut written, mut drafts) = (BTreeMap::new(), Vec::with_capacity(puts.len()));
    let is_site = rows::record_batch_hints(tx, vault, puts).await?;
    // A site's files are served through its manifests.
    let announces_pending = !is_site && serves_pending(tx).await?;
    let mut moved = Vec::new();
    for (put, blob) in puts.iter().zip(blobs) {
        let position = objects.iter().position(|(file, _)| file.id == put.file);
        let (mut file, object) = objects.swap_remove(position.ok_or(CORRUPT_OBJECT_ERROR)?);
        let (Put { new, source, .. }, state) = (put.put, file.current.stored.state);
        if let Source::Resumable(lease) = source
            && !lease.complete(tx, &file).await?
        {
            return Ok(Err(FileRefused::Superseded));
        }
        let moves = put.moves_name(state) || announces_pending && state != VersionState::Certified;
        moved.extend(moves.then_some(new.name.as_str().as_bytes()));
        let name_change = match put.existing {
            _ if !moves => NameChange::None,
            Some(_) => NameChange::Replaced,
            None => NameChange::Created,
        };
        let link = if let Source::Linked(link) = source { Some(link) } else { None };
        let mut draft = rules::audit_draft(vault, &put.file, file.current.number, new, link);
        if let Some(site_file) = on_site.get(new.name.as_str()) {
            site_file.annotate(&mut draft.detail);
            deployed::record_warning(&mut draft.detail, &put.warning);
            file.warning.clone_from(&put.warning);
        }
        drafts.push(draft);
        let (released_spool, needs_spool) = (std::mem::take(&mut released_spool), blob.needs_spool);
        written.insert(
            put.file.clone(),
            (file, WrittenObject { object, needs_spool, released_spool, name_change }),
        );
    }
    names::enqueue_files(tx, vault.id.as_str(), &moved).await?;
    audit::append(tx, &drafts).await?;
    Ok(Ok(written))
}

/// Updates the counters of the vault, the API keys and the analytics. A key whose usage does not grow may stay above its quota.
async fn record_usage(
    tx: &mut Tx,
    vault: &Vault,
    puts: &[AcceptedPut<'_>],
    pruned: &DroppedVersions,
) -> Result<Result<(), FileRefused>, StoreError> {
    let mut bytes_by_key: BTreeMap<&str, u64> = BTreeMap::new();
    let (mut files, mut uploads, mut uploaded_bytes) = (0, 0, 0);
    for put in puts.iter().filter(|put| put.reused.is_none()) {
        *bytes_by_key.entry(&put.put.new.author.name).or_default() += put.added_bytes();
        files += i64::from(put.existing.is_none());
        if put.put.is_upload() {
            uploads += 1;
            uploaded_bytes += put.added_bytes();
        }
    }
    let bytes = sql(bytes_by_key.values().sum()) - sql(pruned.bytes());
    vaults::adjust_file_and_byte_counts(tx, vault.id.as_str(), files, bytes).await?;
    for (key, added) in bytes_by_key {
        if let Some(max_bytes) = keys::usage::add_upload_usage(tx, key, added).await?
            && added > pruned.bytes_by_key.get(key).copied().unwrap_or(0)
        {
            return Ok(Err(FileRefused::KeyQuotaExceeded { max_bytes }));
        }
    }
    if uploads > 0 {
        analytics::record_uploads(tx, vault, uploads, uploaded_bytes).await?;
    }
    Ok(Ok(()))
}
