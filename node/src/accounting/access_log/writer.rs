//! The thread that writes lines.

use std::{
    fs::{File, OpenOptions},
    io::{self, Write},
    os::unix::fs::MetadataExt,
    path::PathBuf,
    time::{Duration, SystemTime},
};

use prometheus_client::metrics::counter::Counter;

use super::queue::{BATCH_BYTES, LineQueue};

/// Where lines are written.
pub(super) enum Output {
    Stdout,
    File { path: PathBuf, file: File },
}

/// How long a line may wait in the buffer, and a moved file be written to.
const FLUSH: Duration = Duration::from_millis(200);

/// How often the program's log says that lines are lost.
const COMPLAINT: Duration = Duration::from_secs(60);

impl Output {
    pub(super) fn open(path: PathBuf) -> io::Result<Self> {
        let file = OpenOptions::new().create(true).append(true).open(&path)?;
        Ok(Self::File { path, file })
    }

    /// Writes a prefix of `lines`, and returns its length.
    fn write(&mut self, lines: &[u8]) -> io::Result<usize> {
        match self {
            // A pipe that is shared with other writers keeps only short writes in one piece.
            Self::Stdout => {
                let line = first_line(lines);
                io::stdout().lock().write_all(line).map(|()| line.len())
            }
            Self::File { file, .. } => file.write(lines),
        }
    }

    /// Reopens the path if the file was moved or deleted. The `unfinished` line is then dropped and counted, because
    /// its start may be in the old file.
    fn follow(&mut self, unfinished: &mut Vec<u8>, dropped: &Counter) -> io::Result<()> {
        let Self::File { path, file } = self else {
            return Ok(());
        };
        let open = file.metadata()?;
        let there = path.metadata().map(|there| (there.dev(), there.ino()));
        if there.is_ok_and(|there| there == (open.dev(), open.ino())) {
            return Ok(());
        }
        *self = Self::open(path.clone())?;
        if !unfinished.is_empty() {
            unfinished.clear();
            dropped.inc();
        }
        Ok(())
    }
}

/// Writes lines until there can be no more.
pub(super) fn write_lines(queue: &LineQueue, mut output: Output, dropped: &Counter) {
    let mut complained: Option<SystemTime> = None;
    let mut batch = Vec::new();
    loop {
        let flow = queue.drain_into(&mut batch, FLUSH);
        let written = write_batch(&mut batch, |lines| output.write(lines), dropped);
        if flow.is_break() {
            if let Err(error) = written {
                tracing::warn!(%error, "cannot flush the access log");
            }
            return;
        }
        // Also after a failed write: a deleted log frees a full disk only once it is closed.
        let reopened = output.follow(&mut batch, dropped);
        complain(written.and(reopened), &mut complained);
        // Release the memory of a backlog.
        batch.shrink_to(4 * BATCH_BYTES);
    }
}

/// Writes and empties `batch`. After an error, the rest of the current line stays in `batch`, so that the next call
/// completes it. Later lines are dropped and counted.
pub(super) fn write_batch(
    batch: &mut Vec<u8>,
    mut write: impl FnMut(&[u8]) -> io::Result<usize>,
    dropped: &Counter,
) -> io::Result<()> {
    let mut rest = batch.as_slice();
    let error = loop {
        if rest.is_empty() {
            batch.clear();
            return Ok(());
        }
        match write(rest) {
            Ok(0) => break io::Error::from(io::ErrorKind::WriteZero),
            Ok(length) => rest = &rest[length..],
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            Err(error) => break error,
        }
    };
    let (unfinished, lost) = rest.split_at(first_line(rest).len());
    dropped.inc_by(lost.split_inclusive(|byte| *byte == b'\n').count() as u64);
    *batch = unfinished.to_vec();
    Err(error)
}

fn first_line(lines: &[u8]) -> &[u8] {
    lines.split_inclusive(|byte| *byte == b'\n').next().unwrap_or_default()
}

/// Tells the program's log of an error, unless it did so a moment ago.
fn complain(outcome: io::Result<()>, complained: &mut Option<SystemTime>) {
    let Err(error) = outcome else { return };
    let is_recent = |last: &SystemTime| last.elapsed().is_ok_and(|passed| passed < COMPLAINT);
    if !complained.as_ref().is_some_and(is_recent) {
        *complained = Some(SystemTime::now());
        tracing::warn!(%error, "cannot write the access log; dropping lines");
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_unfinished_line_is_dropped_only_when_the_log_is_reopened() {
        let home = tempfile::tempdir().unwrap();
        let path = home.path().join("access.log");
        let mut output = Output::open(path.clone()).unwrap();
        let dropped = Counter::default();
        let mut unfinished = b"200}\n".to_vec();
        output.follow(&mut unfinished, &dropped).unwrap();
        assert_eq!(unfinished, b"200}\n");

        // The second rotation has no line to drop.
        for _ in 0..2 {
            std::fs::remove_file(&path).unwrap();
            output.follow(&mut unfinished, &dropped).unwrap();
            assert!(unfinished.is_empty());
            assert_eq!(dropped.get(), 1);
        }
    }
}
