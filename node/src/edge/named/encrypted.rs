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
    age::CHUNK_LEN,
    content::{Decryptor, ciphertext_len},
};
use wcdn_daemon::fair::OwnerKey;
use wcdn_types::Position;

use super::pending;
use crate::{
    cache::{
        Lookup,
        fill::error::{FillError, Tried},
    },
    content::{
        coding::COMPRESSED_LENGTHS,
        etag::etag,
        media_type::{self, MediaType},
    },
    decryption::{cache_copy, copy_key, decrypt, new_copy},
    edge::{
        context::Edge,
        error::ServeError,
        from_disk::requested_range,
        lookup,
        request::Request,
        respond::{Found, Held, payload},
        response::{About, CacheResult, Facts},
    },
    entry::{Level, cost},
    names::{DecryptionKey, FileVersion},
};

/// Maximum size of a decrypted copy. Every file that the edge can compress needs one.
const MAX_COPY_BYTES: u64 = *COMPRESSED_LENGTHS.end();

/// A copy takes at most the cache's memory divided by this.
const COPY_MEMORY_DIVISOR: u64 = 8;

/// Maximum size of a file whose response waits for all of its ciphertext to arrive.
const MAX_BUFFERED_BYTES: u64 = 1 << 20;

/// One request's access to an encrypted version. Its methods return `None` if a pending version no longer exists.
pub(super) struct EncryptedFile<'a> {
    pub(super) edge: &'a Edge,
    pub(super) request: &'a Request,
    pub(super) file: &'a FileVersion,
    pub(super) key: &'a DecryptionKey,
    pub(super) owner: OwnerKey,
}

impl EncryptedFile<'_> {
    /// Returns the size of the plain text.
    pub(super) fn size(&self) -> u64 {
        self.file.encryption.as_ref().map_or(0, |it| it.size)
    }

    /// Finds the plain text for the response.
    pub(super) async fn fetch(&self) -> Result<Option<Found>, ServeError> {
        let (size, token) = (self.size(), self.edge.log.positions.known());
        let range = match size <= CHUNK_LEN as u64 {
            true => Some(0..size),
            false if self.request.is_head => None,
            false => Some(requested_range(self.request, size, true).unwrap_or_default()),
        };
        let max_copy = MAX_COPY_BYTES.min(self.edge.cache.budget().limit() / COPY_MEMORY_DIVISOR);
        let may_copy = range == Some(0..size) && size <= max_copy;
        let (found, media) = tokio::try_join!(self.ciphertext(range), self.media())?;
        let Some(found) = found else { return Ok(None) };
        match &found.held {
            Held::Entry(entry) if may_copy => {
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

    /// Finds the ciphertext, and starts to fetch the chunks of `range`. Without a range, only checks that it exists.
    async fn ciphertext(&self, range: Option<Range<u64>>) -> Result<Option<Found>, ServeError> {
        let Self { edge, file, owner, .. } = *self;
        let mut request = self.request.for_whole_body(edge);
        request.is_head = range.is_none();
        request.byte_range =
            range.filter(|it| *it != (0..self.size())).map(|it| self.decryptor(it).needed());
        let found = match pending::find_cached(edge, &request, file, owner) {
            Some(found) => Some(found),
            None if file.pending.is_some() => {
                Box::pin(pending::fetch(edge, &request, file, owner)).await?
            }
            None => {
                let found = Box::pin(lookup::content(edge, &request, file.content)).await;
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
    fn stream(&self, ciphertext: Found, media: MediaType) -> Found {
        let Found { content, facts, held, .. } = ciphertext;
        let about = About::Arriving { etag: etag(&content), media: Some(media) };
        Found {
            content,
            facts: Facts::of_id(about, authenticated(facts.result), facts.served_from()),
            length: self.size(),
            held: Held::Encrypted(Box::new(held), Arc::clone(&self.key.payload)),
        }
    }

    /// Decrypts the whole file into the cache. Returns a stream instead if there is no memory for that.
    async fn copy(
        &self,
        ciphertext: Found,
        media: MediaType,
        token: Position,
    ) -> Result<Found, ServeError> {
        let (cache, content) = (&self.edge.cache, self.file.content);
        let (result, source) =
            (authenticated(ciphertext.facts.result), ciphertext.facts.served_from());
        let Ok(_guard) = timeout(self.edge.patience, self.key.copy_lock.lock()).await else {
            return Ok(self.stream(ciphertext, media));
        };
        if let Lookup::Hit(copy) = cache.lookup(&copy_key(&content)) {
            return Ok(Found::entry(content, copy, result, source));
        }
        let Some(memory) = cache.reserve(cost(self.size())) else {
            return Ok(self.stream(ciphertext, media));
        };
        let body = Bytes::from(self.collect(ciphertext, self.size()).await?);
        let copy = spawn_blocking(move || Arc::new(new_copy(content, &body, token, memory))).await;
        let copy = copy.map_err(|_| ServeError::from(&FillError::Abandoned))?;
        cache_copy(cache, self.key, content, Arc::clone(&copy));
        Ok(Found::entry(content, copy, result, source))
    }

    /// Decrypts the first `length` bytes.
    async fn collect(&self, ciphertext: Found, length: u64) -> Result<Vec<u8>, ServeError> {
        let (decryptor, waited) = (self.decryptor(0..length), self.edge.patience);
        let source = payload(self.edge, ciphertext.held, ciphertext.length, decryptor.needed());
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

/// Marks a result as verified. Every chunk is authenticated before it is sent, even if the blob's own check has not finished.
fn authenticated(result: CacheResult) -> CacheResult {
    match result {
        CacheResult::Hit(_) => CacheResult::Hit(Level::Full),
        CacheResult::Miss(_) => CacheResult::Miss(Level::Full),
        CacheResult::Collapsed(_) => CacheResult::Collapsed(Level::Full),
        CacheResult::Asked(_) => CacheResult::Asked(Level::Full),
    }
}
