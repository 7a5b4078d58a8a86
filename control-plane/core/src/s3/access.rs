//! Making a bucket public or private through its ACL, its policy and its public access block.

use wcdn_store::{
    s3::{
        access::{PublicAccess, PublicAccessBlock},
        model::{Object, ObjectKey},
    },
    vaults::{
        change::VaultChange,
        model::{Vault, VaultAccessPolicy},
    },
};

use super::{
    api::S3Api,
    error::{S3Code, S3Error, S3Result},
};
use crate::{auth::Caller, refusal::Refusal, vaults::ops};

/// How often a change restarts because another request updated the vault. Setup tools send their requests in parallel.
const MAX_CONFLICT_RETRIES: u32 = 4;

/// A new value for one setting. `None` deletes the setting.
#[derive(Debug, Clone)]
pub enum AccessChange {
    Acl { is_public: bool },
    Policy(Option<String>),
    Block(Option<PublicAccessBlock>),
}

/// Returns a bucket's settings.
#[wcdn_boxed::boxed]
pub async fn get(s3: &S3Api, vault: &Vault) -> S3Result<PublicAccess> {
    Ok(s3.records.store.in_time(s3.records.store.public_access(&vault.id)).await?)
}

/// Returns `AccessDenied` if the bucket's public access block rejects public ACLs.
#[wcdn_boxed::boxed]
pub async fn check_public_acl(s3: &S3Api, vault: &Vault) -> S3Result<()> {
    apply(get(s3, vault).await?, AccessChange::Acl { is_public: true }).map(drop)
}

/// Changes one setting, together with the vault's access.
#[wcdn_boxed::boxed]
pub async fn update(
    s3: &S3Api,
    caller: &Caller,
    mut vault: Vault,
    change: AccessChange,
) -> S3Result<()> {
    let (records, store) = (&s3.records, &s3.records.store);
    // A private vault would not hide the site, and a public one would expose unpublished deploys.
    if store.in_time(store.holds_deploys(&vault.id)).await? {
        return Err(S3Code::NotImplemented
            .error("this bucket holds the deploys of a site, so S3 cannot change its access"));
    }
    let mut retries = 0..MAX_CONFLICT_RETRIES;
    loop {
        let before = get(s3, &vault).await?;
        let after = apply(before.clone(), change.clone())?;
        if after == before {
            return Ok(());
        }
        let access = match (before.is_public(), after.is_public()) {
            (false, true) => Some(VaultAccessPolicy::Public),
            (true, false) => Some(VaultAccessPolicy::Private),
            _ => None,
        };
        let update = VaultChange { access, public_access: Some(after), ..VaultChange::default() };
        match ops::apply_change(records, caller, &vault, vault.revision, update).await {
            Err(Refusal::VaultChanged { .. }) if retries.next().is_some() => {}
            result => return result.map(drop).map_err(S3Error::from),
        }
        vault = ops::find(records, caller, vault.id.as_str()).await?;
    }
}

/// Sets or removes an object's ACL `private`.
#[wcdn_boxed::boxed]
pub async fn set_object_private(
    s3: &S3Api,
    caller: &Caller,
    vault: &Vault,
    object: &Object,
    is_private: bool,
) -> S3Result<()> {
    // Edges never serve a folder marker.
    if object.content.is_none() {
        return Ok(());
    }
    let key = ObjectKey::parse(&object.key)?;
    let author = caller.author();
    let set = s3.records.store.set_object_private(&vault.id, &key, is_private, &author).await?;
    set.map_err(|refused| Refusal::from(refused).into())
}

fn apply(settings: PublicAccess, change: AccessChange) -> S3Result<PublicAccess> {
    let block = settings.block.unwrap_or_default();
    match change {
        AccessChange::Acl { is_public: true } if block.rejects_acls => {
            Err(blocked_by("BlockPublicAcls"))
        }
        AccessChange::Policy(Some(_)) if block.rejects_policy => {
            Err(blocked_by("BlockPublicPolicy"))
        }
        AccessChange::Acl { is_public } => {
            Ok(PublicAccess { has_public_acl: is_public, ..settings })
        }
        AccessChange::Policy(policy) => Ok(PublicAccess { policy, ..settings }),
        AccessChange::Block(block) => Ok(PublicAccess { block, ..settings }),
    }
}

fn blocked_by(switch: &str) -> S3Error {
    S3Code::AccessDenied
        .error(format!("the bucket's public access block has {switch} enabled; disable it first"))
}
