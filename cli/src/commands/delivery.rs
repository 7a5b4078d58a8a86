//! Image resizing, hotlink protection and hidden versions in `wcdn vaults` and `wcdn sites`.

use wcdn_proto::pb::admin::v1::{GetVaultRequest, Referrers, UpdateVaultRequest, Vault};

use crate::{
    args::delivery::DeliveryArgs,
    client::{Admin, Client},
    failure::Failure,
    output::Output,
    text,
};

const LABEL: &str = "the vault";

/// Applies the flags to a site's vault.
pub(super) async fn update_site(
    client: &mut Client,
    vault: String,
    args: &DeliveryArgs,
) -> Result<(), Failure> {
    let request = UpdateVaultRequest {
        vault,
        resize_images: args.resize_images,
        strict_images: args.strict_images,
        allowed_referrers: args.referrers().map(|hosts| Referrers { hosts }),
        ..UpdateVaultRequest::default()
    };
    let rpc = async |admin: &mut Admin, request| admin.vaults.update_vault(request).await;
    let response = client.call(LABEL, request, rpc).await?;
    let vault = client.present(LABEL, response.vault, "no vault")?;
    confirm_applied(client, &vault, args, None)
}

/// Fails if an older control plane has ignored a setting.
pub(super) fn confirm_applied(
    client: &Client,
    vault: &Vault,
    args: &DeliveryArgs,
    hide_old_versions: Option<bool>,
) -> Result<(), Failure> {
    let lists_referrers = args.referrers().is_some_and(|hosts| !hosts.is_empty());
    let is_ignored = (lists_referrers && vault.allowed_referrers.is_empty())
        || (args.resize_images == Some(true) && !vault.resize_images)
        || (args.strict_images == Some(true) && !vault.strict_images)
        || (hide_old_versions == Some(true) && !vault.hide_old_versions);
    let problem = "a vault without the requested setting, which needs a newer control plane";
    client.present(LABEL, (!is_ignored).then_some(()), problem)
}

/// Prints the settings that are on for a site, if the API key can read its vault.
pub(super) async fn print_for_site(
    client: &mut Client,
    output: &Output,
    vault: String,
) -> Result<(), Failure> {
    if output.is_quiet() {
        return Ok(());
    }
    let rpc = async |admin: &mut Admin, request| admin.vaults.get_vault(request).await;
    let response = client.call(LABEL, GetVaultRequest { vault }, rpc).await;
    let vault = response.ok().and_then(|response| response.vault).unwrap_or_default();
    match (vault.resize_images, vault.strict_images) {
        (true, true) => output.line("resizing   yes")?,
        (true, false) => output.line("resizing   yes, or the original if that fails")?,
        (false, _) => {}
    }
    if !vault.allowed_referrers.is_empty() {
        output.line(&text::plain(&format!("referrers  {}", vault.allowed_referrers.join(", "))))?;
    }
    Ok(())
}
