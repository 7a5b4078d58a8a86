//! Gateway-style IPFS paths: `/ipfs/{cid}/…` and `/cdn/{cid}/…`.
//!
//! A path resolves through folders to one CID. A folder is served as its index page, or else as a listing.

mod listing;
mod url;
mod walk;

use std::{future::ready, sync::Arc, time::Duration};

use http::{HeaderValue, Response, StatusCode, header::LOCATION};
use tokio::time::{Instant, sleep};
use wcdn_ipfs::{Cid, Node};
use wcdn_types::ContentId;

use self::{
    url::{IpfsRequest, ResponseFormat},
    walk::{CidKind, PathResolver, check_hash_supported},
};
use super::resolver::{Failure, Loading, Resolution, Resolver};
use crate::edge::{
    authorize::{self, Addressing, Identity},
    body::Body,
    context::Edge,
    download,
    error::{Code, ServeError},
    read::replicas::may_be_on_walrus,
    reply::Reply,
    request::Request,
    resource::{
        Resource, ResourceKind,
        ipfs_file::{IpfsFile, IpfsPathHeaders, IpfsSources},
    },
    response,
};

/// Time to wait for gateways before also trying Walrus.
const GATEWAY_HEAD_START: Duration = Duration::from_millis(500);

/// Name of a folder's index page.
const INDEX_PAGE: &str = "index.html";

/// A URL that starts with a CID.
pub(super) struct IpfsUrl<'a> {
    edge: &'a Edge,
    request: &'a Request,
    url: IpfsRequest<'a>,
    walker: PathResolver<'a>,
    /// The CID of each path segment.
    cids: Vec<Cid>,
    target: Option<PathTarget>,
}

/// The file or folder that a path is served from.
enum PathTarget {
    File { cid: Cid, sources: IpfsSources },
    Folder(Arc<Node>),
}

impl Resolver for IpfsUrl<'_> {
    fn resolve(&self) -> Result<Resolution, ServeError> {
        authorize::ipfs_root(self.edge, self.request, &self.url.root)?;
        if !self.edge.ipfs.has_gateways() {
            let message =
                "IPFS is not enabled on this edge: no gateways are configured (ipfs.gateways)";
            return Err(ServeError::new(Code::IpfsNotFound, message));
        }
        match &self.target {
            None => Ok(Resolution::Incomplete),
            Some(PathTarget::File { cid, sources }) => {
                Ok(Resolution::Resource(self.file(cid, sources)))
            }
            Some(PathTarget::Folder(folder)) if self.url.path.ends_with('/') => self.list(folder),
            Some(PathTarget::Folder(_)) => {
                let mut reply = redirect_with_slash(&self.url)?;
                self.path_headers().add_to(reply.response.headers_mut());
                Ok(Resolution::generated(reply))
            }
        }
    }

    fn load(&mut self) -> Loading<'_> {
        Box::pin(async move {
            self.cids = self.walker.resolve_path(&self.url.root, &self.url.names).await?;
            let mut target = self.classify(self.last_cid()).await?;
            if let PathTarget::Folder(folder) = &target
                && self.url.path.ends_with('/')
                && let Some(index) =
                    self.walker.find_folder_entry(Arc::clone(folder), INDEX_PAGE).await?
                && let page @ PathTarget::File { .. } = self.classify(&index).await?
            {
                target = page;
            }
            self.target = Some(target);
            Ok(())
        })
    }

    fn named_content(&self) -> Option<ContentId> {
        self.url.names.is_empty().then(|| ContentId::Blob(crate::ipfs::id(&self.url.root)))
    }

    fn may_recover(&self, failure: &Failure) -> bool {
        failure.error.code() == Code::BlobNotFound
    }

    fn recover(&mut self, Failure { error, .. }: Failure) -> Loading<'_> {
        let error = match error.code() {
            Code::BlobNotFound => {
                ServeError::new(Code::IpfsNotFound, "the content was not found on any IPFS gateway")
            }
            _ => error,
        };
        Box::pin(ready(Err(error)))
    }
}

impl<'a> IpfsUrl<'a> {
    pub(super) fn new(edge: &'a Edge, request: &'a Request) -> Result<Self, ServeError> {
        let url = IpfsRequest::parse(request.path_and_query())?.negotiate_format(&request.headers);
        url.validate(&request.headers)?;
        let walker = PathResolver::new(edge, request);
        Ok(Self { edge, request, url, walker, cids: Vec::new(), target: None })
    }

    fn last_cid(&self) -> &Cid {
        self.cids.last().unwrap_or(&self.url.root)
    }

    fn is_raw_block(&self) -> bool {
        self.url.format == ResponseFormat::Block
    }

    /// Determines whether a CID is a file or a folder. If gateways are slow or fail, a replica on Walrus shows that it is a file.
    async fn classify(&self, cid: &Cid) -> Result<PathTarget, ServeError> {
        check_hash_supported(cid)?;
        authorize::check_cid(&self.edge.log, cid)?;
        let file = |sources| PathTarget::File { cid: cid.clone(), sources };
        let may_fetch = !self.walker.is_only_if_cached;
        if self.is_raw_block() {
            return Ok(file(if may_fetch {
                IpfsSources::Gateways
            } else {
                IpfsSources::CacheOnly
            }));
        }
        let copies = self.edge.ipfs.copy_resolver();
        if may_fetch && copies.is_on_walrus(cid) && !self.walker.is_known_file(cid) {
            return Ok(file(IpfsSources::WalrusFirst));
        }
        let started = Instant::now();
        let replica = async {
            sleep(GATEWAY_HEAD_START).await;
            Box::pin(copies.find_walrus_copy(cid)).await
        };
        let kind = tokio::select! {
            biased;
            kind = self.walker.kind_of(cid) => kind,
            Some(_) = replica => Ok(CidKind::File),
        };
        match kind {
            Ok(CidKind::Folder(folder)) => Ok(PathTarget::Folder(folder)),
            Ok(CidKind::File) if !may_fetch => Ok(file(IpfsSources::CacheOnly)),
            Ok(CidKind::File) => {
                let head_start = GATEWAY_HEAD_START.saturating_sub(started.elapsed());
                Ok(file(IpfsSources::GatewaysFirst(head_start)))
            }
            Err(error)
                if may_be_on_walrus(&error)
                    && Box::pin(copies.find_walrus_copy(cid)).await.is_some() =>
            {
                Ok(file(IpfsSources::WalrusOnly(error)))
            }
            Err(error) => Err(error),
        }
    }

    fn file(&self, cid: &Cid, sources: &IpfsSources) -> Resource {
        let target = self.last_cid();
        let name = if cid == target { self.url.target_file_name() } else { INDEX_PAGE };
        let disposition = match self.is_raw_block() {
            true => Some(download::format_disposition("attachment", &format!("{cid}.bin"))),
            false => self.url.disposition(),
        };
        let file = IpfsFile {
            cid: cid.clone(),
            target: target.clone(),
            name: name.to_owned(),
            is_raw_block: self.is_raw_block(),
            disposition,
            sources: sources.clone(),
            path_headers: self.path_headers(),
        };
        let identity = Identity::new(file.content_id(), Addressing::Id);
        Resource::new(identity, ResourceKind::Ipfs(Box::new(file)))
    }

    fn list(&self, folder: &Arc<Node>) -> Result<Resolution, ServeError> {
        let cid = self.last_cid();
        let Some(mut page) = listing::page(cid, folder) else {
            let message = "the folder has no index.html and is too large to list";
            return Err(ServeError::new(Code::IpfsNotFound, message));
        };
        let identity = Identity::new(ContentId::Blob(crate::ipfs::id(cid)), Addressing::Id);
        let guard = authorize::content(self.edge, self.request, &identity)?;
        page.head.guard = Some(guard);
        self.path_headers().add_to(page.head.response.headers_mut());
        Ok(Resolution::Page(Box::new(page)))
    }

    fn path_headers(&self) -> IpfsPathHeaders {
        let subpath = self.url.path.splitn(3, '/').last().unwrap_or_default();
        IpfsPathHeaders {
            path: format!("/ipfs/{subpath}"),
            roots: self.cids.iter().map(ToString::to_string).collect::<Vec<_>>().join(","),
            is_negotiated: !self.url.has_format_parameter,
            is_raw_block: self.is_raw_block(),
        }
    }
}

/// Redirects to the same path with a trailing slash, so that relative links resolve inside the folder.
fn redirect_with_slash(ipfs_request: &IpfsRequest<'_>) -> Result<Reply, ServeError> {
    let query = ipfs_request.query.iter().map(|query| format!("?{query}")).collect::<String>();
    let location = HeaderValue::try_from(format!("{}/{query}", ipfs_request.path).into_bytes());
    let message = "this path is a folder; add a trailing slash";
    let location = location.map_err(|_| ServeError::new(Code::InvalidIdentifier, message))?;
    let mut response = Response::new(Body::empty());
    *response.status_mut() = StatusCode::MOVED_PERMANENTLY;
    response.headers_mut().insert(LOCATION, location);
    response::validators(response.headers_mut(), None, false);
    Ok(response.into())
}
