//! The service through which edges load all vaults, API keys and the ID index.

use tonic::{Request, Status};
use wcdn_core::{refusal::Refusal, vaults::ops::replica};
use wcdn_proto::pb::edge::v1::{self as edge, vault_replica_service_server::VaultReplicaService};

use super::access::admit_edge;
use crate::server::{
    handlers::GrpcHandlers,
    response::{GrpcResult, to_grpc_response},
};

#[tonic::async_trait]
impl VaultReplicaService for GrpcHandlers {
    async fn list_replica_records(
        &self,
        request: Request<edge::ListReplicaRecordsRequest>,
    ) -> GrpcResult<edge::ListReplicaRecordsResponse> {
        admit_edge(&self.0, &request)?;
        let found = replica::list_records(&self.0.records, request.into_inner());
        to_grpc_response(&self.0.metrics, found.await)
    }

    async fn list_ids(
        &self,
        request: Request<edge::ListIdsRequest>,
    ) -> GrpcResult<edge::ListIdsResponse> {
        admit_edge(&self.0, &request)?;
        let request = request.into_inner();
        match self.0.records.store.list_ids(&request).await.transpose() {
            Some(page) => to_grpc_response(&self.0.metrics, page.map_err(Refusal::from)),
            None => Err(Status::unavailable("the ID index is being built; retry shortly")),
        }
    }
}
