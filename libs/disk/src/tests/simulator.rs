//! An in-memory disk that loses unsynced writes, and the hook that redirects a device to it.

use std::{cell::RefCell, collections::BTreeMap, ops::Range};

use bytes::Bytes;

use crate::format::{BLOCK, Superblock};

static ZEROES: [u8; BLOCK as usize] = [0; BLOCK as usize];

type Hook = Box<dyn FnMut(Io<'_>)>;

thread_local! {
    static HOOK: RefCell<Option<Hook>> = const { RefCell::new(None) };
}

/// A block-aligned operation of a device.
pub(crate) enum Io<'a> {
    Read(&'a mut [u8], u64),
    Write(&'a [u8], u64),
    Zero(Range<u64>),
    Sync,
}

/// Passes an operation to this thread's hook, and returns whether there is one.
pub(crate) fn intercept(io: Io<'_>) -> bool {
    HOOK.with_borrow_mut(|hook| hook.as_mut().map(|hook| hook(io)).is_some())
}

/// Redirects this thread's I/O to a hook until it is dropped.
pub(super) struct Redirect;

impl Redirect {
    pub(super) fn to(hook: impl FnMut(Io<'_>) + 'static) -> Self {
        HOOK.set(Some(Box::new(hook)));
        Self
    }
}

impl Drop for Redirect {
    fn drop(&mut self) {
        HOOK.set(None);
    }
}

/// A sparse file of blocks, each of which is written atomically.
#[derive(Clone, Default)]
pub(super) struct Image {
    blocks: BTreeMap<u64, Bytes>,
    /// The content that each write since the last sync replaced, oldest first.
    undo: Vec<(u64, Option<Bytes>)>,
}

impl Image {
    pub(super) fn apply(&mut self, io: Io<'_>) {
        match io {
            Io::Read(buffer, at) => {
                buffer.chunks_mut(ZEROES.len()).for_each(|block| block.copy_from_slice(&ZEROES));
                for (start, block) in self.blocks.range(at..at + buffer.len() as u64) {
                    buffer[(start - at) as usize..][..block.len()].copy_from_slice(block);
                }
            }
            Io::Write(buffer, at) => {
                for (at, block) in (at..).step_by(ZEROES.len()).zip(buffer.chunks(ZEROES.len())) {
                    self.undo.push((at, self.blocks.insert(at, Bytes::copy_from_slice(block))));
                }
            }
            Io::Zero(range) => {
                let zeroed = self.blocks.extract_if(range, |_, _| true);
                self.undo.extend(zeroed.map(|(at, block)| (at, Some(block))));
            }
            Io::Sync => self.undo.clear(),
        }
    }

    /// Returns the file after a power loss. Each block can have any version since the last sync.
    pub(super) fn crash(&self, mut is_lost: impl FnMut() -> bool) -> Self {
        let mut blocks = self.blocks.clone();
        for (at, previous) in self.undo.iter().rev().filter(|_| is_lost()) {
            match previous {
                Some(block) => blocks.insert(*at, block.clone()),
                None => blocks.remove(at),
            };
        }
        Self { blocks, undo: Vec::new() }
    }

    /// Returns the oldest live generation, if the file has a superblock.
    pub(super) fn tail(&self) -> Option<u64> {
        Some(Superblock::decode(self.blocks.get(&0)?).ok()?.tail)
    }
}
