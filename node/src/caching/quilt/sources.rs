//! The plan for a file or the index of a quilt, and how each is read from each source.

use std::{future::ready, sync::Arc, time::Duration};

use futures_util::future::BoxFuture;
use tokio::time::Instant;
use wcdn_types::{BlobId, ContentId, QuiltPatchId};

use super::{CachedQuiltIndex, File, PeerFile, QuiltServeError, Quilts, Sourced, StoredFile};
use crate::{
    cache::fill::error::FillError,
    clients::Account,
    content::ServedFrom,
    fetch::{
        self, Content, Latch, Read, SetOnDrop,
        plan::{Kind, Request, Source, plan},
        trace::Trace,
    },
};

/// A file that was found.
pub(crate) enum FoundFile {
    Fetched(File),
    /// A file on a peer that is too large for memory, and is read in ranges.
    OnPeer(Box<StoredFile>),
}

/// The read of a quilt's index that resolved a file's name.
#[derive(Debug, Clone, Copy)]
pub(crate) struct IndexRead {
    pub(crate) started_at: Instant,
    pub(crate) source: ServedFrom,
}

/// One read of a file or an index.
pub(super) struct PartRead<'a, P> {
    quilts: &'a Quilts,
    account: &'a Account,
    patience: Duration,
    part: P,
    /// Set when the head start of other regions is over.
    released: Latch,
    trace: Trace,
}

#[derive(Debug, Clone, Copy)]
pub(super) struct FilePart {
    pub(super) id: QuiltPatchId,
    /// Set if the request has waited for the index. The hedge delay then includes that wait.
    pub(super) index_read: Option<IndexRead>,
    /// Whether the caller can use [`FoundFile::OnPeer`].
    pub(super) accepts_peer_ranges: bool,
}

#[derive(Debug, Clone, Copy)]
pub(super) struct IndexPart(pub(super) BlobId);

type PartResult<T> = Read<(T, ServedFrom), QuiltServeError>;

impl<'a, P> PartRead<'a, P> {
    /// Creates a read that is traced as a fetch of `content`.
    pub(super) fn new(
        quilts: &'a Quilts,
        account: &'a Account,
        patience: Duration,
        part: P,
        content: ContentId,
    ) -> Self {
        let trace = quilts.fills().traces().start(content);
        Self { quilts, account, patience, part, released: Latch::default(), trace }
    }

    /// Returns the part from the first source that has it.
    pub(super) async fn run<T>(self, index_read: Option<IndexRead>) -> Sourced<T>
    where
        Self: Content<Output = (T, ServedFrom), Error = QuiltServeError>,
    {
        let fills = self.quilts.fills();
        let has_missed_index = index_read
            .is_some_and(|index| matches!(index.source, ServedFrom::Walrus | ServedFrom::Region));
        let plan = plan(&Request {
            kind: Kind::QuiltPart { has_missed_index },
            has_disk: self.quilts.cache().disk().is_some(),
            has_redis: fills.redis().is_some(),
            has_peers: fills.trusted_peers().is_some(),
            has_regions: fills.regions().is_some(),
            trusts_caches: fills.log().positions.trusts_caches(),
        });
        if !plan.iter().any(|step| step.source == Source::Regions) {
            self.released.set();
        }
        fetch::run(&self, &plan, &self.trace).await?.ok_or_else(|| FillError::Abandoned.into())
    }

    async fn read_regions<T>(&self, read: impl Future<Output = Option<T>>) -> PartResult<T> {
        let _release = SetOnDrop(&self.released);
        found(read.await, ServedFrom::Region)
    }

    async fn read_network<T>(&self, read: impl Future<Output = Sourced<T>>) -> PartResult<T> {
        self.released.wait().await;
        let result = read.await;
        if !matches!(result, Ok((_, ServedFrom::Memory | ServedFrom::Disk | ServedFrom::Redis))) {
            self.trace.add_detail_of_blob();
        }
        // In an outage, aggregators can fail sooner than a distant region responds.
        result.map_or_else(Read::Failed, Read::Found)
    }
}

impl Content for PartRead<'_, FilePart> {
    type Output = (FoundFile, ServedFrom);
    type Error = QuiltServeError;

    fn read(&self, source: Source) -> BoxFuture<'_, PartResult<FoundFile>> {
        let Self { quilts, account, patience, .. } = *self;
        let FilePart { id, index_read, accepts_peer_ranges } = self.part;
        match source {
            Source::Disk => Box::pin(async move {
                let entry = quilts.load_stored(id, patience).await;
                found(entry.map(File::Entry).map(FoundFile::Fetched), ServedFrom::Disk)
            }),
            Source::Neighbors => Box::pin(async move {
                let file = match quilts.file_from_peers(id, account).await {
                    Some(PeerFile::Entry(entry)) => Some(FoundFile::Fetched(File::Entry(entry))),
                    Some(PeerFile::Large(file)) if accepts_peer_ranges => {
                        Some(FoundFile::OnPeer(file))
                    }
                    Some(PeerFile::Large(_)) | None => None,
                };
                found(file, ServedFrom::Peer)
            }),
            Source::Regions => Box::pin(self.read_regions(async move {
                let file = Box::pin(quilts.file_from_regions(id, account, &self.released)).await;
                file.map(FoundFile::Fetched)
            })),
            Source::Network => Box::pin(self.read_network(async move {
                let started_at = index_read.map_or_else(Instant::now, |index| index.started_at);
                let read = quilts.file_by_strategy(id, account, patience, started_at, &self.trace);
                let (file, source) = Box::pin(read).await?;
                Ok((FoundFile::Fetched(file), source))
            })),
            // These hold whole quilts, which the network step reads through a cache fill.
            Source::Keepers | Source::Redis => Box::pin(ready(Read::Missing)),
        }
    }
}

impl Content for PartRead<'_, IndexPart> {
    type Output = (Arc<CachedQuiltIndex>, ServedFrom);
    type Error = QuiltServeError;

    fn read(&self, source: Source) -> BoxFuture<'_, PartResult<Arc<CachedQuiltIndex>>> {
        let Self { quilts, account, patience, part: IndexPart(id), .. } = *self;
        match source {
            Source::Disk => {
                Box::pin(
                    async move { found(quilts.stored_index(id, patience).await, ServedFrom::Disk) },
                )
            }
            Source::Neighbors => Box::pin(async move {
                found(quilts.index_from_peers(id, account).await, ServedFrom::Peer)
            }),
            Source::Regions => {
                let read = Box::pin(quilts.index_from_regions(id, account, &self.released));
                Box::pin(self.read_regions(read))
            }
            Source::Network => {
                let read = Box::pin(quilts.index_by_strategy(id, account, patience, &self.trace));
                Box::pin(self.read_network(read))
            }
            // These hold whole quilts, which the network step reads through a cache fill.
            Source::Keepers | Source::Redis => Box::pin(ready(Read::Missing)),
        }
    }
}

fn found<T>(part: Option<T>, source: ServedFrom) -> PartResult<T> {
    part.map(|part| (part, source)).into()
}
