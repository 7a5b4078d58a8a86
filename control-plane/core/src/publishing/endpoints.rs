//! Tusky endpoints and their API keys.
//!
//! Endpoints come only from the configuration: a key is sent to the URL configured with it, regardless of the origin
//! pool. A caller that can change the pool therefore cannot obtain a key.

use std::{
    collections::{BTreeMap, HashMap},
    sync::Arc,
};

use wcdn_config::{Config, OriginConfig};
use wcdn_proto::OriginName;
use wcdn_tusky::{Endpoint, Key, Tusky};
use wcdn_walrus::{HttpClient, HttpOptions};

use super::publishers::CONNECT_TIMEOUT;

/// API keys of Tusky endpoints, by endpoint name.
pub(crate) type TuskyApiKeys = HashMap<OriginName, Key>;

/// All configured Tusky endpoints. Clones share the same state.
#[derive(Debug, Clone)]
pub struct TuskyEndpoints {
    http: HttpClient,
    accounts: Arc<BTreeMap<OriginName, Tusky>>,
}

/// The name and client of one Tusky endpoint.
#[derive(Debug, Clone, Copy)]
pub struct TuskyAccount<'a> {
    pub name: &'a OriginName,
    pub tusky: &'a Tusky,
}

impl TuskyEndpoints {
    pub fn new(config: &Config, keys: &TuskyApiKeys) -> Self {
        let options = HttpOptions { connect_timeout: CONNECT_TIMEOUT, ..HttpOptions::default() };
        let http = HttpClient::new(options);
        let account = |publisher: &OriginConfig| {
            let OriginConfig { name, url, dialect, cdn, .. } = publisher;
            let (dialect, key) = (dialect.of_tusky()?, keys.get(name)?.clone());
            let cdn = cdn.clone().unwrap_or_else(|| url.clone());
            let endpoint = Endpoint { api: url.clone(), cdn, dialect, key };
            Some((name.clone(), Tusky::new(http.clone(), endpoint)))
        };
        let accounts = config.publishers.iter().filter_map(account).collect();
        Self { http, accounts: Arc::new(accounts) }
    }

    /// Returns the endpoint with this name.
    pub fn get(&self, name: &str) -> Option<TuskyAccount<'_>> {
        let (name, tusky) =
            self.accounts.iter().find(|(candidate, _)| candidate.as_str() == name)?;
        Some(TuskyAccount { name, tusky })
    }

    /// Returns the names of all endpoints.
    pub fn names(&self) -> impl Iterator<Item = &str> {
        self.accounts.keys().map(OriginName::as_str)
    }

    /// Returns the HTTP client that the endpoints share.
    pub fn http_client(&self) -> &HttpClient {
        &self.http
    }
}
