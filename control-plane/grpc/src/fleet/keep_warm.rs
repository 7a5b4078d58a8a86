//! The service through which edges follow the warm set.

use tonic::{Request, Status};
use wcdn_core::refusal::Refusal;
use wcdn_proto::pb::edge::v1::{self as edge, warm_feed_service_server::WarmFeedService};

use super::access::admit_edge;
use crate::server::{
    handlers::GrpcHandlers,
    response::{GrpcResult, to_grpc_response},
};

#[tonic::async_trait]
impl WarmFeedService for GrpcHandlers {
    async fn list_warm_changes(
        &self,
        request: Request<edge::ListWarmChangesRequest>,
    ) -> GrpcResult<edge::ListWarmChangesResponse> {
        admit_edge(&self.0, &request)?;
        let edge::ListWarmChangesRequest { region, cursor } = request.into_inner();
        match self.0.records.store.warm_changes(&region, &cursor).await.transpose() {
            Some(page) => to_grpc_response(&self.0.metrics, page.map_err(Refusal::from)),
            None => Err(Status::unavailable("the warm set is being checked; retry shortly")),
        }
    }
}
