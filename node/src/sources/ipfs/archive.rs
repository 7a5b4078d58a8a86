//! Streaming of part of a file as a CAR archive, which carries many blocks in one response.

use std::{ops::Range, sync::Arc, time::Duration};

use bytes::Bytes;
use tokio::{sync::OwnedSemaphorePermit, time::timeout};
use wcdn_ipfs::{
    Cid,
    car::{InvalidCar, Reader},
};
use wcdn_types::{BlobId, OriginName};
use wcdn_walrus::{AggregatorError, InvalidAnswer};

use super::{
    IpfsClient, IpfsClientInner,
    failover::GatewayLog,
    gateway::{CAR_MEDIA_TYPE, GatewayResponse, record_failure},
    id,
};
use crate::origin::{Need, attempt::AttemptError};

/// A CAR stream being read.
pub(super) struct CarStream {
    /// Cache ID of the file.
    id: BlobId,
    response: GatewayResponse,
    reader: Reader,
    _permit: OwnedSemaphorePermit,
}

/// Timeout for the headers and for each chunk. It is short because single blocks are available as a fallback.
const CAR_READ_TIMEOUT: Duration = Duration::from_secs(3);

/// Maximum blocks to skip before the wanted one. A stream starts with the path from the root, which is already known.
const MAX_SKIPPED_BLOCKS: usize = 8;

impl IpfsClient {
    /// Opens a CAR stream for `range` of a file, from the best gateway that supports CAR and is not in `tried`. Adds
    /// that gateway to `tried`.
    pub(super) async fn open_car_stream(
        &self,
        file: &Cid,
        range: &Range<u64>,
        tried: &mut Vec<OriginName>,
    ) -> Option<CarStream> {
        let IpfsClientInner { pool, http, archives, without_archives, .. } = &*self.shared;
        let _permit = Arc::clone(archives).try_acquire_owned().ok()?;
        let id = id(file);
        let mut ranked = pool.ranked(&id, None);
        ranked.retain(|origin| {
            !tried.contains(origin.name()) && !without_archives.contains_key(origin.name())
        });
        // Skip gateways that failed recently; single blocks are the better choice then.
        let permit = ranked.iter().find_map(|origin| origin.acquire(Need::Hedge).ok())?;
        let origin = Arc::clone(permit.origin());
        tried.push(origin.name().clone());
        let (from, to) = (range.start, range.end.saturating_sub(1));
        let part = format!("dag-scope=entity&entity-bytes={from}:{to}");
        let path = format!("/ipfs/{file}?format=car&car-order=dfs&car-dups=y&{part}");
        let opening = GatewayResponse::open(http, permit, &path, CAR_MEDIA_TYPE, pool.fetch());
        match timeout(CAR_READ_TIMEOUT, opening).await {
            Ok(Ok(mut response)) => {
                response.limit_idle_timeout(CAR_READ_TIMEOUT);
                Some(CarStream { id, response, reader: Reader::new(), _permit })
            }
            Ok(Err(error)) if is_car_unsupported(&error) => {
                without_archives.insert(origin.name().clone(), ());
                None
            }
            Ok(Err(error)) => {
                record_failure(&origin, &id, &error);
                None
            }
            Err(_) => {
                origin.kept_waiting(CAR_READ_TIMEOUT);
                None
            }
        }
    }
}

/// Returns whether the error shows that the gateway does not support CAR.
fn is_car_unsupported(error: &AttemptError) -> bool {
    let AttemptError::Refused(refusal) = error else { return false };
    matches!(
        refusal,
        AggregatorError::BadRequest { .. }
            | AggregatorError::Unexpected { .. }
            | AggregatorError::Invalid(_)
    )
}

impl CarStream {
    /// Returns the block if it is among the next few. `None` means that the stream is no longer usable.
    pub(super) async fn take_block(&mut self, cid: &Cid) -> Option<Bytes> {
        for _ in 0..=MAX_SKIPPED_BLOCKS {
            match self.next_block().await {
                Ok(Some((next, block))) if next == *cid => return Some(block),
                Ok(Some(_)) => {}
                // A gateway ends the stream at the first block that it lacks.
                Ok(None) => return None,
                Err(error) => {
                    record_failure(self.response.origin(), &self.id, &error);
                    return None;
                }
            }
        }
        None
    }

    async fn next_block(&mut self) -> Result<Option<(Cid, Bytes)>, AttemptError> {
        loop {
            match self.reader.next() {
                Ok(Some(block)) => return Ok(Some(block)),
                Ok(None) => {}
                Err(InvalidCar::OtherBlock(_)) => return Err(AttemptError::Lied),
                Err(_) => return Err(AggregatorError::from(InvalidAnswer::Short).into()),
            }
            match self.response.next_chunk().await? {
                Some(bytes) => self.reader.push(bytes),
                None => return Ok(None),
            }
        }
    }

    /// Records that the gateway delivered every wanted block.
    pub(super) fn record_success(self, log: &GatewayLog) {
        log.add(format!("read from {}", self.response.origin().name()));
        self.response.origin().served();
    }
}
