//! Validation of issued and uploaded certificates, and encryption of their keys.

use data_encoding::BASE64;
use tokio_rustls::rustls::{
    client::verify_server_name,
    crypto::aws_lc_rs,
    pki_types::{CertificateDer, PrivateKeyDer, ServerName, pem::PemObject as _},
    server::ParsedCertificate,
    sign::CertifiedKey,
};
use wcdn_store::{
    domains::model::Certificate,
    now_ms,
    sealing::{Sealer, UnsealedSecret},
};

/// Maximum size of a chain or a key in PEM format.
const MAX_PEM_BYTES: usize = 32 << 10;

/// How far in the future a certificate may become valid.
const MAX_CLOCK_SKEW_MS: u64 = 5 * 60 * 1_000;

/// The reason why a certificate cannot be served. It never quotes the input, which contains a private key.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub(super) enum InvalidCertificate {
    #[error("is not a PEM chain of X.509 certificates of at most 32 KiB")]
    Chain,
    #[error(
        "is not an unencrypted PEM private key; use ECDSA P-256, or RSA with at least 2048 bits"
    )]
    Key,
    #[error(
        "does not match the private key; put the server certificate first, then the intermediates"
    )]
    Mismatch,
    #[error("does not list the host name as a subject alternative name")]
    OtherHost,
    #[error("has expired")]
    Expired,
    #[error("is not valid yet")]
    NotYetValid,
}

/// Checks that edges can serve `host` with this chain and key, and encrypts the key.
pub(super) fn validate(
    host: &str,
    chain_pem: &str,
    key_pem: &str,
    sealer: &Sealer,
) -> Result<Certificate, InvalidCertificate> {
    use InvalidCertificate as Invalid;

    let chain: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(chain_pem.as_bytes()).collect();
    let chain = chain.ok().filter(|_| chain_pem.len() <= MAX_PEM_BYTES).ok_or(Invalid::Chain)?;
    let leaf = chain.first().ok_or(Invalid::Chain)?;
    let parsed = ParsedCertificate::try_from(leaf).map_err(|_| Invalid::Chain)?;
    let (_, details) = x509_parser::parse_x509_certificate(leaf).map_err(|_| Invalid::Chain)?;

    let key = PrivateKeyDer::from_pem_slice(key_pem.as_bytes()).ok();
    let key = key.filter(|_| key_pem.len() <= MAX_PEM_BYTES).ok_or(Invalid::Key)?;
    let key = aws_lc_rs::default_provider().key_provider.load_private_key(key);
    let pair = CertifiedKey::new(vec![leaf.clone()], key.map_err(|_| Invalid::Key)?);
    pair.keys_match().map_err(|_| Invalid::Mismatch)?;
    let name = ServerName::try_from(host).map_err(|_| Invalid::OtherHost)?;
    verify_server_name(&parsed, &name).map_err(|_| Invalid::OtherHost)?;

    let [not_before_ms, expires_at_ms] = [details.validity.not_before, details.validity.not_after]
        .map(|time| u64::try_from(time.timestamp()).unwrap_or(0).saturating_mul(1_000));
    if expires_at_ms <= now_ms() {
        return Err(Invalid::Expired);
    }
    if not_before_ms > now_ms() + MAX_CLOCK_SKEW_MS {
        return Err(Invalid::NotYetValid);
    }
    let mut issuer = details.issuer.iter_organization().chain(details.issuer.iter_common_name());
    let issuer = issuer.find_map(|name| name.as_str().ok()).unwrap_or_default();
    // The chain is stored unencrypted, so it is encoded again without any key that the input contains.
    let chain_pem: String = chain.iter().map(encode_pem).collect();
    Ok(Certificate {
        id: blake3::hash(chain_pem.as_bytes()).to_hex().chars().take(32).collect(),
        chain_pem,
        issuer: issuer.chars().filter(|c| !c.is_control()).take(100).collect(),
        not_before_ms,
        expires_at_ms,
        is_uploaded: false,
        sealed_key: seal_key(sealer, host, key_pem.as_bytes()),
    })
}

pub(super) fn seal_key(sealer: &Sealer, host: &str, key_pem: &[u8]) -> Vec<u8> {
    sealer.seal(&format!("TLS key of {host}"), key_pem)
}

/// Decrypts a certificate's key. Returns `None` if the cluster key was replaced without a rotation.
pub(super) fn open_key(
    sealer: &Sealer,
    host: &str,
    certificate: &Certificate,
) -> Option<UnsealedSecret> {
    sealer.open(&format!("TLS key of {host}"), &certificate.sealed_key)
}

fn encode_pem(certificate: &CertificateDer<'_>) -> String {
    let lines: Vec<String> = certificate.chunks(48).map(|line| BASE64.encode(line)).collect();
    format!("-----BEGIN CERTIFICATE-----\n{}\n-----END CERTIFICATE-----\n", lines.join("\n"))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use rcgen::{CertificateParams, KeyPair, date_time_ymd};

    use super::{InvalidCertificate::*, *};

    fn issue(name: &str, from: i32, until: i32) -> (String, String) {
        let key = KeyPair::generate().unwrap();
        let mut params = CertificateParams::new([name.to_owned()]).unwrap();
        params.not_before = date_time_ymd(from, 1, 1);
        params.not_after = date_time_ymd(until, 1, 1);
        (params.self_signed(&key).unwrap().pem(), key.serialize_pem())
    }

    fn check((chain, key): (String, String)) -> Result<Certificate, InvalidCertificate> {
        validate("www.example.com", &chain, &key, &Sealer::new([&[1; 32]]))
    }

    #[test]
    fn a_certificate_must_be_current_and_match_its_key_and_host() {
        let (chain, key) = issue("*.example.com", 2020, 2200);
        let stored = check((format!("{key}{chain}"), key.clone())).unwrap();
        assert_eq!(stored.chain_pem, chain, "a key in the chain is not stored unencrypted");
        for (input, error) in [
            ((key.clone(), key.clone()), Chain),
            ((chain.repeat(100), key), Chain),
            ((chain.clone(), chain.clone()), Key),
            ((chain, issue("a.example", 2020, 2200).1), Mismatch),
            (issue("example.com", 2020, 2200), OtherHost),
            (issue("www.example.com", 2020, 2021), Expired),
            (issue("www.example.com", 2199, 2200), NotYetValid),
        ] {
            assert_eq!(check(input), Err(error));
        }
    }

    proptest! {
        #[test]
        fn arbitrary_bytes_are_not_a_certificate(der: Vec<u8>) {
            prop_assert_eq!(check((encode_pem(&der.into()), String::new())), Err(Chain));
        }
    }
}
