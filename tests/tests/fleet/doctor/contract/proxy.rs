//! A proxy that changes requests and responses, so that the simulator can contradict Walrus's source.

use std::{convert::Infallible, sync::Arc};

use bytes::Bytes;
use http::{HeaderMap, Method, Request, Response, StatusCode, header};
use http_body_util::{BodyExt as _, Full};
use hyper::{body::Incoming, server::conn::http1, service::service_fn};
use hyper_util::rt::TokioIo;
use parking_lot::Mutex;
use tokio::{net::TcpListener, task::JoinSet};
use wcdn_walrus::{BaseUrl, HttpClient, HttpOptions};

/// A request or its response.
pub(super) struct Message {
    pub(super) method: Method,
    /// The request's path and query.
    pub(super) target: String,
    /// `None` for a request. Setting it on a request turns that into the response.
    pub(super) status: Option<StatusCode>,
    pub(super) headers: HeaderMap,
    pub(super) body: Vec<u8>,
}

type Rule = Box<dyn Fn(&mut Message) + Send>;

#[derive(Default)]
struct Rules {
    request: Option<Rule>,
    response: Option<Rule>,
}

pub(super) struct Proxy {
    pub(super) url: String,
    rules: Arc<Mutex<Rules>>,
    _server: JoinSet<()>,
}

impl Message {
    /// Replaces the first occurrence of `from` in the body.
    pub(super) fn replace(&mut self, from: &str, to: &str) {
        if let Some(start) = memchr::memmem::find(&self.body, from.as_bytes()) {
            self.body.splice(start..start + from.len(), to.bytes());
        }
    }
}

impl Proxy {
    pub(super) async fn start(upstream: BaseUrl) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        let rules = Arc::<Mutex<Rules>>::default();
        let shared = Arc::new((HttpClient::new(HttpOptions::default()), upstream, rules.clone()));
        let mut server = JoinSet::new();
        server.spawn(async move {
            let mut connections = JoinSet::new();
            while let Ok((stream, _)) = listener.accept().await {
                let shared = Arc::clone(&shared);
                let service = service_fn(move |request| {
                    let shared = Arc::clone(&shared);
                    async move {
                        let (http, upstream, rules) = &*shared;
                        Ok::<_, Infallible>(Box::pin(forward(http, upstream, rules, request)).await)
                    }
                });
                connections
                    .spawn(http1::Builder::new().serve_connection(TokioIo::new(stream), service));
            }
        });
        Self { url, rules, _server: server }
    }

    pub(super) fn on_request(&self, rule: impl Fn(&mut Message) + Send + 'static) {
        self.rules.lock().request = Some(Box::new(rule));
    }

    pub(super) fn on_response(&self, rule: impl Fn(&mut Message) + Send + 'static) {
        self.rules.lock().response = Some(Box::new(rule));
    }

    /// Replaces `from` in each request's path and query.
    pub(super) fn rewrite_target(&self, from: &'static str, to: &'static str) {
        self.on_request(move |request| request.target = request.target.replace(from, to));
    }

    /// Flips a bit in each successful response that `matches`.
    pub(super) fn corrupt(&self, matches: impl Fn(&Message) -> bool + Send + 'static) {
        self.on_response(move |response| {
            if response.status.is_some_and(|status| status.is_success()) && matches(response) {
                response.body[0] ^= 1;
            }
        });
    }
}

async fn forward(
    http: &HttpClient,
    upstream: &BaseUrl,
    rules: &Mutex<Rules>,
    request: Request<Incoming>,
) -> Response<Full<Bytes>> {
    let (head, body) = request.into_parts();
    let mut message = Message {
        method: head.method,
        target: head.uri.to_string(),
        status: None,
        headers: head.headers,
        body: body.collect().await.unwrap().to_bytes().into(),
    };
    apply(rules.lock().request.as_ref(), &mut message);
    if message.status.is_none() {
        let mut request = Request::new(Full::new(Bytes::from(message.body)));
        *request.method_mut() = message.method.clone();
        *request.uri_mut() = upstream.join(&message.target);
        *request.headers_mut() = message.headers;
        let (head, body) = http.send(request).await.unwrap().into_parts();
        message.status = Some(head.status);
        message.headers = head.headers;
        message.body = body.collect().await.unwrap().to_bytes().into();
        apply(rules.lock().response.as_ref(), &mut message);
    }
    let mut response = Response::new(Full::new(message.body.into()));
    *response.status_mut() = message.status.unwrap();
    *response.headers_mut() = message.headers;
    response
}

fn apply(rule: Option<&Rule>, message: &mut Message) {
    if let Some(rule) = rule {
        rule(message);
    }
    // The length is set again from the new body.
    message.headers.remove(header::CONTENT_LENGTH);
    message.headers.remove(header::TRANSFER_ENCODING);
}
