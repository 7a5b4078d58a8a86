//! A control plane that says what a test lets it say, over a real socket.

use std::{
    net::SocketAddr,
    pin::Pin,
    sync::{Arc, Mutex, MutexGuard},
};

use tokio::{
    net::TcpListener,
    sync::{mpsc::channel, watch},
};
use tokio_stream::{
    Stream,
    wrappers::{ReceiverStream, TcpListenerStream},
};
use tokio_util::{sync::CancellationToken, task::TaskTracker};
use tonic::{
    Request, Response, Status,
    transport::{Identity, Server, ServerTlsConfig},
};
use wcdn_proto::pb::{
    DESCRIPTORS,
    admin::v1::{
        BackupStatus, BarrierRequest, BarrierResponse, BlockRequest, BlockResponse, Committee,
        CordonNodeRequest, CordonNodeResponse, ExplainRequest, ExplainResponse, ExplainUrlRequest,
        ExplainUrlResponse, ForgetNodeRequest, ForgetNodeResponse, GetOriginHealthRequest,
        GetOriginHealthResponse, GetOriginsRequest, GetOriginsResponse, GetReceiptRequest,
        GetReceiptResponse, GetStatusRequest, GetStatusResponse, ImportBlocksRequest,
        ImportBlocksResponse, ListBlocksRequest, ListBlocksResponse, ListNodesRequest,
        ListNodesResponse, ListPinsRequest, ListPinsResponse, NodeReceipt, NodeState, PinRequest,
        PinResponse, PreloadRequest, PreloadResponse, ProbeOriginsRequest, ProbeOriginsResponse,
        PurgeRequest, PurgeResponse, Receipt, RefreshOriginsRequest, RefreshOriginsResponse,
        SetOriginsRequest, SetOriginsResponse, TailEventsRequest, TailEventsResponse,
        UnblockRequest, UnblockResponse, UnpinRequest, UnpinResponse, WatchPinsRequest,
        WatchPinsResponse, WatchPreloadRequest, WatchPreloadResponse, WatchReceiptRequest,
        WatchReceiptResponse,
        admin_service_server::{AdminService, AdminServiceServer},
        domain_service_server::DomainServiceServer,
        file_service_server::FileServiceServer,
        key_service_server::KeyServiceServer,
        link_service_server::LinkServiceServer,
        member_service_server::MemberServiceServer,
        vault_service_server::VaultServiceServer,
        walrus_site_service_server::WalrusSiteServiceServer,
    },
};

use self::state::State;
pub(crate) use self::{files::file, service::at};

mod domains;
mod files;
mod imports;
mod keys;
mod links;
mod members;
mod origins;
mod pins;
mod review;
mod service;
mod state;
mod uploads;
mod vaults;
mod walrus_sites;

/// What opens it.
pub(crate) const KEY: &str = "wcdn_right";

/// What opens it for reading only.
pub(crate) const READER: &str = "wcdn_reader";

/// When everything was committed: 2026-11-25T12:00:00.250Z.
pub(crate) const COMMITTED_AT_MS: u64 = 1_795_608_000_250;

/// Room for 100,000 ids.
const MAX_MESSAGE: usize = 8 << 20;

/// Runs until it is dropped.
#[derive(Debug)]
pub(crate) struct ControlPlane {
    pub(crate) address: SocketAddr,
    service: Service,
    shutdown: CancellationToken,
}

#[derive(Debug, Clone)]
pub(crate) struct Service {
    state: Arc<Mutex<State>>,
    receipt: watch::Sender<Receipt>,
    events: watch::Sender<Vec<TailEventsResponse>>,
}

impl ControlPlane {
    pub(crate) async fn start() -> Self {
        Self::with(Server::builder()).await
    }

    /// One that is spoken to with this certificate only.
    pub(crate) async fn encrypted(certificate: &str, key: &str) -> Self {
        let tls = ServerTlsConfig::new().identity(Identity::from_pem(certificate, key));
        Self::with(Server::builder().tls_config(tls).expect("a certificate and its key")).await
    }

    async fn with(mut server: Server) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
        let address = listener.local_addr().expect("a bound socket has an address");
        let shutdown = CancellationToken::new();
        let service = Service {
            state: Arc::default(),
            receipt: watch::Sender::new(Receipt::default()),
            events: watch::Sender::default(),
        };
        let reflection = || {
            tonic_reflection::server::Builder::configure()
                .register_encoded_file_descriptor_set(DESCRIPTORS)
        };
        let router = server
            .add_service(
                AdminServiceServer::new(service.clone()).max_decoding_message_size(MAX_MESSAGE),
            )
            .add_service(KeyServiceServer::new(service.clone()))
            .add_service(LinkServiceServer::new(service.clone()))
            .add_service(VaultServiceServer::new(service.clone()))
            .add_service(WalrusSiteServiceServer::new(service.clone()))
            .add_service(DomainServiceServer::new(service.clone()))
            .add_service(MemberServiceServer::new(service.clone()))
            .add_service(
                FileServiceServer::new(service.clone()).max_decoding_message_size(MAX_MESSAGE),
            )
            .add_service(reflection().build_v1().expect("descriptors make sense"))
            .add_service(reflection().build_v1alpha().expect("descriptors make sense"));
        let stop = shutdown.clone().cancelled_owned();
        TaskTracker::new()
            .spawn(router.serve_with_incoming_shutdown(TcpListenerStream::new(listener), stop));
        Self { address, service, shutdown }
    }

    pub(crate) fn url(&self) -> String {
        format!("http://{}", self.address)
    }

    pub(crate) fn state(&self) -> MutexGuard<'_, State> {
        self.service.state()
    }

    /// What the receipt of every change says from now on.
    pub(crate) fn tell(&self, nodes: Vec<NodeReceipt>) {
        let is = |state| move |node: &NodeReceipt| node.state() == state;
        let settled = !nodes.iter().any(is(NodeState::Pending));
        let complete = nodes.iter().all(is(NodeState::Applied));
        let change = self.service.receipt.borrow().change.clone();
        self.service.receipt.send_replace(Receipt { change, nodes, settled, complete });
    }

    /// Writes events of which all that follow the log hear.
    pub(crate) fn log(&self, more: Vec<TailEventsResponse>) {
        self.service.events.send_modify(|events| events.extend(more));
    }
}

impl Drop for ControlPlane {
    fn drop(&mut self) {
        self.shutdown.cancel();
    }
}

pub(crate) type Streamed<T> = Pin<Box<dyn Stream<Item = Result<T, Status>> + Send>>;

#[tonic::async_trait]
impl AdminService for Service {
    type WatchReceiptStream = Streamed<WatchReceiptResponse>;
    type TailEventsStream = Streamed<TailEventsResponse>;
    type ProbeOriginsStream = Streamed<ProbeOriginsResponse>;
    type WatchPinsStream = Streamed<WatchPinsResponse>;
    type WatchPreloadStream = Streamed<WatchPreloadResponse>;

    async fn purge(&self, asked: Request<PurgeRequest>) -> Result<Response<PurgeResponse>, Status> {
        self.purged(&asked)
    }

    async fn block(&self, asked: Request<BlockRequest>) -> Result<Response<BlockResponse>, Status> {
        // An uploaded file is blocked under its blob ID and its CID.
        let ids =
            asked.get_ref().ids.iter().map(|id| 1 + usize::from(id.contains("/cdn/n/"))).sum();
        let change = Some(self.change(&asked, "block", ids)?);
        Ok(Response::new(BlockResponse { change, ..Default::default() }))
    }

    async fn unblock(
        &self,
        asked: Request<UnblockRequest>,
    ) -> Result<Response<UnblockResponse>, Status> {
        let change = Some(self.change(&asked, "unblock", asked.get_ref().ids.len())?);
        Ok(Response::new(UnblockResponse { change }))
    }

    async fn import_blocks(
        &self,
        asked: Request<ImportBlocksRequest>,
    ) -> Result<Response<ImportBlocksResponse>, Status> {
        self.import(&asked)
    }

    async fn list_blocks(
        &self,
        asked: Request<ListBlocksRequest>,
    ) -> Result<Response<ListBlocksResponse>, Status> {
        self.admit(&asked)?;
        // Pages of two, so that there are some.
        let from = asked.get_ref().page_token.parse().unwrap_or(0);
        let all = self.state().blocks.clone();
        let blocks: Vec<_> = all.iter().skip(from).take(2).cloned().collect();
        let next = from + blocks.len();
        let next_page_token = if next < all.len() { next.to_string() } else { String::new() };
        Ok(Response::new(ListBlocksResponse { blocks, next_page_token }))
    }

    async fn pin(&self, asked: Request<PinRequest>) -> Result<Response<PinResponse>, Status> {
        let change = Some(self.change(&asked, "pin", asked.get_ref().ids.len())?);
        Ok(Response::new(PinResponse { change }))
    }

    async fn unpin(&self, asked: Request<UnpinRequest>) -> Result<Response<UnpinResponse>, Status> {
        let change = Some(self.change(&asked, "unpin", asked.get_ref().ids.len())?);
        Ok(Response::new(UnpinResponse { change }))
    }

    async fn list_pins(
        &self,
        asked: Request<ListPinsRequest>,
    ) -> Result<Response<ListPinsResponse>, Status> {
        self.page_of_pins(&asked)
    }

    async fn watch_pins(
        &self,
        asked: Request<WatchPinsRequest>,
    ) -> Result<Response<Self::WatchPinsStream>, Status> {
        self.pin_updates(&asked)
    }

    async fn preload(
        &self,
        asked: Request<PreloadRequest>,
    ) -> Result<Response<PreloadResponse>, Status> {
        self.begun(&asked)
    }

    async fn watch_preload(
        &self,
        asked: Request<WatchPreloadRequest>,
    ) -> Result<Response<Self::WatchPreloadStream>, Status> {
        self.told_of_preload(&asked)
    }

    async fn barrier(
        &self,
        asked: Request<BarrierRequest>,
    ) -> Result<Response<BarrierResponse>, Status> {
        let change = Some(self.change(&asked, "barrier", 0)?);
        Ok(Response::new(BarrierResponse { change }))
    }

    async fn get_receipt(
        &self,
        asked: Request<GetReceiptRequest>,
    ) -> Result<Response<GetReceiptResponse>, Status> {
        self.admit(&asked)?;
        self.known(&asked.get_ref().change_id)?;
        let receipt = Some(self.receipt.borrow().clone());
        Ok(Response::new(GetReceiptResponse { receipt }))
    }

    async fn watch_receipt(
        &self,
        asked: Request<WatchReceiptRequest>,
    ) -> Result<Response<Self::WatchReceiptStream>, Status> {
        self.admit(&asked)?;
        self.known(&asked.get_ref().change_id)?;
        let mut receipts = self.receipt.subscribe();
        let (sender, receiver) = channel(16);
        TaskTracker::new().spawn(async move {
            loop {
                let receipt = Some(receipts.borrow_and_update().clone());
                let is_settled = receipt.as_ref().is_some_and(|receipt| receipt.settled);
                let is_gone = sender.send(Ok(WatchReceiptResponse { receipt })).await.is_err();
                if is_gone || is_settled || receipts.changed().await.is_err() {
                    return;
                }
            }
        });
        Ok(self.ending(ReceiverStream::new(receiver)))
    }

    async fn list_nodes(
        &self,
        asked: Request<ListNodesRequest>,
    ) -> Result<Response<ListNodesResponse>, Status> {
        self.admit(&asked)?;
        let nodes = self.state().nodes.clone();
        Ok(Response::new(ListNodesResponse { head: at(1, 42), nodes }))
    }

    async fn cordon_node(
        &self,
        asked: Request<CordonNodeRequest>,
    ) -> Result<Response<CordonNodeResponse>, Status> {
        self.cordon(&asked)
    }

    async fn forget_node(
        &self,
        asked: Request<ForgetNodeRequest>,
    ) -> Result<Response<ForgetNodeResponse>, Status> {
        self.note(&asked)?;
        self.state().nodes.retain(|node| node.node != asked.get_ref().node);
        Ok(Response::new(ForgetNodeResponse {}))
    }

    async fn get_origins(
        &self,
        asked: Request<GetOriginsRequest>,
    ) -> Result<Response<GetOriginsResponse>, Status> {
        self.origins(&asked)
    }

    async fn set_origins(
        &self,
        asked: Request<SetOriginsRequest>,
    ) -> Result<Response<SetOriginsResponse>, Status> {
        self.replace_origins(&asked)
    }

    async fn get_origin_health(
        &self,
        asked: Request<GetOriginHealthRequest>,
    ) -> Result<Response<GetOriginHealthResponse>, Status> {
        self.origin_health(&asked)
    }

    async fn probe_origins(
        &self,
        asked: Request<ProbeOriginsRequest>,
    ) -> Result<Response<Self::ProbeOriginsStream>, Status> {
        self.probes(&asked)
    }

    async fn refresh_origins(
        &self,
        asked: Request<RefreshOriginsRequest>,
    ) -> Result<Response<RefreshOriginsResponse>, Status> {
        self.refreshed(&asked)
    }

    async fn tail_events(
        &self,
        asked: Request<TailEventsRequest>,
    ) -> Result<Response<Self::TailEventsStream>, Status> {
        self.tail(asked)
    }

    async fn explain(
        &self,
        asked: Request<ExplainRequest>,
    ) -> Result<Response<ExplainResponse>, Status> {
        self.admit(&asked)?;
        let nodes = self.state().holdings.clone();
        Ok(Response::new(ExplainResponse {
            resolved_by_host: false,
            public_url: String::new(),
            blob_url_rejected: false,
            restriction: String::new(),
            id: asked.into_inner().id,
            blocked: true,
            pinned: true,
            nodes,
        }))
    }

    async fn explain_url(
        &self,
        _: Request<ExplainUrlRequest>,
    ) -> Result<Response<ExplainUrlResponse>, Status> {
        Err(Status::unimplemented("as in an older control plane"))
    }

    async fn get_status(
        &self,
        asked: Request<GetStatusRequest>,
    ) -> Result<Response<GetStatusResponse>, Status> {
        self.admit(&asked)?;
        let seq = self.events.borrow().last().and_then(|event| event.position);
        let head = seq.or(at(1, 42));
        let version = "0.1.0".into();
        let answer = |state: &str, summary: &str, details: &[&str]| {
            let details = details.iter().map(ToString::to_string).collect();
            let state = state.into();
            Some(wcdn_proto::pb::admin::v1::HealthAnswer {
                state,
                summary: summary.into(),
                details,
            })
        };
        let health = wcdn_proto::pb::admin::v1::HealthReport {
            state: "critical".into(),
            summary: "In short".into(),
            serving: answer("warning", "Drained.", &["Capped."]),
            funding: answer("unknown", "Hidden.", &[]),
            backups: answer("ok", "Current.", &[]),
            jobs: answer("critical", "Failing.", &[]),
            funded_until_ms: 0,
        };
        Ok(Response::new(GetStatusResponse {
            health: Some(health),
            version,
            head,
            floor_seq: 7,
            nodes_live: 3,
            checks_by_proof: 3,
            checks_by_id: 1,
            jobs: vec![wcdn_proto::pb::admin::v1::JobStatus {
                name: "renew-files".into(),
                control_plane: "first".into(),
                problem: "the disk is full".into(),
                failing_for_ms: 300_000,
                backlog_items: Some(2),
                ..Default::default()
            }],
            backups: Some(BackupStatus {
                state: "ok".into(),
                summary: "catalog 5 s old".into(),
                catalog_at_ms: 1_000,
                snapshot_at_ms: 0,
            }),
            committee: Some(Committee {
                epoch: 34,
                nodes: 101,
                left_out: 2,
                age_ms: 300_000,
                problem: String::new(),
            }),
        }))
    }
}
