//! Operator calls that list and release the reserved names of vaults and sites.

use wcdn_proto::pb::admin::v1 as admin;

use crate::{
    auth::Caller,
    ops::{page::PageBuilder, parse},
    records::Records,
    refusal::Refusal,
};

pub async fn list(
    records: &Records,
    _: &Caller,
    request: admin::ListReservedNamesRequest,
) -> Result<admin::ListReservedNamesResponse, Refusal> {
    let mut page = PageBuilder::new(request.page_size, &request.page_token)?;
    parse::search_terms([("owner", &request.owner)])?;
    check_kind(&request.kind)?;
    while let Some(rows) = page.next_batch_size() {
        let after = page.text_cursor()?;
        // Only the cursor of a site name has its kind.
        let after = after.split_once('\n').unwrap_or((&after, "vault"));
        let query = records.store.reserved_names(&request.owner, &request.kind, after, rows);
        let names = records.store.in_time(query).await?;
        page.extend(names.into_iter().map(|name| {
            let suffix = if name.kind == "site" { "\nsite" } else { "" };
            (format!("{}{suffix}", name.name).into_bytes(), name)
        }));
    }
    let (names, next_page_token) = page.finish();
    Ok(admin::ListReservedNamesResponse { names, next_page_token })
}

pub async fn release(
    records: &Records,
    caller: &Caller,
    admin::ReleaseReservedNameRequest { name, kind }: admin::ReleaseReservedNameRequest,
) -> Result<admin::ReleaseReservedNameResponse, Refusal> {
    let (store, by) = (&records.store, caller.author());
    check_kind(&kind)?;
    // PostgreSQL rejects NUL in text.
    let is_released = !name.contains('\0')
        && ((kind != "site" && store.in_time(store.release_name(&name, &by)).await?)
            || (kind != "vault" && store.release_site_name(&name, &by).await?));
    if !is_released {
        return Err(Refusal::NameNotReserved { name: name.chars().take(100).collect() });
    }
    Ok(admin::ReleaseReservedNameResponse {})
}

fn check_kind(kind: &str) -> Result<(), Refusal> {
    match kind {
        "" | "vault" | "site" => Ok(()),
        _ => Err(Refusal::invalid("kind", "must be vault or site")),
    }
}
