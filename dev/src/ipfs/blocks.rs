//! The block store that all gateways share.

use std::collections::{BTreeMap, HashMap};

use bytes::Bytes;
use parking_lot::RwLock;
use wcdn_ipfs::{Cid, import};

/// Blocks by their CIDs.
#[derive(Debug, Default)]
pub(super) struct BlockStore(RwLock<HashMap<Cid, Bytes>>);

/// An added file or folder, with the total size of its blocks in bytes.
#[derive(Debug)]
pub(super) struct AddedDag {
    pub(super) cid: Cid,
    size: u64,
}

impl BlockStore {
    /// Returns a stored block, or the block inlined in the CID.
    pub(super) fn get(&self, cid: &Cid) -> Option<Bytes> {
        cid.inline().or_else(|| self.0.read().get(cid).cloned())
    }

    /// Stores a block under a CID without verifying it.
    pub(super) fn insert(&self, cid: Cid, block: Bytes) {
        self.0.write().insert(cid, block);
    }

    pub(super) fn insert_file(&self, bytes: &[u8]) -> AddedDag {
        self.add_dag(0, |store_block| import::file(bytes, store_block))
    }

    pub(super) fn insert_folder(&self, files: &[(&str, Bytes)]) -> AddedDag {
        let (mut entries, mut folders) = (Vec::new(), BTreeMap::<&str, Vec<_>>::new());
        for (name, bytes) in files {
            match name.split_once('/') {
                Some((folder, rest)) => {
                    folders.entry(folder).or_default().push((rest, bytes.clone()))
                }
                None => entries.push(folder_entry(name, self.insert_file(bytes))),
            }
        }
        entries.extend(
            folders.iter().map(|(name, files)| folder_entry(name, self.insert_folder(files))),
        );
        // dag-pb nodes keep their links sorted by name.
        entries.sort();
        self.add_dag(total_size(&entries), |store_block| import::folder(&entries, store_block))
    }

    /// Adds a sharded folder without subfolders, however few files it has.
    pub(super) fn insert_sharded_folder(&self, files: &[(&str, Bytes)]) -> AddedDag {
        let entries = files.iter().map(|(name, bytes)| folder_entry(name, self.insert_file(bytes)));
        let mut entries: Vec<_> = entries.collect();
        entries.sort();
        self.add_dag(total_size(&entries), |store_block| import::sharded(&entries, store_block))
    }

    /// Stores the blocks that `build` produces. `linked_size` is the size in bytes of the existing blocks that they link to.
    fn add_dag(
        &self,
        linked_size: u64,
        build: impl FnOnce(&mut dyn FnMut(Cid, Bytes)) -> Cid,
    ) -> AddedDag {
        let mut size = linked_size;
        let cid = build(&mut |cid, block| {
            size += block.len() as u64;
            self.insert(cid, block);
        });
        AddedDag { cid, size }
    }
}

fn folder_entry(name: &str, AddedDag { cid, size }: AddedDag) -> (String, Cid, u64) {
    (name.to_owned(), cid, size)
}

fn total_size(entries: &[(String, Cid, u64)]) -> u64 {
    entries.iter().map(|(_, _, size)| size).sum()
}
