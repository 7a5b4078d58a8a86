//! The layout of a file that is stored as several blobs.

use std::ops::Range;

use wcdn_types::{BlobId, pb::event::v1 as event};

/// The parts of a split file, in order. There is at least one, and none is empty.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct SplitFile(Box<[SplitPart]>);

#[derive(Debug, PartialEq, Eq)]
struct SplitPart {
    id: BlobId,
    /// The offset in the file.
    start: u64,
    size: u64,
}

/// A byte range of one part.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct PartRange {
    pub(crate) id: BlobId,
    /// The size of the whole part.
    pub(crate) size: u64,
    /// The offsets within the part.
    pub(crate) range: Range<u64>,
}

impl SplitFile {
    /// Returns `None` if the list is empty or malformed.
    pub(super) fn from_wire(wire: &event::SplitFile) -> Option<Self> {
        let mut parts = Vec::with_capacity(wire.parts.len());
        let mut start = 0_u64;
        for part in &wire.parts {
            let id = BlobId::try_from(&part.id[..]).ok()?;
            parts.push(SplitPart { id, start, size: part.size });
            start = start.checked_add(part.size).filter(|_| part.size > 0)?;
        }
        (!parts.is_empty()).then(|| Self(parts.into()))
    }

    pub(super) fn to_wire(&self) -> event::SplitFile {
        let to_wire = |part: &SplitPart| event::SplitPart {
            id: part.id.as_bytes().to_vec().into(),
            size: part.size,
        };
        event::SplitFile { parts: self.0.iter().map(to_wire).collect() }
    }

    /// Returns the total size of the parts.
    pub(crate) fn length(&self) -> u64 {
        self.0.last().map_or(0, |part| part.start + part.size)
    }

    /// Returns the blob ID of each part.
    pub(crate) fn ids(&self) -> impl Iterator<Item = BlobId> {
        self.0.iter().map(|part| part.id)
    }

    /// Returns the start of a range of the file, up to the end of its first part. Returns `None` if the range has no bytes.
    pub(crate) fn locate(&self, range: &Range<u64>) -> Option<PartRange> {
        let index = self.0.partition_point(|part| part.start + part.size <= range.start);
        let SplitPart { id, start, size } = *self.0.get(index).filter(|_| !range.is_empty())?;
        Some(PartRange { id, size, range: range.start - start..size.min(range.end - start) })
    }

    /// Returns the estimated memory usage in bytes.
    pub(super) fn memory_usage(&self) -> usize {
        size_of::<Self>() + size_of_val(&*self.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(sizes: &[u64]) -> Option<SplitFile> {
        let part = |(n, size): (u8, &u64)| event::SplitPart { id: vec![n; 32].into(), size: *size };
        SplitFile::from_wire(&event::SplitFile { parts: (0..).zip(sizes).map(part).collect() })
    }

    #[test]
    fn a_range_is_cut_at_the_end_of_its_first_part() {
        let file = parse(&[10, 10, 3]).unwrap();
        assert_eq!(file.length(), 23);
        for (range, expected) in [
            (0..23, Some((0, 0..10))),
            (9..11, Some((0, 9..10))),
            (10..11, Some((1, 0..1))),
            (22..23, Some((2, 2..3))),
            (23..24, None),
            (Range::default(), None),
        ] {
            let found = file.locate(&range).map(|part| (part.id.as_bytes()[0], part.range));
            assert_eq!(found, expected, "{range:?}");
        }
    }

    #[test]
    fn malformed_part_lists_are_rejected() {
        assert_eq!(parse(&[]), None);
        assert_eq!(parse(&[1, 0]), None);
        assert_eq!(parse(&[u64::MAX, 1]), None);
    }
}
