//! The request that a target is asked again and again, after one answer was seen to be right.

use anyhow::{Context, ensure};
use bytes::Bytes;
use http::{HeaderMap, Method, StatusCode, Version, header};
use http_body_util::BodyExt as _;
use rustls::version::TLS13;
use tokio::runtime::{Builder, Runtime};
use wcdn_tests::client::{Client, Protocol};

use crate::{
    body::Body,
    hits::row::{PIECE, Row},
    target::{Door, certificate::Certificate},
};

/// A request, as a load generator is given it.
#[derive(Debug)]
pub(crate) struct Question {
    pub(crate) url: String,
    pub(crate) header: Option<(&'static str, String)>,
}

/// What came back.
struct Answer {
    status: StatusCode,
    version: Version,
    headers: HeaderMap,
    body: Bytes,
}

/// Who asks once, by every protocol.
#[derive(Debug)]
pub(crate) struct Examiner {
    runtime: Runtime,
    plain: Client,
    http2: Client,
    tls: Client,
    http2_tls: Client,
}

impl Examiner {
    pub(crate) fn new(certificate: &Certificate) -> anyhow::Result<Self> {
        Ok(Self {
            runtime: Builder::new_current_thread().enable_all().build()?,
            plain: Client::default(),
            http2: Client::http2(),
            tls: Client::over_tls(Protocol::Http1, &certificate.der, &[&TLS13]),
            http2_tls: Client::over_tls(Protocol::Http2, &certificate.der, &[&TLS13]),
        })
    }

    /// The question of a row for a target.
    ///
    /// # Errors
    /// When the target does not answer it as it should: that says how.
    pub(crate) fn question(&self, row: Row, url: String, body: &Body) -> anyhow::Result<Question> {
        let header = match row {
            Row::NotModified => Some(("If-None-Match", self.tag(&url)?)),
            Row::Range => Some(("Range", format!("bytes={}-{}", PIECE.0, PIECE.1))),
            _ => None,
        };
        let question = Question { url, header };
        let answer = self.ask(row, &question)?;
        let (status, bytes) = match row {
            Row::NotModified => (StatusCode::NOT_MODIFIED, Bytes::new()),
            Row::Range => (StatusCode::PARTIAL_CONTENT, body.bytes.slice(PIECE.0..=PIECE.1)),
            _ => (StatusCode::OK, body.bytes.clone()),
        };
        let version = if row.door().is_http2() { Version::HTTP_2 } else { Version::HTTP_11 };
        ensure!(
            answer.status == status,
            "the server returns {} instead of {status}",
            answer.status
        );
        ensure!(
            answer.version == version,
            "the server responds with the wrong protocol, {:?}",
            answer.version
        );
        ensure!(answer.body == bytes, "the server returns the wrong content");
        Ok(question)
    }

    /// The entity tag that the target itself gives the body.
    fn tag(&self, url: &str) -> anyhow::Result<String> {
        let question = Question { url: url.to_owned(), header: None };
        let answer = self.ask(Row::NotModified, &question)?;
        let tag = answer.headers.get(header::ETAG).context("the server sends no ETag")?;
        Ok(tag.to_str().context("the server's ETag is not valid text")?.to_owned())
    }

    fn ask(&self, row: Row, question: &Question) -> anyhow::Result<Answer> {
        let client = match row.door() {
            Door::Plain => &self.plain,
            Door::Http2 => &self.http2,
            Door::Tls => &self.tls,
            Door::Http2Tls => &self.http2_tls,
        };
        self.runtime.block_on(async {
            let mut request = client.request(Method::GET, &question.url);
            if let Some((name, value)) = &question.header {
                request = request.header(name, value);
            }
            let (head, body) =
                request.response().await.context("the server does not respond")?.into_parts();
            let body =
                body.collect().await.context("the server's response is truncated")?.to_bytes();
            Ok(Answer { status: head.status, version: head.version, headers: head.headers, body })
        })
    }
}
