//! Runs a minimal application on a real listener.

use std::{
    fs::File,
    net::{IpAddr, Ipv4Addr},
    sync::Arc,
    time::SystemTime,
};

use bytes::Bytes;
use http::{StatusCode, request::Parts};
use http_body::Body as _;
use http_body_util::{BodyExt as _, Empty, Full};
use hyper_util::rt::{TokioExecutor, TokioIo};
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::{TcpListener, TcpStream},
};
use tokio_util::{sync::CancellationToken, task::TaskTracker};

use crate::{http1::head, streams::Streams, *};

const CLIENT: &str = "192.0.2.1";
const CLIENT_OVER_LIMIT: &str = "192.0.2.2";

struct EchoServer;

/// Responds with the client's address and the request path.
struct Echo(IpAddr);

type Text = http::Response<Full<Bytes>>;

impl Server for EchoServer {
    type Permit = ();
    type Client = ();
    type Tag = ();
    type Handler = Echo;

    fn limits(&self) -> Limits {
        Limits::default()
    }

    fn admit(&self) -> Option<()> {
        Some(())
    }

    fn expects_proxy_header(&self, _: IpAddr) -> bool {
        true
    }

    fn admit_client(&self, address: IpAddr) -> Option<()> {
        (address.to_string() != CLIENT_OVER_LIMIT).then_some(())
    }

    fn handler(&self, (): &(), info: &ConnectionInfo, _: Option<Arc<Streams<()>>>) -> Echo {
        Echo(info.peer)
    }

    fn rejection_needs_head(&self) -> bool {
        true
    }

    fn rejection_headers(&self, head: &[u8]) -> String {
        format!("x-head-bytes: {}\r\n", head.len())
    }
}

impl Handler for Echo {
    type Response = Text;
    type Body = Full<Bytes>;

    fn handle(&self, head: Parts) -> Answer<Text> {
        let response = Text::new(format!("{} {}\n", self.0, head.uri.path()).into());
        if head.uri.path() == "/ready" {
            return Answer::Ready(response);
        }
        Answer::Waiting(Box::pin(async {
            tokio::task::yield_now().await;
            response
        }))
    }

    fn reject(&self, _: ParseError) -> Text {
        http::Response::builder().status(StatusCode::BAD_REQUEST).body(Full::default()).unwrap()
    }

    fn is_draining(&self, _: Protocol) -> bool {
        false
    }

    fn next_revocation(&self) -> CancellationToken {
        CancellationToken::new()
    }

    fn abort_revoked(&self) -> Option<u64> {
        None
    }

    fn record(&self, _: Event) {}
}

impl Response<Echo> for Text {
    fn write_head(&mut self, _: &Echo, _: SystemTime, buffer: &mut Vec<u8>) {
        head::write_status_line(buffer, self.status());
        head::write_number_header(buffer, "content-length", self.body().size_hint().lower());
    }

    fn body_mut(&mut self) -> &mut Full<Bytes> {
        http::Response::body_mut(self)
    }

    fn into_http(self, _: &Echo) -> Self {
        self
    }
}

impl Body<Echo> for Full<Bytes> {
    fn file<'a>(_: &'a Bytes, _: &Echo) -> Option<(&'a File, u64)> {
        None
    }
}

/// Starts a server, connects to it, and sends a PROXY header that names `client`.
async fn connect(client: &str) -> TcpStream {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.unwrap();
    let mut stream = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
    let endpoint = Endpoint {
        server: EchoServer,
        transport: Transport::Plain,
        connections: TaskTracker::new(),
        requests: TaskTracker::new(),
        rejections: RejectionLimit::default(),
        shutdown: CancellationToken::new(),
        abort: CancellationToken::new(),
    };
    TaskTracker::new().spawn(serve(listener, endpoint));
    stream.write_all(format!("PROXY TCP4 {client} 192.0.2.9 1 2\r\n").as_bytes()).await.unwrap();
    stream
}

/// Sends `requests` and returns everything that the server sends before it closes.
async fn exchange(client: &str, requests: &str) -> String {
    let mut stream = connect(client).await;
    stream.write_all(requests.as_bytes()).await.unwrap();
    let mut responses = String::new();
    stream.read_to_string(&mut responses).await.unwrap();
    responses
}

#[tokio::test]
async fn pipelined_requests_are_served_in_order_until_a_parse_error() {
    let requests =
        "GET /later HTTP/1.1\r\n\r\nGET /ready HTTP/1.1\r\n\r\n?\nGET / HTTP/1.1\r\n\r\n";
    let text = exchange(CLIENT, requests).await;
    let responses: Vec<_> = text.split("HTTP/1.1 ").skip(1).collect();
    let [later, ready, invalid] = responses[..] else { panic!("{text}") };
    assert!(later.ends_with("\r\n\r\n192.0.2.1 /later\n"), "{later}");
    assert!(ready.ends_with("\r\n\r\n192.0.2.1 /ready\n"), "{ready}");
    assert!(invalid.starts_with("400 ") && invalid.contains("connection: close"), "{invalid}");
}

#[tokio::test]
async fn http2_uses_the_same_handler() {
    let io = TokioIo::new(connect(CLIENT).await);
    let handshake = hyper::client::conn::http2::handshake(TokioExecutor::new(), io);
    let (mut sender, connection) = handshake.await.unwrap();
    TaskTracker::new().spawn(connection);
    for path in ["/ready", "/later"] {
        let request = http::Request::get(format!("http://echo.test{path}"));
        let request = request.body(Empty::<Bytes>::new()).unwrap();
        let response = sender.send_request(request).await.unwrap();
        assert_eq!(response.collect().await.unwrap().to_bytes(), format!("{CLIENT} {path}\n"));
    }
}

#[tokio::test]
async fn rejected_client_gets_503_with_the_servers_headers() {
    let response = exchange(CLIENT_OVER_LIMIT, "GET / HTTP/1.1\r\n\r\n").await;
    assert!(response.starts_with("HTTP/1.1 503 "), "{response}");
    assert!(response.ends_with("x-head-bytes: 18\r\n\r\n"), "{response}");
}
