//! Hashes of a blob in the making, in steps that threads may share.

use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

use bytes::Bytes;

#[cfg(target_arch = "x86_64")]
use super::wide::Wide;
use super::{Roots, SliverHashes, portable::Matrix};
#[cfg(target_arch = "x86_64")]
use crate::lanes::{avx2::Avx2, avx512::Avx512};
use crate::{
    BlobTooLarge, Encoding,
    rope::Rope,
    source::{BlobSource, Place},
};

/// Who computes: all find the same.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Engine {
    /// Any number of shards, on any processor.
    Portable,
    /// Four lanes of 64 bits, on x86-64 with AVX2.
    Avx2,
    /// Eight lanes of 64 bits, on x86-64 with AVX-512F.
    Avx512,
}

impl Engine {
    /// The fastest on this processor for blobs of this encoding.
    pub fn best(encoding: Encoding) -> Self {
        let wide = [Self::Avx512, Self::Avx2].into_iter().find(|engine| engine.is_here());
        wide.filter(|_| encoding == Encoding::PUBLIC).unwrap_or(Self::Portable)
    }

    /// Whether this processor can.
    pub fn is_here(self) -> bool {
        match self {
            Self::Portable => true,
            #[cfg(target_arch = "x86_64")]
            Self::Avx2 => Avx2::detect().is_some(),
            #[cfg(target_arch = "x86_64")]
            Self::Avx512 => Avx512::detect().is_some(),
            #[cfg(not(target_arch = "x86_64"))]
            Self::Avx2 | Self::Avx512 => false,
        }
    }
}

/// What a thread had of its turn.
#[derive(Debug)]
pub enum Turn<T = SliverHashes> {
    /// A step is taken; there may be more.
    Took,
    /// The same, and steps that others waited for can be taken now.
    Opened,
    /// Others are at the steps that there are; more may come when they are done.
    Wait,
    /// It took the last step, and this is what all have found. Nobody else is told.
    Done(T),
}

impl<T> Turn<T> {
    /// The same, of what was found.
    pub fn map<U>(self, found: impl FnOnce(T) -> U) -> Turn<U> {
        match self {
            Self::Took => Turn::Took,
            Self::Opened => Turn::Opened,
            Self::Wait => Turn::Wait,
            Self::Done(value) => Turn::Done(found(value)),
        }
    }
}

/// A blob whose hashes are being computed, by as many threads as take turns.
///
/// Memory beyond the input: half of the blob's size, unless it is [elsewhere](Self::elsewhere), and for each
/// thread a fifteenth of it and a few hundred kilobytes. For a blob below 220 MiB that is elsewhere, each thread also has a
/// read-ahead buffer: a tenth of the blob, and at most 5.3 MiB.
#[derive(Debug)]
pub struct Hashing {
    encoding: Encoding,
    length: u64,
    work: Work,
}

#[derive(Debug)]
enum Work {
    /// In one step.
    Portable(Matrix, AtomicBool),
    #[cfg(target_arch = "x86_64")]
    Avx2(Box<Wide<Avx2>>),
    #[cfg(target_arch = "x86_64")]
    Avx512(Box<Wide<Avx512>>),
}

impl Hashing {
    /// The hashes of a blob given as slices that follow each other, by the fastest engine there is.
    ///
    /// # Errors
    /// [`BlobTooLarge`].
    pub fn new(encoding: Encoding, slices: Vec<Bytes>) -> Result<Self, BlobTooLarge> {
        Self::by(Engine::best(encoding), encoding, slices)
    }

    /// As [`Self::new`], by the engine given, if it can.
    ///
    /// # Errors
    /// [`BlobTooLarge`].
    pub fn by(
        engine: Engine,
        encoding: Encoding,
        slices: Vec<Bytes>,
    ) -> Result<Self, BlobTooLarge> {
        let rope = Rope::new(slices);
        let length = rope.length();
        Self::of(engine, encoding, BlobSource::Memory(rope), length)
    }

    /// The hashes of a blob of so many bytes that is not held in memory.
    ///
    /// # Errors
    /// [`BlobTooLarge`].
    pub fn elsewhere(
        encoding: Encoding,
        place: Box<dyn Place>,
        length: u64,
    ) -> Result<Self, BlobTooLarge> {
        Self::of(Engine::best(encoding), encoding, BlobSource::Place(place), length)
    }

    fn of(
        engine: Engine,
        encoding: Encoding,
        source: BlobSource,
        length: u64,
    ) -> Result<Self, BlobTooLarge> {
        let size = encoding.symbol_size(length)?;
        let work = Work::new(engine, encoding, source, size);
        Ok(Self { encoding, length, work })
    }

    /// Takes the next step, if there is one that can be taken: some milliseconds of a core for a blob
    /// of a few megabytes. In between it calls `pause`, which may let others have the core: about every tenth
    /// of a millisecond, less often for blobs of more than a hundred megabytes, never by the portable engine.
    pub fn turn(&self, pause: &mut dyn FnMut()) -> Turn {
        self.step(None, pause)
    }

    /// Takes a step that needs only so many of the blob's first bytes, while the others are on their way to its
    /// [place](Self::elsewhere); whether there was one. A third of all that is to be done can be done so, nothing by the
    /// portable engine.
    pub fn turn_ahead(&self, there: u64) -> bool {
        !matches!(self.step(Some(there), &mut || {}), Turn::Wait)
    }

    #[cfg_attr(not(target_arch = "x86_64"), expect(unused_variables, reason = "it never pauses"))]
    fn step(&self, there: Option<u64>, pause: &mut dyn FnMut()) -> Turn {
        let turn = match &self.work {
            Work::Portable(_, taken) if there.is_some() || taken.swap(true, Relaxed) => Turn::Wait,
            Work::Portable(matrix, _) => Turn::Done(matrix.roots()),
            #[cfg(target_arch = "x86_64")]
            Work::Avx2(wide) => wide.turn(there, pause),
            #[cfg(target_arch = "x86_64")]
            Work::Avx512(wide) => wide.turn(there, pause),
        };
        turn.map(|(primary, mut secondary): Roots| {
            secondary.reverse();
            SliverHashes { encoding: self.encoding, length: self.length, primary, secondary }
        })
    }
}

impl Work {
    #[cfg_attr(not(target_arch = "x86_64"), expect(unused_variables, reason = "there is one"))]
    fn new(engine: Engine, encoding: Encoding, source: BlobSource, size: usize) -> Self {
        #[cfg(target_arch = "x86_64")]
        if encoding == Encoding::PUBLIC {
            match engine {
                Engine::Portable => {}
                Engine::Avx2 => {
                    if let Some(lanes) = Avx2::detect() {
                        return Self::Avx2(Box::new(Wide::new(lanes, source, size)));
                    }
                }
                Engine::Avx512 => {
                    if let Some(lanes) = Avx512::detect() {
                        return Self::Avx512(Box::new(Wide::new(lanes, source, size)));
                    }
                }
            }
        }
        Self::Portable(Matrix::new(encoding, source, size), AtomicBool::new(false))
    }
}
