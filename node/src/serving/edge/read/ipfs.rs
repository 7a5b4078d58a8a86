//! IPFS files and blocks. They are cached under an ID derived from the CID, and fetched by cache fills like blobs.

use std::sync::Arc;

use tokio::time::sleep;

use super::{
    blob, ipfs_range, replicas,
    source::{Content, ReadRequest},
};
use crate::{
    cache::{Lookup, fill::FillSource},
    content::UnavailableReason,
    edge::{
        cache_key::blob_key,
        context::Edge,
        error::{Code, ServeError},
        resource::ipfs_file::{IpfsFile, IpfsSources},
    },
};

/// Looks up a file in memory.
pub(super) fn lookup(edge: &Edge, file: &IpfsFile) -> Lookup {
    let body = if file.is_raw_block {
        edge.ipfs.block_body(&file.cid)
    } else {
        edge.ipfs.file_body(&file.cid)
    };
    match edge.cache.lookup(&blob_key(body.cache_id())) {
        // Walrus may have a replica of a file that gateways did not find.
        Lookup::Refused(UnavailableReason::NotFound)
            if !matches!(file.sources, IpfsSources::CacheOnly | IpfsSources::Gateways) =>
        {
            Lookup::Miss
        }
        cached => cached,
    }
}

/// Opens a file from gateways, or from its replica on Walrus.
pub(super) async fn open(read: &ReadRequest<'_>, file: &IpfsFile) -> Result<Content, ServeError> {
    let from_walrus = || Box::pin(replicas::fetch_walrus_copy_of_cid(read, &file.cid));
    let from_gateways = Box::pin(open_on_gateways(read, file));
    let head_start = match &file.sources {
        IpfsSources::CacheOnly => return Err(not_cached_error()),
        IpfsSources::Gateways => return from_gateways.await,
        IpfsSources::WalrusOnly(error) => return from_walrus().await.ok_or_else(|| error.clone()),
        IpfsSources::WalrusFirst => {
            return match from_walrus().await {
                Some(content) => Ok(content),
                None => from_gateways.await,
            };
        }
        IpfsSources::GatewaysFirst(head_start) => *head_start,
    };
    let hedge = async {
        sleep(head_start).await;
        from_walrus().await
    };
    let result = tokio::select! {
        biased;
        result = from_gateways => result,
        Some(content) = hedge => Ok(content),
    };
    match result {
        Err(error) if replicas::may_be_on_walrus(&error) => from_walrus().await.ok_or(error),
        result => result,
    }
}

async fn open_on_gateways(read: &ReadRequest<'_>, file: &IpfsFile) -> Result<Content, ServeError> {
    match open_through_cache(read, file).await {
        Err(error) if !file.is_raw_block => {
            Box::pin(ipfs_range::fall_back_to_range(read, &file.cid, file.etag(), error)).await
        }
        result => result,
    }
}

async fn open_through_cache(
    read: &ReadRequest<'_>,
    file: &IpfsFile,
) -> Result<Content, ServeError> {
    let edge = read.edge;
    let body = if file.is_raw_block {
        edge.ipfs.block_body(&file.cid)
    } else {
        edge.ipfs.file_body(&file.cid)
    };
    let cache_id = body.cache_id();
    if let Lookup::Refused(reason) = edge.cache.lookup(&blob_key(cache_id)) {
        return Err(reason.into());
    }
    let fills = edge.fills.by(FillSource::Ipfs(Arc::new(body)));
    let content = Box::pin(blob::open(read, &fills, cache_id)).await?;
    Ok(Content { id: file.content_id(), ..content })
}

/// Returns the error for an `only-if-cached` request that misses the cache.
pub(in crate::edge) fn not_cached_error() -> ServeError {
    ServeError::new(
        Code::PreconditionFailed,
        "the request specifies only-if-cached, and the content is not cached",
    )
}
