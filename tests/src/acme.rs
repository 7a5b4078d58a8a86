//! An authority that issues certificates by ACME, as RFC 8555 has it, and an edge that orders from it.
//!
//! It serves HTTPS with a certificate of its own authority, believes nothing that is not signed, and goes
//! to the edge over a real socket to see whose a name is. What it cannot do is look names up: a test
//! tells it where port 80 of each leads. Nothing is issued until a test allows it.

mod book;
mod certifier;
mod edge;
mod jws;
mod pebble;
mod server;

use std::{collections::HashMap, net::SocketAddr, path::PathBuf, sync::Arc, time::Duration};

use parking_lot::Mutex;
use rustls::pki_types::CertificateDer;
use tempfile::TempDir;
use tokio::sync::Semaphore;
use tokio_util::{
    sync::{CancellationToken, DropGuard},
    task::TaskTracker,
};

pub use self::{book::Counts, edge::AcmeEdge, pebble::Pebble};
use self::{
    book::{Book, Problem},
    certifier::Certifier,
};

/// A running authority.
#[derive(Debug)]
pub struct Authority {
    shared: Arc<Shared>,
    home: TempDir,
    _end: DropGuard,
}

/// What its requests can reach.
#[derive(Debug)]
struct Shared {
    /// `https://localhost:…`
    base: String,
    book: Mutex<Book>,
    certifier: Certifier,
    /// Where port 80 of each name leads.
    places: Mutex<HashMap<String, SocketAddr>>,
    /// New orders that may pass.
    allowed: Semaphore,
    /// The last certificate that is to be renewed at once, if it says when to renew.
    hurried: Mutex<Option<u64>>,
    /// What new orders are told instead.
    refusal: Mutex<Option<Problem>>,
}

impl Authority {
    /// Starts one on a free port.
    ///
    /// # Panics
    /// When there is no port to be had, or no room on the disk.
    pub async fn start() -> Self {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.expect("a free port");
        let port = listener.local_addr().expect("an address").port();
        let home = tempfile::tempdir().expect("a temporary folder");
        let certifier = Certifier::new();
        std::fs::write(home.path().join("ca.pem"), certifier.root_pem())
            .expect("it can be written");
        let shared = Arc::new(Shared {
            base: format!("https://localhost:{port}"),
            book: Mutex::default(),
            certifier,
            places: Mutex::default(),
            allowed: Semaphore::new(0),
            hurried: Mutex::default(),
            refusal: Mutex::default(),
        });
        let end = CancellationToken::new();
        TaskTracker::new().spawn(server::serve(listener, Arc::clone(&shared), end.clone()));
        Self { shared, home, _end: end.drop_guard() }
    }

    /// The URL of its directory.
    pub fn directory(&self) -> String {
        format!("{}/directory", self.shared.base)
    }

    /// The file with the certificate by which it, and all that it issues, is known.
    pub fn ca_file(&self) -> PathBuf {
        self.home.path().join("ca.pem")
    }

    /// The same, for whoever sees what it issued.
    pub fn root(&self) -> CertificateDer<'static> {
        self.shared.certifier.root()
    }

    /// Port 80 of a name leads here.
    pub fn lead(&self, name: &str, to: SocketAddr) {
        self.shared.places.lock().insert(name.to_owned(), to);
    }

    /// So many more new orders may pass; the others wait.
    pub fn allow(&self, orders: usize) {
        self.shared.allowed.add_permits(orders);
    }

    /// New orders are refused from now on, with a type of RFC 8555 §6.7 and a `Retry-After`.
    pub fn refuse(&self, kind: &'static str, detail: &str, retry_after: Option<Duration>) {
        let mut problem = Problem::new(429, kind, detail);
        problem.retry_after = retry_after;
        *self.shared.refusal.lock() = Some(problem);
    }

    /// What it issues from now on began `age` ago, and ends in `left`.
    pub fn issue(&self, age: Duration, left: Duration) {
        self.shared.certifier.issue(age, left);
    }

    /// It says when to renew from now on: the first `certificates` that it issues at once, as before it revokes them,
    /// and others never.
    pub fn hurry(&self, certificates: u64) {
        *self.shared.hurried.lock() = Some(certificates);
    }

    /// It forgets all accounts, as one does that keeps them in memory and starts anew.
    pub fn forget_accounts(&self) {
        self.shared.book.lock().forget_accounts();
    }

    /// What was asked of it.
    pub fn counts(&self) -> Counts {
        self.shared.book.lock().counts
    }

    /// Whom it may write to, by account.
    pub fn contacts(&self) -> Vec<Vec<String>> {
        self.shared.book.lock().contacts()
    }
}
