//! Probes of the methods that a Sui full node offers only with gRPC indexing.
//!
//! The probes only need a valid response, so neither the name nor the object has to exist.

use std::time::Duration;

use wcdn_walrus::{
    ObjectId,
    sites::{Observed, SuiClient, SuiError},
};

/// The age of its latest checkpoint above which a full node counts as behind.
pub const MAX_CHECKPOINT_AGE: Duration = Duration::from_secs(60);

const NAME: &str = "wcdn-doctor.sui";
const OBJECT: ObjectId = ObjectId::from_bytes([0xff; 32]);

/// Calls `ListDynamicFields` once.
///
/// # Errors
/// [`SuiError`].
pub async fn list_dynamic_fields(client: &SuiClient) -> Result<Observed<()>, SuiError> {
    let Observed { checkpoint, .. } = client.site_fields(&OBJECT, &OBJECT, None).await?;
    Ok(Observed { value: (), checkpoint })
}

/// Calls `LookupName` once.
///
/// # Errors
/// [`SuiError`].
pub async fn lookup_name(client: &SuiClient) -> Result<Observed<()>, SuiError> {
    let Observed { checkpoint, .. } = client.lookup_name(NAME).await?;
    Ok(Observed { value: (), checkpoint })
}
