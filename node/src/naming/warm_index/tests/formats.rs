//! Index files in released formats open with their data. Never regenerate the records; add others when the format changes.

use redb::{Database, TableDefinition};

use super::*;

/// The keys and values of a blob, a name and the progress, in the format of commit ad9f32b5.
const RECORDS_OF_AD9F32B5: [(&[u8], &[u8]); 3] = [
    (
        b"bvlt_1\0\x01\x01\x01\x01\x01\x01\x01\x01\x01\x01\x01\x01\x01\x01\x01\x01\x01\x01\x01\
          \x01\x01\x01\x01\x01\x01\x01\x01\x01\x01\x01\x01\x01",
        b"\x08\x01\x1a\x37\x0a\x20\x01\x01\x01\x01\x01\x01\x01\x01\x01\x01\x01\x01\x01\x01\x01\
          \x01\x01\x01\x01\x01\x01\x01\x01\x01\x01\x01\x01\x01\x01\x01\x01\x01\x12\x05vlt_1\x18\
          \xa8\x46\x21\x07\0\0\0\0\0\0\0\x28\x01\x7d\x39\x9a\x78\x44\x11\xac\xe0",
    ),
    (
        b"\x6e\xd3\x78\x44\x98\x77\xdb\x4b\xce\xb8\x52\xed\x3f\x3b\xa0\xf3\xad",
        b"\x08\x01\x12\x4a\x0a\x10\xd3\x78\x44\x98\x77\xdb\x4b\xce\xb8\x52\xed\x3f\x3b\xa0\xf3\
          \xad\x12\x36\x0a\x20\x01\x01\x01\x01\x01\x01\x01\x01\x01\x01\x01\x01\x01\x01\x01\x01\
          \x01\x01\x01\x01\x01\x01\x01\x01\x01\x01\x01\x01\x01\x01\x01\x01\x12\x05fil_1\x18\x02\
          \x22\x09image/png\x03\x4d\xe3\x7b\xc2\x0e\xff\xa1",
    ),
    (
        b"\x70",
        b"\x08\x01\x22\x12\x0a\x06cursor\x12\x04\x08\x01\x10\x04\x18\x01\x20\x01\x76\xca\xc3\x05\
          \xb0\x46\xbc\xb9",
    ),
];

#[tokio::test]
async fn the_format_of_ad9f32b5_opens() {
    let dir = tempdir().unwrap();
    let database = Database::create(dir.path().join("warm-index.redb")).unwrap();
    let transaction = database.begin_write().unwrap();
    let definition = TableDefinition::<&[u8], &[u8]>::new("records-1");
    let mut table = transaction.open_table(definition).unwrap();
    for (key, value) in RECORDS_OF_AD9F32B5 {
        table.insert(key, value).unwrap();
    }
    drop(table);
    transaction.commit().unwrap();
    drop(database);

    let (index, _writer) = open(dir.path(), 4).await;
    assert!(index.is_complete() && index.is_current());
    assert_eq!(index.cursor(), "cursor");
    assert_eq!(index.state.lock().progress.listing, 1);
    assert_eq!(resolved(&index).await, [name("a", 2)]);
    assert_eq!(index.vaults(), [WarmVault { id: VAULT.into(), owner_key: 7 }]);
    let id = BlobId::from_bytes([1; 32]);
    let quilt = WarmBlob { id, vault: VAULT.into(), size: 9_000, owner_key: 7, is_quilt: true };
    assert_eq!(index.blobs(VAULT, None).await.unwrap(), [quilt]);
}
