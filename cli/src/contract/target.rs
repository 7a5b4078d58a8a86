//! The network that the suite runs against: its endpoints, credentials and spending limit.

use std::{path::Path, time::Duration};

use wcdn_walrus::{
    BaseUrl, BlobId, Headers, KNOWN_LIVE_BLOB, Network, NetworkOperator, ObjectId, TokenSecret,
};

use crate::{
    args::{WalrusArgs, WalrusNetwork},
    config::ConfigError,
    files,
};

/// The settings of one run, with the network's defaults filled in.
#[derive(Debug)]
pub(crate) struct Target {
    /// `None` for a simulator or a private network.
    pub(super) network: Option<Network>,
    pub(crate) full_node: BaseUrl,
    pub(super) full_node_headers: Headers,
    pub(crate) aggregator: BaseUrl,
    pub(crate) publisher: Option<BaseUrl>,
    pub(super) token_secret: Option<TokenSecret>,
    /// Whether storage nodes may have private addresses.
    pub(super) allows_private_nodes: bool,
    pub(super) staking_object: ObjectId,
    pub(super) system_object: ObjectId,
    pub(super) wal_coin_type: &'static str,
    /// A blob that was stored before this run.
    pub(super) known_blob: Option<BlobId>,
    /// The publisher's wallets, starting with the main one.
    pub(super) wallets: Vec<ObjectId>,
    pub(super) refill_frost: u64,
    pub(super) max_spend_frost: Option<u64>,
    pub(super) part_size: usize,
    /// Time that a purchase may take to become visible.
    pub(super) propagation_timeout: Duration,
    /// Text that must not appear in the report.
    secrets: Vec<String>,
}

/// The operator whose public aggregator and publisher are the defaults.
const DEFAULT_OPERATOR: &str = "Mysten Labs";

/// The default of the control plane's `storing.tokens` entries.
const TOKEN_LIFETIME: Duration = Duration::from_secs(60);

const MAX_CREDENTIALS_FILE: u64 = 64 << 10;

/// The start of every JWT, which is `{"` in Base64.
const JWT_PREFIX: &str = "eyJ";

/// Shorter values, such as a version number in a header, are not credentials, and occur in ordinary text.
const MIN_SECRET_CHARS: usize = 8;

const REDACTED: &str = "[redacted]";

/// The endpoints and objects of `wcdn-dev walrus`.
mod simulator {
    use wcdn_walrus::ObjectId;

    pub(super) const PUBLISHER: &str = "http://127.0.0.1:4590";
    pub(super) const AGGREGATOR: &str = "http://127.0.0.1:4591";
    pub(super) const FULL_NODE: &str = "http://127.0.0.1:4597";
    pub(super) const STAKING_OBJECT: ObjectId = ObjectId::from_bytes([0x57; 32]);
    pub(super) const SYSTEM_OBJECT: ObjectId = ObjectId::from_bytes([0x53; 32]);
    pub(super) const WAL_COIN_TYPE: &str =
        "0x7a7a7a7a7a7a7a7a7a7a7a7a7a7a7a7a7a7a7a7a7a7a7a7a7a7a7a7a7a7a7a7a::wal::WAL";
}

impl Target {
    /// Reads the credential files, and fills in the defaults.
    pub(crate) fn from_args(args: WalrusArgs) -> Result<Self, ConfigError> {
        let network = match args.network {
            WalrusNetwork::Mainnet => Some(Network::Mainnet),
            WalrusNetwork::Testnet => Some(Network::Testnet),
            WalrusNetwork::Local => None,
        };
        let mut target = Self::defaults(network, &args);
        if let Some(path) = &args.publisher_secret_file {
            let text = read_credentials(path)?;
            let secret = TokenSecret::parse(text.trim(), TOKEN_LIFETIME);
            target.token_secret = Some(secret.map_err(|error| invalid_file(path, &error))?);
            target.secrets.push(text.trim().to_owned());
        }
        if let Some(path) = &args.full_node_headers_file {
            let text = read_credentials(path)?;
            let headers = Headers::parse(&text);
            target.full_node_headers = headers.map_err(|error| invalid_file(path, &error))?;
            let values = text.lines().filter_map(|line| line.split_once(':'));
            target
                .secrets
                .extend(values.flat_map(|(_, value)| value.split_whitespace()).map(str::to_owned));
        }
        // Providers put API tokens in the path.
        let urls = [&args.full_node, &args.aggregator, &args.publisher].into_iter().flatten();
        target.secrets.extend(urls.map(|url| url.join("/").path().trim_matches('/').to_owned()));
        target.full_node = args.full_node.unwrap_or(target.full_node);
        target.aggregator = args.aggregator.unwrap_or(target.aggregator);
        target.publisher = args.publisher.or(target.publisher);
        Ok(target)
    }

    fn defaults(network: Option<Network>, args: &WalrusArgs) -> Self {
        let url = |text: &str| text.parse::<BaseUrl>().expect("the constant is a valid URL");
        let (full_node, aggregator, publisher) = match network {
            Some(network) => (
                network.full_node(),
                default_url(network.aggregators()).expect("both networks list the operator"),
                default_url(network.publishers()),
            ),
            None => (
                url(simulator::FULL_NODE),
                url(simulator::AGGREGATOR),
                Some(url(simulator::PUBLISHER)),
            ),
        };
        let staking_object = network.map_or(simulator::STAKING_OBJECT, Network::staking_object);
        let system_object = network.map_or(simulator::SYSTEM_OBJECT, Network::system_object);
        Self {
            network,
            full_node,
            full_node_headers: Headers::default(),
            aggregator,
            publisher,
            token_secret: None,
            // Another staking object is another deployment of Walrus, such as a private one.
            allows_private_nodes: network.is_none() || args.staking_object.is_some(),
            staking_object: args.staking_object.unwrap_or(staking_object),
            system_object: args.system_object.unwrap_or(system_object),
            wal_coin_type: network.map_or(simulator::WAL_COIN_TYPE, Network::wal_coin_type),
            known_blob: args.blob.or_else(|| network.and(KNOWN_LIVE_BLOB.parse().ok())),
            wallets: args.wallets.clone(),
            refill_frost: args.refill,
            max_spend_frost: args.max_spend,
            part_size: args.part_size,
            propagation_timeout: args.timeout.duration(),
            secrets: Vec::new(),
        }
    }

    /// Returns the network's name, as the user wrote it.
    pub(crate) fn network_name(&self) -> String {
        self.network.map_or_else(|| "local".to_owned(), |network| network.to_string())
    }

    /// Removes credentials from text for the report. Error messages may quote a URL, and a server may echo a header.
    pub(crate) fn redact(&self, text: &str) -> String {
        let is_token_part = |c: char| c.is_ascii_alphanumeric() || matches!(c, '-' | '_' | '.');
        let words = text.split(|c| !is_token_part(c));
        let tokens = words.filter(|word| word.starts_with(JWT_PREFIX) && word.contains('.'));
        let secrets: Vec<&str> = self.secrets.iter().map(String::as_str).chain(tokens).collect();
        redact(text, &secrets)
    }
}

/// Replaces each secret, and also its beginning, because error messages are truncated.
fn redact(text: &str, secrets: &[&str]) -> String {
    let text: Vec<char> = text.chars().collect();
    let mut redacted = String::new();
    let mut rest = text.as_slice();
    while let Some(first) = rest.first() {
        let matching =
            |secret: &&str| secret.chars().zip(rest).take_while(|(a, b)| a == *b).count();
        let length = secrets.iter().map(matching).max().unwrap_or(0);
        if length >= MIN_SECRET_CHARS {
            redacted.push_str(REDACTED);
            rest = &rest[length..];
        } else {
            redacted.push(*first);
            rest = &rest[1..];
        }
    }
    redacted
}

fn default_url(operators: Vec<NetworkOperator>) -> Option<BaseUrl> {
    operators.into_iter().find(|it| it.operator == DEFAULT_OPERATOR).map(|it| it.url)
}

fn read_credentials(path: &Path) -> Result<String, ConfigError> {
    let text = files::read_text(path, MAX_CREDENTIALS_FILE)
        .map_err(|cause| ConfigError::Unreadable { path: path.to_owned(), cause })?;
    if text.trim().is_empty() {
        return Err(invalid_file(path, &"the file is empty"));
    }
    Ok(text)
}

fn invalid_file(path: &Path, problem: &dyn ToString) -> ConfigError {
    ConfigError::Project { path: path.to_owned(), problem: problem.to_string() }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn secrets_are_removed_whole_or_truncated_and_short_values_stay() {
        let secrets = ["2", "k9Xw2mQ7pLs4"];
        let text = "2 of é/k9Xw2mQ7pLs4/v2, then k9Xw2mQ7p";
        assert_eq!(redact(text, &secrets), "2 of é/[redacted]/v2, then [redacted]");
    }

    #[test]
    fn the_default_endpoints_are_those_of_the_makers_of_walrus_and_mainnet_has_no_publisher() {
        let host = |operators| default_url(operators).map(|url| url.host().to_owned());
        for (operators, expected) in [
            (Network::Testnet.aggregators(), Some("aggregator.walrus-testnet.walrus.space")),
            (Network::Testnet.publishers(), Some("publisher.walrus-testnet.walrus.space")),
            (Network::Mainnet.aggregators(), Some("aggregator.walrus-mainnet.walrus.space")),
            (Network::Mainnet.publishers(), None),
        ] {
            assert_eq!(host(operators).as_deref(), expected);
        }
    }
}
