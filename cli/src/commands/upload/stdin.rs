//! Standard input whose beginning can be read again: to inspect it, and to retry a rate-limited upload.

use std::{
    io::{self, Read},
    sync::{Mutex, PoisonError},
};

/// Bytes that are kept. An upload is rejected before it has read this many.
const REPLAY_BUFFER_BYTES: usize = 32 << 20;

/// The bytes read so far, up to [`REPLAY_BUFFER_BYTES`], and their total number.
static SEEN: Mutex<(Vec<u8>, usize)> = Mutex::new((Vec::new(), 0));

/// A reader that starts at the first byte of standard input.
#[derive(Debug, Default)]
pub(super) struct Stdin {
    at: usize,
}

impl Read for Stdin {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        let mut seen = SEEN.lock().unwrap_or_else(PoisonError::into_inner);
        let (kept, total) = &mut *seen;
        let read = if self.at < kept.len() {
            (&kept[self.at..]).read(into)?
        } else if self.at == *total {
            let read = io::stdin().read(into)?;
            if *total < REPLAY_BUFFER_BYTES {
                kept.extend_from_slice(&into[..read]);
            }
            *total += read;
            read
        } else {
            return Err(io::Error::other(
                "standard input cannot be read again to retry the upload",
            ));
        };
        self.at += read;
        Ok(read)
    }
}
