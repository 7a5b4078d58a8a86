//! The clients of one run, and the findings that later cases build on.

use std::time::Duration;

use bytes::Bytes;
use tokio::time::Instant;
use wcdn_probe::aggregator::VerifiedRead;
use wcdn_walrus::{
    Aggregator, BlobId, CommitteeSnapshot, Encoding, FullNode, HttpClient, HttpOptions, Prices,
    Purchase, QuiltPart, SliverHashes, Stored, quilt::QuiltIndex, sites::SuiClient,
};

use super::{
    outcome::{CaseResult, REQUEST_TIMEOUT, Stop, within},
    spending::Spending,
    target::Target,
};

/// The state of one run.
#[derive(Debug)]
pub(crate) struct Session {
    pub(crate) target: Target,
    pub(super) http: HttpClient,
    pub(super) full_node: FullNode,
    pub(super) sui: SuiClient,
    pub(super) aggregator: Aggregator,
    pub(super) encoding: Encoding,
    pub(super) spending: Spending,
    /// The time by which every service should know of the latest purchase.
    pub(super) visible_by: Instant,
    /// The latest checkpoint at the start of the run.
    pub(super) first_checkpoint: u64,
    pub(super) committee: Option<CommitteeSnapshot>,
    /// The funds of each of the target's wallets before the first purchase.
    pub(super) opening_funds: Option<Vec<Funds>>,
    pub(super) upload: Option<Upload>,
    pub(super) batch: Option<Batch>,
    /// A full-size part of a split file.
    pub(super) part: Option<(BlobId, Bytes)>,
    /// The verified reads from the aggregator, oldest first.
    pub(super) reads: Vec<(BlobId, VerifiedRead)>,
    /// The metadata of [`Self::sample_blob`].
    pub(super) metadata: Option<SliverHashes>,
}

/// The first blob that the run stored.
#[derive(Debug, Clone)]
pub(super) struct Upload {
    pub(super) content: Bytes,
    pub(super) purchase: Purchase,
    /// The result of comparing its cost with the list price.
    pub(super) cost_check: CaseResult,
}

/// The spendable funds of one wallet.
#[derive(Debug, Clone, Copy)]
pub(super) struct Funds {
    pub(super) frost: u64,
    pub(super) mist: u64,
}

/// A stored quilt.
#[derive(Debug)]
pub(super) struct Batch {
    pub(super) id: BlobId,
    pub(super) stored: Stored,
    pub(super) files: Vec<QuiltPart>,
    pub(super) index: QuiltIndex,
}

/// Longer than an edge's, because the suite may run far from the services and tries only one of each.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(8);

/// Time for which a read is retried even if no purchase is spreading, because public services fail now and then.
const READ_RETRY_TIME: Duration = Duration::from_secs(15);

impl Session {
    pub(crate) fn new(target: Target) -> Self {
        let options = HttpOptions { connect_timeout: CONNECT_TIMEOUT, ..HttpOptions::default() };
        let http = HttpClient::new(options);
        let headers = &target.full_node_headers;
        Self {
            full_node: FullNode::new(&http, &target.full_node, headers.clone()),
            sui: SuiClient::new(&http, &target.full_node, headers.clone()),
            aggregator: Aggregator::new(http.clone(), target.aggregator.clone()),
            http,
            target,
            encoding: Encoding::PUBLIC,
            spending: Spending::default(),
            visible_by: Instant::now(),
            first_checkpoint: 0,
            committee: None,
            opening_funds: None,
            upload: None,
            batch: None,
            part: None,
            reads: Vec::new(),
            metadata: None,
        }
    }

    /// Returns the FROST spent so far. A purchase without a response counts at its list price.
    pub(crate) fn spent_frost(&self) -> u64 {
        self.spending.frost
    }

    /// Returns the time until which a failed read is repeated.
    pub(super) fn read_deadline(&self) -> Instant {
        self.visible_by.max(Instant::now() + READ_RETRY_TIME.min(self.target.propagation_timeout))
    }

    pub(super) fn committee(&self) -> CaseResult<&CommitteeSnapshot> {
        self.committee.as_ref().ok_or_else(|| Stop::needs("full-node.committee"))
    }

    pub(super) fn upload(&self) -> CaseResult<&Upload> {
        self.upload.as_ref().ok_or_else(|| Stop::needs("publisher.upload"))
    }

    pub(super) fn known_blob(&self) -> CaseResult<BlobId> {
        let reason = "this network has no known blob; pass --blob ID";
        self.target.known_blob.ok_or_else(|| Stop::Skipped(reason.to_owned()))
    }

    /// Returns the blob for the cases that only read: the uploaded one, or else the known one.
    pub(super) fn sample_blob(&self) -> CaseResult<BlobId> {
        match &self.upload {
            Some(upload) => Ok(upload.purchase.stored.blob_id()),
            None => self.known_blob(),
        }
    }

    pub(super) async fn read_committee(&self) -> CaseResult<CommitteeSnapshot> {
        within(REQUEST_TIMEOUT, self.full_node.committee(&self.target.staking_object)).await
    }

    pub(super) async fn read_prices(&self) -> CaseResult<Prices> {
        within(REQUEST_TIMEOUT, self.full_node.prices(&self.target.system_object)).await
    }
}
