//! Recognizes a mistyped site name.

use tonic::Status;
use wcdn_proto::{
    Scope, Scopes,
    pb::admin::v1::{GetCallerRequest, ListSitesRequest, Site},
    typos::is_within,
};

use crate::{
    client::{Admin, Client},
    commands::sites::{PAGE_SIZE, SITE_LIST_LABEL, fetch_pages},
    failure::Failure,
};

/// Returns the most similar of the sites that the API key can see, if `name` could be a typo of it.
pub(super) async fn find_similar(
    client: &mut Client,
    name: &str,
) -> Result<Option<String>, Failure> {
    let sites: Vec<Site> = fetch_pages(client, SITE_LIST_LABEL, async |client, page_token| {
        let request = ListSitesRequest { page_size: PAGE_SIZE, page_token, ..Default::default() };
        let rpc = async |admin: &mut Admin, request| admin.sites.list_sites(request).await;
        let page = client.call(SITE_LIST_LABEL, request, rpc).await?;
        Ok((page.sites, page.next_page_token))
    })
    .await?;
    let similar =
        sites.into_iter().filter_map(|site| Some((count_typos(name, &site.name)?, site.name)));
    Ok(similar.min().map(|(_, name)| name))
}

/// Returns whether the API key may create sites, or `None` if that is unknown.
pub(super) async fn can_create(client: &mut Client) -> Option<bool> {
    let rpc = async |admin: &mut Admin, request| admin.keys.get_caller(request).await;
    let caller = client.call("the API key", GetCallerRequest {}, rpc).await.ok()?;
    let settings = caller.key?.settings?;
    let mut scopes = Scopes::NONE;
    for scope in &settings.scopes {
        scopes.add(scope).ok()?;
    }
    let is_unrestricted = settings.vaults.is_empty() && !settings.member_only();
    Some(scopes.has(Scope::FilesWrite) && (is_unrestricted || !settings.owners.is_empty()))
}

/// Rewords the error of a key that cannot create sites. Its user needs the right name, not more permissions.
pub(super) fn explain_forbidden(mut failure: Failure, name: &str) -> Failure {
    let is_deploy_key =
        failure.is_refused_for("SCOPE_MISSING") || failure.is_refused_for("KEY_LIMITED_TO_VAULTS");
    if is_deploy_key && let Failure::Refused { status, .. } = &mut failure {
        let message = format!(
            "this API key has no site named {name}, and cannot create sites; check the name with `wcdn sites list`"
        );
        **status = Status::with_details(status.code(), message, status.details().to_vec().into());
    }
    failure
}

/// Returns the number of typos between two different names: one, or two if both have at least eight characters.
fn count_typos(one: &str, other: &str) -> Option<usize> {
    let limit = if one.len().min(other.len()) < 8 { 1 } else { 2 };
    (1..=limit).find(|edits| one != other && is_within(one.as_bytes(), other.as_bytes(), *edits))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_near_names_count_as_typos() {
        for name in ["wikki", "wik", "wkii", "viki", "wi-ki"] {
            assert_eq!(count_typos(name, "wiki"), Some(1), "{name}");
        }
        for name in ["wiki", "wine", "wiki-staging", ""] {
            assert_eq!(count_typos(name, "wiki"), None, "{name}");
        }
        assert_eq!(count_typos("hnadbooks", "handbook"), Some(2));
    }
}
