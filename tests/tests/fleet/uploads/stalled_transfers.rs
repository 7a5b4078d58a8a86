//! Reads of pending files over connections that stall and drop.

use std::{io, net::SocketAddr};

use tokio::{
    io::{AsyncReadExt as _, copy},
    net::{TcpListener, TcpStream},
};
use tokio_util::{sync::CancellationToken, task::TaskTracker};
use wcdn_proto::Span;
use wcdn_tests::bytes;

use crate::support::network::{Database, Network};

/// Response bytes after which a connection stalls: a part of one chunk.
const STALL_AFTER_BYTES: u64 = 512 << 10;

/// A proxy that stalls every connection that carries a large response.
#[derive(Clone, Default)]
struct Proxy {
    has_stalled: CancellationToken,
    /// Drops the stalled connections, and ends the fault.
    reset: CancellationToken,
}

impl Proxy {
    async fn serve(self, listener: TcpListener, server: SocketAddr) {
        let tasks = TaskTracker::new();
        while let Ok((client, _)) = listener.accept().await {
            tasks.spawn(self.clone().forward(client, server));
        }
    }

    async fn forward(self, mut client: TcpStream, server: SocketAddr) -> io::Result<u64> {
        let mut server = TcpStream::connect(server).await?;
        let (mut from_client, mut to_client) = client.split();
        let (from_server, mut to_server) = server.split();
        let responses = async {
            let mut beginning = from_server.take(STALL_AFTER_BYTES);
            let copied = copy(&mut beginning, &mut to_client).await?;
            if copied == STALL_AFTER_BYTES && !self.reset.is_cancelled() {
                self.has_stalled.cancel();
                self.reset.cancelled().await;
                return Ok(copied);
            }
            copy(beginning.get_mut(), &mut to_client).await
        };
        tokio::select! {
            result = responses => result,
            result = copy(&mut from_client, &mut to_server) => result,
        }
    }
}

#[tokio::test]
async fn a_stalled_download_delays_no_lookup_or_receipt_and_resumes() {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    let network = Network::start(Database::Sqlite, |topology| {
        topology.max_body = usize::MAX;
        topology.control_ways = vec![address];
        topology.edge.control.start_grace = Span::millis(100);
    })
    .await;
    let proxy = Proxy::default();
    let control_plane = network.fleet.cluster.control_plane().unwrap().grpc;
    TaskTracker::new().spawn(proxy.clone().serve(listener, control_plane));
    Box::pin(network.fleet.settle()).await;
    network.set_publisher_down(true).await;
    let ann = network.tenant("ann").await;
    let content = bytes(1, 5 << 19);
    ann.rest.upload_to("ann", "a", &content).await;

    let download = Box::pin(async {
        let reply = network.visit("http://cdn.test/cdn/n/ann/a").await;
        assert!(reply.body == content, "{}: {} bytes", reply.status, reply.body.len());
        assert!(proxy.reset.is_cancelled(), "the download did not stall");
    });
    let meanwhile = Box::pin(async {
        proxy.has_stalled.cancelled().await;
        network.assert_status("http://cdn.test/cdn/n/ann/absent", 404).await;
        network.operator.run("edges ping --wait").await;
        proxy.reset.cancel();
    });
    tokio::join!(download, meanwhile);
}
