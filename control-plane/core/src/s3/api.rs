//! The components that S3 operations use.

use std::{net::SocketAddr, sync::Arc};

use wcdn_config::S3;

use super::downloads::Downloads;
use crate::{
    auth::s3::S3Credentials, fleet::Nodes, origins::Monitor, records::Records,
    uploads::UploadPipeline,
};

/// Shared state of the S3 API. Clones share it.
#[derive(Debug, Clone)]
pub struct S3Api {
    pub records: Records,
    pub intake: UploadPipeline,
    pub nodes: Arc<Nodes>,
    pub health: Monitor,
    pub downloads: Downloads,
    pub config: S3,
    /// The bound address of `listen.s3`.
    pub address: Option<SocketAddr>,
    /// Whether the listener uses TLS.
    pub uses_tls: bool,
    /// `None` if `listen.s3` is not set.
    pub credentials: Option<S3Credentials>,
}
