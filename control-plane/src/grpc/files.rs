//! The gRPC file service of `wcdn.admin.v1`, which delegates to `calls`.

use std::sync::Arc;

use tonic::{Request, Streaming};
use wcdn_proto::pb::admin::v1::{self as admin, file_service_server::FileService};

use super::response::{GrpcResult, ResponseStream, answer};
use crate::{
    calls::{files, uploads},
    services::Services,
};

/// Implementation of the file service.
#[derive(Debug)]
pub(super) struct Files(pub(super) Arc<Services>);

#[tonic::async_trait]
impl FileService for Files {
    type WatchFileStream = ResponseStream<admin::WatchFileResponse>;

    async fn upload_file(
        &self,
        request: Request<Streaming<admin::UploadFileRequest>>,
    ) -> GrpcResult<admin::UploadFileResponse> {
        answer!(self, request, uploads::stream, records, intake, file_view)
    }

    async fn get_upload(
        &self,
        request: Request<admin::GetUploadRequest>,
    ) -> GrpcResult<admin::GetUploadResponse> {
        answer!(self, request, uploads::get, records, intake, file_view)
    }

    async fn get_file(
        &self,
        request: Request<admin::GetFileRequest>,
    ) -> GrpcResult<admin::GetFileResponse> {
        answer!(self, request, files::get, records, file_view)
    }

    async fn list_files(
        &self,
        request: Request<admin::ListFilesRequest>,
    ) -> GrpcResult<admin::ListFilesResponse> {
        answer!(self, request, files::list, records, file_view)
    }

    async fn update_file(
        &self,
        request: Request<admin::UpdateFileRequest>,
    ) -> GrpcResult<admin::UpdateFileResponse> {
        answer!(self, request, files::update, records, intake, file_view)
    }

    async fn list_versions(
        &self,
        request: Request<admin::ListVersionsRequest>,
    ) -> GrpcResult<admin::ListVersionsResponse> {
        answer!(self, request, files::versions, records, file_view)
    }

    async fn use_version(
        &self,
        request: Request<admin::UseVersionRequest>,
    ) -> GrpcResult<admin::UseVersionResponse> {
        answer!(self, request, files::use_version, records, file_view)
    }

    async fn trash_files(
        &self,
        request: Request<admin::TrashFilesRequest>,
    ) -> GrpcResult<admin::TrashFilesResponse> {
        answer!(self, request, files::trash, records)
    }

    async fn restore_files(
        &self,
        request: Request<admin::RestoreFilesRequest>,
    ) -> GrpcResult<admin::RestoreFilesResponse> {
        answer!(self, request, files::restore, records)
    }

    async fn retry_uploads(
        &self,
        request: Request<admin::RetryUploadsRequest>,
    ) -> GrpcResult<admin::RetryUploadsResponse> {
        answer!(self, request, crate::calls::retry::uploads, records)
    }

    async fn delete_files(
        &self,
        request: Request<admin::DeleteFilesRequest>,
    ) -> GrpcResult<admin::DeleteFilesResponse> {
        answer!(self, request, files::delete, records)
    }

    async fn watch_file(
        &self,
        request: Request<admin::WatchFileRequest>,
    ) -> GrpcResult<Self::WatchFileStream> {
        answer!(self, request, stream files::watch, records, file_view, streams)
    }
}
