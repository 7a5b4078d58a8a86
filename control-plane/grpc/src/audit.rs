//! The audit service of `wcdn.admin.v1`: each call, and where it is done.

use tonic::Request;
use wcdn_core::audit::ops;
use wcdn_proto::pb::admin::v1::{self as admin, audit_service_server::AuditService};

use crate::server::{
    handlers::GrpcHandlers,
    response::{GrpcResult, ResponseStream, answer},
};

#[tonic::async_trait]
impl AuditService for GrpcHandlers {
    type ExportAuditStream = ResponseStream<admin::ExportAuditResponse>;

    async fn list_audit(
        &self,
        request: Request<admin::ListAuditRequest>,
    ) -> GrpcResult<admin::ListAuditResponse> {
        answer!(self, request, ops::list, records)
    }

    async fn export_audit(
        &self,
        request: Request<admin::ExportAuditRequest>,
    ) -> GrpcResult<Self::ExportAuditStream> {
        answer!(self, request, stream ops::export, records, streams)
    }
}
