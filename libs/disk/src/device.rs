//! The cache file: locking, preallocation and block-aligned I/O, all under the watchdog.

use std::{
    fs::{self, File, TryLockError},
    io,
    ops::{Deref, DerefMut, Range},
    os::unix::fs::{FileExt, MetadataExt, OpenOptionsExt},
    path::Path,
    sync::Arc,
};

use rustix::{fs::FallocateFlags, io::Errno};
use tokio::time::Instant;

#[cfg(test)]
use crate::tests::simulator::{Io, intercept};
use crate::{
    format::{BLOCK, blocks},
    health::Health,
};

pub(crate) const FILE_NAME: &str = "cache.bin";
/// Bytes allocated or freed per system call, so that a large file does not look like a hang.
const ALLOCATION_STEP: u64 = 256 << 20;
/// Ranges up to this size are zeroed by writing, which avoids fragmenting the file's extents.
const MAX_OVERWRITE: u64 = 128 << 10;

/// Memory that is aligned for direct I/O.
#[derive(Default)]
pub(crate) struct Buffer {
    memory: Vec<u8>,
    aligned: Range<usize>,
}

impl Buffer {
    pub(crate) fn zeroed(len: u64) -> Self {
        let memory = vec![0; (len + BLOCK) as usize];
        let start = memory.as_ptr().addr().wrapping_neg() % BLOCK as usize;
        Self { memory, aligned: start..start + len as usize }
    }
}

impl Deref for Buffer {
    type Target = [u8];

    fn deref(&self) -> &[u8] {
        &self.memory[self.aligned.clone()]
    }
}

impl DerefMut for Buffer {
    fn deref_mut(&mut self) -> &mut [u8] {
        &mut self.memory[self.aligned.clone()]
    }
}

/// The open, locked cache file.
pub(crate) struct Device {
    file: File,
    health: Arc<Health>,
}

impl Device {
    /// Opens or creates the file. Returns `None` if another process has locked it.
    pub(crate) fn open(directory: &Path, health: &Arc<Health>) -> io::Result<Option<Self>> {
        health.run("open", || {
            if directory.is_file() {
                return Err(io::ErrorKind::NotADirectory.into());
            }
            fs::create_dir_all(directory)?;
            let mut options = File::options();
            options.read(true).write(true).create(true).truncate(false).mode(0o600);
            let file = options.open(directory.join(FILE_NAME))?;
            match file.try_lock() {
                Ok(()) => Ok(Some(Self { file, health: Arc::clone(health) })),
                Err(TryLockError::WouldBlock) => Ok(None),
                Err(TryLockError::Error(error)) => Err(error),
            }
        })
    }

    pub(crate) fn unlock(&self) -> io::Result<()> {
        self.health.run("unlock", || self.file.unlock())
    }

    /// Switches to direct I/O if the file system supports it, and returns whether it does.
    pub(crate) fn enable_direct_io(&self) -> io::Result<bool> {
        #[cfg(target_os = "linux")]
        return self.health.run("open", || {
            use rustix::fs::{OFlags, fcntl_setfl};
            // Some file systems accept the flag and then reject the I/O.
            let works = fcntl_setfl(&self.file, OFlags::DIRECT).is_ok()
                && self.file.read_at(&mut Buffer::zeroed(BLOCK), 0).is_ok();
            if !works {
                fcntl_setfl(&self.file, OFlags::empty())?;
            }
            Ok(works)
        });
        #[cfg(not(target_os = "linux"))]
        Ok(false)
    }

    pub(crate) fn len(&self) -> io::Result<u64> {
        Ok(self.health.run("stat", || self.file.metadata())?.len())
    }

    /// Frees all of the file's content.
    pub(crate) fn truncate(&self) -> io::Result<()> {
        for step in (0..self.len()?.div_ceil(ALLOCATION_STEP)).rev() {
            self.health.run("truncate", || self.file.set_len(step * ALLOCATION_STEP))?;
        }
        Ok(())
    }

    /// Extends the file to `size` and reserves its space.
    pub(crate) fn allocate(&self, size: u64) -> io::Result<()> {
        let allocated = self.health.run("stat", || self.file.metadata())?.blocks() * 512;
        if allocated >= size && self.len()? == size {
            return Ok(());
        }
        // Checking first avoids filling a shared file system on every retry.
        let space = self.health.run("stat", || Ok(rustix::fs::fstatvfs(&self.file)?))?;
        let available = space.f_bavail.saturating_mul(space.f_frsize).saturating_add(allocated);
        if space.f_blocks > 0 && available < size {
            let message = format!(
                "not enough space: the cache needs {size} bytes and the file system has \
                 {available}; free some space or reduce the cache size"
            );
            return Err(io::Error::new(io::ErrorKind::StorageFull, message));
        }
        for start in (0..size).step_by(ALLOCATION_STEP as usize) {
            let len = ALLOCATION_STEP.min(size - start);
            self.health.run("preallocation", || {
                match rustix::fs::fallocate(&self.file, FallocateFlags::empty(), start, len) {
                    Err(Errno::OPNOTSUPP | Errno::NOSYS) => self.file.set_len(size),
                    result => Ok(result?),
                }
            })?;
        }
        Ok(())
    }

    /// Fills an aligned buffer from an aligned offset.
    pub(crate) fn read_into(&self, buffer: &mut [u8], at: u64) -> io::Result<()> {
        #[cfg(test)]
        if intercept(Io::Read(buffer, at)) {
            return Ok(());
        }
        let started = Instant::now();
        self.health.run("read", || self.file.read_exact_at(buffer, at))?;
        self.health.record_read(started.elapsed());
        self.health.read_bytes.add(buffer.len() as u64);
        Ok(())
    }

    /// Reads an aligned range into a new buffer.
    pub(crate) fn read(&self, range: Range<u64>) -> io::Result<Buffer> {
        let mut buffer = Buffer::zeroed(range.end - range.start);
        self.read_into(&mut buffer, range.start)?;
        Ok(buffer)
    }

    /// Writes an aligned buffer at an aligned offset.
    pub(crate) fn write(&self, buffer: &[u8], at: u64) -> io::Result<()> {
        #[cfg(test)]
        if intercept(Io::Write(buffer, at)) {
            return Ok(());
        }
        self.health.run("write", || self.file.write_all_at(buffer, at))?;
        self.health.written_bytes.add(buffer.len() as u64);
        Ok(())
    }

    pub(crate) fn sync(&self) -> io::Result<()> {
        #[cfg(test)]
        if intercept(Io::Sync) {
            return Ok(());
        }
        self.health.run("sync", || self.file.sync_data())
    }

    /// Zeroes any range, and preserves the other bytes of its first and last block.
    pub(crate) fn zero(&self, range: Range<u64>) -> io::Result<()> {
        if range.end - range.start <= MAX_OVERWRITE {
            return self.overwrite(range);
        }
        let whole = range.start.next_multiple_of(BLOCK)..range.end / BLOCK * BLOCK;
        self.overwrite(range.start..whole.start)?;
        self.overwrite(whole.end..range.end)?;
        #[cfg(test)]
        if intercept(Io::Zero(whole.clone())) {
            return Ok(());
        }
        if !self.health.run("erase", || Ok(self.deallocate(&whole)))? {
            let zeroes = Buffer::zeroed(1 << 20);
            for at in whole.clone().step_by(zeroes.len()) {
                self.write(&zeroes[..zeroes.len().min((whole.end - at) as usize)], at)?;
            }
        }
        Ok(())
    }

    fn overwrite(&self, range: Range<u64>) -> io::Result<()> {
        if range.is_empty() {
            return Ok(());
        }
        let Range { start, end } = blocks(range.clone());
        // A bad sector must not prevent the erasure. Other records in these blocks become misses.
        let mut buffer = self.read(start..end).unwrap_or_else(|_| Buffer::zeroed(end - start));
        buffer[(range.start - start) as usize..(range.end - start) as usize].fill(0);
        self.write(&buffer, start)
    }

    /// Zeroes whole blocks without writing them, and returns whether the file system could.
    #[cfg(target_os = "linux")]
    fn deallocate(&self, range: &Range<u64>) -> bool {
        let len = range.end - range.start;
        let apply = |flags| rustix::fs::fallocate(&self.file, flags, range.start, len).is_ok();
        apply(FallocateFlags::ZERO_RANGE)
            || (apply(FallocateFlags::PUNCH_HOLE | FallocateFlags::KEEP_SIZE)
                && apply(FallocateFlags::empty()))
    }

    #[cfg(not(target_os = "linux"))]
    fn deallocate(&self, _: &Range<u64>) -> bool {
        false
    }
}
