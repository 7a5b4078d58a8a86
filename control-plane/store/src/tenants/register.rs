//! Adds rows for the owners that are in use and have none.
//!
//! They come from earlier versions, which keep running during an upgrade, and from the catalog of a recovery.

use std::collections::{BTreeMap, BTreeSet};

use super::state::{KEY_OWNER_PREFIX, NameUse, TenantState};
use crate::{Store, StoreError, now_ms, sql};

/// Selects each owner without a row, and whether an API key of the same name created one of its vaults.
const UNREGISTERED_OWNERS: &str = "SELECT owner, CAST(MAX(is_creator) AS BIGINT) FROM (\
    SELECT owner, CASE WHEN created_by = owner THEN 1 ELSE 0 END AS is_creator FROM vaults \
    UNION ALL SELECT owner, 0 FROM reserved_names \
    UNION ALL SELECT owner, 0 FROM sites WHERE vault = '' \
    UNION ALL SELECT owner, 0 FROM tenant_limits) AS used \
    WHERE owner <> '' AND NOT EXISTS (SELECT 1 FROM tenants t WHERE t.name = used.owner) \
    GROUP BY owner";

/// What the API keys say about names.
#[derive(Default)]
struct KeyNames {
    granted: BTreeSet<String>,
    unrestricted: BTreeSet<String>,
    /// Keys that are named after one of their own tenants.
    named_after_tenant: BTreeSet<String>,
}

impl Store {
    /// Adds a row for each owner of a vault, a reserved name or a limit, and for each tenant of an API key.
    pub async fn register_owners_in_use(&self) -> Result<(), StoreError> {
        let owners: Vec<(String, i64)> =
            sqlx::query_as(UNREGISTERED_OWNERS).fetch_all(&self.readers).await?;
        let mut owners = BTreeMap::from_iter(owners);
        let keys = self.key_names().await?;
        let select = sqlx::query_scalar("SELECT name FROM tenants");
        let registered: Vec<String> = select.fetch_all(&self.readers).await?;
        for name in keys.granted.difference(&BTreeSet::from_iter(registered)) {
            owners.entry(name.clone()).or_default();
        }
        for (name, is_creator) in owners {
            let key_name = name.strip_prefix(KEY_OWNER_PREFIX).unwrap_or(&name);
            let state = TenantState::infer(NameUse {
                is_granted: keys.granted.contains(&name),
                is_key_name: keys.unrestricted.contains(key_name),
                has_key_vaults: is_creator != 0 && !keys.named_after_tenant.contains(&name),
            });
            self.register_owner(&name, state, "").await?;
        }
        // An earlier version can still give a tenant the name of a key's vaults.
        for name in self.tenant_names(TenantState::ApiKey).await? {
            if keys.granted.contains(&name) {
                let update = || {
                    sqlx::query("UPDATE tenants SET state = $2 WHERE name = $1 AND state = $3")
                        .bind(name.clone())
                        .bind(TenantState::Ambiguous.as_str())
                        .bind(TenantState::ApiKey.as_str())
                };
                self.execute(None, update).await?;
            }
        }
        Ok(())
    }

    /// Adds a row for a name that is in use, unless it has one.
    pub async fn register_owner(
        &self,
        name: &str,
        state: TenantState,
        created_by: &str,
    ) -> Result<(), StoreError> {
        let insert = || {
            sqlx::query(
                "INSERT INTO tenants (name, state, is_implicit, created_at_ms, created_by) \
                 VALUES ($1, $2, 1, $3, $4) ON CONFLICT (name) DO NOTHING",
            )
            .bind(name.to_owned())
            .bind(state.as_str())
            .bind(sql(now_ms()))
            .bind(created_by.to_owned())
        };
        self.execute(None, insert).await.map(drop)
    }

    async fn key_names(&self) -> Result<KeyNames, StoreError> {
        let select = sqlx::query_as("SELECT name, owners, vaults, revoked_at_ms FROM api_keys");
        let rows: Vec<(String, String, String, i64)> = select.fetch_all(&self.readers).await?;
        let mut names = KeyNames::default();
        for (name, owners, vaults, revoked_at_ms) in rows {
            if revoked_at_ms == 0 {
                names.granted.extend(owners.lines().map(str::to_owned));
            }
            if owners.is_empty() && vaults.is_empty() {
                names.unrestricted.insert(name);
            } else if owners.lines().any(|owner| owner == name) {
                names.named_after_tenant.insert(name);
            }
        }
        Ok(names)
    }
}
