//! Variants in memory and on disk, and the files that are known to have none.
//!
//! Everything is stored under the source's blob ID, so a purge of the source removes it.

use std::{
    sync::Arc,
    time::{Duration, SystemTime},
};

use bytes::Bytes;
use tokio::time::Instant;
use wcdn_daemon::fair::OwnerKey;
use wcdn_types::{ContentId, Position};

use super::variant::Variant;
use crate::{
    cache::{Cache, disk::Object},
    content::media_type,
    entry::{
        Entry, Level, Record, SLICE,
        budget::Reservation,
        item::{ImageSource, ItemKey, VariantNumber},
    },
    names::{DecryptedData, DecryptionKey, FileVersion},
    peer::images::Rejection,
    s3fifo::S3Fifo,
};

const MAX_REJECTIONS: u64 = 16_384;

/// Lifetime of a rejection. One for exceeding the CPU time can depend on the host's load.
const REJECTION_TTL: Duration = Duration::from_secs(3_600);

/// The variant number of a rejection that applies to all variants of a file.
const ALL_VARIANTS: VariantNumber = VariantNumber::unframed(u8::MAX);

/// A variant, and everything that is needed to read its source.
#[derive(Debug, Clone)]
pub(in crate::edge) struct FileVariant {
    pub(in crate::edge) file: Arc<FileVersion>,
    pub(in crate::edge) key: Option<Arc<DecryptionKey>>,
    pub(in crate::edge) owner: OwnerKey,
    pub(in crate::edge) variant: Variant,
}

/// The cached results of resizing.
#[derive(Debug)]
pub(in crate::edge) struct VariantStore {
    cache: Arc<Cache>,
    rejections: S3Fifo<ItemKey, Arc<CachedRejection>>,
}

#[derive(Debug)]
struct CachedRejection {
    rejection: Rejection,
    token: Position,
    expires: Instant,
}

impl FileVariant {
    pub(in crate::edge) fn cache_key(&self) -> ItemKey {
        cache_key(&self.file, self.variant.number())
    }

    /// Builds the entry. `token` is the log position before the source was read.
    pub(in crate::edge) fn new_entry(
        &self,
        body: &Bytes,
        token: Position,
        memory: Reservation,
    ) -> Entry {
        let length = body.len() as u64;
        let record = Record {
            length,
            total: length,
            media: media_type::sniff(body, None),
            level: Level::Full,
            digest: blake3::hash(body),
            token,
            inserted: SystemTime::now(),
        };
        let slices = body.chunks(SLICE).map(|slice| body.slice_ref(slice)).collect();
        let entry = Entry::new(record, self.variant.etag(self.file.etag()), slices, memory);
        if self.disk_object().is_some() { entry } else { entry.memory_only() }
    }

    /// Returns `None` if the variant must stay in memory.
    fn disk_object(&self) -> Option<Object> {
        let may_store = source_kind(&self.file) == ImageSource::Stored;
        Object::resized(&self.file.content, self.variant.number()).filter(|_| may_store)
    }
}

impl VariantStore {
    pub(super) fn new(cache: Arc<Cache>) -> Self {
        Self { cache, rejections: S3Fifo::new(|_| 1) }
    }

    /// Returns a variant from memory.
    pub(in crate::edge) fn get(&self, file: &FileVersion, variant: Variant) -> Option<Arc<Entry>> {
        let entry = self.cache.get_item(&cache_key(file, variant.number()))?;
        // The cache has checked the file's own ID, but not those of its parts.
        (file.split().is_none() || !self.is_purged(file, entry.record().token)).then_some(entry)
    }

    /// Moves a variant that was computed while its file was pending to the file's ID on Walrus.
    pub(in crate::edge) fn adopt_pending(&self, image: &FileVariant) -> Option<Arc<Entry>> {
        let file = &image.file;
        let upload = ContentId::Blob(file.upload()?.id);
        let kind =
            if file.encryption.is_some() { ImageSource::Decrypted } else { ImageSource::Upload };
        let key = ItemKey::resized(&upload, image.variant.number(), kind);
        let entry = self.cache.get_item(&key)?;
        if self.is_purged(file, entry.record().token) {
            self.cache.remove_item(&key);
            return None;
        }
        // Inserting first leaves no moment at which a concurrent request would compute the variant again.
        self.insert(image, &entry);
        if key != image.cache_key() {
            self.cache.remove_item(&key);
        }
        self.save(image, &entry);
        Some(entry)
    }

    /// Loads a variant from disk into memory.
    pub(in crate::edge) async fn load(&self, image: &FileVariant) -> Option<Arc<Entry>> {
        let disk = self.cache.disk()?;
        let object = image.disk_object().filter(|object| disk.contains_any(*object))?;
        let entry = disk.load(object, None, |bytes| self.cache.reserve_by_size(bytes)).await?;
        // The configured widths or the pipeline's version may have changed since the write.
        if *entry.etag() != image.variant.etag(image.file.etag()) {
            disk.discard(object);
            return None;
        }
        let entry = Arc::new(entry);
        self.insert(image, &entry);
        Some(entry)
    }

    /// Caches a variant in memory until it is evicted or purged, or its file's key is dropped.
    pub(in crate::edge) fn insert(&self, image: &FileVariant, entry: &Arc<Entry>) {
        let item = image.cache_key();
        self.cache.admit_item(item, Arc::clone(entry));
        if let Some(key) = &image.key {
            let cache = Arc::clone(&self.cache);
            let data = DecryptedData::Resized(image.file.content, image.variant.number().into());
            key.on_discard(data, move || cache.remove_item(&item));
        }
    }

    /// Queues a variant for the disk, unless it must stay in memory.
    pub(in crate::edge) fn save(&self, image: &FileVariant, entry: &Arc<Entry>) {
        if let Some((disk, object)) = self.cache.disk().zip(image.disk_object()) {
            disk.store(object, 0, entry);
        }
    }

    /// Remembers why a variant cannot be computed.
    pub(in crate::edge) fn reject(
        &self,
        image: &FileVariant,
        rejection: Rejection,
        token: Position,
    ) {
        let key = match rejection {
            // A smaller variant may stay within the limits.
            Rejection::TooLarge(_) => image.cache_key(),
            Rejection::PassThrough(()) | Rejection::Damaged(_) => {
                cache_key(&image.file, ALL_VARIANTS)
            }
        };
        let expires = Instant::now() + REJECTION_TTL;
        // Trimming first cannot evict the new rejection, which the request is about to look up.
        self.rejections.trim(MAX_REJECTIONS);
        self.rejections.insert(key, Arc::new(CachedRejection { rejection, token, expires }));
    }

    pub(in crate::edge) fn rejection(
        &self,
        file: &FileVersion,
        variant: Variant,
    ) -> Option<Rejection> {
        self.find_rejection(file, ALL_VARIANTS)
            .or_else(|| self.find_rejection(file, variant.number()))
    }

    /// Returns whether the file is known to be served unchanged.
    pub(in crate::edge) fn passes_through(&self, file: &FileVersion) -> bool {
        matches!(self.find_rejection(file, ALL_VARIANTS), Some(Rejection::PassThrough(())))
    }

    /// Returns whether the file was purged after the position `token`.
    pub(in crate::edge) fn is_purged(&self, file: &FileVersion, token: Position) -> bool {
        file.is_purged_since(self.cache.log(), token)
    }

    fn find_rejection(&self, file: &FileVersion, number: VariantNumber) -> Option<Rejection> {
        let cached = self.rejections.get(&cache_key(file, number))?;
        let is_valid = Instant::now() < cached.expires && !self.is_purged(file, cached.token);
        is_valid.then(|| cached.rejection.clone())
    }
}

fn cache_key(file: &FileVersion, number: VariantNumber) -> ItemKey {
    ItemKey::resized(&file.content, number, source_kind(file))
}

fn source_kind(file: &FileVersion) -> ImageSource {
    if file.encryption.is_some() {
        ImageSource::Decrypted
    } else if file.pending.is_some() || file.split().is_some() {
        ImageSource::Upload
    } else {
        ImageSource::Stored
    }
}
