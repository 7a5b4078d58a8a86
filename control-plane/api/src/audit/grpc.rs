//! The audit service of `wcdn.admin.v1`: each call, and where it is done.

use std::sync::Arc;

use tonic::Request;
use wcdn_core::{audit::ops, services::Services};
use wcdn_proto::pb::admin::v1::{self as admin, audit_service_server::AuditService};

use crate::grpc::response::{GrpcResult, ResponseStream, answer};

/// The service.
#[derive(Debug)]
pub(crate) struct Audit(pub(crate) Arc<Services>);

#[tonic::async_trait]
impl AuditService for Audit {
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
