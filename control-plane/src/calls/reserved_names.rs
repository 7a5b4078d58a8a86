//! Operator calls that list and release the former names of vaults.

use wcdn_proto::pb::admin::v1 as admin;

use super::{page, parse};
use crate::{auth::Caller, records::Records, refusal::Refusal};

pub(crate) async fn list(
    records: &Records,
    _: &Caller,
    request: admin::ListReservedNamesRequest,
) -> Result<admin::ListReservedNamesResponse, Refusal> {
    let (after, size) = page::read(request.page_size, &request.page_token)?;
    let after = String::from_utf8(after).ok().filter(|after| !after.contains('\0'));
    let after = after.ok_or_else(|| Refusal::invalid("page_token", "is not from this list"))?;
    parse::searched([("owner", &request.owner)])?;
    let listing = records.store.reserved_names(&request.owner, &after, size + 1);
    let mut names = records.store.in_time(listing).await?;
    let has_more = names.len() > size as usize;
    names.truncate(size as usize);
    let next = names.last().filter(|_| has_more).map(|last| page::token(last.name.as_bytes()));
    Ok(admin::ListReservedNamesResponse { names, next_page_token: next.unwrap_or_default() })
}

pub(crate) async fn release(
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
