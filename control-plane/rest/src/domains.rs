//! REST handlers for the custom domains of sites.

pub(crate) mod vaults;

use axum::{Json, body::Body};
use wcdn_core::auth::Operation;
use wcdn_json::{
    Page,
    domains::{Domain, NewCertificate, NewDomain},
    sites::Removal,
};
use wcdn_proto::pb::admin::v1 as admin;

use crate::server::{error::Problem, id::PathParams, read, read::list_query, request::ApiCall};

list_query! {
    /// Query parameters for listing custom domains.
    pub(crate) struct DomainsQuery {
        /// Only return the domains of the site with this name, or of the Walrus Site with this object ID.
        #[serde(default)]
        #[param(required = false)]
        site: String,
        /// Only return the domains of the vault with this ID or name.
        #[serde(default)]
        #[param(required = false)]
        vault: String,
    }
}

/// List custom domains
///
/// Returns the domains of the sites and vaults that the API key can access, sorted by host name.
#[utoipa::path(get, path = "/domains", tag = "domains", operation_id = "listDomains", params(DomainsQuery),
    responses((status = 200, body = Page<Domain>)))]
pub(crate) async fn list(call: ApiCall) -> Result<Json<Page<Domain>>, Problem> {
    let (caller, query) = call.admit_asking::<DomainsQuery>(Operation::ListDomains).await?;
    let request = admin::ListDomainsRequest {
        site: query.site,
        vault: query.vault,
        page_size: query.limit.0,
        page_token: query.cursor,
    };
    let list = call.services.run(&caller, request).await?;
    Ok(Json(Page::new(list.domains, list.next_page_token)))
}

/// Add a custom domain
///
/// Returns the DNS records to create. The domain serves the site once its TXT record verifies ownership. WCDN then
/// orders and renews a TLS certificate by ACME. Repeating the request returns the same records.
///
/// For a Walrus Site, `site` is the object ID: `0x` followed by 64 hexadecimal digits. Its domains are available only to
/// API keys that are not restricted to owners or vaults.
#[utoipa::path(post, path = "/sites/{site}/domains", tag = "domains", operation_id = "addDomain",
    params(("site" = String, Path, description = "Site name, or object ID of a Walrus Site.")),
    request_body = NewDomain,
    responses((status = 200, body = Domain)))]
pub(crate) async fn add(
    call: ApiCall,
    site: PathParams<String>,
    body: Body,
) -> Result<Json<Domain>, Problem> {
    let caller = call.admit(Operation::AddDomain).await?;
    let site = site.read()?;
    let NewDomain { host } = read::json(&call.head, body, read::BODY).await?;
    let request = admin::AddDomainRequest { site, host, ..Default::default() };
    let response = call.services.run(&caller, request).await?;
    Ok(Json(response.domain.unwrap_or_default().into()))
}

/// Check a domain's DNS records
///
/// Checks the records now instead of at `nextCheckAt`, and schedules a certificate order if one is needed.
#[utoipa::path(post, path = "/sites/{site}/domains/{host}/check", tag = "domains", operation_id = "checkDomain",
    params(("site" = String, Path, description = "Site name, or object ID of a Walrus Site."), ("host" = String, Path, description = "Host name.")),
    responses((status = 200, body = Domain)))]
pub(crate) async fn check(
    call: ApiCall,
    path: PathParams<(String, String)>,
) -> Result<Json<Domain>, Problem> {
    let caller = call.admit(Operation::CheckDomain).await?;
    let (site, host) = path.read()?;
    let request = admin::CheckDomainRequest { site, host, ..Default::default() };
    let response = call.services.run(&caller, request).await?;
    Ok(Json(response.domain.unwrap_or_default().into()))
}

/// Upload a domain's certificate
///
/// Replaces the automatic certificate of a verified domain. An uploaded certificate is not renewed automatically.
#[utoipa::path(put, path = "/sites/{site}/domains/{host}/certificate", tag = "domains", operation_id = "setDomainCertificate",
    params(("site" = String, Path, description = "Site name, or object ID of a Walrus Site."), ("host" = String, Path, description = "Host name.")),
    request_body = NewCertificate,
    responses((status = 200, body = Domain)))]
pub(crate) async fn set_certificate(
    call: ApiCall,
    path: PathParams<(String, String)>,
    body: Body,
) -> Result<Json<Domain>, Problem> {
    let caller = call.admit(Operation::SetDomainCertificate).await?;
    let (site, host) = path.read()?;
    let params: NewCertificate = read::json(&call.head, body, read::BODY).await?;
    let response = call.services.run(&caller, params.into_request(site, host)?).await?;
    Ok(Json(response.domain.unwrap_or_default().into()))
}

/// Delete a domain's uploaded certificate
///
/// Returns the domain to automatic certificates.
#[utoipa::path(delete, path = "/sites/{site}/domains/{host}/certificate", tag = "domains", operation_id = "deleteDomainCertificate",
    params(("site" = String, Path, description = "Site name, or object ID of a Walrus Site."), ("host" = String, Path, description = "Host name.")),
    responses((status = 200, body = Domain)))]
pub(crate) async fn delete_certificate(
    call: ApiCall,
    path: PathParams<(String, String)>,
) -> Result<Json<Domain>, Problem> {
    let caller = call.admit(Operation::SetDomainCertificate).await?;
    let (site, host) = path.read()?;
    let request = admin::SetDomainCertificateRequest { site, host, ..Default::default() };
    let response = call.services.run(&caller, request).await?;
    Ok(Json(response.domain.unwrap_or_default().into()))
}

/// Remove a custom domain
///
/// Edges stop serving the site at this host name, and the domain's certificate is deleted.
#[utoipa::path(delete, path = "/sites/{site}/domains/{host}", tag = "domains", operation_id = "removeDomain",
    params(("site" = String, Path, description = "Site name, or object ID of a Walrus Site."), ("host" = String, Path, description = "Host name.")),
    responses((status = 200, body = Removal)))]
pub(crate) async fn remove(
    call: ApiCall,
    path: PathParams<(String, String)>,
) -> Result<Json<Removal>, Problem> {
    let caller = call.admit(Operation::RemoveDomain).await?;
    let (site, host) = path.read()?;
    let request = admin::RemoveDomainRequest { site, host, ..Default::default() };
    let response = call.services.run(&caller, request).await?;
    Ok(Json(response.change.into()))
}
