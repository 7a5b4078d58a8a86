//! Resized images: from memory, from disk, from the image's owner in the region, or from a worker.

mod compute;
mod original;
mod peers;

use std::sync::Arc;

use super::source::{Content, ReadRequest};
use crate::{
    content::ServedFrom,
    edge::{
        context::Edge,
        error::{Code, ServeError},
        images::{jobs::JobResult, store::FileVariant, variant::Variant},
        resource::vault_file::VaultFile,
        response::CacheResult,
    },
    entry::Level,
    names::FileVersion,
    peer::images::Rejection,
};

/// Returns a variant if it is in memory. Its source need not be.
///
/// # Errors
/// If the image is known to be damaged or too large.
pub(super) fn from_memory(
    edge: &Edge,
    file: &FileVersion,
    variant: Variant,
) -> Result<Option<Content>, ServeError> {
    let store = &edge.images.store;
    if let Some(entry) = store.get(file, variant) {
        return Ok(Some(Content::hit(file.content, entry)));
    }
    let (code, cause) = match store.rejection(file, variant) {
        Some(Rejection::Damaged(cause)) => (Code::ImageDamaged, cause),
        Some(Rejection::TooLarge(cause)) => (Code::ImageTooLarge, cause),
        Some(Rejection::PassThrough(())) | None => return Ok(None),
    };
    Err(ServeError::new(code, format!("{cause}; only a URL of the original serves this file")))
}

/// Loads or computes a variant. Returns `None` if the URL must be resolved again.
pub(super) async fn open(
    read: &ReadRequest<'_>,
    resource: &VaultFile,
    variant: Variant,
) -> Result<Option<Content>, ServeError> {
    let images = &read.edge.images;
    let id = resource.file.content;
    let image = FileVariant {
        file: Arc::clone(&resource.file),
        key: resource.key.clone(),
        owner: resource.vault.owner(),
        variant,
    };
    if let Some((entry, source)) = compute::find_cached(images, &image).await {
        return Ok(Some(Content::entry(id, entry, CacheResult::Hit(Level::Full), source)));
    }
    let edge = read.edge.this.upgrade().ok_or_else(|| images.overloaded())?;
    let mut result = CacheResult::Collapsed(Level::Full);
    let job = images.regional_jobs.join(image.cache_key(), image.owner, || {
        edge.fills.charge(read.account).map_err(|error| ServeError::from(&error))?.spend();
        result = CacheResult::Miss(Level::Full);
        Ok(obtain(edge, image, resource.vault.id().to_owned()))
    })?;
    let found = compute::wait(images, job).await?;
    Ok(found.map(|(entry, source)| Content::entry(id, entry, result, source)))
}

async fn obtain(edge: Arc<Edge>, image: FileVariant, vault: String) -> JobResult {
    if let Some(entry) = Box::pin(peers::request(&edge, &image, vault)).await {
        return Ok(Some((entry, ServedFrom::Peer)));
    }
    compute::locally(&edge, &image).await
}
