//! Disk work for large files in small steps. One large flush or deletion stalls every commit on the same disk for up to seconds.

use std::{
    fs::File,
    io::{self, ErrorKind},
    path::Path,
    thread,
    time::Duration,
};

use tokio::time::timeout;
use tokio_util::sync::CancellationToken;

use crate::{
    StoreError,
    db::disk::{file_error, run_blocking},
};

/// The pause between two steps, in which commits have the disk to themselves.
const PAUSE: Duration = Duration::from_millis(50);

/// Bytes that one step of a deletion frees.
const TRUNCATE_BYTES: u64 = 8 << 20;

/// Runs `work`, which writes the file at `path`, and syncs that file repeatedly while it exists. The last writes may stay unsynced.
pub async fn with_incremental_sync<T>(
    path: &Path,
    work: impl Future<Output = T>,
) -> Result<T, StoreError> {
    let finished = CancellationToken::new();
    let working = async {
        let output = work.await;
        finished.cancel();
        output
    };
    let (output, synced) = tokio::join!(working, sync_until(path, &finished));
    // The kernel does not repeat a write error for a later sync.
    synced.map(|()| output)
}

async fn sync_until(path: &Path, finished: &CancellationToken) -> Result<(), StoreError> {
    while timeout(PAUSE, finished.cancelled()).await.is_err() {
        let path = path.to_owned();
        run_blocking(move || match File::open(&path) {
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
            opened => opened.and_then(|file| file.sync_data()).map_err(file_error(&path)),
        })
        .await?;
    }
    Ok(())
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

    #[tokio::test(start_paused = true)]
    async fn a_missing_file_is_skipped_but_other_errors_are_reported() {
        let home = tempfile::tempdir().unwrap();
        let path = home.path().join("file");
        let work = || tokio::time::sleep(3 * PAUSE);
        with_incremental_sync(&path, work()).await.unwrap();
        File::create(&path).unwrap();
        with_incremental_sync(&path, work()).await.unwrap();
        with_incremental_sync(&path.join("inside"), work()).await.unwrap_err();
    }

    #[test]
    fn shrinking_leaves_at_most_one_step() {
        let file = tempfile::NamedTempFile::new().unwrap();
        file.as_file().set_len(2 * TRUNCATE_BYTES + 5).unwrap();
        shrink_gradually(file.path()).unwrap();
        assert_eq!(file.as_file().metadata().unwrap().len(), 5);
    }
}
