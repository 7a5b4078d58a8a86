//! Downloads manifests from control planes, as differences from data that this edge already has.

use std::{mem, time::Duration};

use bytes::Bytes;
use futures_util::StreamExt as _;
use moka::{policy::EvictionPolicy, sync::Cache};
use tokio::task::spawn_blocking;
use wcdn_types::{
    pb::edge::v1::{SyncManifestsRequest, SyncManifestsResponse},
    site::manifest_delta::{KnownChunks, MIN_CHUNK_BYTES},
};

use crate::hosting::{
    api::{CallError, HostingApi, ManifestStream},
    store::{Kind, Store},
};

const MAX_MANIFEST_BYTES: usize = 256 << 20;

/// Number of stored manifests that are remembered as bases.
const MAX_BASES: u64 = 16_384;

/// Memory for interrupted downloads, and the time for which they can resume.
const PARTIAL_BYTES: u64 = 32 << 20;
const PARTIAL_TTL: Duration = Duration::from_secs(300);

/// The data that a download does not have to transfer again.
#[derive(Debug)]
pub(super) struct DeltaBases {
    store: Store,
    /// The ID of the most recently stored manifest of each series.
    latest: Cache<Series, String>,
    /// The received prefixes of interrupted downloads, by manifest ID.
    partial: Cache<String, Bytes>,
}

/// The successive manifests of one deploy, which usually differ little.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
struct Series {
    deploy: String,
    is_fallback: bool,
}

impl Series {
    /// Parses `DEPLOY-TAG` or `DEPLOY-TAG-fallback`. The ID of a Walrus Site's manifest does not identify the site.
    fn of(id: &str) -> Option<Self> {
        let (deploy, _) = id.split_once('-').filter(|(prefix, _)| *prefix != "walrus")?;
        Some(Self { deploy: deploy.to_owned(), is_fallback: id.ends_with("-fallback") })
    }
}

impl DeltaBases {
    pub(super) fn new(store: Store) -> Self {
        let latest =
            Cache::builder().max_capacity(MAX_BASES).eviction_policy(EvictionPolicy::lru());
        let partial = Cache::builder()
            .max_capacity(PARTIAL_BYTES)
            .weigher(|_: &String, bytes: &Bytes| u32::try_from(bytes.len()).unwrap_or(u32::MAX))
            .time_to_live(PARTIAL_TTL);
        Self { store, latest: latest.build(), partial: partial.build() }
    }

    /// Records that a manifest of `size` bytes is on disk.
    pub(super) fn add(&self, id: &str, size: usize) {
        if size > MIN_CHUNK_BYTES
            && let Some(series) = Series::of(id)
        {
            self.latest.insert(series, id.to_owned());
        }
    }

    async fn read(&self, ids: &[String], related: &[String]) -> Option<KnownChunks> {
        let partial: Vec<Bytes> = ids.iter().filter_map(|id| self.partial.get(id)).collect();
        let mut bases: Vec<String> = Vec::new();
        for series in ids.iter().chain(related).filter_map(|id| Series::of(id)) {
            for is_fallback in [false, true] {
                let latest = self.latest.get(&Series { is_fallback, ..series.clone() });
                let new = latest.filter(|id| !bases.contains(id));
                bases.extend(new);
            }
        }
        let store = self.store.clone();
        let reading = spawn_blocking(move || {
            let stored = bases.iter().filter_map(|id| store.read_encoded(Kind::Manifests, id));
            KnownChunks::new(partial.into_iter().chain(stored.map(Bytes::from)))
        });
        reading.await.ok()
    }
}

/// A control plane's response for one manifest.
pub(super) enum Received {
    /// The encoded manifest, which matches its digest.
    Complete(Bytes),
    /// Only the digest, because the manifest exceeds [`Download::max_new_bytes`].
    Digest(Bytes),
}

/// The download of a batch. Each control plane is sent the IDs that the previous ones did not return.
pub(super) struct Download<'a> {
    /// Manifests of other deploys that are likely to have the same files.
    pub(super) related: &'a [String],
    pub(super) max_new_bytes: Option<u64>,
    /// The most recent failure.
    pub(super) error: CallError,
    bases: &'a DeltaBases,
    api: &'a dyn HostingApi,
    missing: Vec<String>,
    next_control_plane: usize,
    call: Option<Call<'a>>,
}

impl<'a> Download<'a> {
    pub(super) fn new(bases: &'a DeltaBases, api: &'a dyn HostingApi, ids: Vec<String>) -> Self {
        Self {
            related: &[],
            max_new_bytes: None,
            error: CallError::NotConnected,
            bases,
            api,
            missing: ids,
            next_control_plane: 0,
            call: None,
        }
    }

    /// Returns the next manifest and its ID, or `None` once all were received or every control plane has failed.
    pub(super) async fn receive(&mut self) -> Option<(String, Received)> {
        while !self.missing.is_empty() {
            let mut call = match self.call.take() {
                Some(call) => call,
                None => self.start_call().await?,
            };
            match call.receive(&mut self.error).await {
                Ok(Some((id, received))) if self.missing.contains(&id) => {
                    self.missing.retain(|other| *other != id);
                    self.call = Some(call);
                    return Some((id, received));
                }
                Ok(_) => {}
                Err(error) => self.error = error,
            }
        }
        None
    }

    async fn start_call(&mut self) -> Option<Call<'a>> {
        let bases = self.bases;
        let known = bases.read(&self.missing, self.related).await?;
        let request = SyncManifestsRequest {
            manifests: self.missing.clone(),
            known_chunks: known.to_wire(),
            max_new_bytes: self.max_new_bytes,
        };
        let messages = self.api.sync_manifests(self.next_control_plane, request).await?;
        self.next_control_plane += 1;
        Some(Call { bases, known, messages, id: String::new(), prefix: Vec::new() })
    }
}

/// One control plane's response. Dropping it keeps an incomplete manifest for the next attempt.
struct Call<'a> {
    bases: &'a DeltaBases,
    known: KnownChunks,
    messages: ManifestStream,
    /// The manifest that is arriving, and its bytes so far.
    id: String,
    prefix: Vec<u8>,
}

impl Call<'_> {
    /// Reads the next manifest. One that the control plane cannot build is skipped, and sets `skipped`.
    async fn receive(
        &mut self,
        skipped: &mut CallError,
    ) -> Result<Option<(String, Received)>, CallError> {
        while let Some(message) = self.messages.next().await {
            let message = message?;
            if !message.error.is_empty() {
                *skipped = CallError::Failed(message.error);
            } else if let Some(received) = self.append(message)? {
                return Ok(Some((mem::take(&mut self.id), received)));
            }
        }
        Ok(None)
    }

    fn append(&mut self, message: SyncManifestsResponse) -> Result<Option<Received>, CallError> {
        let invalid = |problem: &str| CallError::Failed(format!("the manifest {problem}"));
        self.id = message.manifest;
        if message.omitted {
            return Ok(Some(Received::Digest(message.digest)));
        }
        for chunk in message.chunks {
            let data = self.known.resolve(chunk).ok_or_else(|| invalid("has an unknown chunk"))?;
            if self.prefix.len() + data.len() > MAX_MANIFEST_BYTES {
                return Err(invalid("is too large"));
            }
            self.prefix.extend_from_slice(&data);
        }
        if message.digest.is_empty() {
            return Ok(None);
        }
        self.bases.partial.invalidate(&self.id);
        let bytes = mem::take(&mut self.prefix);
        if blake3::hash(&bytes) != message.digest[..] {
            return Err(invalid("does not match its digest"));
        }
        Ok(Some(Received::Complete(bytes.into())))
    }
}

impl Drop for Call<'_> {
    fn drop(&mut self) {
        let partial = &self.bases.partial;
        if self.prefix.len() > partial.get(&self.id).map_or(0, |earlier| earlier.len()) {
            let prefix = mem::take(&mut self.prefix).into_boxed_slice();
            partial.insert(mem::take(&mut self.id), prefix.into());
        }
    }
}
