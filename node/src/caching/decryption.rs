//! Decrypting streams for server-side encryption, and decrypted copies in the memory cache.

use std::{future::poll_fn, sync::Arc, time::SystemTime};

use bytes::{Buf as _, Bytes};
use futures_util::{Stream, stream};
use wcdn_crypto::{
    age::{CHUNK_LEN, TAG_LEN},
    content::Decryptor,
};
use wcdn_types::{ContentId, Position};

use crate::{
    cache::{
        Cache,
        fill::error::{FillError, Tried},
        payload::PayloadSource,
    },
    content::{etag::etag, media_type},
    entry::{Entry, Level, Record, SLICE, budget::Reservation, item::ItemKey},
    names::{DecryptedData, DecryptionKey},
    single_flight::SingleFlight,
};

/// The decrypted copies that are being built, by their ciphertext.
pub(crate) type Decryptions = SingleFlight<ContentId>;

/// Maximum number of copies that are built at the same time. Further responses are decrypted as they are sent.
pub(crate) const MAX_CONCURRENT_COPIES: usize = 4_096;

/// Builds the entry for a decrypted file. `token` is the position at which the fetch of its ciphertext began.
pub(crate) fn new_copy(
    content: ContentId,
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
    Entry::new(record, etag(&content), slices, memory).with_checked_charset().memory_only()
}

/// Caches a decrypted copy until it is evicted or purged, or its key is dropped.
pub(crate) fn cache_copy(
    cache: &Arc<Cache>,
    key: &DecryptionKey,
    content: ContentId,
    copy: Arc<Entry>,
) {
    let cache = Arc::clone(cache);
    let cache_key = ItemKey::decrypted(&content);
    cache.admit_item(cache_key, copy);
    key.on_discard(DecryptedData::Body(content), move || cache.remove_item(&cache_key));
}

/// Decrypts one chunk at a time. `ciphertext` must have the bytes in [`Decryptor::needed`].
pub(crate) fn decrypt(
    decryptor: Decryptor,
    ciphertext: PayloadSource,
) -> impl Stream<Item = Result<Bytes, Arc<FillError>>> + Send + 'static {
    stream::try_unfold((decryptor, ciphertext), |(mut decryptor, mut ciphertext)| async move {
        let chunk = next_chunk(&mut decryptor, &mut ciphertext).await;
        chunk.map(|chunk| chunk.map(|bytes| (bytes, (decryptor, ciphertext))))
    })
}

async fn next_chunk(
    decryptor: &mut Decryptor,
    ciphertext: &mut PayloadSource,
) -> Result<Option<Bytes>, Arc<FillError>> {
    let corrupt = || Arc::new(FillError::Corrupt { tried: Tried::default() });
    // Cached ciphertext is always ready, and a long file must not monopolize the thread.
    tokio::task::coop::consume_budget().await;
    // Reads end at chunk boundaries, so that the decryptor rarely has to buffer.
    let mut missing = CHUNK_LEN + TAG_LEN;
    while !decryptor.needed().is_empty() {
        let piece =
            poll_fn(|cx| ciphertext.poll_chunk(missing, cx)).await.ok_or_else(corrupt)??;
        missing -= piece.remaining();
        let plaintext = decryptor.update(piece.chunk()).map_err(|error| {
            tracing::warn!(%error, "cannot decrypt a file");
            corrupt()
        })?;
        if !plaintext.is_empty() {
            return Ok(Some(plaintext.into()));
        }
    }
    Ok(None)
}

#[cfg(test)]
mod tests {
    use futures_util::TryStreamExt as _;
    use wcdn_crypto::content::{ContentKey, Encryptor};
    use wcdn_types::BlobId;

    use super::*;
    use crate::{config, content::coding::Coding, entry::cost, event_log::Log};

    #[tokio::test]
    async fn a_range_is_decrypted_unless_its_ciphertext_is_changed_or_truncated() {
        let (key, plaintext) = (ContentKey::random(), b"0123456".repeat(40_000));
        let mut encryptor = Encryptor::new(&key);
        let file = [encryptor.update(&plaintext), encryptor.finish()].concat();
        let decryptor = || Decryptor::new(key.payload_key(), 280_000, 70_000..140_000);
        let read = |bytes: &[u8]| {
            let pieces: Vec<_> =
                bytes.chunks(50_000).map(|it| Ok(Bytes::copy_from_slice(it))).collect();
            decrypt(decryptor(), PayloadSource::from_byte_stream(stream::iter(pieces)))
                .try_collect::<Vec<_>>()
        };
        let needed = decryptor().needed();
        let [start, end] = [needed.start, needed.end].map(|it| usize::try_from(it).unwrap());
        let mut chunks = file[start..end].to_vec();
        assert_eq!(read(&chunks).await.unwrap().concat(), plaintext[70_000..140_000]);
        assert!(read(&chunks[..100_000]).await.is_err());
        chunks[100_000] ^= 1;
        assert!(read(&chunks).await.is_err());
    }

    #[tokio::test]
    async fn a_copy_has_no_patch_id_or_file_and_is_purged_with_its_blob() {
        let cache = Cache::new(&config::Cache::default(), true, Log::none());
        let (id, body) = (BlobId::from_bytes([1; 32]), Bytes::from(vec![7; 100_000]));
        let (content, memory) = (ContentId::Blob(id), || cache.reserve(cost(100_000)).unwrap());
        assert_eq!(ItemKey::decrypted(&content).stored(), None);
        let copy = new_copy(content, &body, Position::ORIGIN, memory());
        for entry in [&copy, &copy.new_variant(Coding::Gzip, &body, memory())] {
            assert!(entry.is_memory_only() && (0..8).all(|_| entry.file(&cache, 0).is_none()));
        }
        cache.admit_item(ItemKey::decrypted(&content), Arc::new(copy));
        assert_eq!((cache.remove_all_of(&id), cache.budget().used()), (1, 0));
    }
}
