//! Streaming files to and from the destination. Each object is a gzip file inside an age file.

use std::{
    fs::File,
    io::{self, BufReader, Read, Write},
    iter::once,
    sync::Arc,
    thread,
};

use age::x25519::{Identity, Recipient};
use anyhow::{Context as _, Result, ensure};
use bytes::{Buf as _, Bytes};
use flate2::{Compression, read::MultiGzDecoder, write::GzEncoder};
use futures_util::TryStreamExt as _;
use object_store::{
    GetResultPayload, ObjectStore, ObjectStoreExt as _, buffered::BufWriter, path::Path,
};
use tokio::{
    io::AsyncWriteExt as _,
    sync::{mpsc, oneshot},
    task::spawn_blocking,
};

/// Size of the parts of an upload. S3 accepts 10,000 parts, and about three are in memory at a time.
const PART_BYTES: usize = 8 << 20;

/// Number of chunks that may wait between the network and the thread that encrypts or decrypts.
const QUEUED_CHUNKS: usize = 16;

const BUFFER_BYTES: usize = 256 << 10;

/// Gives a backup thread about a tenth of a busy core.
const NICENESS: i32 = 10;

/// The reason why an object cannot be used, however often it is downloaded.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub(crate) enum Unreadable {
    #[error("is encrypted for another recovery file")]
    WrongKey,
    #[error("is damaged")]
    Damaged,
    #[error("is missing")]
    Missing,
}

/// Runs `work` on a new thread that yields the CPU to requests. Threads that it starts inherit that priority.
pub(crate) async fn at_low_priority<T: Send + 'static>(
    work: impl FnOnce() -> T + Send + 'static,
) -> Result<T> {
    let (sender, receiver) = oneshot::channel();
    thread::Builder::new().name("backup".to_owned()).spawn(move || {
        // Other systems would lower the priority of the whole process.
        if cfg!(target_os = "linux")
            && let Err(error) = rustix::process::nice(NICENESS)
        {
            tracing::debug!(%error, "cannot lower the priority of a backup thread");
        }
        drop(sender.send(work()));
    })?;
    receiver.await.context("a backup thread panicked")
}

/// Encrypts and stores a file, and reads the object back to verify it. The object appears only when it is complete.
///
/// Returns its size in bytes.
pub(crate) async fn upload(
    objects: &Arc<dyn ObjectStore>,
    path: &Path,
    file: File,
    recipient: &Recipient,
    compression: Compression,
) -> Result<u64> {
    Box::pin(upload_in_parts(objects, path, file, recipient, compression, PART_BYTES)).await
}

/// Like [`upload`], with another part size. S3 rejects parts below 5 MiB.
pub(crate) async fn upload_in_parts(
    objects: &Arc<dyn ObjectStore>,
    path: &Path,
    file: impl io::Read + Send + 'static,
    recipient: &Recipient,
    compression: Compression,
    part_bytes: usize,
) -> Result<u64> {
    let (sender, mut receiver) = mpsc::channel(QUEUED_CHUNKS);
    let recipient = recipient.clone();
    let encrypting = async move {
        at_low_priority(move || encrypt(file, &recipient, compression, sender)).await?
    };
    let mut writer = BufWriter::with_capacity(Arc::clone(objects), path.clone(), part_bytes)
        .with_max_concurrency(2);
    let sending = async {
        let mut bytes = 0;
        while let Some(chunk) = receiver.recv().await {
            bytes += chunk.len() as u64;
            writer.put(chunk).await?;
        }
        anyhow::Ok(bytes)
    };
    let (digest, bytes) = match tokio::try_join!(encrypting, sending) {
        Ok(sent) => sent,
        Err(error) => {
            // The first error is the one to report.
            drop(writer.abort().await);
            return Err(error.context(format!("cannot write {path}")));
        }
    };
    writer.shutdown().await.with_context(|| format!("cannot write {path}"))?;

    let stored =
        read_digest(objects, path).await.with_context(|| format!("cannot verify {path}"))?;
    if stored != digest {
        objects.delete(path).await?;
    }
    ensure!(stored == digest, "the destination returned other bytes for {path} than it was sent");
    Ok(bytes)
}

/// Decrypts an object into a file. The outer error may be temporary.
pub(crate) async fn download(
    objects: &Arc<dyn ObjectStore>,
    path: &Path,
    file: File,
    identity: &Identity,
) -> Result<Result<(), Unreadable>> {
    let failed = || format!("cannot download {path}");
    let mut chunks = match objects.get(path).await {
        Err(object_store::Error::NotFound { .. }) => return Ok(Err(Unreadable::Missing)),
        response => response.with_context(failed)?.into_stream(),
    };
    let (sender, receiver) = mpsc::channel(QUEUED_CHUNKS);
    let identity = identity.clone();
    let decrypting = spawn_blocking(move || {
        decrypt(ChunkReader { receiver, chunk: Bytes::new() }, &identity, file)
    });
    while let Some(chunk) = chunks.try_next().await.with_context(failed)? {
        if sender.send(chunk).await.is_err() {
            break;
        }
    }
    drop(sender);
    decrypting.await?.with_context(|| format!("cannot save a local copy of {path}"))
}

async fn read_digest(objects: &Arc<dyn ObjectStore>, path: &Path) -> Result<blake3::Hash> {
    let mut hasher = blake3::Hasher::new();
    match objects.get(path).await?.payload {
        // The client would read a file with one blocking task for every 8 KiB, at the priority of requests.
        GetResultPayload::File(file, _) => {
            at_low_priority(move || Ok(hasher.update_reader(file)?.finalize())).await?
        }
        GetResultPayload::Stream(mut chunks) => {
            while let Some(chunk) = chunks.try_next().await? {
                hasher.update(&chunk);
            }
            Ok(hasher.finalize())
        }
    }
}

/// Returns the digest of the ciphertext.
fn encrypt(
    file: impl io::Read,
    recipient: &Recipient,
    compression: Compression,
    sender: mpsc::Sender<Bytes>,
) -> Result<blake3::Hash> {
    let encryptor = age::Encryptor::with_recipients(once(recipient as &dyn age::Recipient))?;
    let output = encryptor.wrap_output(ChunkWriter { sender, hasher: blake3::Hasher::new() })?;
    let mut output = GzEncoder::new(output, compression);
    io::copy(&mut BufReader::with_capacity(BUFFER_BYTES, file), &mut output)?;
    Ok(output.finish()?.finish()?.hasher.finalize())
}

fn decrypt(
    input: ChunkReader,
    identity: &Identity,
    mut file: File,
) -> io::Result<Result<(), Unreadable>> {
    let identities = once(identity as &dyn age::Identity);
    // This decoder reads to the end, where age detects truncation.
    let mut input = match age::Decryptor::new(input).and_then(|header| header.decrypt(identities)) {
        Ok(plaintext) => MultiGzDecoder::new(plaintext),
        Err(age::DecryptError::NoMatchingKeys) => return Ok(Err(Unreadable::WrongKey)),
        Err(_) => return Ok(Err(Unreadable::Damaged)),
    };
    let mut buffer = vec![0; BUFFER_BYTES];
    // `io::copy` would not tell a damaged object from a full disk.
    loop {
        match input.read(&mut buffer) {
            Ok(0) => return Ok(Ok(())),
            Ok(length) => file.write_all(&buffer[..length])?,
            Err(_) => return Ok(Err(Unreadable::Damaged)),
        }
    }
}

struct ChunkWriter {
    sender: mpsc::Sender<Bytes>,
    hasher: blake3::Hasher,
}

impl Write for ChunkWriter {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.hasher.update(bytes);
        self.sender.blocking_send(Bytes::copy_from_slice(bytes)).map_err(io::Error::other)?;
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

struct ChunkReader {
    receiver: mpsc::Receiver<Bytes>,
    chunk: Bytes,
}

impl Read for ChunkReader {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        while self.chunk.is_empty() {
            let Some(chunk) = self.receiver.blocking_recv() else { return Ok(0) };
            self.chunk = chunk;
        }
        (&mut self.chunk).reader().read(buffer)
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use object_store::memory::InMemory;

    use super::*;

    #[tokio::test]
    async fn an_object_opens_only_whole_and_with_its_key() {
        let home = tempfile::tempdir().unwrap();
        let local = home.path().join("file");
        let content = b"0123456789".repeat(10_000);
        fs::write(&local, &content).unwrap();
        let objects: Arc<dyn ObjectStore> = Arc::new(InMemory::new());
        let path = Path::from("object");
        let identity = Identity::generate();
        let file = File::open(&local).unwrap();
        upload(&objects, &path, file, &identity.to_public(), Compression::none()).await.unwrap();

        let read = async |identity: &Identity| {
            download(&objects, &path, File::create(&local).unwrap(), identity).await.unwrap()
        };
        assert_eq!(read(&identity).await, Ok(()));
        assert_eq!(fs::read(&local).unwrap(), content);
        assert_eq!(read(&Identity::generate()).await, Err(Unreadable::WrongKey));
        let whole = objects.get(&path).await.unwrap().bytes().await.unwrap();
        for length in [0, 50, 70_000, whole.len() - 1] {
            objects.put(&path, whole.slice(..length).into()).await.unwrap();
            assert_eq!(read(&identity).await, Err(Unreadable::Damaged), "{length}");
        }
        objects.delete(&path).await.unwrap();
        assert_eq!(read(&identity).await, Err(Unreadable::Missing));
    }
}
