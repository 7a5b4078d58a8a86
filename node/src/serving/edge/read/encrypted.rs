//! Bodies of files with server-side encryption.
//!
//! The ciphertext is fetched, verified and cached like any other content. A request for all of a small or medium file
//! leaves a decrypted copy in memory. Other requests decrypt the chunks that they need as they are sent.

use std::{ops::Range, pin::pin, sync::Arc};

use bytes::Bytes;
use futures_util::TryStreamExt as _;
use tokio::{
    task::{spawn_blocking, yield_now},
    time::timeout,
};
use wcdn_crypto::{
    age::{CHUNK_LEN, PayloadKey},
    content::{Decryptor, ciphertext_len},
};
use wcdn_daemon::fair::OwnerKey;
use wcdn_types::Position;

use super::{
    pending,
    source::{ByteSource, Content, RangeReader, ReadRequest},
    split,
};
use crate::{
    cache::{
        Lookup,
        fill::error::{FillError, Tried},
        payload::PayloadSource,
    },
    content::{
        coding::COMPRESSED_LENGTHS,
        etag::etag,
        media_type::{self, MediaType},
    },
    decryption::{cache_copy, decrypt, new_copy},
    edge::{
        cache_key::content_cache_key,
        context::Edge,
        error::ServeError,
        response::{About, CacheResult, Facts},
        selection::ByteSelection,
    },
    entry::{Level, cost, item::ItemKey},
    names::{DecryptionKey, FileVersion},
};

/// Maximum size of a decrypted copy. Every file that the edge can compress needs one.
const MAX_COPY_BYTES: u64 = *COMPRESSED_LENGTHS.end();

/// A copy takes at most the cache's memory divided by this.
const COPY_MEMORY_DIVISOR: u64 = 8;

/// Maximum size of a file whose response waits for all of its ciphertext to arrive.
const MAX_BUFFERED_BYTES: u64 = 1 << 20;

/// Looks up the decrypted copy of a version in memory.
pub(super) fn lookup_copy(edge: &Edge, file: &FileVersion) -> Lookup {
    if file.split().is_some() {
        return Lookup::Miss;
    }
    let cached = match edge.cache.get_item(&ItemKey::decrypted(&file.content)) {
        Some(copy) => Lookup::Hit(copy),
        None => {
            let refusal = edge.cache.refusal_for(&content_cache_key(&file.content));
            refusal.map_or(Lookup::Miss, |refusal| Lookup::Refused(refusal.absence))
        }
    };
    pending::trusted(file, cached)
}

/// One request's access to an encrypted version. Its methods return `None` if a pending version no longer exists.
pub(super) struct EncryptedFile<'a> {
    pub(super) request: &'a ReadRequest<'a>,
    pub(super) file: &'a Arc<FileVersion>,
    pub(super) key: &'a DecryptionKey,
    pub(super) owner: OwnerKey,
}

impl EncryptedFile<'_> {
    /// Returns the size of the plain text.
    pub(super) fn size(&self) -> u64 {
        self.file.encryption.as_ref().map_or(0, |it| it.size)
    }

    /// Opens the plain text for the response.
    pub(super) async fn open(&self) -> Result<Option<Content>, ServeError> {
        let size = self.size();
        let token = self.request.edge.log.positions.known();
        let range = match size <= CHUNK_LEN as u64 {
            true => Some(0..size),
            false if self.request.bytes.is_metadata() => None,
            false => Some(self.request.bytes.span(size).unwrap_or_default()),
        };
        let max_copy =
            MAX_COPY_BYTES.min(self.request.edge.cache.budget().limit() / COPY_MEMORY_DIVISOR);
        // The purge of one part would not remove a copy of a split file.
        let may_copy = range == Some(0..size) && size <= max_copy && self.file.split().is_none();
        let (found, media) = tokio::try_join!(self.ciphertext(range), self.media())?;
        let Some(found) = found else { return Ok(None) };
        match &found.source {
            ByteSource::Memory(entry) if may_copy => {
                let token = entry.record().token;
                self.copy(found, media, token).await.map(Some)
            }
            _ if may_copy && size <= MAX_BUFFERED_BYTES => {
                self.copy(found, media, token).await.map(Some)
            }
            _ => Ok(Some(self.stream(found, media))),
        }
    }

    /// Reads the first `length` bytes of the plain text.
    pub(super) async fn read(&self, length: u64) -> Result<Option<Vec<u8>>, ServeError> {
        let Some(found) = self.ciphertext(Some(0..length)).await? else { return Ok(None) };
        self.collect(found, length).await.map(Some)
    }

    /// Returns the declared media type, or else detects it from the first chunk.
    async fn media(&self) -> Result<MediaType, ServeError> {
        if let Some(media) = &self.file.media {
            return Ok(media.clone());
        }
        let start = self.read(self.size().min(CHUNK_LEN as u64)).await?.unwrap_or_default();
        Ok(media_type::sniff(&start, None).without_charset())
    }

    fn decryptor(&self, range: Range<u64>) -> Decryptor {
        Decryptor::new(Arc::clone(&self.key.payload), self.size(), range)
    }

    /// Opens the ciphertext, and starts to fetch the chunks of `range`. Without a range, only checks that it exists.
    async fn ciphertext(&self, range: Option<Range<u64>>) -> Result<Option<Content>, ServeError> {
        let Self { file, owner, .. } = *self;
        let read = self.request.with_bytes(match range {
            None => ByteSelection::Metadata,
            Some(range) if range == (0..self.size()) => ByteSelection::All,
            Some(range) => ByteSelection::Exact(self.decryptor(range).needed()),
        });
        let found = match pending::find_cached(&read, file, owner) {
            Some(found) => Some(found),
            None if file.pending.is_some() => Box::pin(pending::open(&read, file, owner)).await?,
            None => {
                let found = Box::pin(split::open_version(&read, file)).await;
                Some(found.map_err(ServeError::without_origin_details)?)
            }
        };
        match found {
            Some(found) if found.length != ciphertext_len(self.size()) => {
                Err(ServeError::decryption_failed())
            }
            found => Ok(found),
        }
    }

    /// Returns a body that is decrypted as it is sent.
    fn stream(&self, ciphertext: Content, media: MediaType) -> Content {
        let Content { id, facts, source, .. } = ciphertext;
        let about = About::Arriving { etag: etag(&id), media: Some(media) };
        let facts = Facts::of_id(about, authenticated(facts.result), facts.served_from());
        let length = self.size();
        let reader =
            DecryptingReader { ciphertext: source, key: Arc::clone(&self.key.payload), length };
        Content { id, facts, length, source: ByteSource::stream(reader) }
    }

    /// Decrypts the whole file into the cache. Returns a stream instead if there is no memory for that.
    async fn copy(
        &self,
        ciphertext: Content,
        media: MediaType,
        token: Position,
    ) -> Result<Content, ServeError> {
        let edge = self.request.edge;
        let cache = &edge.cache;
        let content = self.file.content;
        let result = authenticated(ciphertext.facts.result);
        let source = ciphertext.facts.served_from();
        let Some(_leader) = edge.decryptions.acquire(content, edge.patience).await else {
            return Ok(self.stream(ciphertext, media));
        };
        if let Some(copy) = cache.get_item(&ItemKey::decrypted(&content)) {
            return Ok(Content::entry(content, copy, result, source));
        }
        let Some(memory) = cache.reserve_by_size(cost(self.size())) else {
            return Ok(self.stream(ciphertext, media));
        };
        let body = Bytes::from(self.collect(ciphertext, self.size()).await?);
        let copy = spawn_blocking(move || Arc::new(new_copy(content, &body, token, memory))).await;
        let copy = copy.map_err(|_| ServeError::from(&FillError::Abandoned))?;
        cache_copy(cache, self.key, content, Arc::clone(&copy));
        Ok(Content::entry(content, copy, result, source))
    }

    /// Decrypts the first `length` bytes.
    async fn collect(&self, ciphertext: Content, length: u64) -> Result<Vec<u8>, ServeError> {
        let decryptor = self.decryptor(0..length);
        let waited = self.request.edge.patience;
        let source = ciphertext.source.into_payload(decryptor.needed());
        let mut chunks = pin!(decrypt(decryptor, source));
        let mut body = Vec::with_capacity(usize::try_from(length).unwrap_or_default());
        loop {
            let next = timeout(waited, chunks.try_next()).await;
            match next.unwrap_or_else(|_| {
                Err(Arc::new(FillError::Slow { waited, tried: Tried::default() }))
            }) {
                Ok(Some(chunk)) => body.extend_from_slice(&chunk),
                Ok(None) => return Ok(body),
                Err(error) if matches!(*error, FillError::Corrupt { .. }) => {
                    return Err(ServeError::decryption_failed());
                }
                Err(error) => return Err(ServeError::from(&*error).without_origin_details()),
            }
            yield_now().await;
        }
    }
}

/// A reader that decrypts the chunks of another source.
struct DecryptingReader {
    ciphertext: ByteSource,
    key: Arc<PayloadKey>,
    /// The length of the plain text.
    length: u64,
}

impl RangeReader for DecryptingReader {
    fn read(&mut self, range: Range<u64>) -> PayloadSource {
        let decryptor = Decryptor::new(Arc::clone(&self.key), self.length, range);
        let ciphertext = self.ciphertext.read(decryptor.needed());
        PayloadSource::from_byte_stream(decrypt(decryptor, ciphertext))
    }
}

/// Marks a result as verified. Every chunk is authenticated before it is sent, even if the blob's own check has not finished.
fn authenticated(result: CacheResult) -> CacheResult {
    match result {
        CacheResult::Hit(_) => CacheResult::Hit(Level::Full),
        CacheResult::Miss(_) => CacheResult::Miss(Level::Full),
        CacheResult::Collapsed(_) => CacheResult::Collapsed(Level::Full),
        CacheResult::Asked(_) => CacheResult::Asked(Level::Full),
    }
}
