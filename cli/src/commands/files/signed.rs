//! The signed URL that commands offer for files in a vault that is not public.

use wcdn_proto::pb::admin::v1::{CreateLinkRequest, File, GetVaultRequest, Vault, VaultAccess};

use super::print::{path, pin_hint, preferred_url};
use crate::{
    client::{Admin, Client},
    failure::Failure,
    text,
};

pub(in crate::commands) async fn vault(client: &mut Client, vault: &str) -> Result<Vault, Failure> {
    const CALL_LABEL: &str = "the vault";
    let rpc = async |admin: &mut Admin, request| admin.vaults.get_vault(request).await;
    let response =
        client.call(CALL_LABEL, GetVaultRequest { vault: vault.to_owned() }, rpc).await?;
    client.present(CALL_LABEL, response.vault, "no vault")
}

pub(in crate::commands) fn is_needed(access: VaultAccess) -> bool {
    matches!(access, VaultAccess::Key | VaultAccess::Private)
}

/// Returns the offer for one file; `None` if its vault is public or unknown.
pub(super) async fn signed_url_hint_if_not_public(
    client: &mut Client,
    file: &File,
) -> Option<String> {
    let access = vault(client, &file.vault_id).await.ok()?.access();
    match is_needed(access) {
        true if file.trashed_at_ms > 0 => Some("none while the file is in the trash".to_owned()),
        true => Some(url_or_hint(client, std::slice::from_ref(file)).await),
        false => None,
    }
}

/// Returns a signed URL for a single file. For several files, or if the key may not sign, returns the command that creates one.
pub(in crate::commands) async fn url_or_hint(client: &mut Client, files: &[File]) -> String {
    if let Some(hint) = files.iter().find_map(pin_hint) {
        return hint;
    }
    if let [file] = files {
        let (vault, path) = (file.vault.clone(), file.name.clone());
        let request = CreateLinkRequest { vault, path, ..CreateLinkRequest::default() };
        let rpc = async |admin: &mut Admin, request| admin.links.create_link(request).await;
        if let Ok(link) = client.call("the signed URL", request, rpc).await {
            let url = preferred_url(&link.url, &link.urls).unwrap_or(&link.path);
            return match text::time(link.until_ms) {
                Some(expires_at) => format!("{url} (expires {expires_at})"),
                None => url.to_owned(),
            };
        }
    }
    let example = files.first().map(path).unwrap_or_default();
    let folder_hint = if files.len() > 1 {
        "; to sign a whole folder, end its path with / and add --folder"
    } else {
        ""
    };
    format!("run `wcdn links create {}`{folder_hint}", text::quoted(&example))
}
