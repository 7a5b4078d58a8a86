//! The gRPC handler of `DoctorService`.

use std::sync::Arc;

use tonic::Request;
use wcdn_core::{doctor::ops, services::Services};
use wcdn_proto::pb::admin::v1::{self as admin, doctor_service_server::DoctorService};

use crate::grpc::response::{GrpcResult, answer};

#[derive(Debug)]
pub(crate) struct Doctor(pub(crate) Arc<Services>);

#[tonic::async_trait]
impl DoctorService for Doctor {
    async fn diagnose(
        &self,
        request: Request<admin::DiagnoseRequest>,
    ) -> GrpcResult<admin::DiagnoseResponse> {
        answer!(self, request, ops::diagnose, doctor, records, nodes, health, committees)
    }
}
