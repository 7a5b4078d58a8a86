//! The hook service of `wcdn.admin.v1`: each call, and where it is done.

use tonic::Request;
use wcdn_core::purge::ops::hooks;
use wcdn_proto::pb::admin::v1::{self as admin, hook_service_server::HookService};

use crate::server::{
    handlers::GrpcHandlers,
    response::{GrpcResult, answer},
};

#[tonic::async_trait]
impl HookService for GrpcHandlers {
    async fn create_hook(
        &self,
        request: Request<admin::CreateHookRequest>,
    ) -> GrpcResult<admin::CreateHookResponse> {
        answer!(self, request, hooks::create, records, access)
    }

    async fn list_hooks(
        &self,
        request: Request<admin::ListHooksRequest>,
    ) -> GrpcResult<admin::ListHooksResponse> {
        answer!(self, request, hooks::list, records)
    }

    async fn delete_hook(
        &self,
        request: Request<admin::DeleteHookRequest>,
    ) -> GrpcResult<admin::DeleteHookResponse> {
        answer!(self, request, hooks::delete, records)
    }
}
