//! Transferring the webhooks and purge hooks of an API key to another key.

use wcdn_proto::pb::admin::v1 as admin;
use wcdn_store::{keys::transfer::Transfer, now_ms};

use super::{named, within};
use crate::{
    auth::{AccessControl, Caller},
    records::Records,
    refusal::Refusal,
};

pub async fn transfer_resources(
    records: &Records,
    access: &AccessControl,
    caller: &Caller,
    request: admin::TransferKeyRequest,
) -> Result<admin::TransferKeyResponse, Refusal> {
    // Stored text never contains NUL.
    if request.to.is_empty() || request.to.contains('\0') {
        return Err(Refusal::invalid("to", "must be the name or ID of an API key"));
    }
    let from = named(records, &request.key).await?;
    let to = named(records, &request.to).await?;
    if from.id == to.id {
        return Err(Refusal::invalid("to", "is the same API key; name the key that takes over"));
    }
    if to.revoked_at_ms > 0 {
        return Err(Refusal::KeyEnded { key: to.name });
    }
    if to.has_ended(now_ms()) {
        return Err(Refusal::TargetKeyExpired { key: to.name });
    }
    // Otherwise a caller could attach its own webhook to a key that outlives it or may do more.
    within(records, access, caller, &to.settings)?;
    let transfer = Transfer { from: &from, to: &to, dry_run: request.dry_run };
    let moved = records.store.transfer_key(transfer, &caller.author()).await?;
    let moved = moved
        .map_err(|refused| Refusal::invalid("to", format!("is {:?}, which {refused}", to.name)))?;
    let disabled = moved.webhooks.iter().filter(|webhook| !webhook.enabled);
    Ok(admin::TransferKeyResponse {
        webhooks: moved.webhooks.iter().map(|webhook| webhook.name.clone()).collect(),
        disabled_webhooks: disabled.map(|webhook| webhook.name.clone()).collect(),
        hooks: moved.hooks,
    })
}
