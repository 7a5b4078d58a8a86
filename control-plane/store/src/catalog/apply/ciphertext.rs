//! Rebuilding the ciphertext of uploads that were encrypted after the database was copied.
//!
//! The copy has their plain text, and the catalog has their keys. The same key produces the same bytes, so no row has to change.

use std::{
    collections::BTreeMap,
    io::{self, Read, Write},
};

use wcdn_crypto::content::{ContentKey, Encryptor};

use crate::{StoreError, Tx, db::states::with_states, files::model::WrappedKey, sql};

const CHUNK_BYTES: usize = 256 << 10;

/// The names of spool entries, by the digest of their bytes.
pub(super) type Entries = BTreeMap<Vec<u8>, String>;

/// The inputs from which an encrypted spool entry can be rebuilt.
#[derive(Debug)]
pub struct CiphertextSource {
    pub plain_entry: String,
    pub key: WrappedKey,
    /// The expected digest of the ciphertext.
    digest: Vec<u8>,
}

impl CiphertextSource {
    /// Encrypts the plain text with blocking I/O. Returns whether the output has the expected digest.
    pub fn encrypt(
        &self,
        key: &ContentKey,
        mut input: impl Read,
        mut output: impl Write,
    ) -> io::Result<bool> {
        let mut encryptor = Encryptor::new(key);
        let mut hasher = blake3::Hasher::new();
        let mut write = |bytes: &[u8]| {
            hasher.update(bytes);
            output.write_all(bytes)
        };
        let mut buffer = vec![0; CHUNK_BYTES];
        loop {
            match input.read(&mut buffer)? {
                0 => break,
                length => write(&encryptor.update(&buffer[..length]))?,
            }
        }
        write(&encryptor.finish())?;
        Ok(hasher.finalize() == self.digest[..])
    }

    /// Like [`Self::encrypt`], within the spool table. Leaves no entry if the digest differs.
    pub(super) async fn encrypt_rows(
        &self,
        tx: &mut Tx,
        key: &ContentKey,
        entry: &str,
    ) -> Result<bool, StoreError> {
        let mut encryptor = Encryptor::new(key);
        let mut written = Box::new(blake3::Hasher::new());
        let mut after = -1_i64;
        loop {
            let select = sqlx::query_as(
                "SELECT start, bytes FROM spool WHERE name = $1 AND start > $2 \
                 ORDER BY start LIMIT 1",
            );
            let chunk: Option<(i64, Vec<u8>)> =
                select.bind(&self.plain_entry).bind(after).fetch_optional(&mut **tx).await?;
            let Some((start, bytes)) = chunk else { break };
            append(tx, entry, &mut written, &encryptor.update(&bytes)).await?;
            after = start;
        }
        append(tx, entry, &mut written, &encryptor.finish()).await?;
        let is_intact = written.finalize() == self.digest[..];
        if !is_intact {
            sqlx::query("DELETE FROM spool WHERE name = $1").bind(entry).execute(&mut **tx).await?;
        }
        Ok(is_intact)
    }
}

async fn append(
    tx: &mut Tx,
    entry: &str,
    written: &mut blake3::Hasher,
    bytes: &[u8],
) -> Result<(), StoreError> {
    for chunk in bytes.chunks(CHUNK_BYTES) {
        let insert = sqlx::query("INSERT INTO spool (name, start, bytes) VALUES ($1, $2, $3)");
        insert.bind(entry).bind(sql(written.count())).bind(chunk).execute(&mut **tx).await?;
        written.update(chunk);
    }
    Ok(())
}

pub(super) async fn list_entries(tx: &mut Tx) -> Result<Entries, StoreError> {
    let select = sqlx::query_as(
        "SELECT digest, spool FROM blobs WHERE spool <> '' \
         UNION ALL SELECT digest, retained FROM blobs WHERE retained <> ''",
    );
    let rows: Vec<(Vec<u8>, String)> = select.fetch_all(&mut **tx).await?;
    Ok(rows.into_iter().collect())
}

/// Finds the pending ciphertexts whose plain text is in `earlier`, by the names of their entries.
pub(super) async fn find_sources(
    tx: &mut Tx,
    earlier: &Entries,
) -> Result<BTreeMap<String, CiphertextSource>, StoreError> {
    type Row = (String, Vec<u8>, Vec<u8>, String, String, Vec<u8>);
    let select = sqlx::query_as(with_states!(
        "SELECT b.entry, b.digest, r.plain_digest, r.key_id, r.master_key_id, r.wrapped_key \
         FROM (SELECT id, state, digest, spool AS entry FROM blobs WHERE spool <> '' \
         UNION ALL SELECT id, state, digest, retained FROM blobs WHERE retained <> '') b \
         CROSS JOIN versions r WHERE b.state <> {blob.certified} AND r.blob = b.id \
         AND r.key_id IS NOT NULL"
    ));
    let rows: Vec<Row> = select.fetch_all(&mut **tx).await?;
    let mut sources = BTreeMap::new();
    for (entry, digest, plain_digest, id, master_key_id, bytes) in rows {
        if let Some(plain_entry) = earlier.get(&plain_digest).cloned() {
            let key = WrappedKey { id, master_key_id, bytes };
            sources.insert(entry, CiphertextSource { plain_entry, key, digest });
        }
    }
    Ok(sources)
}
