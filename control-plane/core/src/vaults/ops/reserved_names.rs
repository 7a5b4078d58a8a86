//! Operator calls that list and release the former names of vaults.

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
    while let Some(rows) = page.next_batch_size() {
        let after = page.text_cursor()?;
        let query = records.store.reserved_names(&request.owner, &after, rows);
        let names = records.store.in_time(query).await?;
        page.extend(names.into_iter().map(|name| (name.name.clone().into_bytes(), name)));
    }
    let (names, next_page_token) = page.finish();
    Ok(admin::ListReservedNamesResponse { names, next_page_token })
}

pub async fn release(
    records: &Records,
    caller: &Caller,
    admin::ReleaseReservedNameRequest { name }: admin::ReleaseReservedNameRequest,
) -> Result<admin::ReleaseReservedNameResponse, Refusal> {
    let (store, by) = (&records.store, caller.author());
    // PostgreSQL rejects NUL in text.
    if name.contains('\0') || !store.in_time(store.release_name(&name, &by)).await? {
        return Err(Refusal::NameNotReserved { name: name.chars().take(100).collect() });
    }
    Ok(admin::ReleaseReservedNameResponse {})
}
