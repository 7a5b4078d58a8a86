//! Cases for the aggregator.

use bytes::Bytes;
use tokio::time::Instant;
use wcdn_probe::aggregator::{self as probe, BlobProbe, RangeResult, VerifiedRead};
use wcdn_walrus::{AggregatorError, BlobId, BlobResponse, ObjectId, Stored};

use super::{
    case::{CaseResult, REQUEST_TIMEOUT, Stop, ensure, until, within},
    purchases::transfer_timeout,
    session::{Batch, Session},
};
use crate::text::{self, count};

/// Bytes that are read from the end of a part, as for a range that continues in the next one.
const PART_TAIL_BYTES: usize = 1_000;

pub(super) async fn missing(session: &Session) -> CaseResult {
    probe::missing_blob(&session.aggregator).await?;
    let id = BlobId::from_bytes(rand::random());
    within(REQUEST_TIMEOUT, async {
        match session.aggregator.blob(&id).await {
            Err(AggregatorError::BlobNotFound) => Ok("404 BLOB_NOT_FOUND".to_owned()),
            Err(error) => Err(Stop::from(error)),
            Ok(_) => Err(Stop::Failed("200 for a random blob ID".to_owned())),
        }
    })
    .await
}

pub(super) async fn known_blob(session: &mut Session) -> CaseResult {
    let id = session.known_blob()?;
    read_verified(session, id, Instant::now()).await
}

pub(super) async fn read(session: &mut Session) -> CaseResult {
    let id = session.upload()?.purchase.stored.blob_id();
    let deadline = session.visible_by;
    read_verified(session, id, deadline).await
}

pub(super) fn byte_range(session: &Session) -> CaseResult {
    match &verified_read(session)?.1.byte_range {
        RangeResult::Ignored => Err(Stop::Failed("a response for another range".to_owned())),
        result => describe_range(result),
    }
}

pub(super) fn range_header(session: &Session) -> CaseResult {
    describe_range(&verified_read(session)?.1.range_header)
}

pub(super) async fn length(session: &Session) -> CaseResult {
    let (id, read) = verified_read(session)?;
    let length = within(REQUEST_TIMEOUT, session.aggregator.blob_length(id)).await?;
    ensure(length == read.length, || format!("{length} bytes for a blob of {}", read.length))?;
    Ok(format!("{length} bytes"))
}

pub(super) async fn object(session: &Session) -> CaseResult {
    let Stored::NewlyCreated { blob, object, .. } = &session.upload()?.purchase.stored else {
        return Err(Stop::needs("publisher.upload"));
    };
    let object: ObjectId = object.parse()?;
    if session.sui.versions(&[object]).await?.value == [None] {
        let reason = "the blob's object is not on the chain; the publisher may burn its objects";
        return Err(Stop::Skipped(reason.to_owned()));
    }
    until(session.visible_by, async || {
        let resolved = within(REQUEST_TIMEOUT, session.aggregator.resolve_object(&object)).await?;
        ensure(resolved.blob == *blob, || format!("blob ID {} instead of {blob}", resolved.blob))?;
        Ok("the ETag has the blob ID".to_owned())
    })
    .await
}

pub(super) async fn batch_list(session: &Session) -> CaseResult {
    let Batch { id, index, .. } = stored_batch(session)?;
    until(session.visible_by, async || {
        let listed =
            within(REQUEST_TIMEOUT, session.aggregator.files(session.encoding, id)).await?;
        ensure(listed.patches() == index.patches(), || {
            let listed: String = format!("{:?}", listed.patches()).chars().take(300).collect();
            format!("{listed} instead of {:?}", index.patches())
        })?;
        Ok(format!("{}, as computed", count(index.patches().len() as u64, "file")))
    })
    .await
}

pub(super) async fn batch_files(session: &Session) -> CaseResult {
    let Batch { id, files, index } = stored_batch(session)?;
    for file in files {
        let patch = index.find(&file.identifier).expect("the index was built from these files");
        let patch = patch.id(*id);
        let read = async || expect_body(session.aggregator.file(&patch), &file.content).await;
        until(session.visible_by, read).await?;
    }
    Ok(format!("{}, with the right bytes", count(files.len() as u64, "file")))
}

pub(super) async fn split(session: &Session) -> CaseResult {
    let (id, content) = session.part.as_ref().ok_or_else(|| Stop::needs("publisher.split"))?;
    let total = content.len() as u64;
    let read = async || expect_body(session.aggregator.blob(id), content).await;
    until(session.visible_by, read).await?;

    let start = content.len().saturating_sub(PART_TAIL_BYTES);
    let request = session.aggregator.blob_part(id, start as u64..=total - 1, Some(total));
    let response = within(transfer_timeout(total), request).await?;
    // An aggregator without partial reads returns the whole part, from which an edge takes the range.
    let expected = if response.offset() == 0 { content.clone() } else { content.slice(start..) };
    expect_body(async { Ok(response) }, &expected).await?;
    Ok(format!("{}, whole and from the end", text::bytes(total)))
}

async fn read_verified(session: &mut Session, id: BlobId, deadline: Instant) -> CaseResult {
    let probe = BlobProbe::new(session.encoding, id);
    let read = until(deadline, async || Ok(probe.read(&session.aggregator).await?)).await?;
    let seen = format!("verified {} in {} ms", text::bytes(read.length), read.duration.as_millis());
    session.read = Some((id, read));
    Ok(seen)
}

fn verified_read(session: &Session) -> CaseResult<&(BlobId, VerifiedRead)> {
    session.read.as_ref().ok_or_else(|| Stop::needs("aggregator.read or aggregator.known-blob"))
}

fn stored_batch(session: &Session) -> CaseResult<&Batch> {
    session.batch.as_ref().ok_or_else(|| Stop::needs("publisher.batch"))
}

fn describe_range(result: &RangeResult) -> CaseResult {
    match result {
        RangeResult::Correct => Ok("the requested bytes".to_owned()),
        RangeResult::Ignored => Ok("the whole blob, as from a caching proxy".to_owned()),
        RangeResult::Wrong(failure) | RangeResult::Incomplete(failure) => Err(failure.into()),
        RangeResult::Untested => Err(Stop::Skipped("the blob is too short".to_owned())),
    }
}

/// Checks that a response has exactly the `expected` bytes.
async fn expect_body(
    request: impl Future<Output = Result<BlobResponse, AggregatorError>>,
    expected: &Bytes,
) -> CaseResult<()> {
    let length = expected.len() as u64;
    within(transfer_timeout(length), async {
        let response = request.await?;
        let announced = response.body_length();
        ensure(announced == length, || format!("{announced} bytes instead of {length}"))?;
        let body = probe::collect_body(response).await?;
        ensure(body == *expected, || format!("{length} bytes that differ from those stored"))
    })
    .await
}
