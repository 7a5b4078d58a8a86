//! A simulated recursive DNS server with fault injection. [`api`] adds an HTTP API and persistence.

pub mod api;

use std::{
    collections::BTreeMap,
    net::{IpAddr, SocketAddr},
    sync::{
        Arc, Mutex, PoisonError,
        atomic::{AtomicUsize, Ordering::SeqCst},
    },
};

use serde::{Deserialize, Serialize};
use tokio::net::UdpSocket;
use tokio_util::{sync::CancellationToken, task::TaskTracker};

/// A DNS server for A, AAAA, CNAME and TXT queries over UDP. Unknown names return NXDOMAIN.
#[derive(Debug)]
pub struct NameServer {
    address: SocketAddr,
    state: Arc<Mutex<State>>,
    questions: Arc<AtomicUsize>,
    shutdown: CancellationToken,
}

#[derive(Debug, Default)]
struct State {
    is_silent: bool,
    is_failing: bool,
    ignored_suffixes: Vec<String>,
    /// Overrides [`TTL`].
    ttl: Option<u32>,
    names: BTreeMap<String, Records>,
}

/// The records of one name.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
struct Records {
    addresses: Vec<IpAddr>,
    txt: Vec<String>,
    cname: Option<String>,
    alias: Option<String>,
}

/// Seconds that answers hold; the edge keeps them for 5 s at least.
const TTL: u32 = 1;

/// Bytes of a question's head, and of a type and class behind its name.
const HEAD: usize = 12;
const TYPE_AND_CLASS: usize = 4;

const A: u16 = 1;
const CNAME: u16 = 5;
const TXT: u16 = 16;
const AAAA: u16 = 28;

/// A response, recursion available; and the same where the name does not exist.
const FOUND: [u8; 2] = [0x81, 0x80];
const NO_SUCH_NAME: [u8; 2] = [0x81, 0x83];
const SERVFAIL: [u8; 2] = [0x81, 0x82];

impl NameServer {
    /// Starts on a free port.
    ///
    /// # Panics
    /// When there is none.
    pub async fn start() -> Self {
        let socket = UdpSocket::bind("127.0.0.1:0").await.expect("a free port");
        let server = Self {
            address: socket.local_addr().expect("a bound socket has an address"),
            state: Arc::default(),
            questions: Arc::default(),
            shutdown: CancellationToken::new(),
        };
        let (state, questions) = (Arc::clone(&server.state), Arc::clone(&server.questions));
        let stop = server.shutdown.clone();
        TaskTracker::new().spawn(async move {
            let mut buffer = [0; 512];
            while let Some(Ok((len, from))) =
                stop.run_until_cancelled(socket.recv_from(&mut buffer)).await
            {
                questions.fetch_add(1, SeqCst);
                let answer = {
                    let state = state.lock().unwrap_or_else(PoisonError::into_inner);
                    state.answer(&buffer[..len])
                };
                if let Some(answer) = answer {
                    // Who asked may be gone.
                    let _gone = socket.send_to(&answer, from).await;
                }
            }
        });
        server
    }

    /// Where it is asked.
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// Gives a name these addresses.
    pub fn name(&self, name: &str, addresses: &[&str]) {
        let addresses = addresses.iter().map(|ip| ip.parse().expect("an address"));
        self.state().names.entry(name.to_owned()).or_default().addresses = addresses.collect();
    }

    /// Replaces the TXT records of a name.
    pub fn txt(&self, name: &str, values: &[&str]) {
        self.state().names.entry(name.to_owned()).or_default().txt =
            values.iter().map(|&it| it.to_owned()).collect();
    }

    /// Sets whether every query returns SERVFAIL.
    pub fn fail(&self, is_failing: bool) {
        self.state().is_failing = is_failing;
    }

    /// Deletes a name, so that queries for it return NXDOMAIN.
    pub fn remove(&self, name: &str) {
        self.state().names.remove(name);
    }

    /// Sets the TTL of all records, in seconds.
    pub fn set_ttl(&self, ttl: u32) {
        self.state().ttl = Some(ttl);
    }

    /// Makes it answer nothing, or answer again.
    pub fn silent(&self, is_silent: bool) {
        self.state().is_silent = is_silent;
    }

    /// Stops responding to queries for names that end with `suffix`.
    pub fn ignore_suffix(&self, suffix: &str) {
        self.state().ignored_suffixes.push(suffix.to_owned());
    }

    /// Questions so far, answered or not.
    pub fn questions(&self) -> usize {
        self.questions.load(SeqCst)
    }

    fn state(&self) -> std::sync::MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Drop for NameServer {
    fn drop(&mut self) {
        self.shutdown.cancel();
    }
}

impl State {
    /// The answer to a question, unless it is none or nothing is to be said (RFC 1035 §4).
    fn answer(&self, question: &[u8]) -> Option<Vec<u8>> {
        if self.is_silent {
            return None;
        }
        let (name, end) = name(question)?;
        if self.ignored_suffixes.iter().any(|suffix| name.ends_with(suffix)) {
            return None;
        }
        let kind = question.get(end..end + TYPE_AND_CLASS)?;
        let kind = u16::from_be_bytes([kind[0], kind[1]]);
        let (known, ttl) = (self.names.get(&name), self.ttl.unwrap_or(TTL));
        let addresses = known.into_iter().flat_map(|records| self.addresses(records));
        let addresses = addresses.map(|address| match address {
            IpAddr::V4(ip) => (A, ip.octets().to_vec()),
            IpAddr::V6(ip) => (AAAA, ip.octets().to_vec()),
        });
        let texts = known.into_iter().flat_map(|records| &records.txt);
        let texts = texts.filter_map(|text| Some((TXT, length_prefixed(text)?)));
        let cname = known.and_then(|records| records.cname.as_deref()).map(|target| {
            let labels = target.split('.').chain([""]).filter_map(length_prefixed);
            (CNAME, labels.flatten().collect::<Vec<u8>>())
        });
        let all = addresses.chain(texts).chain(cname);
        let matching = all.filter(|(own, _)| *own == kind && !self.is_failing);
        let records: Vec<_> = matching.filter_map(|(_, data)| record(kind, ttl, data)).collect();
        let flags = match known.is_some() {
            _ if self.is_failing => SERVFAIL,
            true => FOUND,
            false => NO_SUCH_NAME,
        };
        let count = u16::try_from(records.len()).ok()?.to_be_bytes();
        let mut answer = [&question[..2], &flags, &[0, 1], &count, &[0; 4]].concat();
        answer.extend_from_slice(&question[HEAD..end + TYPE_AND_CLASS]);
        records.iter().for_each(|record| answer.extend_from_slice(record));
        Some(answer)
    }

    /// Returns a name's own addresses and those of its CNAME or ALIAS target. Chains are not followed.
    fn addresses(&self, records: &Records) -> Vec<IpAddr> {
        let mut addresses = records.addresses.clone();
        for target in records.cname.iter().chain(&records.alias) {
            if target.ends_with(".localhost") {
                addresses.push(IpAddr::from([127, 0, 0, 1]));
            } else if let Some(target) = self.names.get(target) {
                addresses.extend(&target.addresses);
            }
        }
        addresses
    }
}

fn length_prefixed(text: &str) -> Option<Vec<u8>> {
    Some([&[u8::try_from(text.len()).ok()?], text.as_bytes()].concat())
}

/// The name asked for, without its last dot, and where it ends.
fn name(question: &[u8]) -> Option<(String, usize)> {
    let (mut labels, mut at) = (Vec::new(), HEAD);
    loop {
        let len = usize::from(*question.get(at)?);
        at += 1;
        if len == 0 {
            return Some((labels.join("."), at));
        }
        let label = question.get(at..at + len)?;
        labels.push(String::from_utf8_lossy(label).to_ascii_lowercase());
        at += len;
    }
}

/// Encodes a record for the name in the question.
fn record(kind: u16, ttl: u32, data: Vec<u8>) -> Option<Vec<u8>> {
    let len = u16::try_from(data.len()).ok()?.to_be_bytes();
    let head = [&[0xc0, 0x0c][..], &kind.to_be_bytes(), &[0, 1], &ttl.to_be_bytes(), &len].concat();
    Some([head, data].concat())
}
