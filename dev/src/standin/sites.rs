//! Publishes Walrus Sites and SuiNS names on the simulated chain, as `site-builder` does on Sui.

mod blobs;
mod definition;
pub mod examples;
mod layout;
mod names;

use std::{
    collections::{BTreeMap, HashMap, HashSet, VecDeque},
    sync::Arc,
};

use parking_lot::Mutex;
use wcdn_proto::{BlobId, ObjectId};

pub use self::definition::{SiteDefinition, SiteFile, SiteRedirect};
pub(super) use self::layout::SITE_ID_KEY;
use self::{blobs::Content, layout::Purchase};
use super::{
    chain::{
        Chain,
        field::FieldKey,
        ledger::{ChainObject, Owner},
    },
    store::{Store, Term},
};

/// The domain under which a development cluster serves Walrus Sites.
pub const DOMAIN: &str = "wal.localhost";

/// The ID of the Walrus Sites package. It is the original package on mainnet, so fields have the same IDs as there.
pub const PACKAGE: ObjectId = ObjectId::from_bytes([
    0x26, 0xeb, 0x7e, 0xe8, 0x68, 0x8d, 0xa0, 0x2c, 0x5f, 0x67, 0x16, 0x79, 0x52, 0x4e, 0x37, 0x9f,
    0x0b, 0x83, 0x7a, 0x12, 0xf1, 0xd1, 0xd7, 0x99, 0xf2, 0x55, 0xb7, 0xee, 0xa2, 0x60, 0xad, 0x27,
]);

/// The package and the owner of objects that are not sites.
const NFT_PACKAGE: ObjectId = ObjectId::from_bytes([0x4f; 32]);
const NFT_OWNER: ObjectId = ObjectId::from_bytes([0x0b; 32]);

/// A publisher of sites. Clones share their state.
#[derive(Debug, Clone)]
pub struct Sites {
    chain: Arc<Chain>,
    store: Arc<Store>,
    staged: Arc<Mutex<HashMap<ObjectId, StagedSite>>>,
}

/// The changes that remain to create or update a site.
///
/// Removals come first, so a site lacks its changed files until the update is done. The blobs that the site no longer
/// uses are deleted right after the last change.
#[derive(Debug)]
pub struct SiteUpdate {
    sites: Sites,
    site: ChainObject,
    /// The new `Blob` objects, which the first transaction creates.
    blobs: Vec<ChainObject>,
    removals: VecDeque<ObjectId>,
    additions: VecDeque<ChainObject>,
    /// The blobs that the new version does not use, by the ID of their `Blob` object.
    unused_blobs: HashMap<ObjectId, BlobId>,
}

/// A site as of its latest [`Sites::stage`].
#[derive(Debug, Clone, Default)]
struct StagedSite {
    files: BTreeMap<String, (SiteFile, Content)>,
    /// Each purchase for this site, with the address that owns its `Blob` object.
    purchases: Vec<(ObjectId, Purchase)>,
}

impl Sites {
    pub(super) fn new(chain: Arc<Chain>, store: Arc<Store>) -> Self {
        Self { chain, store, staged: Arc::default() }
    }

    /// Creates or updates a site in one transaction, and returns its new version.
    ///
    /// # Errors
    /// See [`Self::stage`].
    pub async fn publish(&self, id: ObjectId, site: &SiteDefinition) -> anyhow::Result<u64> {
        Ok(self.stage(id, site).await?.commit_all())
    }

    /// Stores the new and changed files of a site, and returns the changes to commit. Unchanged files keep their blobs.
    ///
    /// Commit all changes before you stage the same site again.
    ///
    /// # Errors
    /// Fails if a path is not a valid quilt identifier, or if a blob is too large or cannot be written to disk.
    pub async fn stage(&self, id: ObjectId, site: &SiteDefinition) -> anyhow::Result<SiteUpdate> {
        let mut staged = self.staged.lock().get(&id).cloned().unwrap_or_default();
        let mut old_files = std::mem::take(&mut staged.files);
        let mut changed = Vec::new();
        for file in &site.files {
            if old_files.get(&file.path).is_some_and(|(old, _)| old == file) {
                staged.files.extend(old_files.remove_entry(&file.path));
            } else {
                changed.push(file);
            }
        }
        let start_epoch = self.chain.epoch();
        let end_epoch = start_epoch.saturating_add(site.epochs);
        let term = Term { start_epoch, end_epoch, is_permanent: false };
        let upload = blobs::upload(&self.store, changed.clone(), site.uses_quilts, term).await?;

        let mut update = SiteUpdate {
            sites: self.clone(),
            site: layout::site(id, site),
            blobs: Vec::new(),
            removals: old_files.keys().map(|path| FieldKey::resource(id, path).id()).collect(),
            additions: VecDeque::new(),
            unused_blobs: HashMap::new(),
        };
        for (blob, size) in upload.sizes {
            let purchase = Purchase { blob, size, start_epoch, end_epoch };
            update.blobs.push(layout::blob(id, site.owner, &purchase));
            staged.purchases.push((site.owner, purchase));
        }
        for file in changed {
            let content = upload.contents[&file.path];
            update.additions.push_back(match content {
                Content::Blob(blob) => layout::resource(id, file, blob, None),
                Content::Patch(patch) => {
                    layout::resource(id, file, patch.quilt(), Some((patch.start(), patch.end())))
                }
            });
            staged.files.insert(file.path.clone(), (file.clone(), content));
        }
        let used: HashSet<_> = staged.files.values().map(|(_, content)| content.blob()).collect();
        for (owner, purchase) in staged.purchases.extract_if(.., |(_, it)| !used.contains(&it.blob))
        {
            update.unused_blobs.insert(layout::blob(id, owner, &purchase).id, purchase.blob);
        }
        update.replace_rules(layout::routes(id, &site.routes), site.routes.is_empty());
        update.replace_rules(layout::redirects(id, &site.redirects), site.redirects.is_empty());
        self.staged.lock().insert(id, staged);
        Ok(update)
    }

    /// Returns the blob ID or quilt patch ID of a file, as of the site's latest staged update.
    pub fn content_id(&self, id: ObjectId, path: &str) -> Option<String> {
        Some(match self.staged.lock().get(&id)?.files.get(path)?.1 {
            Content::Blob(blob) => blob.to_string(),
            Content::Patch(patch) => patch.to_string(),
        })
    }

    /// Returns the version of an object, if it exists.
    pub fn version(&self, id: ObjectId) -> Option<u64> {
        Some(self.chain.snapshot().ledger.get(&id)?.version)
    }

    /// Raises the version of an object without changing it.
    pub fn touch(&self, id: ObjectId) {
        self.chain.transact(|ledger| ledger.touch(&id));
    }

    /// Deletes an object. As on Sui, its dynamic fields remain.
    pub fn delete(&self, id: ObjectId) {
        self.chain.transact(|ledger| ledger.delete(&id));
    }

    /// Sets the end epoch of a site's `Blob` objects, and of its blobs that have not expired yet.
    pub fn set_end_epoch(&self, id: ObjectId, end_epoch: u32) {
        let staged = self.staged.lock();
        self.chain.transact(|ledger| {
            for (owner, purchase) in staged.get(&id).iter().flat_map(|site| &site.purchases) {
                ledger.put(layout::blob(id, *owner, &Purchase { end_epoch, ..*purchase }));
            }
        });
        for (_, purchase) in staged.get(&id).iter().flat_map(|site| &site.purchases) {
            self.store.lifetimes.set_deletable_end(purchase.blob, end_epoch);
        }
    }

    /// Creates an object that is not a site.
    pub fn create_object(&self, id: ObjectId) {
        self.chain.transact(|ledger| ledger.put(nft(id)));
    }

    /// Makes the Display of an object point to `site`. If the object does not exist, it is created as an NFT.
    pub fn create_pointer(&self, id: ObjectId, site: ObjectId) {
        self.chain.transact(|ledger| {
            let mut object = ledger.get(&id).cloned().unwrap_or_else(|| nft(id));
            object.display.insert("walrus site address".to_owned(), site.to_string());
            ledger.put(object);
        });
    }
}

impl SiteUpdate {
    /// Removes or adds up to `max_changes` fields in one transaction, and returns the site's new version.
    pub fn commit(&mut self, max_changes: usize) -> u64 {
        let removals = max_changes.min(self.removals.len());
        let additions = (max_changes - removals).min(self.additions.len());
        let version = self.sites.chain.transact(|ledger| {
            self.removals.drain(..removals).for_each(|id| ledger.delete(&id));
            let objects = self.blobs.drain(..).chain(self.additions.drain(..additions));
            objects.chain([self.site.clone()]).for_each(|object| ledger.put(object));
            ledger.version()
        });
        if self.is_done() && !self.unused_blobs.is_empty() {
            self.delete_unused_blobs();
        }
        version
    }

    /// Commits all remaining changes in one transaction, and returns the site's new version.
    pub fn commit_all(&mut self) -> u64 {
        self.commit(usize::MAX)
    }

    /// Returns whether all changes to fields are committed.
    pub fn is_done(&self) -> bool {
        self.removals.is_empty() && self.additions.is_empty()
    }

    /// Deletes the unused `Blob` objects. A blob stays on Walrus while another site has an object for it.
    fn delete_unused_blobs(&mut self) {
        let Sites { chain, store, staged } = &self.sites;
        chain.transact(|ledger| self.unused_blobs.keys().for_each(|id| ledger.delete(id)));
        let staged = staged.lock();
        let purchases = staged.values().flat_map(|site| &site.purchases);
        let used: HashSet<_> = purchases.map(|(_, purchase)| purchase.blob).collect();
        for (_, blob) in self.unused_blobs.drain().filter(|(_, blob)| !used.contains(blob)) {
            store.delete(&blob);
        }
    }

    /// Queues the change to the routes or redirects, if there is one. A site without such rules has no field for them.
    fn replace_rules(&mut self, field: ChainObject, is_empty: bool) {
        let snapshot = self.sites.chain.snapshot();
        match (snapshot.ledger.get(&field.id), is_empty) {
            (None, true) => {}
            (Some(_), true) => self.removals.push_back(field.id),
            (Some(old), false) if old.contents == field.contents => {}
            (_, false) => self.additions.push_back(field),
        }
    }
}

fn nft(id: ObjectId) -> ChainObject {
    let object_type = format!("{NFT_PACKAGE}::nft::Nft");
    ChainObject::new(id, object_type, Owner::Address(NFT_OWNER), id.as_bytes().to_vec())
}
