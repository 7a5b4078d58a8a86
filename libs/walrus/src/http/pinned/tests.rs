use std::sync::Arc;

use bytes::Bytes;
use http::{Request, StatusCode};
use http_body_util::Full;
use rcgen::{
    BasicConstraints, Certificate, CertificateParams, IsCa, Issuer, KeyPair,
    PKCS_ECDSA_P256_SHA256, date_time_ymd,
};
use rustls::{
    ServerConfig, SupportedProtocolVersion,
    pki_types::PrivateKeyDer,
    sign::{CertifiedKey, SingleCertAndKey},
    version::{TLS12, TLS13},
};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::TcpListener,
};
use tokio_rustls::TlsAcceptor;

use super::*;
use crate::{HttpClient, HttpOptions, http::outage::Unanswered};

fn p256_key() -> KeyPair {
    KeyPair::generate_for(&PKCS_ECDSA_P256_SHA256).unwrap()
}

/// What stands on the chain of a key.
fn network_key(pair: &KeyPair) -> NetworkKey {
    let point = pair.public_key_raw();
    let mut key = vec![2 + (point[64] & 1)];
    key.extend_from_slice(&point[1..33]);
    key.as_slice().try_into().unwrap()
}

/// As a node makes its own, when nobody gave it one.
fn self_signed(pair: &KeyPair) -> Certificate {
    let names = ["storage.example.com", "23f97a.network.walrus.alt"].map(String::from);
    CertificateParams::new(names).unwrap().self_signed(pair).unwrap()
}

/// Of an authority, for another name than that asked for; it has ended.
fn issued(pair: &KeyPair) -> Certificate {
    let authority = p256_key();
    let mut of_authority = CertificateParams::new([]).unwrap();
    of_authority.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    let mut params = CertificateParams::new(["storage.example.com".to_owned()]).unwrap();
    params.not_before = date_time_ymd(2024, 1, 1);
    params.not_after = date_time_ymd(2025, 1, 1);
    params.signed_by(pair, &Issuer::new(of_authority, authority)).unwrap()
}

/// What a client says of a host that shows this certificate, and signs with this key.
async fn ask(
    client: HttpClient,
    shown: &Certificate,
    signs: &KeyPair,
    version: &'static SupportedProtocolVersion,
) -> Result<StatusCode, Unanswered> {
    let private = PrivateKeyDer::try_from(signs.serialize_der()).unwrap();
    let private = aws_lc_rs::sign::any_supported_type(&private).unwrap();
    let shown = SingleCertAndKey::from(CertifiedKey::new(vec![shown.der().clone()], private));
    let config = ServerConfig::builder_with_provider(Arc::new(aws_lc_rs::default_provider()))
        .with_protocol_versions(&[version])
        .unwrap()
        .with_no_client_auth()
        .with_cert_resolver(Arc::new(shown));
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("https://{}/", listener.local_addr().unwrap());
    let serving = async {
        let (stream, _) = listener.accept().await.unwrap();
        let Ok(mut stream) = TlsAcceptor::from(Arc::new(config)).accept(stream).await else {
            return;
        };
        let mut head = Vec::new();
        while !head.ends_with(b"\r\n\r\n") {
            // Whoever does not believe the certificate may find out after the handshake.
            let Ok(byte) = stream.read_u8().await else { return };
            head.push(byte);
        }
        stream.write_all(b"HTTP/1.1 204 No Content\r\n\r\n").await.unwrap();
    };
    let request = Request::get(url).body(Full::<Bytes>::default()).unwrap();
    let (answer, ()) = tokio::join!(client.send(request), serving);
    Ok(answer?.status())
}

#[tokio::test]
async fn pinned_key_is_trusted_with_either_certificate_kind() {
    let (pair, client) = (p256_key(), HttpClient::new(HttpOptions::default()));
    let pinned = client.pinned(network_key(&pair));
    for version in [&TLS12, &TLS13] {
        for shown in [self_signed(&pair), issued(&pair)] {
            let answer = ask(pinned.clone(), &shown, &pair, version).await;
            assert_eq!(answer.unwrap(), StatusCode::NO_CONTENT);
            let unpinned = ask(client.clone(), &shown, &pair, version).await;
            assert!(unpinned.is_err(), "no authority that everybody trusts has signed it");
        }
    }
}

#[tokio::test]
async fn another_key_is_refused_and_so_is_a_certificate_that_was_copied() {
    let [pair, other] = [p256_key(), p256_key()];
    let pinned = HttpClient::new(HttpOptions::default()).pinned(network_key(&pair));
    for version in [&TLS12, &TLS13] {
        for shown in [self_signed(&other), issued(&other)] {
            assert!(ask(pinned.clone(), &shown, &other, version).await.is_err());
        }
        let copied = ask(pinned.clone(), &self_signed(&pair), &other, version).await;
        assert!(copied.is_err(), "it has the right key in it, and not the key itself");
    }
}
