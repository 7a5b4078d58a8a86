//! The host list and its certificates on disk. Every function blocks on disk I/O.

use std::collections::HashMap;

use parking_lot::Mutex;
use prost::Message as _;
use wcdn_types::pb::edge::v1::{HostCertificate, ListHostsResponse};

use super::store::{Kind, Store};
use crate::storage_health::WriteError;

/// The key of the host list in the store.
const HOST_LIST_KEY: &str = "hosts";

/// Above this number, certificates are not synced. Syncing thousands of files one by one would delay a new edge.
const MAX_SYNCED_CERTIFICATES: usize = 50;

/// The saved hosts, with the changes that have not been written yet. Reads see those changes.
pub(super) struct SavedHosts {
    store: Store,
    unsaved: Mutex<Unsaved>,
}

#[derive(Default)]
struct Unsaved {
    list: Option<ListHostsResponse>,
    certificates: HashMap<String, HostCertificate>,
}

impl SavedHosts {
    pub(super) fn new(store: Store) -> Self {
        Self { store, unsaved: Mutex::default() }
    }

    pub(super) fn list(&self) -> Option<ListHostsResponse> {
        self.unsaved.lock().list.clone().or_else(|| self.store.read(Kind::Hosts, HOST_LIST_KEY))
    }

    pub(super) fn certificate(&self, host: &str) -> Option<HostCertificate> {
        let unsaved = self.unsaved.lock().certificates.get(host).cloned();
        unsaved.or_else(|| self.store.read(Kind::Certificates, host))
    }

    /// Queues a list and its new certificates for [`Self::flush`].
    pub(super) fn stage(&self, list: ListHostsResponse, certificates: Vec<HostCertificate>) {
        let mut unsaved = self.unsaved.lock();
        let mut known = std::mem::take(&mut unsaved.certificates);
        known.extend(certificates.into_iter().map(|it| (it.host.clone(), it)));
        unsaved.certificates =
            certified_hosts(&list).filter_map(|it| known.remove_entry(it)).collect();
        unsaved.list = Some(list);
    }

    /// Writes the queued changes. After an error, they stay queued.
    pub(super) fn flush(&self) -> Result<(), WriteError> {
        let mut unsaved = self.unsaved.lock();
        let Some(list) = &unsaved.list else { return Ok(()) };
        // The private keys of removed domains are deleted first, which also works on a full disk.
        self.store.trim(Kind::Certificates, 0, certified_hosts(list));
        let is_synced = unsaved.certificates.len() <= MAX_SYNCED_CERTIFICATES;
        for (host, certificate) in &unsaved.certificates {
            let encoded = certificate.encode_to_vec();
            self.store.write_encoded(Kind::Certificates, host, encoded, is_synced)?;
        }
        self.store.write(Kind::Hosts, HOST_LIST_KEY, list)?;
        *unsaved = Unsaved::default();
        Ok(())
    }
}

/// Omits the queued certificates, which include private keys.
impl std::fmt::Debug for SavedHosts {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        formatter.debug_struct("SavedHosts").field("store", &self.store).finish_non_exhaustive()
    }
}

fn certified_hosts(list: &ListHostsResponse) -> impl Iterator<Item = &String> {
    list.hosts.iter().filter(|custom| !custom.certificate_id.is_empty()).map(|custom| &custom.host)
}
