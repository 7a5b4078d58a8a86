//! Disk work for large files in small steps. One large flush or deletion stalls every commit on the same disk for up to seconds.

use std::{
    fs::File,
    io::{self, ErrorKind, Read},
    path::{Path, PathBuf},
    sync::Arc,
    thread,
    time::{Duration, Instant},
};

use parking_lot::Mutex;
use sqlx::SqliteConnection;

use super::sqlite;
use crate::{StoreError, db::disk::file_error};

/// The pause between two steps of a deletion, in which commits have the disk to themselves.
const PAUSE: Duration = Duration::from_millis(50);

/// Bytes that one step of a deletion frees.
const TRUNCATE_BYTES: u64 = 8 << 20;

/// The pause after a sync, as a multiple of its duration. A large write thus takes at most a quarter of the disk's time.
const PAUSE_FACTOR: u32 = 3;

/// The write-ahead log grows during a pause, so one stalled sync must not cause a long one.
const MAX_SYNC_PAUSE: Duration = Duration::from_secs(1);

/// Number of SQLite's instructions between two checks of the copy's size.
const INSTRUCTIONS_PER_CHECK: i32 = 2_000;

/// Backpressure for a thread that produces a large file. Without it, the thread outruns the disk, and each sync takes longer.
#[derive(Debug)]
pub struct WritePacer {
    path: PathBuf,
    synced_bytes: u64,
}

/// A reader that waits for its [`WritePacer`] before each read.
struct PacedReader {
    input: File,
    pacer: WritePacer,
}

impl WritePacer {
    /// Bytes that are written between two syncs.
    pub const STEP_BYTES: usize = 1 << 20;

    /// Paces the writes to a file, which need not exist yet. Its last step may stay unsynced.
    pub fn new(path: PathBuf) -> Self {
        Self { path, synced_bytes: 0 }
    }

    /// Slows down the reading of `input`, from which the file is produced. The reader blocks.
    pub fn limit(self, input: File) -> impl Read + Send + 'static {
        PacedReader { input, pacer: self }
    }

    /// Syncs the file and pauses, if it has grown by a step.
    #[expect(clippy::disallowed_methods, reason = "runs on a backup thread")]
    fn wait(&mut self) -> io::Result<()> {
        let length = match self.path.metadata() {
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(()),
            metadata => metadata?.len(),
        };
        if length >= self.synced_bytes + Self::STEP_BYTES as u64 {
            let started = Instant::now();
            File::open(&self.path)?.sync_data()?;
            thread::sleep(MAX_SYNC_PAUSE.min(started.elapsed() * PAUSE_FACTOR));
            self.synced_bytes = length;
        }
        Ok(())
    }
}

impl Read for PacedReader {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.pacer.wait()?;
        self.input.read(buffer)
    }
}

/// Like [`sqlite::copy_into`], but paces the connection's thread.
pub(super) async fn copy_gradually(
    source: &mut SqliteConnection,
    to: &Path,
) -> Result<(), StoreError> {
    let mut pacer = WritePacer::new(to.to_owned());
    let failure = Arc::new(Mutex::new(None));
    let handler_failure = Arc::clone(&failure);
    let may_continue = move || match pacer.wait() {
        Ok(()) => true,
        Err(error) => {
            *handler_failure.lock() = Some(error);
            false
        }
    };
    source.lock_handle().await?.set_progress_handler(INSTRUCTIONS_PER_CHECK, may_continue);
    let copied = sqlite::copy_into(source, to).await;
    source.lock_handle().await?.remove_progress_handler();
    // SQLite reports only that it was interrupted, and the kernel does not repeat a write error for a later sync.
    let failure = failure.lock().take();
    failure.map_or(copied, |error| Err(file_error(to)(error)))
}

/// Truncates a file until deleting it is cheap. This blocks, and destroys the content of every hard link to the file.
#[expect(clippy::disallowed_methods, reason = "runs on a backup thread")]
pub(super) fn shrink_gradually(path: &Path) -> io::Result<()> {
    let file = File::options().write(true).open(path)?;
    let mut length = file.metadata()?.len();
    while length > TRUNCATE_BYTES {
        length -= TRUNCATE_BYTES;
        file.set_len(length)?;
        thread::sleep(PAUSE);
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_missing_file_is_skipped_but_other_errors_are_reported() {
        let home = tempfile::tempdir().unwrap();
        let path = home.path().join("file");
        WritePacer::new(path.clone()).wait().unwrap();
        File::create(&path).unwrap();
        let mut reader = WritePacer::new(path.join("inside")).limit(File::open(&path).unwrap());
        assert_eq!(reader.read(&mut [0]).unwrap_err().kind(), ErrorKind::NotADirectory);
    }

    #[test]
    fn a_file_is_synced_whenever_it_has_grown_by_a_step() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let mut pacer = WritePacer::new(file.path().to_owned());
        let step = WritePacer::STEP_BYTES as u64;
        for (length, synced) in
            [(step - 1, 0), (step, step), (step + 9, step), (3 * step, 3 * step)]
        {
            file.as_file().set_len(length).unwrap();
            pacer.wait().unwrap();
            assert_eq!(pacer.synced_bytes, synced);
        }
    }

    #[test]
    fn shrinking_leaves_at_most_one_step() {
        let file = tempfile::NamedTempFile::new().unwrap();
        file.as_file().set_len(2 * TRUNCATE_BYTES + 5).unwrap();
        shrink_gradually(file.path()).unwrap();
        assert_eq!(file.as_file().metadata().unwrap().len(), 5);
    }
}
