//! Reads of objects that are stored as several blobs.
//!
//! Each part is read and verified like an object of its own, so that neither a range nor a failover touches the other parts.

use std::{ops::Range, sync::Arc};

use bytes::Bytes;
use futures_util::{
    StreamExt as _, TryStreamExt as _,
    stream::{self, BoxStream},
};
use wcdn_proto::{ContentId, pb::admin::v1::VersionState};
use wcdn_store::{publishing::split::SplitPart, s3::model::ObjectContent};

use super::download::{self, BLOCKED_MESSAGE};
use crate::s3::{
    api::S3Api,
    error::{S3Code, S3Result},
};

type Chunks = BoxStream<'static, S3Result<Bytes>>;

/// Like [`download::start`], for an object that may be split.
pub(super) async fn start(
    s3: &S3Api,
    content: &ObjectContent,
    range: Range<u64>,
) -> S3Result<Chunks> {
    if !content.version.is_split() {
        return download::start(s3, content, range).await;
    }
    Box::pin(start_split(s3, content, range)).await
}

async fn start_split(s3: &S3Api, content: &ObjectContent, range: Range<u64>) -> S3Result<Chunks> {
    let ObjectContent { file, version, .. } = content;
    let is_stored = matches!(version.stored.state, VersionState::Certified | VersionState::Expired);
    let error = if is_stored {
        S3Code::ServiceUnavailable
            .error("the object was overwritten or deleted during the read; retry")
    } else {
        match download::start(s3, content, range.clone()).await {
            Ok(chunks) => return Ok(chunks),
            // Certification may have just removed the spool entry.
            Err(error) => error,
        }
    };
    let store = &s3.records.store;
    let parts = store.in_time(store.split_parts(file, version.number)).await?;
    let readable = parts.iter().filter(|part| is_stored || part.state == VersionState::Certified);
    if readable.map(|part| part.length).sum::<u64>() != version.size {
        return Err(error);
    }
    let first = parts.partition_point(|part| part.offset + part.length <= range.start);
    let end = parts.partition_point(|part| part.offset < range.end);
    let read = Arc::new(SplitRead { s3: s3.clone(), content: content.clone(), parts, range });
    let head = Arc::clone(&read).start_part(first).await?;
    let rest = stream::iter(first + 1..end).then(move |index| Arc::clone(&read).start_part(index));
    Ok(head.chain(rest.try_flatten()).boxed())
}

/// A read of one range of a split object.
struct SplitRead {
    s3: S3Api,
    content: ObjectContent,
    parts: Vec<SplitPart>,
    range: Range<u64>,
}

impl SplitRead {
    /// Starts reading the bytes of the range that are in one part.
    async fn start_part(self: Arc<Self>, index: usize) -> S3Result<Chunks> {
        self.check_no_part_blocked()?;
        let part = &self.parts[index];
        let mut content = ObjectContent { spool: None, ..self.content.clone() };
        // The file's own IDs stay, so that their blocks apply.
        content.version.size = part.length;
        content.version.digest = part.digest;
        content.version.stored.content = Some(ContentId::Blob(part.blob));
        if content.version.stored.state != VersionState::Expired {
            content.version.stored.state = VersionState::Certified;
        }
        let start = self.range.start.saturating_sub(part.offset);
        let end = part.length.min(self.range.end - part.offset);
        download::start(&self.s3, &content, start..end).await
    }

    fn check_no_part_blocked(&self) -> S3Result<()> {
        let state = self.s3.records.log.state().read();
        let blocks = state.blocks();
        match self.parts.iter().any(|part| blocks.contains(&ContentId::Blob(part.blob))) {
            true => Err(S3Code::AccessDenied.error(BLOCKED_MESSAGE)),
            false => Ok(()),
        }
    }
}
