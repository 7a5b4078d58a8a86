//! Finds and damages content in a cache file, without depending on its format.

use std::{
    fs::{self, File},
    os::unix::fs::FileExt,
    path::Path,
};

/// Returns the position of 32 bytes of `content`, from `offset` on, in the file.
pub(super) fn find(file: &Path, content: &[u8], offset: usize) -> Option<u64> {
    let position = memchr::memmem::find(&fs::read(file).unwrap(), &content[offset..offset + 32]);
    position.map(|position| position as u64)
}

/// Returns whether the file holds the end of `content`, which is written last.
pub(super) fn holds(file: &Path, content: &[u8]) -> bool {
    find(file, content, content.len() - 32).is_some()
}

/// Flips one bit in the stored copy of the byte at `offset` of `content`.
pub(super) fn flip_bit(file: &Path, content: &[u8], offset: usize) {
    let position = find(file, content, offset).expect("the content is in the cache file");
    let file = File::options().write(true).open(file).unwrap();
    file.write_all_at(&[content[offset] ^ 1], position).unwrap();
    file.sync_data().unwrap();
}
