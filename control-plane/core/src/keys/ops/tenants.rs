//! The tenants that a key is given access to.

use wcdn_store::keys::model::Settings;

use crate::{
    auth::Caller,
    ops::owners::{Owner, join_warnings},
    records::Records,
    refusal::Refusal,
};

/// Checks the tenants in `settings` that are not in `existing`.
pub(super) async fn check_added(
    records: &Records,
    settings: &Settings,
    existing: &[String],
) -> Result<Vec<Owner>, Refusal> {
    let mut added = Vec::new();
    for name in settings.owners.iter().filter(|name| !existing.contains(name)) {
        added.push(Owner::for_access(records, name).await?);
    }
    Ok(added)
}

/// Creates those that are new, and returns the warning about them.
pub(crate) async fn register(records: &Records, caller: &Caller, added: Vec<Owner>) -> String {
    let mut warnings = Vec::new();
    for owner in added {
        warnings.push(owner.register(records, caller).await);
    }
    join_warnings(warnings)
}
