//! The blobs of the stand-in, and what the chain says of them.

mod lifetimes;
pub(super) mod objects;

use std::{
    collections::HashMap,
    io,
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};

use bytes::Bytes;
use parking_lot::RwLock;
use tokio::{
    fs,
    sync::{Mutex, OnceCell},
    task::spawn_blocking,
    time::Instant,
};
use wcdn_walrus::{BlobId, BlobTooLarge, Encoding, ObjectId, SliverHashes, symbols::Symbols};

pub(super) use self::lifetimes::Term;
use self::{lifetimes::Lifetimes, objects::BlobObjects};
use super::chain::{Chain, blob_object::BlobObject};

/// Blobs by id, in memory and, if there is a folder, in files named by their ids.
///
/// An expired blob is hidden at once. Its memory and its file are freed at the next start.
#[derive(Debug)]
pub(super) struct Store {
    encoding: Encoding,
    dir: Option<PathBuf>,
    visible_after: Duration,
    blobs: RwLock<HashMap<BlobId, Arc<Blob>>>,
    pub(super) lifetimes: Lifetimes,
    pub(super) objects: BlobObjects,
    symbols: Mutex<Option<(BlobId, Arc<Symbols>)>>,
}

#[derive(Debug)]
struct Blob {
    bytes: Bytes,
    stored_at: Instant,
    /// When aggregators see it.
    visible_at: Instant,
    /// Computed when the blob is stored, or else when somebody first asks.
    metadata: OnceCell<Bytes>,
}

/// A blob that is to be stored.
#[derive(Debug)]
pub(super) struct Encoded {
    pub(super) id: BlobId,
    pub(super) bytes: Bytes,
    metadata: Option<Bytes>,
}

impl Encoded {
    /// Creates a blob whose ID is already known. Its metadata is computed on first use.
    pub(super) fn with_known_id(id: BlobId, bytes: Bytes) -> Self {
        Self { id, bytes, metadata: None }
    }
}

/// Blobs from this size on may be read by rows, and storage nodes are to have them at hand.
const READ_BY_ROWS: usize = 16 << 20;

/// Why something was not stored.
#[derive(Debug, thiserror::Error)]
pub(super) enum KeepError {
    #[error(transparent)]
    TooLarge(#[from] BlobTooLarge),
    #[error("cannot write the blob")]
    Disk(#[from] io::Error),
}

impl Store {
    pub(super) async fn open(
        encoding: Encoding,
        chain: Arc<Chain>,
        dir: Option<PathBuf>,
        visible_after: Duration,
    ) -> io::Result<Self> {
        let objects = BlobObjects::new(Arc::clone(&chain));
        let lifetimes = Lifetimes::new(chain, dir.clone());
        let mut blobs = HashMap::new();
        if let Some(dir) = &dir {
            fs::create_dir_all(dir).await?;
            let mut files = fs::read_dir(dir).await?;
            while let Some(file) = files.next_entry().await? {
                let name = file.file_name();
                // What a write left half done has another name.
                if let Some(id) = name.to_str().and_then(|name| name.parse().ok()) {
                    lifetimes.load(id)?;
                    if lifetimes.get(&id).end_epoch().is_none() {
                        fs::remove_file(file.path()).await?;
                        lifetimes.remove(&id);
                        continue;
                    }
                    if let Some(object) = lifetimes.get(&id).object {
                        objects.put(object);
                    }
                    let bytes = fs::read(file.path()).await?.into();
                    let (visible_at, metadata) = (Instant::now(), OnceCell::new());
                    blobs.insert(
                        id,
                        Arc::new(Blob { bytes, stored_at: visible_at, visible_at, metadata }),
                    );
                }
            }
        }
        Ok(Self {
            encoding,
            dir,
            visible_after,
            blobs: RwLock::new(blobs),
            lifetimes,
            objects,
            symbols: Mutex::default(),
        })
    }

    /// All symbols of a blob. Those of the last one are kept, and take half as much as the blob.
    pub(super) async fn symbols(&self, id: &BlobId, blob: &Bytes) -> Option<Arc<Symbols>> {
        let mut kept = self.symbols.lock().await;
        if let Some((known, symbols)) = &*kept
            && known == id
        {
            return Some(Arc::clone(symbols));
        }
        // Room for the next.
        *kept = None;
        let (encoding, blob) = (self.encoding, [blob.clone()]);
        let compute = move || Symbols::new(encoding, &blob);
        let symbols = Arc::new(spawn_blocking(compute).await.ok()?.ok()?);
        *kept = Some((*id, Arc::clone(&symbols)));
        Some(symbols)
    }

    pub(super) fn encoding(&self) -> Encoding {
        self.encoding
    }

    /// A blob that aggregators see.
    pub(super) fn get(&self, id: &BlobId) -> Option<Bytes> {
        let blob = self.blob(id).filter(|blob| blob.visible_at <= Instant::now())?;
        Some(blob.bytes.clone())
    }

    /// A blob as storage nodes have it: from the moment it is stored.
    pub(super) fn registered(&self, id: &BlobId) -> Option<Bytes> {
        Some(self.blob(id)?.bytes.clone())
    }

    /// Returns when a blob was first stored.
    pub(super) fn stored_at(&self, id: &BlobId) -> Option<Instant> {
        Some(self.blob(id)?.stored_at)
    }

    /// The hashes of a blob, as storage nodes send them.
    pub(super) async fn metadata(&self, id: &BlobId) -> Result<Option<Bytes>, KeepError> {
        let Some(blob) = self.blob(id) else { return Ok(None) };
        let compute = async || Ok::<_, KeepError>(hashed(self.encoding, &blob.bytes).await?.1);
        Ok(Some(blob.metadata.get_or_try_init(compute).await?.clone()))
    }

    /// Computes the metadata of every blob that lacks it, one at a time.
    pub(super) async fn precompute_metadata(&self) {
        let ids: Vec<BlobId> = self.blobs.read().keys().copied().collect();
        for id in ids {
            // The storage node route repeats a failed computation, and logs the error.
            let _failed = self.metadata(&id).await.is_err();
        }
    }

    /// Computes the symbols of a blob that is large enough to be read by rows.
    pub(super) async fn precompute_symbols(&self, id: &BlobId, bytes: &Bytes) {
        if bytes.len() >= READ_BY_ROWS {
            self.symbols(id, bytes).await;
        }
    }

    /// Returns a blob that has not expired.
    fn blob(&self, id: &BlobId) -> Option<Arc<Blob>> {
        self.lifetimes.get(id).end_epoch()?;
        self.blobs.read().get(id).cloned()
    }

    /// Deletes a blob, unless it is permanent.
    pub(super) fn delete(&self, id: &BlobId) {
        if self.lifetimes.get(id).permanent_until.is_some() {
            return;
        }
        self.blobs.write().remove(id);
        self.lifetimes.remove(id);
        if let Some(dir) = &self.dir {
            // A file that remains only brings the blob back after a restart.
            std::fs::remove_file(dir.join(id.to_string())).ok();
        }
    }

    /// Returns the blob of an object. Every blob also resolves under the ID that [`Self::put`] returns.
    pub(super) fn of_object(&self, object: &ObjectId) -> Option<BlobId> {
        let derived = BlobId::from_bytes(flipped(object.as_bytes()));
        let id = self.objects.get(object).map_or(derived, |object| object.blob);
        self.blobs.read().contains_key(&id).then_some(id)
    }

    /// Writes the next version of an object in a transaction of `sender`, and saves it with its blob.
    pub(super) fn write_object(&self, sender: ObjectId, object: BlobObject) {
        let version = self.objects.get(&object.id).map_or(1, |old| old.version + 1);
        let object = BlobObject { sender, version, ..object };
        self.objects.put(object);
        self.lifetimes.set_object(object.blob, Some(object));
    }

    /// A blob with the id that follows from its bytes.
    pub(super) async fn encode(&self, bytes: Bytes) -> Result<Encoded, KeepError> {
        let (id, metadata) = hashed(self.encoding, &bytes).await?;
        Ok(Encoded { id, bytes, metadata: Some(metadata) })
    }

    /// Stores a blob for `term`, and returns the ID of its Sui object.
    pub(super) async fn put(&self, blob: Encoded, term: Term) -> Result<ObjectId, KeepError> {
        let Encoded { id, bytes, metadata } = blob;
        let old = self.blob(&id);
        self.precompute_symbols(&id, &bytes).await;
        if let Some(old) = &old {
            if let Some(metadata) = metadata {
                old.metadata.get_or_init(async || metadata).await;
            }
        } else {
            if let Some(dir) = &self.dir {
                write(dir, &id, &bytes).await?;
            }
            let stored_at = Instant::now();
            let visible_at = stored_at + self.visible_after;
            let metadata = OnceCell::new_with(metadata);
            self.blobs
                .write()
                .insert(id, Arc::new(Blob { bytes, stored_at, visible_at, metadata }));
        }
        self.lifetimes.certify(id, term);
        Ok(object_of(&id))
    }
}

/// The id and the metadata of a blob, which take a core some tenths of a second.
async fn hashed(encoding: Encoding, bytes: &Bytes) -> Result<(BlobId, Bytes), KeepError> {
    let bytes = bytes.clone();
    let hashing = spawn_blocking(move || {
        let hashes = SliverHashes::compute(encoding, &[bytes])?;
        Ok((hashes.blob_id(), hashes.to_bcs().into()))
    });
    hashing.await.map_err(io::Error::other)?
}

/// The object that holds a blob: an address of its own, always the same.
fn object_of(id: &BlobId) -> ObjectId {
    ObjectId::from_bytes(flipped(id.as_bytes()))
}

fn flipped(bytes: &[u8; 32]) -> [u8; 32] {
    bytes.map(|byte| !byte)
}

/// Writes beside the name and then moves there, so that a name always has the whole blob.
async fn write(dir: &Path, id: &BlobId, bytes: &Bytes) -> io::Result<()> {
    let half = dir.join(format!(".{id}.{:016x}", rand::random::<u64>()));
    fs::write(&half, bytes).await?;
    fs::rename(&half, dir.join(id.to_string())).await
}
