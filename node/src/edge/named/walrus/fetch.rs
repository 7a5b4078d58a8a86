//! Finds content that may be served for a file of a Walrus Site.
//!
//! Content in memory is identified by its BLAKE3 digest. Larger content is read twice, to hash it and to send it, so it
//! must be verified against its ID: only then do both reads return the same bytes.

use std::sync::Arc;

use wcdn_types::ContentId;

use crate::{
    cache::Lookup,
    edge::{
        context::Edge,
        error::ServeError,
        hash_checker::{CheckInput, CheckedSite},
        lookup,
        request::Request,
        respond::{Found, Held, payload},
        response::CacheResult,
    },
    entry::Entry,
    hosting::WalrusFile,
};

/// Maximum fetches per request. Content that is not in memory needs two, and a retry needs two more.
const MAX_FETCHES: usize = 5;

/// Returns whether an entry is known to match the file's SHA-256 digest.
pub(super) fn is_checked_entry(file: &WalrusFile, entry: &Entry) -> bool {
    file.matches_digest(&entry.record().digest)
        || (entry.record().level.is_verified() && file.verified_content_matches() == Some(true))
}

/// Fetches the file's content, and checks it unless that was done before.
///
/// # Errors
/// If the content cannot be fetched, does not match, or is not checked within the request's timeout.
pub(in crate::edge::named) async fn fetch_checked(
    edge: &Edge,
    request: &Request,
    site: &CheckedSite,
    file: &WalrusFile,
) -> Result<Found, ServeError> {
    let (source, deadline) = (file.source, request.began + edge.patience);
    let request = request.for_whole_body(edge);
    let (mut is_retry, mut missed_at) = (false, None);
    for _ in 0..MAX_FETCHES {
        if file.verified_content_matches() == Some(false) {
            return Err(ServeError::hash_mismatch());
        }
        let mut found = lookup::content(edge, &request, source.content).await?;
        // The owner may have stored an expired blob again.
        file.set_expired(false);
        // The fetch for the check fills the cache, but this request is still a miss.
        match (found.facts.result, missed_at) {
            (CacheResult::Hit(level), Some(origin)) => {
                (found.facts.result, found.facts.source) = (CacheResult::Miss(level), origin);
                found.facts.exact_source = None;
            }
            (CacheResult::Hit(_), None) => {}
            _ => missed_at = Some(found.facts.source),
        }
        let (input, in_memory) = match found.held {
            Held::Entry(ref entry) if is_checked_entry(file, entry) => return Ok(found),
            Held::Entry(ref entry)
                if edge.hash_checker.is_rejected(&source, entry.record().digest) =>
            {
                return Err(ServeError::hash_mismatch());
            }
            Held::Entry(ref entry) => {
                (CheckInput::Entry(Arc::clone(entry)), Some((entry.record().digest, found)))
            }
            Held::Reader(reader) => (CheckInput::Fill(reader), None),
            _ if !is_verified_stream(&found) => return Err(ServeError::hash_check_impossible()),
            _ if file.verified_content_matches() == Some(true) => return Ok(found),
            held => {
                let total = found.length;
                let stream = source
                    .window(total)
                    .map(|window| (window.end - window.start, payload(edge, held, total, window)));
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

/// Returns whether content outside memory is verified against its ID before each byte is sent.
fn is_verified_stream(found: &Found) -> bool {
    found.facts.result.level().is_verified()
        && matches!(
            found.held,
            Held::Large { is_proved: true, .. } | Held::File(_) | Held::StoredFile(..)
        )
}

/// Evicts unverified copies of the content, and of the quilt that it would be extracted from again.
fn evict_unverified(edge: &Edge, content: ContentId) {
    for key in [lookup::key(&content), lookup::blob_key(content.blob())] {
        if matches!(edge.cache.lookup(&key), Lookup::Hit(entry) if !entry.record().level.is_verified())
        {
            edge.cache.remove(&key);
        }
    }
}
