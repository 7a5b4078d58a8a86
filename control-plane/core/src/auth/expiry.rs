//! When a caller may no longer go on with what it has begun.

use std::{future::pending, sync::Arc, time::Duration};

use tokio::time::sleep;
use wcdn_store::{keys::api_key::ApiKeyHash, now_ms};

use super::{AccessControl, Caller, Operation, access::check_key_valid};
use crate::{records::Records, refusal::Refusal};

/// By what a caller was let in.
#[derive(Debug, Clone, Copy)]
pub struct Grant {
    /// Of the text that it has shown.
    pub hash: ApiKeyHash,
    /// Until when that text is good: `None` while it is the present one.
    pub until_ms: Option<u64>,
    /// How often keys had changed by then.
    pub changes: u64,
    /// What it asked for.
    pub operation: Operation,
    /// The seed of the new secret, if the request rotates a key and has an idempotency key.
    pub rotation_seed: Option<ApiKeyHash>,
}

/// The longest sleep: clocks are set.
const LOOK_AGAIN: Duration = Duration::from_secs(60);

/// Ends once a caller would not be let in any more, with why: its key was revoked, changed or rotated, or
/// its time is over.
pub async fn expired(access: Arc<AccessControl>, records: Records, mut caller: Caller) -> Refusal {
    let Some(mut grant) = caller.grant else { return pending().await };
    let mut heads = records.log.heads();
    loop {
        heads.mark_unchanged();
        let changes = records.log.key_changes();
        if changes != grant.changes || left(&caller, &grant).is_zero() {
            grant.changes = changes;
            if let Err(refusal) = look(&access, &records, &mut caller, &mut grant).await {
                return refusal;
            }
        }
        tokio::select! {
            changed = heads.changed() => if changed.is_err() { return pending().await },
            () = sleep(left(&caller, &grant).min(LOOK_AGAIN)) => {}
        }
    }
}

/// How long until the key or its text ends, as far as is known.
fn left(caller: &Caller, grant: &Grant) -> Duration {
    let expires = caller.key.settings.expires_at_ms;
    let ends = [(expires > 0).then_some(expires), grant.until_ms];
    let end = ends.into_iter().flatten().min();
    end.map_or(Duration::MAX, |end| Duration::from_millis(end.saturating_sub(now_ms())))
}

/// Looks whether it still would be let in, and until when.
async fn look(
    access: &AccessControl,
    records: &Records,
    caller: &mut Caller,
    grant: &mut Grant,
) -> Result<(), Refusal> {
    let presented = access.keyring.again(&records.store, grant.changes, &grant.hash).await?;
    let presented = presented.ok_or(Refusal::KeyUnknown)?;
    check_key_valid(&presented, caller.address, now_ms())?;
    caller.key = Arc::clone(&presented.key);
    grant.until_ms = presented.until_ms;
    caller.may(grant.operation)
}
