//! The sources, the kinds of content, and the cells that do not apply.

use self::{Kind::*, Source::*};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Source {
    OwnDisk,
    Redis,
    /// The first edge in the blob's ring order.
    OwningPeer,
    /// The second edge in a warm blob's ring order. The owner hangs.
    Keeper,
    /// The same edge, if the reading edge is the owner and its disk has failed.
    KeeperOfDisklessOwner,
    OtherRegion,
    /// Another region, with storage nodes that return hashes but no content.
    OtherRegionWithHashes,
    Aggregator,
    StorageNodes,
    IpfsGateway,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    SmallBlob,
    /// A range of a blob that is too large for one cache entry.
    SlicedRange,
    SmallQuiltFile,
    SmallQuiltListing,
    /// A file of a quilt above 4 MiB, which edges read by column.
    LargeQuiltFile,
    LargeQuiltListing,
    SplitFile,
    Ipfs,
}

pub(super) const KINDS: [Kind; 8] = [
    SmallBlob,
    SlicedRange,
    SmallQuiltFile,
    SmallQuiltListing,
    LargeQuiltFile,
    LargeQuiltListing,
    SplitFile,
    Ipfs,
];

/// Cells that should work but do not. The test fails once one of them works.
pub(super) const KNOWN_GAPS: &[(Source, Kind)] = &[
    // The parts of a split file have no CIDs, and the edge does not fall back to the CID of the whole file.
    (IpfsGateway, SplitFile),
];

/// Returns why a source alone cannot supply a kind of content.
pub(super) fn exemption(source: Source, kind: Kind) -> Option<&'static str> {
    match (source, kind) {
        (Redis, SlicedRange) => Some("Redis holds only blobs that fit in one cache entry"),
        (OwningPeer | OtherRegion | OtherRegionWithHashes, Ipfs) => {
            Some("edges do not send IPFS content to each other")
        }
        (OtherRegion, SlicedRange | LargeQuiltFile | LargeQuiltListing) => {
            Some("a part of a blob from another region is verified with hashes from storage nodes")
        }
        (StorageNodes, SmallBlob | SmallQuiltFile | SmallQuiltListing | SplitFile | Ipfs) => {
            Some("only blobs of 4 MiB or more are read from storage nodes")
        }
        (IpfsGateway, SlicedRange) => Some("slices of an IPFS copy cannot be verified"),
        (IpfsGateway, SmallQuiltFile | SmallQuiltListing | LargeQuiltFile | LargeQuiltListing) => {
            Some("only files that are not batched fall back to IPFS")
        }
        _ => None,
    }
}

impl Source {
    /// Returns the `X-Source` of its responses.
    pub(super) fn header(self) -> &'static str {
        match self {
            OwnDisk => "disk",
            Redis => "redis",
            OwningPeer | Keeper | KeeperOfDisklessOwner => "peer",
            OtherRegion | OtherRegionWithHashes => "region",
            Aggregator | StorageNodes => "walrus",
            IpfsGateway => "ipfs",
        }
    }
}
