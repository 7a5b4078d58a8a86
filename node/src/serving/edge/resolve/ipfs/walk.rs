//! Resolves a path below a CID. Fetches count against the client's rate limits.

use std::sync::Arc;

use http::header::CACHE_CONTROL;
use tokio::time::{Instant, timeout_at};
use wcdn_ipfs::{Cid, Codec, Node, ShardPath, ShardStep};

use crate::{
    cache::{
        Lookup,
        disk::Object,
        fill::error::{FillError, Tried},
        length,
    },
    clients::Account,
    edge::{
        authorize,
        cache_key::blob_key,
        context::Edge,
        error::{Code, ServeError},
        read::ipfs::not_cached_error,
        request::Request,
    },
    ipfs,
};

/// Path resolver for one request.
pub(super) struct PathResolver<'a> {
    edge: &'a Edge,
    account: &'a Account,
    /// Whether the request has `Cache-Control: only-if-cached`.
    pub(super) is_only_if_cached: bool,
    deadline: Instant,
}

/// The kind of content that a CID identifies.
pub(super) enum CidKind {
    File,
    /// A folder, or the root shard of a large one.
    Folder(Arc<Node>),
}

/// Maximum depth of a sharded folder, limited by the length of a name's hash.
const MAX_HAMT_SHARD_DEPTH: usize = 32;

impl<'a> PathResolver<'a> {
    pub(super) fn new(edge: &'a Edge, request: &'a Request) -> Self {
        let mut values = request.headers.get_all(CACHE_CONTROL).iter();
        let is_only_if_cached = values.any(|value| {
            let mut directives = value.as_bytes().split(|byte| *byte == b',');
            directives
                .any(|directive| directive.trim_ascii().eq_ignore_ascii_case(b"only-if-cached"))
        });
        let deadline = Instant::now() + edge.patience;
        Self { edge, account: request.account(), is_only_if_cached, deadline }
    }

    /// Resolves a path to the CID of each segment, starting with `root`.
    ///
    /// # Errors
    /// [`Code::IpfsNotFound`] if a segment does not exist.
    pub(super) async fn resolve_path(
        &self,
        root: &Cid,
        names: &[String],
    ) -> Result<Vec<Cid>, ServeError> {
        let mut cids = vec![root.clone()];
        let mut current = root.clone();
        for name in names {
            let entry = match current.codec() {
                Codec::DagPb => {
                    self.find_folder_entry(self.load_node(&current).await?, name).await?
                }
                // Other codecs have no children.
                Codec::Raw | Codec::Other(_) => None,
            };
            current = entry.ok_or_else(|| {
                ServeError::new(Code::IpfsNotFound, format!("{name:?} was not found in {current}"))
            })?;
            cids.push(current.clone());
        }
        Ok(cids)
    }

    /// Looks up `name` in a folder. Returns `None` if it is missing or the node is not a folder.
    pub(super) async fn find_folder_entry(
        &self,
        mut folder: Arc<Node>,
        name: &str,
    ) -> Result<Option<Cid>, ServeError> {
        let mut path = ShardPath::new(name);
        for _ in 0..MAX_HAMT_SHARD_DEPTH {
            let step = match &*folder {
                Node::Folder(entries) => {
                    let entry = entries.iter().find(|entry| &*entry.name == name);
                    return Ok(entry.map(|entry| entry.cid.clone()));
                }
                Node::Shard(shard) => path.next(shard),
                Node::File(_) | Node::Symlink(_) => None,
            };
            folder = match step {
                Some(ShardStep::Deeper(cid)) => self.load_node(&cid).await?,
                Some(ShardStep::Entry(cid)) => return Ok(Some(cid)),
                None => return Ok(None),
            };
        }
        Ok(None)
    }

    /// Determines whether a CID is a file or a folder.
    ///
    /// # Errors
    /// [`Code::NotAcceptable`] if it is neither.
    pub(super) async fn kind_of(&self, cid: &Cid) -> Result<CidKind, ServeError> {
        let is_file = match cid.codec() {
            Codec::Raw => true,
            Codec::DagPb => self.is_known_file(cid),
            Codec::Other(_) => {
                let message =
                    "this CID is not a file or folder; request its raw block with format=raw";
                return Err(ServeError::new(Code::NotAcceptable, message));
            }
        };
        if is_file {
            return Ok(CidKind::File);
        }
        let node = self.load_node(cid).await?;
        match &*node {
            Node::File(file) => {
                file.parts.iter().try_for_each(|part| check_hash_supported(&part.cid))?;
                Ok(CidKind::File)
            }
            Node::Folder(_) | Node::Shard(_) => Ok(CidKind::Folder(Arc::clone(&node))),
            Node::Symlink(_) => {
                let message = "this path is a symbolic link, which the edge does not follow";
                Err(ServeError::new(Code::IpfsNotFound, message))
            }
        }
    }

    /// Returns whether the CID's body or length is cached, which shows that it is a file.
    pub(super) fn is_known_file(&self, cid: &Cid) -> bool {
        let cache = &self.edge.cache;
        let id = ipfs::id(cid);
        matches!(cache.lookup(&blob_key(id)), Lookup::Hit(_))
            || length::cached(cache, id).is_some()
            || cache.disk().is_some_and(|disk| disk.contains_any(Object::blob(id)))
    }

    /// Returns a node from the cache, or fetches it and charges the client.
    async fn load_node(&self, cid: &Cid) -> Result<Arc<Node>, ServeError> {
        let Self { edge, account, deadline, .. } = self;
        check_hash_supported(cid)?;
        authorize::check_cid(&edge.log, cid)?;
        if let Some(node) = edge.ipfs.cached_node(cid) {
            return Ok(node);
        }
        if self.is_only_if_cached {
            return Err(not_cached_error());
        }
        let charge = edge.fills.charge(account).map_err(|error| ServeError::from(&error))?;
        charge.spend();
        let result = match timeout_at(*deadline, Box::pin(edge.ipfs.load_node(cid))).await {
            Ok(result) => result.map_err(FillError::from),
            Err(_) => Err(FillError::Slow { waited: edge.patience, tried: Tried::default() }),
        };
        result.map_err(|error| ServeError::from(&error))
    }
}

/// Checks that the edge supports the hash of a linked block.
///
/// # Errors
/// [`Code::NotAcceptable`]: no gateway could change the result.
pub(super) fn check_hash_supported(cid: &Cid) -> Result<(), ServeError> {
    cid.verifiable().map_err(|cause| {
        let message = format!(
            "the edge cannot verify this content: {cause}; add it to IPFS again with sha2-256"
        );
        ServeError::new(Code::NotAcceptable, message)
    })
}
