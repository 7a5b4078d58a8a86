//! E-mail notifications by SMTP submission (RFC 6409), over TLS by default.

mod text;

use std::{
    collections::HashMap,
    net::{IpAddr, SocketAddr},
    time::Duration,
};

use http::uri::Authority;
use lettre::{
    Address,
    transport::smtp::{
        authentication::{Credentials, Mechanism},
        client::{AsyncSmtpConnection, Certificate, TlsParameters},
        commands::{self, Data, Rcpt},
        extension::ClientId,
        response::{Response, Severity},
    },
};
use tokio::time::timeout;
use wcdn_walrus::{DnsOptions, Resolver, Unresolved, is_public};

use super::{AlertNotification, DeliveryFailure, failure::RetryDecision, settings::SettingsReader};

/// Address resolution for SMTP servers, with the policy on private addresses.
#[derive(Debug, Clone)]
pub(crate) struct SmtpResolver {
    resolver: Resolver,
    allow_private: bool,
}

/// An e-mail channel: SMTP server, sender and recipients.
pub(crate) struct EmailChannel {
    host: String,
    port: u16,
    encryption: SmtpTlsMode,
    credentials: Option<Credentials>,
    to: Vec<Address>,
    from: Address,
}

/// The TLS mode of an SMTP connection.
enum SmtpTlsMode {
    /// Plaintext connection, upgraded with STARTTLS.
    StartTls(TlsParameters),
    /// Implicit TLS.
    Tls(TlsParameters),
    /// No encryption.
    None,
}

/// An error while sending e-mail.
#[derive(Debug, thiserror::Error)]
pub(crate) enum MailError {
    #[error(transparent)]
    Unresolved(#[from] Unresolved),
    #[error(
        "the mail server {host} has a private address; set alerts.private_relay = true to allow it"
    )]
    PrivateAddress { host: String },
    #[error("the mail server {host} timed out after {} s", SEND_TIMEOUT.as_secs())]
    Timeout { host: String },
    #[error("the mail server sent the unexpected reply code {code}")]
    UnexpectedReply { code: String },
    /// The server rejected a command or violated the protocol.
    #[error(transparent)]
    Smtp(#[from] lettre::transport::smtp::Error),
}

impl From<MailError> for DeliveryFailure {
    fn from(error: MailError) -> Self {
        let retry = match &error {
            MailError::PrivateAddress { .. } => RetryDecision::Never,
            // In SMTP, 5xx is permanent and 4xx is transient. A client error means that the server lacks STARTTLS or AUTH.
            MailError::Smtp(error) if error.is_permanent() || error.is_client() => {
                RetryDecision::Never
            }
            _ => RetryDecision::Backoff,
        };
        Self { problem: error.to_string(), retry }
    }
}

/// Timeouts for the whole transaction, and for each connection attempt.
const SEND_TIMEOUT: Duration = Duration::from_secs(30);
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);

/// Maximum number of a server's addresses to try.
const MAX_SERVER_ADDRESSES: usize = 4;

/// Maximum recipients per channel.
const MAX_RECIPIENTS: usize = 50;

const AUTH_MECHANISMS: [Mechanism; 2] = [Mechanism::Plain, Mechanism::Login];

impl SmtpResolver {
    /// Creates a relay that connects to private addresses only if `allow_private` is set.
    pub(crate) fn new(allow_private: bool) -> Self {
        Self { resolver: Resolver::new(DnsOptions::default()), allow_private }
    }

    async fn resolve_addresses(&self, host: &str, port: u16) -> Result<Vec<SocketAddr>, MailError> {
        let literal = if host.eq_ignore_ascii_case("localhost") { "127.0.0.1" } else { host };
        let mut resolved = match literal.parse::<IpAddr>() {
            Ok(address) => vec![address],
            Err(_) => self.resolver.all(host).await?.to_vec(),
        };
        resolved.retain(|address| self.allow_private || is_public(*address));
        if resolved.is_empty() {
            return Err(MailError::PrivateAddress { host: host.to_owned() });
        }
        let with_port = resolved.into_iter().take(MAX_SERVER_ADDRESSES);
        Ok(with_port.map(|address| SocketAddr::new(address, port)).collect())
    }
}

impl EmailChannel {
    pub(super) fn from_settings(reader: &mut SettingsReader<'_>) -> Option<Self> {
        let server = reader.required("smtp")?.parse::<Authority>().ok();
        let Some(server) = server.filter(|server| !server.as_str().contains('@')) else {
            reader.record_violation("smtp", "must be a host, such as mail.example.com:587");
            return None;
        };
        let host = server.host().trim_matches(['[', ']']).to_owned();
        let (encryption, port) = SmtpTlsMode::parse_with_port(reader, &host)?;
        let to = parse_email_addresses(reader.required("to")?);
        if to.is_empty() || to.len() > MAX_RECIPIENTS {
            let problem =
                format!("must be a comma-separated list of 1 to {MAX_RECIPIENTS} email addresses");
            reader.record_violation("to", problem);
        }
        let Some(from) = parse_email_addresses(reader.required("from")?).pop() else {
            reader.record_violation("from", "must be an email address, such as wcdn@example.com");
            return None;
        };
        let credentials = match (reader.optional("user"), reader.optional("password")) {
            (Some(user), Some(password)) => {
                Some(Credentials::new(user.to_owned(), password.to_owned()))
            }
            (None, None) => None,
            _ => {
                reader.record_violation("password", "and \"user\" must be set together");
                None
            }
        };
        let port = server.port_u16().unwrap_or(port);
        Some(Self { host, port, encryption, credentials, to, from })
    }

    pub(super) fn recipients(&self) -> Vec<String> {
        self.to.iter().map(ToString::to_string).collect()
    }

    /// Sends a message to some of the recipients in one transaction. Returns the result for each, in order.
    pub(super) async fn send(
        &self,
        message: &AlertNotification,
        recipients: &[String],
        relay: &SmtpResolver,
    ) -> Vec<Result<String, DeliveryFailure>> {
        let mut rejected = HashMap::new();
        // Boxed, because several sends run concurrently.
        let sending = Box::pin(async {
            let mut smtp = self.connect(relay).await?;
            let reply =
                self.run_smtp_transaction(&mut smtp, message, recipients, &mut rejected).await?;
            Ok((smtp, reply))
        });
        let sent = timeout(SEND_TIMEOUT, sending).await;
        let result =
            match sent.unwrap_or_else(|_| Err(MailError::Timeout { host: self.host.clone() })) {
                Ok((mut smtp, reply)) => {
                    // The transaction is over, so a failed or slow QUIT must not cause a retry.
                    drop(timeout(CONNECT_TIMEOUT, smtp.quit()).await);
                    Ok(reply)
                }
                Err(error) => Err(DeliveryFailure::from(error)),
            };
        recipients
            .iter()
            .map(|to| rejected.remove(to).map_or_else(|| result.clone(), Err))
            .collect()
    }

    /// Runs one mail transaction and returns the server's final reply, which is empty if every recipient was rejected.
    ///
    /// lettre's own `send` aborts at the first rejected recipient, so the commands are issued here.
    async fn run_smtp_transaction(
        &self,
        smtp: &mut AsyncSmtpConnection,
        message: &AlertNotification,
        recipients: &[String],
        rejected: &mut HashMap<String, DeliveryFailure>,
    ) -> Result<String, MailError> {
        smtp.command(commands::Mail::new(Some(self.from.clone()), Vec::new())).await?;
        for recipient in recipients {
            let address = self.to.iter().find(|to| to.to_string() == *recipient);
            let address = address.expect("recipients come from this channel").clone();
            match smtp.command(Rcpt::new(address, Vec::new())).await {
                Ok(_) => {}
                Err(error) if error.status().is_some() => {
                    rejected.insert(recipient.clone(), MailError::from(error).into());
                }
                Err(error) => return Err(error.into()),
            }
        }
        if rejected.len() == recipients.len() {
            return Ok(String::new());
        }
        expect_reply(&smtp.command(Data).await?, Severity::PositiveIntermediate)?;
        let reply = smtp.message(&text::compose_email(message, &self.from, &self.to)).await?;
        expect_reply(&reply, Severity::PositiveCompletion)?;
        Ok(format!("{} {}", reply.code(), reply.message().collect::<Vec<_>>().join(" ")))
    }

    async fn connect(&self, relay: &SmtpResolver) -> Result<AsyncSmtpConnection, MailError> {
        let hello = ClientId::Domain(self.from.domain().to_owned());
        let addresses = relay.resolve_addresses(&self.host, self.port).await?;
        let mut connected = None;
        for address in addresses {
            let implicit_tls = match &self.encryption {
                SmtpTlsMode::Tls(tls) => Some(tls.clone()),
                SmtpTlsMode::StartTls(_) | SmtpTlsMode::None => None,
            };
            let connecting = AsyncSmtpConnection::connect_tokio1(
                address,
                Some(CONNECT_TIMEOUT),
                &hello,
                implicit_tls,
                None,
            );
            connected = Some(connecting.await);
            if matches!(connected, Some(Ok(_))) {
                break;
            }
        }
        let mut smtp = connected.expect("there is an address at least")?;
        if let SmtpTlsMode::StartTls(tls) = &self.encryption {
            smtp.starttls(tls.clone(), &hello).await?;
        }
        if let Some(credentials) = &self.credentials {
            smtp.auth(&AUTH_MECHANISMS, credentials).await?;
        }
        Ok(smtp)
    }
}

/// Checks the class of a positive reply. Another class means that client and server are out of step, and the server could read
/// the message as commands.
fn expect_reply(reply: &Response, severity: Severity) -> Result<(), MailError> {
    if reply.code().severity == severity {
        Ok(())
    } else {
        Err(MailError::UnexpectedReply { code: reply.code().to_string() })
    }
}

impl SmtpTlsMode {
    /// Parses the TLS mode, and returns it with its default port.
    fn parse_with_port(reader: &mut SettingsReader<'_>, host: &str) -> Option<(Self, u16)> {
        let kind = reader.optional("tls").unwrap_or("starttls");
        if kind == "none" {
            if reader.optional("password").is_some() {
                reader.record_violation(
                    "tls",
                    "is none, which would send the password unencrypted; use starttls or tls",
                );
            }
            return Some((Self::None, 25));
        }
        let mut tls = TlsParameters::builder(host.to_owned());
        if let Some(pem) = reader.optional("ca") {
            match Certificate::from_pem(pem.as_bytes()) {
                Ok(ca_certificate) => tls = tls.add_root_certificate(ca_certificate),
                Err(_) => reader.record_violation("ca", "is not a PEM certificate"),
            }
        }
        let Ok(tls) = tls.build() else {
            reader.record_violation("ca", "cannot be used as a CA certificate");
            return None;
        };
        match kind {
            "starttls" => Some((Self::StartTls(tls), 587)),
            "tls" => Some((Self::Tls(tls), 465)),
            _ => {
                reader.record_violation("tls", "must be starttls, tls or none");
                None
            }
        }
    }
}

/// Parses comma-separated addresses. Returns an empty list if any is invalid.
fn parse_email_addresses(text: &str) -> Vec<Address> {
    let address = |text: &str| {
        let text = text.trim();
        // Addresses are written to headers without encoding.
        let is_plain = text.bytes().all(|byte| byte.is_ascii_graphic());
        // lettre rejects an underscore in a domain, which internal host names can have.
        let (user, domain) = text.rsplit_once('@')?;
        let is_valid = Address::new(user, domain.replace('_', "a")).is_ok();
        (is_plain && is_valid).then(|| Address::new_dangerous(user, domain))
    };
    text.split(',').map(address).collect::<Option<_>>().unwrap_or_default()
}

impl std::fmt::Debug for EmailChannel {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Mail({}:{})", self.host, self.port)
    }
}

#[cfg(test)]
mod tests;
