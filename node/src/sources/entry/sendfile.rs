//! Bodies that are sent often, a second time: in files, which the system sends without copying them.

use std::{
    fs::File,
    io,
    os::unix::fs::FileExt as _,
    sync::{
        OnceLock,
        atomic::{
            AtomicU8,
            Ordering::{Acquire, Relaxed, Release},
        },
    },
};

use rustix::{
    fs::{MemfdFlags, memfd_create},
    process::{Resource, getrlimit},
};

use super::{
    SLICE,
    budget::{Budget, Reservation},
};

/// Bytes of the least body that has one: to copy fewer costs less than to send them in another way.
const LEAST: u64 = 64 << 10;

/// What the files may take: one part in so many of the memory for entries.
const SHARE: u64 = 8;

/// What a slice takes of that at least, so that it bounds the number of files, too.
pub(crate) const LEAST_CHARGED: u64 = 512 << 10;

/// Of the files that the process may have open, one in so many may be such a one: viewers need theirs.
const FILES: u64 = 8;

/// A slice is written to the file when it is to be sent for the third time.
const OFTEN: u8 = 3;

/// That of a slice that lies in the file, in the place of how often it was sent.
const WRITTEN: u8 = u8::MAX;

/// That of a slice that will not: the system refused.
const REFUSED: u8 = u8::MAX - 1;

/// The slices of a body that were sent often, in a file in memory.
///
/// Its entry keeps all of them, too, for whatever is no plain socket. To have them in the file alone it would
/// have to be mapped, which takes `unsafe`. The file goes with its entry, and no earlier: where all that is asked
/// for fits into memory, what was asked for often first keeps its file.
#[derive(Debug)]
pub(crate) struct SendFile {
    file: OnceLock<File>,
    slices: Box<[Slice]>,
}

#[derive(Debug, Default)]
struct Slice {
    /// How often it was sent, or [`WRITTEN`], or [`REFUSED`].
    sent: AtomicU8,
    charges: OnceLock<Charges>,
}

/// What a slice in a file is charged to: the share that files may take, and the budget that is a part of.
pub(crate) type Charges = [Reservation; 2];

/// The share of the `memory` for entries that files may take.
pub(crate) fn share(memory: u64) -> Budget {
    let files = getrlimit(Resource::Nofile).current.unwrap_or(u64::MAX) / FILES;
    Budget::new((memory / SHARE).min(files.saturating_mul(LEAST_CHARGED)))
}

impl SendFile {
    /// That of a body of `length` bytes, if it may have one. There is no file yet.
    pub(crate) fn of(length: u64) -> Option<Box<Self>> {
        if length < LEAST {
            return None;
        }
        let slices = (0..length.div_ceil(SLICE as u64)).map(|_| Slice::default()).collect();
        Some(Box::new(Self { file: OnceLock::new(), slices }))
    }

    /// The file, if slice `n` lies there; this is a wish to send it. A slice is written there once it was sent
    /// often, if `charge` finds room.
    pub(crate) fn file(
        &self,
        n: usize,
        bytes: &[u8],
        charge: impl FnOnce() -> Option<Charges>,
    ) -> Option<&File> {
        let slice = self.slices.get(n)?;
        let before = slice.sent.load(Acquire);
        // Others count at the same time, or write: none of them is waited for.
        if before < OFTEN
            && slice.sent.compare_exchange(before, before + 1, Relaxed, Relaxed).is_ok()
            && before + 1 == OFTEN
        {
            let becomes = self.write(n, slice, bytes, charge).unwrap_or_else(|error| {
                tracing::debug!(%error, "cannot write a body to a file for sendfile; sending it from memory instead");
                REFUSED
            });
            slice.sent.store(becomes, Release);
        }
        (slice.sent.load(Acquire) == WRITTEN).then(|| self.file.get())?
    }

    /// Has slices written again before they are sent next: the file may have forgotten a bit.
    pub(crate) fn renew(&self) {
        for slice in &self.slices {
            let _is_unwritten =
                slice.sent.compare_exchange(WRITTEN, OFTEN - 1, Relaxed, Relaxed).is_err();
        }
    }

    /// Writes a slice, if there is room; gives what is to be noted of it.
    fn write(
        &self,
        n: usize,
        slice: &Slice,
        bytes: &[u8],
        charge: impl FnOnce() -> Option<Charges>,
    ) -> io::Result<u8> {
        // First, for a file that is charged to nothing would bound no number of them.
        let charges = match slice.charges.get() {
            Some(_) => None,
            None => match charge() {
                Some(charges) => Some(charges),
                // Later there may be room: it is counted anew.
                None => return Ok(0),
            },
        };
        let file = match self.file.get() {
            Some(file) => file,
            None => {
                // Some systems refuse files that could be run, and older ones do not know the word.
                let flags = MemfdFlags::CLOEXEC;
                let file = memfd_create("body", flags | MemfdFlags::NOEXEC_SEAL)
                    .or_else(|_| memfd_create("body", flags))?;
                // Whoever writes another slice may have been faster.
                self.file.get_or_init(|| file.into())
            }
        };
        if let Some(charges) = charges {
            slice.charges.get_or_init(|| charges);
        }
        file.write_all_at(bytes, (n * SLICE) as u64)?;
        Ok(WRITTEN)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LENGTH: usize = 2 * SLICE + 100_000;

    fn room() -> Option<Charges> {
        let budget = Budget::new(1 << 30);
        Some([budget.reserve(1)?, budget.reserve(1)?])
    }

    fn read(file: &File, n: usize, length: usize) -> Vec<u8> {
        let mut bytes = vec![0; length];
        file.read_exact_at(&mut bytes, (n * SLICE) as u64).unwrap();
        bytes
    }

    #[test]
    fn slice_is_written_to_the_file_on_its_third_send() {
        let sendfile = SendFile::of(LENGTH as u64).unwrap();
        let last = vec![7; 100_000];
        for _ in 1..OFTEN {
            assert!(sendfile.file(2, &last, room).is_none());
        }
        let file = sendfile.file(2, &last, room).unwrap();
        assert_eq!(read(file, 2, last.len()), last);
        assert!(sendfile.file(0, &[1; SLICE], room).is_none());
        assert!(sendfile.file(2, &last, || panic!("it has room")).is_some());
        assert!(sendfile.file(3, &last, room).is_none(), "there is no such slice");
    }

    #[test]
    fn small_bodies_do_not_use_sendfile() {
        assert!(SendFile::of(LEAST - 1).is_none());
        assert!(SendFile::of(LEAST).is_some());
    }

    #[test]
    fn reservation_is_retried_later_when_memory_is_full() {
        let (sendfile, slice) = (SendFile::of(LEAST).unwrap(), vec![3; 64 << 10]);
        for _ in 0..2 * OFTEN {
            assert!(sendfile.file(0, &slice, || None).is_none());
        }
        assert!(sendfile.file.get().is_none(), "no file is open for nothing");
        let found = (0..OFTEN).filter(|_| sendfile.file(0, &slice, room).is_some());
        assert_eq!(found.count(), 1);
    }

    #[test]
    fn renew_repairs_a_corrupted_file() {
        let (sendfile, slice) = (SendFile::of(LEAST).unwrap(), vec![3; 64 << 10]);
        let file = (0..OFTEN).find_map(|_| sendfile.file(0, &slice, room)).unwrap();
        file.write_all_at(&[2], 1_000).unwrap();
        sendfile.renew();
        assert_eq!(read(sendfile.file(0, &slice, room).unwrap(), 0, slice.len()), slice);
    }
}
