//! Where the control planes are, and what opens it: from flags, the environment or a file.

use std::{
    collections::BTreeMap,
    ffi::OsString,
    fmt, fs, io,
    net::IpAddr,
    path::{Path, PathBuf},
    time::Duration,
};

use serde::Deserialize;
use tonic::{
    metadata::{Ascii, MetadataValue},
    transport::{Certificate, ClientTlsConfig, Endpoint, Uri},
};

use wcdn_proto::written;

use crate::{args::ConnectionArgs, files, output::complain};

pub(crate) mod profile;
pub(crate) mod project;
#[cfg(test)]
mod tests;

/// All that a connection needs.
#[derive(Debug, Clone)]
pub(crate) struct Connection {
    /// To control planes of one network, at least one, in the order in which they are tried.
    pub(crate) ways: Vec<Way>,
    pub(crate) key: ApiKey,
    pub(crate) call_timeout: Duration,
}

/// Where one of them is.
#[derive(Debug, Clone)]
pub(crate) struct Way {
    pub(crate) endpoint: Endpoint,
    /// As it was given, for messages.
    pub(crate) address: String,
}

/// What opens the control plane.
#[derive(Clone)]
pub(crate) struct ApiKey(MetadataValue<Ascii>);

/// An invalid or missing setting.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ConfigError {
    #[error("cannot read {}", path.display())]
    Unreadable {
        path: PathBuf,
        #[source]
        cause: io::Error,
    },
    /// Without the line's text, since somebody may have written a secret there.
    #[error("{}, line {line}: {}", path.display(), cause.message())]
    Nonsense { path: PathBuf, line: usize, cause: Box<toml::de::Error> },
    #[error("no profile {name:?} in {}; create it with `wcdn login URL --profile NAME`", path.display())]
    NoProfile { name: String, path: PathBuf },
    #[error("cannot locate the configuration file; set HOME or XDG_CONFIG_HOME")]
    NoHome,
    #[error("invalid address {address:?}; use host:port, http://host:port or https://host:port")]
    Address { address: String },
    #[error("no valid PEM certificates in {}", path.display())]
    Authorities {
        path: PathBuf,
        #[source]
        cause: Option<tonic::transport::Error>,
    },
    #[error("no API key: run `wcdn login URL`, set WCDN_API_KEY, or pass --api-key-file")]
    NoKey,
    #[error("{name} is set but empty; give it a value, or run `unset {name}`")]
    EmptyVariable { name: &'static str },
    #[error("logged out; run `wcdn login URL{}`", if name == DEFAULT_PROFILE { String::new() } else { format!(" --profile {name}") })]
    LoggedOut { name: String },
    #[error(
        "profile {name:?} is not for {endpoint}, so its key was kept; to remove it, run `wcdn logout --profile {name}`"
    )]
    OtherEndpoint { name: String, endpoint: String },
    #[error(
        "invalid API key in {place}: it is empty, or contains whitespace or non-ASCII characters"
    )]
    Key { place: String },
    #[error("invalid profile name {name:?}; use only letters, digits, \"-\" and \"_\"")]
    ProfileName { name: String },
    #[error("cannot update profile {name:?} in {}; rewrite it as a [profile.{name}] section", path.display())]
    ProfileLayout { name: String, path: PathBuf },
    #[error("{}: {problem}", path.display())]
    Project { path: PathBuf, problem: String },
    #[error(
        "missing {argument}; pass it, or set `{key}` in wcdn.toml, as `wcdn deploy DIR --site NAME --save` does"
    )]
    NotInProject { argument: &'static str, key: &'static str },
    #[error("cannot write {}", path.display())]
    Unwritable {
        path: PathBuf,
        #[source]
        cause: io::Error,
    },
}

/// The configuration file.
#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
struct ConfigFile {
    endpoint: Option<String>,
    api_key_file: Option<PathBuf>,
    ca_file: Option<PathBuf>,
    #[serde(default)]
    profile: BTreeMap<String, Settings>,
}

/// What one place says.
#[derive(Debug, Default, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
struct Settings {
    endpoint: Option<String>,
    api_key_file: Option<PathBuf>,
    ca_file: Option<PathBuf>,
    /// The trust rule through which a CI job logged in.
    trust_rule: Option<String>,
    /// Of the environment only.
    #[serde(skip)]
    api_key: Option<String>,
}

/// The profile that applies when `--profile` is not given.
pub(crate) const DEFAULT_PROFILE: &str = "default";

const DEFAULT_ENDPOINT: &str = "http://127.0.0.1:4501";

/// Beyond it the address is taken for wrong.
pub(crate) const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);

/// A stream without events must not outlive the other side unnoticed.
const KEEP_ALIVE: Duration = Duration::from_secs(20);

/// Longer files are no configuration, and no key.
const MAX_FILE: u64 = 1 << 20;

/// How a certificate begins in PEM.
const BEGIN: &[u8] = b"-----BEGIN CERTIFICATE-----";

impl Connection {
    /// # Errors
    /// [`ConfigError`], before anything is sent.
    pub(crate) fn read(
        args: ConnectionArgs,
        variable: impl Fn(&str) -> Option<OsString>,
    ) -> Result<Self, ConfigError> {
        let call_timeout = args.call_timeout.duration();
        let places = places(args, variable)?;
        let addresses = first(&places, |place| place.endpoint.clone());
        let addresses = addresses.unwrap_or_else(|| DEFAULT_ENDPOINT.to_owned());
        let ca_file = first(&places, |place| place.ca_file.clone());
        let key = first(&places, ApiKey::of).unwrap_or(Err(ConfigError::NoKey))?;
        Self::new(&addresses, ca_file, key, call_timeout)
    }

    /// Builds a connection to a comma-separated list of addresses.
    pub(crate) fn new(
        addresses: &str,
        ca_file: Option<PathBuf>,
        key: ApiKey,
        call_timeout: Duration,
    ) -> Result<Self, ConfigError> {
        let way = |address: &str| {
            let endpoint = endpoint(address, ca_file.clone())?;
            Ok(Way { endpoint, address: address.to_owned() })
        };
        let ways = addresses.split(',').map(|address| way(written::trim_pasted_text(address)));
        Ok(Self { ways: ways.collect::<Result<_, ConfigError>>()?, key, call_timeout })
    }
}

/// The places that may say something, the one that counts most first.
fn places(
    args: ConnectionArgs,
    variable: impl Fn(&str) -> Option<OsString>,
) -> Result<Vec<Settings>, ConfigError> {
    let set = |name| variable(name).filter(|value| !value.is_empty());
    // An empty value is kept, so that an undefined shell variable does not select a saved key or endpoint.
    let text = |name| variable(name).map(|value| value.to_string_lossy().into_owned());
    let flags = Settings {
        endpoint: args.endpoint,
        api_key_file: args.api_key_file,
        ca_file: args.ca_file,
        ..Settings::default()
    };
    let mut environment = Settings {
        endpoint: text("WCDN_ENDPOINT"),
        ca_file: set("WCDN_CA_FILE").map(PathBuf::from),
        api_key: text("WCDN_API_KEY"),
        ..Settings::default()
    };
    let is_named = args.profile.is_some();
    let name = args.profile.clone().unwrap_or_else(|| DEFAULT_PROFILE.to_owned());
    let (mut profile, head) = match file_path(&variable) {
        Some(path) => settings(&path, args.profile)?,
        None if is_named => return Err(ConfigError::NoHome),
        None => Default::default(),
    };
    let has_endpoint = flags.endpoint.is_some() || (is_named && profile.endpoint.is_some());
    if !has_endpoint && environment.endpoint.as_deref() == Some("") {
        return Err(ConfigError::EmptyVariable { name: "WCDN_ENDPOINT" });
    }
    // The key and CA of a login belong to its endpoint, and must not be used for another one.
    let requested = flags.endpoint.as_ref().or(environment.endpoint.as_ref());
    if !is_named && requested.is_some() && requested != profile.endpoint.as_ref() {
        return Ok(vec![flags, environment, head]);
    }
    // CI systems pass a secret that does not exist as an empty variable.
    if profile.trust_rule.is_some() {
        environment.api_key = environment.api_key.filter(|key| !key.is_empty());
    }
    let key_file =
        file_path(&variable).map(|path| path.with_file_name(profile::key_file_path(&name)));
    if profile.api_key_file == key_file
        && key_file.is_some_and(|path| matches!(path.try_exists(), Ok(false)))
    {
        // The top-level key may belong to another control plane.
        if flags.api_key_file.is_none() && environment.api_key.is_none() {
            return Err(ConfigError::LoggedOut { name });
        }
        profile.api_key_file = None;
    }
    Ok(match is_named {
        true => vec![flags, profile, environment, head],
        false => vec![flags, environment, profile, head],
    })
}

/// Returns the path of the configuration file, or `None` if there is no home directory.
fn file_path(variable: impl Fn(&str) -> Option<OsString>) -> Option<PathBuf> {
    let set = |name| variable(name).filter(|value| !value.is_empty()).map(PathBuf::from);
    let folder = set("XDG_CONFIG_HOME").or_else(|| Some(set("HOME")?.join(".config")))?;
    Some(folder.join("wcdn/config.toml"))
}

/// What the file says in the profile and in its head; nothing if there is none.
fn settings(path: &Path, profile: Option<String>) -> Result<(Settings, Settings), ConfigError> {
    let mut file: ConfigFile = match files::read_text(path, MAX_FILE) {
        Ok(text) => toml::from_str(&text).map_err(|cause| nonsense(path, &text, cause))?,
        Err(cause) if cause.kind() == io::ErrorKind::NotFound => ConfigFile::default(),
        Err(cause) => return Err(ConfigError::Unreadable { path: path.to_owned(), cause }),
    };
    let named = match profile {
        Some(name) => file
            .profile
            .remove(&name)
            .ok_or_else(|| ConfigError::NoProfile { name, path: path.to_owned() })?,
        // A handwritten profile applies only with --profile, even if it is named "default".
        None => {
            let key_file = Some(profile::key_file_path(DEFAULT_PROFILE).into());
            let login = file.profile.remove(DEFAULT_PROFILE);
            login.filter(|login| login.api_key_file == key_file).unwrap_or_default()
        }
    };
    let head = Settings {
        endpoint: file.endpoint,
        api_key_file: file.api_key_file,
        ca_file: file.ca_file,
        ..Settings::default()
    };
    let folder = path.parent().unwrap_or(path);
    Ok((named.beside(folder), head.beside(folder)))
}

fn nonsense(path: &Path, text: &str, cause: toml::de::Error) -> ConfigError {
    let before = cause.span().and_then(|at| text.as_bytes().get(..at.start)).unwrap_or_default();
    let line = before.iter().filter(|byte| **byte == b'\n').count() + 1;
    ConfigError::Nonsense { path: path.to_owned(), line, cause: Box::new(cause) }
}

impl Settings {
    /// With paths relative to where they are written.
    fn beside(self, folder: &Path) -> Self {
        Self {
            api_key_file: self.api_key_file.map(|path| folder.join(path)),
            ca_file: self.ca_file.map(|path| folder.join(path)),
            ..self
        }
    }
}

fn first<T>(places: &[Settings], what: impl Fn(&Settings) -> Option<T>) -> Option<T> {
    places.iter().find_map(what)
}

fn endpoint(address: &str, ca_file: Option<PathBuf>) -> Result<Endpoint, ConfigError> {
    let wrong = || ConfigError::Address { address: address.to_owned() };
    if is_bare(address) && ca_file.is_none() && !is_here(address) {
        complain(&format!(
            "the API key is sent to {address} unencrypted; use https://{address}, or add http:// to silence this warning"
        ));
    }
    let url = if is_bare(address) { with_scheme(address, &ca_file) } else { address.to_owned() };
    let endpoint = Endpoint::from_shared(url).map_err(|_unparsed| wrong())?;
    let host = endpoint.uri().host().unwrap_or_default();
    let is_encrypted = match endpoint.uri().scheme_str() {
        Some("http") if !host.is_empty() => false,
        Some("https") if !host.is_empty() => true,
        _ => return Err(wrong()),
    };
    let endpoint = endpoint
        .user_agent(concat!("wcdn/", env!("CARGO_PKG_VERSION")))
        .map_err(|_unparsed| wrong())?
        .http2_keep_alive_interval(KEEP_ALIVE)
        .keep_alive_timeout(KEEP_ALIVE / 2);
    if is_encrypted { encrypted(endpoint, ca_file) } else { Ok(endpoint) }
}

/// Whether an address is `host:port`, or `[host]:port` of IPv6.
fn is_bare(address: &str) -> bool {
    address.parse::<Uri>().is_ok_and(|uri| uri.scheme().is_none() && uri.port_u16().is_some())
}

/// Whether an address without a scheme is of this machine.
fn is_here(address: &str) -> bool {
    let host = address.rsplit_once(':').map_or(address, |(host, _)| host).trim_matches(['[', ']']);
    host == "localhost" || host.parse::<IpAddr>().is_ok_and(|address| address.is_loopback())
}

/// Who names authorities would not have the key sent to somebody whom none of them knows.
fn with_scheme(address: &str, ca_file: &Option<PathBuf>) -> String {
    let scheme = if ca_file.is_some() { "https" } else { "http" };
    format!("{scheme}://{address}")
}

fn encrypted(endpoint: Endpoint, ca_file: Option<PathBuf>) -> Result<Endpoint, ConfigError> {
    let tls = ClientTlsConfig::new();
    let path = ca_file.clone().unwrap_or_default();
    let tls = match ca_file {
        None => tls.with_webpki_roots(),
        Some(path) => tls.ca_certificate(authorities(path)?),
    };
    endpoint.tls_config(tls).map_err(|cause| ConfigError::Authorities { path, cause: Some(cause) })
}

fn authorities(path: PathBuf) -> Result<Certificate, ConfigError> {
    match fs::read(&path) {
        // A file without any would be taken for one that trusts nobody.
        Ok(pem) if !pem.windows(BEGIN.len()).any(|part| part == BEGIN) => {
            Err(ConfigError::Authorities { path, cause: None })
        }
        Ok(pem) => Ok(Certificate::from_pem(pem)),
        Err(cause) => Err(ConfigError::Unreadable { path, cause }),
    }
}

impl ApiKey {
    /// The key of this place, if it has one.
    fn of(place: &Settings) -> Option<Result<Self, ConfigError>> {
        match &place.api_key_file {
            Some(path) => Some(Self::read(path)),
            None => place.api_key.as_deref().map(|text| match text {
                "" => Err(ConfigError::EmptyVariable { name: "WCDN_API_KEY" }),
                _ => Self::parse(text, "WCDN_API_KEY".to_owned()),
            }),
        }
    }

    /// Reads a key from a file, and warns if every user can read the file.
    pub(crate) fn read(path: &Path) -> Result<Self, ConfigError> {
        if files::is_world_readable(path) {
            complain(&format!(
                "{0} is readable by every user; restrict it with chmod o= {0}",
                path.display()
            ));
        }
        let text = files::read_text(path, MAX_FILE);
        let text =
            text.map_err(|cause| ConfigError::Unreadable { path: path.to_owned(), cause })?;
        Self::parse(&text, path.display().to_string())
    }

    /// Validates a key. `place` names its source in the error, which never contains the key.
    pub(crate) fn parse(text: &str, place: String) -> Result<Self, ConfigError> {
        // None of ours has quotes; one that somebody made up may.
        let own = Some(written::trim_pasted_text(text)).filter(|text| text.starts_with("wcdn_"));
        let text = own.unwrap_or(text.trim());
        let is_sound = !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_graphic());
        let value = text.parse::<MetadataValue<Ascii>>().ok().filter(|_| is_sound);
        let mut value = value.ok_or(ConfigError::Key { place })?;
        value.set_sensitive(true);
        Ok(Self(value))
    }

    /// Returns a placeholder for the calls that lead to a session, which need no key.
    pub(crate) fn anonymous() -> Self {
        Self(MetadataValue::from_static("anonymous"))
    }

    /// As it is sent.
    pub(crate) fn header(&self) -> MetadataValue<Ascii> {
        self.0.clone()
    }
}

impl fmt::Debug for ApiKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("ApiKey(…)")
    }
}
