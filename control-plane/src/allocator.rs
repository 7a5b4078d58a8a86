//! The control plane's global allocator: mimalloc for small blocks, and the system allocator for large ones.
//!
//! Upload buffers are allocated on one thread and freed on another. mimalloc reclaims such blocks only on every hundredth
//! slow allocation of the first thread, so each thread would retain up to a hundred buffers.
#![expect(unsafe_code, reason = "`GlobalAlloc` is an unsafe trait")]

use std::{
    alloc::{GlobalAlloc, Layout, System},
    ptr,
};

use mimalloc::MiMalloc;

/// Smallest block that comes from the system allocator.
const LARGE_BYTES: usize = 32 << 10;

#[global_allocator]
static ALLOCATOR: SplitAllocator = SplitAllocator;

struct SplitAllocator;

fn allocator_for(size: usize) -> &'static dyn GlobalAlloc {
    if size < LARGE_BYTES { &MiMalloc } else { &System }
}

// SAFETY: callers pass a block's current size, so every call for a block reaches the allocator that owns it.
unsafe impl GlobalAlloc for SplitAllocator {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        // SAFETY: the caller's contract is the same.
        unsafe { allocator_for(layout.size()).alloc(layout) }
    }

    unsafe fn alloc_zeroed(&self, layout: Layout) -> *mut u8 {
        // SAFETY: the caller's contract is the same.
        unsafe { allocator_for(layout.size()).alloc_zeroed(layout) }
    }

    unsafe fn dealloc(&self, block: *mut u8, layout: Layout) {
        // SAFETY: the caller's contract is the same.
        unsafe { allocator_for(layout.size()).dealloc(block, layout) }
    }

    unsafe fn realloc(&self, block: *mut u8, layout: Layout, size: usize) -> *mut u8 {
        if (layout.size() < LARGE_BYTES) == (size < LARGE_BYTES) {
            // SAFETY: the block stays with its allocator.
            return unsafe { allocator_for(size).realloc(block, layout, size) };
        }
        // SAFETY: the caller guarantees that `size` is valid for the alignment. Both blocks hold the copied bytes.
        unsafe {
            let moved = self.alloc(Layout::from_size_align_unchecked(size, layout.align()));
            if !moved.is_null() {
                ptr::copy_nonoverlapping(block, moved, layout.size().min(size));
                self.dealloc(block, layout);
            }
            moved
        }
    }
}

#[cfg(test)]
mod tests {
    use super::LARGE_BYTES;

    #[test]
    fn block_keeps_its_bytes_when_it_moves_between_allocators() {
        let expected: Vec<u8> = (0..=250).cycle().take(LARGE_BYTES - 1).collect();
        let mut block = expected.clone();
        for capacity in [LARGE_BYTES, 100 * LARGE_BYTES, LARGE_BYTES, LARGE_BYTES - 1] {
            block.reserve_exact(capacity - block.len());
            block.shrink_to(capacity);
            assert_eq!((block.capacity(), &block), (capacity, &expected));
        }
    }
}
