//! The HTTP cache in front of an aggregator. It stores successful responses by URL, and evicts the oldest.

use std::collections::{HashMap, VecDeque};

use axum::{body::Body, extract::Request, response::Response};
use bytes::Bytes;
use http::{Method, StatusCode, header};
use http_body_util::BodyExt as _;
use parking_lot::Mutex;

use super::answer::internal;

/// The cached responses of one aggregator.
#[derive(Debug, Default)]
pub(super) struct ResponseCache(Mutex<Entries>);

/// The result of looking up a request.
#[derive(Debug)]
pub(super) enum Lookup {
    Hit(Box<http::Response<Bytes>>),
    /// The response is to be stored under this URL.
    Miss(String),
    Uncacheable,
}

#[derive(Debug, Default)]
struct Entries {
    by_url: HashMap<String, http::Response<Bytes>>,
    oldest_first: VecDeque<String>,
    bytes: usize,
}

const MAX_BYTES: usize = 512 << 20;
const MAX_ENTRIES: usize = 16_384;

impl ResponseCache {
    /// Looks up a request. Any `Cache-Control` header skips the stored response, and `no-store` also prevents storing.
    pub(super) fn lookup(&self, request: &Request) -> Lookup {
        let cache_control = request.headers().get(header::CACHE_CONTROL);
        if request.method() != Method::GET
            || request.headers().contains_key(header::RANGE)
            || cache_control.is_some_and(|value| value == "no-store")
        {
            return Lookup::Uncacheable;
        }
        let url = request.uri().to_string();
        match self.0.lock().by_url.get(&url) {
            Some(response) if cache_control.is_none() => Lookup::Hit(Box::new(response.clone())),
            _ => Lookup::Miss(url),
        }
    }

    /// Returns the cached response, or runs `upstream` and stores its response.
    pub(super) async fn serve(
        &self,
        lookup: Lookup,
        upstream: impl Future<Output = Response>,
    ) -> Response {
        let url = match lookup {
            Lookup::Hit(response) => return (*response).map(Body::from),
            Lookup::Uncacheable => return upstream.await,
            Lookup::Miss(url) => url,
        };
        let (head, body) = upstream.await.into_parts();
        let Ok(body) = body.collect().await else { return internal() };
        let response = http::Response::from_parts(head, body.to_bytes());
        if response.status() == StatusCode::OK {
            self.0.lock().insert(url, response.clone());
        }
        response.map(Body::from)
    }

    pub(super) fn clear(&self) {
        *self.0.lock() = Entries::default();
    }
}

impl Entries {
    fn insert(&mut self, url: String, response: http::Response<Bytes>) {
        if response.body().len() > MAX_BYTES || self.by_url.contains_key(&url) {
            return;
        }
        self.bytes += response.body().len();
        self.oldest_first.push_back(url.clone());
        self.by_url.insert(url, response);
        while (self.bytes > MAX_BYTES || self.by_url.len() > MAX_ENTRIES)
            && let Some(oldest) = self.oldest_first.pop_front()
        {
            self.bytes -= self.by_url.remove(&oldest).map_or(0, |evicted| evicted.body().len());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_full_cache_evicts_its_oldest_response() {
        let body = Bytes::from(vec![0; MAX_BYTES / 512]);
        let mut entries = Entries::default();
        for n in 0..=512 {
            entries.insert(format!("/{n}"), http::Response::new(body.clone()));
        }
        assert_eq!(entries.bytes, MAX_BYTES);
        assert!(!entries.by_url.contains_key("/0") && entries.by_url.contains_key("/1"));
    }
}
