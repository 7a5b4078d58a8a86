//! The gRPC analytics service of `wcdn.admin.v1`, which delegates to `calls`.

use std::sync::Arc;

use tonic::Request;
use wcdn_proto::pb::admin::v1::{self as admin, analytics_service_server::AnalyticsService};

use super::response::{GrpcResult, ResponseStream, answer};
use crate::{calls::analytics, services::Services};

/// Implementation of the analytics service.
#[derive(Debug)]
pub(super) struct Analytics(pub(super) Arc<Services>);

#[tonic::async_trait]
impl AnalyticsService for Analytics {
    type WatchTrafficStream = ResponseStream<admin::WatchTrafficResponse>;

    async fn get_traffic(
        &self,
        request: Request<admin::GetTrafficRequest>,
    ) -> GrpcResult<admin::GetTrafficResponse> {
        answer!(self, request, analytics::traffic, records, nodes, retention)
    }

    async fn list_top(
        &self,
        request: Request<admin::ListTopRequest>,
    ) -> GrpcResult<admin::ListTopResponse> {
        answer!(self, request, analytics::tops, records, nodes, retention)
    }

    async fn get_usage(
        &self,
        request: Request<admin::GetUsageRequest>,
    ) -> GrpcResult<admin::GetUsageResponse> {
        answer!(self, request, analytics::usage, records, nodes)
    }

    async fn watch_traffic(
        &self,
        request: Request<admin::WatchTrafficRequest>,
    ) -> GrpcResult<Self::WatchTrafficStream> {
        answer!(self, request, stream now analytics::watch, live_traffic, streams)
    }
}
