//! Computes variants on this edge. A job waits for its turn, loads the original, and then waits for a worker.

use std::sync::Arc;

use bytes::Bytes;
use tokio::{task::spawn_blocking, time::Instant};
use wcdn_resize::{Outcome, ResizeError};
use wcdn_types::Position;

use super::original::{self, Original};
use crate::{
    content::ServedFrom,
    edge::{
        context::Edge,
        error::{Code, ServeError},
        images::{Images, jobs::JobResult, store::FileVariant},
    },
    entry::{Entry, budget::Reservation, cost},
    peer::images::Rejection,
    single_flight::Flight,
};

/// Returns a variant from this edge's memory or disk.
pub(super) async fn find_cached(
    images: &Images,
    image: &FileVariant,
) -> Option<(Arc<Entry>, ServedFrom)> {
    let store = &images.store;
    match store.get(&image.file, image.variant).or_else(|| store.adopt_pending(image)) {
        Some(entry) => Some((entry, ServedFrom::Memory)),
        None => Some((Box::pin(store.load(image)).await?, ServedFrom::Disk)),
    }
}

/// Computes a variant, or joins the job that already does.
pub(super) async fn locally(edge: &Arc<Edge>, image: &FileVariant) -> JobResult {
    let images = &edge.images;
    if images.store.rejection(&image.file, image.variant).is_some() {
        return Ok(None);
    }
    let create = || Ok(run(Arc::clone(edge), image.clone()));
    let job = images.local_jobs.join(image.cache_key(), image.owner, create)?;
    wait(images, job).await
}

/// Waits for a job, which is `None` if the queue was full.
pub(super) async fn wait(images: &Images, job: Option<Flight<JobResult>>) -> JobResult {
    let job = job.ok_or_else(|| images.overloaded())?;
    job.wait().await.ok_or_else(|| images.overloaded())?
}

/// Hashes a variant on a blocking thread, and caches it in memory.
pub(super) async fn cache(
    images: &Images,
    image: &FileVariant,
    body: Bytes,
    token: Position,
    memory: Reservation,
) -> Option<Arc<Entry>> {
    let owned = image.clone();
    let entry =
        spawn_blocking(move || Arc::new(owned.new_entry(&body, token, memory))).await.ok()?;
    images.store.insert(image, &entry);
    Some(entry)
}

async fn run(edge: Arc<Edge>, image: FileVariant) -> JobResult {
    let images = &edge.images;
    // The previous job may have ended after the caller's lookup.
    if let Some(entry) = images.store.get(&image.file, image.variant) {
        return Ok(Some((entry, ServedFrom::Memory)));
    }
    let mut queue_time = images.config.queue_timeout.duration();
    let _source_slot =
        images.wait_for(images.source_slots.acquire(image.owner), &mut queue_time).await?;
    let token = edge.log.positions.known();
    // The length of other files is known only once they are open.
    let uploaded = image.file.upload().map(|upload| upload.size);
    let mut length = uploaded.filter(|size| *size <= images.config.max_source.bytes());
    let original = loop {
        let mut permit = None;
        if let Some(length) = length {
            let acquiring = images.source_memory.acquire(image.owner, length);
            permit = Some(images.wait_for(acquiring, &mut queue_time).await?);
        }
        let loaded = Box::pin(original::load(&edge, &image, permit)).await;
        match loaded.inspect_err(|_| images.count("source_failed"))? {
            Original::Loaded(original) => break original,
            Original::NeedsPermit { bytes } => length = Some(bytes),
            Original::Rejected(rejection) => return reject(images, &image, rejection, token),
            Original::NoMemory => return Err(images.overloaded()),
            Original::Gone => return Ok(None),
        }
    };
    if !original.is_supported() {
        return reject(images, &image, Rejection::PassThrough(()), token);
    }
    let worker = images.wait_for(images.worker_slots.acquire(image.owner), &mut queue_time).await?;
    let started = Instant::now();
    let outcome = Box::pin(images.pool.resize(image.variant.job(), &original.chunks)).await;
    // A worker has one thread and no I/O to wait for. Unlike a CPU time that it reports, this also covers crashes.
    worker.release_after(started.elapsed());
    drop(original);
    let rejection = match outcome {
        Ok(Outcome::Resized { bytes, .. }) => return store(&edge, &image, bytes, token).await,
        Ok(Outcome::PassThrough) => Rejection::PassThrough(()),
        Err(error @ ResizeError::Damaged(_)) => Rejection::Damaged(error.to_string()),
        Err(error @ ResizeError::TooLarge(_)) => Rejection::TooLarge(error.to_string()),
        Err(ResizeError::Deadline) => return Err(images.overloaded()),
        Err(error @ ResizeError::Unavailable(_)) => {
            images.count("unavailable");
            return Err(ServeError::new(Code::ResizeUnavailable, error.to_string()));
        }
    };
    reject(images, &image, rejection, token)
}

async fn store(edge: &Edge, image: &FileVariant, body: Bytes, token: Position) -> JobResult {
    let images = &edge.images;
    let memory = edge.cache.reserve_by_size(cost(body.len() as u64));
    let memory = memory.ok_or_else(|| images.overloaded())?;
    let entry = cache(images, image, body, token, memory).await;
    let entry = entry.ok_or_else(|| images.overloaded())?;
    images.store.save(image, &entry);
    images.count("resized");
    Ok(Some((entry, ServedFrom::Edge)))
}

/// Remembers a rejection. Each waiting request then resolves its URL again, and gets an error or the original.
fn reject(
    images: &Images,
    image: &FileVariant,
    rejection: Rejection,
    token: Position,
) -> JobResult {
    images.count(match rejection {
        Rejection::PassThrough(()) => "passed_through",
        Rejection::Damaged(_) => "damaged",
        Rejection::TooLarge(_) => "too_large",
    });
    if let Rejection::Damaged(cause) | Rejection::TooLarge(cause) = &rejection {
        tracing::info!(file = %image.file.id, cause, "cannot resize an image");
    }
    images.store.reject(image, rejection, token);
    Ok(None)
}
