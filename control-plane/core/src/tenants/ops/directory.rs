//! Operations that create, list, show and delete tenants.

use wcdn_proto::{Scope, pb::admin::v1 as admin};
use wcdn_store::{
    keys::holder::Holder,
    tenants::{directory::TenantFilter, state::TenantState},
    vaults::model::VaultScope,
};

use crate::{
    auth::{Caller, Operation},
    ops::{owners::similar_tenant, page::PageBuilder, parse},
    records::Records,
    refusal::Refusal,
};

pub async fn create(
    records: &Records,
    caller: &Caller,
    request: admin::CreateTenantRequest,
) -> Result<admin::CreateTenantResponse, Refusal> {
    let store = &records.store;
    let name = parse::name(request.name)?;
    let state = store.in_time(store.tenant_state(&name)).await?;
    if let Some(state) = state {
        if state == TenantState::Active || !request.adopt {
            return Err(Refusal::TenantNameTaken { name, state });
        }
        caller.needs(Scope::KeysAdmin)?;
    } else if let Some(similar) = similar_tenant(records, &name).await?
        && similar.to_lowercase() == name.to_lowercase()
    {
        let problem = format!("differs from the tenant {similar:?} only in case; choose another");
        return Err(Refusal::invalid("name", problem));
    }
    if !store.create_tenant(&name, state, &caller.author()).await? {
        return Err(Refusal::TenantNameTaken { name, state: TenantState::Active });
    }
    Ok(admin::CreateTenantResponse { tenant: Some(find(records, caller, &name).await?) })
}

pub async fn list(
    records: &Records,
    caller: &Caller,
    request: admin::ListTenantsRequest,
) -> Result<admin::ListTenantsResponse, Refusal> {
    let store = &records.store;
    let mut page = PageBuilder::new(request.page_size, &request.page_token)?;
    let scope = caller.accessible_vaults(store).await?;
    if scope == VaultScope::All && request.page_token.is_empty() {
        store.in_time(store.register_owners_in_use()).await?;
    }
    while let Some(rows) = page.next_batch_size() {
        let after = page.text_cursor()?;
        let batch = store.list_tenants(&scope, TenantFilter::After(&after), rows);
        let batch = store.in_time(batch).await?;
        page.extend(batch.into_iter().map(|it| (it.name.clone().into_bytes(), redact(caller, it))));
    }
    let (tenants, next_page_token) = page.finish();
    Ok(admin::ListTenantsResponse { tenants, next_page_token })
}

pub async fn get(
    records: &Records,
    caller: &Caller,
    request: admin::GetTenantRequest,
) -> Result<admin::GetTenantResponse, Refusal> {
    let store = &records.store;
    let tenant = find(records, caller, &request.tenant).await?;
    let mut response = admin::GetTenantResponse::default();
    if caller.may(Operation::ListKeys).is_ok() {
        for key in store.in_time(store.keys_of_tenant(&tenant.name)).await? {
            match key.holder {
                Holder::Person { .. } => response.people.push(key.name),
                Holder::TrustRule(rule) => response.trust_rules.push(rule.name),
                Holder::Secret | Holder::Unknown => response.keys.push(key.name),
            }
        }
    }
    Ok(admin::GetTenantResponse { tenant: Some(tenant), ..response })
}

pub async fn delete(
    records: &Records,
    caller: &Caller,
    request: admin::DeleteTenantRequest,
) -> Result<admin::DeleteTenantResponse, Refusal> {
    let store = &records.store;
    let admin::Tenant { name, vaults, .. } = find(records, caller, &request.tenant).await?;
    let keys = store.in_time(store.keys_of_tenant(&name)).await?.len() as u64;
    if vaults + keys > 0 || !store.delete_tenant(&name, &caller.author()).await? {
        return Err(Refusal::TenantInUse { name, vaults, keys });
    }
    Ok(admin::DeleteTenantResponse {})
}

/// Finds a tenant that the caller can see.
async fn find(records: &Records, caller: &Caller, name: &str) -> Result<admin::Tenant, Refusal> {
    let store = &records.store;
    let name = parse::text("tenant", name.to_owned())?;
    let scope = caller.accessible_vaults(store).await?;
    let is_operator = scope == VaultScope::All;
    if is_operator {
        // Adds the row of an owner that an older control plane has begun to use.
        store.in_time(store.tenant_state(&name)).await?;
    }
    let mut found =
        store.in_time(store.list_tenants(&scope, TenantFilter::Named(&name), 1)).await?;
    match found.pop() {
        Some(tenant) => Ok(redact(caller, tenant)),
        None if is_operator => {
            let similar = similar_tenant(records, &name).await?;
            Err(Refusal::NoTenant { name, similar })
        }
        None => Err(Refusal::NoTenant { name, similar: None }),
    }
}

/// Hides the name of the operator's API key from tenants.
fn redact(caller: &Caller, mut tenant: admin::Tenant) -> admin::Tenant {
    if caller.key.settings.is_bound() {
        tenant.created_by.clear();
    }
    tenant
}
