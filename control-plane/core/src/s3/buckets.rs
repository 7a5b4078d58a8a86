//! Bucket operations. A bucket is a vault, addressed by its name or by the alias `vlt-…` of its ID.

use std::net::Ipv4Addr;

use wcdn_proto::pb::admin::v1::{self as admin, VaultAccess};
use wcdn_store::{
    now_ms,
    purge::bulk::model::BulkJob,
    s3::model::{CorsRule, ListQuery, ObjectFilter, WriteConditions},
    vaults::{
        VaultQuery,
        model::{Vault, VaultId},
    },
};

use super::{
    api::S3Api,
    error::{S3Code, S3Error, S3Result},
    objects,
};
use crate::{auth::Caller, purge::ops::bulk, refusal::Refusal, vaults::ops};

/// Number of vaults or files that are read from the database at once.
const BATCH_SIZE: u32 = 1_000;

/// A bucket in a listing.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Bucket {
    pub name: String,
    /// Unix time in milliseconds.
    pub created_at_ms: u64,
}

/// Finds a bucket in which the caller may perform its operation.
///
/// # Errors
/// `NoSuchBucket`, or `AccessDenied` for another tenant's bucket.
#[wcdn_boxed::boxed]
pub async fn find(s3: &S3Api, caller: &Caller, bucket: &str) -> S3Result<Vault> {
    let vault = lookup(s3, bucket).await?.ok_or_else(|| not_found(bucket))?;
    // The scopes for deploys do not cover S3.
    if caller
        .grant
        .is_some_and(|grant| grant.operation.scopes().contains(&wcdn_proto::Scope::SitesPreview))
    {
        caller.needs(wcdn_proto::Scope::FilesUpload)?;
    }
    match caller.can_access(&s3.records.store, &vault).await? {
        true => Ok(vault),
        false => Err(S3Code::AccessDenied
            .error(format!("the API key {:?} has no access to this bucket", caller.key.name))),
    }
}

/// Lists the caller's buckets, sorted by name.
#[wcdn_boxed::boxed]
pub async fn list(s3: &S3Api, caller: &Caller) -> S3Result<Vec<Bucket>> {
    let store = &s3.records.store;
    let scope = caller.accessible_vaults(store).await?;
    let (text, owner, tag) = Default::default();
    let query = VaultQuery { scope, text, owner, tag, exclude_sites: false };
    let (mut buckets, mut after) = (Vec::new(), String::new());
    loop {
        let vaults = store.in_time(store.list_vaults(&query, &after, BATCH_SIZE));
        let vaults = store.in_turn(caller.owner_key(), vaults).await?;
        buckets.extend(vaults.iter().map(|vault| Bucket {
            name: bucket_name(&vault.name, &vault.id),
            created_at_ms: vault.created_at_ms,
        }));
        match vaults.into_iter().nth(BATCH_SIZE as usize - 1) {
            Some(last) => after = last.name,
            None => break,
        }
    }
    buckets.sort_unstable_by(|a, b| a.name.cmp(&b.name));
    Ok(buckets)
}

/// Creates a vault with the defaults. It also repacks while it is public, because S3 clients do not use patch IDs.
#[wcdn_boxed::boxed]
pub async fn create(s3: &S3Api, caller: &Caller, name: &str, is_public: bool) -> S3Result<()> {
    // Clients create a bucket to make sure that it exists, also by its alias and with keys that cannot create vaults.
    check_not_taken(s3, caller, name).await?;
    if let Err(rule) = check_name(name) {
        let message = format!("the bucket name {:?} is invalid: it {rule}", excerpt(name));
        return Err(S3Code::InvalidBucketName.error(message));
    }
    let access = if is_public { VaultAccess::Public } else { VaultAccess::Private };
    let request = admin::CreateVaultRequest {
        name: name.to_owned(),
        access: access.into(),
        repack: Some(true),
        ..admin::CreateVaultRequest::default()
    };
    let Err(refusal) = ops::create(&s3.records, caller, request).await else { return Ok(()) };
    if matches!(refusal, Refusal::VaultNameTaken { .. }) {
        check_not_taken(s3, caller, name).await?;
    }
    Err(refusal.into())
}

const RECOVERING_MESSAGE: &str = "the bucket has expired or lost objects that can still be recovered; \
    `wcdn files list` shows them, and `wcdn files delete` removes them";

/// Deletes a bucket that has no objects, together with its trash and its expired files. Its multipart uploads are removed in the
/// background.
#[wcdn_boxed::boxed]
pub async fn delete(s3: &S3Api, caller: &Caller, vault: &Vault) -> S3Result<()> {
    let (records, store) = (&s3.records, &s3.records.store);
    loop {
        if store.in_time(store.has_objects(&vault.id)).await? {
            return Err(not_empty());
        }
        if store.in_time(store.has_recoverable_objects(&vault.id)).await? {
            return Err(S3Code::BucketNotEmpty.error(RECOVERING_MESSAGE));
        }
        delete_absent_objects(s3, caller, vault).await?;
        let trashed = store.in_time(store.trashed_files(&vault.id, BATCH_SIZE)).await?;
        if trashed.is_empty() {
            break;
        }
        let job = BulkJob::for_trash(caller.author(), vault.id.clone(), trashed, now_ms());
        if bulk::submit_and_wait(records, caller, job).await?.is_running() {
            return Err(S3Code::SlowDown.error("the bucket's trash is still being emptied; retry"));
        }
    }
    store
        .in_time(store.remove_bucket(&vault.id, &caller.author()))
        .await?
        .map_err(Refusal::from)?;
    s3.intake.spawn_multipart_sweep();
    ops::try_notify_edges(records, caller).await;
    Ok(())
}

/// Deletes the files that listings omit, which a client therefore cannot find and delete itself.
async fn delete_absent_objects(s3: &S3Api, caller: &Caller, vault: &Vault) -> S3Result<()> {
    let store = &s3.records.store;
    let mut query = ListQuery { limit: BATCH_SIZE, ..ListQuery::default() };
    loop {
        let listing = store.list_filtered_objects(&vault.id, &query, ObjectFilter::Absent);
        let page = store.in_turn(vault.owner_key(), store.in_time(listing)).await?;
        let mut absent = Vec::with_capacity(page.objects.len());
        for object in page.objects {
            // An object that was uploaded again in the meantime stays, and keeps the bucket from being deleted.
            let unchanged = WriteConditions {
                if_match: vec![object.etag],
                if_modified_at_ms: Some(object.modified_at_ms),
                ..WriteConditions::default()
            };
            absent.push((object.key, unchanged));
        }
        if absent.is_empty() {
            return Ok(());
        }
        for result in objects::delete(s3, caller, vault, &absent).await? {
            result.map_err(|error| match error.code {
                S3Code::PreconditionFailed => not_empty(),
                _ => error,
            })?;
        }
        let Some(next) = page.next else { return Ok(()) };
        query.after = next;
    }
}

fn not_empty() -> S3Error {
    S3Code::BucketNotEmpty.error("the bucket has objects; delete them first")
}

/// Enables server-side encryption for a bucket's new objects, whether or not the bucket is public.
#[wcdn_boxed::boxed]
pub async fn enable_encryption(s3: &S3Api, caller: &Caller, vault: &Vault) -> S3Result<()> {
    if !vault.settings.server_side_encryption || vault.settings.automatic_encryption {
        let request = admin::UpdateVaultRequest {
            vault: vault.id.to_string(),
            server_side_encryption: Some(true),
            ..admin::UpdateVaultRequest::default()
        };
        ops::update(&s3.records, caller, request).await?;
    }
    Ok(())
}

/// Returns a bucket's CORS rules, without authorization. A missing bucket has none.
#[wcdn_boxed::boxed]
pub async fn cors_rules(s3: &S3Api, bucket: &str) -> S3Result<Vec<CorsRule>> {
    let Some(vault) = lookup(s3, bucket).await? else { return Ok(Vec::new()) };
    Ok(s3.records.store.in_time(s3.records.store.bucket_cors(&vault.id)).await?)
}

/// Replaces a bucket's CORS rules. An empty list deletes the configuration.
#[wcdn_boxed::boxed]
pub async fn set_cors_rules(
    s3: &S3Api,
    caller: &Caller,
    vault: &Vault,
    rules: Vec<CorsRule>,
) -> S3Result<()> {
    let (store, author) = (&s3.records.store, caller.author());
    let exists = store.set_bucket_cors(&vault.id, &rules, &author).await?;
    if exists { Ok(()) } else { Err(not_found(&vault.name)) }
}

pub(super) async fn lookup(s3: &S3Api, bucket: &str) -> S3Result<Option<Vault>> {
    // PostgreSQL rejects NUL in text.
    if bucket.contains('\0') {
        return Ok(None);
    }
    // An alias never matches a name, so that nobody can take over an alias by naming a vault after it.
    let (store, id) = (&s3.records.store, VaultId::from_bucket_alias(bucket));
    Ok(store.in_time(store.vault(id.as_ref().map_or(bucket, VaultId::as_str))).await?)
}

async fn check_not_taken(s3: &S3Api, caller: &Caller, name: &str) -> S3Result<()> {
    let Some(vault) = lookup(s3, name).await? else { return Ok(()) };
    Err(match caller.is_owner(&s3.records.store, &vault).await? {
        true => {
            S3Code::BucketAlreadyOwnedByYou.error(format!("you already own the bucket {name:?}"))
        }
        false => S3Code::BucketAlreadyExists
            .error(format!("another tenant has a bucket named {name:?}; choose another name")),
    })
}

pub(super) fn not_found(bucket: &str) -> S3Error {
    S3Code::NoSuchBucket.error(format!("the bucket {:?} does not exist", excerpt(bucket)))
}

fn excerpt(name: &str) -> String {
    name.chars().take(100).collect()
}

/// Returns a vault's name if S3 clients accept it, or else its alias.
fn bucket_name(name: &str, id: &VaultId) -> String {
    if check_name(name).is_ok() { name.to_owned() } else { id.as_str().replacen('_', "-", 1) }
}

/// Applies S3's naming rules, and returns the one that the name breaks.
fn check_name(name: &str) -> Result<(), &'static str> {
    let is_allowed = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || "-.".contains(c);
    let is_bad_label =
        |label: &str| label.is_empty() || label.starts_with('-') || label.ends_with('-');
    if !name.chars().all(is_allowed) {
        Err("may contain only lowercase letters, digits, hyphens and dots")
    } else if !(3..=63).contains(&name.len()) {
        Err("must have 3 to 63 characters")
    } else if name.split('.').any(is_bad_label) {
        Err("must have a letter or digit at each end, and on both sides of each dot")
    } else if name.parse::<Ipv4Addr>().is_ok() {
        Err("must not be an IP address")
    } else if VaultId::from_bucket_alias(name).is_some() {
        Err("must not look like the alias of a vault ID")
    } else {
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn vaults_whose_names_break_the_rules_are_listed_by_alias() {
        let id = VaultId::new(1);
        let alias = bucket_name("My Photos", &id);
        assert_eq!(VaultId::from_bucket_alias(&alias), Some(id.clone()));
        for name in ["abc", "1.2.3", "a-b.c--d", "vlt-photos", &"a".repeat(63)] {
            assert_eq!(bucket_name(name, &id), name);
        }
        let other_alias = bucket_name("", &VaultId::new(2));
        let long = "a".repeat(64);
        for name in ["ab", "a_b", "Abc", "äbc", "-ab", "ab-", "ab.", "a..b", "a.-b", "a-.b"]
            .into_iter()
            .chain(["192.168.5.4", &long, &other_alias])
        {
            assert_eq!(bucket_name(name, &id), alias, "{name}");
        }
    }
}
