//! The Read stage: returns byte ranges of an authorized resource.
//!
//! Every source implements [`source::RangeReader`], and so do the wrappers that decrypt or narrow another source. [`open`] chooses
//! among them. Redis, peers and aggregators are tiers of a cache fill, in [`crate::cache::fill`].

mod blob;
mod disk;
mod encrypted;
mod image;
pub(super) mod ipfs;
mod ipfs_range;
mod pending;
mod quilt_file;
mod read_ahead;
pub(super) mod replicas;
pub(super) mod rule_file;
mod site_file;
mod slices;
pub(super) mod source;
mod split;
mod upload_reader;
mod walrus;

use std::sync::Arc;

use wcdn_daemon::fair::OwnerKey;

use self::{
    encrypted::EncryptedFile,
    source::{Content, ReadRequest},
};
use super::{
    authorize::Authorized,
    cache_key::content_cache_key,
    error::ServeError,
    resource::{Resource, ResourceKind, vault_file::VaultFile},
};
use crate::{
    cache::{Lookup, fill::error::FillError},
    names::{DecryptionKey, FileVersion},
};

/// Returns the content if the selected bytes are in memory. Does no I/O.
///
/// # Errors
/// If the negative cache has the content.
pub(super) fn from_memory(
    read: &ReadRequest<'_>,
    resource: &Authorized<Resource>,
) -> Result<Option<Content>, ServeError> {
    let edge = read.edge;
    let id = resource.identity.content;
    let lookup = || edge.cache.lookup(&content_cache_key(&id));
    let cached = match &resource.kind {
        ResourceKind::Plain | ResourceKind::SuiObject(_) | ResourceKind::Repacked(_) => lookup(),
        ResourceKind::Vault(VaultFile { file, image: Some(options), .. }) => {
            return image::from_memory(edge, file, options.variant);
        }
        ResourceKind::Vault(file) if file.key.is_some() => encrypted::lookup_copy(edge, &file.file),
        // A request for the file's ID as a blob would leave a 404 in the negative cache.
        ResourceKind::Vault(VaultFile { file, vault, .. }) if file.split().is_some() => {
            return Ok(pending::find_cached(read, file, vault.owner()));
        }
        ResourceKind::Vault(VaultFile { file, vault, .. }) => {
            match pending::trusted(file, lookup()) {
                Lookup::Miss => return Ok(pending::find_cached(read, file, vault.owner())),
                cached => cached,
            }
        }
        ResourceKind::WalrusSite(site) => match lookup() {
            Lookup::Hit(entry) => return site_file::from_entry(&site.file, entry),
            cached => cached,
        },
        ResourceKind::Ipfs(file) => ipfs::lookup(edge, file),
    };
    match cached {
        Lookup::Hit(entry) => Ok(Some(Content::hit(id, entry))),
        Lookup::Refused(reason) => Err(reason.into()),
        Lookup::Miss => Ok(None),
    }
}

/// Opens a resource from the best source, and waits for the first selected bytes.
///
/// Returns `None` if it is a pending version that no longer exists, or an image that turns out to have no variants.
pub(super) async fn open(
    read: &ReadRequest<'_>,
    resource: &Authorized<Resource>,
) -> Result<Option<Content>, ServeError> {
    let opened = open_source(read, resource).await.map_err(|error| resource.redact(error))?;
    let Some(content) = opened else { return Ok(None) };
    // A source's own timeout must expire first, so that it becomes the response's status.
    let max_wait = read.edge.patience.saturating_mul(2);
    content.with_first_bytes(&read.bytes, max_wait).await.map(Some).map_err(|error| {
        match (&resource.kind, &*error) {
            (ResourceKind::Vault(VaultFile { key: Some(_), .. }), FillError::Corrupt { .. }) => {
                ServeError::decryption_failed()
            }
            _ => resource.redact(error.into()),
        }
    })
}

/// Opens the plain text of a version, wherever it is stored.
async fn open_vault_file(
    read: &ReadRequest<'_>,
    file: &Arc<FileVersion>,
    key: Option<&DecryptionKey>,
    owner: OwnerKey,
) -> Result<Option<Content>, ServeError> {
    match key {
        Some(key) => {
            let encrypted = EncryptedFile { request: read, file, key, owner };
            Box::pin(encrypted.open()).await
        }
        None if file.pending.is_some() => Box::pin(pending::open(read, file, owner)).await,
        None => split::open_version(read, file).await.map(Some),
    }
}

async fn open_source(
    read: &ReadRequest<'_>,
    resource: &Resource,
) -> Result<Option<Content>, ServeError> {
    match &resource.kind {
        ResourceKind::Vault(resolved) => match resolved.image {
            Some(options) => Box::pin(image::open(read, resolved, options.variant)).await,
            None => {
                let VaultFile { file, key, vault, .. } = resolved;
                open_vault_file(read, file, key.as_deref(), vault.owner()).await
            }
        },
        ResourceKind::WalrusSite(file) => Box::pin(site_file::open(read, file)).await.map(Some),
        ResourceKind::Ipfs(file) => Box::pin(ipfs::open(read, file)).await.map(Some),
        ResourceKind::Plain | ResourceKind::SuiObject(_) | ResourceKind::Repacked(_) => {
            walrus::open(read, resource.identity.content).await.map(Some)
        }
    }
}
