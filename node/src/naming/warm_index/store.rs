//! The index file: one ordered table. Every function blocks on disk I/O, and every write is synced.

use std::{
    collections::BTreeMap,
    fs::{self, File},
    io::{self, BufReader, ErrorKind},
    ops::Bound,
    os::unix::fs::OpenOptionsExt as _,
    path::Path,
    sync::Arc,
};

use redb::{
    Database, ReadOnlyTable, ReadableDatabase as _, ReadableTable as _, Table, TableDefinition,
};
use wcdn_types::{
    BlobId, NameKey,
    pb::{edge::v1::ListWarmChangesResponse, event::v1 as event},
};

use super::record::{PROGRESS_KEY, Progress, Record, WarmBlob, blob_key, end_of_vault, name_key};

type Raw = &'static [u8];

const RECORDS: TableDefinition<'static, Raw, Raw> = TableDefinition::new("records-1");

/// Memory for cached and unwritten pages of the file.
const CACHE_BYTES: usize = 8 << 20;

/// Number of consecutive processes that may end while opening the file before it counts as damaged.
pub(super) const MAX_UNFINISHED_OPENS: u64 = 3;

/// Limits of one scan.
pub(super) const PAGE_RECORDS: usize = 1_000;
const PAGE_BYTES: usize = 1 << 20;

/// The reason that the index cannot be read or updated.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(crate) enum IndexError {
    #[error("the index file is not open")]
    Closed,
    #[error("another process has the index file open")]
    Locked,
    #[error("the read took longer than cache.disk.timeout")]
    TimedOut,
    #[error("the page is older than the index, or from another log epoch")]
    StalePage,
    #[error("the index file is damaged: {0}")]
    Damaged(String),
    #[error("{0}")]
    Io(String),
}

#[derive(Debug)]
pub(super) struct Store(Database);

/// The effect of a page on the blobs.
#[derive(Debug, Default)]
pub(super) struct BlobDiff {
    pub(super) added: Vec<WarmBlob>,
    pub(super) removed: Vec<WarmBlob>,
    /// The owner key of each affected vault, or `None` if it has no blob left.
    pub(super) vaults: BTreeMap<Arc<str>, Option<u64>>,
}

impl From<redb::Error> for IndexError {
    fn from(error: redb::Error) -> Self {
        match error {
            redb::Error::DatabaseAlreadyOpen | redb::Error::LockProtocolMismatch => Self::Locked,
            redb::Error::Io(error) => error.into(),
            redb::Error::Corrupted(_) | redb::Error::UpgradeRequired(_) => {
                Self::Damaged(error.to_string())
            }
            _ => Self::Io(error.to_string()),
        }
    }
}

impl From<io::Error> for IndexError {
    fn from(error: io::Error) -> Self {
        match error.kind() {
            ErrorKind::InvalidData | ErrorKind::UnexpectedEof => Self::Damaged(error.to_string()),
            _ => Self::Io(error.to_string()),
        }
    }
}

impl From<redb::StorageError> for IndexError {
    fn from(error: redb::StorageError) -> Self {
        redb::Error::from(error).into()
    }
}

impl Store {
    /// Opens or creates the file, and verifies all of it.
    pub(super) fn open(path: &Path) -> Result<Self, IndexError> {
        // A panic in the database aborts the process, so the attempts are counted on disk. The count
        // is the length of a sparse file, which needs no free blocks.
        let marker = path.with_extension("opening");
        let unfinished = fs::metadata(&marker).map_or(0, |metadata| metadata.len());
        let opened = if unfinished < MAX_UNFINISHED_OPENS {
            drop(File::create(&marker).and_then(|file| file.set_len(unfinished + 1)));
            Self::open_and_verify(path)
        } else {
            Err(IndexError::Damaged(format!("{unfinished} processes ended while opening it")))
        };
        drop(fs::remove_file(&marker));
        opened
    }

    fn open_and_verify(path: &Path) -> Result<Self, IndexError> {
        // The records contain the blob IDs of private files.
        let file = File::options().create(true).read(true).append(true).mode(0o600).open(path)?;
        let mut builder = Database::builder();
        builder.set_cache_size(CACHE_BYTES).set_check_integrity_on_open(true);
        // Verification reads the pages in tree order, which is slow on a network volume. One sequential
        // pass loads the kernel's cache first. The callback runs only while this process has the lock,
        // and its later calls are already at the end of the file.
        builder.set_repair_callback(move |_| {
            drop(io::copy(&mut BufReader::with_capacity(PAGE_BYTES, &file), &mut io::sink()));
        });
        let store = Self(builder.create(path).map_err(redb::Error::from)?);
        // The first write creates the table. An existing file must open on a full disk too.
        if store.table().is_err() {
            store.write(|_| Ok(()))?;
        }
        Ok(store)
    }

    pub(super) fn progress(&self) -> Result<Progress, IndexError> {
        Ok(self.get(PROGRESS_KEY)?.and_then(|record| record.progress).unwrap_or_default())
    }

    /// Returns those of the names that are stored.
    pub(super) fn names(&self, keys: &[NameKey]) -> Result<Vec<event::Name>, IndexError> {
        let mut names = Vec::new();
        for key in keys {
            names.extend(self.get(&name_key(key.as_bytes()))?.and_then(|record| record.name));
        }
        Ok(names)
    }

    pub(super) fn blobs(
        &self,
        vault: &str,
        after: Option<BlobId>,
    ) -> Result<Vec<WarmBlob>, IndexError> {
        let after = after.map_or_else(|| blob_key(vault, &[]), |id| blob_key(vault, id.as_bytes()));
        let records = self.scan(&after, &end_of_vault(vault), PAGE_RECORDS)?;
        Ok(records.iter().filter_map(|(_, record)| record.warm_blob()).collect())
    }

    /// Returns the owner key of each vault, with one seek per vault.
    pub(super) fn vaults(&self) -> Result<BTreeMap<Arc<str>, u64>, IndexError> {
        let mut vaults = BTreeMap::new();
        let mut after = Vec::new();
        while let Some(blob) = self.first_blob(&after, PROGRESS_KEY)? {
            after = end_of_vault(&blob.vault);
            vaults.insert(blob.vault, blob.owner_key);
        }
        Ok(vaults)
    }

    /// Returns the next blobs and names with their keys. An empty page is the last.
    pub(super) fn records(&self, after: &[u8]) -> Result<Vec<(Vec<u8>, Record)>, IndexError> {
        self.scan(after, PROGRESS_KEY, PAGE_RECORDS)
    }

    /// Commits the records of a page together with `progress`.
    pub(super) fn apply(
        &self,
        page: ListWarmChangesResponse,
        progress: &Progress,
    ) -> Result<BlobDiff, IndexError> {
        let empty = || Record { listing: progress.listing, ..Record::default() };
        let mut diff = BlobDiff::default();
        self.write(|table| {
            for key in &page.removed_names {
                remove(table, &name_key(key))?;
            }
            for name in page.names {
                let key = name_key(&name.key);
                insert(table, &key, &Record { name: Some(name), ..empty() })?;
            }
            for blob in &page.removed_blobs {
                let previous = remove(table, &blob_key(&blob.vault, &blob.id))?;
                diff.removed.extend(previous.and_then(|record| record.warm_blob()));
            }
            for wire in page.blobs {
                let Some(blob) = WarmBlob::from_wire(&wire) else { continue };
                let key = blob_key(&wire.vault, &wire.id);
                let previous = insert(table, &key, &Record { blob: Some(wire), ..empty() })?;
                let previous = previous.and_then(|record| record.warm_blob());
                if previous.as_ref() != Some(&blob) {
                    diff.removed.extend(previous);
                    diff.added.push(blob);
                }
            }
            insert(table, PROGRESS_KEY, &Record { progress: Some(progress.clone()), ..empty() })?;
            Ok(())
        })?;
        let changed = diff.added.iter().chain(&diff.removed);
        diff.vaults = changed.map(|blob| (Arc::clone(&blob.vault), None)).collect();
        for (vault, owner_key) in &mut diff.vaults {
            let first = self.first_blob(&blob_key(vault, &[]), &end_of_vault(vault))?;
            *owner_key = first.map(|blob| blob.owner_key);
        }
        Ok(diff)
    }

    /// Deletes the records of other listings from the next page. Returns its last key, if any.
    pub(super) fn sweep(&self, after: &[u8], listing: u64) -> Result<Option<Vec<u8>>, IndexError> {
        let mut records = self.records(after)?;
        let last = records.last().map(|(key, _)| key.clone());
        records.retain(|(_, record)| record.listing != listing);
        if !records.is_empty() {
            self.write(|table| {
                records.iter().try_for_each(|(key, _)| remove(table, key).map(drop))
            })?;
        }
        Ok(last)
    }

    fn get(&self, key: &[u8]) -> Result<Option<Record>, IndexError> {
        let table = self.table()?;
        let value = table.get(key)?;
        value.map(|value| decode(key, value.value())).transpose()
    }

    fn first_blob(&self, after: &[u8], before: &[u8]) -> Result<Option<WarmBlob>, IndexError> {
        Ok(self.scan(after, before, 1)?.pop().and_then(|(_, record)| record.warm_blob()))
    }

    fn scan(
        &self,
        after: &[u8],
        before: &[u8],
        limit: usize,
    ) -> Result<Vec<(Vec<u8>, Record)>, IndexError> {
        let table = self.table()?;
        let mut records = Vec::new();
        let mut bytes = 0;
        for entry in table.range((Bound::Excluded(after), Bound::<&[u8]>::Unbounded))?.take(limit) {
            let (key, value) = entry?;
            if key.value() >= before || bytes >= PAGE_BYTES {
                break;
            }
            bytes += value.value().len();
            records.push((key.value().to_vec(), decode(key.value(), value.value())?));
        }
        Ok(records)
    }

    fn table(&self) -> Result<ReadOnlyTable<Raw, Raw>, redb::Error> {
        Ok(self.0.begin_read()?.open_table(RECORDS)?)
    }

    fn write(
        &self,
        change: impl FnOnce(&mut Table<'_, Raw, Raw>) -> Result<(), IndexError>,
    ) -> Result<(), IndexError> {
        let transaction = self.0.begin_write().map_err(redb::Error::from)?;
        change(&mut transaction.open_table(RECORDS).map_err(redb::Error::from)?)?;
        transaction.commit().map_err(redb::Error::from)?;
        Ok(())
    }
}

/// Stores a record, and returns the previous one.
fn insert(
    table: &mut Table<'_, Raw, Raw>,
    key: &[u8],
    record: &Record,
) -> Result<Option<Record>, IndexError> {
    let value = record.to_value(key);
    let previous = table.insert(key, value.as_slice())?;
    previous.map(|previous| decode(key, previous.value())).transpose()
}

fn remove(table: &mut Table<'_, Raw, Raw>, key: &[u8]) -> Result<Option<Record>, IndexError> {
    table.remove(key)?.map(|previous| decode(key, previous.value())).transpose()
}

fn decode(key: &[u8], value: &[u8]) -> Result<Record, IndexError> {
    Record::from_value(key, value)
        .ok_or_else(|| IndexError::Damaged("a record's checksum does not match".to_owned()))
}
