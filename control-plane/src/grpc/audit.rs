//! The audit service of `wcdn.admin.v1`: each call, and where it is done.

use std::sync::Arc;

use tonic::Request;
use wcdn_proto::pb::admin::v1::{self as admin, audit_service_server::AuditService};

use super::response::{GrpcResult, ResponseStream, answer};
use crate::{calls::audit, services::Services};

/// The service.
#[derive(Debug)]
pub(super) struct Audit(pub(super) Arc<Services>);

#[tonic::async_trait]
impl AuditService for Audit {
    type ExportAuditStream = ResponseStream<admin::ExportAuditResponse>;

    async fn list_audit(
        &self,
        request: Request<admin::ListAuditRequest>,
    ) -> GrpcResult<admin::ListAuditResponse> {
        answer!(self, request, audit::list, records)
    }

    async fn export_audit(
        &self,
        request: Request<admin::ExportAuditRequest>,
    ) -> GrpcResult<Self::ExportAuditStream> {
        answer!(self, request, stream audit::export, records, streams)
    }
}
