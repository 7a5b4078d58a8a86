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
    pub(super) source: Arc<File>,
    pub(super) temp_file: File,
    /// The first read or write error.
    pub(super) io_error: Arc<OnceLock<io::Error>>,
}

impl ScratchFiles {
    fn record_error(&self, result: io::Result<()>) {
        if let Err(error) = result {
            let _first = self.io_error.set(error).is_ok();
        }
    }
}

impl Place for ScratchFiles {
    fn read(&self, offset: u64, buffer: &mut [u8]) {
        self.record_error(read_zero_padded(&self.source, offset, buffer));
    }

    fn keep(&self, offset: u64, bytes: &[u8]) {
        self.record_error(self.temp_file.write_all_at(bytes, offset));
    }

    fn kept(&self, offset: u64, buffer: &mut [u8]) {
        self.record_error(read_zero_padded(&self.temp_file, offset, buffer));
    }
}

/// Reads at `offset`, padding with zeros past the end of the file.
fn read_zero_padded(file: &File, mut offset: u64, buffer: &mut [u8]) -> io::Result<()> {
    let mut filled = 0;
    while filled < buffer.len() {
        match file.read_at(&mut buffer[filled..], offset) {
            Ok(0) => {
                buffer[filled..].fill(0);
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
