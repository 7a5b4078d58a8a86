//! The gRPC import service of `wcdn.admin.v1`.

use tonic::Request;
use wcdn_core::imports::ops;
use wcdn_proto::pb::admin::v1::{self as admin, import_service_server::ImportService};

use crate::server::{
    handlers::GrpcHandlers,
    response::{GrpcResult, answer},
};

#[tonic::async_trait]
impl ImportService for GrpcHandlers {
    async fn begin_import(
        &self,
        request: Request<admin::BeginImportRequest>,
    ) -> GrpcResult<admin::BeginImportResponse> {
        answer!(self, request, ops::begin, records, importer)
    }

    async fn get_import(
        &self,
        request: Request<admin::GetImportRequest>,
    ) -> GrpcResult<admin::GetImportResponse> {
        answer!(self, request, ops::get, records)
    }

    async fn list_imports(
        &self,
        request: Request<admin::ListImportsRequest>,
    ) -> GrpcResult<admin::ListImportsResponse> {
        answer!(self, request, ops::list, records)
    }

    async fn list_import_files(
        &self,
        request: Request<admin::ListImportFilesRequest>,
    ) -> GrpcResult<admin::ListImportFilesResponse> {
        answer!(self, request, ops::files, records)
    }

    async fn stop_import(
        &self,
        request: Request<admin::StopImportRequest>,
    ) -> GrpcResult<admin::StopImportResponse> {
        answer!(self, request, ops::stop, records)
    }

    async fn import_files(
        &self,
        request: Request<admin::ImportFilesRequest>,
    ) -> GrpcResult<admin::ImportFilesResponse> {
        answer!(self, request, ops::add, records, importer)
    }
}
