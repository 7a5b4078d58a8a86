//! Certificates that can be exchanged while a server runs.

mod clients;
mod expiry;
mod pair;

use std::{
    error::Error,
    fmt,
    os::unix::fs::PermissionsExt as _,
    path::{Path, PathBuf},
    sync::Arc,
    time::{Duration, SystemTime},
};

use arc_swap::ArcSwapOption;
use parking_lot::Mutex;
use rustls::{
    ServerConfig,
    crypto::{CryptoProvider, aws_lc_rs},
    server::{ClientHello, ProducesTickets, ResolvesServerCert},
    sign::CertifiedKey,
    version::{TLS12, TLS13},
};
use tokio::{
    task::spawn_blocking,
    time::{MissedTickBehavior, interval},
};
use tokio_util::sync::CancellationToken;

pub use clients::ClientAuthorities;
pub use expiry::Validity;
pub use pair::covers_name;
use pair::{Files, Pair};

/// Authorities are a few KiB; a file that is not is the wrong one.
const MAX_AUTHORITIES: usize = 1 << 20;

/// A certificate with its intermediates and its key, as they lie in two files. Clones share it.
#[derive(Clone)]
pub struct Certificates {
    shared: Arc<Shared>,
}

struct Shared {
    provider: Arc<CryptoProvider>,
    certificate: PathBuf,
    key: PathBuf,
    /// Written by `reload` alone, read by every handshake. None as long as one is awaited.
    current: ArcSwapOption<Pair>,
    /// Held by a reload, so that one which read older files does not undo a later one.
    reloading: Mutex<()>,
    /// One for all server configurations, so that sessions resume whichever port they return to.
    tickets: Arc<dyn ProducesTickets>,
}

/// What a reload found.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Reloaded {
    /// The files are as they were.
    Unchanged,
    /// The files have changed, and handshakes from now on see what they hold.
    Changed,
}

/// Why certificates cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum TlsError {
    /// A file is not there or not readable.
    #[error("cannot read {}; check that the PEM file exists and that this user can read it", path.display())]
    Read {
        /// The file.
        path: PathBuf,
        /// What the system said.
        #[source]
        cause: std::io::Error,
    },
    /// A file can be read, but not used.
    #[error("{} {problem}", path.display())]
    Unusable {
        /// The file.
        path: PathBuf,
        /// What is wrong with it, in words that follow its name, and the remedy.
        problem: &'static str,
    },
    /// Both files are sound, but they are not of one pair.
    #[error(
        "the private key in {} does not match the first certificate in {}; put the server certificate first, \
         then the intermediates",
        key.display(),
        certificate.display()
    )]
    Mismatch {
        /// The file of the certificate.
        certificate: PathBuf,
        /// The file of the key.
        key: PathBuf,
    },
    /// The system gives no random bytes for the keys of session tickets.
    #[error("cannot generate TLS session ticket keys")]
    Tickets(#[source] rustls::Error),
}

impl Certificates {
    /// Reads a certificate and its key: PEM; PKCS#8, SEC1 or PKCS#1. Both may be in one file.
    ///
    /// # Errors
    /// [`TlsError`] names the file and the remedy.
    pub fn load(certificate: &Path, key: &Path) -> Result<Self, TlsError> {
        let awaited = Self::awaited(certificate, key)?;
        awaited.reload()?;
        let mode = std::fs::metadata(key).map_or(0, |about| about.permissions().mode() & 0o777);
        if mode & 0o007 != 0 {
            tracing::warn!(
                path = %key.display(), mode = format!("{mode:04o}"),
                "the private key file is accessible to all users; restrict it with chmod o="
            );
        }
        Ok(awaited)
    }

    /// The same of files that are yet to come: until a reload finds them, handshakes fail with the alert
    /// `access_denied`.
    ///
    /// # Errors
    /// [`TlsError::Tickets`] alone.
    pub fn awaited(certificate: &Path, key: &Path) -> Result<Self, TlsError> {
        let shared = Shared {
            provider: Arc::new(aws_lc_rs::default_provider()),
            certificate: certificate.to_owned(),
            key: key.to_owned(),
            current: ArcSwapOption::empty(),
            reloading: Mutex::new(()),
            tickets: aws_lc_rs::Ticketer::new().map_err(TlsError::Tickets)?,
        };
        Ok(Self { shared: Arc::new(shared) })
    }

    /// A configuration that serves TLS 1.2 and 1.3 with whatever certificate is current when a
    /// handshake begins, and speaks these protocols, the preferred one first. Whoever shows a
    /// certificate must show one of `clients`; nobody must, and nobody is asked for one without them.
    ///
    /// Sessions resume for up to twelve hours by tickets; their keys rotate every six, and are not
    /// written anywhere. Nothing is accepted before a handshake ends (no 0-RTT).
    pub fn server_config(
        &self,
        alpn: &[&'static [u8]],
        clients: Option<&ClientAuthorities>,
    ) -> Arc<ServerConfig> {
        let resolver = Arc::new(Resolver(self.clone()));
        build_server_config(resolver, Arc::clone(&self.shared.tickets), alpn, clients)
    }

    /// Returns the current certificate and its key, or `None` while one is awaited.
    pub fn current(&self) -> Option<Arc<CertifiedKey>> {
        Some(Arc::clone(&self.shared.current.load().as_ref()?.certified))
    }

    /// Reads the files again. New handshakes see a changed certificate at once; connections that
    /// have had theirs are not touched, nor are sessions that resume. It blocks on the disk.
    ///
    /// # Errors
    /// [`TlsError`], as when loading; what was current stays so.
    pub fn reload(&self) -> Result<Reloaded, TlsError> {
        let _one_at_a_time = self.shared.reloading.lock();
        let files = Files::read(&self.shared.certificate, &self.shared.key)?;
        if self.shared.current.load().as_ref().is_some_and(|it| it.digest == files.digest()) {
            return Ok(Reloaded::Unchanged);
        }
        let pair = Pair::parse(&files, &self.shared.provider)?;
        self.shared.current.store(Some(Arc::new(pair)));
        Ok(Reloaded::Changed)
    }

    /// When the current certificate is valid; `None` as long as one is awaited.
    pub fn validity(&self) -> Option<Validity> {
        Some(self.shared.current.load().as_ref()?.validity)
    }

    /// Whether the current certificate is one for this name.
    pub fn is_for(&self, name: &str) -> bool {
        let current = self.shared.current.load();
        current.as_ref().is_some_and(|pair| covers_name(&pair.certified, name))
    }

    /// Reloads when the files have changed, until `shutdown`. It compares what they hold, not
    /// their times, so that it sees the exchanged symbolic links of mounted secrets too. A change is
    /// logged, and a failure once.
    ///
    /// # Panics
    /// If `every` is zero.
    pub async fn keep_fresh(self, every: Duration, shutdown: CancellationToken) {
        let mut round = interval(every);
        round.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let mut told = Told::default();
        while shutdown.run_until_cancelled(round.tick()).await.is_some() {
            let again = self.clone();
            // It fails only when the runtime ends.
            let Ok(outcome) = spawn_blocking(move || again.reload()).await else { return };
            if told.is_news(&outcome) {
                self.tell(&outcome);
            }
        }
    }

    fn tell(&self, outcome: &Result<Reloaded, TlsError>) {
        let certificate = self.shared.certificate.display();
        match outcome {
            Ok(_) => {
                let left = self.validity().map(|it| it.left(SystemTime::now())).unwrap_or_default();
                let days = left.as_secs() / (24 * 60 * 60);
                tracing::info!(%certificate, expires_in_days = days, "certificate reloaded");
            }
            Err(error) => {
                let error: &dyn Error = error;
                tracing::warn!(%certificate, error, "cannot reload the certificate; keeping the previous one");
            }
        }
    }
}

/// Builds a configuration like [`Certificates::server_config`], in which `resolver` selects the certificate for each
/// handshake.
///
/// # Errors
/// [`TlsError::Tickets`].
pub fn server_config_with_resolver(
    resolver: Arc<dyn ResolvesServerCert>,
    alpn: &[&'static [u8]],
) -> Result<Arc<ServerConfig>, TlsError> {
    let tickets = aws_lc_rs::Ticketer::new().map_err(TlsError::Tickets)?;
    Ok(build_server_config(resolver, tickets, alpn, None))
}

fn build_server_config(
    resolver: Arc<dyn ResolvesServerCert>,
    tickets: Arc<dyn ProducesTickets>,
    alpn: &[&'static [u8]],
    clients: Option<&ClientAuthorities>,
) -> Arc<ServerConfig> {
    let builder = ServerConfig::builder_with_provider(Arc::new(aws_lc_rs::default_provider()))
        .with_protocol_versions(&[&TLS13, &TLS12])
        .expect("the provider has cipher suites for both versions");
    let builder = match clients {
        Some(clients) => builder.with_client_cert_verifier(clients.verifier()),
        None => builder.with_no_client_auth(),
    };
    let mut config = builder.with_cert_resolver(resolver);
    config.alpn_protocols = alpn.iter().map(|&protocol| protocol.to_owned()).collect();
    config.ticketer = tickets;
    Arc::new(config)
}

/// Parses a certificate chain and its private key from PEM text.
///
/// # Errors
/// [`TlsError`] if either is invalid, or if they do not match. It never quotes the key.
pub fn parse_certified_key(certificate: &str, key: &str) -> Result<Arc<CertifiedKey>, TlsError> {
    let provider = Arc::new(aws_lc_rs::default_provider());
    Ok(Pair::parse(&Files::from_text(certificate, key), &provider)?.certified)
}

impl fmt::Debug for Certificates {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Certificates")
            .field("certificate", &self.shared.certificate)
            .field("key", &self.shared.key)
            .finish_non_exhaustive()
    }
}

/// What a handshake asks for the certificate.
#[derive(Debug)]
struct Resolver(Certificates);

impl ResolvesServerCert for Resolver {
    fn resolve(&self, _: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        self.0.current()
    }
}

/// What was last said of failures, so that one which lasts is told once.
#[derive(Debug, Default)]
struct Told {
    failure: Option<String>,
}

impl Told {
    fn is_news(&mut self, outcome: &Result<Reloaded, TlsError>) -> bool {
        let failure = outcome.as_ref().err().map(|error| format!("{error:?}"));
        let changed = matches!(outcome, Ok(Reloaded::Changed));
        let fails_anew = failure.is_some() && failure != self.failure;
        self.failure = failure;
        changed || fails_anew
    }
}

/// PEM of authorities, from a file.
///
/// # Errors
/// If it cannot be read, or holds no certificate.
pub fn authorities(path: &Path) -> std::io::Result<Vec<u8>> {
    let pem = std::fs::read(path).map(pair::pem).map_err(|error| {
        std::io::Error::other(format!("cannot read {}: {error}", path.display()))
    })?;
    let looks_right = pem.len() <= MAX_AUTHORITIES
        && pem.windows(27).any(|line| line == b"-----BEGIN CERTIFICATE-----");
    match looks_right {
        true => Ok(pem),
        false => Err(std::io::Error::other(format!("{} contains no certificate", path.display()))),
    }
}

#[cfg(test)]
mod tests;
