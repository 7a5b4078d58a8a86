//! File-backed storage for computing the blob ID of a file that is too large for memory.

use std::{
    fs::File,
    io,
    os::unix::fs::FileExt as _,
    sync::{Arc, OnceLock},
};

use wcdn_walrus::Place;

/// The source file, and a temporary file for its erasure-coded rows.
#[derive(Debug)]
pub(super) struct ScratchFiles {
    pub(super) bytes: Arc<File>,
    pub(super) room: File,
    /// The first read or write error.
    pub(super) failed: Arc<OnceLock<io::Error>>,
}

impl ScratchFiles {
    fn record_error(&self, done: io::Result<()>) {
        if let Err(error) = done {
            let _first = self.failed.set(error).is_ok();
        }
    }
}

impl Place for ScratchFiles {
    fn read(&self, offset: u64, to: &mut [u8]) {
        self.record_error(fill(&self.bytes, offset, to));
    }

    fn keep(&self, offset: u64, bytes: &[u8]) {
        self.record_error(self.room.write_all_at(bytes, offset));
    }

    fn kept(&self, offset: u64, to: &mut [u8]) {
        self.record_error(fill(&self.room, offset, to));
    }
}

/// Reads at `offset`, padding with zeros past the end of the file.
fn fill(file: &File, mut offset: u64, to: &mut [u8]) -> io::Result<()> {
    let mut filled = 0;
    while filled < to.len() {
        match file.read_at(&mut to[filled..], offset) {
            Ok(0) => {
                to[filled..].fill(0);
                return Ok(());
            }
            Ok(count) => {
                filled += count;
                offset += count as u64;
            }
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            Err(error) => return Err(error),
        }
    }
    Ok(())
}
