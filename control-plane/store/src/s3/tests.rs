//! Helpers for the tests of objects.

mod absent;
mod copies;
mod expiry;
mod listings;
mod private;
mod pruning;
mod settings;
mod writes;

use std::collections::BTreeMap;

use super::model::{
    DeletedObjects, Object, ObjectDetails, ObjectKey, ObjectRefused, ObjectWrite, WriteConditions,
    WrittenObject,
};
use crate::{
    Store,
    files::model::{NewVersion, ReceivedBlob},
    publishing::blob_key::placeholder_id,
    testing::{Backend, StoreExt as _, TestStore, add_vault, author},
    vaults::model::VaultId,
};

/// A vault that batches small files.
struct Bucket {
    store: Store,
    vault: VaultId,
}

impl Bucket {
    async fn open(on: Backend) -> (TestStore, Self) {
        let (fresh, store) = on.store().await;
        (fresh, Self::create(store, "bucket").await)
    }

    async fn create(store: Store, name: &str) -> Self {
        let vault = add_vault(&store, name).await;
        store.run("UPDATE vaults SET batches = 1, renews = 1").await;
        Self { store, vault }
    }

    /// Returns 10 bytes with the ETag "e{byte}", in the spool entry "{key}-{byte}".
    fn upload(&self, key: &str, byte: u8) -> (NewVersion, ObjectWrite) {
        let write = write(key, byte);
        let new = NewVersion {
            vault: self.vault.clone(),
            name: write.key.name().clone(),
            tags: Vec::new(),
            metadata: BTreeMap::new(),
            media_type: "text/plain".to_owned(),
            blob: ReceivedBlob {
                id: placeholder_id(&[byte; 32]),
                length: 10,
                digest: [byte; 32],
                cid: None,
                spool: format!("{key}-{byte}"),
                epochs: 0,
                chunk_hashes: Vec::new(),
            },
            author: author("test"),
            headers: Default::default(),
            remaining_files: None,
            encryption: None,
        };
        (new, write)
    }

    async fn put_if(
        &self,
        key: &str,
        byte: u8,
        conditions: WriteConditions,
    ) -> Result<WrittenObject, ObjectRefused> {
        let (new, write) = self.upload(key, byte);
        self.store.put_object(new, ObjectWrite { conditions, ..write }).await.unwrap()
    }

    async fn put(&self, key: &str, byte: u8) -> WrittenObject {
        self.put_if(key, byte, WriteConditions::default()).await.unwrap()
    }

    async fn put_marker(&self, key: &str) -> Object {
        let (write, by) = (write(key, 0), author("test"));
        self.store.put_folder_marker(&self.vault, &write, b"", &by).await.unwrap().unwrap()
    }

    async fn find(&self, key: &str) -> Option<Object> {
        self.store.find_object(&self.vault, &ObjectKey::parse(key).unwrap()).await.unwrap()
    }

    async fn delete(&self, keys: &[(&str, WriteConditions)]) -> DeletedObjects {
        let keys: Vec<_> =
            keys.iter().map(|(key, it)| (ObjectKey::parse(key).unwrap(), it.clone())).collect();
        self.store.delete_objects(&self.vault, &keys, &author("test")).await.unwrap()
    }

    /// Certifies all pending blobs, each under its own ID.
    async fn certify(&self) {
        let certify = "UPDATE blobs SET state = 3, spool = '', end_epoch = 9, content = SUBSTR(id, 1, 32) \
            WHERE spool <> ''";
        self.store.run(certify).await;
    }

    async fn count(&self, query: &'static str) -> i64 {
        self.store.chain_audit().await.unwrap();
        sqlx::query_scalar(query).fetch_one(&self.store.readers).await.unwrap()
    }

    /// Returns the vault's files and bytes, after checking the counters of vaults and keys against the rows.
    async fn usage(&self) -> (u64, u64) {
        let bytes = 10 * self.count("SELECT COUNT(*) FROM versions").await;
        for counter in [
            "SELECT CAST(SUM(bytes) AS BIGINT) FROM vaults",
            "SELECT CAST(SUM(bytes) AS BIGINT) FROM api_key_bytes",
        ] {
            assert_eq!(self.count(counter).await, bytes, "{counter}");
        }
        let orphans = "SELECT COUNT(*) FROM blobs WHERE id NOT IN (SELECT blob FROM versions)";
        assert_eq!(self.count(orphans).await, 0);
        let vault = self.store.vault(self.vault.as_str()).await.unwrap().unwrap();
        (vault.files, vault.bytes)
    }
}

fn write(key: &str, byte: u8) -> ObjectWrite {
    let details = ObjectDetails { etag: format!("e{byte}"), ..ObjectDetails::default() };
    let key = ObjectKey::parse(key).unwrap();
    ObjectWrite { key, details, conditions: WriteConditions::default() }
}

fn if_match(etag: &str) -> WriteConditions {
    WriteConditions { if_match: vec![etag.to_owned()], ..WriteConditions::default() }
}

fn if_none_match(etag: &str) -> WriteConditions {
    WriteConditions { if_none_match: vec![etag.to_owned()], ..WriteConditions::default() }
}
