//! The gRPC file service of `wcdn.admin.v1`.

use tonic::{Request, Streaming};
use wcdn_core::{files::ops, uploads};
use wcdn_proto::pb::admin::v1::{self as admin, file_service_server::FileService};

use crate::server::{
    handlers::GrpcHandlers,
    response::{GrpcResult, ResponseStream, answer},
};

#[tonic::async_trait]
impl FileService for GrpcHandlers {
    type WatchFileStream = ResponseStream<admin::WatchFileResponse>;

    async fn upload_file(
        &self,
        request: Request<Streaming<admin::UploadFileRequest>>,
    ) -> GrpcResult<admin::UploadFileResponse> {
        answer!(self, request, uploads::ops::upload_stream, records, intake, file_view)
    }

    async fn get_upload(
        &self,
        request: Request<admin::GetUploadRequest>,
    ) -> GrpcResult<admin::GetUploadResponse> {
        answer!(self, request, uploads::ops::get, records, intake, file_view)
    }

    async fn get_file(
        &self,
        request: Request<admin::GetFileRequest>,
    ) -> GrpcResult<admin::GetFileResponse> {
        answer!(self, request, ops::get, records, file_view)
    }

    async fn list_files(
        &self,
        request: Request<admin::ListFilesRequest>,
    ) -> GrpcResult<admin::ListFilesResponse> {
        answer!(self, request, ops::list, records, file_view)
    }

    async fn update_file(
        &self,
        request: Request<admin::UpdateFileRequest>,
    ) -> GrpcResult<admin::UpdateFileResponse> {
        answer!(self, request, ops::update, records, intake, file_view)
    }

    async fn list_versions(
        &self,
        request: Request<admin::ListVersionsRequest>,
    ) -> GrpcResult<admin::ListVersionsResponse> {
        answer!(self, request, ops::list_file_versions, records, file_view)
    }

    async fn use_version(
        &self,
        request: Request<admin::UseVersionRequest>,
    ) -> GrpcResult<admin::UseVersionResponse> {
        answer!(self, request, ops::set_current_version, records, file_view)
    }

    async fn trash_files(
        &self,
        request: Request<admin::TrashFilesRequest>,
    ) -> GrpcResult<admin::TrashFilesResponse> {
        answer!(self, request, ops::trash, records)
    }

    async fn restore_files(
        &self,
        request: Request<admin::RestoreFilesRequest>,
    ) -> GrpcResult<admin::RestoreFilesResponse> {
        answer!(self, request, ops::restore, records)
    }

    async fn retry_uploads(
        &self,
        request: Request<admin::RetryUploadsRequest>,
    ) -> GrpcResult<admin::RetryUploadsResponse> {
        answer!(self, request, wcdn_core::publishing::ops::requeue_retained_uploads, records)
    }

    async fn delete_files(
        &self,
        request: Request<admin::DeleteFilesRequest>,
    ) -> GrpcResult<admin::DeleteFilesResponse> {
        answer!(self, request, ops::delete, records)
    }

    async fn watch_file(
        &self,
        request: Request<admin::WatchFileRequest>,
    ) -> GrpcResult<Self::WatchFileStream> {
        answer!(self, request, stream ops::watch_file_status, records, file_view, streams)
    }
}
