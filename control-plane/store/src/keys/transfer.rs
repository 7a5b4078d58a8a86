//! The transaction in which one API key takes over the webhooks and purge hooks of another.

use super::{
    model::Key,
    succession::{Succession, TransferRefused},
};
use crate::{
    Commit, Rollback, Store, StoreError, Tx, audit,
    audit::author::Author,
    purge::hooks::transfer::transfer_hooks,
    vaults::model::VaultScope,
    webhooks::{model::Webhook, transfer::transfer_webhooks},
};

/// A request to move resources between API keys.
#[derive(Debug, Clone, Copy)]
pub struct Transfer<'a> {
    pub from: &'a Key,
    pub to: &'a Key,
    pub dry_run: bool,
}

/// The resources that a transfer moved.
#[derive(Debug)]
pub struct Transferred {
    pub webhooks: Vec<Webhook>,
    /// Names of purge hooks.
    pub hooks: Vec<String>,
}

impl Store {
    /// Moves webhooks and purge hooks to another key. After a refusal, nothing has moved.
    pub async fn transfer_key(
        &self,
        transfer: Transfer<'_>,
        author: &Author,
    ) -> Result<Result<Transferred, TransferRefused>, StoreError> {
        let Transfer { from, to, dry_run } = transfer;
        let keys = self.succession(from, to).await?;
        self.transaction(None, |mut tx| async {
            let result = move_resources(&mut tx, &keys, author).await?;
            Ok(if dry_run || result.is_err() { Rollback(result) } else { Commit(tx, result) })
        })
        .await
    }

    /// Reads the vaults that each key of a transfer can access.
    pub async fn succession<'a>(
        &self,
        from: &'a Key,
        to: &'a Key,
    ) -> Result<Succession<'a>, StoreError> {
        let from_vaults = self.vault_scope_of_key(from).await?;
        let to_vaults = self.vault_scope_of_key(to).await?;
        Ok(Succession { from, from_vaults, to, to_vaults })
    }

    async fn vault_scope_of_key(&self, key: &Key) -> Result<VaultScope, StoreError> {
        let mut scope = VaultScope::from_key_settings(&key.settings);
        if let VaultScope::Only { owners, vaults } = &mut scope {
            let shared = self.in_time(self.list_memberships(&key.id)).await?;
            vaults.extend(shared.into_iter().map(|membership| membership.vault));
            vaults.sort();
            vaults.dedup();
            owners.sort();
        }
        Ok(scope)
    }
}

async fn move_resources(
    tx: &mut Tx,
    keys: &Succession<'_>,
    author: &Author,
) -> Result<Result<Transferred, TransferRefused>, StoreError> {
    let webhooks = transfer_webhooks(tx, keys, None, author).await?;
    let hooks = transfer_hooks(tx, keys.from, keys.to).await?;
    let moved = match (webhooks, hooks) {
        (Ok(webhooks), Ok(hooks)) => Transferred { webhooks, hooks },
        (Err(refused), _) | (_, Err(refused)) => return Ok(Err(refused)),
    };
    let names: Vec<&str> = moved.webhooks.iter().map(|webhook| webhook.name.as_str()).collect();
    audit::append(tx, &[keys.audit_entry(&names, &moved.hooks, author)]).await?;
    Ok(Ok(moved))
}
