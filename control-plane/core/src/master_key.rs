//! The master key, which wraps the keys of files with server-side encryption.
//!
//! A missing or wrong key does not stop the control plane, because everything unencrypted still works.

pub mod monitor;

use std::{
    error::Error,
    path::Path,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering::Relaxed},
    },
    time::Duration,
};

use data_encoding::HEXLOWER;
use futures_util::FutureExt as _;
use wcdn_config::Config;
use wcdn_crypto::{
    content::{ContentKey, KeyTransport},
    sealing::Sealer,
};
use wcdn_daemon::{config::Problems, secret::Key};
use wcdn_proto::pb::edge::v1::SealedContentKey;
use wcdn_store::{Store, StoreError, base32, files::model::WrappedKey, jobs::FencingToken};

use crate::{
    jobs::{Job, Jobs, Next},
    refusal::Refusal,
    secrets::create_key,
};

/// Interval between checks for keys that another control plane has wrapped with the previous master key.
const REWRAP_INTERVAL: Duration = Duration::from_secs(5);

/// Handle to the current and the previous master key. Clones share them.
#[derive(Debug, Clone)]
pub struct MasterKey(Arc<Inner>);

#[derive(Debug)]
struct Inner {
    /// The current key comes first. Empty if it cannot be read.
    keys: Vec<Key>,
    ids: Vec<String>,
    wrapper: Sealer,
    transport: KeyTransport,
    /// Whether the database belongs to a master key that is not loaded.
    is_wrong: AtomicBool,
}

/// The numbers of encrypted versions, by the master key that wraps their key.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct MasterKeyStatus {
    pub current: u64,
    pub previous: u64,
    pub unreadable: u64,
}

#[wcdn_boxed::boxed]
impl MasterKey {
    /// Reads the key files. Creates the master key if the configuration allows it and nothing is encrypted yet.
    pub async fn open(
        config: &Config,
        transport: KeyTransport,
        store: &Store,
    ) -> Result<Self, StoreError> {
        let is_in_use =
            !store.master_key_ids().await?.is_empty() || store.has_encrypted_vaults().await?;
        let read = |path: &Path, may_create: bool| {
            read_key(config, path, may_create)
                .inspect_err(|error| tracing::error!(path = %path.display(), error = &**error, "cannot use the master key"))
                .ok()
        };
        let may_create = config.creates_master_key() && !is_in_use;
        let mut keys = Vec::from_iter(read(&config.master_key_file(), may_create));
        if let (Some(current), Some(path)) =
            (keys.first(), &config.encryption.previous_master_key_file)
        {
            let previous = read(path, false).filter(|previous| previous != current);
            keys.extend(previous);
        }
        let master_key = Self::new(keys, transport);
        if let Err(refusal) = master_key.verify(store).await {
            tracing::error!(
                problem = refusal.message(),
                "encrypted files cannot be read or written"
            );
        }
        Ok(master_key)
    }

    pub(crate) fn new(keys: Vec<Key>, transport: KeyTransport) -> Self {
        Self(Arc::new(Inner {
            ids: keys.iter().map(key_id).collect(),
            wrapper: Sealer::with_context(
                "wcdn 2026 wrapped content keys",
                keys.iter().map(Key::expose),
            ),
            keys,
            transport,
            is_wrong: AtomicBool::new(false),
        }))
    }

    /// Creates a handle for any number of keys, the current one first. It cannot seal keys for edges.
    pub fn for_recovery(keys: Vec<Key>) -> Self {
        Self::new(keys, KeyTransport::new([]))
    }

    /// Returns the IDs of the loaded keys, the current one first. An ID is not secret.
    pub(crate) fn ids(&self) -> &[String] {
        &self.0.ids
    }

    /// Checks that new content can be encrypted.
    pub fn check(&self) -> Result<(), Refusal> {
        match self.0.keys.is_empty() || self.0.is_wrong.load(Relaxed) {
            true => Err(self.unavailable()),
            false => Ok(()),
        }
    }

    /// Like [`Self::check`], after comparing the key with the database, which another control plane may have written.
    pub(crate) async fn verify(&self, store: &Store) -> Result<(), Refusal> {
        self.verify_against(store, &store.in_time(store.master_key_ids()).await?).await
    }

    /// Like [`Self::verify`], for a caller that has just read the IDs of the master keys in use.
    pub(crate) async fn verify_against(
        &self,
        store: &Store,
        used: &[String],
    ) -> Result<(), Refusal> {
        // A version that uses the current key already stops the replicas that lack it, so most uploads need no write.
        let is_established = self.0.ids.first().is_some_and(|current| used.contains(current));
        let is_right = self.has_all(used) && (is_established || self.claim(store).await?);
        self.0.is_wrong.store(!is_right, Relaxed);
        self.check()
    }

    /// Renews the claim, and returns why the key is unusable, if it is. Unlike [`Self::verify`], this never stops uploads.
    async fn find_problem(&self, store: &Store) -> Result<Option<String>, StoreError> {
        let is_right = self.has_all(&store.master_key_ids().await?) && self.claim(store).await?;
        if is_right {
            self.0.is_wrong.store(false, Relaxed);
        }
        Ok((!is_right).then(|| self.unavailable().message()))
    }

    fn has_all(&self, ids: &[String]) -> bool {
        ids.iter().all(|id| self.0.ids.contains(id))
    }

    /// Claims the database for the current key. Returns false if there is none, or if another replica holds the claim.
    async fn claim(&self, store: &Store) -> Result<bool, StoreError> {
        let Some(current) = self.0.ids.first() else { return Ok(false) };
        store.claim_master_key(current, self.0.ids.get(1).map(String::as_str)).await
    }

    /// Returns the error for data that these keys cannot open.
    fn unavailable(&self) -> Refusal {
        let problem = if self.0.keys.is_empty() {
            "the master key is missing or unusable; the operator must put this installation's key in \
            encryption.master_key_file and restart the control plane"
        } else {
            "the master key is wrong, because the stored data or another control plane uses a different one; the \
            operator must put the original key in encryption.master_key_file and restart the control plane"
        };
        Refusal::MasterKeyUnavailable { problem: problem.to_owned() }
    }

    /// Generates the key for a new content.
    pub(crate) fn new_key(&self) -> Result<(ContentKey, WrappedKey), Refusal> {
        let key = ContentKey::random();
        let wrapped = self.wrap(base32::encode(&rand::random::<[u8; 15]>()), &key)?;
        Ok((key, wrapped))
    }

    /// Wraps a file key with the current master key.
    pub fn wrap(&self, id: String, key: &ContentKey) -> Result<WrappedKey, Refusal> {
        let master_key_id = self.0.ids.first().ok_or_else(|| self.unavailable())?.clone();
        Ok(WrappedKey { bytes: key.wrap(&self.0.wrapper, &id), id, master_key_id })
    }

    /// Decrypts a version's key.
    pub fn unwrap_key(&self, wrapped: &WrappedKey) -> Result<ContentKey, Refusal> {
        ContentKey::from_wrapped(&self.0.wrapper, &wrapped.id, &wrapped.bytes)
            .ok_or_else(|| self.unavailable())
    }

    /// Converts a version's key to the form that edges receive.
    pub(crate) fn seal_for_edges(&self, wrapped: WrappedKey) -> SealedContentKey {
        let sealed = self.unwrap_key(&wrapped).map(|key| self.0.transport.seal(&wrapped.id, &key));
        SealedContentKey { key_id: wrapped.id, sealed: sealed.unwrap_or_default().into() }
    }

    /// Returns the keys of one sealed spool entry.
    pub(crate) fn spool_sealer(&self, entry: &str) -> Result<Sealer, Refusal> {
        self.check()?;
        let derive =
            |key: &Key| <[u8; 32]>::from(blake3::keyed_hash(key.expose(), entry.as_bytes()));
        Ok(Sealer::with_context(
            "wcdn 2026 sealed spool entries",
            &Vec::from_iter(self.0.keys.iter().map(derive)),
        ))
    }

    /// Counts the encrypted versions.
    pub async fn status(&self, store: &Store) -> Result<MasterKeyStatus, StoreError> {
        let mut status = MasterKeyStatus::default();
        for id in store.master_key_ids().await? {
            let count = store.count_keys_wrapped_by(&id).await?;
            match self.0.ids.iter().position(|known| *known == id) {
                Some(0) => status.current += count,
                Some(_) => status.previous += count,
                None => status.unreadable += count,
            }
        }
        Ok(status)
    }

    /// Adds the job that moves keys from the previous master key to the current one.
    pub fn add_jobs(&self, store: &Store, jobs: &Jobs) {
        let Some(previous) = self.0.ids.get(1).cloned() else { return };
        let state = (self.clone(), store.clone(), previous);
        jobs.add_singleton("key_rotation", move |fence, leased| {
            let job = Job::new("rewrap-keys", state.clone(), move |(key, store, previous)| {
                let page = store.in_time(key.rewrap_page(store, previous, fence));
                async { page.await.map(Next::more_if) }.boxed()
            });
            leased.add(job.every(REWRAP_INTERVAL));
        });
    }

    /// Moves all keys to the current master key. A restored database can use more master keys than a control plane loads.
    pub async fn rewrap_all(&self, store: &Store) -> Result<(), StoreError> {
        let job = "recovery";
        let fence = store
            .take_job(job, job, Duration::ZERO)
            .await?
            .ok_or(StoreError::Superseded { job })?;
        for previous in self.0.ids.iter().filter(|id| Some(*id) != self.0.ids.first()) {
            while self.rewrap_page(store, previous, fence).await? {}
        }
        Ok(())
    }

    /// Rewraps some of the keys that `previous` wraps. Returns whether there were any.
    async fn rewrap_page(
        &self,
        store: &Store,
        previous: &str,
        fence: FencingToken,
    ) -> Result<bool, StoreError> {
        let old = store.keys_wrapped_by(previous).await?;
        let rewrap = |old: &WrappedKey| self.wrap(old.id.clone(), &self.unwrap_key(old).ok()?).ok();
        let new = Vec::from_iter(old.iter().filter_map(rewrap));
        if !new.is_empty() {
            store.replace_wrapped_keys(fence, &new).await?;
        }
        Ok(!new.is_empty())
    }
}

/// Returns the ID of a key, which is not secret.
pub fn key_id(key: &Key) -> String {
    HEXLOWER.encode(&blake3::derive_key("wcdn 2026 master key ID", key.expose())[..8])
}

/// Checks the file of the master key for `--check-config`, without creating it.
///
/// # Errors
/// [`Problems`] names the file and the remedy.
pub fn check_file(config: &Config) -> Result<(), Problems> {
    let path = config.master_key_file();
    let mut problems = Problems::default();
    let usable = if config.creates_master_key() && !path.exists() {
        check_can_create(&path)
    } else {
        read_key(config, &path, false).map(drop)
    };
    if let Err(error) = usable {
        let problem = format!(
            "cannot be used: {error}; private vaults need this installation's master key, the same on \
             every control plane; if it has never had one, create it with openssl rand -hex 32"
        );
        problems.push("encryption.master_key_file", problem);
    }
    problems.into_result()
}

/// Creates an unnamed file in the nearest existing folder of `path`.
fn check_can_create(path: &Path) -> Result<(), Box<dyn Error>> {
    let folder = path.ancestors().find(|folder| folder.exists()).unwrap_or(Path::new("."));
    match tempfile::tempfile_in(folder) {
        Ok(_) => Ok(()),
        Err(error) => Err(format!("cannot create {}: {error}", path.display()).into()),
    }
}

fn read_key(config: &Config, path: &Path, may_create: bool) -> Result<Key, Box<dyn Error>> {
    if may_create && create_key(path)? {
        tracing::info!(path = %path.display(), "generated the master key; back it up separately from the database");
    }
    let key = Key::read(path)?;
    if Key::read(&config.cluster.key_file).is_ok_and(|cluster_key| cluster_key == key) {
        return Err("it equals the cluster key, which every edge has; use a separate key".into());
    }
    Ok(key)
}
