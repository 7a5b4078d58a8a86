//! Finds content that may be served for a file of a Walrus Site.
//!
//! Content in memory is identified by its BLAKE3 digest. Larger content is read twice, to hash it and to send it, so it
//! must be verified against its ID: only then do both reads return the same bytes.

use std::{ops::Range, sync::Arc};

use tokio::time::Instant;
use wcdn_types::ContentId;

use super::{
    source::{ByteSource, Content, RangeReader, ReadRequest},
    walrus,
};
use crate::{
    cache::{Lookup, payload::PayloadSource},
    edge::{
        cache_key::{blob_key, content_cache_key},
        context::Edge,
        error::ServeError,
        hash_checker::{CheckInput, CheckedSite},
        resource::walrus_site_file::WalrusSiteFile,
        response::CacheResult,
        selection::ByteSelection,
    },
    entry::Entry,
    hosting::WalrusFile,
};

/// Maximum fetches per request. Content that is not in memory needs two, and a retry needs two more.
const MAX_FETCHES: usize = 5;

/// Returns the file if the entry has passed its SHA-256 check.
pub(super) fn from_entry(
    file: &WalrusFile,
    entry: Arc<Entry>,
) -> Result<Option<Content>, ServeError> {
    if !is_checked_entry(file, &entry) {
        return Ok(None);
    }
    extract(file, Content::hit(file.source.content, entry)).map(Some)
}

/// Opens a file once it has passed its SHA-256 check.
pub(super) async fn open(
    read: &ReadRequest<'_>,
    resource: &WalrusSiteFile,
) -> Result<Content, ServeError> {
    let site = CheckedSite {
        id: resource.site.id().to_owned(),
        is_custom_domain: resource.is_custom_domain,
    };
    let content = fetch_checked(read, &site, &resource.file).await?;
    extract(&resource.file, content)
}

/// Returns whether an entry is known to match the file's SHA-256 digest.
fn is_checked_entry(file: &WalrusFile, entry: &Entry) -> bool {
    file.matches_digest(&entry.record().digest)
        || (entry.record().level.is_verified() && file.verified_content_matches() == Some(true))
}

/// Fetches the file's content, and checks it unless that was done before.
///
/// # Errors
/// If the content cannot be fetched, does not match, or is not checked within the request's timeout.
async fn fetch_checked(
    read: &ReadRequest<'_>,
    site: &CheckedSite,
    file: &WalrusFile,
) -> Result<Content, ServeError> {
    let edge = read.edge;
    let source = file.source;
    let deadline = Instant::now() + edge.patience;
    let read = read.with_bytes(ByteSelection::All);
    let mut is_retry = false;
    let mut missed_at = None;
    for _ in 0..MAX_FETCHES {
        if file.verified_content_matches() == Some(false) {
            return Err(ServeError::hash_mismatch());
        }
        let mut found = walrus::open(&read, source.content).await?;
        // The owner may have stored an expired blob again.
        file.set_expired(false);
        // The fetch for the check fills the cache, but this request is still a miss.
        match (found.facts.result, missed_at) {
            (CacheResult::Hit(level), Some((origin, exact_origin))) => {
                (found.facts.result, found.facts.source) = (CacheResult::Miss(level), origin);
                found.facts.exact_source = exact_origin;
            }
            (CacheResult::Hit(_), None) => {}
            _ => missed_at = Some((found.facts.source, found.facts.exact_source)),
        }
        let (input, in_memory) = match found.source {
            ByteSource::Memory(ref entry) if is_checked_entry(file, entry) => return Ok(found),
            ByteSource::Memory(ref entry)
                if edge.hash_checker.is_rejected(&source, entry.record().digest) =>
            {
                return Err(ServeError::hash_mismatch());
            }
            ByteSource::Memory(ref entry) => {
                (CheckInput::Entry(Arc::clone(entry)), Some((entry.record().digest, found)))
            }
            _ if let Some(reader) = found.source.cache_fill() => (CheckInput::Fill(reader), None),
            _ if !found.is_verified() => return Err(ServeError::hash_check_impossible()),
            _ if file.verified_content_matches() == Some(true) => return Ok(found),
            bytes => {
                let total = found.length;
                let stream = source
                    .window(total)
                    .map(|window| (window.end - window.start, bytes.into_payload(window)));
                (CheckInput::VerifiedStream(stream), None)
            }
        };
        let check = edge.hash_checker.check(source, input, site, deadline).await?;
        file.record(&check);
        if check.is_match {
            // A shared check may have hashed another request's copy.
            if let Some((_, found)) = in_memory.filter(|(digest, _)| check.digest == Some(*digest))
            {
                return Ok(found);
            }
        } else if check.is_verified || is_retry || edge.log.pins.contains(&source.content.blob()) {
            // The copy stays cached: any site can list another owner's content with a wrong hash.
            if let Some(digest) = check.digest {
                edge.hash_checker.reject(source, digest);
            }
            return Err(ServeError::hash_mismatch());
        } else {
            evict_unverified(edge, source.content);
            is_retry = true;
        }
    }
    Err(ServeError::hash_check_pending())
}

/// Evicts unverified copies of the content, and of the quilt that it would be extracted from again.
fn evict_unverified(edge: &Edge, content: ContentId) {
    for key in [content_cache_key(&content), blob_key(content.blob())] {
        if matches!(edge.cache.lookup(&key), Lookup::Hit(entry) if !entry.record().level.is_verified())
        {
            edge.cache.remove(&key);
        }
    }
}

/// Narrows checked content to the file, which may be a byte range of it.
fn extract(file: &WalrusFile, content: Content) -> Result<Content, ServeError> {
    if !file.source.is_range() {
        return Ok(content);
    }
    let window = file.source.window(content.length).ok_or_else(ServeError::hash_mismatch)?;
    let source = ByteSource::stream(OffsetReader { source: content.source, offset: window.start });
    Ok(Content { length: window.end - window.start, source, ..content })
}

/// A reader of the part of another source that starts at `offset`.
struct OffsetReader {
    source: ByteSource,
    offset: u64,
}

impl RangeReader for OffsetReader {
    fn read(&mut self, range: Range<u64>) -> PayloadSource {
        self.source.read(self.offset + range.start..self.offset + range.end)
    }
}
