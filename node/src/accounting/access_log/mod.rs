//! A line for each request, apart from the program's own log.

mod line;
mod queue;
mod writer;

use std::{
    borrow::Cow,
    io,
    net::IpAddr,
    ops::Range,
    path::PathBuf,
    sync::Arc,
    thread::JoinHandle,
    time::{Duration, SystemTime},
};

use parking_lot::Mutex;
use prometheus_client::metrics::counter::Counter;
use serde::{Deserialize, Serialize};

pub(crate) use self::line::without_link;
use self::{
    line::RecordRef,
    queue::LineQueue,
    writer::{Output, write_lines},
};
#[doc(hidden)]
pub use crate::config::LogFormat as Format;
use crate::config::{self, LogFormat};

/// Where requests are logged. Clones share the queue.
///
/// A request never waits for its line: when the queue is full, or the disk is, the line is dropped
/// and counted.
#[derive(Debug, Clone)]
pub struct AccessLog {
    shared: Option<Arc<Shared>>,
}

#[derive(Debug)]
struct Shared {
    queue: Arc<LineQueue>,
    format: LogFormat,
    writer: Mutex<Option<JoinHandle<()>>>,
    dropped: Counter,
    sample: f64,
}

impl Drop for Shared {
    fn drop(&mut self) {
        self.queue.close();
    }
}

/// What is logged, where and how.
#[derive(Debug, Clone, PartialEq)]
pub struct Settings {
    /// Where to.
    pub target: Target,
    /// In which form.
    pub format: LogFormat,
    /// Share of requests, 0 to 1; errors of 500 and above are always logged.
    pub sample: f64,
}

/// Where lines go.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Target {
    /// Nowhere.
    Off,
    /// Standard output.
    Stdout,
    /// The end of a file, which is opened again once something has moved it away.
    File(PathBuf),
}

/// One request and its response.
#[derive(Debug, Clone, Serialize, Deserialize, PartialEq)]
pub struct Record {
    /// When it came.
    #[serde(with = "line::rfc3339")]
    pub time: SystemTime,
    /// Who asked.
    pub client: IpAddr,
    /// GET, HEAD, …
    pub method: String,
    /// Path and query, as far as is logged: a link is not.
    pub path: String,
    /// For a request to a site's host name: its custom domain, its label in front of the sites domain, or `@` and the
    /// subdomain of a Walrus Site.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub site: Option<String>,
    /// The ID of the vault that the URL names, or that holds the site.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub vault: Option<String>,
    /// The origin of the referring page, such as `https://example.com/`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub referrer: Option<String>,
    /// Such as `HTTP/1.1`.
    pub protocol: String,
    /// The status of the response.
    pub status: u16,
    /// Bytes of the body handed to the connection.
    pub bytes: u64,
    /// From request head to the end of the response.
    pub micros: u64,
    /// `HIT`, `MISS`, or `-` where the cache had no part.
    pub cache: String,
    /// Where the bytes came from.
    pub source: String,
    /// The request's id.
    pub request_id: String,
    /// What the viewer says it is, as far as is logged.
    pub user_agent: String,
    /// Whether the response reached its end.
    pub completed: bool,
}

impl Settings {
    /// As configured.
    pub(crate) fn new(config: &config::AccessLog) -> Self {
        let target = match config.to.to_str() {
            Some("off") => Target::Off,
            Some("stdout") => Target::Stdout,
            _ => Target::File(config.to.clone()),
        };
        Self { target, format: config.format, sample: config.sample }
    }
}

impl AccessLog {
    /// Opens the target and starts its writer, which counts the lines it must drop.
    ///
    /// # Errors
    /// When the file cannot be opened.
    pub fn start(settings: Settings, dropped: Counter) -> io::Result<Self> {
        let output = match settings.target {
            Target::Off => return Ok(Self { shared: None }),
            Target::Stdout => Output::Stdout,
            Target::File(path) => Output::open(path)?,
        };
        let queue = Arc::new(LineQueue::default());
        let lines = Arc::clone(&queue);
        let count = dropped.clone();
        let writer = std::thread::Builder::new()
            .name("access-log".into())
            .spawn(move || write_lines(&lines, output, &count))?;
        let shared = Shared {
            queue,
            format: settings.format,
            writer: Mutex::new(Some(writer)),
            dropped,
            sample: settings.sample,
        };
        Ok(Self { shared: Some(Arc::new(shared)) })
    }

    /// Whether nothing is logged at all.
    pub fn is_off(&self) -> bool {
        self.shared.is_none()
    }

    /// Hands a line to the writer, if this request is among those logged.
    pub fn write(&self, record: Record) {
        self.enqueue(&RecordRef::from(&record));
    }

    /// Formats the line on the caller's thread, whose CPU cache still holds the fields.
    fn enqueue(&self, record: &RecordRef<'_>) {
        let Some(shared) = &self.shared else { return };
        if record.status < 500 && shared.sample < 1.0 && rand::random::<f64>() >= shared.sample {
            return;
        }
        if !shared.queue.try_push(&record.line(shared.format)) {
            shared.dropped.inc();
        }
    }

    /// Writes what waits, and ends the writer.
    pub fn close(&self) {
        let Some(shared) = &self.shared else { return };
        let Some(writer) = shared.writer.lock().take() else { return };
        shared.queue.close();
        if writer.join().is_err() {
            tracing::error!("the access log writer panicked");
        }
    }
}

/// A record that waits for the end of its response.
#[derive(Debug)]
pub(crate) struct Pending {
    log: AccessLog,
    began: tokio::time::Instant,
    time: SystemTime,
    client: IpAddr,
    /// The text that the ranges below refer to.
    text: FieldText,
    method: Range<usize>,
    path: Range<usize>,
    request_id: Range<usize>,
    user_agent: Range<usize>,
    site: Option<Range<usize>>,
    vault: Option<Range<usize>>,
    referrer: Option<String>,
    protocol: &'static str,
    status: u16,
    cache: &'static str,
    source: &'static str,
}

/// Several text fields in one allocation.
#[derive(Debug)]
struct FieldText(String);

impl FieldText {
    fn push(&mut self, field: &str) -> Range<usize> {
        let start = self.0.len();
        self.0.push_str(field);
        start..self.0.len()
    }

    fn get(&self, field: &Range<usize>) -> &str {
        self.0.get(field.clone()).unwrap_or_default()
    }
}

impl Pending {
    /// Records the site that the request is for.
    pub(crate) fn set_site(&mut self, site: &str) {
        self.site = Some(self.text.push(site));
    }

    /// Records the ID of the vault that the request is for.
    pub(crate) fn set_vault(&mut self, vault: &str) {
        self.vault = Some(self.text.push(vault));
    }

    /// Begins a record, if anything is logged.
    pub(crate) fn begin(
        log: &AccessLog,
        client: IpAddr,
        head: &http::request::Parts,
        request_id: &str,
        began: tokio::time::Instant,
    ) -> Option<Box<Self>> {
        if log.is_off() {
            return None;
        }
        let path = head.uri.path_and_query().map_or("", |path| path.as_str());
        let referrer = head.headers.get(http::header::REFERER).and_then(|it| it.to_str().ok());
        let agent = head.headers.get(http::header::USER_AGENT);
        let agent = agent.map(http::HeaderValue::as_bytes).unwrap_or_default();
        // Only the strict conversion has a fast path for ASCII.
        let agent = std::str::from_utf8(agent)
            .map_or_else(|_| String::from_utf8_lossy(agent), Cow::Borrowed);
        let mut text = FieldText(String::with_capacity(320));
        Some(Box::new(Self {
            log: log.clone(),
            began,
            time: SystemTime::now(),
            client,
            method: text.push(line::bounded(head.method.as_str(), 32)),
            path: text.push(line::bounded(&without_link(path), 1_024)),
            request_id: text.push(request_id),
            user_agent: text.push(line::bounded(&agent, 256)),
            text,
            site: None,
            vault: None,
            referrer: referrer.and_then(line::referrer_origin),
            protocol: line::protocol_name(head.version),
            status: 0,
            cache: "-",
            source: "",
        }))
    }

    /// Notes what the response is.
    pub(crate) fn answered(
        mut self: Box<Self>,
        status: http::StatusCode,
        cache: Option<&'static str>,
        source: &'static str,
    ) -> Box<Self> {
        self.status = status.as_u16();
        self.cache = cache.unwrap_or("-");
        self.source = source;
        self
    }

    /// Writes the record: the response has ended.
    pub(crate) fn ended(&self, bytes: u64, completed: bool) {
        let elapsed: Duration = self.began.elapsed();
        self.log.enqueue(&RecordRef {
            time: self.time,
            client: self.client,
            method: self.text.get(&self.method),
            path: self.text.get(&self.path),
            site: self.site.as_ref().map(|site| self.text.get(site)),
            vault: self.vault.as_ref().map(|vault| self.text.get(vault)),
            referrer: self.referrer.as_deref(),
            protocol: self.protocol,
            status: self.status,
            bytes,
            micros: u64::try_from(elapsed.as_micros()).unwrap_or(u64::MAX),
            cache: self.cache,
            source: self.source,
            request_id: self.text.get(&self.request_id),
            user_agent: self.text.get(&self.user_agent),
            completed,
        });
    }
}

#[cfg(test)]
mod tests;
