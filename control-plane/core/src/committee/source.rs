//! Sources of the committee: the Sui chain, or a local file.

use std::{
    io,
    path::{Path, PathBuf},
    time::{Duration, UNIX_EPOCH},
};

use wcdn_config::Walrus;
use wcdn_proto::ObjectId;
use wcdn_store::now_ms;
use wcdn_walrus::{
    Committee, FullNode, FullNodeError, Headers, HttpClient, HttpOptions, InvalidCommittee,
};

/// The configured source of the committee.
#[derive(Debug)]
pub(super) enum CommitteeSource {
    Chain(Box<ChainSource>),
    File(PathBuf),
}

/// A Sui full node and the staking object to read from it.
#[derive(Debug)]
pub(super) struct ChainSource {
    full_node: FullNode,
    staking: ObjectId,
    n_shards: u16,
    /// Object version seen in the last read.
    version: u64,
}

/// The result of one read.
#[derive(Debug)]
pub(super) struct CommitteeSnapshot {
    pub(super) committee: Committee,
    /// Epoch number; 0 if unknown.
    pub(super) epoch: u32,
    /// Time of the data, in Unix milliseconds.
    pub(super) read_at_ms: u64,
    /// When the next committee is due; `None` during an epoch change.
    pub(super) ends_at_ms: Option<u64>,
    /// Length of an epoch in milliseconds; 0 if unknown.
    pub(super) epoch_ms: u64,
}

/// Failure to read the committee.
#[derive(Debug, thiserror::Error)]
pub(super) enum CommitteeSourceError {
    /// The request to the full node failed.
    #[error(transparent)]
    FullNode(#[from] FullNodeError),
    /// The data is older than before. Several full nodes may share an address, and some may lag.
    #[error("the Sui blockchain node is lagging: it returned older data than it did before")]
    Lagging,
    /// The full node belongs to a different network.
    #[error("walrus.n_shards is set to {expected}, but the Walrus network has {found} shards")]
    ShardCountMismatch { found: u16, expected: u16 },
    /// The committee has no usable storage node.
    #[error("invalid storage node committee")]
    Committee(#[from] InvalidCommittee),
    /// The file cannot be read.
    #[error("cannot read {} (walrus.committee_file)", path.display())]
    File {
        path: PathBuf,
        #[source]
        cause: io::Error,
    },
    /// The file does not contain a valid committee.
    #[error("invalid committee in {} (walrus.committee_file)", path.display())]
    InvalidFile {
        path: PathBuf,
        #[source]
        cause: InvalidCommittee,
    },
}

/// Interval between reads of the committee file.
const FILE_POLL_INTERVAL: Duration = Duration::from_secs(60);

impl CommitteeSource {
    /// Returns the configured source, or `None` if proofs are disabled or there is no source.
    pub(super) fn from_config(walrus: &Walrus, headers: Headers) -> Option<Self> {
        if !walrus.proofs {
            return None;
        }
        if let Some(file) = &walrus.committee_file {
            return Some(Self::File(file.clone()));
        }
        Some(Self::Chain(ChainSource::from_config(walrus, headers)?.into()))
    }

    /// Reads the committee. Nodes with private addresses are omitted unless `allow_private` is set.
    pub(super) async fn read(
        &mut self,
        allow_private: bool,
    ) -> Result<CommitteeSnapshot, CommitteeSourceError> {
        let mut snapshot = match self {
            Self::Chain(chain) => chain.read().await?,
            Self::File(path) => read_file(path).await?,
        };
        if !allow_private {
            snapshot.committee = snapshot.committee.public_only()?;
        }
        Ok(snapshot)
    }
}

impl ChainSource {
    /// Returns the network's chain source. A private network has none unless a full node is configured.
    pub(super) fn from_config(walrus: &Walrus, headers: Headers) -> Option<Self> {
        let (url, staking) = walrus.chain()?;
        let http = HttpClient::new(HttpOptions::default());
        let full_node = FullNode::new(&http, &url, headers);
        Some(Self { full_node, staking, n_shards: walrus.n_shards, version: 0 })
    }

    pub(super) async fn read(&mut self) -> Result<CommitteeSnapshot, CommitteeSourceError> {
        let found = self.full_node.committee(&self.staking).await?;
        if found.n_shards != self.n_shards {
            return Err(CommitteeSourceError::ShardCountMismatch {
                found: found.n_shards,
                expected: self.n_shards,
            });
        }
        if found.version < self.version {
            return Err(CommitteeSourceError::Lagging);
        }
        self.version = found.version;
        Ok(CommitteeSnapshot {
            committee: found.committee,
            epoch: found.epoch,
            read_at_ms: now_ms(),
            ends_at_ms: found.ends_at_ms,
            epoch_ms: found.epoch_duration_ms,
        })
    }
}

async fn read_file(path: &Path) -> Result<CommitteeSnapshot, CommitteeSourceError> {
    let file_error = |cause| CommitteeSourceError::File { path: path.to_owned(), cause };
    let modified =
        tokio::fs::metadata(path).await.and_then(|it| it.modified()).map_err(file_error)?;
    let text = tokio::fs::read(path).await.map_err(file_error)?;
    let committee = Committee::parse(&text);
    let committee = committee
        .map_err(|cause| CommitteeSourceError::InvalidFile { path: path.to_owned(), cause })?;
    let modified = modified.duration_since(UNIX_EPOCH).unwrap_or_default().as_millis();
    let read_at_ms = u64::try_from(modified).unwrap_or(u64::MAX).max(1);
    let poll_interval_ms = u64::try_from(FILE_POLL_INTERVAL.as_millis()).unwrap_or(u64::MAX);
    Ok(CommitteeSnapshot {
        committee,
        epoch: 0,
        read_at_ms,
        ends_at_ms: Some(now_ms() + poll_interval_ms),
        epoch_ms: 0,
    })
}
