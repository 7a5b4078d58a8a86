//! REST handlers that create, list, show and delete tenants.

use axum::{Json, body::Body};
use http::StatusCode;
use wcdn_core::auth::Operation;
use wcdn_json::{
    Page,
    tenants::directory::{NewTenant, Tenant, TenantDetails},
};
use wcdn_proto::pb::admin::v1 as admin;

use crate::server::{error::Problem, id::Id, read, read::Cursor, request::ApiCall};

/// List tenants
///
/// Returns the API key's tenants and the owners of the vaults that it can access, sorted by name. An unrestricted key gets
/// all tenants.
#[utoipa::path(get, path = "/tenants", tag = "tenants", operation_id = "listTenants", params(Cursor),
    responses((status = 200, body = Page<Tenant>)))]
pub(crate) async fn list(call: ApiCall) -> Result<Json<Page<Tenant>>, Problem> {
    let (caller, Cursor { cursor, limit }) = call.admit_asking(Operation::ListTenants).await?;
    let request = admin::ListTenantsRequest { page_size: limit.0, page_token: cursor };
    let list = call.services.run(&caller, request).await?;
    Ok(Json(Page::new(list.tenants, list.next_page_token)))
}

/// Create a tenant
///
/// Requires an unrestricted API key.
#[utoipa::path(post, path = "/tenants", tag = "tenants", operation_id = "createTenant",
    request_body = NewTenant, responses((status = 201, body = Tenant)))]
pub(crate) async fn create(
    call: ApiCall,
    body: Body,
) -> Result<(StatusCode, Json<Tenant>), Problem> {
    let caller = call.admit(Operation::CreateTenant).await?;
    let body: NewTenant = read::json(&call.head, body, read::BODY).await?;
    let created = call.services.run(&caller, admin::CreateTenantRequest::from(body)).await?;
    Ok((StatusCode::CREATED, Json(created.tenant.unwrap_or_default().into())))
}

/// Get a tenant
///
/// For its vaults and sites, use `GET /vaults?owner=NAME`. For its limits and usage, use `GET /usage?owner=NAME`.
#[utoipa::path(get, path = "/tenants/{id}", tag = "tenants", operation_id = "getTenant",
    params(("id" = String, Path, description = "Tenant name.")),
    responses((status = 200, body = TenantDetails)))]
pub(crate) async fn get(call: ApiCall, tenant: Id) -> Result<Json<TenantDetails>, Problem> {
    let caller = call.admit(Operation::GetTenant).await?;
    let request = admin::GetTenantRequest { tenant: tenant.read()? };
    Ok(Json(call.services.run(&caller, request).await?.into()))
}

/// Delete a tenant
///
/// The tenant must have no vaults and no API keys. Its limits are deleted, and its name is not used again unless a new tenant
/// adopts it. Requires an unrestricted API key.
#[utoipa::path(delete, path = "/tenants/{id}", tag = "tenants", operation_id = "deleteTenant",
    params(("id" = String, Path, description = "Tenant name.")),
    responses((status = 204)))]
pub(crate) async fn delete(call: ApiCall, tenant: Id) -> Result<StatusCode, Problem> {
    let caller = call.admit(Operation::DeleteTenant).await?;
    call.services.run(&caller, admin::DeleteTenantRequest { tenant: tenant.read()? }).await?;
    Ok(StatusCode::NO_CONTENT)
}
