//! Reads a quilt from a file column by column, with only a few columns in memory at a time.

use std::{fs::File, io, os::unix::fs::FileExt as _};

use bytes::Bytes;
use wcdn_walrus::{
    Encoding, QuiltPart, QuiltPatchId,
    quilt::{self, NewPatch, QuiltIndex, QuiltPatch, Shape},
};

/// The files of a quilt, each as its first column, its exclusive end column and the BLAKE3 digest of its content.
pub(super) type PatchDigests = Vec<((u16, u16), [u8; 32])>;

/// A quilt in a local file, with its index.
#[derive(Debug)]
pub(super) struct SpooledQuilt {
    columns: QuiltColumnReader,
    index: QuiltIndex,
}

#[derive(Debug)]
struct QuiltColumnReader {
    file: File,
    encoding: Encoding,
    shape: Shape,
    /// The symbol size in bytes.
    symbol_size: usize,
    /// The buffered columns, starting at column `first_buffered`.
    buffered: Vec<Bytes>,
    first_buffered: usize,
}

/// Number of bytes of a row that are read at once.
const CHUNK_SIZE: usize = 64 << 10;

/// Upper bound on the header before a file's content: a name and tags of up to 64 KiB each.
const MAX_HEADER_BYTES: usize = 132 << 10;

impl SpooledQuilt {
    /// Opens a blob of `length` bytes. Returns `None` if it is not a quilt.
    pub(super) fn open(encoding: Encoding, file: File, length: u64) -> io::Result<Option<Self>> {
        let Ok(shape) = Shape::of(encoding, length) else { return Ok(None) };
        let symbol_size = shape.column_len() / usize::from(encoding.rows());
        let mut columns = QuiltColumnReader {
            file,
            encoding,
            shape,
            symbol_size,
            buffered: Vec::new(),
            first_buffered: 0,
        };
        let Ok(count) = quilt::columns_of_index(shape, &columns.read_column(0)?) else {
            return Ok(None);
        };
        let list = (0..count).map(|n| columns.read_column(n)).collect::<io::Result<Vec<_>>>()?;
        let index = QuiltIndex::read_columns(encoding, shape, &list).ok();
        Ok(index.map(|index| Self { columns, index }))
    }

    /// Computes the digest of each file, and skips malformed patches.
    pub(super) fn compute_digests(&mut self) -> io::Result<PatchDigests> {
        let mut digests = Vec::new();
        for patch in self.index.patches() {
            if let Some(digest) = self.columns.digest(patch)? {
                digests.push(((patch.start, patch.end), digest));
            }
        }
        Ok(digests)
    }

    /// Extracts one file. Returns `None` if the quilt has none in these columns.
    pub(super) fn extract_file(&mut self, id: &QuiltPatchId) -> io::Result<Option<QuiltPart>> {
        let mut patches = self.index.patches().iter();
        match patches.find(|patch| patch.start == id.start() && patch.end == id.end()) {
            Some(patch) => self.columns.read_file(patch),
            None => Ok(None),
        }
    }

    /// Extracts the file with this identifier, if the quilt has one.
    pub(super) fn extract_named(&mut self, identifier: &str) -> io::Result<Option<QuiltPart>> {
        match self.index.find(identifier) {
            Some(patch) => self.columns.read_file(patch),
            None => Ok(None),
        }
    }

    /// Extracts the files. Returns `None` unless a publisher would rebuild the identical quilt from them.
    pub(super) fn extract_files_if_reproducible(&mut self) -> io::Result<Option<Vec<QuiltPart>>> {
        let mut parts = Vec::new();
        for patch in self.index.patches() {
            let Some(part) = self.columns.read_file(patch)? else { return Ok(None) };
            parts.push(part);
        }
        let patch = |part: &QuiltPart| NewPatch {
            identifier: part.identifier.clone(),
            tags: part.tags.clone(),
            data: part.content.clone(),
        };
        let rebuilt = quilt::build(self.columns.encoding, parts.iter().map(patch).collect());
        let is_same = match rebuilt {
            Ok(rebuilt) => self.columns.matches_bytes(&rebuilt.blob)?,
            Err(_) => false,
        };
        Ok(is_same.then_some(parts))
    }
}

impl QuiltColumnReader {
    /// Returns one column. Sequential access is the cheapest.
    fn read_column(&mut self, number: u16) -> io::Result<Bytes> {
        let number = usize::from(number);
        if let Some(column) =
            number.checked_sub(self.first_buffered).and_then(|n| self.buffered.get(n))
        {
            return Ok(column.clone());
        }
        let (rows, columns) =
            (usize::from(self.encoding.rows()), usize::from(self.encoding.columns()));
        let count = (CHUNK_SIZE / self.symbol_size).max(1).min(columns.saturating_sub(number));
        let mut buffered = vec![Vec::with_capacity(rows * self.symbol_size); count];
        let mut piece = vec![0; count * self.symbol_size];
        for row in 0..rows {
            let offset = (row * columns + number) * self.symbol_size;
            self.file.read_exact_at(&mut piece, offset as u64)?;
            for (column, symbol) in buffered.iter_mut().zip(piece.chunks_exact(self.symbol_size)) {
                column.extend_from_slice(symbol);
            }
        }
        self.buffered = buffered.into_iter().map(Bytes::from).collect();
        self.first_buffered = number;
        self.buffered.first().cloned().ok_or_else(|| io::ErrorKind::InvalidInput.into())
    }

    /// Reads a file into memory. Returns `None` for a malformed patch.
    fn read_file(&mut self, patch: &QuiltPatch) -> io::Result<Option<QuiltPart>> {
        let columns = (patch.start..patch.end).map(|n| self.read_column(n));
        let columns = columns.collect::<io::Result<Vec<_>>>()?;
        let file = quilt::read_columns(self.shape, &columns, patch.end - patch.start);
        let Ok(quilt::Patch { identifier, tags, data }) = file else { return Ok(None) };
        Ok(Some(QuiltPart { identifier, content: data, tags }))
    }

    /// Computes the BLAKE3 digest of a file's content, which may be almost as large as the quilt. Returns `None` for a
    /// malformed patch.
    fn digest(&mut self, patch: &QuiltPatch) -> io::Result<Option<[u8; 32]>> {
        let (mut hasher, mut head, mut remaining) = (blake3::Hasher::new(), Vec::new(), None);
        for number in patch.start..patch.end {
            let column = self.read_column(number)?;
            let mut content = &column[..];
            let mut rest = match remaining {
                Some(rest) => rest,
                None => {
                    let before = head.len();
                    head.extend_from_slice(&column);
                    match quilt::measure(&head) {
                        Some((content_offset, length)) => {
                            content = &column[content_offset.saturating_sub(before)..];
                            length
                        }
                        // The name or the tags continue in the next column.
                        None if head.len() < MAX_HEADER_BYTES => continue,
                        None => return Ok(None),
                    }
                }
            };
            let count = usize::try_from(rest).unwrap_or(usize::MAX).min(content.len());
            hasher.update(&content[..count]);
            rest -= count as u64;
            remaining = Some(rest);
        }
        Ok((remaining == Some(0)).then(|| *hasher.finalize().as_bytes()))
    }

    /// Returns whether `bytes` equal the quilt's bytes.
    fn matches_bytes(&self, bytes: &[u8]) -> io::Result<bool> {
        if bytes.len() as u64 != self.encoding.symbols() * self.symbol_size as u64 {
            return Ok(false);
        }
        let mut stored = vec![0; CHUNK_SIZE];
        for (n, piece) in bytes.chunks(CHUNK_SIZE).enumerate() {
            let stored = &mut stored[..piece.len()];
            self.file.read_exact_at(stored, (n * CHUNK_SIZE) as u64)?;
            if *stored != *piece {
                return Ok(false);
            }
        }
        Ok(true)
    }
}

#[cfg(test)]
mod tests {
    use std::io::Write as _;

    use super::*;

    const ENCODING: Encoding = Encoding::PUBLIC;

    /// Of one column, of several, of none, and with a name that is longer than a column.
    fn files() -> Vec<NewPatch> {
        let long = "n".repeat(3_000);
        [("a", 90_000), ("b", 5), ("c", 0), (long.as_str(), 700)]
            .map(|(name, length)| NewPatch {
                identifier: name.to_owned(),
                tags: [("content-type".to_owned(), "text/plain".to_owned())].into(),
                data: (0..=250).cycle().take(length).collect::<Vec<u8>>().into(),
            })
            .into()
    }

    fn open(blob: &[u8]) -> Option<SpooledQuilt> {
        let mut file = tempfile::tempfile().unwrap();
        file.write_all(blob).unwrap();
        SpooledQuilt::open(ENCODING, file, blob.len() as u64).unwrap()
    }

    #[test]
    fn file_digests_are_computed_per_column_range() {
        let built = quilt::build(ENCODING, files()).unwrap();
        let digests = open(&built.blob).unwrap().compute_digests().unwrap();
        let expected = files().into_iter().map(|file| {
            let patch = built.index.find(&file.identifier).unwrap();
            ((patch.start, patch.end), *blake3::hash(&file.data).as_bytes())
        });
        assert_eq!(digests, expected.collect::<Vec<_>>());
        assert!(open(b"no quilt").is_none());
    }

    #[test]
    fn quilt_is_split_only_if_it_can_be_rebuilt_identically() {
        let blob = quilt::build(ENCODING, files()).unwrap().blob;
        let parts = open(&blob).unwrap().extract_files_if_reproducible().unwrap().unwrap();
        assert_eq!(parts.len(), 4);
        // Others may leave something behind a file.
        let mut other = blob.to_vec();
        *other.last_mut().unwrap() = 1;
        assert!(open(&other).unwrap().extract_files_if_reproducible().unwrap().is_none());
    }
}
