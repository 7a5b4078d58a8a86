//! Starts the API servers of a control plane whose components are built.

use std::sync::Arc;

use prometheus_client::registry::Registry;
use serde_json::json;
use tokio::net::TcpListener;
use tokio_util::sync::CancellationToken;
use wcdn_config::Config;
use wcdn_core::{
    limits::connections::ConnectionLimits, records::Records, secrets::ServerTls, services::Services,
};
use wcdn_daemon::{
    admin,
    proxy::{Proxies, Proxy},
};
use wcdn_grpc::server as grpc;
use wcdn_rest::server::{self as rest, Cors};
use wcdn_store::audit::model::{AuditAction, AuditDraft};
use wcdn_ui::guides::GUIDES;

use super::{Addresses, ControlPlane};

/// The S3 port allows this multiple of `limits.max_connections_per_client`, because s5cmd alone opens 256.
const S3_CONNECTIONS_FACTOR: usize = 4;

/// The TCP listeners that clients connect to.
pub(super) struct ClientListeners {
    pub(super) grpc: TcpListener,
    pub(super) http: TcpListener,
    pub(super) s3: Option<TcpListener>,
    pub(super) admin: TcpListener,
}

impl ControlPlane {
    pub(super) fn serve(
        &self,
        config: &Config,
        sockets: ClientListeners,
        tls: Option<ServerTls>,
        registry: Registry,
        shutdown: CancellationToken,
    ) {
        let health = self.health.clone();
        let admin_pages = admin::Admin::new(registry, health.clone());
        self.background.spawn(admin::serve(sockets.admin, admin_pages, self.close.clone()));
        let (services, stop_accepting) = (Arc::clone(&self.services), self.refuse.clone());
        let cors = Cors::new(&config.cors);
        let guides = GUIDES.iter().map(|guide| (guide.name, guide.page().into())).collect();
        let assets = rest::Assets { dashboard: wcdn_ui::DASHBOARD, guides };
        let tasks = self.serving.clone();
        let server =
            rest::serve(services, sockets.http, tls.clone(), cors, assets, stop_accepting, tasks);
        self.serving.spawn(health.needs("the REST port", server));
        if let Some(listener) = sockets.s3 {
            let (services, stop_accepting) = (Arc::clone(&self.services), self.refuse.clone());
            let (app, tasks) = (wcdn_s3::router(Arc::clone(&services)), self.serving.clone());
            let per_client =
                config.limits.max_connections_per_client.saturating_mul(S3_CONNECTIONS_FACTOR);
            let server = rest::serve_router(
                services,
                listener,
                tls.clone(),
                app,
                per_client,
                stop_accepting,
                tasks,
            );
            self.serving.spawn(health.needs("the S3 port", server));
        }
        let protocol = config.listen.grpc_proxy_protocol;
        let proxies = Proxies::new(&Proxy { protocol, ..config.proxy.clone() });
        let clients = ConnectionLimits::new(proxies, config.limits.max_connections_per_client)
            .with_metric(self.services.metrics.rejected_connections.clone());
        let port = grpc::Port { listener: sockets.grpc, tls, clients, liveness: config.liveness };
        let server = serve_grpc(Arc::clone(&self.services), port, self.refuse.clone());
        self.serving.spawn(health.needs("the gRPC port", server));
        let (stop_accepting, end_streams) =
            (self.refuse.clone(), self.services.lifecycle.end_streams.clone());
        let delay = config.limits.drain_delay.duration();
        health.ready();
        self.background.spawn(async move {
            shutdown.cancelled().await;
            health.draining();
            tokio::time::sleep(delay).await;
            stop_accepting.cancel();
            end_streams.cancel();
        });
        let head = self.services.records.log.head();
        let Addresses { grpc, http, admin, s3, .. } = self.addresses;
        tracing::info!(
            %grpc, %http, %admin, s3 = s3.map(tracing::field::display), epoch = head.epoch, seq = head.seq,
            issuer_key = %self.issuer,
            "control plane started"
        );
    }
}

/// Notes the start in the audit log. Call this before the jobs start, so that their first flush saves it.
pub(super) fn note_start(config: &Config, records: &Records) {
    let head = records.log.head();
    let detail = json!({
        "version": env!("CARGO_PKG_VERSION"), "node": config.gossip.node.to_string(),
        "position": format!("{}:{}", head.epoch, head.seq),
    });
    records.audit.note(AuditDraft::system(AuditAction::CONTROL_PLANE_START, "", detail));
}

async fn serve_grpc(services: Arc<Services>, port: grpc::Port, stop_accepting: CancellationToken) {
    if let Err(error) = grpc::serve(services, port, stop_accepting).await {
        tracing::error!(error = &error as &dyn std::error::Error, "gRPC listener failed");
    }
}
