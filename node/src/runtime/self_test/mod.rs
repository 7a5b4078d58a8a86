//! The edge's part of `wcdn doctor`: reports its clock and settings, and probes Walrus from this host.
//!
//! Probes bypass every cache tier, and do not count towards the health of an origin or a storage node.

mod aggregators;

use std::{
    sync::Arc,
    time::{SystemTime, UNIX_EPOCH},
};

use futures_util::future::join_all;
use wcdn_daemon::{
    congestion::Selection,
    tls::{Certificates, Validity},
};
use wcdn_probe::{ProbeFailure, storage_node};
use wcdn_types::{
    BlobId,
    pb::edge::v1::{
        CertificateExpiry, CongestionControlStatus, SelfTestRequest, SelfTestResult,
        StorageNodeProbe,
    },
};
use wcdn_walrus::{Encoding, InvalidShards, StorageNode};

use crate::{
    cache::redis::metrics::RedisMetrics,
    config::{Config, Only},
    origin::Pool,
    secrets::Secrets,
    storage_nodes::Membership,
};

/// Aggregators, and storage nodes, that one self-test contacts at most. Mainnet has about 50 and 100.
const MAX_PROBE_TARGETS: usize = 256;

/// Runs self-tests.
#[derive(Debug)]
pub(crate) struct SelfTest {
    pool: Pool,
    membership: Arc<Membership>,
    encoding: Encoding,
    /// Present if the edge uses Redis.
    redis: Option<Arc<RedisMetrics>>,
    content_only: Option<Only>,
    has_public_url: bool,
    /// The certificate for viewers, and the setting that provides it.
    certificates: Option<(&'static str, Certificates)>,
    /// The certificate for the control plane, which is read only at startup.
    client_certificate: Option<Validity>,
    congestion_control: CongestionControlStatus,
}

impl SelfTest {
    pub(crate) fn new(
        config: &Config,
        secrets: &Secrets,
        pool: Pool,
        membership: Arc<Membership>,
        redis: Arc<RedisMetrics>,
        congestion: &Selection,
    ) -> Result<Self, InvalidShards> {
        let setting = if config.tls.acme.is_some() { "tls.acme" } else { "tls.certificate" };
        let client_pem = secrets.control_identity.as_ref().map(|(certificate, _)| certificate);
        Ok(Self {
            pool,
            membership,
            encoding: Encoding::new(config.walrus.n_shards)?,
            redis: (!config.redis.urls.is_empty()).then_some(redis),
            content_only: config.content.only,
            has_public_url: config.node.url.is_some(),
            certificates: secrets.certificates.clone().map(|certificates| (setting, certificates)),
            client_certificate: client_pem.and_then(|pem| Validity::of_pem(pem)),
            congestion_control: congestion_status(congestion),
        })
    }

    pub(crate) async fn run(&self, request: SelfTestRequest) -> SelfTestResult {
        let mut result = SelfTestResult {
            now_ms: unix_ms(SystemTime::now()),
            serves_all: self.content_only.is_none(),
            serves_pinned: matches!(self.content_only, Some(Only::Pinned)),
            has_public_url: self.has_public_url,
            certificates: self.certificate_expiries(),
            redis_available: self.redis.as_ref().map(|redis| redis.available.get() >= 1.0),
            congestion_control: Some(self.congestion_control.clone()),
            ..SelfTestResult::default()
        };
        if request.probe {
            let blob = <[u8; 32]>::try_from(&request.blob[..]).ok().map(BlobId::from_bytes);
            let nodes = self.membership.sample_nodes(MAX_PROBE_TARGETS);
            (result.aggregators, result.storage_nodes) = tokio::join!(
                aggregators::probe_all(&self.pool, self.encoding, blob),
                join_all(nodes.iter().map(|node| self.probe_storage_node(node, blob))),
            );
        }
        result
    }

    fn certificate_expiries(&self) -> Vec<CertificateExpiry> {
        let server = self.certificates.as_ref().map(|(setting, it)| (*setting, it.validity()));
        let client = self.client_certificate.map(|it| ("control.certificate", Some(it)));
        let expiry = |(setting, validity): (&str, Option<Validity>)| CertificateExpiry {
            setting: setting.to_owned(),
            expires_at_ms: validity.map_or(0, |validity| unix_ms(validity.not_after)),
        };
        server.into_iter().chain(client).map(expiry).collect()
    }

    /// Requests the blob's metadata. Without a blob, a 404 for a random ID shows that the node is reachable.
    async fn probe_storage_node(
        &self,
        node: &StorageNode,
        blob: Option<BlobId>,
    ) -> StorageNodeProbe {
        let id = blob.unwrap_or_else(|| BlobId::from_bytes(rand::random()));
        let (has_metadata, error) = match storage_node::metadata(node, self.encoding, &id).await {
            Ok(_) => (true, String::new()),
            Err(ProbeFailure::NotFound) => (false, String::new()),
            Err(failure) => (false, failure.to_string()),
        };
        StorageNodeProbe { url: node.url().to_string(), has_metadata, error }
    }
}

fn congestion_status(selection: &Selection) -> CongestionControlStatus {
    let Selection { active, rejection } = selection.clone();
    let (problem, next_step) = rejection.map(|it| (it.cause, it.next_step)).unwrap_or_default();
    CongestionControlStatus { active: active.unwrap_or_default(), problem, next_step }
}

fn unix_ms(time: SystemTime) -> u64 {
    let since_epoch = time.duration_since(UNIX_EPOCH).unwrap_or_default();
    u64::try_from(since_epoch.as_millis()).unwrap_or(u64::MAX)
}
