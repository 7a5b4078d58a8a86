//! Which files fit into one quilt, and how long it is. Performs no I/O.

use wcdn_config::Storing;
use wcdn_walrus::Encoding;

/// The limits of a quilt that WCDN builds.
#[derive(Debug, Clone, Copy)]
pub(crate) struct QuiltLimits {
    /// Maximum total size of the files.
    pub(crate) max_bytes: u64,
    pub(crate) max_files: usize,
    pub(crate) encoding: Encoding,
}

/// Maximum number of files per quilt. The index has capacity for a few more.
const MAX_QUILT_FILES: usize = 600;

/// Maximum size in bytes of a symbol: one row of one quilt column.
const MAX_SYMBOL_BYTES: u64 = 65_534;

/// Approximate bytes that a file's identifier and tags take in a quilt, once beside the file and once in the index.
const PATCH_OVERHEAD_BYTES: u64 = 100;

impl QuiltLimits {
    /// Returns limits under which files always fit into a quilt on this network. Each file takes whole columns, and so does
    /// the index.
    pub(crate) fn new(config: &Storing, encoding: Encoding) -> Self {
        let column = u64::from(encoding.rows()) * MAX_SYMBOL_BYTES;
        Self {
            max_bytes: config.quilt_bytes.bytes().min(u64::from(encoding.columns() / 20) * column),
            max_files: MAX_QUILT_FILES.min(usize::from(encoding.columns()) * 9 / 10),
            encoding,
        }
    }

    /// Returns whether this many files, with this total size and largest size, form one quilt.
    pub(crate) fn fits(&self, files: usize, bytes: u64, max_file_size: u64) -> bool {
        bytes <= self.max_bytes
            && files <= self.max_files
            && !self.is_cheaper_as_two_quilts(files as u64, bytes, max_file_size)
    }

    /// Estimates whether one quilt of these files costs more than two would. All columns have the same length, and each
    /// file takes whole columns. A large file among many small ones gets few columns, which makes all of them long and
    /// mostly empty.
    fn is_cheaper_as_two_quilts(&self, files: u64, bytes: u64, max_file_size: u64) -> bool {
        let columns = u64::from(self.encoding.columns());
        let column = bytes.div_ceil(columns.saturating_sub(files).max(1)).min(max_file_size);
        let cost = |bytes| self.encoding.encoded_len(bytes).unwrap_or(u64::MAX);
        files > 1 && cost(columns * column) > cost(bytes).saturating_add(cost(0))
    }
}

/// Returns the length of the smallest quilt in which the index and each file have whole columns.
pub(crate) fn quilt_length(encoding: Encoding, sizes: &[u64]) -> u64 {
    /// The index may take at most this many columns.
    const INDEX_COLUMNS: u64 = 10;
    let (columns, index) =
        (u64::from(encoding.columns()), sizes.len() as u64 * PATCH_OVERHEAD_BYTES);
    let parts = || sizes.iter().map(|size| size + PATCH_OVERHEAD_BYTES).chain([index]);
    let (mut low, mut high) = (index.div_ceil(INDEX_COLUMNS), parts().max().unwrap_or(index));
    while low < high {
        let column = low.midpoint(high);
        if parts().map(|size| size.div_ceil(column)).sum::<u64>() <= columns {
            high = column;
        } else {
            low = column + 1;
        }
    }
    low * columns
}
