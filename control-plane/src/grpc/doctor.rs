//! The gRPC handler of `DoctorService`.

use std::sync::Arc;

use tonic::Request;
use wcdn_proto::pb::admin::v1::{self as admin, doctor_service_server::DoctorService};

use super::response::{GrpcResult, answer};
use crate::{calls::doctor, services::Services};

#[derive(Debug)]
pub(super) struct Doctor(pub(super) Arc<Services>);

#[tonic::async_trait]
impl DoctorService for Doctor {
    async fn diagnose(
        &self,
        request: Request<admin::DiagnoseRequest>,
    ) -> GrpcResult<admin::DiagnoseResponse> {
        answer!(self, request, doctor::diagnose, doctor, records, nodes, health, committees)
    }
}
