//! Finding, listing, creating and deleting tenants.

use serde_json::json;
use wcdn_proto::pb::admin::v1 as admin;

use super::state::{KEY_OWNER_PREFIX, TenantState};
use crate::{
    Commit, Rollback, Store, StoreError, Tx,
    audit::{
        self,
        author::Author,
        model::{AuditAction, AuditCategory, AuditDraft},
    },
    db::{row::from_row, statement::Statement},
    now_ms, number, sql,
    vaults::{model::VaultScope, restrict_to_scope},
};

/// The tenants that a listing includes.
#[derive(Debug, Clone, Copy)]
pub enum TenantFilter<'a> {
    Named(&'a str),
    /// Those whose names sort after this one.
    After(&'a str),
}

from_row! {
    struct Row {
        name: String,
        state: String,
        created_at_ms: i64,
        created_by: String,
        vaults: i64,
        sites: i64,
        files: i64,
        bytes: i64,
    }
}

impl Store {
    /// Returns what a name stands for, or `None` if nothing uses it.
    pub async fn tenant_state(&self, name: &str) -> Result<Option<TenantState>, StoreError> {
        if let Some(state) = self.stored_tenant_state(name).await? {
            return Ok(Some(state));
        }
        self.register_owners_in_use().await?;
        self.stored_tenant_state(name).await
    }

    async fn stored_tenant_state(&self, name: &str) -> Result<Option<TenantState>, StoreError> {
        let select = sqlx::query_scalar("SELECT state FROM tenants WHERE name = $1").bind(name);
        let state: Option<String> = select.fetch_optional(&self.readers).await?;
        Ok(state.as_deref().map(TenantState::parse))
    }

    /// Returns the owner of the vaults that an unrestricted API key creates without naming a tenant, and its state.
    ///
    /// That is the key's name, with a prefix if a tenant has the name. It is never a tenant.
    pub async fn owner_for_key(
        &self,
        key_name: &str,
    ) -> Result<(String, Option<TenantState>), StoreError> {
        let mut owner = key_name.to_owned();
        loop {
            match self.tenant_state(&owner).await? {
                state @ (None | Some(TenantState::ApiKey)) => return Ok((owner, state)),
                Some(_) => owner.insert_str(0, KEY_OWNER_PREFIX),
            }
        }
    }

    /// Returns the names that have this state, in order.
    pub async fn tenant_names(&self, state: TenantState) -> Result<Vec<String>, StoreError> {
        let select = sqlx::query_scalar("SELECT name FROM tenants WHERE state = $1 ORDER BY name");
        Ok(select.bind(state.as_str()).fetch_all(&self.readers).await?)
    }

    /// Lists the tenants of `scope` and the owners of its vaults, in name order. The totals cover only the vaults in `scope`.
    pub async fn list_tenants(
        &self,
        scope: &VaultScope,
        filter: TenantFilter<'_>,
        limit: u32,
    ) -> Result<Vec<admin::Tenant>, StoreError> {
        let mut readers = self.readers.acquire().await?;
        let mut select = Statement::new(
            &readers,
            "SELECT t.name, t.state, t.created_at_ms, t.created_by, COUNT(v.id) AS vaults, \
             COUNT(s.name) AS sites, CAST(COALESCE(SUM(v.files), 0) AS BIGINT) AS files, \
             CAST(COALESCE(SUM(v.bytes), 0) AS BIGINT) AS bytes \
             FROM tenants t LEFT JOIN vaults v ON v.owner = t.name",
        );
        restrict_to_scope(&mut select, scope);
        select.push(" LEFT JOIN sites s ON s.vault = v.id WHERE ");
        match filter {
            TenantFilter::Named(name) => select.push("t.name = ").bind(name.to_owned()),
            TenantFilter::After(name) => select.push("t.name > ").bind(name.to_owned()),
        };
        select.push(" GROUP BY t.name, t.state, t.created_at_ms, t.created_by");
        select.push(" HAVING COUNT(v.id) > 0");
        match scope {
            VaultScope::All => {
                select.push(" OR t.state <> ").bind(TenantState::Deleted.as_str());
            }
            VaultScope::Only { owners, .. } if owners.is_empty() => {}
            VaultScope::Only { owners, .. } => {
                select.push(" OR t.name IN ").list(owners.iter().cloned());
            }
        }
        select.push(" ORDER BY t.name LIMIT ").bind(i64::from(limit));
        let rows: Vec<Row> = select.build_as().fetch_all(&mut *readers).await?;
        Ok(rows.into_iter().map(Row::into_wire).collect())
    }

    /// Creates a tenant. `replaces` is the state that the caller saw. Returns false if the name has another state by now.
    pub async fn create_tenant(
        &self,
        name: &str,
        replaces: Option<TenantState>,
        author: &Author,
    ) -> Result<bool, StoreError> {
        self.transaction(None, |mut tx| async {
            let upsert = sqlx::query(
                "INSERT INTO tenants (name, state, is_implicit, created_at_ms, created_by) \
                 VALUES ($1, $2, 0, $3, $4) ON CONFLICT (name) DO UPDATE SET state = $2, \
                 is_implicit = 0, created_at_ms = $3, created_by = $4 WHERE tenants.state = $5",
            )
            .bind(name)
            .bind(TenantState::Active.as_str())
            .bind(sql(now_ms()))
            .bind(&author.name)
            .bind(replaces.map_or("", TenantState::as_str));
            if upsert.execute(&mut *tx).await?.rows_affected() == 0 {
                return Ok(Rollback(false));
            }
            record(&mut tx, AuditAction::TENANT_CREATE, name, replaces, author).await?;
            Ok(Commit(tx, true))
        })
        .await
    }

    /// Deletes a tenant and its limits. Returns false if it has a vault.
    pub async fn delete_tenant(&self, name: &str, author: &Author) -> Result<bool, StoreError> {
        self.transaction(None, |mut tx| async {
            let delete = sqlx::query(
                "UPDATE tenants SET state = $2 WHERE name = $1 \
                 AND NOT EXISTS (SELECT 1 FROM vaults WHERE owner = $1)",
            );
            let delete = delete.bind(name).bind(TenantState::Deleted.as_str());
            if delete.execute(&mut *tx).await?.rows_affected() == 0 {
                return Ok(Rollback(false));
            }
            let limits = sqlx::query("DELETE FROM tenant_limits WHERE vault = '' AND owner = $1");
            limits.bind(name).execute(&mut *tx).await?;
            record(&mut tx, AuditAction::TENANT_DELETE, name, None, author).await?;
            Ok(Commit(tx, true))
        })
        .await
    }
}

impl Row {
    fn into_wire(self) -> admin::Tenant {
        admin::Tenant {
            name: self.name,
            state: self.state,
            created_at_ms: number(self.created_at_ms),
            created_by: self.created_by,
            sites: number(self.sites),
            vaults: number(self.vaults),
            files: number(self.files),
            bytes: number(self.bytes),
        }
    }
}

async fn record(
    tx: &mut Tx,
    action: AuditAction,
    name: &str,
    adopted: Option<TenantState>,
    author: &Author,
) -> Result<(), StoreError> {
    let mut detail = json!({"owner": name});
    if let Some(state) = adopted {
        detail["adopted"] = json!(state.as_str());
    }
    let draft = AuditDraft::new_successful(AuditCategory::Operation, action, author.clone());
    audit::append(tx, &[AuditDraft { target: name.to_owned(), detail, ..draft }]).await.map(drop)
}
