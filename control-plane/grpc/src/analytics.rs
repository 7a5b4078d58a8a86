//! The gRPC analytics service of `wcdn.admin.v1`.

use tonic::Request;
use wcdn_core::analytics::ops;
use wcdn_proto::pb::admin::v1::{self as admin, analytics_service_server::AnalyticsService};

use crate::server::{
    handlers::GrpcHandlers,
    response::{GrpcResult, ResponseStream, answer},
};

#[tonic::async_trait]
impl AnalyticsService for GrpcHandlers {
    type WatchTrafficStream = ResponseStream<admin::WatchTrafficResponse>;

    async fn get_traffic(
        &self,
        request: Request<admin::GetTrafficRequest>,
    ) -> GrpcResult<admin::GetTrafficResponse> {
        answer!(self, request, ops::traffic, records, nodes, retention)
    }

    async fn list_top(
        &self,
        request: Request<admin::ListTopRequest>,
    ) -> GrpcResult<admin::ListTopResponse> {
        answer!(self, request, ops::tops, records, nodes, retention)
    }

    async fn get_usage(
        &self,
        request: Request<admin::GetUsageRequest>,
    ) -> GrpcResult<admin::GetUsageResponse> {
        answer!(self, request, ops::query_usage, records, nodes)
    }

    async fn watch_traffic(
        &self,
        request: Request<admin::WatchTrafficRequest>,
    ) -> GrpcResult<Self::WatchTrafficStream> {
        answer!(self, request, stream now ops::stream_live_traffic, live_traffic, streams)
    }
}
