//! The gRPC import service of `wcdn.admin.v1`, which delegates to `calls`.

use std::sync::Arc;

use tonic::Request;
use wcdn_proto::pb::admin::v1::{self as admin, import_service_server::ImportService};

use super::response::{GrpcResult, answer};
use crate::{calls::imports, services::Services};

/// Implementation of the import service.
#[derive(Debug)]
pub(super) struct Imports(pub(super) Arc<Services>);

#[tonic::async_trait]
impl ImportService for Imports {
    async fn begin_import(
        &self,
        request: Request<admin::BeginImportRequest>,
    ) -> GrpcResult<admin::BeginImportResponse> {
        answer!(self, request, imports::begin, records, importer)
    }

    async fn get_import(
        &self,
        request: Request<admin::GetImportRequest>,
    ) -> GrpcResult<admin::GetImportResponse> {
        answer!(self, request, imports::get, records)
    }

    async fn list_imports(
        &self,
        request: Request<admin::ListImportsRequest>,
    ) -> GrpcResult<admin::ListImportsResponse> {
        answer!(self, request, imports::list, records)
    }

    async fn list_import_files(
        &self,
        request: Request<admin::ListImportFilesRequest>,
    ) -> GrpcResult<admin::ListImportFilesResponse> {
        answer!(self, request, imports::files, records)
    }

    async fn stop_import(
        &self,
        request: Request<admin::StopImportRequest>,
    ) -> GrpcResult<admin::StopImportResponse> {
        answer!(self, request, imports::stop, records)
    }

    async fn import_files(
        &self,
        request: Request<admin::ImportFilesRequest>,
    ) -> GrpcResult<admin::ImportFilesResponse> {
        answer!(self, request, imports::add, records, importer)
    }
}
