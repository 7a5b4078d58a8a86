//! Quilts: many small files in one blob.
//!
//! A quilt has the matrix of a blob, but is written column by column, so that a file occupies
//! whole columns:
//!
//! ```text
//! column 0…   0x01 ‖ u32 LE length ‖ BCS index
//! each file   0x01 ‖ u32 LE length of what follows the header ‖ mask (bit 0: has tags)
//!             ‖ u16 LE ‖ BCS name ‖ [u16 LE ‖ BCS tags] ‖ data
//! ```

mod build;
mod columns;
mod list;

use std::collections::BTreeMap;

use bytes::Bytes;
use wcdn_types::{BlobId, QuiltPatchId};

use self::columns::Columns;
pub use self::{
    build::{BuildError, BuiltQuilt, NewPatch, build},
    columns::Shape,
};
use crate::{Encoding, bcs::Reader};

/// Labels of a file, such as its content type.
pub type Tags = BTreeMap<String, String>;

/// The table of contents of a quilt.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct QuiltIndex {
    /// By identifier, as the index has them.
    patches: Vec<QuiltPatch>,
}

/// One file of a quilt.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct QuiltPatch {
    /// Its name, unique in the quilt.
    pub identifier: String,
    /// Its first column.
    pub start: u16,
    /// One past its last column.
    pub end: u16,
    /// Its labels.
    pub tags: Tags,
}

/// A file taken out of a quilt.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Patch {
    /// Its name.
    pub identifier: String,
    /// Its labels.
    pub tags: Tags,
    /// Its content.
    pub data: Bytes,
}

/// Bytes that are no quilt, or columns that hold no file of it.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum QuiltError {
    /// The blob does not have the length that a quilt's matrix has.
    #[error("a blob of {length} bytes cannot be a quilt (a Walrus bundle of small files)")]
    Shape {
        /// Bytes of the blob.
        length: u64,
    },
    /// A version other than 1.
    #[error("unsupported quilt version {0}")]
    Version(u8),
    /// What should be there is not.
    #[error("the quilt's {what} is malformed")]
    Malformed {
        /// What was being read.
        what: &'static str,
    },
    /// The columns are none of this quilt's.
    #[error(
        "the file's ID points outside its Walrus file bundle (position {start}..{end} of {columns})"
    )]
    Columns {
        /// First column.
        start: u16,
        /// One past the last.
        end: u16,
        /// Columns of the quilt.
        columns: u16,
    },
}

/// The format version, which is the first byte of every quilt.
pub const VERSION: u8 = 1;

/// Version and length before the index.
const INDEX_PREFIX: usize = 5;

/// Version, length and mask before a file.
const PATCH_HEADER: usize = 6;

/// In the mask: the file has tags.
const HAS_TAGS: u8 = 1;

/// Columns an index may take.
const MAX_INDEX_COLUMNS: usize = 10;

impl QuiltIndex {
    /// Reads the index of a quilt given as slices that follow each other.
    ///
    /// # Errors
    /// [`QuiltError`] when the blob is no quilt.
    pub fn read(encoding: Encoding, quilt: &[Bytes]) -> Result<Self, QuiltError> {
        Self::of(encoding, &Columns::of(encoding, quilt)?)
    }

    /// Reads it out of the first columns of a quilt, given one after the other: as many as
    /// [`columns_of_index`] says.
    ///
    /// # Errors
    /// [`QuiltError`] when there is no index in them.
    pub fn read_columns(
        encoding: Encoding,
        shape: Shape,
        columns: &[Bytes],
    ) -> Result<Self, QuiltError> {
        Self::of(encoding, &Columns::given(shape, columns))
    }

    fn of(encoding: Encoding, columns: &Columns) -> Result<Self, QuiltError> {
        let malformed = QuiltError::Malformed { what: "index" };
        let length = index_length(columns)?;
        let mut bytes = vec![0; length];
        columns.read(INDEX_PREFIX, &mut bytes);
        let first = (INDEX_PREFIX + length).div_ceil(columns.len());
        let first = u16::try_from(first).map_err(|_| malformed.clone())?;
        let patches = read_patches(&bytes, first, encoding.columns()).ok_or(malformed)?;
        Ok(Self { patches })
    }

    /// Every file, in the order of the index.
    pub fn patches(&self) -> &[QuiltPatch] {
        &self.patches
    }

    /// The file of this name. Readers go by the first one if a hostile index repeats a name.
    pub fn find(&self, identifier: &str) -> Option<&QuiltPatch> {
        self.patches.iter().find(|patch| patch.identifier == identifier)
    }
}

/// How many columns the index takes, of a quilt of which the first is given.
///
/// # Errors
/// [`QuiltError`] when no index begins there.
pub fn columns_of_index(shape: Shape, first: &Bytes) -> Result<u16, QuiltError> {
    let columns = Columns::given(shape, std::slice::from_ref(first));
    let count = (INDEX_PREFIX + index_length(&columns)?).div_ceil(columns.len());
    u16::try_from(count).map_err(|_| QuiltError::Malformed { what: "index" })
}

fn index_length(columns: &Columns) -> Result<usize, QuiltError> {
    let mut prefix = [0; INDEX_PREFIX];
    columns.read(0, &mut prefix);
    if prefix[0] != VERSION {
        return Err(QuiltError::Version(prefix[0]));
    }
    let length = u32::from_le_bytes([prefix[1], prefix[2], prefix[3], prefix[4]]);
    let most = columns.total().min(MAX_INDEX_COLUMNS * columns.len()) - INDEX_PREFIX;
    let length = usize::try_from(length).ok().filter(|length| *length <= most);
    length.ok_or(QuiltError::Malformed { what: "index" })
}

fn read_patches(bytes: &[u8], first: u16, columns: u16) -> Option<Vec<QuiltPatch>> {
    let mut reader = Reader::new(bytes);
    let count = reader.length()?;
    let mut patches = Vec::new();
    let mut start = first;
    // A file takes at least one column, so there are no more of them than columns.
    for _ in 0..count.min(usize::from(columns) + 1) {
        let end = reader.u16()?;
        let (identifier, tags) = (reader.string()?, reader.map()?);
        if end <= start || end > columns {
            return None;
        }
        patches.push(QuiltPatch { identifier, start, end, tags });
        start = end;
    }
    (patches.len() == count && reader.is_at_end()).then_some(patches)
}

impl QuiltPatch {
    /// The id of this file in the quilt `quilt`.
    pub fn id(&self, quilt: BlobId) -> QuiltPatchId {
        QuiltPatchId::new(quilt, self.start, self.end).expect("an index has files in order")
    }

    /// What stands before the content in the columns of this file, if that has `length` bytes; `None` where no
    /// file can be so.
    pub fn head(&self, length: u64) -> Option<Vec<u8>> {
        build::head(&self.identifier, &self.tags, usize::try_from(length).ok()?).ok()
    }
}

/// Takes the file at columns `start..end` out of a quilt, without its index.
///
/// # Errors
/// [`QuiltError`] when the blob is no quilt or there is no file at these columns.
pub fn read_patch(
    encoding: Encoding,
    quilt: &[Bytes],
    start: u16,
    end: u16,
) -> Result<Patch, QuiltError> {
    let columns = Columns::of(encoding, quilt)?;
    if start >= end || end > encoding.columns() {
        return Err(QuiltError::Columns { start, end, columns: encoding.columns() });
    }
    read_at(&columns, usize::from(start) * columns.len(), end - start)
}

/// How many bytes stand before the content of a file, of which the first column is given, and how many the content has.
/// `None` where that is no file, or the name and the tags go on in the next column.
pub fn measure(first: &[u8]) -> Option<(usize, u64)> {
    let number =
        |at: usize| Some(usize::from(u16::from_le_bytes(*first.get(at..)?.first_chunk()?)));
    let (header, _) = first.split_first_chunk::<PATCH_HEADER>()?;
    let length = u32::from_le_bytes([header[1], header[2], header[3], header[4]]);
    let mut head = PATCH_HEADER + 2 + number(PATCH_HEADER)?;
    if header[5] & HAS_TAGS != 0 {
        head += 2 + number(head)?;
    }
    let content = u64::from(length).checked_sub((head - PATCH_HEADER) as u64)?;
    (header[0] == VERSION && head <= first.len()).then_some((head, content))
}

/// Takes a file out of its own columns, given one after the other.
///
/// # Errors
/// [`QuiltError`] when there is none in them.
pub fn read_columns(shape: Shape, columns: &[Bytes], count: u16) -> Result<Patch, QuiltError> {
    read_at(&Columns::given(shape, columns), 0, count)
}

fn read_at(columns: &Columns, at: usize, count: u16) -> Result<Patch, QuiltError> {
    let room = usize::from(count) * columns.len();
    let malformed = QuiltError::Malformed { what: "file" };
    if room < PATCH_HEADER {
        return Err(malformed);
    }
    let mut header = [0; PATCH_HEADER];
    columns.read(at, &mut header);
    if header[0] != VERSION {
        return Err(QuiltError::Version(header[0]));
    }
    let length = u32::from_le_bytes([header[1], header[2], header[3], header[4]]);
    let length = usize::try_from(length).map_err(|_| malformed.clone())?;
    if length > room - PATCH_HEADER {
        return Err(malformed);
    }
    let mut bytes = vec![0; length];
    columns.read(at + PATCH_HEADER, &mut bytes);
    parse_patch(bytes.into(), header[5]).ok_or(malformed)
}

fn parse_patch(bytes: Bytes, mask: u8) -> Option<Patch> {
    let mut reader = Reader::new(&bytes);
    let identifier = reader.sized(|inner| inner.string())?;
    let tags = match mask & HAS_TAGS {
        0 => Tags::new(),
        _ => reader.sized(|inner| inner.map())?,
    };
    let data = bytes.slice(reader.position()..);
    Some(Patch { identifier, tags, data })
}

#[cfg(test)]
mod tests;
