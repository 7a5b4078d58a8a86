//! Standard input whose beginning can be read again: to inspect it, and to retry a rate-limited upload.

use std::{
    io::{self, Read},
    sync::{Mutex, PoisonError},
};

/// Bytes that are kept. An upload is rejected before it has read this many.
const REPLAY_BUFFER_BYTES: usize = 32 << 20;

/// The bytes read so far, up to [`REPLAY_BUFFER_BYTES`], and their total number.
static REPLAY_BUFFER: Mutex<(Vec<u8>, usize)> = Mutex::new((Vec::new(), 0));

/// A reader that starts at the first byte of standard input.
#[derive(Debug, Default)]
pub(super) struct ReplayableStdin {
    position: usize,
}

impl Read for ReplayableStdin {
    fn read(&mut self, buf: &mut [u8]) -> io::Result<usize> {
        let mut replay = REPLAY_BUFFER.lock().unwrap_or_else(PoisonError::into_inner);
        let (buffered, total) = &mut *replay;
        let read = if self.position < buffered.len() {
            (&buffered[self.position..]).read(buf)?
        } else if self.position == *total {
            let read = io::stdin().read(buf)?;
            if *total < REPLAY_BUFFER_BYTES {
                buffered.extend_from_slice(&buf[..read]);
            }
            *total += read;
            read
        } else {
            return Err(io::Error::other(
                "standard input cannot be read again to retry the upload",
            ));
        };
        self.position += read;
        Ok(read)
    }
}
