//! The keys that lie in files of their own; two of them are made at the first start.

use std::{
    collections::HashMap,
    fs::OpenOptions,
    io::Write as _,
    os::unix::fs::OpenOptionsExt as _,
    path::{Path, PathBuf},
    sync::Arc,
};

use data_encoding::HEXLOWER;
use wcdn_config::{Config, PublisherToken, Sso, SuiFullNode, Tls};
use wcdn_crypto::content::KeyTransport;
use wcdn_daemon::{
    config::Problems,
    secret::{Key, Secret},
    tls::{Certificates, ClientAuthorities, authorities},
};
use wcdn_gossip::{
    frame::{IssuerKey, IssuerKeys, SigningKey},
    seal::{ClusterKey, ClusterKeys},
};
use wcdn_proto::{OriginName, pb::EDGE_TOKEN_CONTEXT};
use wcdn_store::{create_folder, keys::api_key::ApiKey, sealing::Sealer};
use wcdn_tusky::{InvalidKey, Key as TuskyKey};
use wcdn_walrus::{Headers, InvalidHeaders, InvalidTokenSecret, TokenSecret};

use crate::limits::Credentials;

/// Everything read, once. `Debug` shows none of it.
#[derive(Debug)]
pub struct Secrets {
    /// What signs frames.
    pub signing: Arc<SigningKey>,
    /// Whose frames are believed: our own, and those of the other control planes.
    pub issuers: IssuerKeys,
    /// What datagrams are sealed with; none before the first start.
    pub sealing: Option<ClusterKeys>,
    /// What admits edges.
    pub tokens: ClusterTokens,
    /// What secrets of others are sealed with in the store.
    pub sealer: Sealer,
    /// Seals the keys of encrypted files for edges.
    pub key_transport: KeyTransport,
    /// The keys from which S3 secrets are derived; the first is the current one.
    pub s3_roots: Vec<Key>,
    /// API keys of the operator's choice, where there is a file with some.
    pub fixed_keys: Option<Vec<ApiKey>>,
    /// Of the Redis of the limits.
    pub limits: Credentials,
    /// What the full node wants with each call.
    pub full_node: Headers,
    /// What publishers want to be shown, by their names.
    pub publishers: HashMap<OriginName, TokenSecret>,
    /// The same of those that are Tusky's.
    pub tusky: HashMap<OriginName, TuskyKey>,
    /// What is shown to whoever connects.
    pub tls: Option<ServerTls>,
    pub sso: SsoSecrets,
}

/// The content of the files that `[sso]` names.
#[derive(Debug)]
pub struct SsoSecrets {
    pub(crate) client_secret: Option<Secret>,
    /// Further certificate authorities, as PEM.
    pub(crate) authorities: Option<Vec<u8>>,
}

/// How connections are encrypted.
#[derive(Debug, Clone)]
pub struct ServerTls {
    /// What is shown; read again when it changes.
    pub certificates: Certificates,
    /// Whose certificates admit edges.
    pub clients: Option<ClientAuthorities>,
}

/// The tokens that admit edges: that of the key in use, and of the other one while keys are changed.
pub struct ClusterTokens(Vec<blake3::Hash>);

impl Secrets {
    /// Reads the files that the configuration names, without making any.
    ///
    /// # Errors
    /// [`Problems`] names each key and file, and the remedy.
    pub fn check(config: &Config) -> Result<(), Problems> {
        Self::read(config, false).map(drop)
    }

    /// The public key of what signs frames.
    ///
    /// # Errors
    /// [`Problems`] names the file and the remedy.
    pub fn issuer_key(config: &Config) -> Result<IssuerKey, Problems> {
        let mut problems = Problems::default();
        let key = Key::read(&config.cluster.signing_key_file);
        match each(&mut problems, "cluster.signing_key_file", key) {
            Some(key) => Ok(SigningKey::from_seed(key.expose()).public()),
            None => Err(problems),
        }
    }

    /// Reads the files that the configuration names, and makes those that it allows to be made.
    pub fn open(config: &Config) -> Result<Self, Problems> {
        Self::read(config, config.cluster.create_keys)
    }

    fn read(config: &Config, create: bool) -> Result<Self, Problems> {
        let mut problems = Problems::default();
        let cluster = &config.cluster;
        let mut own = |key, path: &Path| {
            if create && each(&mut problems, key, create_key(path)) == Some(true) {
                tracing::info!(path = %path.display(), "generated a key file");
                if config.store.url.is_some() || config.store.path.exists() {
                    tracing::warn!(
                        key,
                        "generated a new key for an existing database; the edges must be given the new key too"
                    );
                }
            }
            // A check before the first start finds no file where one will be made.
            let will_be = !create && cluster.create_keys && !path.exists();
            if will_be { None } else { each(&mut problems, key, Key::read(path)) }
        };
        let key = own("cluster.key_file", &cluster.key_file);
        let signing = own("cluster.signing_key_file", &cluster.signing_key_file);
        let previous = cluster.previous_key_file.as_deref().map(|path| match &key {
            Some(key) => Key::read_other(path, key),
            None => Key::read(path),
        });
        let previous =
            previous.and_then(|read| each(&mut problems, "cluster.previous_key_file", read));
        let password = config.store.password_file.as_deref().map(Secret::read);
        let _ = password.and_then(|read| each(&mut problems, "store.password_file", read));
        let limits = config.limits.redis_password_file.as_deref().map(Secret::read);
        let password =
            limits.and_then(|read| each(&mut problems, "limits.redis_password_file", read));
        let authority = config.limits.redis_ca_file.as_deref().map(authorities);
        let authorities =
            authority.and_then(|read| each(&mut problems, "limits.redis_ca_file", read));
        let fixed = config.keys.fixed_key_file.as_deref().map(fixed_keys);
        let fixed_keys = fixed.and_then(|read| each(&mut problems, "keys.fixed_key_file", read));
        let headers = config.walrus.full_node_headers_file.as_deref().map(headers);
        let full_node =
            headers.and_then(|read| each(&mut problems, "walrus.full_node_headers_file", read));
        for node in &config.walrus_sites.full_nodes {
            read_full_node_headers(node, &mut problems);
        }
        let (mut publishers, mut tusky) = (HashMap::new(), HashMap::new());
        for token in &config.storing.tokens {
            let mut named = config.publishers.iter().filter(|it| it.name == token.publisher);
            if named.any(|it| it.dialect.of_tusky().is_some()) {
                let key = each(&mut problems, "storing.tokens", tusky_key(token));
                tusky.extend(key.map(|key| (token.publisher.clone(), key)));
            } else if let Some(secret) =
                each(&mut problems, "storing.tokens", publisher_secret(token))
            {
                publishers.insert(token.publisher.clone(), secret);
            }
        }
        let s3_root = config.s3.key_file.as_deref().map(Key::read);
        let s3_root = s3_root.and_then(|read| each(&mut problems, "s3.key_file", read));
        let tls = server_tls(&config.tls, &mut problems);
        let sso = SsoSecrets::read(&config.sso, &mut problems);
        problems.into_result()?;
        let signing = signing.map_or([0; 32], |key| *key.expose());
        let signing = SigningKey::from_seed(&signing);
        let others = cluster.issuer_keys.iter().filter_map(|text| text.parse().ok());
        Ok(Self {
            issuers: IssuerKeys::new(others.chain([signing.public()]).collect()),
            sealing: key.as_ref().map(|key| sealing(key, previous.as_ref())),
            signing: Arc::new(signing),
            tokens: ClusterTokens::new(key.iter().chain(&previous)),
            sealer: Sealer::new(key.iter().chain(&previous).map(Key::expose)),
            key_transport: KeyTransport::new(key.iter().chain(&previous).map(Key::expose)),
            s3_roots: match s3_root {
                Some(root) => vec![root],
                None => key.into_iter().chain(previous).collect(),
            },
            fixed_keys,
            limits: Credentials { password, authorities },
            full_node: full_node.unwrap_or_default(),
            publishers,
            tusky,
            tls,
            sso,
        })
    }
}

impl SsoSecrets {
    fn read(config: &Sso, problems: &mut Problems) -> Self {
        let secret = config.client_secret_file.as_deref().map(Secret::read);
        let pem = config.ca_file.as_deref().map(authorities);
        Self {
            client_secret: secret.and_then(|read| each(problems, "sso.client_secret_file", read)),
            authorities: pem.and_then(|read| each(problems, "sso.ca_file", read)),
        }
    }
}

impl ClusterTokens {
    fn new<'a>(keys: impl IntoIterator<Item = &'a Key>) -> Self {
        let token = |key: &Key| blake3::derive_key(EDGE_TOKEN_CONTEXT, key.expose()).into();
        Self(keys.into_iter().map(token).collect())
    }

    /// Whether a text is one of them; how long it takes does not tell how much of it is right.
    pub fn admit(&self, text: &str) -> bool {
        let Ok(given) = blake3::Hash::from_hex(text) else { return false };
        self.0.contains(&given)
    }
}

impl std::fmt::Debug for ClusterTokens {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("ClusterTokens(…)")
    }
}

fn sealing(key: &Key, previous: Option<&Key>) -> ClusterKeys {
    let seals = |key: &Key| ClusterKey::new(*key.expose());
    ClusterKeys { current: seals(key), also: previous.map(seals) }
}

/// A file that cannot be used.
#[derive(Debug, thiserror::Error)]
pub(crate) enum FileError {
    #[error("cannot write {}", path.display())]
    Write { path: PathBuf, cause: std::io::Error },
    #[error("{} does not contain a valid API key; put one key of 16 to 256 visible characters on each line, and check \
        that keys starting with wcdn_ are complete", path.display())]
    NoApiKey { path: PathBuf },
    #[error("{} has invalid contents", path.display())]
    Headers {
        path: PathBuf,
        #[source]
        cause: InvalidHeaders,
    },
    #[error("{} has invalid contents", path.display())]
    TokenSecret {
        path: PathBuf,
        #[source]
        cause: InvalidTokenSecret,
    },
    #[error("{} has invalid contents", path.display())]
    TuskyKey {
        path: PathBuf,
        #[source]
        cause: InvalidKey,
    },
    #[error(transparent)]
    Secret(#[from] wcdn_daemon::secret::SecretError),
}

fn each<T, E: std::error::Error>(
    problems: &mut Problems,
    key: &str,
    read: Result<T, E>,
) -> Option<T> {
    read.map_err(|error| {
        let cause = error.source().map(|cause| format!(": {cause}")).unwrap_or_default();
        problems.push(key, format!("cannot be used: {error}{cause}"));
    })
    .ok()
}

/// Makes a file with a new key, if there is none. Says whether it did.
pub(crate) fn create_key(path: &Path) -> Result<bool, FileError> {
    if path.exists() {
        return Ok(false);
    }
    let failed = |cause| FileError::Write { path: path.to_owned(), cause };
    create_folder(path).map_err(|error| failed(std::io::Error::other(error)))?;
    let mut file =
        OpenOptions::new().write(true).create_new(true).mode(0o600).open(path).map_err(failed)?;
    let digits = HEXLOWER.encode(&rand::random::<[u8; 32]>());
    writeln!(file, "{digits}").and_then(|()| file.sync_all()).map_err(failed)?;
    Ok(true)
}

/// One a line.
fn fixed_keys(path: &Path) -> Result<Vec<ApiKey>, FileError> {
    let text = Secret::read_text(path)?;
    let lines = text.expose().lines().map(str::trim).filter(|line| !line.is_empty());
    let keys: Result<Vec<_>, _> = lines.map(ApiKey::fixed).collect();
    keys.map_err(|_| FileError::NoApiKey { path: path.to_owned() })
}

fn publisher_secret(token: &PublisherToken) -> Result<TokenSecret, FileError> {
    let text = Secret::read(&token.file)?;
    let secret = TokenSecret::parse(text.expose(), token.lifetime.duration());
    secret.map_err(|cause| FileError::TokenSecret { path: token.file.clone(), cause })
}

fn tusky_key(token: &PublisherToken) -> Result<TuskyKey, FileError> {
    let key = TuskyKey::new(Secret::read(&token.file)?.expose());
    key.map_err(|cause| FileError::TuskyKey { path: token.file.clone(), cause })
}

/// Reads the headers file of a full node for Walrus Sites, if it has one. A failure is added to `problems`.
pub(crate) fn read_full_node_headers(node: &SuiFullNode, problems: &mut Problems) -> Headers {
    let read = node.headers_file.as_deref().map(headers);
    read.and_then(|read| each(problems, "walrus_sites.full_nodes", read)).unwrap_or_default()
}

fn headers(path: &Path) -> Result<Headers, FileError> {
    let text = Secret::read_text(path)?;
    let headers = Headers::parse(text.expose());
    headers.map_err(|cause| FileError::Headers { path: path.to_owned(), cause })
}

fn server_tls(tls: &Tls, problems: &mut Problems) -> Option<ServerTls> {
    let (certificate, key) = tls.certificate.as_deref().zip(tls.key.as_deref())?;
    let certificates = each(problems, "tls.certificate", Certificates::load(certificate, key));
    // Operators have API keys instead.
    let clients = tls.client_ca.as_deref().map(ClientAuthorities::load);
    let clients = clients.and_then(|read| each(problems, "tls.client_ca", read));
    Some(ServerTls { certificates: certificates?, clients })
}
