//! The notices that commands print when they make files public.

use wcdn_proto::pb::admin::v1::{Vault, VaultAccess};

use crate::{output::complain, text::quoted};

/// States who can read the files, if the vault is public.
pub(super) fn announce_vault(vault: &Vault) {
    if vault.access() != VaultAccess::Public {
        return;
    }
    let files = match vault.files {
        0 => "its files".to_owned(),
        1 => "its 1 existing file".to_owned(),
        count => format!("all {count} existing files"),
    };
    let effect = if vault.encrypted {
        format!("anyone can download the ciphertext of {files} by name")
    } else if vault.server_side_encryption {
        format!("anyone can download {files} by name, because edges decrypt the content")
    } else {
        format!(
            "anyone can download {files}, and new ones stay readable on Walrus even after you delete them"
        )
    };
    complain(&format!("vault {} is public: {effect}", quoted(&vault.name)));
}

/// States that a file has become public, if it moved into a public vault from one that is not public, or is unknown.
pub(super) fn announce_move(name: &str, from: Option<&Vault>, to: &Vault) {
    let is_public = |vault: &Vault| vault.access() == VaultAccess::Public;
    if is_public(to) && !from.is_some_and(is_public) {
        complain(&format!(
            "{} is now public: anyone can download it from vault {}",
            quoted(name),
            quoted(&to.name)
        ));
    }
}
