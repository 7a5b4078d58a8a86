//! Cases for the aggregator.

use std::ops::Range;

use bytes::Bytes;
use tokio::time::Instant;
use wcdn_probe::{
    ProbeFailure,
    aggregator::{self as probe, BlobProbe, RangeResult, VerifiedRead},
};
use wcdn_walrus::{AggregatorError, BlobId, BlobResponse, ObjectId, Stored};

use super::{
    outcome::{CaseResult, REQUEST_TIMEOUT, Stop, ensure, until, within},
    purchases::transfer_timeout,
    session::{Batch, Session},
};
use crate::text::{self, count};

/// Bytes that are read from one end of a part, as for a range that spans two parts.
const BOUNDARY_BYTES: usize = 1_000;

/// Number of files that are read from the batch. The first is large, and the others are alike.
const FILES_READ: usize = 2;

pub(super) async fn missing(session: &Session) -> CaseResult {
    let id = BlobId::from_bytes(rand::random());
    until(session.read_deadline(), async || {
        probe::missing_blob(&session.aggregator).await?;
        within(REQUEST_TIMEOUT, async {
            match session.aggregator.blob(&id).await {
                Err(AggregatorError::BlobNotFound) => Ok("404 BLOB_NOT_FOUND".to_owned()),
                Err(error) => Err(Stop::from(error)),
                Ok(_) => Err(Stop::Failed("200 for a random blob ID".to_owned())),
            }
        })
        .await
    })
    .await
}

pub(super) async fn known_blob(session: &mut Session) -> CaseResult {
    let id = session.known_blob()?;
    read_verified(session, id).await
}

pub(super) async fn read(session: &mut Session) -> CaseResult {
    let id = session.upload()?.purchase.stored.blob_id();
    read_verified(session, id).await
}

pub(super) fn byte_range(session: &Session) -> CaseResult {
    match range_result(session, |read| &read.byte_range)? {
        RangeResult::Ignored => Err(Stop::Failed("a response for another range".to_owned())),
        result => describe_range(result),
    }
}

pub(super) fn range_header(session: &Session) -> CaseResult {
    describe_range(range_result(session, |read| &read.range_header)?)
}

pub(super) async fn length(session: &Session) -> CaseResult {
    let (id, read) = verified_read(session)?;
    let request = async || within(REQUEST_TIMEOUT, session.aggregator.reported_length(id)).await;
    let length = until(session.read_deadline(), request).await?;
    let length = length.ok_or_else(|| Stop::Failed("a response without the length".to_owned()))?;
    ensure(length == read.length, || format!("{length} bytes for a blob of {}", read.length))?;
    Ok(format!("{length} bytes"))
}

pub(super) async fn object(session: &Session) -> CaseResult {
    let Stored::NewlyCreated { blob, object, .. } = &session.upload()?.purchase.stored else {
        return Err(Stop::Skipped("a retry does not report the blob's object".to_owned()));
    };
    let object: ObjectId = object.parse()?;
    let aggregator = session.aggregator.bypassing_cached_404();
    if session.sui.versions(&[object]).await?.value == [None] {
        let reason = "the blob's object is not on the chain; the publisher may burn its objects";
        return Err(Stop::Skipped(reason.to_owned()));
    }
    until(session.read_deadline(), async || {
        let resolved = within(REQUEST_TIMEOUT, aggregator.resolve_object(&object)).await?;
        ensure(resolved.blob == *blob, || format!("blob ID {} instead of {blob}", resolved.blob))?;
        Ok("the ETag has the blob ID".to_owned())
    })
    .await
}

pub(super) async fn batch_list(session: &Session) -> CaseResult {
    let Batch { id, index, .. } = stored_batch(session)?;
    let aggregator = session.aggregator.bypassing_cached_404();
    until(session.read_deadline(), async || {
        let listed = within(REQUEST_TIMEOUT, aggregator.files(session.encoding, id)).await?;
        let listed = listed.patches();
        let expected = index.patches();
        ensure(listed == expected, || match listed.iter().zip(expected).find(|(a, b)| a != b) {
            Some((listed, expected)) => format!("{listed:?} instead of {expected:?}"),
            None => format!("{} files instead of {}", listed.len(), expected.len()),
        })?;
        Ok(format!("{}, as computed", count(index.patches().len() as u64, "file")))
    })
    .await
}

pub(super) async fn batch_files(session: &Session) -> CaseResult {
    let Batch { id, files, index, .. } = stored_batch(session)?;
    let aggregator = session.aggregator.bypassing_cached_404();
    for file in &files[..FILES_READ.min(files.len())] {
        let patch = index.find(&file.identifier).expect("the index was built from these files");
        let patch = patch.id(*id);
        let read = async || expect_body(aggregator.file(&patch), &file.content).await;
        until(session.read_deadline(), read).await?;
    }
    Ok("a large and a small file have the right bytes".to_owned())
}

pub(super) async fn split(session: &Session) -> CaseResult {
    let (id, content) = session.part.as_ref().ok_or_else(|| Stop::needs("publisher.split"))?;
    let aggregator = session.aggregator.bypassing_cached_404();
    let read = async || expect_body(aggregator.blob(id), content).await;
    until(session.read_deadline(), read).await?;

    // The second range is the fallback for a storage node that is down.
    let length = BOUNDARY_BYTES.min(content.len());
    let tail = content.len() - length..content.len();
    if expect_range(session, id, content, tail).await.is_err() {
        expect_range(session, id, content, 0..length).await?;
    }
    Ok(format!("{}, whole and by range", text::bytes(content.len() as u64)))
}

async fn expect_range(
    session: &Session,
    id: &BlobId,
    content: &Bytes,
    range: Range<usize>,
) -> CaseResult<()> {
    let total = content.len() as u64;
    let inclusive = range.start as u64..=range.end as u64 - 1;
    let request = session.aggregator.blob_part(id, inclusive, Some(total));
    let response = within(transfer_timeout(total), request).await?;
    // An aggregator without partial reads returns the whole part, from which an edge takes the range.
    let is_whole = response.body_length() == total;
    let expected = if is_whole { content.clone() } else { content.slice(range) };
    expect_body(async { Ok(response) }, &expected).await
}

async fn read_verified(session: &mut Session, id: BlobId) -> CaseResult {
    let probe = BlobProbe::new(session.encoding, id);
    let deadline = session.read_deadline();
    let read = until(deadline, async || {
        let read = probe.read(&session.aggregator).await?;
        // Later cases judge the ranges, but only this one can request them again.
        let results = [&read.byte_range, &read.range_header];
        let is_complete = !results.iter().any(|it| matches!(it, RangeResult::Incomplete(_)));
        ensure(is_complete || Instant::now() >= deadline, String::new)?;
        Ok(read)
    })
    .await?;
    let seen = format!("verified {} in {} ms", text::bytes(read.length), read.duration.as_millis());
    session.reads.push((id, read));
    Ok(seen)
}

fn verified_read(session: &Session) -> CaseResult<&(BlobId, VerifiedRead)> {
    session.reads.last().ok_or_else(|| Stop::needs("aggregator.read or aggregator.known-blob"))
}

/// Returns the most telling result of one kind of range request, among all blobs that were read.
///
/// A range fails if its storage node is down, and edges then read in another way. A success with one blob therefore
/// outweighs an error with another, but never wrong bytes.
fn range_result(
    session: &Session,
    select: fn(&VerifiedRead) -> &RangeResult,
) -> CaseResult<&RangeResult> {
    let latest = select(&verified_read(session)?.1);
    let find =
        |wanted| session.reads.iter().map(|(_, read)| select(read)).find(|it| **it == wanted);
    let wrong_bytes = find(RangeResult::Wrong(ProbeFailure::Mismatch));
    Ok(wrong_bytes.or_else(|| find(RangeResult::Correct)).unwrap_or(latest))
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
