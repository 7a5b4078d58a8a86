//! The commands for reserved names of vaults and sites. `kind` is "vault" or "site".

use serde_json::json;
use wcdn_proto::pb::admin::v1::{
    ListReservedNamesRequest, ReleaseReservedNameRequest, ReserveSiteNameRequest, ReservedName,
};

use crate::{
    client::{Admin, Client},
    failure::Failure,
    outcome::CommandOutcome,
    output::Output,
    table::Table,
    text,
};

const RESERVED_NAMES_LABEL: &str = "the list of reserved names";

/// The largest page size, and a bound on the number of pages.
const PAGE_SIZE: u32 = 1_000;
const MAX_PAGES: usize = 10_000;

pub(super) async fn list(
    client: &mut Client,
    output: &Output,
    kind: &str,
    owner: String,
) -> Result<CommandOutcome, Failure> {
    let names = fetch_all(client, kind, owner).await?;
    if output.is_json() {
        let document = |it: &ReservedName| {
            let at = text::time(it.reserved_at_ms).filter(|_| it.reserved_at_ms > 0);
            json!({"name": it.name, "owner": it.owner, "vaultId": it.vault_id, "reservedAt": at})
        };
        output.document(&json!({"names": names.iter().map(document).collect::<Vec<_>>()}))?;
        return Ok(CommandOutcome::Done);
    }
    let mut table = Table::new(["NAME", "TENANT", "VAULT", "RESERVED AT"]);
    for ReservedName { name, owner, vault_id, reserved_at_ms, .. } in &names {
        let since = text::time(*reserved_at_ms).filter(|_| *reserved_at_ms > 0).unwrap_or_default();
        table.row([name.into(), owner.into(), vault_id.into(), since.into()]);
    }
    output.table(&table)?;
    if names.is_empty() {
        output.remark(&format!("no {kind} names are reserved"))?;
    }
    Ok(CommandOutcome::Done)
}

/// Reserves site names in order, and stops at the first failure.
pub(super) async fn reserve(
    client: &mut Client,
    output: &Output,
    names: Vec<String>,
    owner: String,
) -> Result<CommandOutcome, Failure> {
    for name in &names {
        let rpc = async |admin: &mut Admin, request| admin.tenants.reserve_site_name(request).await;
        let request = ReserveSiteNameRequest { name: name.clone(), owner: owner.clone() };
        client.call("the reserved name", request, rpc).await?;
        if !output.is_json() {
            output.remark(&format!("reserved {name:?}"))?;
        }
    }
    if output.is_json() {
        output.document(&json!({"reserved": names}))?;
    }
    Ok(CommandOutcome::Done)
}

/// Releases names in order, and stops at the first failure.
pub(super) async fn release(
    client: &mut Client,
    output: &Output,
    kind: &str,
    names: Vec<String>,
) -> Result<CommandOutcome, Failure> {
    for name in &names {
        let rpc =
            async |admin: &mut Admin, request| admin.vaults.release_reserved_name(request).await;
        let request = ReleaseReservedNameRequest { name: name.clone(), kind: kind.to_owned() };
        client.call("the reserved name", request, rpc).await?;
        if !output.is_json() {
            output.remark(&format!("released {name:?}; any tenant can use the name now"))?;
        }
    }
    if output.is_json() {
        output.document(&json!({"released": names}))?;
    }
    Ok(CommandOutcome::Done)
}

async fn fetch_all(
    client: &mut Client,
    kind: &str,
    owner: String,
) -> Result<Vec<ReservedName>, Failure> {
    let (mut names, mut page_token) = (Vec::new(), String::new());
    for _ in 0..MAX_PAGES {
        let request = ListReservedNamesRequest {
            page_size: PAGE_SIZE,
            page_token,
            owner: owner.clone(),
            kind: kind.to_owned(),
        };
        let rpc =
            async |admin: &mut Admin, request| admin.vaults.list_reserved_names(request).await;
        let page = client.call(RESERVED_NAMES_LABEL, request, rpc).await?;
        names.extend(page.names);
        if page.next_page_token.is_empty() {
            return Ok(names);
        }
        page_token = page.next_page_token;
    }
    client.present(RESERVED_NAMES_LABEL, None, "no last page")
}
