//! The system under test: a control plane and an edge in separate processes, with Pebble and a mock DNS server.

use std::{cell::Cell, time::Duration};

use anyhow::Context as _;
use http::Method;
use wcdn_dev::{ProcessCluster, Topology};
use wcdn_proto::{ByteSize, Span};
use wcdn_tests::{
    acme::Pebble,
    client::{Client, Reply},
    dns::NameServer,
    operator::Operator,
    relay::Relay,
    sites,
    tls::{Deployed, Issued},
};

use super::tenant::Tenant;

pub(super) const SPOOL: ByteSize = ByteSize::mib(256);

/// Below the connection limit per client, because both tenants have the same address.
pub(super) const UPLOAD_SLOTS: usize = 64;

pub(super) struct Network {
    pub(super) cluster: ProcessCluster,
    pub(super) operator: Operator,
    pub(super) dns: NameServer,
    pub(super) edge_url: String,
    /// The tenant that saturates resources.
    pub(super) tenant_a: Tenant,
    /// The tenant that is timed.
    pub(super) tenant_b: Tenant,
    next_id: Cell<u64>,
    _acme: (Pebble, Relay, Deployed),
}

impl Network {
    pub(super) async fn start() -> anyhow::Result<Self> {
        let (dns, port_80) = (NameServer::start().await, Relay::bind().await?);
        let pebble = Pebble::start(dns.address(), port_80.address().port()).await;
        let (mut topology, certificate) = (topology(&dns, &pebble), Deployed::new(&Issued::new()));
        certificate.serve(&mut topology);
        let cluster = Box::pin(ProcessCluster::start(&topology)).await?;
        let edge_url = cluster.edges().first().context("the cluster has no edge")?.url.clone();
        port_80.lead_to(edge_url.trim_start_matches("http://").parse()?);

        let control_plane = cluster.control_plane();
        let operator = Operator::new(control_plane.grpc, &control_plane.key);
        operator.sees(1).await;
        let tenant_a = Box::pin(Tenant::create(control_plane, "tenant-a")).await?;
        let tenant_b = Box::pin(Tenant::create(control_plane, "tenant-b")).await?;
        let (next_id, acme) = (Cell::new(1), (pebble, port_80, certificate));
        Ok(Self { cluster, operator, dns, edge_url, tenant_a, tenant_b, next_id, _acme: acme })
    }

    /// Returns a new number for names and content, so that nothing is cached or deduplicated.
    pub(super) fn unique_id(&self) -> u64 {
        self.next_id.replace(self.next_id.get() + 1)
    }

    /// Requests the home page of `LABEL.localhost` on a new connection.
    pub(super) async fn visit(&self, label: &str) -> Reply {
        let (client, host) = (Client::default(), format!("{label}.localhost"));
        let request = client.request(Method::GET, &format!("{}/", self.edge_url));
        request.header("host", &host).header("accept-encoding", "br").send().await
    }

    pub(super) async fn stop(self) {
        Box::pin(self.cluster.stop()).await;
    }
}

fn topology(dns: &NameServer, pebble: &Pebble) -> Topology {
    let mut topology = Topology { regions: 1, ..Topology::for_tests() };
    sites::configure(&mut topology);
    topology.latency.publisher = Duration::from_secs(1);
    topology.latency.aggregator = Duration::from_millis(100);

    let (edge, control) = (&mut topology.edge, &mut topology.control);
    // Both tenants' viewers have the same address.
    edge.limits.misses_per_client = 0;
    // Only two large manifests fit.
    edge.sites.memory = ByteSize::mib(64);
    // A first visit is a cache miss.
    control.storing.preload = false;
    (control.uploads.max_spool, control.uploads.max_at_once) = (SPOOL, UPLOAD_SLOTS);
    // Stalled uploads keep their slots for a whole measurement.
    control.limits.stall_timeout = Span::secs(600);
    // A debug build is slow to create a large deploy.
    control.limits.call_timeout = Span::secs(60);
    (control.sites.dns_servers, control.sites.max_domains) = (vec![dns.address()], 1_000);
    let acme = &mut control.sites.acme;
    (acme.agree_to_terms, acme.directory) = (true, pebble.directory());
    acme.ca_file = Some(pebble.ca_file());
    topology
}
