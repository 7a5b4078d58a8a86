//! Name resolution for edges, and notification of edges when names change.

use std::collections::BTreeSet;

use wcdn_proto::{
    BlobId, ContentId, KeyId, Name, NameKey, QuiltPatchId,
    pb::{admin::v1 as admin, edge::v1 as edge},
};
use wcdn_store::{
    files::model::FileId,
    keys::model::Key,
    log::model::{Action, Request},
    members::model::Membership,
    now_ms,
    signed_urls::model::UrlSigningKey,
    vaults::model::{Vault, VaultScope},
};

use crate::{
    auth::{Caller, Operation},
    records::Records,
    refusal::Refusal,
    sites,
    walrus_sites::WalrusSites,
};

/// Maximum number of paths in one lookup.
const MAX_PATHS: usize = 16;

/// Maximum size of a string in a lookup, in bytes. A valid name is shorter in any Unicode normalization form.
const MAX_TEXT_BYTES: usize = 4_096;

/// The operation whose permissions define read access to files.
pub(crate) const READ_ACCESS_OPERATION: Operation = Operation::GetFile;

/// Publishes pending name changes to edges. An edge that has applied the returned change resolves the new names.
///
/// # Errors
/// Event log errors. Edges are still notified, slightly later.
pub(crate) async fn notify_edges(
    records: &Records,
    caller: &Caller,
) -> Result<admin::Change, Refusal> {
    records.log.publish_name_backlog(&records.store).await?;
    let request = Request { action: Action::MoveNames, by: caller.author(), token: None };
    Ok(records.log.append(request).await?.to_wire())
}

/// Looks up a vault and names in it for an edge.
///
/// # Errors
/// [`Refusal::Invalid`], and database errors. An unknown name is not an error; it resolves to nothing.
#[wcdn_boxed::boxed]
pub async fn lookup_names(
    records: &Records,
    walrus_sites: &WalrusSites,
    request: edge::FindNamesRequest,
) -> Result<edge::FindNamesResponse, Refusal> {
    let edge::FindNamesRequest {
        vault,
        paths,
        file,
        version,
        key_id,
        content_keys,
        former_patch,
        id,
    } = request;
    check_lookup_limits(&vault, &content_keys)?;
    check_lookup_limits(&vault, &paths)?;
    let key = match key_id.as_str() {
        "" => None,
        text => {
            let invalid =
                |_| Refusal::invalid("key_id", "is not an API key ID; expected ten characters");
            Some(text.parse::<KeyId>().map_err(invalid)?)
        }
    };
    let store = &records.store;
    // Take the position before reading the database, so that no later event is older than the response.
    let position = Some(records.log.state().read().position().into());
    if let Ok(id) = ContentId::try_from(&id[..]) {
        let ids = store.in_time(store.id_entries(&id)).await?;
        return Ok(edge::FindNamesResponse { position, ids, ..Default::default() });
    }
    if !former_patch.is_empty() {
        let current_patch = lookup_current_patch(records, &former_patch).await?;
        return Ok(edge::FindNamesResponse { position, current_patch, ..Default::default() });
    }
    if let Some(host) = vault.strip_prefix('/').filter(|host| !host.contains('\0')) {
        let found = Box::pin(sites::edges::lookup_host(store, walrus_sites, &vault, host)).await?;
        return Ok(edge::FindNamesResponse { position, ..found });
    }
    let found = match vault.contains('\0') {
        // Stored text never contains NUL.
        true => None,
        false => store.in_time(store.vault(&vault)).await?,
    };
    let Some(vault) = found else {
        return Ok(edge::FindNamesResponse { position, ..edge::FindNamesResponse::default() });
    };
    let mut names = store.in_time(store.resolve_file_paths(&vault.id, &paths)).await?;
    if !file.is_empty() {
        names.push(match file.parse::<FileId>() {
            Ok(file) => {
                store.in_time(store.resolve_file_version(&vault.id, &file, version)).await?
            }
            Err(()) => Name { key: NameKey::of_version(&file, version), leads_to: None },
        });
    }
    let reads = match key {
        Some(key) => Some(lookup_read_access(records, &key, &vault).await?),
        None => None,
    };
    let content_keys = seal_content_keys(records, &vault, &names, content_keys).await?;
    let restriction = store.in_time(store.restriction(&vault)).await?;
    let link_keys = store.in_time(store.url_signing_keys(&vault.id)).await?;
    Ok(edge::FindNamesResponse {
        position,
        vault: Some(vault_to_edge_wire(&vault, &link_keys).restricted(restriction)),
        names: names.iter().map(Name::to_wire).collect(),
        reads,
        content_keys,
        ..Default::default()
    })
}

/// Returns the patch ID that a repacked file has now, or an empty string if no file has moved from `former`.
async fn lookup_current_patch(records: &Records, former: &str) -> Result<String, Refusal> {
    let store = &records.store;
    if let Some((quilt, identifier)) = former.split_once('/') {
        let Ok(quilt) = quilt.parse::<BlobId>() else { return Ok(String::new()) };
        let Ok(identifier) = identifier.parse::<BlobId>() else { return Ok(String::new()) };
        let current = store.in_time(store.current_patch_by_identifier(&quilt, &identifier)).await?;
        return Ok(current.map(|patch| patch.to_string()).unwrap_or_default());
    }
    let Ok(former) = former.parse::<QuiltPatchId>() else { return Ok(String::new()) };
    let current = store.in_time(store.current_patches(&[former])).await?;
    Ok(current.get(&former).map(ToString::to_string).unwrap_or_default())
}

/// Returns the requested keys and those of the resolved names, except the ones that the vault no longer has.
async fn seal_content_keys(
    records: &Records,
    vault: &Vault,
    names: &[Name],
    requested: Vec<String>,
) -> Result<Vec<edge::SealedContentKey>, Refusal> {
    let mut ids: BTreeSet<String> = requested.into_iter().filter(|id| !id.contains('\0')).collect();
    ids.extend(names.iter().filter_map(Name::encryption).map(|it| it.key_id.clone()));
    let (store, mut sealed) = (&records.store, Vec::new());
    for id in ids {
        let wrapped = store.in_time(store.content_key(&vault.id, &id)).await?;
        sealed.extend(wrapped.map(|key| records.master_key.seal_for_edges(key)));
    }
    Ok(sealed)
}

fn check_lookup_limits(vault: &str, paths: &[String]) -> Result<(), Refusal> {
    if paths.len() > MAX_PATHS {
        let problem = format!("has {} entries; the maximum is {MAX_PATHS}", paths.len());
        return Err(Refusal::invalid("paths", problem));
    }
    let mut texts = paths.iter().map(String::as_str).chain([vault]);
    match texts.find(|text| text.len() > MAX_TEXT_BYTES) {
        Some(text) => {
            let problem =
                format!("has a value of {} bytes; the maximum is {MAX_TEXT_BYTES}", text.len());
            Err(Refusal::invalid("paths", problem))
        }
        None => Ok(()),
    }
}

/// Converts a vault to the form that edges use.
pub(crate) fn vault_to_edge_wire(vault: &Vault, link_keys: &[UrlSigningKey]) -> edge::NamedVault {
    let link_key =
        |key: &UrlSigningKey| edge::LinkKey { number: key.number, until_ms: key.until_ms };
    vault.settings.to_edge(vault.id.to_string(), link_keys.iter().map(link_key).collect())
}

/// Looks up whether an API key may read a vault.
async fn lookup_read_access(
    records: &Records,
    key: &KeyId,
    vault: &Vault,
) -> Result<edge::KeyReads, Refusal> {
    let store = &records.store;
    let Some(key) = store.in_time(store.key(key.as_str())).await? else {
        return Ok(edge::KeyReads::default());
    };
    let memberships = store.in_time(store.list_memberships(&key.id)).await?;
    Ok(may_read(&key, vault, &memberships, now_ms()))
}

/// Decides whether a key may read a vault, from its settings and memberships.
fn may_read(key: &Key, vault: &Vault, memberships: &[Membership], now_ms: u64) -> edge::KeyReads {
    let grants_read = |membership: &&Membership| {
        membership.vault == vault.id && membership.role >= READ_ACCESS_OPERATION.role()
    };
    let until_ms = memberships.iter().find(grants_read).map(|membership| membership.until_ms);
    key_to_edge_wire(key, now_ms).read_access(vault.id.as_str(), &vault.settings.owner, until_ms)
}

/// Converts a key's read permissions to the form that edges use.
pub(crate) fn key_to_edge_wire(key: &Key, now_ms: u64) -> edge::ReplicatedKey {
    let settings = &key.settings;
    let reads_files = key.revoked_at_ms == 0
        && (settings.expires_at_ms == 0 || settings.expires_at_ms > now_ms)
        && READ_ACCESS_OPERATION.admits(settings.scopes)
        // The client address is unknown here.
        && settings.admits(None);
    let wire = edge::ReplicatedKey {
        id: key.id.to_string(),
        reads_files,
        until_ms: settings.expires_at_ms,
        ..Default::default()
    };
    match VaultScope::from_key_settings(settings) {
        VaultScope::All => edge::ReplicatedKey { all_vaults: true, ..wire },
        VaultScope::Only { owners, vaults } => {
            let vaults = vaults.iter().map(ToString::to_string).collect();
            edge::ReplicatedKey { owners, vaults, ..wire }
        }
    }
}

#[cfg(test)]
mod tests {
    use wcdn_proto::{Scope, Scopes};
    use wcdn_store::{
        keys::model::Settings,
        members::model::Role,
        vaults::model::{VaultId, VaultSettings},
    };

    use super::*;

    const NOW: u64 = 1_000;

    fn vault() -> Vault {
        Vault {
            id: VaultId::new(1),
            name: "photos".to_owned(),
            settings: VaultSettings { owner: "ann".to_owned(), ..VaultSettings::default() },
            created_at_ms: 1,
            created_by: "ann".to_owned(),
            revision: 1,
            files: 0,
            bytes: 0,
        }
    }

    fn key(settings: Settings) -> Key {
        Key {
            id: "0123456789".parse().unwrap(),
            name: "web".to_owned(),
            settings,
            holder: Default::default(),
            created_at_ms: 1,
            created_by: "ann".to_owned(),
            rotated_at_ms: 0,
            rotate_at_ms: 0,
            previous_until_ms: 0,
            revoked_at_ms: 0,
            used_at_ms: 0,
            used_from: String::new(),
            uploaded_bytes: 0,
            revision: 1,
        }
    }

    #[test]
    fn read_access_follows_the_keys_scopes_vaults_and_expiry() {
        let vault = vault();
        let all = Settings::unrestricted;
        let read = |settings| {
            let told = may_read(&key(settings), &vault, &[], NOW);
            told.reads.then_some(told.until_ms)
        };
        assert_eq!(read(all()), Some(0));
        assert_eq!(read(Settings { owners: vec!["ann".to_owned()], ..all() }), Some(0));
        assert_eq!(read(Settings { owners: vec!["ben".to_owned()], ..all() }), None);
        assert_eq!(read(Settings { vaults: vec![vault.id.to_string()], ..all() }), Some(0));
        assert_eq!(read(Settings { member_only: true, ..all() }), None);
        assert_eq!(read(Settings { expires_at_ms: NOW + 1, ..all() }), Some(NOW + 1));
        assert_eq!(read(Settings { expires_at_ms: NOW, ..all() }), None);
        let upload: Scopes = [Scope::FilesUpload].into_iter().collect();
        assert_eq!(read(Settings { scopes: upload, ..all() }), None);
        let networks = vec!["10.0.0.0/8".parse().unwrap()];
        assert_eq!(read(Settings { networks, ..all() }), None, "who knows from where");
        let revoked = Key { revoked_at_ms: 1, ..key(all()) };
        assert!(!may_read(&revoked, &vault, &[], NOW).reads);
    }

    #[test]
    fn member_read_access_expires_with_the_membership_or_the_key() {
        let (vault, other) = (vault(), VaultId::new(2));
        let read = |of: &VaultId, until_ms, expires_at_ms| {
            let (vault_id, recipient) = (of.clone(), String::new());
            let shared = Membership { vault: vault_id, role: Role::Viewer, until_ms, recipient };
            let bound = Settings { member_only: true, expires_at_ms, ..Settings::unrestricted() };
            let told = may_read(&key(bound), &vault, &[shared], NOW);
            told.reads.then_some(told.until_ms)
        };
        assert_eq!(read(&vault.id, 0, 0), Some(0));
        assert_eq!(read(&vault.id, 5_000, 0), Some(5_000));
        assert_eq!(read(&vault.id, 5_000, 2_000), Some(2_000));
        assert_eq!(read(&other, 0, 0), None);
    }

    #[test]
    fn lookup_limits_the_number_and_length_of_paths() {
        let paths = |count, length| vec!["x".repeat(length); count];
        assert!(check_lookup_limits("photos", &paths(MAX_PATHS, MAX_TEXT_BYTES)).is_ok());
        assert!(check_lookup_limits("photos", &paths(MAX_PATHS + 1, 1)).is_err());
        assert!(check_lookup_limits("photos", &paths(1, MAX_TEXT_BYTES + 1)).is_err());
        assert!(check_lookup_limits(&"x".repeat(MAX_TEXT_BYTES + 1), &[]).is_err());
    }
}
