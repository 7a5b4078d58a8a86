//! A public function that programs may still use. WCDN itself paces its writes with [`WritePacer`](super::WritePacer).

use std::{fs::File, io::ErrorKind, path::Path, time::Duration};

use tokio::time::timeout;
use tokio_util::sync::CancellationToken;

use crate::{
    StoreError,
    db::disk::{file_error, run_blocking},
};

const PAUSE: Duration = Duration::from_millis(50);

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
}
