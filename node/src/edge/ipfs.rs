//! Serves IPFS content at gateway-style paths: `/ipfs/{cid}/…` and `/cdn/{cid}/…`.
//!
//! A path resolves through folders to one CID (`walk`). A file is then handled like any other body: it is cached under
//! an ID derived from its CID, fetched by a fill, and served in ranges. A folder is served as its index page or as a
//! listing (`listing`).

mod listing;
pub(super) mod request;
mod walk;

use std::{sync::Arc, time::Duration};

use http::{
    HeaderMap, HeaderName, HeaderValue, Response, StatusCode,
    header::{CACHE_CONTROL, LOCATION, VARY},
};
use tokio::time::timeout;
use wcdn_ipfs::{Cid, Node};
use wcdn_types::ContentId;

use self::{
    request::{IpfsRequest, RAW_BLOCK_MEDIA_TYPE, ResponseFormat},
    walk::{CidKind, PathResolver, check_hash_supported, not_cached_error},
};
use super::{
    blocked,
    body::Body,
    cache_key::blob_key,
    conditions,
    context::Edge,
    download,
    error::{Code, ServeError},
    lookup,
    read::{
        blob, ipfs_range, replicas,
        source::{ByteSource, Content, NoBytes, ReadRequest},
    },
    request::Request,
    respond::{Reply, respond},
    response::{self, About, CacheResult, Facts},
    selection::ByteSelection,
};
use crate::{
    cache::{Lookup, fill::FillSource},
    content::{
        OwnerMetadata, Source, etag,
        media_type::{self, MediaType},
        owner_headers::OwnerHeaders,
    },
    entry::Level,
    event_log::{Log, guard::BlocklistGuard},
    ipfs,
};

/// State for handling one IPFS request.
struct IpfsHandler<'a> {
    edge: &'a Edge,
    request: &'a Request,
    ipfs_request: &'a IpfsRequest<'a>,
    resolver: PathResolver<'a>,
}

/// The file or folder that a CID resolves to.
enum ResolvedCid {
    File(Box<Content>),
    Folder(Arc<Node>),
}

/// Time to wait for gateways before also trying Walrus.
const GATEWAY_HEAD_START: Duration = Duration::from_millis(500);

/// Name of a folder's index page.
const INDEX_PAGE: &str = "index.html";

/// Headers with the requested path and the CID of each of its segments.
const X_IPFS_PATH: HeaderName = HeaderName::from_static("x-ipfs-path");
const X_IPFS_ROOTS: HeaderName = HeaderName::from_static("x-ipfs-roots");

/// Handles an IPFS request.
///
/// # Errors
/// Invalid requests, and fill errors with [`Code::IpfsNotFound`] in place of [`Code::BlobNotFound`].
pub(super) async fn handle(edge: &Edge, request: &Request) -> Result<Reply, ServeError> {
    let ipfs_request = &admit(edge, request)?;
    let handler =
        IpfsHandler { edge, request, ipfs_request, resolver: PathResolver::new(edge, request) };
    handler.reply().await.map_err(|error| match error.code() {
        Code::BlobNotFound => {
            ServeError::new(Code::IpfsNotFound, "the content was not found on any IPFS gateway")
        }
        _ => error,
    })
}

/// Returns the error that a request gets before anything is fetched.
pub(super) fn check(edge: &Edge, request: &Request) -> Result<(), ServeError> {
    admit(edge, request).map(drop)
}

fn admit<'a>(edge: &Edge, request: &'a Request) -> Result<IpfsRequest<'a>, ServeError> {
    let path_and_query = request.path.as_ref().expect("whoever asks for it has a path");
    let ipfs_request = IpfsRequest::parse(path_and_query)?.negotiate_format(&request.headers);
    ipfs_request.validate(&request.headers)?;
    edge.own_content.may_ask(&edge.log, &ipfs::id(&ipfs_request.root))?;
    if !edge.ipfs.has_gateways() {
        let message =
            "IPFS is not enabled on this edge: no gateways are configured (ipfs.gateways)";
        return Err(ServeError::new(Code::IpfsNotFound, message));
    }
    Ok(ipfs_request)
}

impl IpfsHandler<'_> {
    async fn reply(&self) -> Result<Reply, ServeError> {
        let Self { ipfs_request, resolver, .. } = self;
        let cids = resolver.resolve_path(&ipfs_request.root, &ipfs_request.names).await?;
        let cid = cids.last().unwrap_or(&ipfs_request.root);
        let mut reply = match self.fetch_with_fallback(cid, cid).await? {
            ResolvedCid::File(found) => {
                self.build_response(cid, cid, ipfs_request.target_file_name(), *found)?
            }
            ResolvedCid::Folder(folder) => self.serve_folder(cid, folder).await?,
        };
        let subpath = ipfs_request.path.splitn(3, '/').last().unwrap_or_default();
        let roots = cids.iter().map(ToString::to_string).collect::<Vec<_>>().join(",");
        let headers = reply.response.headers_mut();
        for (name, text) in [(X_IPFS_PATH, format!("/ipfs/{subpath}")), (X_IPFS_ROOTS, roots)] {
            headers.extend(HeaderValue::try_from(text).ok().map(|value| (name, value)));
        }
        self.add_vary_accept(headers);
        Ok(reply)
    }

    /// Keeps shared caches from giving one client the format that another chose by `Accept`.
    fn add_vary_accept(&self, headers: &mut HeaderMap) {
        if self.ipfs_request.has_format_parameter {
            return;
        }
        headers.append(VARY, HeaderValue::from_static("accept"));
        if self.is_raw_block_request() {
            // Some shared caches ignore `Vary`.
            let private = HeaderValue::from_static("private, max-age=31536000, immutable");
            headers.insert(CACHE_CONTROL, private);
        }
    }

    /// Returns whether the request is for the CID's raw block rather than its file.
    fn is_raw_block_request(&self) -> bool {
        self.ipfs_request.format == ResponseFormat::Block
    }

    /// Serves a folder's index page, or else a listing.
    async fn serve_folder(&self, cid: &Cid, folder: Arc<Node>) -> Result<Reply, ServeError> {
        if !self.ipfs_request.path.ends_with('/') {
            return redirect_with_slash(self.ipfs_request);
        }
        if let Some(index) =
            self.resolver.find_folder_entry(Arc::clone(&folder), INDEX_PAGE).await?
            && let ResolvedCid::File(found) = self.fetch_with_fallback(&index, cid).await?
        {
            return self.build_response(&index, cid, INDEX_PAGE, *found);
        }
        let Node::Folder(entries) = &*folder else {
            let message = "the folder has no index.html and is too large to list";
            return Err(ServeError::new(Code::IpfsNotFound, message));
        };
        let guard = BlocklistGuard::new(&self.edge.log, content_id_of(cid))?;
        let page = listing::listing_response(self.edge, self.request, cid, entries)?;
        Ok(Reply { guard: Some(guard), ..page.into() })
    }

    /// Fetches a CID from gateways, or from Walrus if the gateways fail or are slow.
    ///
    /// `target` is the CID that the URL resolves to, and the `ETag`: `cid` itself, or the folder whose index page it
    /// is.
    async fn fetch_with_fallback(
        &self,
        cid: &Cid,
        target: &Cid,
    ) -> Result<ResolvedCid, ServeError> {
        check_hash_supported(cid)?;
        // Blocking applies to both the file and the raw block, from any source.
        check_not_blocked(&self.edge.log, cid)?;
        if self.is_raw_block_request() || self.resolver.is_only_if_cached {
            return self.fetch_from_gateways(cid, target).await;
        }
        // Skip the gateways for content known to be on Walrus.
        if self.edge.ipfs.copy_resolver().is_on_walrus(cid)
            && !self.resolver.is_known_file(cid)
            && let Some(found) = self.fetch_from_walrus(cid).await
        {
            return Ok(found);
        }
        let mut from_gateways = Box::pin(self.fetch_from_gateways(cid, target));
        let found = match timeout(GATEWAY_HEAD_START, &mut from_gateways).await {
            Ok(found) => found,
            Err(_) => tokio::select! {
                Some(found) = self.fetch_from_walrus(cid) => return Ok(found),
                found = from_gateways => found,
            },
        };
        match found {
            Err(error) if replicas::may_be_on_walrus(&error) => {
                self.fetch_from_walrus(cid).await.ok_or(error)
            }
            found => found,
        }
    }

    async fn fetch_from_walrus(&self, cid: &Cid) -> Option<ResolvedCid> {
        let found = Box::pin(replicas::fetch_walrus_copy_of_cid(
            &ReadRequest::new(self.edge, self.request, ByteSelection::of(self.request, || true)),
            cid,
        ))
        .await?;
        Some(ResolvedCid::File(Box::new(found)))
    }

    async fn fetch_from_gateways(
        &self,
        cid: &Cid,
        target: &Cid,
    ) -> Result<ResolvedCid, ServeError> {
        let kind = if self.is_raw_block_request() {
            CidKind::File
        } else {
            self.resolver.kind_of(cid).await?
        };
        match kind {
            CidKind::File => {
                let found = match self.fetch_through_cache(cid, target).await {
                    Err(error)
                        if !self.is_raw_block_request() && !self.resolver.is_only_if_cached =>
                    {
                        let (edge, request, etag) = (self.edge, self.request, self.etag(target));
                        Box::pin(ipfs_range::fall_back_to_range(
                            &ReadRequest::new(
                                edge,
                                request,
                                ByteSelection::of(request, || {
                                    conditions::if_range_holds(&request.headers, Some(&etag))
                                }),
                            ),
                            cid,
                            etag.clone(),
                            error,
                        ))
                        .await?
                    }
                    found => found?,
                };
                Ok(ResolvedCid::File(Box::new(found)))
            }
            CidKind::Folder(folder) => Ok(ResolvedCid::Folder(folder)),
        }
    }

    /// Fetches a file or raw block through the cache.
    async fn fetch_through_cache(&self, cid: &Cid, target: &Cid) -> Result<Content, ServeError> {
        let Self { edge, request, .. } = self;
        let body = match self.is_raw_block_request() {
            true => edge.ipfs.block_body(cid),
            false => edge.ipfs.file_body(cid),
        };
        let (id, content) = (body.cache_id(), content_id_of(cid));
        let cached = edge.cache.lookup(&blob_key(id));
        if let Some(etag) = lookup::has_already(request, &cached, || self.etag(target)) {
            let about = About::Arriving { etag, media: None };
            let facts = Facts::of_id(about, CacheResult::Asked(Level::Full), Source::Edge);
            return Ok(Content {
                id: content,
                facts,
                length: 0,
                source: ByteSource::stream(NoBytes),
            });
        }
        match cached {
            Lookup::Hit(entry) => return Ok(Content::hit(content, entry)),
            Lookup::Refused(absence) => return Err(absence.into()),
            Lookup::Miss if self.resolver.is_only_if_cached => return Err(not_cached_error()),
            Lookup::Miss => {}
        }
        let fills = edge.fills.by(FillSource::Ipfs(Arc::new(body)));
        let found = Box::pin(blob::open(
            &ReadRequest::new(edge, request, ByteSelection::of(request, || true)),
            &fills,
            id,
        ))
        .await?;
        Ok(Content { id: content, ..found })
    }

    /// Builds the response for a file called `name`.
    fn build_response(
        &self,
        cid: &Cid,
        target: &Cid,
        name: &str,
        found: Content,
    ) -> Result<Reply, ServeError> {
        let described = self.body_metadata(target, name, &found.facts);
        let facts = Facts { about: About::Described(Box::new(described)), ..found.facts };
        let mut reply = respond(self.edge, self.request, Content { facts, ..found })?;
        // A Walrus copy is cached under another ID, but blocking the CID must still abort the response.
        let guard = reply.guard.map(|guard| guard.with_alias(&self.edge.log, ipfs::id(cid)));
        reply.guard = guard.transpose()?;
        Ok(reply)
    }

    /// Returns the metadata of a body requested as `name`.
    fn body_metadata(&self, cid: &Cid, name: &str, facts: &Facts) -> OwnerMetadata {
        let (media, disposition) = if self.is_raw_block_request() {
            let name = download::format_disposition("attachment", &format!("{cid}.bin"));
            (MediaType::declared(RAW_BLOCK_MEDIA_TYPE), Some(name))
        } else {
            (detect_media_type(name, &facts.about), self.ipfs_request.disposition())
        };
        let attributes = disposition.iter().map(|text| ("content-disposition", text.as_str()));
        OwnerMetadata {
            etag: match facts.result.level().is_verified() {
                true => self.etag(cid),
                false => etag::NONE,
            },
            media,
            owner_headers: Arc::new(OwnerHeaders::from_attributes(attributes)),
            age: Duration::from_secs(facts.about.age()),
        }
    }

    /// Returns the `ETag`, which is the CID because it identifies the bytes exactly.
    fn etag(&self, cid: &Cid) -> HeaderValue {
        if self.is_raw_block_request() {
            etag::etag(&format_args!("{cid}.raw"))
        } else {
            etag::etag(cid)
        }
    }
}

/// Returns the type of a file by its extension, else by its first bytes.
fn detect_media_type(name: &str, about: &About) -> Option<MediaType> {
    let About::Entry(entry) = about else {
        return about.media().map(|sniffed| media_type::of_seen_file(name, sniffed));
    };
    let media = media_type::of_file(name, entry.beginning(), None);
    Some(if entry.contradicts(&media) { media.without_charset() } else { media })
}

/// Returns the content ID under which a CID's responses are tracked and aborted.
fn content_id_of(cid: &Cid) -> ContentId {
    ContentId::Blob(ipfs::id(cid))
}

/// Checks that a CID is not blocked.
///
/// # Errors
/// [`Code::Blocked`].
fn check_not_blocked(log: &Log, cid: &Cid) -> Result<(), ServeError> {
    let ids = ipfs::blocking_ids(cid);
    ids.into_iter().try_for_each(|id| blocked::may_ask(log, &ContentId::Blob(id)))
}

/// Redirects to the same path with a trailing slash, so that relative links resolve inside the folder.
fn redirect_with_slash(ipfs_request: &IpfsRequest<'_>) -> Result<Reply, ServeError> {
    let query = ipfs_request.query.iter().map(|query| format!("?{query}")).collect::<String>();
    let location = HeaderValue::try_from(format!("{}/{query}", ipfs_request.path));
    let message = "this path is a folder; add a trailing slash";
    let location = location.map_err(|_| ServeError::new(Code::InvalidIdentifier, message))?;
    let mut response = Response::new(Body::empty());
    *response.status_mut() = StatusCode::MOVED_PERMANENTLY;
    response.headers_mut().insert(LOCATION, location);
    response::validators(response.headers_mut(), None, false);
    Ok(response.into())
}
