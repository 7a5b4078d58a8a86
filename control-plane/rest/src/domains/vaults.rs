//! REST handlers for the custom domains of vaults.

use axum::{Json, body::Body};
use wcdn_core::auth::Operation;
use wcdn_json::{
    domains::{Domain, NewCertificate, NewDomain},
    sites::Removal,
};
use wcdn_proto::pb::admin::v1 as admin;

use crate::server::{error::Problem, id::PathParams, read, request::ApiCall};

/// Add a custom domain to a vault
///
/// Returns the DNS records to create. Once its TXT record verifies ownership, the domain serves the vault's files at
/// its root, under the vault's access rules. WCDN then orders and renews a TLS certificate by ACME. Repeating the
/// request returns the same records.
#[utoipa::path(post, path = "/vaults/{id}/domains", tag = "domains", operation_id = "addVaultDomain",
    params(("id" = String, Path, description = "Vault ID or name.")),
    request_body = NewDomain,
    responses((status = 200, body = Domain)))]
pub(crate) async fn add(
    call: ApiCall,
    vault: PathParams<String>,
    body: Body,
) -> Result<Json<Domain>, Problem> {
    let caller = call.admit(Operation::AddDomain).await?;
    let vault = vault.read()?;
    let NewDomain { host } = read::json(&call.head, body, read::BODY).await?;
    let request = admin::AddDomainRequest { vault, host, ..Default::default() };
    let response = call.services.run(&caller, request).await?;
    Ok(Json(response.domain.unwrap_or_default().into()))
}

/// Check the DNS records of a vault's domain
///
/// Checks the records now instead of at `nextCheckAt`, and schedules a certificate order if one is needed.
#[utoipa::path(post, path = "/vaults/{id}/domains/{host}/check", tag = "domains", operation_id = "checkVaultDomain",
    params(("id" = String, Path, description = "Vault ID or name."), ("host" = String, Path, description = "Host name.")),
    responses((status = 200, body = Domain)))]
pub(crate) async fn check(
    call: ApiCall,
    path: PathParams<(String, String)>,
) -> Result<Json<Domain>, Problem> {
    let caller = call.admit(Operation::CheckDomain).await?;
    let (vault, host) = path.read()?;
    let request = admin::CheckDomainRequest { vault, host, ..Default::default() };
    let response = call.services.run(&caller, request).await?;
    Ok(Json(response.domain.unwrap_or_default().into()))
}

/// Upload the certificate of a vault's domain
///
/// Replaces the automatic certificate of a verified domain. An uploaded certificate is not renewed automatically.
#[utoipa::path(put, path = "/vaults/{id}/domains/{host}/certificate", tag = "domains", operation_id = "setVaultDomainCertificate",
    params(("id" = String, Path, description = "Vault ID or name."), ("host" = String, Path, description = "Host name.")),
    request_body = NewCertificate,
    responses((status = 200, body = Domain)))]
pub(crate) async fn set_certificate(
    call: ApiCall,
    path: PathParams<(String, String)>,
    body: Body,
) -> Result<Json<Domain>, Problem> {
    let caller = call.admit(Operation::SetDomainCertificate).await?;
    let (vault, host) = path.read()?;
    let certificate: NewCertificate = read::json(&call.head, body, read::BODY).await?;
    let mut request = certificate.into_request(String::new(), host)?;
    request.vault = vault;
    let response = call.services.run(&caller, request).await?;
    Ok(Json(response.domain.unwrap_or_default().into()))
}

/// Delete the uploaded certificate of a vault's domain
///
/// Returns the domain to automatic certificates.
#[utoipa::path(delete, path = "/vaults/{id}/domains/{host}/certificate", tag = "domains", operation_id = "deleteVaultDomainCertificate",
    params(("id" = String, Path, description = "Vault ID or name."), ("host" = String, Path, description = "Host name.")),
    responses((status = 200, body = Domain)))]
pub(crate) async fn delete_certificate(
    call: ApiCall,
    path: PathParams<(String, String)>,
) -> Result<Json<Domain>, Problem> {
    let caller = call.admit(Operation::SetDomainCertificate).await?;
    let (vault, host) = path.read()?;
    let request = admin::SetDomainCertificateRequest { vault, host, ..Default::default() };
    let response = call.services.run(&caller, request).await?;
    Ok(Json(response.domain.unwrap_or_default().into()))
}

/// Remove a custom domain from a vault
///
/// Edges stop serving the vault at this host name, and the domain's certificate is deleted. URLs on this domain stop
/// working, including signed URLs.
#[utoipa::path(delete, path = "/vaults/{id}/domains/{host}", tag = "domains", operation_id = "removeVaultDomain",
    params(("id" = String, Path, description = "Vault ID or name."), ("host" = String, Path, description = "Host name.")),
    responses((status = 200, body = Removal)))]
pub(crate) async fn remove(
    call: ApiCall,
    path: PathParams<(String, String)>,
) -> Result<Json<Removal>, Problem> {
    let caller = call.admit(Operation::RemoveDomain).await?;
    let (vault, host) = path.read()?;
    let request = admin::RemoveDomainRequest { vault, host, ..Default::default() };
    let response = call.services.run(&caller, request).await?;
    Ok(Json(response.change.into()))
}
