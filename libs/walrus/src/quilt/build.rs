//! Putting files together into a quilt.

use bytes::Bytes;

use super::{
    HAS_TAGS, INDEX_PREFIX, MAX_INDEX_COLUMNS, PATCH_HEADER, QuiltIndex, QuiltPatch, Tags, VERSION,
};
use crate::{
    Encoding,
    bcs::{put_length, put_map, put_string},
};

/// A file to be put into a quilt.
#[derive(Debug, Clone)]
pub struct NewPatch {
    /// Its name: not empty, no control characters, no blank at its end.
    pub identifier: String,
    /// Its labels.
    pub tags: Tags,
    /// Its content.
    pub data: Bytes,
}

/// A quilt, ready to be stored.
#[derive(Debug, Clone)]
pub struct BuiltQuilt {
    /// The blob.
    pub blob: Bytes,
    /// Where its files are.
    pub index: QuiltIndex,
}

/// Why files make no quilt.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum BuildError {
    /// There are none.
    #[error("a quilt (a Walrus bundle of small files) needs at least one file")]
    Empty,
    /// More files than columns.
    #[error("a quilt (a Walrus bundle of small files) holds at most {most} files, not {count}")]
    TooMany {
        /// Files given.
        count: usize,
        /// Files that fit.
        most: usize,
    },
    /// A name that is not allowed.
    #[error("{identifier:?} is not a valid file name in a Walrus file bundle: {rule}")]
    Identifier {
        /// The name.
        identifier: String,
        /// What it breaks.
        rule: &'static str,
    },
    /// Two files of one name.
    #[error("duplicate file name {identifier:?}")]
    Duplicate {
        /// The name.
        identifier: String,
    },
    /// Tags of more bytes than their length field can tell.
    #[error("the tags of file {identifier:?} are too long")]
    Tags {
        /// Whose tags.
        identifier: String,
    },
    /// More bytes than the largest quilt holds.
    #[error("the files are too large to bundle into one Walrus blob")]
    TooLarge,
}

/// Puts files together into a quilt, by identifier.
///
/// # Errors
/// [`BuildError`] names the file at fault.
pub fn build(encoding: Encoding, mut files: Vec<NewPatch>) -> Result<BuiltQuilt, BuildError> {
    let columns = usize::from(encoding.columns());
    if files.is_empty() {
        return Err(BuildError::Empty);
    }
    if files.len() >= columns {
        return Err(BuildError::TooMany { count: files.len(), most: columns - 1 });
    }
    files.sort_by(|one, other| one.identifier.cmp(&other.identifier));
    check(&files)?;
    let pieces: Vec<Vec<u8>> = files.iter().map(piece).collect::<Result<_, _>>()?;
    let size = symbol_size(encoding, &files, &pieces).ok_or(BuildError::TooLarge)?;
    let column = usize::from(encoding.rows()) * size;
    let (index_bytes, index) = index(&files, &pieces, column).ok_or(BuildError::TooLarge)?;
    let blob = lay_out(encoding, size, &index_bytes, &index, &pieces);
    Ok(BuiltQuilt { blob, index })
}

fn check(files: &[NewPatch]) -> Result<(), BuildError> {
    for NewPatch { identifier, .. } in files {
        let rule = if identifier.is_empty() {
            "it is empty"
        } else if identifier.len() > usize::from(u16::MAX) - 3 {
            "it is too long"
        } else if identifier.ends_with(char::is_whitespace) {
            "it ends with whitespace"
        } else if identifier.contains(char::is_control) {
            "it contains control characters"
        } else {
            continue;
        };
        return Err(BuildError::Identifier { identifier: identifier.clone(), rule });
    }
    match files.windows(2).find(|pair| pair[0].identifier == pair[1].identifier) {
        Some(pair) => Err(BuildError::Duplicate { identifier: pair[0].identifier.clone() }),
        None => Ok(()),
    }
}

/// A file with its header, as it stands in its columns.
fn piece(file: &NewPatch) -> Result<Vec<u8>, BuildError> {
    let mut piece = head(&file.identifier, &file.tags, file.data.len())?;
    piece.extend_from_slice(&file.data);
    Ok(piece)
}

/// What stands before the `length` bytes of a file.
pub(super) fn head(identifier: &str, tags: &Tags, length: usize) -> Result<Vec<u8>, BuildError> {
    let mut body = Vec::new();
    let sized = |body: &mut Vec<u8>, bytes: &[u8]| {
        let size = u16::try_from(bytes.len())
            .map_err(|_| BuildError::Tags { identifier: identifier.to_owned() })?;
        body.extend_from_slice(&size.to_le_bytes());
        body.extend_from_slice(bytes);
        Ok(())
    };
    let mut name = Vec::new();
    put_string(&mut name, identifier);
    sized(&mut body, &name)?;
    let mask = if tags.is_empty() { 0 } else { HAS_TAGS };
    if mask == HAS_TAGS {
        let mut map = Vec::new();
        put_map(&mut map, tags);
        sized(&mut body, &map)?;
    }
    let length = body.len().checked_add(length).and_then(|length| u32::try_from(length).ok());
    let length = length.ok_or(BuildError::TooLarge)?;
    let mut head = Vec::with_capacity(PATCH_HEADER + body.len());
    head.push(VERSION);
    head.extend_from_slice(&length.to_le_bytes());
    head.push(mask);
    head.extend_from_slice(&body);
    Ok(head)
}

/// The smallest even symbol with which everything fits into the columns.
fn symbol_size(encoding: Encoding, files: &[NewPatch], pieces: &[Vec<u8>]) -> Option<usize> {
    let fits = |half: usize| {
        let column = usize::from(encoding.rows()) * 2 * half;
        index(files, pieces, column).is_some_and(|(_, index)| {
            index.patches.last().is_some_and(|last| last.end <= encoding.columns())
        })
    };
    let (mut low, mut high) = (1, 32_767);
    if !fits(high) {
        return None;
    }
    while low < high {
        let middle = low.midpoint(high);
        if fits(middle) {
            high = middle;
        } else {
            low = middle + 1;
        }
    }
    Some(2 * low)
}

/// The index for columns of this many bytes, written and read.
fn index(files: &[NewPatch], pieces: &[Vec<u8>], column: usize) -> Option<(Vec<u8>, QuiltIndex)> {
    // The columns' numbers have a fixed width, so the length of the index is known beforehand.
    let named = || files.iter().map(|file| (&file.identifier, &file.tags));
    let length = write_index(files.len(), named().zip(std::iter::repeat(0))).len();
    let index_columns = (INDEX_PREFIX + length).div_ceil(column);
    if index_columns > MAX_INDEX_COLUMNS {
        return None;
    }
    let mut at = u16::try_from(index_columns).ok()?;
    let mut patches = Vec::with_capacity(files.len());
    for (file, piece) in files.iter().zip(pieces) {
        let start = at;
        at = at.checked_add(u16::try_from(piece.len().div_ceil(column)).ok()?)?;
        let (identifier, tags) = (file.identifier.clone(), file.tags.clone());
        patches.push(QuiltPatch { identifier, start, end: at, tags });
    }
    let ends = patches.iter().map(|patch| patch.end);
    let bytes = write_index(files.len(), named().zip(ends));
    Some((bytes, QuiltIndex { patches }))
}

fn write_index<'a>(
    count: usize,
    files: impl Iterator<Item = ((&'a String, &'a Tags), u16)>,
) -> Vec<u8> {
    let mut bytes = Vec::new();
    put_length(&mut bytes, count);
    for ((identifier, tags), end) in files {
        bytes.extend_from_slice(&end.to_le_bytes());
        put_string(&mut bytes, identifier);
        put_map(&mut bytes, tags);
    }
    bytes
}

/// An index as it stands in its columns.
pub(super) fn whole_index(index: &QuiltIndex) -> Vec<u8> {
    let files = index.patches.iter().map(|patch| ((&patch.identifier, &patch.tags), patch.end));
    with_prefix(&write_index(index.patches.len(), files))
}

fn with_prefix(index: &[u8]) -> Vec<u8> {
    // One that is longer does not fit its columns either, and proves nothing.
    let length = u32::try_from(index.len()).unwrap_or(u32::MAX);
    [&[VERSION], &length.to_le_bytes()[..], index].concat()
}

fn lay_out(
    encoding: Encoding,
    size: usize,
    index_bytes: &[u8],
    index: &QuiltIndex,
    pieces: &[Vec<u8>],
) -> Bytes {
    let (rows, columns) = (usize::from(encoding.rows()), usize::from(encoding.columns()));
    let mut blob = vec![0; rows * columns * size];
    let mut put = |column: usize, bytes: &[u8]| {
        for (n, symbol) in bytes.chunks(size).enumerate() {
            let (row, column) = (n % rows, column + n / rows);
            let at = (row * columns + column) * size;
            blob[at..at + symbol.len()].copy_from_slice(symbol);
        }
    };
    put(0, &with_prefix(index_bytes));
    for (patch, piece) in index.patches.iter().zip(pieces) {
        put(usize::from(patch.start), piece);
    }
    blob.into()
}
