//! The state of a Tusky account: its resources, file contents and Walrus publisher.

use std::collections::{BTreeMap, HashMap, HashSet};

use bytes::Bytes;
use parking_lot::Mutex;
use serde_json::{Value, json};
use tokio_util::{sync::CancellationToken, task::TaskTracker};
use wcdn_walrus::{BaseUrl, Encoding, HttpClient, HttpOptions, Publisher};

use super::{
    fault_settings::Faults,
    resources::{Resource, ResourceKind, Resources, string_field},
};

/// The single account that all credentials share.
#[derive(Debug)]
pub(super) struct Account {
    key: &'static str,
    pub(super) resources: Mutex<Resources>,
    /// The user's profile.
    pub(super) user: Mutex<Resource>,
    /// File contents by file ID. Tusky serves them immediately, regardless of their state on Walrus.
    pub(super) contents: Mutex<HashMap<String, Bytes>>,
    pub(super) uploads: Mutex<HashMap<String, PendingUpload>>,
    /// Session tokens issued to wallets.
    pub(super) sessions: Mutex<HashSet<String>>,
    pub(super) faults: Mutex<Faults>,
    pub(super) walrus: WalrusBackend,
    /// Tasks that store files on Walrus. They run until `shutdown`.
    pub(super) tasks: TaskTracker,
    pub(super) shutdown: CancellationToken,
}

/// The Walrus network on which files are stored.
#[derive(Debug, Clone)]
pub(super) struct WalrusBackend {
    pub(super) encoding: Encoding,
    pub(super) publisher: Publisher,
}

/// An incomplete upload.
#[derive(Debug)]
pub(super) struct PendingUpload {
    /// File metadata, keyed by its tus names.
    pub(super) metadata: UploadMetadata,
    pub(super) length: u64,
    pub(super) bytes: Vec<u8>,
}

pub(super) type UploadMetadata = BTreeMap<String, String>;

/// Wallet address of the account's owner.
pub(super) const OWNER_ADDRESS: &str =
    "0x7a05c1d1a3e2f00000000000000000000000000000000000000000000000beef";

impl WalrusBackend {
    pub(super) fn new(encoding: Encoding, publisher: BaseUrl) -> Self {
        let publisher = Publisher::new(HttpClient::new(HttpOptions::default()), publisher);
        Self { encoding, publisher }
    }
}

impl Account {
    pub(super) fn new(
        key: &'static str,
        walrus: WalrusBackend,
        tasks: TaskTracker,
        shutdown: CancellationToken,
    ) -> Self {
        let user =
            to_resource(json!({"address": OWNER_ADDRESS, "name": "Stand-in", "guest": false}));
        Self {
            key,
            resources: Mutex::default(),
            user: Mutex::new(user),
            contents: Mutex::default(),
            uploads: Mutex::default(),
            sessions: Mutex::default(),
            faults: Mutex::default(),
            walrus,
            tasks,
            shutdown,
        }
    }

    /// Returns whether `key` is an active API key of the account.
    pub(super) fn has_key(&self, key: &str) -> bool {
        let is_valid = |it: &Resource| {
            string_field(it, "key") == key && string_field(it, "status") == "active"
        };
        key == self.key || self.resources.lock().all_of_kind(ResourceKind::ApiKey).any(is_valid)
    }
}

/// Converts a JSON object to a resource.
///
/// # Panics
/// Panics if the value is not an object.
pub(super) fn to_resource(json: Value) -> Resource {
    match json {
        Value::Object(resource) => resource,
        other => unreachable!("{other} is no object"),
    }
}
