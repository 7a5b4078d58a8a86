//! Mail, against a server that speaks SMTP as RFC 5321 and 3207 have it.

use std::sync::Arc;

use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, IsCa, KeyPair};
use tokio::{
    io::{AsyncBufReadExt as _, AsyncRead, AsyncWrite, AsyncWriteExt as _, BufStream},
    net::TcpListener,
};
use tokio_rustls::{
    TlsAcceptor,
    rustls::{ServerConfig, pki_types::PrivateKeyDer},
};
use wcdn_proto::pb::admin::v1::ChannelKind;

use super::*;
use crate::alerts::{
    channels::{ChannelSettings, Notifier, RetryDecision},
    message::samples::message,
};

/// What a client says until it wants TLS, or leaves.
async fn converse<S>(stream: &mut BufStream<S>, said: &mut Vec<String>, is_encrypted: bool) -> bool
where
    S: AsyncRead + AsyncWrite + Unpin,
{
    let mut is_text = false;
    loop {
        let mut line = String::new();
        if stream.read_line(&mut line).await.unwrap() == 0 {
            return false;
        }
        let line = line.trim_end().to_owned();
        let answer = match line.split(' ').next().unwrap() {
            "." if is_text => "250 2.0.0 queued as 7",
            _ if is_text => {
                said.push(line);
                continue;
            }
            "EHLO" if is_encrypted => "250-here\r\n250 AUTH PLAIN",
            "EHLO" => "250-here\r\n250 STARTTLS",
            "STARTTLS" => "220 go on",
            "AUTH" => "235 welcome",
            "RCPT" if line.contains("<unknown@") => "550 5.1.1 no such user",
            "RCPT" if line.contains("<full@") => "452 4.2.2 mailbox full",
            "MAIL" | "RCPT" => "250 ok",
            "DATA" => "354 go on",
            "QUIT" => "221 bye",
            _ => "500 what?",
        };
        is_text = line == "DATA";
        said.push(line.clone());
        stream.write_all(format!("{answer}\r\n").as_bytes()).await.unwrap();
        stream.flush().await.unwrap();
        if ["STARTTLS", "QUIT"].contains(&line.as_str()) {
            return line == "STARTTLS";
        }
    }
}

#[tokio::test]
async fn mail_leaves_over_tls_with_the_password_and_not_before() {
    let mut params = CertificateParams::new(Vec::new()).unwrap();
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    let authority = CertifiedIssuer::self_signed(params, KeyPair::generate().unwrap()).unwrap();
    let key = KeyPair::generate().unwrap();
    let own = CertificateParams::new(vec!["localhost".to_owned()]).unwrap();
    let own = own.signed_by(&key, &authority).unwrap();
    let key = PrivateKeyDer::try_from(key.serialize_der()).unwrap();
    let config = ServerConfig::builder_with_provider(Arc::new(
        tokio_rustls::rustls::crypto::aws_lc_rs::default_provider(),
    ));
    let config = config.with_safe_default_protocol_versions().unwrap().with_no_client_auth();
    let config = config.with_single_cert(vec![own.der().clone()], key).unwrap();
    let acceptor = TlsAcceptor::from(Arc::new(config));
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let server = format!("localhost:{}", listener.local_addr().unwrap().port());
    let settings = [
        ("smtp", server),
        ("ca", authority.pem()),
        ("user", "ann".to_owned()),
        ("password", "secret".to_owned()),
        ("from", "wcdn@example.com".to_owned()),
        ("to", "ann@example.com, bob@example.com".to_owned()),
    ];
    let settings = settings.map(|(name, value)| (name.to_owned(), value)).into();
    let settings = ChannelSettings::from_request(ChannelKind::Email, settings, None).unwrap();
    let Ok(Notifier::Email(mail)) = Notifier::parse(ChannelKind::Email, &settings) else {
        panic!("mail")
    };

    let serving = async {
        let (mut open, mut hidden) = (Vec::new(), Vec::new());
        let (stream, _) = listener.accept().await.unwrap();
        let mut stream = BufStream::new(stream);
        stream.write_all(b"220 here\r\n").await.unwrap();
        stream.flush().await.unwrap();
        assert!(converse(&mut stream, &mut open, false).await);
        let stream = acceptor.accept(stream.into_inner()).await.unwrap();
        converse(&mut BufStream::new(stream), &mut hidden, true).await;
        (open, hidden)
    };
    let (message, relay) = (message("a"), SmtpResolver::new(true));
    let to = mail.recipients();
    let (sent, (open, hidden)) = tokio::join!(mail.send(&message, &to, &relay), serving);
    assert_eq!(sent, vec![Ok("250 2.0.0 queued as 7".to_owned()); 2]);
    assert_eq!(open, ["EHLO example.com", "STARTTLS"]);
    assert_eq!(hidden[..2], ["EHLO example.com", "AUTH PLAIN AGFubgBzZWNyZXQ="]);
    let recipients = hidden.iter().filter(|line| line.starts_with("RCPT TO:<")).count();
    assert_eq!(recipients, 2);
    assert!(hidden.iter().any(|line| line.starts_with("Subject: ")));

    let refused =
        mail.send(&message, &to, &SmtpResolver::new(false)).await.remove(0).unwrap_err().problem;
    assert!(refused.contains("alerts.private_relay"), "{refused}");
}

#[tokio::test]
async fn each_recipient_has_its_own_result_and_a_retry_addresses_only_the_rest() {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let settings = [
        ("smtp", listener.local_addr().unwrap().to_string()),
        ("tls", "none".to_owned()),
        ("from", "wcdn@example.com".to_owned()),
        ("to", "unknown@example.com, full@example.com, ann@example.com".to_owned()),
    ];
    let settings = settings.map(|(name, value)| (name.to_owned(), value)).into();
    let settings = ChannelSettings::from_request(ChannelKind::Email, settings, None).unwrap();
    let Ok(Notifier::Email(mail)) = Notifier::parse(ChannelKind::Email, &settings) else {
        panic!("mail")
    };
    let (message, relay, to) = (message("a"), SmtpResolver::new(true), mail.recipients());
    let serve = async || {
        let (mut stream, mut commands) =
            (BufStream::new(listener.accept().await.unwrap().0), vec![]);
        stream.write_all(b"220 here\r\n").await.unwrap();
        stream.flush().await.unwrap();
        converse(&mut stream, &mut commands, false).await;
        commands
    };

    let (results, _) = tokio::join!(mail.send(&message, &to, &relay), serve());
    assert!(results[0].as_ref().unwrap_err().problem.contains("no such user"));
    let retries: Vec<_> = results.into_iter().map(|it| it.err().map(|it| it.retry)).collect();
    assert_eq!(retries, [Some(RetryDecision::Never), Some(RetryDecision::Backoff), None]);

    let (results, commands) = tokio::join!(mail.send(&message, &to[1..2], &relay), serve());
    assert!(results[0].is_err());
    assert_eq!(commands[2..], ["RCPT TO:<full@example.com>", "QUIT"]);
}

#[test]
fn a_domain_may_have_an_underscore() {
    let parsed = super::parse_email_addresses("a@example.com, wcdn@cdn_prod.internal");
    assert_eq!(parsed[1].to_string(), "wcdn@cdn_prod.internal");
    assert!(super::parse_email_addresses("wcdn@cdn_prod>.internal").is_empty());
}
