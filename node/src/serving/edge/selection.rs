//! The bytes that a request selects, before and after the length of the content is known.

use std::ops::Range;

use http::header::RANGE;

use super::{
    range::{self, Ranges, Resolved},
    request::Request,
};

/// The part of a resource that a response needs.
#[derive(Debug, Clone)]
pub(super) enum ByteSelection<'a> {
    /// No bytes, as for HEAD.
    Metadata,
    All,
    /// A range that must lie within the content.
    Exact(Range<u64>),
    /// The ranges of a `Range` header.
    Header(Ranges<'a>),
}

impl<'a> ByteSelection<'a> {
    /// Returns the selection of a request. `if_range_holds` is called only if the request has a `Range` header.
    pub(super) fn of(request: &'a Request, if_range_holds: impl FnOnce() -> bool) -> Self {
        // Only GET has ranges (RFC 9110 §14.2).
        if request.is_head {
            return Self::Metadata;
        }
        if let Some(range) = &request.byte_range {
            return Self::Exact(range.clone());
        }
        if request.has_conditions && request.headers.contains_key(RANGE) && if_range_holds() {
            return Self::Header(range::of(&request.headers));
        }
        Self::All
    }

    pub(super) fn is_metadata(&self) -> bool {
        matches!(self, Self::Metadata)
    }

    /// Returns whether the request fails for content of `length` bytes, whatever its conditions are.
    pub(super) fn is_out_of_bounds(&self, length: u64) -> bool {
        matches!(self, Self::Exact(range) if range.end > length)
    }

    pub(super) fn is_all(&self) -> bool {
        matches!(self, Self::All)
    }

    /// Returns the ranges that the response describes, for content of `length` bytes.
    pub(super) fn resolve(&self, length: u64) -> Resolved {
        match self {
            Self::Metadata | Self::All => Resolved::Whole,
            Self::Exact(range) if range.is_empty() || range.end > length => Resolved::Unsatisfiable,
            Self::Exact(range) => Resolved::Single(range.clone()),
            Self::Header(ranges) => ranges.resolve(length),
        }
    }

    /// Returns the range that is sent first, or `None` if the response has no bytes of the content.
    pub(super) fn first_range(&self, length: u64) -> Option<Range<u64>> {
        match self.resolve(length) {
            Resolved::Whole => (!self.is_metadata()).then_some(0..length),
            Resolved::Single(range) => Some(range),
            Resolved::Multi(ranges) => ranges.into_iter().next(),
            Resolved::Unsatisfiable => None,
        }
    }

    /// Returns the smallest range that contains all bytes that are sent.
    pub(super) fn span(&self, length: u64) -> Option<Range<u64>> {
        match self.resolve(length) {
            Resolved::Multi(ranges) => {
                ranges.into_iter().reduce(|a, b| a.start.min(b.start)..a.end.max(b.end))
            }
            _ => self.first_range(length),
        }
    }
}

#[cfg(test)]
mod tests {
    use http::HeaderMap;

    use super::*;

    #[test]
    fn a_read_starts_at_the_first_range_and_spans_all_ranges() {
        let headers = HeaderMap::from_iter([(RANGE, "bytes=500-509,0-9,-10".parse().unwrap())]);
        for (selection, first, span) in [
            (ByteSelection::Header(range::of(&headers)), Some(500..510), Some(0..1_000)),
            (ByteSelection::All, Some(0..1_000), Some(0..1_000)),
            (ByteSelection::Exact(5..1_001), None, None),
            (ByteSelection::Metadata, None, None),
        ] {
            assert_eq!(selection.first_range(1_000), first, "{selection:?}");
            assert_eq!(selection.span(1_000), span, "{selection:?}");
        }
    }
}
