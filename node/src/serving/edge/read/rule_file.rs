//! The `_redirects` and `_headers` files of website vaults, which are parsed but never served.

use std::sync::Arc;

use wcdn_daemon::fair::OwnerKey;
use wcdn_types::ContentId;

use super::{encrypted::EncryptedFile, source::ReadRequest};
use crate::{
    cache::fill::{Obtained, Ready, Want},
    clients::Account,
    edge::{
        cache_key::blob_key, context::Edge, error::ServeError, request::Request,
        selection::ByteSelection,
    },
    entry::Entry,
    names::{DecryptionKey, FileVersion},
    pending::PendingError,
    quilt,
    site::MAX_FILE,
};

/// Reads a rule file. It counts as empty if it is too large or compressed.
pub(in crate::edge) async fn read_rule_file(
    edge: &Edge,
    request: &Request,
    file: &Arc<FileVersion>,
    key: Option<&DecryptionKey>,
    owner: OwnerKey,
) -> Result<Vec<u8>, ServeError> {
    if file.split().is_some() {
        return Ok(Vec::new());
    }
    if let Some(key) = key {
        let read = ReadRequest::new(edge, request, ByteSelection::All);
        let encrypted = EncryptedFile { request: &read, file, key, owner };
        if encrypted.size() > MAX_FILE as u64 {
            return Ok(Vec::new());
        }
        return encrypted.read(encrypted.size()).await?.ok_or_else(ServeError::pending_unavailable);
    }
    let fetched = match edge.pending.reader(file, owner).filter(|_| file.pending.is_some()) {
        Some(reader) => reader.chunk(0).await.map(|(entry, _)| Some(entry)).map_err(|error| {
            if error == PendingError::Gone {
                file.mark_gone();
            }
            ServeError::pending_unavailable()
        }),
        None => fetch_rule_entry(edge, request.account(), file.content).await,
    };
    let entry = fetched?.filter(|entry| is_readable_rule_file(entry));
    Ok(entry.map_or_else(Vec::new, |entry| entry.slices().concat()))
}

/// Returns a rule file for a control plane: empty if this edge would ignore it, and `None` if it cannot be fetched.
pub(crate) async fn fetch_rule_file(edge: &Edge, content: ContentId) -> Option<Vec<u8>> {
    if edge.log.is_blocked(&content) {
        return Some(Vec::new());
    }
    match fetch_rule_entry(edge, &edge.viewers.clients.own_account(), content).await {
        Ok(Some(entry)) if is_readable_rule_file(&entry) => Some(entry.slices().concat()),
        Ok(_) => Some(Vec::new()),
        Err(error) => error.is_absence().then(Vec::new),
    }
}

/// Fetches a rule file. Returns `None`, without waiting for the whole body, if it exceeds the size limit.
async fn fetch_rule_entry(
    edge: &Edge,
    account: &Account,
    content: ContentId,
) -> Result<Option<Arc<Entry>>, ServeError> {
    let timeout = edge.patience;
    let key = match content {
        ContentId::Blob(id) => blob_key(id),
        ContentId::Patch(id) => {
            return Ok(match edge.quilts.patch(id, account, timeout).await? {
                quilt::File::Entry(entry) => Some(entry),
                quilt::File::Large(_) => None,
            });
        }
    };
    let obtained = edge.fills.obtain(key, None, account, Want::Beginning, timeout).await;
    let mut reader = match obtained.map_err(|error| ServeError::from(&*error))? {
        Obtained::Hit(entry) | Obtained::Filled { ready: Ready::Entry(entry, _), .. } => {
            return Ok(Some(entry));
        }
        Obtained::Filled { ready: Ready::Streaming(head), reader, .. }
            if head.total <= MAX_FILE as u64 =>
        {
            reader
        }
        Obtained::Filled { .. } => return Ok(None),
    };
    match reader.entry(timeout).await.map_err(|error| ServeError::from(&*error))? {
        Ready::Entry(entry, _) => Ok(Some(entry)),
        Ready::Streaming(_) | Ready::Large { .. } => Ok(None),
    }
}

fn is_readable_rule_file(entry: &Entry) -> bool {
    let is_compressed = entry.owner_headers().is_some_and(|headers| headers.is_compressed());
    entry.record().length <= MAX_FILE as u64 && !is_compressed
}
