//! Reading all fields of a site at one version.

use std::{collections::HashSet, time::Duration};

use bytes::Bytes;
use prost::Message;
use tokio::time::sleep;
use wcdn_proto::{
    ObjectId,
    pb::edge::v1::{WalrusHeader, WalrusSiteManifest},
    walrus_site::{MAX_FILES, MAX_MANIFEST_BYTES},
};
use wcdn_site::walrus::MAX_HEADERS;
use wcdn_walrus::sites::{FieldsPage, Observed, SiteObject};

use super::{
    Chain,
    full_nodes::{PoolError, Priority},
    read_limits::{Permit, Scope},
};

/// Maximum number of pages. It is twice what the largest site needs at a full node's default page size.
const MAX_PAGES: usize = 2_000;

/// Maximum size of one resource, and of all routes and redirects together, so that each fits in a gRPC message. Sui's
/// limit on object size keeps real sites below it.
const MAX_PART_BYTES: usize = 1 << 20;

/// Size above which a read needs a permit to fetch another page.
const LARGE_READ_BYTES: usize = 1 << 20;

/// Number of headers kept for each file. It exceeds what edges send, because they first drop the invalid ones.
const MAX_STORED_HEADERS: usize = 2 * MAX_HEADERS;

/// Upper bound on the size of a manifest's object ID and version.
const MANIFEST_HEADER_BYTES: usize = 48;

/// How often a rate-limited call is repeated in the middle of a read. A large site needs more calls than one burst.
const RATE_LIMIT_RETRIES: u32 = 10;
const RATE_LIMIT_BACKOFF: Duration = Duration::from_secs(1);

/// Why a read produced no manifest.
#[derive(Debug)]
pub(super) enum ReadError {
    /// The site changed during the read.
    Changed,
    TooLarge,
    Chain(PoolError),
}

/// The fields of a site, collected page by page.
#[derive(Debug, Default)]
pub(super) struct Fields {
    manifest: WalrusSiteManifest,
    ignored: usize,
    /// The encoded size of the resources, plus the memory overhead of their headers.
    resource_bytes: usize,
    rule_bytes: usize,
    /// Hashes of the page tokens that were followed.
    tokens: HashSet<blake3::Hash>,
}

impl From<PoolError> for ReadError {
    fn from(error: PoolError) -> Self {
        Self::Chain(error)
    }
}

impl Chain {
    /// Reads an object at checkpoint `since` or later.
    pub(super) async fn object(
        &self,
        priority: Priority,
        since: Option<u64>,
        id: ObjectId,
    ) -> Result<Observed<Option<SiteObject>>, PoolError> {
        let package = self.package;
        self.pool
            .call_since(
                priority,
                since,
                |node| async move { node.site_object(&package, &id).await },
            )
            .await
    }

    /// Reads the fields of a site whose object was just read, and then verifies that it still has that version.
    ///
    /// No page may be older than the first read of the object, and the second read may not be older than any page. All
    /// pages then belong to that version, in whatever order replicas served them.
    ///
    /// A large read sets `permit`, which the caller keeps until the manifest is stored.
    pub(super) async fn fields(
        &self,
        priority: Priority,
        id: ObjectId,
        version: Observed<u64>,
        permit: &mut Option<Permit>,
    ) -> Result<Observed<Fields>, ReadError> {
        let (package, mut checkpoint) = (self.package, version.checkpoint);
        let (mut fields, mut token) = (Fields::default(), None::<Bytes>);
        loop {
            let page = retry_rate_limited(|| {
                let token = token.clone();
                self.pool.call_since(priority, version.checkpoint, move |node| {
                    let token = token.clone();
                    async move { node.site_fields(&package, &id, token).await }
                })
            });
            let page = page.await?;
            checkpoint = checkpoint.max(page.checkpoint);
            token = fields.add(page.value)?;
            if token.is_none() {
                break;
            }
            if permit.is_none() && fields.resource_bytes > LARGE_READ_BYTES {
                *permit = Some(self.limits.acquire(Scope::LargeRead(priority)).await);
            }
        }
        let object = retry_rate_limited(|| self.object(priority, checkpoint, id)).await?;
        if object.value.is_none_or(|object| object.version != version.value) {
            return Err(ReadError::Changed);
        }
        Ok(Observed { value: fields, checkpoint: checkpoint.max(object.checkpoint) })
    }
}

impl Fields {
    /// Returns the manifest and the number of ignored entries. The order of the pages does not affect the manifest.
    pub(super) fn into_manifest(self, id: ObjectId, version: u64) -> (WalrusSiteManifest, usize) {
        let mut manifest = WalrusSiteManifest {
            object_id: id.as_bytes().to_vec().into(),
            version,
            ..self.manifest
        };
        let count = manifest.resources.len();
        manifest.resources.sort_by(|a, b| a.path.cmp(&b.path));
        manifest.resources.dedup_by(|a, b| a.path == b.path);
        let ignored = self.ignored.saturating_add(count - manifest.resources.len());
        (manifest, ignored)
    }

    /// Adds a page within the limits, and returns the token of the next one.
    fn add(&mut self, page: FieldsPage) -> Result<Option<Bytes>, ReadError> {
        self.ignored = self.ignored.saturating_add(page.ignored as usize);
        for mut resource in page.resources {
            resource.headers.truncate(MAX_STORED_HEADERS);
            resource.headers.shrink_to_fit();
            match field_len(&resource) {
                bytes if bytes > MAX_PART_BYTES => self.ignored = self.ignored.saturating_add(1),
                bytes => {
                    self.resource_bytes +=
                        bytes + size_of::<WalrusHeader>() * resource.headers.len();
                    self.manifest.resources.push(resource);
                }
            }
        }
        let rules = page.routes.iter().map(field_len).chain(page.redirects.iter().map(field_len));
        self.rule_bytes += rules.sum::<usize>();
        self.manifest.routes.extend(page.routes);
        self.manifest.redirects.extend(page.redirects);
        if self.manifest.resources.len() > MAX_FILES
            || self.rule_bytes > MAX_PART_BYTES
            || MANIFEST_HEADER_BYTES + self.resource_bytes + self.rule_bytes > MAX_MANIFEST_BYTES
        {
            return Err(ReadError::TooLarge);
        }
        let Some(token) = page.next else { return Ok(None) };
        if !self.tokens.insert(blake3::hash(&token)) {
            return Err(PoolError::Unavailable("the full node repeated a page".to_owned()).into());
        }
        if self.tokens.len() >= MAX_PAGES { Err(ReadError::TooLarge) } else { Ok(Some(token)) }
    }
}

/// Returns the size of a message as a field of another one, including its tag and length.
pub(super) fn field_len(message: &impl Message) -> usize {
    let length = message.encoded_len();
    1 + prost::length_delimiter_len(length) + length
}

async fn retry_rate_limited<T, F>(call: impl Fn() -> F) -> Result<T, PoolError>
where
    F: Future<Output = Result<T, PoolError>>,
{
    for _ in 0..RATE_LIMIT_RETRIES {
        match call().await {
            Err(PoolError::RateLimited) => {}
            result => return result,
        }
        sleep(RATE_LIMIT_BACKOFF).await;
    }
    call().await
}

#[cfg(test)]
mod tests {
    use wcdn_proto::pb::edge::v1::{WalrusResource, WalrusRoute};

    use super::*;

    fn page(paths: impl IntoIterator<Item = String>, next: Option<usize>) -> FieldsPage {
        let resource = |path| WalrusResource { path, ..Default::default() };
        FieldsPage {
            resources: paths.into_iter().map(resource).collect(),
            routes: Vec::new(),
            redirects: Vec::new(),
            ignored: 0,
            next: next.map(|number| number.to_string().into()),
        }
    }

    #[test]
    fn files_are_sorted_and_duplicate_or_oversized_ones_are_counted() {
        let mut fields = Fields::default();
        let first = FieldsPage { ignored: 3, ..page(["/b".into(), "/a".into()], Some(1)) };
        assert_eq!(fields.add(first).unwrap(), Some("1".into()));
        assert_eq!(
            fields.add(page(["/b".into(), "x".repeat(MAX_PART_BYTES)], None)).unwrap(),
            None
        );
        let counted_bytes = MANIFEST_HEADER_BYTES + fields.resource_bytes;
        let (manifest, ignored) = fields.into_manifest(ObjectId::from_bytes([1; 32]), u64::MAX);
        let paths: Vec<_> = manifest.resources.iter().map(|it| it.path.as_str()).collect();
        assert_eq!((paths, ignored), (vec!["/a", "/b"], 5));
        assert!(manifest.encoded_len() <= counted_bytes);
    }

    #[test]
    fn the_limits_on_files_and_bytes_apply_while_paging() {
        let mut fields = Fields::default();
        fields.add(page((0..MAX_FILES).map(|n| format!("/{n}")), Some(1))).unwrap();
        assert!(matches!(fields.add(page(["/x".into()], Some(2))), Err(ReadError::TooLarge)));

        let mut fields = Fields::default();
        let large = |n| page(["x".repeat(1_000_000)], Some(n));
        assert_eq!((0..99).position(|n| fields.add(large(n)).is_err()), Some(33));

        let routes =
            vec![WalrusRoute { pattern: "x".repeat(MAX_PART_BYTES), ..Default::default() }];
        let added = Fields::default().add(FieldsPage { routes, ..page([], None) });
        assert!(matches!(added, Err(ReadError::TooLarge)));
    }

    #[test]
    fn tiny_headers_are_limited_and_count_with_their_memory() {
        let headers = vec![WalrusHeader::default(); 200];
        let resources = vec![WalrusResource { headers, ..Default::default() }; 1_000];
        let mut fields = Fields::default();
        let full = |n| FieldsPage { resources: resources.clone(), ..page([], Some(n)) };
        assert_eq!((0..9).position(|n| fields.add(full(n)).is_err()), Some(5));
        assert_eq!(fields.manifest.resources[0].headers.len(), MAX_STORED_HEADERS);
    }

    #[test]
    fn endless_paging_is_stopped() {
        let mut fields = Fields::default();
        fields.add(page([], Some(1))).unwrap();
        assert!(matches!(fields.add(page([], Some(1))), Err(ReadError::Chain(_))));
        let mut fields = Fields::default();
        let last = (1..9_999).find(|n| fields.add(page([], Some(*n))).is_err());
        assert_eq!(last, Some(MAX_PAGES));
    }
}
