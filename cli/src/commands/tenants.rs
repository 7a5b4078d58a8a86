//! `wcdn tenants`: lists, creates, shows and deletes tenants.

use serde::Serialize;
use wcdn_json::tenants::{
    TenantLimits, UsageSummary,
    directory::{Tenant, TenantDetails},
};
use wcdn_proto::pb::admin::v1::{
    self as admin, CreateTenantRequest, DeleteTenantRequest, GetTenantRequest, ListTenantsRequest,
};

use super::{
    limits::{self, Kind},
    pages::{PAGE_SIZE, fetch_pages},
    sites::print_fields,
    usage, vaults,
};
use crate::{
    args::{VaultsListArgs, tenants::TenantsCommand},
    client::{Admin, Client},
    failure::Failure,
    outcome::CommandOutcome,
    output::Output,
    table::Table,
    text,
};

const TENANT_LABEL: &str = "the tenant";
const LIST_LABEL: &str = "the list of tenants";

#[derive(Debug, Serialize)]
struct TenantListJson {
    owners: Vec<Tenant>,
    /// Null if the API key cannot read limits.
    limits: Option<Vec<TenantLimits>>,
}

#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
struct TenantJson {
    #[serde(flatten)]
    details: TenantDetails,
    vault_names: Vec<String>,
    site_names: Vec<String>,
    /// Null if the API key cannot read usage.
    usage: Option<UsageSummary>,
}

pub(super) async fn run(
    client: &mut Client,
    output: &Output,
    command: TenantsCommand,
) -> Result<CommandOutcome, Failure> {
    match command {
        TenantsCommand::List => list(client, output).await,
        TenantsCommand::Create { name, adopt } => {
            create(client, output, CreateTenantRequest { name, adopt }).await
        }
        TenantsCommand::Show { name } => show(client, output, name).await,
        TenantsCommand::Delete { name } => delete(client, output, name).await,
        TenantsCommand::Suspend { subject, args } => {
            limits::suspend(client, output, Kind::Owner, subject.name, args).await
        }
        TenantsCommand::Resume { subject, wait } => {
            limits::resume(client, output, Kind::Owner, subject.name, wait).await
        }
        TenantsCommand::Limit { subject, cap, owner } => {
            limits::limit(client, output, Kind::Owner, subject.name, cap, Some(owner)).await
        }
    }
}

async fn list(client: &mut Client, output: &Output) -> Result<CommandOutcome, Failure> {
    let tenants = fetch_pages(client, LIST_LABEL, async |client, page_token| {
        let request = ListTenantsRequest { page_size: PAGE_SIZE, page_token };
        let rpc = async |admin: &mut Admin, request| admin.tenants.list_tenants(request).await;
        let page = client.call(LIST_LABEL, request, rpc).await?;
        Ok((page.tenants, page.next_page_token))
    })
    .await?;
    let summary = if_permitted(usage::fetch(client, String::new()).await)?;
    let limits: Option<Vec<admin::Limits>> =
        summary.map(|it| it.limits.into_iter().filter(|it| it.kind == "owner").collect());
    if output.is_json() {
        let owners = tenants.into_iter().map(Tenant::from).collect();
        let limits = limits.map(|all| all.into_iter().map(TenantLimits::from).collect());
        output.document(&TenantListJson { owners, limits })?;
        return Ok(CommandOutcome::Done);
    }
    let mut table = Table::new(["NAME", "SITES", "VAULTS", "FILES", "SIZE", "NOTE"]);
    // Scripts depend on the columns.
    if output.is_quiet() {
        table.hide(&["NOTE"]);
    }
    for tenant in &tenants {
        table.row([
            (&tenant.name).into(),
            tenant.sites.to_string().into(),
            tenant.vaults.to_string().into(),
            tenant.files.to_string().into(),
            output.size(tenant.bytes).into(),
            state_note(&tenant.state).into(),
        ]);
    }
    output.table(&table)?;
    if tenants.is_empty() {
        output.remark("no tenants are visible to this API key")?;
    }
    if let Some(limits) = limits.filter(|all| !all.is_empty() && !output.is_quiet()) {
        output.line("")?;
        output.table(&usage::limits_table(&limits))?;
    }
    Ok(CommandOutcome::Done)
}

async fn create(
    client: &mut Client,
    output: &Output,
    request: CreateTenantRequest,
) -> Result<CommandOutcome, Failure> {
    let rpc = async |admin: &mut Admin, request| admin.tenants.create_tenant(request).await;
    let response = client.call(TENANT_LABEL, request, rpc).await?;
    let tenant = client.present(TENANT_LABEL, response.tenant, "no tenant")?;
    if output.is_json() {
        output.document(&Tenant::from(tenant))?;
    } else {
        output.remark(&format!("created tenant {:?}", tenant.name))?;
    }
    Ok(CommandOutcome::Done)
}

async fn show(
    client: &mut Client,
    output: &Output,
    name: String,
) -> Result<CommandOutcome, Failure> {
    let rpc = async |admin: &mut Admin, request| admin.tenants.get_tenant(request).await;
    let response =
        client.call(TENANT_LABEL, GetTenantRequest { tenant: name.clone() }, rpc).await?;
    let details = TenantDetails::from(response);
    let filter = VaultsListArgs { search: None, owner: Some(name.clone()), tag: None };
    let mut vault_names = Vec::new();
    let mut site_names = Vec::new();
    for vault in if_permitted(vaults::fetch_all(client, filter).await)?.unwrap_or_default() {
        match vault.hosted_site.is_empty() {
            true => vault_names.push(vault.name),
            false => site_names.push(vault.hosted_site),
        }
    }
    let usage = if_permitted(usage::fetch(client, name).await)?;
    if output.is_json() {
        let usage = usage.map(UsageSummary::from);
        output.document(&TenantJson { details, vault_names, site_names, usage })?;
        return Ok(CommandOutcome::Done);
    }
    let tenant = &details.tenant;
    let mut fields = vec![("tenant", tenant.name.clone())];
    let note = state_note(&tenant.state);
    fields.extend((!note.is_empty()).then(|| ("note", note.to_owned())));
    fields.extend([
        ("keys", details.keys.join(", ")),
        ("people", details.people.join(", ")),
        ("CI rules", details.trust_rules.join(", ")),
        ("vaults", vault_names.join(", ")),
        ("sites", site_names.join(", ")),
        (
            "stored",
            format!("{} in {}", output.size(tenant.bytes), text::count(tenant.files, "file")),
        ),
    ]);
    if let Some(usage) = &usage {
        let spent = text::cost(usage.cost_frost, usage.estimated_cost_frost);
        fields.push(("spent", format!("{spent} in {}", usage.month)));
        fields
            .push(("traffic", format!("{} in {}", text::bytes(usage.traffic_bytes), usage.month)));
    }
    print_fields(output, fields)?;
    if let Some(usage) = usage.filter(|usage| !usage.limits.is_empty()) {
        output.line("")?;
        output.table(&usage::limits_table(&usage.limits))?;
    }
    Ok(CommandOutcome::Done)
}

async fn delete(
    client: &mut Client,
    output: &Output,
    name: String,
) -> Result<CommandOutcome, Failure> {
    let rpc = async |admin: &mut Admin, request| admin.tenants.delete_tenant(request).await;
    client.call(TENANT_LABEL, DeleteTenantRequest { tenant: name.clone() }, rpc).await?;
    if output.is_json() {
        output.document(&serde_json::json!({"deleted": name}))?;
    } else {
        output.remark(&format!("deleted tenant {name:?}"))?;
    }
    Ok(CommandOutcome::Done)
}

/// Returns `None` if the API key lacks the scope for a request.
fn if_permitted<T>(result: Result<T, Failure>) -> Result<Option<T>, Failure> {
    match result {
        Err(failure) if failure.is_forbidden() => Ok(None),
        result => result.map(Some),
    }
}

fn state_note(state: &str) -> &'static str {
    match state {
        "api_key" => "an API key's own vaults, not a tenant",
        "ambiguous" => "also has an API key's vaults; run `wcdn doctor`",
        _ => "",
    }
}
