//! Lists tenants that can access an API key's vaults only because they have its name.

use wcdn_proto::pb::admin::v1::Check;
use wcdn_store::{Store, tenants::state::TenantState};

use super::check::CheckBuilder;

const CHECK_NAME: &str = "tenant-names";

/// Returns a warning for each such tenant.
pub(super) async fn check(store: &Store) -> Vec<Check> {
    let ambiguous = store.in_time(async {
        store.register_owners_in_use().await?;
        store.tenant_names(TenantState::Ambiguous).await
    });
    match ambiguous.await {
        Ok(names) => names.iter().map(|name| warning(name)).collect(),
        Err(error) => vec![CheckBuilder::new(CHECK_NAME, "").database_error(&error)],
    }
}

fn warning(tenant: &str) -> Check {
    CheckBuilder::new(CHECK_NAME, tenant).warn(
        "this tenant can access vaults that the API key with the same name created for itself",
        "List them with `wcdn tenants show NAME`, and move any that are not the tenant's with \
         `wcdn vaults update VAULT --tenant OTHER`. Then run `wcdn tenants create NAME --adopt`.",
    )
}
