//! Transactions of users' own wallets, as the `walrus` CLI and Mysten's SDK send them. They cost nothing here.
//!
//! On Sui, only its owner can change an object, so the owner is the sender of every change.

use std::sync::Arc;

use anyhow::{Context as _, ensure};
use bytes::Bytes;
use wcdn_walrus::{BlobId, ObjectId, quilt::Tags};

use super::{
    chain::{Chain, MAX_EPOCHS_AHEAD, blob_object::BlobObject},
    store::{Encoded, Store, Term},
};

/// Acts for any address. Clones share their state.
#[derive(Debug, Clone)]
pub struct Wallets {
    chain: Arc<Chain>,
    store: Arc<Store>,
}

/// A blob and the object that pays for it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct WalletBlob {
    /// The blob ID.
    pub blob: BlobId,
    /// The ID of the `Blob` object.
    pub object: ObjectId,
}

/// A blob that is paid for, but that storage nodes do not have yet.
#[derive(Debug)]
pub struct Registration {
    object: BlobObject,
    encoded: Encoded,
}

/// Length of a seeded blob. No quilt has it.
const SEEDED_BYTES: u64 = 1_001;

impl Wallets {
    pub(super) fn new(chain: Arc<Chain>, store: Arc<Store>) -> Self {
        Self { chain, store }
    }

    /// Registers and certifies a deletable blob for `owner`.
    ///
    /// # Errors
    /// See [`Self::register`] and [`Self::certify`].
    pub async fn store(
        &self,
        owner: ObjectId,
        bytes: Bytes,
        epochs: u32,
    ) -> anyhow::Result<WalletBlob> {
        self.certify(self.register(owner, bytes, epochs).await?).await
    }

    /// Creates the object of a deletable blob, without certifying it.
    ///
    /// # Errors
    /// Fails if Walrus does not sell the term, or if the blob is too large.
    pub async fn register(
        &self,
        owner: ObjectId,
        bytes: Bytes,
        epochs: u32,
    ) -> anyhow::Result<Registration> {
        let term = self.term(epochs)?;
        let encoded = self.store.encode(bytes).await?;
        let object = self.new_object(owner, encoded.id, encoded.bytes.len() as u64, term);
        self.store.write_object(owner, BlobObject { is_uncertified: true, ..object });
        Ok(Registration { object, encoded })
    }

    /// Sends a registered blob to the storage nodes, and certifies it.
    ///
    /// # Errors
    /// Fails if the blob cannot be written to disk.
    pub async fn certify(&self, registration: Registration) -> anyhow::Result<WalletBlob> {
        let Registration { object, encoded } = registration;
        self.store.put(encoded, object.term).await?;
        self.store.write_object(object.owner, object);
        Ok(WalletBlob { blob: object.blob, object: object.id })
    }

    /// Creates `count` certified objects, each in a transaction of its own. Their blobs have no bytes, and they are not saved.
    ///
    /// # Errors
    /// Fails if Walrus does not sell the term.
    pub fn seed(&self, owner: ObjectId, count: usize, epochs: u32) -> anyhow::Result<()> {
        let term = self.term(epochs)?;
        for _ in 0..count {
            let blob = BlobId::from_bytes(rand::random());
            self.store.objects.put(self.new_object(owner, blob, SEEDED_BYTES, term));
        }
        // A real wallet does not fill in a second. A new follower would read all of these transactions besides its scan.
        self.chain.skip_checkpoints();
        Ok(())
    }

    /// Sends an object to another address.
    ///
    /// # Errors
    /// Fails if the object does not exist.
    pub fn transfer(&self, id: ObjectId, to: ObjectId) -> anyhow::Result<()> {
        let object = self.find(id)?;
        self.store.write_object(object.owner, BlobObject { owner: to, ..object });
        Ok(())
    }

    /// Adds epochs to an object's term, like `walrus extend`.
    ///
    /// # Errors
    /// Fails unless the object is certified and has not expired, and Walrus sells the new term.
    pub fn extend(&self, id: ObjectId, epochs: u32) -> anyhow::Result<()> {
        let object = self.find(id)?;
        let remaining = object.term.end_epoch.saturating_sub(self.chain.epoch());
        ensure!(!object.is_uncertified && remaining > 0, "{id} is not certified, or has expired");
        let end_epoch = self.term(remaining.saturating_add(epochs))?.end_epoch;
        let term = Term { end_epoch, ..object.term };
        self.store.lifetimes.certify(object.blob, term);
        self.store.write_object(object.owner, BlobObject { term, ..object });
        Ok(())
    }

    /// Deletes an object, like `walrus delete`. Its blob stays on Walrus while another object pays for it.
    ///
    /// # Errors
    /// Fails unless the object is deletable and has not expired.
    pub fn delete(&self, id: ObjectId) -> anyhow::Result<()> {
        let object = self.find(id)?;
        ensure!(!object.term.is_permanent, "{id} is permanent");
        ensure!(object.term.end_epoch > self.chain.epoch(), "{id} has expired");
        let store = &self.store;
        store.objects.delete(&object);
        let others = store.objects.of_blob(&object.blob);
        let deletable = others.iter().filter(|it| !it.is_uncertified && !it.term.is_permanent);
        let end_epoch = deletable.map(|it| it.term.end_epoch).max().unwrap_or(0);
        store.lifetimes.set_deletable_end(object.blob, end_epoch);
        store.lifetimes.set_object(object.blob, others.first().copied());
        Ok(())
    }

    /// Replaces the attributes of an object, such as `content-type`.
    ///
    /// # Errors
    /// Fails if the object does not exist.
    pub fn set_attributes(&self, id: ObjectId, attributes: Tags) -> anyhow::Result<()> {
        let object = self.find(id)?;
        self.store.objects.set_attributes(id, attributes);
        self.store.write_object(object.owner, object);
        Ok(())
    }

    fn find(&self, id: ObjectId) -> anyhow::Result<BlobObject> {
        self.store.objects.get(&id).with_context(|| format!("the object {id} does not exist"))
    }

    /// Returns a deletable term that starts now.
    fn term(&self, epochs: u32) -> anyhow::Result<Term> {
        ensure!(
            (1..=MAX_EPOCHS_AHEAD).contains(&epochs),
            "a blob must end 1 to {MAX_EPOCHS_AHEAD} epochs from now, not {epochs}"
        );
        let start_epoch = self.chain.epoch();
        Ok(Term { start_epoch, end_epoch: start_epoch.saturating_add(epochs), is_permanent: false })
    }

    fn new_object(&self, owner: ObjectId, blob: BlobId, size: u64, term: Term) -> BlobObject {
        let storage_size = self.store.encoding().encoded_len(size).unwrap_or_default();
        BlobObject::new(ObjectId::from_bytes(rand::random()), owner, blob, size, storage_size, term)
    }
}
