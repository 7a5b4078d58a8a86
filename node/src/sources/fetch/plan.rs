//! The sources of bytes, and their order for one request.
//!
//! To add a source, add it to [`Source`] and to [`plan`]. Each kind of [`Content`](super::Content) then fails to compile
//! until it says how to read from that source.

use std::time::Duration;

/// A place that may have the requested bytes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Source {
    /// This edge's disk cache.
    Disk,
    /// The edges of this region that are known to keep the content warm.
    Keepers,
    /// The region's Redis.
    Redis,
    /// The memory and disks of any edges in this region. The request makes none of them fetch anything.
    Neighbors,
    /// The caches of other regions.
    Regions,
    /// Walrus, or the IPFS gateways for IPFS content. Walrus is read through the peer that owns the blob, aggregators and
    /// storage nodes. They are one source because each can continue a body that another began.
    Network,
}

impl Source {
    /// Returns the name of the source in a trace.
    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Disk => "disk",
            Self::Keepers => "keepers",
            Self::Redis => "redis",
            Self::Neighbors => "neighbors",
            Self::Regions => "regions",
            Self::Network => "network",
        }
    }
}

/// The facts that decide a plan.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Request {
    pub(crate) kind: Kind,
    pub(crate) has_disk: bool,
    pub(crate) has_redis: bool,
    pub(crate) has_peers: bool,
    pub(crate) has_regions: bool,
    /// Whether the edge knows every purge so far. Until then, another cache could return content that was purged.
    pub(crate) trusts_caches: bool,
}

/// What is being fetched.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Kind {
    /// A Walrus blob, or one slice of it. The parts of a split file are blobs too.
    Blob { is_warm: bool },
    /// One file of a quilt, or its index. The network source may fetch the whole quilt as a blob.
    QuiltPart {
        /// Whether no neighbor had the quilt's index when the same request searched for it.
        has_missed_index: bool,
    },
    /// IPFS content, which edges do not request from each other.
    Ipfs,
}

/// One source in a plan. It starts when the step before it has ended without the content.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Step {
    pub(crate) source: Source,
    /// The time after which it starts even though the step before it is still running.
    pub(crate) hedge_after: Option<Duration>,
}

/// Time for which the network may take before the neighbors are queried too.
///
/// They rarely have a blob that is not known to be warm, so querying them first would slow every miss. But an edge
/// without a working disk does not know which blobs are warm.
const NEIGHBOR_HEDGE_DELAY: Duration = Duration::from_secs(1);

/// Returns the sources to try, cheapest first.
pub(crate) fn plan(request: &Request) -> Vec<Step> {
    let Request { kind, has_disk, trusts_caches, .. } = *request;
    let uses_peers = request.has_peers && trusts_caches && kind != Kind::Ipfs;
    let uses_redis = request.has_redis && trusts_caches && !matches!(kind, Kind::QuiltPart { .. });
    let uses_regions = request.has_regions && trusts_caches && kind != Kind::Ipfs;
    let is_unlikely_in_region =
        matches!(kind, Kind::Blob { is_warm: false } | Kind::QuiltPart { has_missed_index: true });
    let steps = [
        (has_disk, Source::Disk, None),
        (uses_peers && kind == Kind::Blob { is_warm: true }, Source::Keepers, None),
        (uses_redis, Source::Redis, None),
        // Any edge may have a single file, because no edge owns it.
        (
            uses_peers && kind == Kind::QuiltPart { has_missed_index: false },
            Source::Neighbors,
            None,
        ),
        (uses_regions, Source::Regions, None),
        // The regions hold back only the aggregator requests of this step, for as long as their head start lasts.
        (true, Source::Network, uses_regions.then_some(Duration::ZERO)),
        (uses_peers && is_unlikely_in_region, Source::Neighbors, Some(NEIGHBOR_HEDGE_DELAY)),
    ];
    let used = steps.into_iter().filter(|(is_used, ..)| *is_used);
    used.map(|(_, source, hedge_after)| Step { source, hedge_after }).collect()
}

#[cfg(test)]
mod tests {
    use super::{Source::*, *};

    fn sources(request: Request) -> Vec<Source> {
        plan(&request).into_iter().map(|step| step.source).collect()
    }

    #[test]
    fn each_kind_uses_every_source_that_can_have_it_unless_purges_may_be_missing() {
        let cases: [(Kind, &[Source]); 5] = [
            (Kind::Blob { is_warm: true }, &[Disk, Keepers, Redis, Regions, Network]),
            (Kind::Blob { is_warm: false }, &[Disk, Redis, Regions, Network, Neighbors]),
            (Kind::QuiltPart { has_missed_index: false }, &[Disk, Neighbors, Regions, Network]),
            (Kind::QuiltPart { has_missed_index: true }, &[Disk, Regions, Network, Neighbors]),
            (Kind::Ipfs, &[Disk, Redis, Network]),
        ];
        for (kind, expected) in cases {
            let has = |all| Request {
                kind,
                has_disk: all,
                has_redis: all,
                has_peers: all,
                has_regions: all,
                trusts_caches: true,
            };
            assert_eq!(sources(has(true)), expected, "{kind:?}");
            assert_eq!(sources(Request { trusts_caches: false, ..has(true) }), [Disk, Network]);
            assert_eq!(plan(&has(false)), [Step { source: Network, hedge_after: None }]);
        }
    }
}
