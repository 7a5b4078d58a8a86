//! `wcdn.edge.v1`: each call, and where it is done.

mod access;
mod hosting;
mod keep_warm;
mod pending;
mod session;
mod snapshot;
mod vault_replica;

use std::future::pending;

use tonic::{Request, Streaming};
use wcdn_core::{
    analytics,
    files::ops::{ipfs_aliases, names},
    log,
    ops::streams::{ResponseReceiver, ResponseSender},
    records::Records,
    refusal::Refusal,
    services::Services,
};
use wcdn_proto::{
    Position,
    pb::edge::v1::{self as edge, edge_service_server::EdgeService},
};

use self::access::admit_edge;
use crate::server::{
    admit,
    handlers::GrpcHandlers,
    response::{GrpcResult, ResponseStream, to_grpc_response, to_grpc_stream},
};

/// Bytes of frames in one message.
const CHUNK: usize = 256 << 10;

#[tonic::async_trait]
impl EdgeService for GrpcHandlers {
    type SessionStream = ResponseStream<edge::SessionResponse>;
    type ReplayStream = ResponseStream<edge::ReplayResponse>;
    type GetSnapshotStream = ResponseStream<edge::GetSnapshotResponse>;

    async fn session(
        &self,
        request: Request<Streaming<edge::SessionRequest>>,
    ) -> GrpcResult<Self::SessionStream> {
        to_grpc_response(&self.0.metrics, session::open(&self.0, request).await.map(to_grpc_stream))
    }

    async fn replay(
        &self,
        request: Request<edge::ReplayRequest>,
    ) -> GrpcResult<Self::ReplayStream> {
        to_grpc_response(&self.0.metrics, replay(&self.0, request).await.map(to_grpc_stream))
    }

    async fn get_snapshot(
        &self,
        request: Request<edge::GetSnapshotRequest>,
    ) -> GrpcResult<Self::GetSnapshotStream> {
        to_grpc_response(&self.0.metrics, snapshot::get(&self.0, request).map(to_grpc_stream))
    }

    async fn find_names(
        &self,
        request: Request<edge::FindNamesRequest>,
    ) -> GrpcResult<edge::FindNamesResponse> {
        admit_edge(&self.0, &request)?;
        let found =
            names::lookup_names(&self.0.edge_records, &self.0.walrus_sites, request.into_inner())
                .await;
        to_grpc_response(&self.0.metrics, found)
    }

    async fn report_traffic(
        &self,
        request: Request<edge::ReportTrafficRequest>,
    ) -> GrpcResult<edge::ReportTrafficResponse> {
        admit_edge(&self.0, &request)?;
        let taken = analytics::ops::ingest_report(&self.0.records, request.into_inner()).await;
        to_grpc_response(&self.0.metrics, taken)
    }

    async fn find_copy(
        &self,
        request: Request<edge::FindCopyRequest>,
    ) -> GrpcResult<edge::FindCopyResponse> {
        admit_edge(&self.0, &request)?;
        let found = ipfs_aliases::find_alias(&self.0.edge_records, request.into_inner()).await;
        to_grpc_response(&self.0.metrics, found)
    }
}

async fn replay(
    services: &Services,
    request: Request<edge::ReplayRequest>,
) -> Result<ResponseReceiver<edge::ReplayResponse>, Refusal> {
    admit_edge(services, &request)?;
    let room = services.streams.acquire_read_permit()?;
    let deadline = admit::deadline(request.metadata());
    let after = Position::from(request.into_inner().after);
    // Nothing of an earlier log can be replayed, not even the beginning of all.
    let head = services.records.store.head().await?;
    if after.epoch != head.epoch {
        let oldest = Position { seq: 0, ..head };
        return Err(Refusal::LogTruncated { after, oldest });
    }
    log::ops::reachable(&services.records, after).await?;
    let records = services.records.clone();
    Ok(services.streams.spawn_with_deadline(room, deadline, pending(), move |sender| async move {
        send_frames(&records, &sender, after).await
    }))
}

async fn send_frames(
    records: &Records,
    sender: &ResponseSender<edge::ReplayResponse>,
    mut after: Position,
) -> Result<(), Refusal> {
    // Of the store, since its end is a confirmation: memory may know of less.
    let head = records.store.head().await?;
    while after < head {
        let (mut frames, mut bytes) = (Vec::new(), 0);
        for frame in log::ops::next_frames(records, after).await? {
            after.seq = after.seq.max(frame.last_seq);
            bytes += frame.bytes.len();
            frames.push(frame.bytes);
            if bytes >= CHUNK {
                bytes = 0;
                let frames = std::mem::take(&mut frames);
                sender.send(edge::ReplayResponse { frames }).await?;
            }
        }
        if !frames.is_empty() {
            sender.send(edge::ReplayResponse { frames }).await?;
        }
    }
    Ok(())
}
