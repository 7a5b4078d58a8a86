//! Checks that imported ciphertext comes with its key, or is labeled as ciphertext.

use std::time::Duration;

use tokio::time::timeout;
use wcdn_crypto::content::{ContentKey, HEADER_LEN, ciphertext_len};
use wcdn_proto::ContentId;
use wcdn_site::media_type::MediaType;
use wcdn_store::{files::media_type::for_name, members::model::is_sealed};
use wcdn_walrus::{Aggregator, BlobResponse};

use super::{
    Importer,
    linking::ExistingWalrusContent,
    presence::{ProbeFailure, query_sources},
};
use crate::refusal::Refusal;

pub(super) const AGE_MEDIA_TYPE: &str = "application/vnd.age";
pub(super) const OPAQUE_MEDIA_TYPE: &str = "application/octet-stream";

/// Total timeout for reading the first bytes of a file without a key.
const SNIFF_TIMEOUT: Duration = Duration::from_secs(4);

/// Timeout for each of the two edges that may return a verified header. With the presence check, it fits in one call.
const EDGE_TIMEOUT: Duration = Duration::from_secs(8);

/// Rejects content whose length is the encrypted length of the listed size, which identifies server-side encryption.
pub(super) fn check_listed_size(size: Option<u64>, length: u64) -> Result<(), Refusal> {
    if size.map(ciphertext_len) != Some(length) {
        return Ok(());
    }
    let problem = "is encrypted, and a list has no keys; move encrypted files with `wcdn vaults export --catalog`, \
                   or omit the size to import the ciphertext itself";
    Err(Refusal::invalid("content", problem))
}

impl Importer {
    /// Returns whether the content is an age file that would be served as another format. False if no source responds.
    ///
    /// The user may have encrypted it and hold the key, so this is no reason to reject it.
    pub(super) async fn is_mislabeled_age_file(
        &self,
        declared: &str,
        name: &str,
        found: ExistingWalrusContent,
    ) -> bool {
        if found.bytes < ciphertext_len(0) || !claims_plain_format(declared, name) {
            return false;
        }
        is_age_file(&self.0.sources.endpoints_to_probe(), found.content, SNIFF_TIMEOUT).await
            == Some(true)
    }

    /// Checks that content for an end-to-end encrypted vault is an age file, as an upload does.
    pub(super) async fn check_sealed(
        &self,
        vault: &str,
        found: ExistingWalrusContent,
    ) -> Result<(), Refusal> {
        let id = found.content;
        let sources = self.0.sources.endpoints_to_probe();
        if found.bytes >= HEADER_LEN
            && is_age_file(&sources, id, 2 * EDGE_TIMEOUT).await.ok_or(Refusal::NoSource { id })?
        {
            return Ok(());
        }
        Err(Refusal::NotEncrypted { vault: vault.to_owned() })
    }

    /// Verifies that `key` encrypted the content, and that the content has `stored_length` bytes.
    ///
    /// Edges cache decrypted copies by content ID, so a version with a wrong key could read another tenant's copy. Only bytes that
    /// an edge has verified count as evidence.
    pub(super) async fn verify_key(
        &self,
        content: ContentId,
        key: &ContentKey,
        stored_length: u64,
    ) -> Result<(), Refusal> {
        for edge in self.0.sources.edges() {
            let read = timeout(EDGE_TIMEOUT, Box::pin(read_verified_header(&edge, content)));
            let Ok(Some((header, length))) = read.await else { continue };
            if length == stored_length && key.matches_header(&header) {
                return Ok(());
            }
            let problem = format!("has a key that does not decrypt {content}; export it again");
            return Err(Refusal::invalid("catalog", problem));
        }
        Err(Refusal::NoSource { id: content })
    }
}

/// Returns whether the content starts with an age header, or `None` if no source returns it in time.
async fn is_age_file(sources: &[Aggregator], content: ContentId, limit: Duration) -> Option<bool> {
    let request = move |source: Aggregator| async move {
        let header = Box::pin(read_header(&source, content)).await;
        header.map(|(header, _)| is_sealed(&header)).ok_or(ProbeFailure::Unanswered)
    };
    query_sources(sources, limit, request).await.ok()
}

/// Returns whether a file would be served as a specific format other than age.
fn claims_plain_format(declared: &str, name: &str) -> bool {
    let specific = |text: &str| MediaType::declared(text).filter(|media| !media.is_generic());
    let media = specific(declared).or_else(|| specific(&for_name("", name)));
    let is_age = |media: &MediaType| media.essence().split(['/', '.', '-']).any(|it| it == "age");
    !name.to_ascii_lowercase().ends_with(".age") && media.is_some_and(|media| !is_age(&media))
}

/// Returns the first bytes and the length of the content, if the edge verifies them.
async fn read_verified_header(edge: &Aggregator, content: ContentId) -> Option<(Vec<u8>, u64)> {
    // A response that starts before verification ends is not marked as verified, but the next one is.
    for _ in 0..2 {
        let (header, mut response) = read_header(edge, content).await?;
        // The edge aborts the response if verification fails.
        while response.chunk().await.ok()?.is_some() {}
        if response.is_immutable() {
            return Some((header, response.total()));
        }
    }
    None
}

/// Returns the first [`HEADER_LEN`] bytes, and the rest of the response.
async fn read_header(source: &Aggregator, content: ContentId) -> Option<(Vec<u8>, BlobResponse)> {
    let source = source.bypassing_cached_404();
    let mut response = match content {
        ContentId::Patch(id) => Box::pin(source.file(&id)).await.ok()?,
        ContentId::Blob(id) => {
            Box::pin(source.blob_part(&id, 0..=HEADER_LEN - 1, None)).await.ok()?
        }
    };
    let length = usize::try_from(HEADER_LEN).ok()?;
    let mut header = Vec::with_capacity(length);
    while header.len() < length {
        let chunk = response.chunk().await.ok()??;
        let missing = length - header.len();
        header.extend_from_slice(&chunk[..missing.min(chunk.len())]);
    }
    Some((header, response))
}

#[cfg(test)]
mod tests {
    use axum::Router;
    use tokio::net::TcpListener;
    use wcdn_proto::{BlobId, QuiltPatchId};
    use wcdn_walrus::{HttpClient, HttpOptions};

    use super::*;

    #[tokio::test]
    async fn an_unresponsive_source_does_not_hide_an_age_file() {
        let silent = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let working = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let http = HttpClient::new(HttpOptions::default());
        let sources = [&silent, &working].map(|listener| {
            let url = format!("http://{}", listener.local_addr().unwrap());
            Aggregator::new(http.clone(), url.parse().unwrap())
        });
        let patch = QuiltPatchId::new(BlobId::from_bytes([7; 32]), 1, 2).unwrap();
        let router = Router::new().fallback(|| async { "age-encryption.org/v1\n-> ".repeat(40) });
        tokio::select! {
            _ = axum::serve(working, router).into_future() => unreachable!("the server never stops"),
            is_age = is_age_file(&sources, ContentId::Patch(patch), SNIFF_TIMEOUT) => assert_eq!(is_age, Some(true)),
        }
    }

    #[test]
    fn only_a_specific_type_other_than_age_is_a_claim_about_the_content() {
        for (declared, name, expected) in [
            ("text/plain", "notes", true),
            ("", "cat.png", true),
            ("application/octet-stream", "cat.png", true),
            ("text/plain", "notes.txt.AGE", false),
            ("application/vnd.age", "cat.png", false),
            ("application/octet-stream", "backup", false),
        ] {
            assert_eq!(claims_plain_format(declared, name), expected, "{declared} {name}");
        }
    }
}
