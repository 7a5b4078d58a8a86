//! The service through which edges read pending files.

use tonic::Request;
use wcdn_core::pending;
use wcdn_proto::pb::edge::v1::{
    LeasePendingRequest, LeasePendingResponse, ReadPendingRequest, ReadPendingResponse,
    pending_service_server::PendingService,
};

use super::access::admit_edge;
use crate::server::{
    handlers::GrpcHandlers,
    response::{GrpcResult, to_grpc_response},
};

#[tonic::async_trait]
impl PendingService for GrpcHandlers {
    async fn read_pending(
        &self,
        request: Request<ReadPendingRequest>,
    ) -> GrpcResult<ReadPendingResponse> {
        admit_edge(&self.0, &request)?;
        let result = self.0.pending_reads.read(&self.0.s3, request.into_inner()).await;
        self.0
            .metrics
            .pending_read_bytes
            .inc_by(result.as_ref().map_or(0, |it| it.data.len() as u64));
        to_grpc_response(&self.0.metrics, result)
    }

    async fn lease_pending(
        &self,
        request: Request<LeasePendingRequest>,
    ) -> GrpcResult<LeasePendingResponse> {
        admit_edge(&self.0, &request)?;
        let result = pending::lease(&self.0.s3, request.into_inner()).await;
        to_grpc_response(&self.0.metrics, result)
    }
}
