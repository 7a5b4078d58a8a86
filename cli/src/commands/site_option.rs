//! `--site` as an alternative to `--vault`.

use wcdn_proto::pb::admin::v1::GetSiteRequest;

use crate::{
    client::{Admin, Client},
    failure::Failure,
};

const LABEL: &str = "the site";

/// Returns the ID of the site's vault, if a site was given. The vault's name does not always follow from the site's.
pub(super) async fn vault_of(
    client: &mut Client,
    site: Option<String>,
) -> Result<Option<String>, Failure> {
    let Some(site) = site else { return Ok(None) };
    let rpc = async |admin: &mut Admin, request| admin.sites.get_site(request).await;
    let response = client.call(LABEL, GetSiteRequest { site }, rpc).await?;
    Ok(Some(client.present(LABEL, response.site, "no site")?.vault_id))
}
