//! From two files of PEM to a certificate with its key.

use std::{fs::File, io::Read, path::Path, sync::Arc};

use rustls::{
    Error, InconsistentKeys,
    client::verify_server_name,
    crypto::CryptoProvider,
    pki_types::{
        CertificateDer, PrivateKeyDer, ServerName,
        pem::{self, PemObject},
    },
    server::ParsedCertificate,
    sign::{CertifiedKey, SigningKey},
};

use wcdn_types::written;

use super::{
    TlsError,
    expiry::{self, Validity},
};

/// What two files hold.
pub(super) struct Files<'a> {
    certificate: Contents<'a>,
    key: Contents<'a>,
}

pub(super) struct Contents<'a> {
    path: &'a Path,
    bytes: Vec<u8>,
}

/// A certificate and the key that belongs to it.
pub(super) struct Pair {
    pub(super) certified: Arc<CertifiedKey>,
    pub(super) validity: Validity,
    /// Of the files it came from.
    pub(super) digest: blake3::Hash,
}

/// A certificate with ten intermediates takes 20 KiB.
const MAX_FILE: u64 = 1 << 20;

impl<'a> Files<'a> {
    pub(super) fn read(certificate: &'a Path, key: &'a Path) -> Result<Self, TlsError> {
        Ok(Self { certificate: Contents::read(certificate)?, key: Contents::read(key)? })
    }

    /// Wraps PEM text that was not read from files.
    pub(super) fn from_text(certificate: &str, key: &str) -> Self {
        let contents =
            |name: &'static str, text: &str| Contents { path: Path::new(name), bytes: text.into() };
        Self {
            certificate: contents("the certificate PEM", certificate),
            key: contents("the key PEM", key),
        }
    }

    /// Tells files apart without keeping the key's text in memory.
    pub(super) fn digest(&self) -> blake3::Hash {
        let mut hasher = blake3::Hasher::new();
        for contents in [&self.certificate, &self.key] {
            hasher.update(blake3::hash(&contents.bytes).as_bytes());
        }
        hasher.finalize()
    }
}

impl<'a> Contents<'a> {
    pub(super) fn read(path: &'a Path) -> Result<Self, TlsError> {
        let mut bytes = Vec::new();
        File::open(path)
            .and_then(|file| file.take(MAX_FILE + 1).read_to_end(&mut bytes))
            .map_err(|cause| TlsError::Read { path: path.to_owned(), cause })?;
        let contents = Self { path, bytes: pem(bytes) };
        if contents.bytes.len() as u64 > MAX_FILE {
            return Err(contents.unusable("is larger than 1 MiB; it must be a PEM file"));
        }
        Ok(contents)
    }

    pub(super) fn unusable(&self, problem: &'static str) -> TlsError {
        TlsError::Unusable { path: self.path.to_owned(), problem }
    }
}

/// What a parser of PEM reads, however it was saved. Remarks between its blocks may be no text.
pub(super) fn pem(bytes: Vec<u8>) -> Vec<u8> {
    match written::text(&bytes) {
        Ok(text) => text.into_owned().into_bytes(),
        Err(_) => bytes,
    }
}

impl Pair {
    pub(super) fn parse(
        files: &Files<'_>,
        provider: &Arc<CryptoProvider>,
    ) -> Result<Self, TlsError> {
        let chain = chain(&files.certificate)?;
        let certified = CertifiedKey::new(chain, signer(&files.key, provider)?);
        match certified.keys_match() {
            Ok(()) => {}
            Err(Error::InconsistentKeys(InconsistentKeys::KeyMismatch)) => {
                let (certificate, key) = (files.certificate.path, files.key.path);
                let (certificate, key) = (certificate.to_owned(), key.to_owned());
                return Err(TlsError::Mismatch { certificate, key });
            }
            Err(_) => return Err(files.certificate.unusable(NOT_X509)),
        }
        let validity = certified.cert.first().and_then(|own| expiry::validity(own, provider));
        let validity = validity.ok_or_else(|| files.certificate.unusable(NOT_X509))?;
        Ok(Self { certified: Arc::new(certified), validity, digest: files.digest() })
    }
}

/// Returns whether a certificate is valid for a host name. Expiry and trust are not checked.
pub fn covers_name(certified: &CertifiedKey, name: &str) -> bool {
    let own = certified.cert.first().map(ParsedCertificate::try_from);
    let (Some(Ok(own)), Ok(name)) = (own, ServerName::try_from(name)) else { return false };
    verify_server_name(&own, &name).is_ok()
}

const NOT_X509: &str = "starts with a certificate that is not valid X.509; inspect it with openssl x509 -noout -text -in FILE";

/// The certificates in a file, in their order; at least one.
pub(super) fn chain(file: &Contents<'_>) -> Result<Vec<CertificateDer<'static>>, TlsError> {
    let chain: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(&file.bytes).collect();
    match chain {
        Ok(chain) if chain.is_empty() => Err(file.unusable(
            "contains no certificate; it must be a PEM file with either a server certificate followed by its \
             intermediates, or CA certificates",
        )),
        Ok(chain) => Ok(chain),
        Err(_) => Err(file.unusable("is not valid PEM; export the file again in PEM format")),
    }
}

fn signer(file: &Contents<'_>, provider: &CryptoProvider) -> Result<Arc<dyn SigningKey>, TlsError> {
    // What the parser says of damage may quote the file, so it is not passed on.
    let key = PrivateKeyDer::from_pem_slice(&file.bytes).map_err(|error| match error {
        pem::Error::NoItemsFound => file.unusable(
            "contains no private key; the key must be unencrypted PEM (openssl pkey -in FILE removes a \
             passphrase)",
        ),
        _ => file.unusable("is not valid PEM; export the file again in PEM format"),
    })?;
    provider.key_provider.load_private_key(key).map_err(|_| {
        file.unusable("contains an unsupported private key; use ECDSA P-256 or 2048-bit RSA")
    })
}

#[cfg(test)]
mod tests {
    use std::sync::LazyLock;

    use proptest::prelude::*;
    use rustls::crypto::aws_lc_rs;

    use super::*;

    static PROVIDER: LazyLock<Arc<CryptoProvider>> =
        LazyLock::new(|| Arc::new(aws_lc_rs::default_provider()));

    static PEM: LazyLock<[Vec<u8>; 2]> = LazyLock::new(|| {
        let issued = rcgen::generate_simple_self_signed(["edge.test".to_owned()]).unwrap();
        [issued.cert.pem().into_bytes(), issued.signing_key.serialize_pem().into_bytes()]
    });

    fn files(certificate: Vec<u8>, key: Vec<u8>) -> Files<'static> {
        let contents = |name, bytes| Contents { path: Path::new(name), bytes };
        Files { certificate: contents("tls.crt", certificate), key: contents("tls.key", key) }
    }

    #[test]
    fn digest_changes_when_bytes_move_between_the_two_files() {
        let (one, other) = (files(b"ab".into(), b"c".into()), files(b"a".into(), b"bc".into()));
        assert_ne!(one.digest(), other.digest());
    }

    proptest! {
        #[test]
        fn no_bytes_make_it_panic(certificate: Vec<u8>, key: Vec<u8>) {
            prop_assert!(Pair::parse(&files(certificate, key), &PROVIDER).is_err());
        }

        #[test]
        fn no_damage_makes_it_panic(place: prop::sample::Index, byte: u8, in_key: bool) {
            let mut both = PEM.clone();
            let damaged = &mut both[usize::from(in_key)];
            let place = place.index(damaged.len());
            damaged[place] = byte;
            let [certificate, key] = both;
            if let Ok(pair) = Pair::parse(&files(certificate, key), &PROVIDER) {
                prop_assert!(pair.certified.keys_match().is_ok());
            }
        }
    }
}
