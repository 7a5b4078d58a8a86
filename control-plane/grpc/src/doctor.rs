//! The gRPC handler of `DoctorService`.

use tonic::Request;
use wcdn_core::doctor::ops;
use wcdn_proto::pb::admin::v1::{self as admin, doctor_service_server::DoctorService};

use crate::server::{
    handlers::GrpcHandlers,
    response::{GrpcResult, answer},
};

#[tonic::async_trait]
impl DoctorService for GrpcHandlers {
    async fn diagnose(
        &self,
        request: Request<admin::DiagnoseRequest>,
    ) -> GrpcResult<admin::DiagnoseResponse> {
        answer!(self, request, ops::diagnose, doctor, records, nodes, health, committees)
    }
}
