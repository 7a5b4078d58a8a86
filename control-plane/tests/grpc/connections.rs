//! Receive windows, and the limit on edges' bulk connections.

use std::net::SocketAddr;

use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::TcpStream,
};
use tonic::{Code, Request, Status, transport::Channel};
use wcdn_proto::pb::{
    BULK_METADATA_KEY,
    edge::v1::{GetSnapshotRequest, edge_service_client::EdgeServiceClient},
};

use crate::stage::{Stage, all};

async fn call(channel: &Channel, request: Request<GetSnapshotRequest>) -> Result<(), Status> {
    let response = EdgeServiceClient::new(channel.clone()).get_snapshot(request).await?;
    all(response.into_inner()).await.map(drop)
}

fn as_bulk<T>(mut request: Request<T>) -> Request<T> {
    request.metadata_mut().insert(BULK_METADATA_KEY, "1".parse().unwrap());
    request
}

/// Opens an HTTP/2 connection, and returns it with the server's window for a stream.
async fn open(address: SocketAddr) -> (TcpStream, u32) {
    const INITIAL_WINDOW_SIZE: [u8; 2] = [0, 4];
    let mut stream = TcpStream::connect(address).await.unwrap();
    stream.write_all(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n").await.unwrap();
    let mut header = [0_u8; 9];
    stream.read_exact(&mut header).await.unwrap();
    let mut settings = vec![0_u8; usize::from(header[2])];
    stream.read_exact(&mut settings).await.unwrap();
    let setting = settings.chunks(6).find(|it| it.starts_with(&INITIAL_WINDOW_SIZE)).unwrap();
    (stream, u32::from_be_bytes(setting[2..].try_into().unwrap()))
}

#[tokio::test]
async fn bulk_connections_have_their_own_limit() {
    let stage = Stage::with(|config| {
        config.limits.max_connections = 3;
        config.limits.max_connections_per_client = 1;
    })
    .await;
    let request = || stage.as_edge(GetSnapshotRequest {});
    let [first, second, third, fourth, session, anonymous] = [(); 6].map(|()| stage.channel());
    call(&first, as_bulk(request())).await.unwrap();
    // The first connection has released the only permit of this address.
    call(&session, request()).await.unwrap();
    let status = call(&anonymous, as_bulk(Request::new(GetSnapshotRequest {}))).await.unwrap_err();
    assert_eq!(status.code(), Code::ResourceExhausted);
    for channel in [&second, &third, &first] {
        call(channel, as_bulk(request())).await.unwrap();
    }
    let status = call(&fourth, as_bulk(request())).await.unwrap_err();
    assert_eq!(status.code(), Code::ResourceExhausted);
    // Edges recognize the rejection by this text.
    assert!(status.message().contains("limits.max_connections"), "{status}");
}

#[tokio::test]
async fn ports_share_a_budget_of_large_windows_that_edges_do_not_use() {
    let stage = Stage::begin().await;
    let edge = stage.channel();
    call(&edge, stage.as_edge(GetSnapshotRequest {})).await.unwrap();
    let ports = [stage.plane.grpc_addr(), stage.plane.http_addr()];
    let mut connections = Vec::new();
    for n in 0..34 {
        connections.push(open(ports[n % 2]).await);
    }
    let windows: Vec<u32> = connections.iter().map(|(_, window)| window >> 20).collect();
    assert_eq!(windows[..32], [5; 32]);
    assert_eq!(windows[32..], [1; 2]);
    call(&stage.channel(), stage.as_edge(GetSnapshotRequest {})).await.unwrap();
}
