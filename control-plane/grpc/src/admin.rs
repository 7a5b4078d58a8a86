//! `wcdn.admin.v1`: each call, and where it is done.

use tonic::Request;
use wcdn_core::{
    fleet,
    fleet::ops::{pins, preloads},
    log, origins,
    origins::ops::health,
    purge,
    purge::ops::{blocks, receipts},
};
use wcdn_proto::pb::admin::v1::{self as admin, admin_service_server::AdminService};

use crate::server::{
    handlers::GrpcHandlers,
    response::{GrpcResult, ResponseStream, answer},
};

#[tonic::async_trait]
impl AdminService for GrpcHandlers {
    type WatchReceiptStream = ResponseStream<admin::WatchReceiptResponse>;
    type ProbeOriginsStream = ResponseStream<admin::ProbeOriginsResponse>;
    type TailEventsStream = ResponseStream<admin::TailEventsResponse>;
    type WatchPinsStream = ResponseStream<admin::WatchPinsResponse>;
    type WatchPreloadStream = ResponseStream<admin::WatchPreloadResponse>;

    async fn purge(
        &self,
        request: Request<admin::PurgeRequest>,
    ) -> GrpcResult<admin::PurgeResponse> {
        answer!(self, request, purge::ops::purge, records, nodes, walrus_sites)
    }

    async fn block(
        &self,
        request: Request<admin::BlockRequest>,
    ) -> GrpcResult<admin::BlockResponse> {
        answer!(self, request, purge::ops::block, records, nodes, walrus_sites)
    }

    async fn unblock(
        &self,
        request: Request<admin::UnblockRequest>,
    ) -> GrpcResult<admin::UnblockResponse> {
        answer!(self, request, purge::ops::unblock, records, nodes, walrus_sites)
    }

    async fn import_blocks(
        &self,
        request: Request<admin::ImportBlocksRequest>,
    ) -> GrpcResult<admin::ImportBlocksResponse> {
        answer!(self, request, blocks::import, records, nodes)
    }

    async fn list_blocks(
        &self,
        request: Request<admin::ListBlocksRequest>,
    ) -> GrpcResult<admin::ListBlocksResponse> {
        answer!(self, request, blocks::list, records)
    }

    async fn pin(&self, request: Request<admin::PinRequest>) -> GrpcResult<admin::PinResponse> {
        answer!(self, request, purge::ops::pin, records, nodes)
    }

    async fn unpin(
        &self,
        request: Request<admin::UnpinRequest>,
    ) -> GrpcResult<admin::UnpinResponse> {
        answer!(self, request, purge::ops::unpin, records, nodes)
    }

    async fn list_pins(
        &self,
        request: Request<admin::ListPinsRequest>,
    ) -> GrpcResult<admin::ListPinsResponse> {
        answer!(self, request, pins::list, records, nodes)
    }

    async fn watch_pins(
        &self,
        request: Request<admin::WatchPinsRequest>,
    ) -> GrpcResult<Self::WatchPinsStream> {
        answer!(self, request, stream pins::watch, records, nodes, streams)
    }

    async fn preload(
        &self,
        request: Request<admin::PreloadRequest>,
    ) -> GrpcResult<admin::PreloadResponse> {
        answer!(self, request, preloads::begin, records, nodes)
    }

    async fn watch_preload(
        &self,
        request: Request<admin::WatchPreloadRequest>,
    ) -> GrpcResult<Self::WatchPreloadStream> {
        answer!(self, request, stream now preloads::watch, nodes, streams)
    }

    async fn barrier(
        &self,
        request: Request<admin::BarrierRequest>,
    ) -> GrpcResult<admin::BarrierResponse> {
        answer!(self, request, purge::ops::barrier, records)
    }

    async fn get_receipt(
        &self,
        request: Request<admin::GetReceiptRequest>,
    ) -> GrpcResult<admin::GetReceiptResponse> {
        answer!(self, request, receipts::get, records, nodes)
    }

    async fn watch_receipt(
        &self,
        request: Request<admin::WatchReceiptRequest>,
    ) -> GrpcResult<Self::WatchReceiptStream> {
        answer!(self, request, stream receipts::watch, records, nodes, streams)
    }

    async fn list_nodes(
        &self,
        request: Request<admin::ListNodesRequest>,
    ) -> GrpcResult<admin::ListNodesResponse> {
        answer!(self, request, now fleet::ops::list, records, nodes, cordons, live_traffic)
    }

    async fn cordon_node(
        &self,
        request: Request<admin::CordonNodeRequest>,
    ) -> GrpcResult<admin::CordonNodeResponse> {
        answer!(self, request, fleet::ops::cordon, records, nodes, cordons, live_traffic)
    }

    async fn forget_node(
        &self,
        request: Request<admin::ForgetNodeRequest>,
    ) -> GrpcResult<admin::ForgetNodeResponse> {
        answer!(self, request, fleet::ops::forget, records, nodes)
    }

    async fn get_origins(
        &self,
        request: Request<admin::GetOriginsRequest>,
    ) -> GrpcResult<admin::GetOriginsResponse> {
        answer!(self, request, now origins::ops::get, health)
    }

    async fn set_origins(
        &self,
        request: Request<admin::SetOriginsRequest>,
    ) -> GrpcResult<admin::SetOriginsResponse> {
        answer!(self, request, origins::ops::set, records, health)
    }

    async fn get_origin_health(
        &self,
        request: Request<admin::GetOriginHealthRequest>,
    ) -> GrpcResult<admin::GetOriginHealthResponse> {
        answer!(self, request, health::get, records, health)
    }

    async fn probe_origins(
        &self,
        request: Request<admin::ProbeOriginsRequest>,
    ) -> GrpcResult<Self::ProbeOriginsStream> {
        answer!(self, request, stream now health::probe, records, health, streams)
    }

    async fn refresh_origins(
        &self,
        request: Request<admin::RefreshOriginsRequest>,
    ) -> GrpcResult<admin::RefreshOriginsResponse> {
        answer!(self, request, origins::ops::refresh, health)
    }

    async fn tail_events(
        &self,
        request: Request<admin::TailEventsRequest>,
    ) -> GrpcResult<Self::TailEventsStream> {
        answer!(self, request, stream log::ops::tail, records, streams)
    }

    async fn explain(
        &self,
        request: Request<admin::ExplainRequest>,
    ) -> GrpcResult<admin::ExplainResponse> {
        answer!(self, request, fleet::ops::explain, records, nodes)
    }

    async fn get_status(
        &self,
        request: Request<admin::GetStatusRequest>,
    ) -> GrpcResult<admin::GetStatusResponse> {
        answer!(self, request, fleet::ops::status, records, nodes, committees)
    }
}
